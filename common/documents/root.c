/* root: the schema of the document that says who may sign what. */
#include "common/base/macros.h"
#include "common/base/split.h"
#include "common/crypto/note_keys.h"
#include "common/documents/document.h"
#include "common/documents/schema.h"
#include "common/documents/secret_name.h"
#include "common/documents/team_lines.h"
#include "common/walk/derive.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ROLE_KEYS_MAX 16
#define DEVICE_CAS_MAX 16

static const char *const role_names[ROLE_COUNT] = {"root", "roster", "inventory", "policy", "status"};

const char *role_name(enum role role)
{
    return (unsigned)role < ROLE_COUNT ? role_names[role] : "unknown";
}

static const char *const hardware_names[HARDWARE_KINDS] = {"", "fido2", "card-256", "card-1024"};

const char *hardware_kind_name(enum hardware_kind kind)
{
    return hardware_names[kind];
}

enum hardware_kind hardware_kind_from(struct bytes name)
{
    enum hardware_kind kind = HARDWARE_KINDS - 1;
    while (kind != HARDWARE_NONE && !bytes_is(name, hardware_names[kind]))
        kind--;
    return kind;
}

struct raw_role {
    enum role role;
    char *threshold;
    char **keys;
    unsigned keys_count;
};

struct raw_root {
    struct head head;
    char *tag_profile;
    struct raw_role *roles;
    unsigned roles_count;
    char **device_cas;
    unsigned device_cas_count;
};

static const cyaml_strval_t role_words[] = {
    {"root", ROLE_ROOT},     {"roster", ROLE_ROSTER}, {"inventory", ROLE_INVENTORY},
    {"policy", ROLE_POLICY}, {"status", ROLE_STATUS},
};
static const cyaml_schema_field_t role_fields[] = {
    CYAML_FIELD_ENUM("role", CYAML_FLAG_STRICT, struct raw_role, role, role_words, ROLE_COUNT),
    FIELD_TEXT("threshold", struct raw_role, threshold),
    FIELD_TEXTS("keys", CYAML_FLAG_DEFAULT, struct raw_role, keys, 1, ROLE_KEYS_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t role_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_role, role_fields)};
static const cyaml_schema_field_t root_fields[] = {
    FIELDS_HEAD(struct raw_root),
    FIELD_TEXT("version", struct raw_root, head.version),
    FIELD_TEXT("tag_profile", struct raw_root, tag_profile),
    CYAML_FIELD_SEQUENCE("roles", CYAML_FLAG_POINTER, struct raw_root, roles, &role_value, ROLE_COUNT, ROLE_COUNT),
    FIELD_TEXTS("device_cas", CYAML_FLAG_DEFAULT, struct raw_root, device_cas, 0, DEVICE_CAS_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t root_value = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_root, root_fields)};

static int read_role(struct reader *r, const struct raw_role *raw, struct root *root)
{
    struct role_keys *keys = &root->role[raw->role];
    if (keys->count > 0)
        return read_fail(r, ERR_FORMAT, "role", "%s is listed twice; list each role once", role_name(raw->role));
    TRY(read_vkeys(r, "keys", raw->keys, raw->keys_count, &keys->keys, &keys->count));
    /* the keys are distinct, so this bounds the threshold by what can sign */
    return read_unsigned(r, "threshold", raw->threshold, 1, (unsigned)keys->count, &keys->threshold);
}

/* Moves to the next line that begins with `head`, and copies the rest of it. A longer value is cut, which makes it
 * invalid. */
static bool next_value(struct cursor *c, const char *head, char ret[SCALAR_MAX + 1])
{
    struct bytes value;
    if (!cursor_find_line(c, head, &value))
        return false;
    (void)snprintf(ret, SCALAR_MAX + 1, "%.*s", PRINTF_BYTES(value));
    return true;
}

static size_t count_lines(struct bytes text, const char *head)
{
    struct cursor c = {text};
    char value[SCALAR_MAX + 1];
    size_t count = 0;
    while (next_value(&c, head, value))
        count++;
    return count;
}

static int read_auditors(struct reader *r, struct root *root)
{
    struct cursor c = {r->text};
    char value[SCALAR_MAX + 1];
    size_t count = count_lines(r->text, AUDITOR_LINE);
    if (count > ROOT_AUDITORS_MAX)
        return read_fail(r, ERR_FORMAT, "auditor-key", "a root lists at most %u auditors", ROOT_AUDITORS_MAX);
    TRY(read_array(r, count, sizeof(*root->auditors), &root->auditors));
    while (next_value(&c, AUDITOR_LINE, value))
        TRY(read_vkey(r, "auditor-key", value, &root->auditors[root->auditor_count++]));
    return 0;
}

static int read_owner(struct reader *r, char *value, struct root *root)
{
    struct root_owner *owner = &root->owners[root->owner_count];
    char *space = strchr(value, ' ');
    const char *prefix = space != NULL ? space + 1 : "";
    if (space != NULL)
        *space = '\0';
    TRY(read_vkey(r, "owner-key", value, &owner->key));
    if (!secret_name_is_prefix(prefix))
        return read_fail(r, ERR_FORMAT, "owner-key", "the prefix must be a name followed by a slash, such as shop/");
    if (root_find_prefix(root, prefix) != NULL)
        return read_fail(r, ERR_FORMAT, "owner-key", "the prefix '%s' has two owners", prefix);
    memcpy(owner->prefix, prefix, strlen(prefix) + 1);
    root->owner_count++;
    return 0;
}

static int read_owners(struct reader *r, struct root *root)
{
    struct cursor c = {r->text};
    char value[SCALAR_MAX + 1];
    size_t count = count_lines(r->text, OWNER_LINE);
    if (count > ROOT_OWNERS_MAX)
        return read_fail(r, ERR_FORMAT, "owner-key", "a root lists at most %u owners", ROOT_OWNERS_MAX);
    TRY(read_array(r, count, sizeof(*root->owners), &root->owners));
    while (next_value(&c, OWNER_LINE, value))
        TRY(read_owner(r, value, root));
    return 0;
}

/* Each line has a key in hex and its kind. Any other line may be an older root's comment. */
static int read_hardware_keys(struct reader *r, struct root *root)
{
    const size_t hex_len = (size_t)2 * ED25519_PUBLIC_LEN;
    char value[SCALAR_MAX + 1];
    TRY(read_array(r, count_lines(r->text, HARDWARE_LINE), sizeof(*root->hardware_keys), &root->hardware_keys));

    for (struct cursor c = {r->text}; next_value(&c, HARDWARE_LINE, value);) {
        struct hardware_key *key = &root->hardware_keys[root->hardware_key_count];
        if (strlen(value) <= hex_len || hex_decode(BYTES(value, hex_len), key->public, sizeof(key->public)) != 0)
            continue;
        key->kind = hardware_kind_from(bytes_str(value + hex_len + 1));
        root->hardware_key_count += key->kind != HARDWARE_NONE;
    }
    return 0;
}

enum signature_forms root_text_forms(struct bytes text)
{
    return count_lines(text, SSHSIG_LINE) > 0 ? SIGNATURE_ANY_FORM : SIGNATURE_PLAIN_ONLY;
}

static int read_root(struct reader *r, const void *raw_, struct document *d)
{
    const struct raw_root *raw = raw_;
    struct root *root = &d->root;
    TRY(read_head(r, &raw->head, d));
    TRY(read_u64(r, "tag_profile", raw->tag_profile, DERIVE_PROFILE_MIN, DERIVE_TAG_PROFILE_MAX, &root->tag_profile));
    TRY(read_auditors(r, root));
    TRY(read_owners(r, root));
    TRY(read_hardware_keys(r, root));
    root->forms = root_text_forms(r->text);
    TRY(team_lines_read(r, d));
    root->is_founding = count_lines(r->text, FOUNDING_LINE) > 0;
    root->admits_enrolled_keys = count_lines(r->text, ENROLLED_KEYS_LINE) > 0;
    char resets[SCALAR_MAX + 1];
    if (next_value(&(struct cursor){r->text}, RESETS_LINE, resets)) /* it may be an older root's comment */
        root->clock_resets = (unsigned)strtoul(resets, NULL, 10);

    for (size_t i = 0; i < raw->roles_count; i++) {
        reader_at(r, "roles[%zu]", i);
        TRY(read_role(r, &raw->roles[i], root));
    }
    TRY(read_array(r, raw->device_cas_count, sizeof(*root->device_cas), &root->device_cas));
    for (size_t i = 0; i < raw->device_cas_count; i++) {
        reader_at(r, "device_cas[%zu]", i);
        TRY(read_certificate(r, NULL, raw->device_cas[i], &root->device_cas[i]));
    }
    root->device_ca_count = raw->device_cas_count;
    return 0;
}

static void write_comments(const struct root *root, struct buf *out)
{
    if (root->is_founding)
        buf_str(out, FOUNDING_LINE "\n");
    if (root->admits_enrolled_keys)
        buf_str(out, ENROLLED_KEYS_LINE "\n");
    if (root->clock_resets > 0)
        buf_printf(out, RESETS_LINE "%u\n", root->clock_resets);
    if (root->forms == SIGNATURE_ANY_FORM)
        buf_str(out, SSHSIG_LINE "\n");
    for (size_t i = 0; i < root->hardware_key_count; i++) {
        buf_str(out, HARDWARE_LINE);
        buf_hex(out, BYTES_OF(root->hardware_keys[i].public));
        buf_printf(out, " %s\n", hardware_kind_name(root->hardware_keys[i].kind));
    }
    for (size_t i = 0; i < root->auditor_count; i++) {
        buf_str(out, AUDITOR_LINE);
        note_key_text(&root->auditors[i], out);
        buf_str(out, "\n");
    }
    for (size_t i = 0; i < root->owner_count; i++) {
        const char *prefix = root->owners[i].prefix;
        buf_str(out, OWNER_LINE);
        note_key_text(&root->owners[i].key, out);
        buf_printf(out, "%s%s\n", prefix[0] != '\0' ? " " : "", prefix);
    }
    team_lines_write(root, out);
}

static void write_root(const struct document *d, struct buf *out)
{
    write_head(d, true, out);
    write_time(out, "issued: ", d->issued_ms);
    write_time(out, "expires: ", d->expires_ms);
    write_comments(&d->root, out);
    buf_printf(out, "tag_profile: %llu\nroles:\n", (unsigned long long)d->root.tag_profile);
    for (size_t i = 0; i < ROLE_COUNT; i++) {
        const struct role_keys *k = &d->root.role[i];
        buf_printf(out, "  - role: %s\n    threshold: %u\n    keys: ", role_names[i], k->threshold);
        write_vkeys(out, k->keys, k->count);
        buf_str(out, "\n");
    }
    buf_str(out, d->root.device_ca_count > 0 ? "device_cas:\n" : "device_cas: []\n");
    for (size_t i = 0; i < d->root.device_ca_count; i++)
        write_base64(out, "  - ", BYTES(d->root.device_cas[i].der, d->root.device_cas[i].len));
}

const struct schema root_schema = {&root_value, read_root, write_root};

enum hardware_kind root_hardware_kind(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < root->hardware_key_count; i++)
        if (memcmp(root->hardware_keys[i].public, key, ED25519_PUBLIC_LEN) == 0)
            return root->hardware_keys[i].kind;
    return HARDWARE_NONE;
}

enum signature_forms document_forms(const struct document *root)
{
    return root != NULL ? root->root.forms : SIGNATURE_ANY_FORM;
}

unsigned status_level_under(const struct root *root)
{
    return root->forms == SIGNATURE_ANY_FORM ? STATUS_LEVEL_SSHSIG : STATUS_LEVEL;
}

bool role_keys_include(const struct role_keys *role, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return note_keys_find(role->keys, role->count, key) != NULL;
}

bool role_keys_are_identical(const struct role_keys *a, const struct role_keys *b)
{
    if (a->threshold != b->threshold || a->count != b->count)
        return false;

    for (size_t i = 0; i < a->count; i++)
        if (memcmp(a->keys[i].public, b->keys[i].public, ED25519_PUBLIC_LEN) != 0 ||
            !str_equal(a->keys[i].name, b->keys[i].name))
            return false;
    return true;
}

bool role_keys_are_equivalent(const struct role_keys *a, const struct role_keys *b)
{
    if (a->threshold != b->threshold || a->count != b->count)
        return false;

    for (size_t i = 0; i < b->count; i++)
        if (!role_keys_include(a, b->keys[i].public))
            return false;
    return true;
}
