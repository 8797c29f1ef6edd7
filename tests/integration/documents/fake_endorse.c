/* fake_endorse: replaces evidence_endorse with one that reads an item's label from the item, so a test can cheaply
 * import thousands. */
#include "common/evidence/collateral.h"
#include <string.h>

typedef int endorser(const struct piece *, uint64_t, struct collateral_label *, struct err *);
endorser __wrap_evidence_endorse, __real_evidence_endorse;

static int endorse(const struct piece *p, uint64_t now, struct collateral_label *l, struct err *err)
{
    struct cursor c = {piece_part(p, "label")};
    if (c.left.len == 0)
        return __real_evidence_endorse(p, now, l, err);
    *l = (struct collateral_label){.serial = 0};
    TRY(cursor_u64be(&c, &l->serial));
    TRY(cursor_u64be(&c, &l->issued_ms));
    TRY(cursor_u64be(&c, &l->expires_ms));
    memcpy(l->name, c.left.p, c.left.len < NAME_MAX_LEN ? c.left.len : NAME_MAX_LEN);
    return l->expires_ms > now ? 0 : err_set(err, ERR_EXPIRED, "%s has expired", l->name);
}

endorser __wrap_evidence_endorse __attribute__((alias("endorse")));
