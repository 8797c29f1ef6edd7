/* evidence: the table of formats; the check that evidence is bound to this session. */
#include "common/evidence/evidence.h"
#include <openssl/crypto.h>

/* EVIDENCE_FORMATS is ROW(name) for each name in CMakeLists.txt. */
#define ROW(name) extern const struct evidence_format name##_format;
EVIDENCE_FORMATS
#undef ROW
#define ROW(name) &name##_format,
const struct evidence_format *const evidence_formats[] = {EVIDENCE_FORMATS NULL};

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

int evidence_check_bind(const struct evidence_format *f, const struct claims *c,
                        const uint8_t bind[64])
{
    /* Both sides in whole fields, zero behind their length, so that one comparison covers every
     * byte. */
    uint8_t want[64] = {0}, is[64] = {0};
    size_t want_len = 0;
    f->expected_report_data(bind, want, &want_len);
    if (c->report_data_len == 0 || c->report_data_len > sizeof(is) ||
        c->report_data_len != want_len)
        return ERR_BIND;
    for (size_t i = 0; i < c->report_data_len; i++)
        is[i] = c->report_data[i];
    if (bytes_is_zero(BYTES_OF(is)))
        return ERR_BIND;
    return CRYPTO_memcmp(want, is, sizeof(is)) == 0 ? 0 : ERR_BIND;
}
