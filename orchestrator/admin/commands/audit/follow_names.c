/* follow_names: finds the names behind the hashes, keys and signatures in the feed's events. */
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/describe/describe_published.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <string.h>

/* ---- policies */

const char *follow_policy_name(const struct follow *f, struct bytes hash)
{
    for (size_t i = 0; i < f->policy_count && i < FOLLOW_POLICIES_MAX; i++)
        if (bytes_equal(hash, BYTES_OF(f->policies[i].hash)))
            return f->policies[i].name;
    return "";
}

void follow_remember_policy(struct follow *f, const uint8_t hash[HASH_LEN], const char *name)
{
    if (follow_policy_name(f, BYTES(hash, HASH_LEN))[0] != '\0')
        return;

    struct status_entry *e = &f->policies[f->policy_count++ % FOLLOW_POLICIES_MAX];
    memcpy(e->hash, hash, HASH_LEN);
    WORDS_COPY(e->name, name);
}

/* The name is stored under the hash of the text that has it, so a node cannot rename a policy. */
void follow_fetch_policy(struct follow *f, const struct client_node *holder, struct bytes hash)
{
    struct msg_document_want want = {.type = bytes_str("policy"), .hash = hash};
    const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {&want, 1}};
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (node_access_ask(holder, &question, MESSAGE_DOCUMENTS, &m, NULL) != 0 || m->documents.notes.count == 0)
        return;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (document_parse_note(m->documents.notes.at[0].text, holder->node, &d, NULL) == 0)
        follow_remember_policy(f, d->hash, d->name);
}

/* ---- signers */

const char *follow_owner_name(const struct follow *f, const uint8_t key[ED25519_PUBLIC_LEN])
{
    for (size_t i = shelf_roots_count(f->shelf.shelf); i-- > 0;) {
        const char *name = describe_published_member(&shelf_roots_at(f->shelf.shelf, i)->root, key);
        if (name != NULL)
            return name;
    }

    for (struct document *const *d = f->seen; *d != NULL; d++)
        if (policy_owners_find(*d, key) != NULL)
            return policy_owners_find(*d, key)->name;
    return "";
}

static bool can_add(const struct follow_signers *to, const struct note_key *key)
{
    for (size_t i = 0; i < to->count; i++)
        if (str_equal(to->names[i], key->name))
            return false;
    return to->count < NOTE_SIGNATURES_MAX;
}

static void add_if_signed(const struct document *d, const struct note_key *key, struct follow_signers *to)
{
    bool has_signed = false;
    struct bytes text;
    if (can_add(to, key) && note_verify_forms(SIGNATURE_ANY_FORM, d->note, key, 1, &has_signed, &text, NULL) == 0 &&
        has_signed)
        to->names[to->count++] = key->name;
}

/* Anybody can append a line with any name to a note, so each signature is verified. */
void follow_add_signers(const struct follow *f, const struct document *d, struct follow_signers *to)
{
    for (size_t i = 0; i < shelf_roots_count(f->shelf.shelf); i++) {
        const struct role_keys *roles = shelf_roots_at(f->shelf.shelf, i)->root.role;
        for (enum role role = 0; role < ROLE_COUNT; role++)
            for (size_t k = 0; k < roles[role].count; k++)
                add_if_signed(d, &roles[role].keys[k], to);
    }
    if (d->type != DOCUMENT_POLICY)
        return;

    for (size_t i = 0; i < d->policy.owner_count; i++)
        add_if_signed(d, &d->policy.owners[i], to);

    const struct root *root = &shelf_root(f->shelf.shelf)->root;
    for (size_t i = 0; i < root->team_line_count; i++)
        add_if_signed(d, &root->team_lines[i].key, to);
}

/* Anybody can write a change with its own root, so the names come from the network's roots. */
static void add_change_signers(const struct shelf *s, const struct change_signatures *signatures,
                               struct follow_signers *to)
{
    for (size_t i = 0; i < shelf_roots_count(s); i++) {
        const struct role_keys *roles = shelf_roots_at(s, i)->root.role;
        for (const struct role_keys *role = roles; role < roles + ROLE_COUNT; role++)
            for (const struct note_key *key = role->keys; key < role->keys + role->count; key++)
                if (can_add(to, key) && change_signatures_has(signatures, key->public))
                    to->names[to->count++] = key->name;
    }
}

/* A change halts a policy only to remove it. */
static void add_removed_policies(const struct change *change, struct buf *to)
{
    for (const struct change_phase *phase = change->phases; phase < change->phases + change->phase_count; phase++)
        for (size_t i = 0; i < phase->edit_count; i++)
            if (phase->edits[i].kind == CHANGE_HALT_POLICY)
                buf_printf(to, "%s\n", phase->edits[i].name);
}

/* A change from before the last lift is skipped, because the status key may have repeated what was lifted. */
void follow_add_requesters(const struct follow *f, struct follow_change *c)
{
    struct remote *r = f->shelf.remote;
    const struct document *lift = shelf_baseline(r->shelf, DOCUMENT_STATUS);
    const uint64_t least = lift != NULL && lift->version <= c->before->version ? lift->version : 0;

    CLEANUP(change_pending_done) struct change_pending list = {.count = 0};
    (void)!change_pending_read_all(r, r->shelf, &list, &(struct err){0});
    for (size_t i = 0; i < list.count; i++) {
        const struct pending_change *p = &list.at[i];
        const bool has_begun = p->progress.state == CHANGE_APPLYING || p->progress.state == CHANGE_APPLIED;
        if (!has_begun || p->change->base_status->version < least ||
            !change_progress_has_new_edit(p->change, c->before, c->next))
            continue;

        add_change_signers(f->shelf.shelf, &p->signatures, &c->requesters);
        add_removed_policies(p->change, &c->removed_policies);
    }
}

void follow_add_record_signers(const struct follow *f, const struct msg_entry_details *d, struct bytes hash,
                               struct follow_signers *to)
{
    CLEANUP(remote_secret_done) struct remote_secret s = {.count = 0};
    const int rc = remote_secret_get_latest(f->shelf.remote, d->owner.p, d->id.p, &s, NULL, &(struct err){0});
    if (rc == 0 && s.record != NULL && bytes_equal(hash, BYTES_OF(s.record->hash)))
        follow_add_signers(f, s.record, to);
}

/* ---- envelopes */

const struct document *follow_find_envelope(const struct follow *f, const struct msg_entry_details *d,
                                            struct bytes hash, struct remote_secret *ret_secret,
                                            const struct document **ret_previous)
{
    const struct document *found = NULL;
    *ret_previous = NULL;
    if (remote_secret_get(f->shelf.remote, d->owner.p, d->id.p, ret_secret, NULL, &(struct err){0}) != 0)
        return NULL;

    for (size_t i = 0; i < ret_secret->count && *ret_previous == NULL; i++) { /* the newest is first */
        const struct document *one = ret_secret->envelopes[i];
        if (bytes_equal(hash, BYTES_OF(one->hash)))
            found = one;
        else if (found != NULL && one->version < found->version)
            *ret_previous = one;
    }
    return found;
}
