/* chip: looks up the claims that a format lists as machine ids. */
#include "common/evidence/chip.h"
#include "common/evidence/kit/field.h"
#include <string.h>

/* Turin's id has 8 bytes, which its reports pad with zeros. Both forms are the same id. */
static struct bytes without_padding(const struct device *d)
{
    size_t len = d->chip_id_len;
    while (len > 0 && d->chip_id[len - 1] == 0)
        len--;
    return BYTES(d->chip_id, len);
}

/* An id that the host has masked is all zeros and does not identify a chip. */
static bool read_claim(const struct claims *c, const char *path, struct device *ret)
{
    struct bytes hex = bytes_str(claims_text(c, path));
    ret->chip_id_len = hex.len / 2;
    return ret->chip_id_len <= sizeof(ret->chip_id) && hex_decode(hex, ret->chip_id, ret->chip_id_len) == 0 &&
           without_padding(ret).len > 0;
}

bool chip_take(const struct evidence_format *f, const struct claims *c, struct device *to)
{
    for (const char *const *path = f->chips; path != NULL && *path != NULL; path++) {
        struct device named = {.chip_id_len = 0};
        if (!read_claim(c, *path, &named))
            continue;

        memcpy(to->chip_id, named.chip_id, sizeof(to->chip_id));
        to->chip_id_len = named.chip_id_len;
        return true;
    }
    return false;
}

bool chip_is_named(const struct evidence_format *f, const struct claims *c, const struct device *d)
{
    for (const char *const *path = f->chips; path != NULL && *path != NULL; path++) {
        struct device named = {.chip_id_len = 0};
        if (read_claim(c, *path, &named) && bytes_equal(without_padding(&named), without_padding(d)))
            return true;
    }
    return false;
}

bool chip_is_possible(size_t len)
{
    enum { TURIN_LEN = 8, INTEL_LEN = 16, ARM_LEN = 33, SNP_LEN = 64 };
    return len == TURIN_LEN || len == INTEL_LEN || len == HASH_LEN || len == ARM_LEN || len == SNP_LEN;
}

void chip_describe_text(struct verification *q, struct bytes text)
{
    if (text.len == 0)
        return;

    uint8_t hash[HASH_LEN];
    sha256(text, hash);
    field_hex(q, q->claims.fields, "machine_id", BYTES_OF(hash));
}
