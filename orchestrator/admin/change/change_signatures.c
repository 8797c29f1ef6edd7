/* change_signatures: derives the needed signatures from the documents of a change, never from its author's claims. */
#include "orchestrator/admin/change/change_signatures.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/crypto/note_keys.h"
#include "common/documents/secret_name.h"
#include "common/documents/succession.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_lines.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/key/hardware_key.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NEEDS_MAX (CHANGE_SIGNERS_MAX + 32u)
#define RECORD_MAX (640u + 220u * (CHANGE_DOCUMENTS_MAX + ROOT_TEAM_LINES_MAX))
#define STATEMENT_MAX 256u
#define OPTIONAL_NEED "optional, for their own secrets"
#define NO_DOCUMENT CHANGE_DOCUMENTS_MAX

bool change_keys_include(const struct note_key *keys, size_t count, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return note_keys_find(keys, count, key) != NULL;
}

bool change_role_has_name(const struct document *root, enum role role, const char *name)
{
    for (size_t i = 0; i < root->root.role[role].count; i++)
        if (str_equal(change_key_name(root->network, &root->root.role[role].keys[i]), name))
            return true;
    return false;
}

struct change_signer *change_signatures_find(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < s->signer_count; i++)
        if (memcmp(s->signers[i].key->public, key, ED25519_PUBLIC_LEN) == 0)
            return &s->signers[i];
    return NULL;
}

/* ---- who must sign */

static bool is_same_need(const struct change_need *n, const char *what, const struct role_keys *who)
{
    const struct role_keys keys = {n->threshold, (struct note_key *)(uintptr_t)n->keys, n->count};
    return str_equal(n->what, what) && role_keys_are_identical(who, &keys);
}

/* Returns false if there is no room for them. */
static bool add_signers(struct change_signatures *s, const struct role_keys *who)
{
    for (size_t i = 0; i < who->count; i++) {
        if (change_signatures_find(s, who->keys[i].public) != NULL)
            continue;
        if (s->signer_count == CHANGE_SIGNERS_MAX)
            return false;
        s->signers[s->signer_count++].key = &who->keys[i];
    }
    return true;
}

static int add_need(struct change_signatures *s, const char *what, const struct role_keys *who, size_t document,
                    struct err *err)
{
    struct change_need *n = s->needs;
    while (n < s->needs + s->need_count && !is_same_need(n, what, who))
        n++;

    if (n == s->needs + NEEDS_MAX || !add_signers(s, who))
        return err_set(err, ERR_FULL, "a change may have at most %u signers; make several", CHANGE_SIGNERS_MAX);

    if (n == s->needs + s->need_count) {
        *n = (struct change_need){.keys = who->keys, .count = who->count, .threshold = who->threshold};
        WORDS_COPY(n->what, what);
        s->need_count++;
    }
    if (document != NO_DOCUMENT)
        n->signs[document] = true;
    return 0;
}

/* A status key's signature in the SSHSIG form makes a status invalid, even if it has signed as an administrator. */
static int add_status_signers(struct change_signatures *s, const char *what, const struct root *root,
                              const struct role_keys *who, size_t document, struct err *err)
{
    struct role_keys able = {who->threshold, alloc_in(&s->memory, who->count + 1, sizeof(*who->keys)), 0};
    const size_t len = s->change->documents[document].next->text.len;
    for (const struct note_key *key = who->keys; key < who->keys + who->count; key++)
        if (!change_hardware_is_status_key(root, key->public) ||
            hardware_key_signs_plain(root_hardware_kind(root, key->public), len))
            able.keys[able.count++] = *key;

    if (able.count < able.threshold)
        return err_set(err, ERR_CONFIG,
                       "too few keys of the %s could sign this change's status, because hardware keys cannot do so "
                       "while they have the status role; give that role only to key files",
                       what);
    return add_need(s, what, &able, document, err);
}

static int add_role(struct change_signatures *s, const struct document *root, enum role role, size_t document,
                    struct err *err)
{
    const struct role_keys *who = &root->root.role[role];
    char what[sizeof(s->needs->what)];
    (void)snprintf(what, sizeof(what), "%s%s role",
                   role_keys_are_identical(who, &s->change->base_root->root.role[role]) ? "" : "new ", role_name(role));
    if (document == NO_DOCUMENT || s->change->documents[document].next->type != DOCUMENT_STATUS)
        return add_need(s, what, who, document, err);
    return add_status_signers(s, what, &root->root, who, document, err);
}

/* Prefixes with one first key share their policies. Whoever has left one of those teams must not be needed for its
 * policy, so a prefix that only such people hold may sign, but need not. The guard protects its secrets. */
static bool is_held_by_leavers(const struct root *root, const struct root_owner *owner)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, owner, TEAM_HOLDER, holders);
    size_t leaver_count = 0;
    for (size_t i = 0; i < count; i++) {
        bool has_left = false;
        for (size_t k = 0; k < root->team_line_count; k++) {
            const struct team_line *line = &root->team_lines[k];
            has_left |= line->role == TEAM_REMOVED && change_keys_include(&owner->key, 1, line->team) &&
                        change_keys_include(&line->key, 1, holders[i]->public) && change_team_exists(root, line);
        }
        leaver_count += has_left;
    }
    return leaver_count == count;
}

static int add_holders(struct change_signatures *s, const struct root *root, const struct root_owner *owner,
                       size_t document, bool is_optional, struct err *err)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, owner, TEAM_HOLDER, holders);
    struct role_keys who = {1, alloc_in(&s->memory, count + 1, sizeof(*who.keys)), count};
    if (count == 0)
        return err_set(err, ERR_FORMAT, "the prefix '%s' has no holder left who could sign it", owner->prefix);

    for (size_t i = 0; i < count; i++)
        who.keys[i] = *holders[i];
    if (!is_optional)
        return add_need(s, count > 1 ? "holder" : "owner", &who, document, err);

    who.threshold = 0;
    return add_need(s, OPTIONAL_NEED, &who, document, err);
}

/* Returns the prefix of this key that the policy claims, or NULL. */
static const struct root_owner *find_claimed(const struct root *root, const struct document *policy,
                                             const struct note_key *owner)
{
    const struct policy_prefix claim = policy_prefix_of(policy);
    const struct root_owner *o = root_find_prefix(root, claim.text);
    return claim.is_claimed && root_owner_has_key(o, owner->public) ? o : NULL;
}

bool change_can_sign_later(const struct change *c, const struct change_document *d, const struct root_owner *claimed)
{
    const bool is_new = d->before == NULL && claimed != NULL && !c->base_root->root.is_founding &&
                        root_find_prefix(&c->base_root->root, claimed->prefix) == NULL;
    return is_new && d->next->policy.approver_set_count == 0 && !policy_first_is_for_keys(&d->next->policy) &&
           policy_devices_admits_nobody(d->next);
}

/* Each team of the owner's key signs with one of its holders. For any other prefix, or without one, the key signs,
 * unless it was removed, because nodes would then ignore its signature. The policy of one prefix needs only the
 * signature for that prefix. The guard protects the others' secrets under it. */
static int add_owner(struct change_signatures *s, const struct document *root, struct note_key *owner, size_t document,
                     struct err *err)
{
    const struct root_owner *claimed = find_claimed(&root->root, s->change->documents[document].next, owner);
    bool needs_key = !change_can_sign_later(s->change, &s->change->documents[document], claimed);
    size_t prefix_count = 0, team_count = 0;
    for (size_t i = 0; i < root->root.owner_count; i++) {
        const struct root_owner *o = &root->root.owners[i];
        if (!change_keys_include(&o->key, 1, owner->public))
            continue;

        prefix_count++;
        const bool has_left = is_held_by_leavers(&root->root, o);
        if (!change_team_has_lines(&root->root, o->key.public, o->prefix) && !has_left)
            continue;

        team_count++;
        needs_key &= o != claimed;
        TRY(add_holders(s, &root->root, o, document, claimed != NULL ? o != claimed : has_left, err));
    }

    const bool has_ended = prefix_count == 0 && team_find_removal(root, owner->public, "", owner->public) != NULL;
    if (has_ended || (team_count > 0 && team_count == prefix_count))
        return 0;
    return add_need(s, needs_key ? "owner" : OPTIONAL_NEED, &(struct role_keys){needs_key, owner, 1}, document, err);
}

static size_t first_new_line(const struct change_signatures *s)
{
    return s->root != NULL ? s->root->before->root.team_line_count : 0;
}

static size_t new_line_count(const struct change_signatures *s)
{
    return s->root != NULL ? s->root->next->root.team_line_count - first_new_line(s) : 0;
}

/* Only somebody who is a holder before the change can give its grants. */
static bool must_grant(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN], size_t new_line)
{
    const struct root *root = &s->root->next->root;
    const struct team_line *line = &root->team_lines[first_new_line(s) + new_line];
    if (line->role == TEAM_REMOVED || !team_may_grant(root, line, key))
        return false;
    return memcmp(key, line->team, ED25519_PUBLIC_LEN) == 0 ||
           team_find_grant(s->root->before, line->team, line->prefix, key, TEAM_HOLDER) != NULL;
}

static int add_granters(struct change_signatures *s, const struct change_document *d, struct err *err)
{
    const struct root *before = &d->before->root, *next = &d->next->root;
    for (size_t i = before->team_line_count; i < next->team_line_count; i++) {
        const struct team_line *line = &next->team_lines[i];
        const struct root_owner *o = root_owner_of(next, line->prefix);
        if (line->role == TEAM_REMOVED)
            continue;

        const bool follows_removal = i > before->team_line_count && line[-1].role == TEAM_REMOVED;
        if (o == NULL || !team_line_is_of(line, o->key.public, o->prefix) || follows_removal)
            return err_set(err, ERR_FORMAT, "the grant for %s is for no owner's prefix, or follows a removal",
                           line->key.name);
        s->root = d;
        TRY(add_holders(s, before, o, NO_DOCUMENT, false, err));
    }
    return 0;
}

static int add_successors(struct change_signatures *s, const struct change_document *d, struct err *err)
{
    const struct root *next = &d->next->root;
    for (size_t i = 0; i < next->hardware_key_count; i++) {
        const struct note_key *key = change_hardware_successor(&d->before->root, next, &next->hardware_keys[i]);
        if (key != NULL)
            TRY(add_need(s, "new key", &(struct role_keys){1, (struct note_key *)(uintptr_t)key, 1}, NO_DOCUMENT, err));
    }
    return 0;
}

/* Some versions may follow the one before only if the root role signs them too. */
static int add_override(struct change_signatures *s, const struct change_phase *phase, size_t number, struct err *err)
{
    const struct change_document compared = change_rows_compared(&s->change->documents[number]), *d = &compared;
    struct err why = {0};
    int rc;
    if (d->next->type == DOCUMENT_ROSTER)
        rc = succession_roster(d->before, d->next, &why);
    else
        rc = succession_inventory(d->before, d->next, &why);
    if (rc == 0 && d->next->type == DOCUMENT_INVENTORY)
        rc = succession_revoked(d->before, d->next, s->change->base_status, &why);

    if (rc == ERR_THRESHOLD)
        return add_role(s, phase->root, ROLE_ROOT, number, err);
    if (rc != 0)
        return err_set(err, ERR_FORMAT, "nodes would refuse the %s: %s", document_type_name(d->next->type), why.text);
    return 0;
}

static int add_needs_of(struct change_signatures *s, const struct change_phase *phase, size_t number, struct err *err)
{
    const struct change_document *d = &s->change->documents[number];
    if (s->change->restore_since_ms != 0 && d->next->type != DOCUMENT_ROOT)
        TRY(add_role(s, phase->root, d->next->type == DOCUMENT_STATUS ? ROLE_STATUS : ROLE_ROOT, number, err));

    switch (d->next->type) {
    case DOCUMENT_ROOT:
        TRY(add_role(s, d->before, ROLE_ROOT, number, err));
        TRY(add_role(s, d->next, ROLE_ROOT, number, err));
        TRY(add_successors(s, d, err));
        return add_granters(s, d, err);
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
        TRY(add_role(s, phase->root, document_type_info(d->next->type)->role, number, err));
        return add_override(s, phase, number, err);
    case DOCUMENT_POLICY:
        TRY(add_role(s, phase->root, ROLE_POLICY, number, err));
        if (d->before != NULL && d->before->version == d->next->version)
            return 0;
        for (size_t i = 0; i < d->next->policy.owner_count; i++)
            TRY(add_owner(s, phase->root, &d->next->policy.owners[i], number, err));
        return 0;
    case DOCUMENT_STATUS:
    case DOCUMENT_ENVELOPE:
    case DOCUMENT_CHAIN:
    case DOCUMENT_RECORD:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break; /* of these, a change has only the status and removals */
    }
    return add_role(s, phase->root, ROLE_ROOT, number, err);
}

int change_signatures_init(struct change_signatures *s, const struct change *c, struct err *err)
{
    static const enum role roles[CHANGE_EDIT_KINDS] = {
        [CHANGE_REVOKE_NODE] = ROLE_ROSTER,   [CHANGE_REVOKE_DEVICE] = ROLE_INVENTORY,
        [CHANGE_HALT_POLICY] = ROLE_POLICY,   [CHANGE_LIFT_HALT] = ROLE_ROOT,
        [CHANGE_LIFT_REVOCATION] = ROLE_ROOT, [CHANGE_LIFT_WITHDRAWAL] = ROLE_ROOT,
        [CHANGE_LIFT_DEVICE] = ROLE_ROOT,     [CHANGE_RESET_CLOCK] = ROLE_ROOT,
        [CHANGE_DROP_DEVICES] = ROLE_ROOT,    [CHANGE_REVOKE_KEY] = ROLE_ROOT,
    };
    *s = (struct change_signatures){.change = c};
    s->needs = alloc_zeroed(NEEDS_MAX, sizeof(*s->needs));
    s->signers = alloc_zeroed(CHANGE_SIGNERS_MAX, sizeof(*s->signers));

    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++) {
        for (size_t i = 0; i < phase->document_count; i++)
            TRY(add_needs_of(s, phase, (size_t)(phase->documents - c->documents) + i, err));
        for (size_t i = 0; i < phase->edit_count; i++)
            TRY(add_role(s, phase->root, roles[phase->edits[i].kind], NO_DOCUMENT, err));
    }
    return 0;
}

void change_signatures_done(struct change_signatures *s)
{
    for (size_t i = 0; i < s->signer_count; i++) {
        buf_done(&s->signers[i].record);
        free(s->signers[i].signatures);
    }
    free(s->signers);
    free(s->needs);
    arena_done(&s->memory);
    *s = (struct change_signatures){.change = NULL};
}

/* ---- records */

static bool must_sign(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN], size_t document)
{
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++)
        if (n->signs[document] && change_keys_include(n->keys, n->count, key))
            return true;
    return false;
}

/* `kind` is "approval" or "cancellation". Returns a view into `ret`. */
static struct bytes statement(const struct change *c, const char *kind, char ret[STATEMENT_MAX])
{
    (void)snprintf(ret, STATEMENT_MAX, "enfilade: change-%s/v1\nnetwork: %s\nchange: %s\n", kind, c->network,
                   hex_text(BYTES_OF(c->hash)).text);
    return bytes_str(ret);
}

static struct bytes grant_text(const struct change_signatures *s, size_t new_line, char ret[TEAM_GRANT_TEXT_MAX])
{
    return team_grant_text(s->change->network, &s->root->next->root.team_lines[first_new_line(s) + new_line], ret);
}

static void write_hex(const char *key, struct bytes value, struct buf *out)
{
    buf_printf(out, "%s: ", key);
    buf_hex(out, value);
    buf_str(out, "\n");
}

static int write_signature(const char *line, struct bytes text, const struct ed25519_signer *key, struct buf *out,
                           struct err *err)
{
    struct signature signature;
    TRY(key->sign(key->holder, text, &signature, err));
    write_hex(line, signature_view(&signature), out);
    return 0;
}

static bool read_signature(const struct change *c, struct cursor *in, const char *line, struct bytes text,
                           const uint8_t *key, struct signature *ret)
{
    return change_lines_signature(in, line, ret) &&
           signature_verify(document_forms(change_last_root(c)), key, text, signature_view(ret), NULL) == 0;
}

static int read_signatures(const struct change_signatures *s, struct cursor *in, const struct note_key *key,
                           struct signature *ret, struct err *err)
{
    const struct change *c = s->change;
    char text[STATEMENT_MAX], grant[TEAM_GRANT_TEXT_MAX], end[16];
    struct signature approval;

    /* The approval covers the whole change, so that a signature of a document cannot be moved into another change. */
    bool is_right = read_signature(c, in, "approval", statement(c, "approval", text), key->public, &approval);
    for (size_t i = 0; is_right && i < c->document_count; i++)
        is_right = !must_sign(s, key->public, i) ||
                   read_signature(c, in, "document", c->documents[i].next->text, key->public, &ret[i]);
    for (size_t i = 0; is_right && i < new_line_count(s); i++)
        is_right = !must_grant(s, key->public, i) ||
                   read_signature(c, in, "grant", grant_text(s, i, grant), key->public, &ret[c->document_count + i]);

    if (!is_right || !change_lines_text(in, "end", end, sizeof(end)) || !str_equal(end, "signature"))
        return err_set(err, ERR_SIGNATURE, "the signature of %s is wrong or incomplete", key->name);
    return 0;
}

static int add_record(struct change_signatures *s, struct cursor *in, struct err *err)
{
    const uint8_t *start = in->left.p;
    uint8_t hash[HASH_LEN], key[ED25519_PUBLIC_LEN];
    char type[32];
    const bool is_signature =
        change_lines_text(in, "enfilade", type, sizeof(type)) && str_equal(type, "change-signature/v1");
    if (!is_signature || !change_lines_hex(in, "change", hash, sizeof(hash)) ||
        !change_lines_hex(in, "key", key, sizeof(key)))
        return err_set(err, ERR_FORMAT, "a signature is malformed");

    if (!hash_equal(hash, s->change->hash))
        return err_set(err, ERR_SIGNATURE, "a signature belongs to another change, or the change was edited");
    struct change_signer *signer = change_signatures_find(s, key);
    if (signer == NULL)
        return err_set(err, ERR_SIGNATURE, "a signature was made with a key that the change does not need");

    struct signature *signatures = alloc_zeroed(s->change->document_count + new_line_count(s) + 1, sizeof(*signatures));
    int rc = read_signatures(s, in, signer->key, signatures, err);
    if (rc != 0 || signer->signatures != NULL) {
        free(signatures);
        return rc;
    }

    signer->signatures = signatures;
    buf_init(&signer->record, RECORD_MAX);
    buf_put(&signer->record, BYTES(start, (size_t)(in->left.p - start)));
    if (!buf_ok(&signer->record))
        return err_nomem(err);
    return 0;
}

int change_signatures_add(struct change_signatures *s, struct bytes records, struct err *err)
{
    for (struct cursor in = {records}; in.left.len > 0;)
        TRY(add_record(s, &in, err));
    return 0;
}

static int write_record(const struct change_signatures *s, const struct ed25519_signer *key, struct buf *out,
                        struct err *err)
{
    const struct change *c = s->change;
    char text[STATEMENT_MAX], grant[TEAM_GRANT_TEXT_MAX];
    buf_str(out, "enfilade: change-signature/v1\n");
    write_hex("change", BYTES_OF(c->hash), out);
    write_hex("key", BYTES_OF(key->public), out);

    TRY(write_signature("approval", statement(c, "approval", text), key, out, err));
    for (size_t i = 0; i < c->document_count; i++)
        if (must_sign(s, key->public, i))
            TRY(write_signature("document", c->documents[i].next->text, key, out, err));
    for (size_t i = 0; i < new_line_count(s); i++)
        if (must_grant(s, key->public, i))
            TRY(write_signature("grant", grant_text(s, i, grant), key, out, err));
    buf_str(out, "end: signature\n");
    if (!buf_ok(out))
        return err_nomem(err);
    return 0;
}

static size_t count_texts(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    size_t count = 1; /* the approval */
    for (size_t i = 0; i < s->change->document_count; i++)
        count += must_sign(s, key, i);
    for (size_t i = 0; i < new_line_count(s); i++)
        count += must_grant(s, key, i);
    return count;
}

int change_signatures_sign(struct change_signatures *s, const struct ed25519_signer *key, struct err *err)
{
    if (change_signatures_find(s, key->public) == NULL)
        return err_set(err, ERR_USAGE, "change %s does not need this key", s->change->id);

    CLEANUP(buf_done) struct buf record = {.max = RECORD_MAX};
    hardware_key_follow(change_last_root(s->change));
    hardware_key_announce(key, "this change", count_texts(s, key->public));
    const int rc = write_record(s, key, &record, err);
    hardware_key_follow(s->change->base_root);
    TRY(rc);
    return change_signatures_add(s, buf_view(&record), err);
}

/* ---- what is missing */

bool change_signatures_has(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct change_signer *signer = change_signatures_find(s, key);
    return signer != NULL && signer->signatures != NULL;
}

unsigned change_signatures_lacking(const struct change_signatures *s, const struct change_need *need)
{
    unsigned have = 0;
    for (size_t i = 0; i < need->count; i++)
        have += change_signatures_has(s, need->keys[i].public);
    return have < need->threshold ? need->threshold - have : 0;
}

bool change_signatures_are_complete(const struct change_signatures *s)
{
    for (size_t i = 0; i < s->need_count; i++)
        if (change_signatures_lacking(s, &s->needs[i]) > 0)
            return false;
    return s->need_count > 0;
}

/* Does every set of further signatures that meets `a` also meet `b`? */
static bool implies(const struct change_signatures *s, const struct change_need *a, const struct change_need *b)
{
    size_t other_count = 0;
    for (size_t i = 0; i < a->count; i++)
        if (!change_signatures_has(s, a->keys[i].public))
            other_count += !change_keys_include(b->keys, b->count, a->keys[i].public);
    return change_signatures_lacking(s, a) >= change_signatures_lacking(s, b) + other_count;
}

/* Of equal needs, the first one is not redundant. */
static bool is_redundant(const struct change_signatures *s, const struct change_need *n)
{
    for (const struct change_need *other = s->needs; other < s->needs + s->need_count; other++)
        if (implies(s, other, n) && (other < n || !implies(s, n, other)))
            return true;
    return false;
}

/* An administrator whose key is replaced may sign with either, but each counts for another root. */
static const char *which_key(const struct change *c, const struct note_key *key)
{
    const struct role_keys *before = &c->base_root->root.role[ROLE_ROOT],
                           *after = &change_last_root(c)->root.role[ROLE_ROOT];
    const bool is_old = role_keys_include(before, key->public);
    const struct role_keys *other = is_old ? after : before;
    if (is_old != role_keys_include(after, key->public))
        for (size_t i = 0; i < other->count; i++)
            if (str_equal(other->keys[i].name, key->name))
                return is_old ? " with the old key" : " with the new key";
    return change_hardware_which_key(c, key);
}

static void write_missing(const struct change_signatures *s, bool has_roles, struct buf *out)
{
    const char *between_needs = "";
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++) {
        const unsigned lacking = change_signatures_lacking(s, n);
        if (lacking == 0 || (!has_roles && is_redundant(s, n)))
            continue;

        const char *between_keys = "";
        buf_str(out, between_needs);
        if (n->threshold < n->count)
            buf_printf(out, "%u of ", lacking);
        for (size_t i = 0; i < n->count; i++) {
            if (change_signatures_has(s, n->keys[i].public))
                continue;
            buf_printf(out, "%s%s%s", between_keys, change_key_name(s->change->network, &n->keys[i]),
                       has_roles ? change_hardware_which_key(s->change, &n->keys[i])
                                 : which_key(s->change, &n->keys[i]));
            between_keys = ", ";
        }

        if (has_roles)
            buf_printf(out, " (%s)", n->what);
        between_needs = has_roles ? "; " : "; and ";
    }
}

void change_signatures_write_missing(const struct change_signatures *s, struct buf *out)
{
    write_missing(s, true, out);
}

void change_signatures_write_missing_names(const struct change_signatures *s, struct buf *out)
{
    write_missing(s, false, out);
}

static bool has_holder_signed(const struct change_signatures *s, const struct root *root, const struct root_owner *o)
{
    const struct note_key *holders[TEAM_MEMBERS_MAX];
    const size_t count = team_members(root, o, TEAM_HOLDER, holders);
    for (size_t i = 0; i < count; i++)
        if (change_signatures_has(s, holders[i]->public))
            return true;
    return false;
}

const struct document *change_signatures_policy(const struct change_signatures *s, const struct root *root,
                                                const struct change_document *d, struct arena *memory)
{
    const struct policy *planned = &d->next->policy;
    if (d->before != NULL && d->before->version == d->next->version)
        return d->next;

    struct document *copy = alloc_in(memory, 1, sizeof(*copy));
    struct team_line *holders = alloc_in(memory, planned->holder_count + 1, sizeof(*holders));
    bool *owner_signed = alloc_in(memory, planned->owner_count + 1, sizeof(*owner_signed));

    /* The planned policy has a holder for each prefix, which is enough for the secrets that have a name. */
    size_t count = 0;
    for (size_t i = 0; i < planned->holder_count; i++) {
        const struct team_line *h = &planned->holders[i];
        if (has_holder_signed(s, root, root_owner_of(root, h->prefix)))
            holders[count++] = *h;
    }
    for (size_t i = 0; i < planned->owner_count; i++)
        owner_signed[i] = planned->owner_signed[i] && change_signatures_has(s, planned->owners[i].public);

    *copy = *d->next;
    copy->policy.holders = holders;
    copy->policy.holder_count = count;
    copy->policy.owner_signed = owner_signed;
    return copy;
}

const char *change_key_name(const char *network, const struct note_key *key)
{
    size_t len = strlen(network);
    bool has_prefix = strncmp(key->name, network, len) == 0 && key->name[len] == '/' && key->name[len + 1] != '\0';
    return has_prefix ? key->name + len + 1 : key->name;
}

/* ---- cancellations */

static bool may_cancel(const struct change_signatures *s, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct change *c = s->change;
    const struct root *before = &c->base_root->root, *after = &change_last_root(c)->root;
    if (change_team_removes(before, after, key))
        return false;

    bool may = false;
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++)
        may |= n->threshold > 0 && change_keys_include(n->keys, n->count, key);

    /* A key that loses a role may not cancel, or a stolen key could prevent its own replacement. The same holds for an
     * owner's key. */
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        if (!role_keys_include(&before->role[role], key))
            continue;
        if (!before->is_founding && !role_keys_include(&after->role[role], key))
            return false;
        may = true;
    }

    for (size_t i = 0; i < before->owner_count; i++) {
        bool stays = memcmp(before->owners[i].key.public, key, ED25519_PUBLIC_LEN) != 0;
        for (size_t k = 0; !stays && k < after->owner_count; k++)
            stays = memcmp(after->owners[k].key.public, key, ED25519_PUBLIC_LEN) == 0;
        may = may && stays;
    }
    return may;
}

int change_signatures_cancel(const struct change_signatures *s, const struct ed25519_signer *key, struct buf *out,
                             struct err *err)
{
    if (!may_cancel(s, key->public))
        return err_set(err, ERR_USAGE,
                       "this key may not cancel change %s; ask a role holder or one of its signers whom it does not "
                       "replace",
                       s->change->id);

    char text[STATEMENT_MAX];
    write_hex("key", BYTES_OF(key->public), out);
    hardware_key_follow(change_last_root(s->change));
    const int rc = write_signature("cancellation", statement(s->change, "cancellation", text), key, out, err);
    hardware_key_follow(s->change->base_root);
    return rc;
}

bool change_signatures_is_cancellation(const struct change_signatures *s, struct bytes body)
{
    struct cursor in = {body};
    uint8_t key[ED25519_PUBLIC_LEN];
    struct signature signature;
    char text[STATEMENT_MAX];
    return change_lines_hex(&in, "key", key, sizeof(key)) && (may_cancel(s, key) || mutant("CHANGE_CANCELLER")) &&
           read_signature(s->change, &in, "cancellation", statement(s->change, "cancellation", text), key, &signature);
}

/* ---- notes */

static int add_to_note(struct buf *note, const struct note_key *key, const struct signature *signature, struct err *err)
{
    struct buf longer = {.max = NOTE_MAX};
    int rc = note_add(buf_view(note), key, signature_view(signature), &longer, err);
    buf_done(note);
    *note = longer;
    return rc;
}

static int add_grants(const struct change_signatures *s, struct buf *note, struct err *err)
{
    struct team_line *lines = alloc_zeroed(s->root->next->root.team_line_count, sizeof(*lines));

    for (size_t i = 0; i < new_line_count(s); i++)
        for (const struct change_signer *by = s->signers; by < s->signers + s->signer_count; by++) {
            struct team_line *line = &lines[first_new_line(s) + i];
            if (by->signatures == NULL || !must_grant(s, by->key->public, i))
                continue;
            line->is_grant_in_note = true;
            memcpy(line->granter, by->key->public, sizeof(line->granter));
            line->signature = by->signatures[s->change->document_count + i];
        }

    team_lines_write_grants(lines, s->root->next->root.team_line_count, note);
    free(lines);
    if (!buf_ok(note))
        return err_set(err, ERR_TOO_LONG, "the root is too long with its grants");
    return 0;
}

int change_signatures_note(const struct change_signatures *s, const struct change_document *d, struct buf *ret_note,
                           struct err *err)
{
    const size_t number = (size_t)(d - s->change->documents);
    const bool keeps_signatures = d->before != NULL && bytes_equal(d->before->text, d->next->text);
    buf_init(ret_note, NOTE_MAX);
    buf_put(ret_note, keeps_signatures && d->before->note.len > 0 ? d->before->note : d->next->text);
    if (!buf_ok(ret_note))
        return err_nomem(err);

    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++) {
        if (!n->signs[number])
            continue;

        for (size_t i = 0; i < n->count; i++) {
            const struct change_signer *signer = change_signatures_find(s, n->keys[i].public);
            if (signer != NULL && signer->signatures != NULL)
                TRY(add_to_note(ret_note, &n->keys[i], &signer->signatures[number], err));
        }
    }

    if (d != s->root)
        return 0;
    return add_grants(s, ret_note, err);
}
