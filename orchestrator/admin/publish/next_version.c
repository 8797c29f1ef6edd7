/* next_version: edits a document's text line by line, so that its signers see only three changed lines. */
#include "orchestrator/admin/publish/next_version.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_end.h"
#include "common/documents/policy_owners.h"
#include "common/documents/restore_floor.h"
#include "common/documents/secret_kind.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/time_zones.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool next_version_is_due(const struct document *d, uint64_t now_ms)
{
    return policy_end_ms(d) == 0 && now_ms >= d->issued_ms + (d->expires_ms - d->issued_ms) / 2;
}

struct search {
    const struct shelf *shelf;
    uint64_t now_ms;
    void (*due)(void *arg, struct document *d);
    void *arg;
};

static const struct document *find_newest(const struct shelf *s, const struct document *d)
{
    if (d->type == DOCUMENT_ENVELOPE)
        return shelf_find_envelope(s, d->envelope.owner, d->envelope.id);
    return shelf_find(s, d->type, bytes_str(d->name));
}

static void visit_if_due(void *arg, struct document *d)
{
    const struct search *q = arg;
    bool is_renewable = d->type != DOCUMENT_STATUS && d->type != DOCUMENT_CHAIN && d->type != DOCUMENT_REMOVAL;
    if (is_renewable && d == find_newest(q->shelf, d) && next_version_is_due(d, q->now_ms))
        q->due(q->arg, d);
}

void next_version_each_due(const struct shelf *s, uint64_t now_ms, void (*due)(void *arg, struct document *d),
                           void *arg)
{
    struct search q = {.shelf = s, .now_ms = now_ms, .due = due, .arg = arg};
    shelf_each(s, visit_if_due, &q);
}

/* ---- text */

static const struct status_entry *find_entry(const struct document *status, const struct document *d)
{
    return status != NULL ? status_find_entry(&status->status, d->type, bytes_str(d->name)) : NULL;
}

/* A renewed document replaces all earlier versions, so only the newest may be renewed. */
static int check_newest(const struct shelf *s, const struct document *d, struct err *err)
{
    const struct document *held = find_newest(s, d);
    const struct document *status = shelf_last_status(s);
    const struct status_entry *e = find_entry(status, d);
    const char *type = document_type_name(d->type);
    if (e != NULL && !shelf_binds(s, d->type)) /* the role's keys were replaced since */
        e = NULL;

    if (held != NULL && held->version > d->version)
        return err_set(err, ERR_STALE, "this %s is version %" PRIu64 ", and version %" PRIu64 " exists: renew that one",
                       type, d->version, held->version);

    bool is_other_text = e != NULL && e->version == d->version && !hash_equal(e->hash, d->hash);
    if (is_other_text || (e != NULL && e->version > d->version)) {
        return err_set(err, ERR_STALE,
                       "this %s is version %" PRIu64 ", and status %" PRIu64 " names %sversion %" PRIu64
                       " (hash %s): renew that one",
                       type, d->version, status->version, e->version == d->version ? "another " : "", e->version,
                       hex_text(BYTES_OF(e->hash)).text);
    }
    return 0;
}

/* Returns the value in "key: value # comment", or an empty view if the line has another key. These values contain no
 * spaces. */
static struct bytes value_of(struct bytes line, const char *key)
{
    size_t at = strlen(key), end;
    if (line.len <= at || memcmp(line.p, key, at) != 0)
        return BYTES_NONE;

    while (at < line.len && line.p[at] == ' ')
        at++;
    if (at == line.len || line.p[at] != ':')
        return BYTES_NONE;

    for (at++; at < line.len && line.p[at] == ' ';)
        at++;
    for (end = at; end < line.len && line.p[end] != ' ';)
        end++;
    return BYTES(line.p + at, end - at);
}

struct change {
    const char *key;
    char value[CLOCK_TEXT_LEN + 24];
};

static void put_line(struct bytes line, const struct change *changes, size_t count, struct buf *out)
{
    for (size_t i = 0; i < count; i++) {
        struct bytes old = value_of(line, changes[i].key);
        if (old.len == 0)
            continue;
        buf_put(out, BYTES(line.p, (size_t)(old.p - line.p)));
        buf_str(out, changes[i].value);
        line = BYTES(old.p + old.len, (size_t)(line.p + line.len - (old.p + old.len)));
        break;
    }

    buf_put(out, line);
    buf_str(out, "\n");
}

static int check_text(struct bytes text, const struct document *wanted, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse(text, "the next version", &d, err));
    bool is_as_wanted =
        d->version == wanted->version && d->issued_ms == wanted->issued_ms && d->expires_ms == wanted->expires_ms;
    if (!is_as_wanted)
        return err_set(err, ERR_FORMAT,
                       "version, issued and expires are not on separate lines: write the next version by hand");
    return 0;
}

int next_version_text(const struct shelf *s, const struct document *d, uint64_t now_ms, uint64_t span_ms,
                      struct buf *ret_text, struct err *err)
{
    if (d->type == DOCUMENT_STATUS)
        return err_set(err, ERR_USAGE,
                       "a status cannot be renewed this way: `enfilade document status` signs the next one");
    if (d->type == DOCUMENT_CHAIN)
        return err_set(err, ERR_USAGE, "chains are not signed: `enfilade chain generate` creates a new one");
    if (policy_end_ms(d) != 0)
        return err_set(err, ERR_USAGE,
                       "policy %s has an end date, which a renewal does not postpone: change `expires` in its file, "
                       "and run `enfilade plan`",
                       d->name);
    TRY(check_newest(s, d, err));

    struct document next = {.version = d->version + (d->type != DOCUMENT_ENVELOPE), .issued_ms = now_ms / 1000 * 1000};
    if (d->type == DOCUMENT_POLICY)
        next.version = restore_floor_next(s, d->version);
    if (d->type == DOCUMENT_ENVELOPE && next.issued_ms <= d->issued_ms) /* within a generation, the later date wins */
        next.issued_ms = d->issued_ms + 1000;

    next.expires_ms = lifetime_end_ms(next.issued_ms, (span_ms != 0 ? span_ms : lifetime_of(d)) / 1000 * 1000);
    if (d->type == DOCUMENT_ENVELOPE)
        next.expires_ms = secret_kind_expiry_ms(&d->envelope, next.expires_ms);

    struct change changes[] = {{.key = "issued"}, {.key = "expires"}, {.key = "version"}};
    clock_text(next.issued_ms, changes[0].value);
    clock_text(next.expires_ms, changes[1].value);
    snprintf(changes[2].value, sizeof(changes[2].value), "%" PRIu64, next.version);

    struct cursor c = {d->text};
    struct bytes line;
    buf_init(ret_text, DOCUMENT_MAX);
    while (cursor_line(&c, &line) == 0)
        if (d->type != DOCUMENT_ROOT || !bytes_start_with(line, TEAM_LINE))
            put_line(line, changes, d->type == DOCUMENT_ENVELOPE ? 2 : 3, ret_text);
    if (d->type == DOCUMENT_ROOT) /* with the grants that were only in its note */
        team_lines_write(&d->root, ret_text);

    int rc;
    if (buf_ok(ret_text))
        rc = check_text(buf_view(ret_text), &next, err);
    else
        rc = err_set(err, ERR_TOO_LONG, "the next version is too long, or out of memory");
    if (rc == 0 && d->type == DOCUMENT_POLICY)
        rc = time_zones_limit_and_write(ret_text, "the next version", err);
    if (rc != 0)
        buf_done(ret_text);
    return rc;
}

/* ---- signers */

static const struct note_key *find_owner(const struct shelf *s, const struct document *d)
{
    const struct document *p = shelf_find(s, DOCUMENT_POLICY, bytes_str(d->envelope.policy_name));
    return policy_owners_find(p, d->envelope.owner);
}

/* Returns owner_count if the line is about another team. */
static size_t find_team(const struct required_signers *who, const struct team_line *line)
{
    size_t i = 0;
    while (i < who->owner_count && memcmp(who->owners[i].public, line->team, ED25519_PUBLIC_LEN) != 0)
        i++;
    return i;
}

const struct team_line *next_version_holder(const struct required_signers *who, size_t *position)
{
    while (who->root != NULL && *position < who->root->root.team_line_count) {
        const struct team_line *line = &who->root->root.team_lines[(*position)++];
        if (line->role == TEAM_HOLDER && find_team(who, line) < who->owner_count &&
            team_is_holder(who->root, line->team, line->prefix, line->key.public))
            return line;
    }
    return NULL;
}

/* A holder's envelope is consent to the policy version that it names. That of a writer or a leaver is not. */
static int check_named_policy(const struct shelf *s, const struct document *d, struct err *err)
{
    const struct envelope *e = &d->envelope;
    if (d->signed_by.role != TEAM_WRITER && shelf_team_check(s, d, NULL) == 0)
        return 0;

    const struct document *policy = shelf_find_hash(s, DOCUMENT_POLICY, e->policy_hash);
    if (policy != NULL && shelf_team_check_policy(s, policy, e->owner, e->secret_name, NULL) == 0)
        return 0;
    return err_set(err, ERR_POLICY,
                   "no holder is known to have signed the version of policy %s that it names; put the secret again",
                   e->policy_name);
}

static void replace_signer(struct buf *text, const struct signed_by *by)
{
    struct buf next;
    struct bytes line;
    buf_init(&next, DOCUMENT_MAX);
    for (struct cursor c = {buf_view(text)}; cursor_line(&c, &line) == 0;) {
        if (value_of(line, "issued").len > 0)
            team_lines_write_signed_by(by, &next);
        if (!bytes_start_with(line, SIGNED_BY_LINE))
            put_line(line, NULL, 0, &next);
    }

    buf_done(text);
    *text = next;
}

int next_version_for_holder(const struct shelf *s, const struct document *d, const uint8_t key[ED25519_PUBLIC_LEN],
                            struct buf *text, struct required_signers *ret_who, struct err *err)
{
    const struct document *root = shelf_root(s);
    const struct envelope *e = &d->envelope;
    const struct team_line *grant = team_find_grant(root, e->owner, e->secret_name, key, TEAM_HOLDER);
    const struct note_key *signer = grant != NULL ? &grant->key : find_owner(s, d);
    if (signer == NULL || !team_is_holder(root, e->owner, e->secret_name, key))
        return err_set(err, ERR_POLICY, "only a holder of the secret can sign this, and your key is none");
    TRY(check_named_policy(s, d, err));

    replace_signer(text, &(struct signed_by){grant != NULL ? TEAM_HOLDER : TEAM_FIRST_KEY, *signer});
    if (!buf_ok(text))
        return err_set(err, ERR_TOO_LONG, "the next version is too long, or out of memory");
    *ret_who = (struct required_signers){.keys = signer, .count = 1, .need = 1};
    return 0;
}

int next_version_signers(const struct shelf *s, const struct document *d, struct required_signers *ret, struct err *err)
{
    const struct document_type_info *info = document_type_info(d->type);
    const struct document *root = shelf_root(s);

    *ret = (struct required_signers){.need = 1, .count = 1};
    if (d->type == DOCUMENT_ENVELOPE) {
        ret->keys = d->signed_by.role == TEAM_FIRST_KEY ? find_owner(s, d) : &d->signed_by.key;
        if (ret->keys == NULL)
            return err_set(err, ERR_DOCUMENTS, "policy %s is missing, or does not list the envelope's owner",
                           d->envelope.policy_name);
        return 0;
    }

    if (info->role == ROLE_COUNT)
        return err_set(err, ERR_USAGE, "a %s cannot be signed or renewed this way", info->name);
    if (root == NULL)
        return err_set(err, ERR_DOCUMENTS, "the root document is missing");

    const struct role_keys *role = &root->root.role[info->role];
    ret->keys = role->keys;
    ret->count = role->count;
    ret->need = role->threshold;
    if (d->type == DOCUMENT_POLICY) {
        ret->owners = d->policy.owners;
        ret->owner_count = d->policy.owner_count;
        ret->root = root;
    }
    return 0;
}

/* Appends the names of the keys that have not signed. */
static void put_names(const struct note_key *keys, const bool *signed_, size_t count, struct buf *out)
{
    const char *between = "";
    for (size_t i = 0; i < count; i++) {
        if (!signed_[i]) {
            buf_printf(out, "%s%s", between, keys[i].name);
            between = ", ";
        }
    }
}

static bool is_signed(struct bytes note)
{
    static const char line[] = "\n\n\xe2\x80\x94 ";
    return memmem(note.p, note.len, line, sizeof(line) - 1) != NULL;
}

static int add_holders(const struct required_signers *who, struct bytes note, bool *owner_signed, struct err *err)
{
    size_t position = 0;
    for (const struct team_line *line; (line = next_version_holder(who, &position)) != NULL;) {
        struct bytes text;
        bool has_signed = false;
        TRY(note_verify_forms(SIGNATURE_ANY_FORM, note, &line->key, 1, &has_signed, &text, err));
        owner_signed[find_team(who, line)] |= has_signed;
    }
    return 0;
}

/* `signed_` has a flag for each of the role's keys, and then one for each owner. */
static int put_missing(const struct required_signers *who, struct bytes note, bool *signed_, struct buf *out,
                       struct err *err)
{
    bool *owner_signed = signed_ + who->count;
    if (is_signed(note)) {
        struct bytes text;
        TRY(note_verify_forms(SIGNATURE_ANY_FORM, note, who->keys, who->count, signed_, &text, err));
        if (who->owner_count > 0)
            TRY(note_verify_forms(SIGNATURE_ANY_FORM, note, who->owners, who->owner_count, owner_signed, &text, err));
        TRY(add_holders(who, note, owner_signed, err));
    }

    size_t have = note_count(who->keys, signed_, who->count);
    if (have < who->need) {
        buf_printf(out, "%zu more of ", who->need - have);
        put_names(who->keys, signed_, who->count, out);
    }

    if (note_count(who->owners, owner_signed, who->owner_count) < who->owner_count) {
        buf_str(out, out->len > 0 ? "; " : "");
        put_names(who->owners, owner_signed, who->owner_count, out);
    }
    return 0;
}

int next_version_missing_signers(const struct required_signers *who, struct bytes note, struct buf *ret_names,
                                 struct err *err)
{
    bool *signed_ = alloc_zeroed(who->count + who->owner_count + 1, sizeof(*signed_));

    buf_init(ret_names, (who->count + who->owner_count + 1) * (NOTE_NAME_MAX + 32));
    int rc = put_missing(who, note, signed_, ret_names, err);
    free(signed_);
    if (rc != 0)
        buf_done(ret_names);
    return rc;
}

static int lacks_consent(const struct document *d, const struct note_key *owner, struct err *err)
{
    return err_set(err, ERR_POLICY,
                   "%s has not signed version %llu of policy %s. Review it with `enfilade document show`, and "
                   "sign it if you agree",
                   owner->name, (unsigned long long)d->version, d->name);
}

int next_version_check_consent(const struct shelf *s, const struct document *d, struct bytes note, struct err *err)
{
    if (d->type != DOCUMENT_POLICY || !is_signed(note))
        return 0;

    const struct document *root = shelf_root(s);
    CLEANUP_POINTER(document_unref) struct document *next = NULL;
    TRY(document_parse_note(note, "the next version", &next, err));
    TRY(policy_owners_verify(next, root, err));

    for (size_t i = 0; i < next->policy.owner_count; i++)
        if (next->policy.owner_signed[i] && !policy_owners_has_signed(d, next->policy.owners[i].public, NULL))
            return lacks_consent(d, &next->policy.owners[i], err);

    /* One signature may count for several prefixes, each of which has other holders. */
    for (size_t i = 0; i < root->root.owner_count; i++) {
        const struct root_owner *o = &root->root.owners[i];
        if (policy_owners_has_signed(next, o->key.public, o->prefix) &&
            shelf_team_check_policy(s, d, o->key.public, o->prefix, NULL) != 0)
            return lacks_consent(d, &o->key, err);
    }
    return 0;
}
