/* follow_names: finds the names behind the hashes, keys and signatures in the feed's events. */
#include "common/documents/policy_owners.h"
#include "orchestrator/admin/change/change_pending.h"
#include "orchestrator/admin/commands/audit/follow.h"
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
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const struct bytes note = history_fetch_note(&f->history, holder, DOCUMENT_POLICY, hash.p, &m);
    if (note.len > 0 && document_parse_note(note, holder->node, &d, NULL) == 0)
        follow_remember_policy(f, d->hash, d->name);
}

/* ---- signers */

/* The feed's shelf has only the policies that have changed. */
const char *follow_owner_name(const struct follow *f, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const char *name = key_names_owner(f->shelf.shelf, key);
    for (struct document *const *d = f->seen; name == NULL && *d != NULL; d++)
        if (policy_owners_find(*d, key) != NULL)
            name = policy_owners_find(*d, key)->name;
    return name != NULL ? name : "";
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

        key_names_add_change(f->shelf.shelf, &p->signatures, &c->requesters);
        add_removed_policies(p->change, &c->removed_policies);
    }
}

void follow_add_record_signers(const struct follow *f, const struct msg_entry_details *d, struct bytes hash,
                               struct signers *to)
{
    CLEANUP(remote_secret_done) struct remote_secret s = {.count = 0};
    const int rc = remote_secret_get_latest(f->shelf.remote, d->owner.p, d->id.p, &s, NULL, &(struct err){0});
    if (rc == 0 && s.record != NULL && bytes_equal(hash, BYTES_OF(s.record->hash)))
        key_names_add_signers(f->shelf.shelf, s.record, s.record->note, to);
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
