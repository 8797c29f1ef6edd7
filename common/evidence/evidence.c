/* evidence: the table of formats, and the frame around each of their functions. */
#include "common/evidence/evidence.h"
#include "common/base/abort_unless.h"
#include "common/base/clock.h"

/* EVIDENCE_FORMATS is ROW(name) for each name in CMakeLists.txt. */
#define ROW(name)                                                                                                      \
    extern const struct evidence_format name##_format;                                                                 \
    extern const struct evidence_verifier name##_verifier;
EVIDENCE_FORMATS
#undef ROW
#define ROW(name) &name##_format,
const struct evidence_format *const evidence_formats[] = {EVIDENCE_FORMATS NULL};
#undef ROW
#define ROW(name) &name##_verifier,
static const struct evidence_verifier *const verifiers[] = {EVIDENCE_FORMATS NULL};

const struct evidence_verifier *evidence_verifier_of(const struct evidence_format *f)
{
    size_t i = 0;
    while (evidence_formats[i] != NULL && evidence_formats[i] != f)
        i++;
    ABORT_UNLESS(verifiers[i] != NULL);
    return verifiers[i];
}

const struct evidence_format *evidence_find(struct bytes name)
{
    for (size_t i = 0; evidence_formats[i] != NULL; i++)
        if (bytes_is(name, evidence_formats[i]->name))
            return evidence_formats[i];
    return NULL;
}

void evidence_names(struct buf *out)
{
    for (size_t i = 0; evidence_formats[i] != NULL; i++)
        buf_printf(out, "%s%s", i > 0 ? ", " : "", evidence_formats[i]->name);
}

static void note_missing(const struct verification *q)
{
    const char *name = claims_text(&q->claims, "collateral");
    bool is_missing =
        q->claims.failed == CHECK_COLLATERAL || q->claims.failed == CHECK_TRUST; /* roots come as collateral */
    for (size_t i = 0; i < q->claims.caveat_count; i++)
        is_missing |= q->claims.caveats[i]->check == CHECK_COLLATERAL;
    if (is_missing && name != NULL && q->collateral.note_missing != NULL)
        q->collateral.note_missing(q->collateral.notes, name, q->piece);
}

int evidence_verify(const struct evidence_format *f, struct verification *q)
{
    verification_begin(q);
    int rc = verification_end(q, evidence_verifier_of(f)->verify(q));
    note_missing(q);
    return rc == 0 ? 0 : err_wrap(q->err, rc, "%s", f->name);
}

int evidence_check_bind(const struct evidence_format *f, const struct claims *c, const uint8_t bind[64])
{
    uint8_t hash[HASH_LEN];
    sha256(BYTES(bind, 64), hash);
    return claims_check_nonce(c, f->binding == BY_SHA256 ? BYTES_OF(hash) : BYTES(bind, 64));
}

int evidence_endorse(const struct piece *item, uint64_t now_ms, struct collateral_label *ret, struct err *err)
{
    const struct evidence_format *f = evidence_find(item->format);
    struct collateral_label label = {.expires_ms = UINT64_MAX};
    struct verification q = {.piece = item, .now_ms = now_ms, .err = err};
    if (f == NULL || evidence_verifier_of(f)->endorse == NULL)
        return err_set(err, ERR_FORMAT, "collateral of an unknown format");
    verification_begin(&q);
    int rc = verification_end(&q, evidence_verifier_of(f)->endorse(&q, &label));
    claims_done(&q.claims);
    if (rc != 0)
        return err_wrap(err, rc, "%s", f->name);
    *ret = label;
    if (now_ms > label.expires_ms)
        return err_set(err, ERR_EXPIRED, "%s has expired: fetch it again", label.name);
    if (now_ms + CLOCK_SKEW_MS < label.issued_ms)
        return err_set(err, ERR_EXPIRED, "%s is not valid yet: is the clock right?", label.name);
    return 0;
}
