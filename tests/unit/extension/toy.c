/* toy: an example evidence format, `evidence: {format: toy, least: 3}`. The evidence is the binding and a version,
 * unsigned. */
#include "common/evidence/format.h"
#include "common/evidence/kit/field.h"

static int verify(struct verification *q)
{
    struct bytes data = piece_part(q->piece, "toy.bin");
    TRY(REQUIRE(q, FORMAT, data.len == 65, "%zu bytes, must be 65", data.len));
    verification_set_report_data(q, field_at(data, 0, 64));
    field_number(q, q->claims.fields, "version", data.p[64]);
    q->claims.is_read = true;
    return 0;
}

static const struct claim_rule rules[] = {RULE("least", LEAST, "version", RULE_IDENTIFIES), RULES_END};

const struct evidence_format toy_format = {
    .name = "toy",
    .title = "toy report",
    .parts = LIST_OF("toy.bin"),
    .rules = rules,
};
const struct evidence_verifier toy_verifier = {.verify = verify};
