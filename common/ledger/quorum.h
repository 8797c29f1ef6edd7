/* quorum: checks a checkpoint's cosignatures against nested groups of witnesses (C2SP tlog-policy). */
#ifndef ENFILADE_LEDGER_QUORUM_H
#define ENFILADE_LEDGER_QUORUM_H

#include "common/ledger/cosign.h"

#define QUORUM_GROUPS_MAX 32
#define QUORUM_NAME_MAX 63

struct quorum_group {
    char name[QUORUM_NAME_MAX + 1]; /* for messages; may be truncated */
    unsigned need;                  /* how many members must be met; may be 0 */
    uint64_t witnesses, groups;     /* its members as bits; member groups have lower indexes */
};

struct quorum {
    struct note_key witness[COSIGN_KEYS_MAX]; /* the name is empty for key types that we cannot verify */
    size_t witness_count;
    struct quorum_group group[QUORUM_GROUPS_MAX];
    size_t group_count;
    struct quorum_group top; /* what must be met */
};

void quorum_of_mirrors(const struct mirrors *mirrors, struct quorum *ret);
unsigned quorum_least(const struct quorum *q); /* the smallest number of witnesses that can meet it */
/* Returns ERR_QUORUM with the name of a group that is not met, ERR_FORMAT, or ERR_SIGNATURE if a listed witness's
 * cosignature is invalid. *ret_count is the number of witnesses that cosigned. It is also set with ERR_QUORUM. */
MUST_CHECK int quorum_verify(const struct quorum *q, struct bytes note, unsigned *ret_count, struct err *err);

#endif
