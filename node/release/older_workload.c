/* older_workload: looks for the SSHSIG form in the documents that lead to a secret's current version. */
#include "node/release/older_workload.h"
#include "common/admission/guest.h"
#include "common/base/mutant.h"
#include "common/dial/want_hints.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_team.h"
#include "node/base/refusals.h"
#include <string.h>

/* ---- the rule */

bool older_workload_is(const struct document *root, const struct visit_peer *peer)
{
    return peer->level < LEVEL_SSHSIG && root != NULL && root->root.forms == SIGNATURE_ANY_FORM;
}

/* A former owner counts, because the workload may have ignored the root that names the new one. */
bool older_workload_is_misled(const struct document *root, const struct document *d)
{
    const struct team_signature s = team_signature_of(d);
    const bool is_named_version = d->type == DOCUMENT_ENVELOPE && s.name[0] != '\0';
    const struct root_owner *owner = is_named_version ? root_owner_of(&root->root, s.name) : NULL;
    if (owner != NULL && memcmp(owner->key.public, s.team, ED25519_PUBLIC_LEN) != 0)
        return true;

    return note_has_sshsig(d->note) ||
           team_grant_has_sshsig(&root->root, team_find_grant(root, s.team, s.name, s.key, s.role));
}

int older_workload_explain(const struct visit_peer *peer, struct err *err)
{
    return err_set(err, ERR_REVOKED,
                   REFUSAL_CAUSE_OLDER "%u, which cannot verify what hardware keys sign; upgrade it, and restart its "
                                       "running programs",
                   peer->level);
}

/* ---- requests for documents */

struct search {
    const struct msg_get_documents *request;
    uint8_t id[ENVELOPE_ID_LEN];
    const struct document *found; /* an envelope or a record of the secret */
    uint64_t held_generation;     /* of the workload's copy, or 0 */
};

static bool is_held(const struct msg_get_documents *request, const struct document *d)
{
    uint8_t digest[HASH_LEN];
    want_hints_digest(d, digest);
    for (size_t i = 0; i < request->wants.count; i++)
        if (bytes_is(request->wants.at[i].type, WANT_HELD) && bytes_equal(request->wants.at[i].hash, BYTES_OF(digest)))
            return true;
    return false;
}

/* Any owner can give any id to a document without a name, so one with a name comes first. */
static void consider(void *arg, struct document *d)
{
    struct search *s = arg;
    const bool is_version = d->type == DOCUMENT_ENVELOPE && memcmp(d->envelope.id, s->id, sizeof(s->id)) == 0;
    if (!is_version && d->type != DOCUMENT_RECORD)
        return;

    if (s->found == NULL || team_signature_of(d).name[0] != '\0')
        s->found = d;
    if (is_version && is_held(s->request, d))
        s->held_generation = d->version;
}

static bool is_skipped(const struct msg_get_documents *request, const struct document *d)
{
    return d != NULL && note_has_sshsig(d->note) && !is_held(request, d);
}

static bool check_secret(const struct node *n, const struct visit_peer *peer, struct search *s, bool is_first)
{
    const struct shelf *shelf = n->shelf;
    const struct team_signature of = team_signature_of(s->found);
    const struct document *root = shelf_root(shelf), *status = shelf_status(shelf);
    const struct document *record = shelf_find_record(shelf, of.team, s->id);
    const struct document *current = shelf_find_current(shelf, of.team, s->id);
    const struct document *shown = current != NULL ? current : shelf_find_envelope(shelf, of.team, s->id);
    if (peer->is_guest && (shown == NULL || !guest_may_read(shelf, shown)) && !mutant("OLDER_GUEST"))
        return false;

    const bool is_misled = (record != NULL && older_workload_is_misled(root, record)) ||
                           (current != NULL && older_workload_is_misled(root, current));

    /* A workload that has the status, but has skipped a document that it names, fails by itself. */
    const bool has_status = status != NULL && is_held(s->request, status);
    const struct document *policy =
        is_first && current != NULL ? shelf_policy_in_force(shelf, bytes_str(current->envelope.policy_name)) : NULL;
    const bool is_behind =
        is_skipped(s->request, root) || is_skipped(s->request, shelf_roster(shelf)) || is_skipped(s->request, policy);

    if (!peer->is_guest && (is_misled || (has_status && is_behind))) {
        struct err why = {.code = 0};
        (void)older_workload_explain(peer, &why);
        refusals_note_older(n, peer->key_hash, peer->uri, of.team, why.text);
    }

    /* It first gets the status if that may let it open a copy that is newer than this node's, or makes it give up an
     * older one. Otherwise a running program's status is left to expire, because only then does that program warn. */
    const bool keeps_old_copy = status != NULL && s->held_generation > 0 && !is_behind &&
                                !revoked_is_withdrawn(status, of.team, s->id, s->held_generation);
    return is_first && is_misled && of.name[0] != '\0' && (has_status || keeps_old_copy);
}

/* A Deny is for the whole request, so the further secrets of a batch never cause one. */
bool older_workload_check_fetch(const struct node *n, const struct visit_peer *peer,
                                const struct msg_get_documents *request)
{
    if (peer->level >= LEVEL_SSHSIG)
        refusals_note_upgraded(n, peer->key_hash);
    if (!older_workload_is(shelf_root(n->shelf), peer) || mutant("OLDER_FETCH"))
        return false;

    for (size_t i = 0; i < request->wants.count; i++) {
        const struct msg_document_want *w = &request->wants.at[i];
        const bool is_first = document_type_from(w->type) == DOCUMENT_ENVELOPE && w->hash.len != HASH_LEN;
        struct search s = {.request = request};
        if (!is_first && !bytes_is(w->type, WANT_SECRET))
            continue;
        if (!secret_name_parse_want(w->name, s.id, &(uint64_t){0}) && hex_decode(w->name, s.id, sizeof(s.id)) != 0)
            continue;

        shelf_each_record(n->shelf, s.id, consider, &s);
        shelf_each(n->shelf, consider, &s);
        if (s.found != NULL && check_secret(n, peer, &s, is_first))
            return true;
    }
    return false;
}
