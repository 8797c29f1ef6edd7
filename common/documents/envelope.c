/* envelope: the schema of the document that holds one sealed secret.
 *
 * Exactly one owner signs an envelope, since the owner enters every derivation, and the text
 * names that owner. Otherwise another owner could sign the same text first, and the true note,
 * which has the same hash, would be taken as already known. Any held policy of the right name
 * admits it to the shelf; chain_check decides whether the policy in force opens it. */
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/crypto/mlkem.h"
#include "common/documents/recovery.h"
#include "common/documents/schema.h"
#include "common/documents/secret_kind.h"
#include "common/documents/secret_name.h"
#include "common/documents/secret_state.h"
#include "common/documents/team_lines.h"
#include "common/walk/derive.h"
#include <stdio.h>
#include <string.h>

#define PAYLOAD_LENGTH_MAX (1ull << 48)

struct raw_member {
    char *slot, *node, *profile, *seal, *point, *sealed, *mlkem, *commitment;
};

struct raw_pinned {
    char *format, *claim, *value;
};

struct raw_stage {
    char *template, *name, *need;
    struct raw_member *members;
    struct raw_pinned *pin;
    unsigned members_count, pin_count;
};

struct raw_key {
    enum key_use use;
    char *type, *public;
};

struct raw_template {
    char *name, *key;
};

struct raw_envelope {
    struct head head;
    char *id, *owner, *generation, *operation, *policy, *policy_hash, *commitment, *payload_hash, *payload_length,
        *payload;
    struct raw_key *key;
    struct raw_template *templates;
    struct raw_stage *stages;
    unsigned templates_count, stages_count;
};

static const cyaml_schema_field_t member_fields[] = {
    FIELD_TEXT("slot", struct raw_member, slot),
    FIELD_TEXT("node", struct raw_member, node),
    FIELD_TEXT("profile", struct raw_member, profile),
    FIELD_TEXT("seal", struct raw_member, seal),
    FIELD_TEXT("point", struct raw_member, point),
    FIELD_TEXT("sealed", struct raw_member, sealed),
    CYAML_FIELD_STRING_PTR("mlkem", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_member, mlkem, 1,
                           BASE64_MAX(MLKEM_CIPHERTEXT_LEN)),
    FIELD_TEXT("commitment", struct raw_member, commitment),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t member_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_member, member_fields)};
static const cyaml_schema_field_t pinned_fields[] = {
    FIELD_TEXT("format", struct raw_pinned, format),
    FIELD_TEXT("claim", struct raw_pinned, claim),
    FIELD_TEXT("value", struct raw_pinned, value),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t pinned_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_pinned, pinned_fields)};
static const cyaml_schema_field_t stage_fields[] = {
    FIELD_TEXT_OPTIONAL("template", struct raw_stage, template),
    FIELD_TEXT("name", struct raw_stage, name),
    FIELD_TEXT("need", struct raw_stage, need),
    CYAML_FIELD_SEQUENCE("pin", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_stage, pin, &pinned_value, 1,
                         PIN_VALUES_MAX),
    CYAML_FIELD_SEQUENCE("members", CYAML_FLAG_POINTER, struct raw_stage, members, &member_value, 1, SLOT_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t stage_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_stage, stage_fields)};
static const cyaml_schema_field_t template_fields[] = {
    FIELD_TEXT("name", struct raw_template, name),
    FIELD_TEXT("key", struct raw_template, key),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t template_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_template, template_fields)};
static const cyaml_strval_t use_words[] = {{"sign", KEY_USE_SIGN}, {"decrypt", KEY_USE_DECRYPT}};
static const cyaml_schema_field_t key_fields[] = {
    CYAML_FIELD_ENUM("use", CYAML_FLAG_STRICT, struct raw_key, use, use_words, 2),
    FIELD_TEXT_OPTIONAL("type", struct raw_key, type),
    CYAML_FIELD_STRING_PTR("public", CYAML_FLAG_POINTER, struct raw_key, public, 1, BASE64_MAX(KEY_TYPE_PUBLIC_MAX)),
    CYAML_FIELD_END,
};
static const cyaml_schema_field_t envelope_fields[] = {
    FIELDS_HEAD(struct raw_envelope),
    FIELD_TEXT("id", struct raw_envelope, id),
    FIELD_TEXT("owner", struct raw_envelope, owner),
    FIELD_TEXT("generation", struct raw_envelope, generation),
    FIELD_TEXT("operation", struct raw_envelope, operation),
    FIELD_TEXT("policy", struct raw_envelope, policy),
    FIELD_TEXT("policy_hash", struct raw_envelope, policy_hash),
    FIELD_TEXT("commitment", struct raw_envelope, commitment),
    FIELD_TEXT("payload_hash", struct raw_envelope, payload_hash),
    FIELD_TEXT("payload_length", struct raw_envelope, payload_length),
    CYAML_FIELD_STRING_PTR("payload", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_envelope, payload, 1,
                           BASE64_MAX(PAYLOAD_INLINE_MAX)),
    CYAML_FIELD_MAPPING_PTR("key", CYAML_FLAG_OPTIONAL, struct raw_envelope, key, key_fields),
    CYAML_FIELD_SEQUENCE("templates", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_envelope, templates,
                         &template_value, 1, TEMPLATES_MAX),
    CYAML_FIELD_SEQUENCE("stages", CYAML_FLAG_POINTER, struct raw_envelope, stages, &stage_value, 1, STAGES_ALL_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t envelope_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_envelope, envelope_fields)};

static int read_ciphertext(struct reader *r, const char *text, bool is_hybrid, struct bytes *ret)
{
    uint8_t *ciphertext = NULL;
    if ((text != NULL) != is_hybrid)
        return read_fail(r, ERR_FORMAT, "mlkem", "must be given for all members of an envelope, or for none");
    if (!is_hybrid)
        return 0;
    TRY(read_array(r, MLKEM_CIPHERTEXT_LEN, 1, &ciphertext));
    *ret = BYTES(ciphertext, MLKEM_CIPHERTEXT_LEN);
    return read_base64_exact(r, "mlkem", text, ciphertext, MLKEM_CIPHERTEXT_LEN);
}

static int read_member(struct reader *r, const struct raw_member *raw, const struct envelope_stage *s, size_t i)
{
    struct envelope_member *m = &s->members[i];
    TRY(read_unsigned(r, "slot", raw->slot, mutant("SLOT_ZERO") ? 0 : 1, SLOT_MAX, &m->slot));
    TRY(read_name(r, "node", raw->node, m->node));
    TRY(read_u64(r, "profile", raw->profile, DERIVE_PROFILE_MIN, DERIVE_PROFILE_MAX, &m->profile));
    TRY(read_point(r, "seal", raw->seal, m->seal));
    TRY(read_point(r, "point", raw->point, m->point));
    TRY(read_base64_exact(r, "sealed", raw->sealed, m->sealed, SEALED_LEN));
    TRY(read_hex(r, "commitment", raw->commitment, m->commitment, HASH_LEN));
    for (size_t j = 0; j < i; j++) {
        const struct envelope_member *o = &s->members[j];
        const char *key = o->slot == m->slot                              ? "slot"
                          : strcmp(o->node, m->node) == 0                 ? "node"
                          : memcmp(o->seal, m->seal, EC_POINT_LEN) == 0   ? "seal"
                          : memcmp(o->point, m->point, EC_POINT_LEN) == 0 ? "point"
                                                                          : NULL;
        if (key != NULL)
            return read_fail(r, ERR_FORMAT, key, "the same as members[%zu].%s; every member of a stage must differ", j,
                             key);
    }
    return 0;
}

static int read_word(struct reader *r, const char *key, const char *text, const char *letters, char *ret, size_t size)
{
    size_t len = strlen(text);
    if (len >= size || strspn(text, letters) != len)
        return read_fail(r, ERR_FORMAT, key, "must be at most %zu of the characters %s", size - 1, letters);
    memcpy(ret, text, len + 1);
    return 0;
}

static int read_pin(struct reader *r, size_t stage, const struct raw_stage *raw, struct measurement_pin *pin)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz0123456789_.-";
    TRY(read_array(r, raw->pin_count, sizeof(*pin->values), &pin->values));
    for (; pin->count < raw->pin_count; pin->count++) {
        const struct raw_pinned *from = &raw->pin[pin->count];
        struct pin_value *v = &pin->values[pin->count];
        reader_at(r, "stages[%zu].pin[%zu]", stage, pin->count);
        TRY(read_word(r, "format", from->format, letters, v->format, sizeof(v->format)));
        TRY(read_word(r, "claim", from->claim, letters, v->claim, sizeof(v->claim)));
        TRY(read_word(r, "value", from->value, "0123456789abcdef", v->value, sizeof(v->value)));
    }
    if (pin->count > 0)
        context_pin(pin->values, pin->count, pin->hash);
    return 0;
}

static int read_stage(struct reader *r, size_t i, const struct raw_stage *raw, struct envelope *e,
                      const struct envelope_sharing *of)
{
    struct envelope_stage *s = &e->stages[i];
    reader_at(r, "stages[%zu]", i);
    TRY(read_name(r, "name", raw->name, s->name));
    if (of->stage_count == STAGE_MAX)
        return read_fail(r, ERR_FORMAT, NULL, "more than %d stages", STAGE_MAX);
    for (size_t j = i - of->stage_count; j < i; j++)
        if (strcmp(e->stages[j].name, s->name) == 0)
            return read_fail(r, ERR_FORMAT, "name", "the same as stages[%zu].name", j);
    TRY(read_unsigned(r, "need", raw->need, 1, raw->members_count, &s->need));
    TRY(read_array(r, raw->members_count, sizeof(*s->members), &s->members));
    for (size_t j = 0; j < raw->members_count; j++) {
        reader_at(r, "stages[%zu].members[%zu]", i, j);
        TRY(read_member(r, &raw->members[j], s, j));
        TRY(read_ciphertext(r, raw->members[j].mlkem, e->is_hybrid, &s->members[j].mlkem_ciphertext));
    }
    s->count = raw->members_count;
    return read_pin(r, i, raw, &s->pin);
}

/* The stages of each template stand together, in the order of the templates. */
static int read_sharings(struct reader *r, const struct raw_envelope *raw, struct envelope *e)
{
    size_t count = raw->templates_count > 0 ? raw->templates_count : 1, i = 0;
    TRY(read_array(r, raw->stages_count, sizeof(*e->stages), &e->stages));
    TRY(read_array(r, count, sizeof(*e->sharings), &e->sharings));
    for (size_t k = 0; k < count; k++, e->sharing_count++) {
        struct envelope_sharing *s = &e->sharings[k];
        if (raw->templates_count > 0) {
            reader_at(r, "templates[%zu]", k);
            TRY(read_name(r, "name", raw->templates[k].name, s->template));
            TRY(read_base64_exact(r, "key", raw->templates[k].key, s->wrapped, sizeof(s->wrapped)));
            if (envelope_sharing(e, s->template) != NULL)
                return read_fail(r, ERR_FORMAT, "name", "another template already has this name");
        }
        s->stages = e->stages + i;
        for (; i < raw->stages_count; i++, s->stage_count++) {
            if (strcmp(raw->stages[i].template != NULL ? raw->stages[i].template : "", s->template) != 0)
                break;
            TRY(read_stage(r, i, &raw->stages[i], e, s));
        }
        if (s->stage_count == 0 && raw->templates_count > 0)
            return read_fail(r, ERR_FORMAT, NULL, "its stages are missing, or not in the order of the templates");
    }
    e->stage_count = i;
    reader_at(r, "stages[%zu]", i);
    return i < raw->stages_count
               ? read_fail(r, ERR_FORMAT, NULL, "belongs to none of the templates, or is out of order")
               : 0;
}

static int read_payload(struct reader *r, const struct raw_envelope *raw, struct envelope *e)
{
    TRY(read_hex(r, "commitment", raw->commitment, e->dek_commitment, HASH_LEN));
    TRY(read_hex(r, "payload_hash", raw->payload_hash, e->payload_hash, HASH_LEN));
    TRY(read_u64(r, "payload_length", raw->payload_length, 1, PAYLOAD_LENGTH_MAX, &e->payload_len));
    if (raw->payload == NULL)
        return 0;
    TRY(read_base64(r, "payload", raw->payload, PAYLOAD_INLINE_MAX, &e->payload));
    uint8_t hash[HASH_LEN];
    sha256(e->payload, hash);
    if (e->payload.len != e->payload_len)
        return read_fail(r, ERR_FORMAT, "payload", "holds %zu bytes, payload_length says %llu", e->payload.len,
                         (unsigned long long)e->payload_len);
    if (memcmp(hash, e->payload_hash, HASH_LEN) != 0)
        return read_fail(r, ERR_FORMAT, "payload", "does not hash to payload_hash");
    return 0;
}

/* A P-256 key has no `type`, so that its envelope has one spelling. */
static int read_public_key(struct reader *r, const struct raw_key *raw, struct envelope_key *key)
{
    if (raw->type == NULL)
        return read_point(r, "public", raw->public, key->public);
    if (key_type_parse(raw->type, &key->type) != 0 || key->type == KEY_TYPE_P256)
        return read_fail(r, ERR_FORMAT, "type",
                         "must be p384, ed25519, rsa2048, rsa3072 or rsa4096, or absent for P-256");
    if (raw->use != KEY_USE_SIGN)
        return read_fail(r, ERR_FORMAT, "type", "only a P-256 key can decrypt");
    const size_t len = key_type_public_len(key->type);
    TRY(read_base64_exact(r, "public", raw->public, key->public, len));
    if (key_type_check(key->type, BYTES(key->public, len)) != 0)
        return read_fail(r, ERR_FORMAT, "public", "is not a public key of type %s", raw->type);
    return 0;
}

/* A pin would promise too much: the key's id has none, so its owner could seal another envelope for it. */
static int read_key(struct reader *r, const struct raw_key *raw, struct envelope *e)
{
    reader_at(r, "key");
    TRY(read_public_key(r, raw, &e->key));
    e->key.use = raw->use;
    for (const struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++)
        if (s->stages[s->stage_count - 1].need != 1)
            return read_fail(r, ERR_FORMAT, NULL,
                             "the key is used in a single token, so the last stage, %s, must have need 1",
                             s->stages[s->stage_count - 1].name);
    for (size_t i = 0; i < e->stage_count; i++)
        if (e->stages[i].pin.count > 0)
            return read_fail(r, ERR_FORMAT, NULL, "cannot be pinned to a measurement; its policy says who may use it");
    return 0;
}

static bool has_line(struct bytes text, const char *wanted)
{
    struct cursor c = {text};
    struct bytes line;
    while (cursor_line(&c, &line) == 0)
        if (bytes_is(line, wanted))
            return true;
    return false;
}

/* Copies the rest of the comment line that begins with `head`, and sets *ret_is_there. */
static int read_comment(struct reader *r, const char *head, char ret[SCALAR_MAX + 1], bool *ret_is_there)
{
    struct cursor c = {r->text};
    struct bytes value;
    *ret_is_there = cursor_find_line(&c, head, &value);
    if (*ret_is_there)
        (void)snprintf(ret, SCALAR_MAX + 1, "%.*s", PRINTF_BYTES(value));
    if (cursor_find_line(&c, head, &value))
        return read_fail(r, ERR_FORMAT, NULL, "an envelope has only one line that begins with `%s`", head);
    return 0;
}

/* The id follows from the name, so an envelope cannot claim the name of another secret. */
static int read_secret_name(struct reader *r, const char *name, struct document *d)
{
    struct envelope *e = &d->envelope;
    uint8_t id[ENVELOPE_ID_LEN];
    if (!secret_name_is_valid(name))
        return read_fail(r, ERR_FORMAT, "secret-name", SECRET_NAME_RULE);
    secret_name_id(d->network, e->owner, name, id);
    if (memcmp(id, e->id, sizeof(id)) != 0)
        return read_fail(r, ERR_FORMAT, "secret-name", "the envelope's id does not belong to the name %s", name);
    memcpy(e->secret_name, name, strlen(name) + 1);
    return 0;
}

static int read_comments(struct reader *r, struct document *d)
{
    struct envelope *e = &d->envelope;
    char value[SCALAR_MAX + 1];
    bool is_there = false;
    TRY(read_comment(r, SECRET_NAME_LINE, value, &is_there));
    if (is_there)
        TRY(read_secret_name(r, value, d));
    TRY(team_lines_read_signed_by(r, &d->signed_by));
    e->origin = e->generation;
    TRY(read_comment(r, ENVELOPE_ORIGIN_LINE, value, &is_there));
    if (is_there)
        TRY(read_u64(r, "value-of", value, 1, e->generation, &e->origin));
    TRY(read_comment(r, BRIDGE_KEY_LINE, value, &is_there));
    if (!is_there)
        return 0;
    if (strcmp(value, SECRET_KIND_NO_KEY) == 0) {
        memcpy(e->bridge_key, SECRET_KIND_NO_KEY, sizeof(SECRET_KIND_NO_KEY));
        return 0;
    }
    if (strlen(value) != BRIDGE_KEY_ID_LEN)
        return read_fail(r, ERR_FORMAT, "bridge-key", "must be none, or have %d digits", BRIDGE_KEY_ID_LEN);
    return read_word(r, "bridge-key", value, "0123456789", e->bridge_key, sizeof(e->bridge_key));
}

/* The envelope of a key holds only the public key: the rule in the token protects that key. */
bool envelope_is_exposed(const struct envelope *e, const struct policy *p)
{
    const char *weakest = p->templates[0].name;
    return !e->is_bound && e->key.use == KEY_USE_NONE && weakest[0] != '\0' && envelope_sharing(e, weakest) == NULL;
}

static int read_envelope(struct reader *r, const void *raw_, struct document *d)
{
    const struct raw_envelope *raw = raw_;
    struct envelope *e = &d->envelope;
    TRY(read_head(r, &raw->head, d));
    TRY(read_hex(r, "id", raw->id, e->id, ENVELOPE_ID_LEN));
    hex_encode(BYTES_OF(e->id), d->name);
    TRY(read_hex(r, "owner", raw->owner, e->owner, ED25519_PUBLIC_LEN));
    TRY(read_u64(r, "generation", raw->generation, 1, VERSION_MAX, &e->generation));
    d->version = e->generation;
    TRY(read_name(r, "operation", raw->operation, e->operation));
    TRY(read_name(r, "policy", raw->policy, e->policy_name));
    TRY(read_hex(r, "policy_hash", raw->policy_hash, e->policy_hash, HASH_LEN));
    e->is_bound = has_line(r->text, ENVELOPE_BOUND_LINE);
    e->has_shared_salts = has_line(r->text, SHARED_SALTS_LINE);
    e->is_hybrid = raw->stages[0].members[0].mlkem != NULL;
    e->was_classical = e->is_hybrid && has_line(r->text, WAS_CLASSICAL_LINE);
    TRY(read_comments(r, d));
    TRY(recovery_read_lines(r, e));
    TRY(read_payload(r, raw, e));
    TRY(read_sharings(r, raw, e));
    if (raw->key != NULL)
        TRY(read_key(r, raw->key, e));
    e->key.is_imported = raw->key != NULL && has_line(r->text, IMPORTED_LINE);
    d->expires_ms = secret_kind_expiry_ms(e, d->expires_ms);
    return 0;
}

static void write_member(const struct envelope_member *m, struct buf *out)
{
    buf_printf(out, "      - slot: %u\n        node: %s\n        profile: %llu\n", m->slot, m->node,
               (unsigned long long)m->profile);
    write_base64(out, "        seal: ", BYTES_OF(m->seal));
    write_base64(out, "        point: ", BYTES_OF(m->point));
    write_base64(out, "        sealed: ", BYTES_OF(m->sealed));
    if (m->mlkem_ciphertext.len > 0)
        write_base64(out, "        mlkem: ", m->mlkem_ciphertext);
    write_hex(out, "        commitment: ", BYTES_OF(m->commitment));
}

static void write_stage(const struct envelope_stage *s, const char *template, struct buf *out)
{
    buf_printf(out, "  - name: %s\n", s->name);
    if (template[0] != '\0')
        buf_printf(out, "    template: %s\n", template);
    buf_printf(out, "    need: %u\n", s->need);
    for (size_t i = 0; i < s->pin.count; i++)
        buf_printf(out, "%s      - {format: %s, claim: %s, value: %s}\n", i == 0 ? "    pin:\n" : "",
                   s->pin.values[i].format, s->pin.values[i].claim, s->pin.values[i].value);
    buf_str(out, "    members:\n");
    for (size_t i = 0; i < s->count; i++)
        write_member(&s->members[i], out);
}

static void write_envelope(const struct document *d, struct buf *out)
{
    const struct envelope *e = &d->envelope;
    write_head(d, false, out);
    write_hex(out, "id: ", BYTES_OF(e->id));
    write_hex(out, "owner: ", BYTES_OF(e->owner));
    buf_printf(out, "generation: %llu\noperation: %s\npolicy: %s\n", (unsigned long long)e->generation, e->operation,
               e->policy_name);
    write_hex(out, "policy_hash: ", BYTES_OF(e->policy_hash));
    if (e->is_bound)
        buf_str(out, ENVELOPE_BOUND_LINE "\n");
    if (e->has_shared_salts)
        buf_str(out, SHARED_SALTS_LINE "\n");
    if (e->was_classical)
        buf_str(out, WAS_CLASSICAL_LINE "\n");
    if (e->key.is_imported)
        buf_str(out, IMPORTED_LINE "\n");
    if (e->secret_name[0] != '\0')
        buf_printf(out, SECRET_NAME_LINE "%s\n", e->secret_name);
    if (e->origin != 0 && e->origin != e->generation)
        buf_printf(out, ENVELOPE_ORIGIN_LINE "%llu\n", (unsigned long long)e->origin);
    if (e->bridge_key[0] != '\0')
        buf_printf(out, BRIDGE_KEY_LINE "%s\n", e->bridge_key);
    team_lines_write_signed_by(&d->signed_by, out);
    recovery_write_lines(e, out);
    write_time(out, "issued: ", d->issued_ms);
    write_time(out, "expires: ", d->expires_ms);
    write_hex(out, "commitment: ", BYTES_OF(e->dek_commitment));
    write_hex(out, "payload_hash: ", BYTES_OF(e->payload_hash));
    buf_printf(out, "payload_length: %llu\n", (unsigned long long)e->payload_len);
    if (e->payload.len > 0)
        write_base64(out, "payload: ", e->payload);
    if (e->key.use != KEY_USE_NONE) {
        buf_printf(out, "key:\n  use: %s\n", context_use_name(e->key.use));
        if (e->key.type != KEY_TYPE_P256)
            buf_printf(out, "  type: %s\n", key_type_name(e->key.type));
        write_base64(out, "  public: ", BYTES(e->key.public, key_type_public_len(e->key.type)));
    }
    for (size_t i = 0; i < e->sharing_count && e->sharings[i].template[0] != '\0'; i++) {
        buf_printf(out, "%s  - name: %s\n", i == 0 ? "templates:\n" : "", e->sharings[i].template);
        write_base64(out, "    key: ", BYTES_OF(e->sharings[i].wrapped));
    }
    buf_str(out, "stages:\n");
    for (size_t i = 0; i < e->stage_count; i++)
        write_stage(&e->stages[i], envelope_template_of(e, i), out);
}

const struct schema envelope_schema = {&envelope_value, read_envelope, write_envelope};
