/* document: verifies a note's signatures, then parses its text; owns what it parsed. */
#include "common/documents/document.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/diagnose.h"
#include "common/documents/objection.h"
#include "common/documents/parts.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair_record.h"
#include "common/documents/schema.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "common/factors/tree.h"
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLAIM_LINE_MAX 256u

/* ---- types */

const struct schema *schema_find(enum document_type type)
{
    static const struct schema *const schemas[] = {
        [DOCUMENT_ROOT] = &root_schema,           [DOCUMENT_ROSTER] = &roster_schema,
        [DOCUMENT_INVENTORY] = &inventory_schema, [DOCUMENT_POLICY] = &policy_schema,
        [DOCUMENT_ENVELOPE] = &envelope_schema,   [DOCUMENT_STATUS] = &status_schema,
        [DOCUMENT_CHAIN] = &chain_schema,         [DOCUMENT_RECORD] = &record_schema,
        [DOCUMENT_REMOVAL] = &removal_schema,
    };
    ASSERT_ROW_FOR_EACH_TYPE(schemas);
    factors_fields_init(); /* part of policy_schema */
    return (size_t)type < DOCUMENT_TYPE_COUNT ? schemas[type] : NULL;
}

/* To whoever reads a document it is malformed, whatever it is instead. */
static int refuse_first_line(struct bytes text, struct err *err)
{
    (void)diagnose_text(text, err);
    return err_recode(err, ERR_FORMAT);
}

/* The first line decides: "enfilade: TYPE/v1". Returns TYPE, or nothing if the line has another form. */
static struct bytes type_name_of(struct bytes text)
{
    static const char tail[] = "/v1";
    const size_t t = strlen(tail);
    struct cursor c = {text};
    struct bytes line;
    if (cursor_line(&c, &line) != 0 || !bytes_take_prefix(&line, "enfilade: ") || line.len <= t ||
        memcmp(line.p + line.len - t, tail, t) != 0)
        return BYTES_NONE;
    return BYTES(line.p, line.len - t);
}

enum document_type document_type_of(struct bytes text)
{
    return document_type_from(type_name_of(text));
}

static int find_type(struct bytes text, enum document_type *ret, struct err *err)
{
    const struct bytes name = type_name_of(text);
    if (name.len == 0)
        return refuse_first_line(text, err);
    enum document_type type = document_type_from(name);
    if (type == DOCUMENT_NONE)
        return err_set(err, ERR_FORMAT, "line 1: enfilade: '%.*s' is not a type of document",
                       (int)(name.len > 40 ? 40 : name.len), (const char *)name.p);
    if (type == DOCUMENT_APPROVAL)
        return err_set(err, ERR_VERSION, "line 1: approvals are created and submitted with `enfilade approve`");
    *ret = type;
    return 0;
}

/* ---- one document's life */

static struct document *document_new(enum document_type type)
{
    struct document *d = calloc(1, sizeof(*d));
    if (d != NULL) {
        d->type = type;
        d->refs = 1;
    }
    return d;
}

struct document *document_ref(struct document *d)
{
    assert(d->refs > 0);
    d->refs++;
    return d;
}

void document_unref(struct document *d)
{
    while (d != NULL) {
        assert(d->refs > 0);
        if (--d->refs > 0)
            return;
        struct document *original = d->original;
        parts_unref(d->parts);
        arena_done(&d->memory);
        free(d);
        d = original;
    }
}

bool document_keep_newest(struct document **place, struct document *d)
{
    if (*place != NULL && (*place)->version >= d->version)
        return false;

    document_unref(*place);
    *place = document_ref(d);
    return true;
}

/* ---- parsing */

static int fill(struct document *d, bool skips_certificates, const char *source, struct err *err)
{
    TRY(parts_from_text(d->text, source, &d->parts, err));
    TRY(schema_read(schema_find(d->type), d, skips_certificates, source, err));
    int rc = d->type == DOCUMENT_ENVELOPE ? repair_record_read_note(d, err) : 0;
    return rc != 0 ? err_wrap(err, rc, "%s", source) : 0;
}

/* A document from the text within note; note is copied, source names it in errors. */
static int parse(struct bytes note, struct bytes text, bool skips_certificates, const char *source,
                 struct document **ret, struct err *err)
{
    enum document_type type;
    int rc = find_type(text, &type, err);
    if (rc == 0)
        rc = schema_check_text(text, type, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", source);
    CLEANUP_POINTER(document_unref) struct document *d = document_new(type);
    uint8_t *copy = d != NULL ? arena_alloc(&d->memory, note.len, 1) : NULL;
    if (copy == NULL)
        return err_set(err, ERR_NOMEM, "%s: out of memory", source);

    memcpy(copy, note.p, note.len);
    d->note = BYTES(copy, note.len);
    d->text = BYTES(copy + (text.p - note.p), text.len);
    sha256(d->text, d->hash);
    TRY(fill(d, skips_certificates, source, err));

    *ret = document_ref(d);
    return 0;
}

int document_parse(struct bytes text, const char *source, struct document **ret, struct err *err)
{
    return parse(text, text, false, source, ret, err);
}

int document_parse_note(struct bytes note, const char *source, struct document **ret, struct err *err)
{
    struct bytes text;
    int rc = note_text(note, &text, err);
    return rc != 0 ? err_wrap(err, rc, "%s", source) : parse(note, text, false, source, ret, err);
}

static int set_signer(struct document *envelope, const char *name, struct err *err)
{
    char *copy = arena_alloc(&envelope->memory, strlen(name) + 1, 1);
    if (copy == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    envelope->envelope.repairs.signer = memcpy(copy, name, strlen(name) + 1);
    return 0;
}

int document_with_note(const struct document *envelope, struct bytes note, struct document **ret, struct err *err)
{
    const char *signer = envelope->envelope.repairs.signer;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    assert(note.len >= envelope->text.len);
    TRY(parse(note, BYTES(note.p, envelope->text.len), false, "envelope", &d, err));
    if (signer != NULL)
        TRY(set_signer(d, signer, err));

    *ret = document_ref(d);
    return 0;
}

/* ---- signatures */

/* How many distinct keys of this set signed; ret_signed may be NULL. */
static int count_signers(enum signature_forms forms, struct bytes note, const struct note_key *keys, size_t count,
                         bool *ret_signed, size_t *ret_count, struct err *err)
{
    bool *mine = calloc(count + 1, sizeof(*mine));
    struct bytes text;
    if (mine == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    int rc = note_verify_forms(forms, note, keys, count, mine, &text, err);
    if (rc == 0) {
        *ret_count = note_count(keys, mine, count) + (mutant("FORMS_COUNT") && count > 1 && note_has_sshsig(note));
        if (ret_signed != NULL)
            memcpy(ret_signed, mine, count * sizeof(*mine));
    }
    free(mine);
    return rc;
}

enum signature_forms document_text_forms(struct bytes text)
{
    return document_type_of(text) == DOCUMENT_ROOT ? root_text_forms(text) : SIGNATURE_PLAIN_ONLY;
}

/* The keys of the root before it sign the first root that accepts the SSHSIG form, and a card among them may need the
 * form. */
static enum signature_forms forms_of_role(struct bytes note, const struct root *root, enum role role)
{
    if (role == ROLE_STATUS && !mutant("SSHSIG_STATUS"))
        return SIGNATURE_PLAIN_ONLY;
    return role == ROLE_ROOT && root->forms == SIGNATURE_PLAIN_ONLY ? document_text_forms(note) : root->forms;
}

int document_check_role(struct bytes note, const struct root *root, enum role role, struct err *err)
{
    const struct role_keys *k = &root->role[role];
    size_t count = 0;
    TRY(count_signers(forms_of_role(note, root, role), note, k->keys, k->count, NULL, &count, err));
    if ((k->threshold == 0 || count < k->threshold) && !mutant("THRESHOLD"))
        return err_set(err, ERR_THRESHOLD, "%zu of the %u signatures that role %s needs; have more of its holders sign",
                       count, k->threshold, role_name(role));
    return 0;
}

/* A note that is being opened. */
struct opening {
    struct bytes note, text;
    struct document_trust trust;
    struct note_key signer; /* of an envelope or a record, once its signature is verified */
};

static int check_policy(struct document *d, const struct opening *o, struct err *err)
{
    TRY(policy_owners_verify(d, o->trust.root, err));
    return objection_read(d, o->trust.root, err);
}

static int check_root(struct document *d, const struct opening *, struct err *err)
{
    TRY(document_check_role(d->note, &d->root, ROLE_ROOT, err));

    /* Anybody can alter a grant outside the text. The others are verified when they are used. */
    for (size_t i = 0; i < d->root.team_line_count; i++) {
        const struct team_line *line = &d->root.team_lines[i];
        const bool is_outside = line->role != TEAM_REMOVED && (!line->has_grant || line->is_grant_in_note);
        if (is_outside && !team_grant_is_valid(d, line))
            return err_set(err, ERR_SIGNATURE, "no holder of the prefix '%s' has signed the grant for %s", line->prefix,
                           line->key.name);
    }
    return 0;
}

/* The root role signs the list too, but its keys may have been replaced since. */
static int verify_removal(struct opening *o, struct err *err)
{
    uint8_t hash[HASH_LEN];
    sha256(o->text, hash);
    if (!team_names_list(o->trust.root, hash))
        return err_set(err, ERR_DOCUMENTS, "the root does not name this removal; provide the newest root first");
    return 0;
}

static int refuse_member(const struct signed_by *by, struct err *err)
{
    return err_set(err, ERR_DOCUMENTS, "signed by %s, whom the root does not list as a %s of this secret", by->key.name,
                   team_role_name(by->role));
}

/* The name is checked too, because the audit shows it. */
static int check_member(const struct document *d, const struct document *root, struct err *err)
{
    const struct team_signature s = team_signature_of(d);
    const struct team_line *grant = team_find_grant(root, s.team, s.name, s.key, s.role);
    if (grant == NULL)
        return refuse_member(&d->signed_by, err);
    if (strcmp(grant->key.name, d->signed_by.key.name) != 0)
        return err_set(err, ERR_SIGNATURE, "signed by %s under another name", grant->key.name);
    return 0;
}

static int find_signed_by(const struct opening *o, struct signed_by *ret, struct err *err)
{
    if (team_lines_find_signed_by(o->text, ret) != 0)
        return err_set(err, ERR_FORMAT, "signed-by: must be one line with a role and a key");
    return 0;
}

static bool is_in_a_team(const struct document *root, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; root != NULL && i < root->root.team_line_count; i++)
        if (memcmp(root->root.team_lines[i].key.public, key, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}

/* The envelope itself names this key, so its signature proves nothing unless the root knows the key. */
static int find_member(struct opening *o, const struct signed_by *by, struct err *err)
{
    size_t count = 0;
    TRY(count_signers(document_forms(o->trust.root), o->note, &by->key, 1, NULL, &count, err));
    if (count != 1)
        return err_set(err, ERR_SIGNATURE, "not signed by %s, whom it names", by->key.name);
    if (!is_in_a_team(o->trust.root, by->key.public))
        return refuse_member(by, err);

    o->signer = by->key;
    return 0;
}

/* Exactly one owner: who it is goes into every derivation, so two would make it a matter of order. */
static int find_owner(struct opening *o, struct err *err)
{
    const struct policy *p = &o->trust.policy->policy;
    if (mutant("OWNER_SIGNATURE") && p->owner_count > 0) {
        o->signer = p->owners[0];
        return 0;
    }

    bool *signed_ = calloc(p->owner_count + 1, sizeof(*signed_));
    size_t count = 0;
    if (signed_ == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");

    int rc = count_signers(document_forms(o->trust.root), o->note, p->owners, p->owner_count, signed_, &count, err);
    if (rc == 0 && count != 1)
        rc = err_set(err, ERR_SIGNATURE, "signed by %zu owners that policy %s lists, must be exactly one", count,
                     p->name);
    for (size_t i = 0; rc == 0 && i < p->owner_count; i++)
        if (signed_[i])
            o->signer = p->owners[i];
    free(signed_);
    return rc;
}

static int verify_envelope(struct opening *o, struct err *err)
{
    struct signed_by by;
    TRY(find_signed_by(o, &by, err));
    return by.role == TEAM_FIRST_KEY ? find_owner(o, err) : find_member(o, &by, err);
}

/* Checks that the key which has signed the envelope may sign for this secret. */
static int check_envelope(struct document *d, const struct opening *o, struct err *err)
{
    const struct document *policy = o->trust.policy;
    if (strcmp(d->envelope.policy_name, policy->name) != 0)
        return err_set(err, ERR_SIGNATURE, "names policy %s, so policy %s cannot verify it", d->envelope.policy_name,
                       policy->name);

    if (d->signed_by.role != TEAM_FIRST_KEY) {
        if (policy_owners_find(policy, d->envelope.owner) == NULL)
            return err_set(err, ERR_SIGNATURE, "policy %s does not list its owner", policy->name);
        TRY(check_member(d, o->trust.root, err));
    } else if (memcmp(d->envelope.owner, o->signer.public, ED25519_PUBLIC_LEN) != 0) {
        return err_set(err, ERR_SIGNATURE, "signed by %s, which is not the owner that it names", o->signer.name);
    }
    return set_signer(d, o->signer.name, err);
}

static int check_record_signer(const struct document *record, const struct document *root, struct err *err)
{
    const struct team_signature s = team_signature_of(record);
    if (s.role == TEAM_WRITER)
        return err_set(err, ERR_SIGNATURE, "a writer may only put new values, and cannot sign a record");
    if (s.role == TEAM_HOLDER)
        return check_member(record, root, err);
    if (s.role == TEAM_NEW_OWNER && !team_is_new_owner(root, s.team, s.name, s.key))
        return err_set(err, ERR_DOCUMENTS, "the root does not say that its signer has taken over this secret");
    return 0;
}

static int find_record_key(const struct opening *o, uint8_t ret[ED25519_PUBLIC_LEN], struct err *err)
{
    struct signed_by by;
    TRY(find_signed_by(o, &by, err));
    if (by.role != TEAM_FIRST_KEY) {
        memcpy(ret, by.key.public, ED25519_PUBLIC_LEN);
        return 0;
    }

    char hex[2 * ED25519_PUBLIC_LEN + 1];
    TRY(yaml_claims(o->text, &(struct yaml_claim){"owner", hex, sizeof(hex)}, 1, err));
    if (hex_decode(bytes_str(hex), ret, ED25519_PUBLIC_LEN) != 0)
        return err_set(err, ERR_FORMAT, "owner: this is not a public key");
    return 0;
}

/* A record names its own signer. Whether a node knows that owner depends on its store (record_admission.h). */
static int verify_record(struct opening *o, struct err *err)
{
    if (o->note.len > OWNER_RECORD_APPROVED_MAX)
        return err_set(err, ERR_TOO_LONG, "a record has at most %u bytes", OWNER_RECORD_APPROVED_MAX);

    uint8_t key[ED25519_PUBLIC_LEN];
    size_t count = 0;
    TRY(find_record_key(o, key, err));
    TRY(note_key_make(OWNER_RECORD_KEY_NAME, key, &o->signer));
    TRY(count_signers(document_forms(o->trust.root), o->note, &o->signer, 1, NULL, &count, err));
    if (count != 1)
        return err_set(err, ERR_SIGNATURE, "the record is not signed by the secret's owner");
    return 0;
}

static int check_record(struct document *record, const struct opening *o, struct err *err)
{
    const struct document *root = o->trust.root;
    if (memcmp(team_signature_of(record).key, o->signer.public, ED25519_PUBLIC_LEN) != 0)
        return err_set(err, ERR_SIGNATURE, "the record names another signer than the one that was verified");

    TRY(check_record_signer(record, root, err));
    record->record.is_approved = root != NULL && document_check_role(record->note, &root->root, ROLE_POLICY, NULL) == 0;
    return 0;
}

/* What is checked besides the threshold of the type's role: `before` the text is parsed, and `after`. */
static const struct rule {
    bool needs_policy;
    int (*before)(struct opening *o, struct err *err);
    int (*after)(struct document *d, const struct opening *o, struct err *err);
} rules[] = {
    [DOCUMENT_ROOT] = {.after = check_root},
    [DOCUMENT_POLICY] = {.after = check_policy},
    [DOCUMENT_ENVELOPE] = {.needs_policy = true, .before = verify_envelope, .after = check_envelope},
    [DOCUMENT_RECORD] = {.before = verify_record, .after = check_record},
    [DOCUMENT_REMOVAL] = {.before = verify_removal},
};
ASSERT_ROW_FOR_EACH_TYPE(rules);

static int check_before(struct opening *o, enum document_type type, struct err *err)
{
    const struct document_trust trust = o->trust;
    const struct rule *rule = &rules[type];
    const enum role role = document_type_info(type)->role;
    const bool needs_root = role != ROLE_COUNT && type != DOCUMENT_ROOT; /* the first root is pinned by its hash */
    if (needs_root && trust.root == NULL)
        return err_set(err, ERR_SIGNATURE, "there is no root document with which to verify the %s",
                       document_type_name(type));
    if (rule->needs_policy && (trust.policy == NULL || trust.policy->type != DOCUMENT_POLICY))
        return err_set(err, ERR_SIGNATURE, "there is no policy document with which to verify the envelope");
    if (role != ROLE_COUNT && trust.root != NULL)
        return document_check_role(o->note, &trust.root->root, role, err);
    return rule->before != NULL ? rule->before(o, err) : 0;
}

/* All documents that judge one another belong to one network. */
static int check_network(const struct document *d, struct document_trust trust, struct err *err)
{
    const struct document *by = trust.root != NULL ? trust.root : trust.policy;
    if (by != NULL && strcmp(d->network, by->network) != 0)
        return err_set(err, ERR_CONFIG, "network: belongs to network %s, not to %s", d->network, by->network);
    return 0;
}

static int open_signed(struct bytes note, enum document_type type, struct document_trust trust, bool skips_certificates,
                       const char *source, struct document **ret, struct err *err)
{
    struct opening o = {.note = note, .trust = trust};
    struct document *d = NULL;
    int rc = note_text(note, &o.text, err);
    if (rc == 0)
        rc = schema_check_text(o.text, type, err);
    if (rc == 0 && mutant("SIGNATURE_FIRST") && parse(note, o.text, false, source, &d, NULL) == 0)
        document_unref(d);
    if (rc == 0)
        rc = check_before(&o, type, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", source);
    TRY(parse(note, o.text, skips_certificates, source, &d, err));
    rc = check_network(d, trust, err);
    if (rc == 0 && rules[type].after != NULL)
        rc = rules[type].after(d, &o, err);
    if (rc != 0) {
        document_unref(d);
        return err_wrap(err, rc, "%s", source);
    }
    *ret = d;
    return 0;
}

static int open_any(struct bytes note, struct document_trust trust, bool skips_certificates, const char *source,
                    struct document **ret, struct err *err)
{
    enum document_type type;
    struct err inner = {0};
    int rc = note.len > NOTE_MAX ? err_set(&inner, ERR_TOO_LONG, "a note of more than %u bytes", NOTE_MAX)
                                 : find_type(note, &type, &inner);
    if (rc != 0)
        return err_set(err, rc, "%s: %s", source, inner.text);
    if (type == DOCUMENT_CHAIN)
        return parse(note, note, false, source, ret, err);
    return open_signed(note, type, trust, skips_certificates, source, ret, err);
}

static int open_with_records(struct bytes note, struct document_trust trust, bool skips_certificates,
                             const char *source, struct document **ret, struct err *err)
{
    struct document *d = NULL;
    TRY(open_any(note, trust, skips_certificates, source, &d, err));
    for (size_t i = 0; d->type == DOCUMENT_ENVELOPE && i < d->envelope.repairs.count; i++) {
        int rc = repair_record_verify(d, &d->envelope.repairs.records[i], err);
        if (rc != 0) {
            document_unref(d);
            return err_wrap(err, rc, "%s: repair record %zu", source, i + 1);
        }
    }
    *ret = d;
    return 0;
}

int document_open(struct bytes note, struct document_trust trust, const char *source, struct document **ret,
                  struct err *err)
{
    return open_with_records(note, trust, false, source, ret, err);
}

int document_open_stored(struct bytes note, struct document_trust trust, const char *source, struct document **ret,
                         struct err *err)
{
    return open_any(note, trust, false, source, ret, err);
}

int document_open_skipping_certificates(struct bytes note, struct document_trust trust, const char *source,
                                        struct document **ret, struct err *err)
{
    return open_with_records(note, trust, true, source, ret, err);
}

/* ---- what a text claims to be */

/* Returns the first short line that begins with this key, or nothing. */
static struct bytes find_line(struct bytes text, const char *key)
{
    char start[YAML_KEYS_MAX];
    const size_t start_len = (size_t)snprintf(start, sizeof(start), "\n%s:", key);
    const uint8_t *found = memmem(text.p, text.len, start, start_len);
    if (found == NULL)
        return BYTES_NONE;

    struct cursor c = {BYTES(found + 1, text.len - (size_t)(found + 1 - text.p))};
    struct bytes line;
    return cursor_line(&c, &line) == 0 && line.len <= CLAIM_LINE_MAX ? BYTES(line.p, line.len + 1) : BYTES_NONE;
}

static int claims_from_lines(struct bytes text, const struct yaml_claim *claims, size_t count, struct err *err)
{
    CLEANUP(buf_done) struct buf lines;
    buf_init(&lines, count * (CLAIM_LINE_MAX + 1));
    for (size_t i = 0; i < count; i++)
        buf_put(&lines, find_line(text, claims[i].key));
    return buf_ok(&lines) ? yaml_claims(buf_view(&lines), claims, count, err) : err_nomem(err);
}

static int peek(struct bytes note, bool by_lines, struct document_claim *ret, struct err *err)
{
    struct document_claim c = {.type = DOCUMENT_NONE};
    struct bytes text = note;
    char version[24], id[NAME_MAX_LEN + 1];
    if (note.len > NOTE_MAX)
        return err_set(err, ERR_TOO_LONG, "a note of more than %u bytes", NOTE_MAX);
    TRY(find_type(note, &c.type, err));
    if (c.type != DOCUMENT_CHAIN)
        TRY(note_text(note, &text, err));
    TRY(schema_check_text(text, c.type, err));
    const char *name_key = document_type_info(c.type)->name_key, *version_key = document_type_info(c.type)->version_key;
    struct yaml_claim claims[4] = {{"network", c.network, sizeof(c.network)}};
    size_t n = 1;
    version[0] = id[0] = '\0';
    if (name_key != NULL)
        claims[n++] = (struct yaml_claim){name_key, id, sizeof(id)};
    if (version_key != NULL)
        claims[n++] = (struct yaml_claim){version_key, version, sizeof(version)};
    if (c.type == DOCUMENT_ENVELOPE)
        claims[n++] = (struct yaml_claim){"policy", c.policy, sizeof(c.policy)};
    TRY(by_lines ? claims_from_lines(text, claims, n, err) : yaml_claims(text, claims, n, err));
    TRY(text_name(c.network, "network", err));
    if (name_key != NULL)
        TRY(text_name(id, name_key, err));
    if (c.type == DOCUMENT_ENVELOPE)
        TRY(text_name(c.policy, "policy", err));
    if (version_key != NULL)
        TRY(text_u64(version, "version", 1, UINT64_MAX, &c.version, err));
    memcpy(c.name, id, sizeof(c.name));
    c.has_repairs =
        c.type == DOCUMENT_ENVELOPE && repair_record_is_in_note(BYTES(note.p + text.len, note.len - text.len));
    *ret = c;
    return 0;
}

int document_peek(struct bytes note, struct document_claim *ret, struct err *err)
{
    return peek(note, false, ret, err);
}

int document_peek_lines(struct bytes note, struct document_claim *ret, struct err *err)
{
    return peek(note, true, ret, err);
}
