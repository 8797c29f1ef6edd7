/* toy: a toy format, `evidence: {format: toy, least: 3}`: bind, then a version. Nobody signs it. */
#include "common/evidence/evidence.h"
#include <inttypes.h>
#include <string.h>

#define REPORT_LEN 64u

static int verify(struct bytes data, uint64_t now_ms, struct claims *ret, struct err *err)
{
    (void)now_ms;
    if (data.len != REPORT_LEN + 1)
        return err_set(err, ERR_FORMAT, "toy: %zu bytes, must be %u", data.len, REPORT_LEN + 1);
    *ret = (struct claims){.format = "toy", .report_data_len = REPORT_LEN};
    memcpy(ret->report_data, data.p, REPORT_LEN);
    ret->own[0] = data.p[REPORT_LEN];
    return 0;
}

static void expected_report_data(const uint8_t bind[64], uint8_t ret[64], size_t *ret_len)
{
    memcpy(ret, bind, REPORT_LEN);
    *ret_len = REPORT_LEN;
}

struct raw_toy {
    char *least;
};
static const cyaml_schema_field_t keys[] = {
    FIELD_TEXT("least", struct raw_toy, least),
    CYAML_FIELD_END,
};

static int read_least(struct reader *r, const void *raw, void *ret_reference)
{
    const struct raw_toy *given = raw;
    return read_u64(r, "evidence.least", given->least, 0, UINT8_MAX, ret_reference);
}

static int match(const void *reference, const struct claims *c, const struct device *d,
                 struct finding *ret)
{
    const uint64_t *least = reference;
    (void)d;
    finding_expected(ret, "version %" PRIu64 " or later", *least);
    finding_actual(ret, "version %" PRIu64, c->own[0]);
    return c->own[0] >= *least ? 0 : ERR_EVIDENCE;
}

const struct evidence_format toy_format = {
    .name = "toy",
    .verify = verify,
    .expected_report_data = expected_report_data,
    .keys = keys,
    .raw_len = sizeof(struct raw_toy),
    .read = read_least,
    .reference_len = sizeof(uint64_t),
    .match = match,
};
