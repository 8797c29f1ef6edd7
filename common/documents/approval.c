/* approval: writes and parses the texts that approvers sign. */
#include "common/documents/approval.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/schema.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const char *const type_names[] = {[APPROVAL_YES] = "approval/v1",
                                         [APPROVAL_NO] = "refusal/v1",
                                         [APPROVAL_STANDING] = "standing-approval/v1",
                                         [APPROVAL_WITHDRAWAL] = "withdrawal/v1"};
#define KIND_COUNT COUNT_OF(type_names)
#define AFTER_OTHERS "; " /* and before the approver's own comment */

/* ---- writing */

/* Uses single quotes, in which YAML has only one escape. An empty value is omitted. */
static void write_quoted(struct buf *out, const char *key, const char *value)
{
    if (value[0] == '\0')
        return;
    buf_printf(out, "%s: '", key);
    for (const char *c = value; *c != '\0'; c++)
        buf_put(out, *c == '\'' ? bytes_str("''") : BYTES(c, 1));
    buf_str(out, "'\n");
}

static void write_session(const struct approval *a, struct buf *out)
{
    write_quoted(out, "input", a->input);
    if (a->device[0] != '\0')
        buf_printf(out, "device: %s\n", a->device);
    write_quoted(out, "from", a->from);
    write_quoted(out, "reason", a->reason);
    write_hex(out, "session: ", BYTES_OF(a->subject));
}

static void write_standing(const struct approval *a, struct buf *out)
{
    for (size_t i = 0; i < a->device_count; i++)
        buf_printf(out, "%s%s%s", i == 0 ? "devices: [" : ", ", a->devices[i], i + 1 == a->device_count ? "]\n" : "");
    buf_printf(out, "uses: %" PRIu64 "\ncounted_by:\n", a->uses);
    for (size_t i = 0; i < a->share_count; i++)
        buf_printf(out, "  - {node: %s, uses: %" PRIu64 "}\n", a->shares[i].node, a->shares[i].uses);
}

size_t approval_comment_max(const struct approval *a)
{
    return APPROVALS_TEXT_MAX - (a->others[0] != '\0' ? strlen(a->others) + strlen(AFTER_OTHERS) : 0);
}

static void write_comment(const struct approval *a, struct buf *out)
{
    char line[sizeof(a->others) + sizeof(AFTER_OTHERS) + sizeof(a->comment)];
    const bool has_both = a->others[0] != '\0' && a->comment[0] != '\0';
    (void)snprintf(line, sizeof(line), "%s%s%s", a->others, has_both ? AFTER_OTHERS : "", a->comment);
    write_quoted(out, "comment", line);
}

void approval_text(const struct approval *a, struct buf *out)
{
    buf_printf(out, "enfilade: %s\nnetwork: %s\npolicy: %s\n", type_names[a->kind], a->network, a->policy);
    if (a->kind == APPROVAL_WITHDRAWAL) {
        write_hex(out, "standing: ", BYTES_OF(a->subject));
    } else {
        buf_printf(out, "operation: %s\n", a->operation);
        write_hex(out, "secret: ", BYTES_OF(a->secret));
        buf_printf(out, "stage: %s\n", a->stage);
        write_quoted(out, "text", a->text);
        if (a->kind == APPROVAL_STANDING)
            write_standing(a, out);
        else
            write_session(a, out);
    }

    write_time(out, "issued: ", a->issued_ms);
    write_time(out, "expires: ", a->expires_ms);
    write_comment(a, out);
}

void approval_note(const struct approval *a, struct buf *out)
{
    approval_text(a, out);
    buf_str(out, "\n");
    note_signature_line(&a->signer, signature_view(&a->signature), out);
}

void approval_pass(const char *network, const uint8_t tls_key_hash[HASH_LEN], uint64_t expires_ms, struct buf *out)
{
    buf_printf(out, "enfilade: pass/v1\nnetwork: %s\n", network);
    write_hex(out, "bearer: ", BYTES(tls_key_hash, HASH_LEN));
    write_time(out, "expires: ", expires_ms);
}

/* ---- reading. All kinds share one schema. A key of another kind is lost when the note is rewritten, so the comparison
 * in approval_open refuses it. */

struct raw_share {
    char *node, *uses;
};
struct raw_approval {
    char *enfilade, *network, *policy, *issued, *expires, *comment, *standing;
    char *operation, *secret, *stage, *text, *input, *device, *from, *reason, *session, *uses;
    char **devices;
    struct raw_share *counted_by;
    unsigned devices_count, counted_by_count;
};
static const cyaml_schema_field_t share_fields[] = {
    FIELD_TEXT("node", struct raw_share, node),
    FIELD_TEXT("uses", struct raw_share, uses),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t share_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_share, share_fields)};
static const cyaml_schema_field_t approval_fields[] = {
    FIELD_TEXT("enfilade", struct raw_approval, enfilade),
    FIELD_TEXT("network", struct raw_approval, network),
    FIELD_TEXT("policy", struct raw_approval, policy),
    FIELD_TEXT("issued", struct raw_approval, issued),
    FIELD_TEXT("expires", struct raw_approval, expires),
    FIELD_TEXT_OPTIONAL("comment", struct raw_approval, comment),
    FIELD_TEXT_OPTIONAL("standing", struct raw_approval, standing),
    FIELD_TEXT_OPTIONAL("operation", struct raw_approval, operation),
    FIELD_TEXT_OPTIONAL("secret", struct raw_approval, secret),
    FIELD_TEXT_OPTIONAL("stage", struct raw_approval, stage),
    FIELD_TEXT_OPTIONAL("text", struct raw_approval, text),
    FIELD_TEXT_OPTIONAL("input", struct raw_approval, input),
    FIELD_TEXT_OPTIONAL("device", struct raw_approval, device),
    FIELD_TEXT_OPTIONAL("from", struct raw_approval, from),
    FIELD_TEXT_OPTIONAL("reason", struct raw_approval, reason),
    FIELD_TEXT_OPTIONAL("session", struct raw_approval, session),
    FIELD_TEXT_OPTIONAL("uses", struct raw_approval, uses),
    FIELD_TEXTS("devices", CYAML_FLAG_OPTIONAL, struct raw_approval, devices, 1, STANDING_DEVICES_MAX),
    CYAML_FIELD_SEQUENCE("counted_by", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_approval, counted_by,
                         &share_value, 1, SLOT_MAX),
    CYAML_FIELD_END,
};
static const cyaml_schema_value_t approval_value = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_approval, approval_fields)};

/* ret holds max + 1 bytes. The YAML scan has already checked that the characters are printable. */
static int read_string(struct reader *r, const char *key, const char *value, size_t max, char *ret)
{
    if (value != NULL && strlen(value) > max)
        return read_fail(r, ERR_FORMAT, key, "more than %zu characters", max);
    words_copy(ret, max + 1, value != NULL ? value : "");
    return 0;
}

static int read_session(struct reader *r, const struct raw_approval *raw, struct approval *a)
{
    if (raw->device != NULL)
        TRY(read_name(r, "device", raw->device, a->device));
    TRY(read_string(r, "input", raw->input, APPROVALS_TEXT_MAX, a->input));
    TRY(read_string(r, "from", raw->from, APPROVAL_FROM_MAX, a->from));
    TRY(read_string(r, "reason", raw->reason, APPROVALS_TEXT_MAX, a->reason));
    return read_hex(r, "session", raw->session, a->subject, HASH_LEN);
}

static int read_standing(struct reader *r, const struct raw_approval *raw, struct approval *a)
{
    for (; a->device_count < raw->devices_count; a->device_count++)
        TRY(read_name(r, "devices", raw->devices[a->device_count], a->devices[a->device_count]));

    TRY(read_u64(r, "uses", raw->uses, 1, STANDING_USES_MAX, &a->uses));
    for (; a->share_count < raw->counted_by_count; a->share_count++) {
        struct standing_share *share = &a->shares[a->share_count];
        reader_at(r, "counted_by[%zu]", a->share_count);
        TRY(read_name(r, "node", raw->counted_by[a->share_count].node, share->node));
        TRY(read_u64(r, "uses", raw->counted_by[a->share_count].uses, 1, a->uses, &share->uses));
        for (size_t i = 0; i < a->share_count; i++)
            if (str_equal(a->shares[i].node, share->node))
                return read_fail(r, ERR_FORMAT, "node", "is listed twice");
    }

    memcpy(a->subject, a->hash, HASH_LEN);
    return 0;
}

/* Undoes write_comment. */
static void split_comment(struct approval *a)
{
    const size_t word_len = strlen(OTHER_SECRETS_WORD), len = sizeof(a->others) - 1;
    if (strncmp(a->comment, OTHER_SECRETS_WORD, word_len) != 0 ||
        strspn(a->comment + word_len, "0123456789abcdef") != len - word_len)
        return;

    const char *rest = a->comment + len;
    if (strlen(rest) > strlen(AFTER_OTHERS) && strncmp(rest, AFTER_OTHERS, strlen(AFTER_OTHERS)) == 0)
        rest += strlen(AFTER_OTHERS);
    else if (rest[0] != '\0')
        return;

    memcpy(a->others, a->comment, len);
    memmove(a->comment, rest, strlen(rest) + 1);
}

static int read_approval(struct reader *r, const struct raw_approval *raw, struct approval *a)
{
    size_t kind = 0;
    while (kind < KIND_COUNT && !str_equal(raw->enfilade, type_names[kind]))
        kind++;
    if (kind == KIND_COUNT)
        return read_fail(r, ERR_FORMAT, "enfilade", "not a type of text that approvers sign");
    a->kind = (enum approval_kind)kind;

    TRY(read_name(r, "network", raw->network, a->network));
    TRY(read_name(r, "policy", raw->policy, a->policy));
    TRY(read_time(r, "issued", raw->issued, &a->issued_ms));
    TRY(read_time(r, "expires", raw->expires, &a->expires_ms));
    if (a->expires_ms <= a->issued_ms)
        return read_fail(r, ERR_FORMAT, "expires", "not after issued");

    TRY(read_string(r, "comment", raw->comment, APPROVALS_TEXT_MAX, a->comment));
    if (a->kind == APPROVAL_YES)
        split_comment(a);
    if (a->kind == APPROVAL_WITHDRAWAL)
        return read_hex(r, "standing", raw->standing, a->subject, HASH_LEN);

    TRY(read_name(r, "operation", raw->operation, a->operation));
    TRY(read_hex(r, "secret", raw->secret, a->secret, ENVELOPE_ID_LEN));
    TRY(read_name(r, "stage", raw->stage, a->stage));
    TRY(read_string(r, "text", raw->text, APPROVALS_TEXT_MAX, a->text));
    if (a->kind == APPROVAL_STANDING)
        return read_standing(r, raw, a);
    return read_session(r, raw, a);
}

static int parse(struct bytes text, struct approval *a, struct err *err)
{
    void *raw = NULL;
    struct reader r = {.text = text, .source = "approval", .err = err};
    TRY(yaml_load_signed(text, r.source, &approval_value, &raw, err));

    sha256(text, a->hash);
    int rc = read_approval(&r, raw, a);
    yaml_release(&approval_value, raw);
    return rc;
}

/* ---- the signature */

static int take_signature(void *arg, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                          struct err *err)
{
    struct approval *a = arg;
    const struct bytes signature = BYTES(blob.p + NOTE_KEY_ID_LEN, blob.len - NOTE_KEY_ID_LEN);
    if (a->signer.name[0] != '\0' || name.len > NAME_MAX_LEN || !signature_copy(signature, &a->signature))
        return err_set(err, ERR_SIGNATURE, "an approval must have exactly one Ed25519 signature");
    memcpy(a->signer.name, name.p, name.len);
    return 0;
}

static int split(struct bytes note, struct approval *a, struct bytes *ret_text, struct err *err)
{
    if (note.len > APPROVAL_MAX)
        return err_set(err, ERR_TOO_LONG, "an approval of more than %u bytes", APPROVAL_MAX);
    return note_each(note, take_signature, a, ret_text, err);
}

int approval_open(struct bytes note, const uint8_t key[ED25519_PUBLIC_LEN], struct approval *ret, struct err *err)
{
    struct approval a = {.kind = APPROVAL_YES};
    struct bytes text;
    TRY(split(note, &a, &text, err));

    memcpy(a.signer.public, key, ED25519_PUBLIC_LEN);
    if (signature_verify(SIGNATURE_ANY_FORM, key, text, signature_view(&a.signature), NULL) != 0 &&
        !mutant("APPROVAL_SIGNATURE"))
        return err_set(err, ERR_SIGNATURE, "an approval's signature is wrong");

    TRY(parse(text, &a, err));

    /* Only the one spelling that approval_note writes is accepted, so that a note cannot hide a comment or a key that
     * the checks never see. */
    CLEANUP(buf_done) struct buf rewritten;
    buf_init(&rewritten, APPROVAL_MAX);
    approval_note(&a, &rewritten);
    bool is_same =
        buf_ok(&rewritten) && bytes_equal(buf_view(&rewritten), note) && approvals_text_ok(bytes_str(a.signer.name));
    if (!is_same)
        return err_set(err, ERR_FORMAT, "the approval is not in the exact form that `enfilade approve` writes");

    *ret = a;
    return 0;
}

int approval_open_in(struct bytes note, const struct approver_set *set, struct approval *ret, struct err *err)
{
    struct approval claimed = {.kind = APPROVAL_YES};
    struct bytes text;
    TRY(split(note, &claimed, &text, err));

    for (size_t i = 0; i < set->count; i++)
        if (str_equal(set->people[i].key.name, claimed.signer.name))
            return approval_open(note, set->people[i].key.public, ret, err);
    return err_set(err, ERR_SIGNATURE, "the approval's signer is not a member of %s", set->name);
}

/* ---- in the ledger */

struct msg_approver approval_in_entry(const struct approval *a)
{
    return (struct msg_approver){bytes_str(a->signer.name), BYTES_OF(a->signer.public), BYTES_OF(a->hash),
                                 signature_view(&a->signature)};
}

/* A note ends with the line after its one empty line. */
static struct bytes next_note(struct cursor *c)
{
    struct bytes all = c->left, line;
    while (cursor_line(c, &line) == 0)
        if (line.len == 0 && cursor_line(c, &line) == 0)
            return BYTES(all.p, all.len - c->left.len);
    return BYTES_NONE;
}

static bool is_about(const struct approval *a, const struct msg_entry *entry)
{
    uint8_t walk_id[WALK_ID_LEN];
    context_walk_id(a->subject, walk_id);

    if (a->kind == APPROVAL_WITHDRAWAL || (a->kind == APPROVAL_NO) != (entry->type == ENTRY_DENY))
        return false;

    /* A request can end hours after an approval has expired, and its ending still says who had approved. */
    const bool has_expired = entry->type != 0 && entry->time_ms > a->expires_ms + CLOCK_SKEW_MS;
    if (entry->time_ms + CLOCK_SKEW_MS < a->issued_ms || has_expired)
        return false;
    return a->kind == APPROVAL_STANDING ||
           (entry->walk_id.len == WALK_ID_LEN && context_is_same_walk(walk_id, entry->walk_id.p));
}

int approval_proves(struct bytes notes, const struct msg_entry *entry, size_t index, struct approval *ret,
                    struct err *err)
{
    struct cursor c = {notes};
    struct bytes note = BYTES_NONE;
    for (size_t i = 0; i <= index; i++)
        note = next_note(&c);

    const struct msg_approver *named = &entry->approvers.at[index];
    if (note.len == 0 || named->key.len != ED25519_PUBLIC_LEN)
        return err_set(err, ERR_PROOF, "no signed text for approver %zu", index + 1);

    struct approval a;
    TRY(approval_open(note, named->key.p, &a, err));
    bool is_named_note = bytes_is(named->name, a.signer.name) && bytes_equal(named->text_hash, BYTES_OF(a.hash)) &&
                         (bytes_equal(named->signature, signature_view(&a.signature)) || mutant("APPROVAL_EXACT"));
    if (!is_named_note || !is_about(&a, entry))
        return err_set(err, ERR_PROOF, "what %s signed is not about this entry", a.signer.name);

    *ret = a;
    return 0;
}
