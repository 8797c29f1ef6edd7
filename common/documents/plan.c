/* plan: the schema of the chain document, which nobody signs. */
#include "common/documents/schema.h"
#include <string.h>

struct raw_member {
    char *slot, *node;
};

struct raw_stage {
    char *name, *need;
    struct raw_member *members;
    unsigned members_count;
};

struct raw_chain {
    char *enfilade, *network, *operation, *policy, *envelope, *not_after, *template, *class, *sign, *decrypt, *message;
    char **others;
    unsigned others_count;
    enum sign_scheme scheme;
    enum chain_lineup lineup;
    struct raw_stage *stages;
    unsigned stages_count;
};

static const cyaml_schema_field_t member_fields[] = {
    FIELD_TEXT("slot", struct raw_member, slot),
    FIELD_TEXT("node", struct raw_member, node),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t member_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_member, member_fields)};
static const cyaml_schema_field_t stage_fields[] = {
    FIELD_TEXT("name", struct raw_stage, name),
    FIELD_TEXT("need", struct raw_stage, need),
    CYAML_FIELD_SEQUENCE("members", CYAML_FLAG_POINTER, struct raw_stage, members, &member_value, 1, SLOT_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t stage_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_stage, stage_fields)};
static const cyaml_strval_t lineup_words[] = {{"judged", LINEUP_JUDGED}};
/* SIGN_SCHEME_P256 has no word: it is the scheme of a chain without `scheme`. */
static const cyaml_strval_t scheme_words[] = {{"ecdsa-p384", SIGN_SCHEME_P384},
                                              {"ed25519", SIGN_SCHEME_EDDSA},
                                              {"rsa-pkcs1", SIGN_SCHEME_PKCS1},
                                              {"rsa-pss", SIGN_SCHEME_PSS}};
#define SCHEME_COUNT (sizeof(scheme_words) / sizeof(scheme_words[0]))
static const cyaml_schema_field_t chain_fields[] = {
    FIELD_TEXT("enfilade", struct raw_chain, enfilade),
    FIELD_TEXT("network", struct raw_chain, network),
    FIELD_TEXT("operation", struct raw_chain, operation),
    FIELD_TEXT("policy", struct raw_chain, policy),
    FIELD_TEXT("envelope", struct raw_chain, envelope),
    FIELD_TEXTS("other_envelopes", CYAML_FLAG_OPTIONAL, struct raw_chain, others, 1, CHAIN_ENVELOPES_MAX - 1),
    FIELD_TEXT("not_after", struct raw_chain, not_after),
    FIELD_TEXT_OPTIONAL("template", struct raw_chain, template),
    FIELD_TEXT_OPTIONAL("class", struct raw_chain, class),
    CYAML_FIELD_ENUM("lineup", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_chain, lineup, lineup_words, 1),
    FIELD_TEXT_OPTIONAL("sign", struct raw_chain, sign),
    CYAML_FIELD_ENUM("scheme", CYAML_FLAG_STRICT | CYAML_FLAG_OPTIONAL, struct raw_chain, scheme, scheme_words,
                     SCHEME_COUNT),
    CYAML_FIELD_STRING_PTR("message", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_chain, message, 1,
                           BASE64_MAX(SIGN_MESSAGE_MAX)),
    FIELD_TEXT_OPTIONAL("decrypt", struct raw_chain, decrypt),
    CYAML_FIELD_SEQUENCE("stages", CYAML_FLAG_POINTER, struct raw_chain, stages, &stage_value, 1, STAGE_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t chain_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_chain, chain_fields)};

static int read_stage(struct reader *r, size_t i, const struct raw_stage *raw, struct chain_stage *s)
{
    reader_at(r, "stages[%zu]", i);
    TRY(read_name(r, "name", raw->name, s->name));
    TRY(read_unsigned(r, "need", raw->need, 1, SLOT_MAX, &s->need));
    TRY(read_array(r, raw->members_count, sizeof(*s->members), &s->members));
    s->count = raw->members_count;
    for (size_t j = 0; j < raw->members_count; j++) {
        reader_at(r, "stages[%zu].members[%zu]", i, j);
        TRY(read_unsigned(r, "slot", raw->members[j].slot, 1, SLOT_MAX, &s->members[j].slot));
        TRY(read_name(r, "node", raw->members[j].node, s->members[j].node));
    }
    return 0;
}

/* Approvers and auditors see only the digest, so a message must have that digest. */
static int read_sign(struct reader *r, const struct raw_chain *raw, struct chain_input *input)
{
    uint8_t hash[HASH_LEN];
    const bool has_one_len = raw->scheme == SIGN_SCHEME_P256 || raw->scheme == SIGN_SCHEME_EDDSA;
    input->scheme = raw->scheme;
    input->digest_len = has_one_len ? HASH_LEN : strlen(raw->sign) / 2;
    if (!sign_scheme_takes(input->scheme, input->digest_len))
        return read_fail(r, ERR_FORMAT, "sign", "must be a digest of 32, 48 or 64 bytes");
    TRY(read_hex(r, "sign", raw->sign, input->digest, input->digest_len));
    if (raw->message == NULL)
        return 0;
    TRY(read_base64(r, "message", raw->message, SIGN_MESSAGE_MAX, &input->message));
    sha256(input->message, hash);
    if (memcmp(hash, input->digest, HASH_LEN) != 0)
        return read_fail(r, ERR_FORMAT, "message", "its SHA-256 is not the value of `sign`");
    return 0;
}

static int read_input(struct reader *r, const struct raw_chain *raw, struct chain_input *input)
{
    if (raw->sign != NULL && raw->decrypt != NULL)
        return read_fail(r, ERR_FORMAT, "decrypt", "cannot be combined with `sign`: a key has only one use");
    input->use = raw->sign != NULL ? KEY_USE_SIGN : raw->decrypt != NULL ? KEY_USE_DECRYPT : KEY_USE_NONE;
    if (raw->sign == NULL && raw->scheme != SIGN_SCHEME_P256)
        return read_fail(r, ERR_FORMAT, "scheme", "requires `sign`");
    if ((raw->message != NULL) != (raw->scheme == SIGN_SCHEME_EDDSA))
        return read_fail(r, ERR_FORMAT, "message", "must be given with the scheme ed25519, and with no other");
    if (raw->sign != NULL)
        return read_sign(r, raw, input);
    return raw->decrypt != NULL ? read_point(r, "decrypt", raw->decrypt, input->point) : 0;
}

static int read_others(struct reader *r, const struct raw_chain *raw, struct chain *c)
{
    if (raw->others_count > 0)
        TRY(read_array(r, raw->others_count, sizeof(*c->other_hashes), &c->other_hashes));
    for (; c->other_count < raw->others_count; c->other_count++)
        TRY(read_hex(r, "other_envelopes", raw->others[c->other_count], c->other_hashes[c->other_count], HASH_LEN));
    return 0;
}

static int read_chain(struct reader *r, const void *raw_, struct document *d)
{
    const struct raw_chain *raw = raw_;
    struct chain *c = &d->chain;
    reader_at(r, "%s", "");
    TRY(read_name(r, "network", raw->network, d->network));
    TRY(read_name(r, "operation", raw->operation, c->operation));
    memcpy(d->name, c->operation, sizeof(d->name));
    TRY(read_hex(r, "policy", raw->policy, c->policy_hash, HASH_LEN));
    TRY(read_hex(r, "envelope", raw->envelope, c->envelope_hash, HASH_LEN));
    TRY(read_others(r, raw, c));
    TRY(read_time(r, "not_after", raw->not_after, &d->expires_ms));
    if (raw->template != NULL)
        TRY(read_name(r, "template", raw->template, c->template));
    if (raw->class != NULL)
        TRY(read_name(r, "class", raw->class, c->class));
    c->lineup = raw->lineup;
    TRY(read_input(r, raw, &c->input));
    TRY(read_array(r, raw->stages_count, sizeof(*c->stages), &c->stages));
    for (size_t i = 0; i < raw->stages_count; i++)
        TRY(read_stage(r, i, &raw->stages[i], &c->stages[i]));
    c->stage_count = raw->stages_count;
    return 0;
}

static void write_chain(const struct document *d, struct buf *out)
{
    const struct chain *c = &d->chain;
    write_head(d, false, out);
    buf_printf(out, "operation: %s\n", c->operation);
    write_hex(out, "policy: ", BYTES_OF(c->policy_hash));
    write_hex(out, "envelope: ", BYTES_OF(c->envelope_hash));
    if (c->other_count > 0)
        buf_str(out, "other_envelopes:\n");
    for (size_t i = 0; i < c->other_count; i++)
        write_hex(out, "  - ", BYTES_OF(c->other_hashes[i]));
    write_time(out, "not_after: ", d->expires_ms);
    if (c->template[0] != '\0')
        buf_printf(out, "template: %s\n", c->template);
    if (c->class[0] != '\0')
        buf_printf(out, "class: %s\n", c->class);
    if (c->lineup == LINEUP_JUDGED)
        buf_str(out, "lineup: judged\n");
    if (c->input.use == KEY_USE_SIGN)
        write_hex(out, "sign: ", BYTES(c->input.digest, c->input.digest_len));
    for (size_t i = 0; i < SCHEME_COUNT; i++)
        if (scheme_words[i].val == c->input.scheme)
            buf_printf(out, "scheme: %s\n", scheme_words[i].str);
    if (c->input.message.len > 0)
        write_base64(out, "message: ", c->input.message);
    if (c->input.use == KEY_USE_DECRYPT)
        write_base64(out, "decrypt: ", BYTES_OF(c->input.point));
    buf_str(out, "stages:\n");
    for (size_t i = 0; i < c->stage_count; i++) {
        buf_printf(out, "  - name: %s\n    need: %u\n    members: [", c->stages[i].name, c->stages[i].need);
        for (size_t j = 0; j < c->stages[i].count; j++)
            buf_printf(out, "%s{slot: %u, node: %s}", j > 0 ? ", " : "", c->stages[i].members[j].slot,
                       c->stages[i].members[j].node);
        buf_str(out, "]\n");
    }
}

const struct schema chain_schema = {&chain_value, read_chain, write_chain};
