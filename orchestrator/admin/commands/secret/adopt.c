/* adopt: renews the envelope under the holder's name. Nobody reads the value. */
#include "orchestrator/admin/commands/secret/adopt.h"
#include "common/admission/post_quantum.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/lifetime.h"
#include "common/documents/repair_record.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/earlier.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "orchestrator/admin/versions/versions_lists.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/documents/depot.h"
#include <inttypes.h>

static int keep_highest(void *highest, struct document *d, struct err *)
{
    struct secret_version *v = highest;
    if (d->type == DOCUMENT_ENVELOPE && d->version > v->generation)
        *v = secret_version_of(d);
    return 0;
}

int adopt_find_set_aside(struct remote *r, const struct named *n, const struct remote_secret *held, uint64_t *ret,
                         struct err *err)
{
    struct secret_version highest = {0};
    const struct versions_query q = {r, .owner = n->owner, .set_aside_id = n->id, .arg = &highest};
    if (held->current == NULL)
        TRY(versions_lists_each_set_aside(&q, keep_highest, err));

    /* For a moment after a removal, a node still lists such a version with the others. */
    if (held->current == NULL && held->list.count > 0) {
        struct remote_envelope newest = held->list.at[0];
        newest.is_set_aside = true;
        TRY(remote_batches_fetch(r, &newest, 1, keep_highest, &highest, err));
    }

    *ret = secret_state_is_closed(&held->state, highest) ? 0 : highest.generation;
    return 0;
}

static bool is_wanted(const struct edit_job *j, const struct remote_envelope *e)
{
    return !e->is_record && e->generation == j->edit.version;
}

/* *kept is NULL or a reference, and becomes the later renewal. */
static int keep_later(const struct edit_job *j, const struct remote_envelope *e, struct document **kept,
                      struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(remote_batches_fetch_copies(j->remote, e, &d, err));
    if (*kept != NULL && !hash_equal(d->envelope.repairs.subject, (*kept)->envelope.repairs.subject))
        return err_set(err, ERR_EQUIVOCATION,
                       "nothing was adopted, because the nodes have set aside different values as version %" PRIu64
                       " of '%s'. Put the secret again",
                       j->edit.version, j->edit.name);

    if (*kept == NULL || d->issued_ms > (*kept)->issued_ms) {
        document_unref(*kept);
        *kept = document_ref(d);
    }
    return 0;
}

/* The leaver can sign another text with this number and have his own node list it, so most nodes decide. After a
 * restore from that node's backup, all nodes have both. The caller releases *ret also after a failure. */
static int fetch(const struct edit_job *j, struct document **ret, struct err *err)
{
    CLEANUP(remote_envelopes_done) struct remote_envelopes list = {0};
    const struct versions_query q = {j->remote, .owner = j->secret.owner, .set_aside_id = j->secret.id};
    TRY(versions_lists_set_aside(&q, &list, err));

    uint64_t most = 0;
    for (size_t i = 0; i < list.count; i++)
        if (is_wanted(j, &list.at[i]))
            most = max_u64(most, list.at[i].holder_count);
    if (most == 0)
        return err_set(err, ERR_NOT_FOUND, "no version %" PRIu64 " of '%s' is set aside; see `enfilade secret history`",
                       j->edit.version, j->edit.name);

    for (size_t i = 0; i < list.count; i++)
        if (is_wanted(j, &list.at[i]) && list.at[i].holder_count == most)
            TRY(keep_later(j, &list.at[i], ret, err));
    return 0;
}

/* ---- the policy that the adopted version names */

/* The caller checks the result, because the leaver may have written the text in any form. */
static void replace_policy_hash(const struct document *policy, struct buf *text)
{
    static const char key[] = "\npolicy_hash: ";
    char hex[2 * HASH_LEN + 1];
    hex_encode(BYTES_OF(policy->hash), hex);

    uint8_t *at = memmem(text->p, text->len, key, strlen(key));
    if (at != NULL && (size_t)(text->p + text->len - at) > strlen(key) + strlen(hex))
        memcpy(at + strlen(key), hex, sizeof(hex) - 1);
}

static bool has_team_signed(struct remote *r, const struct envelope *e)
{
    struct msg_document_want want = {bytes_str(document_type_name(DOCUMENT_POLICY)), bytes_str(e->policy_name),
                                     BYTES_OF(e->policy_hash)};
    const struct message question = {.type = MESSAGE_GET_DOCUMENTS, .get_documents.wants = {&want, 1}};
    (void)remote_ask_all(r, &question, MESSAGE_DOCUMENTS, REMOTE_WAIT_ALL);

    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->answer;
        CLEANUP_POINTER(document_unref) struct document *policy = NULL;
        if (m == NULL || m->documents.notes.count == 0 ||
            document_open(m->documents.notes.at[0].text, (struct document_trust){.root = shelf_root(r->shelf)},
                          "the network", &policy, NULL) != 0)
            continue;
        if (hash_equal(policy->hash, e->policy_hash) &&
            shelf_team_check_policy(r->shelf, policy, e->owner, e->secret_name, NULL) == 0)
            return true;
    }
    return false;
}

/* An owner's signature on an envelope is consent to the policy version that it names. The leaver has chosen that, so
 * the text gets the version in force, unless it would lose its repairs, and the team has signed that version anyway.
 * *ret is the parsed text. */
static int name_policy_in_force(const struct edit_job *j, const struct document *d, struct buf *text,
                                struct document **ret, struct err *err)
{
    const struct shelf *s = j->remote->shelf;
    const struct envelope *e = &d->envelope;
    const struct document *policy = shelf_policy_in_force(s, bytes_str(e->policy_name));
    if (policy == NULL || shelf_team_check_policy(s, policy, e->owner, e->secret_name, NULL) != 0)
        return err_set(err, ERR_POLICY,
                       "no version of policy %s that an owner has signed is in force. Review and sign it, or put the "
                       "secret again",
                       e->policy_name);

    const bool stays =
        hash_equal(e->policy_hash, policy->hash) || (e->repairs.count > 0 && has_team_signed(j->remote, e));
    if (!stays)
        replace_policy_hash(policy, text);
    TRY(document_parse(buf_view(text), "the adopted version", ret, err));
    if (!stays && !hash_equal((*ret)->envelope.policy_hash, policy->hash))
        return err_set(err, ERR_FORMAT, "the version is not written as usual; put the secret again");

    /* Repair records are bound to the policy version that an envelope names, so they cannot be taken along. */
    if (!stays && versions_incomplete_is_lost(s, *ret))
        return err_set(
            err, ERR_POLICY,
            "its policy has changed, and too few of the nodes that it was put on are left; put the secret again");
    return post_quantum_check_envelope(policy, &(*ret)->envelope, err);
}

/* An adoption keeps the end date. Returns 0, for the same lifetime again, if there is none or it has passed. */
static uint64_t time_left_ms(const struct document *d)
{
    const uint64_t issued_ms = max_u64(cli_now_s_ms(), d->issued_ms + 1000);
    const bool has_chosen_end = lifetime_renewed(d) != LIFETIME_ENDLESS;
    return has_chosen_end && d->expires_ms > issued_ms ? d->expires_ms - issued_ms : 0;
}

/* It would otherwise become a current version that nobody can open, and an outage in the status. */
static int check_is_whole(struct remote *r, const struct document *d, struct err *err)
{
    const char *loss = NULL;
    if (versions_incomplete_is_lost(r->shelf, d))
        loss = VERSIONS_LOST;
    else if (closed_lacks_payload(r, d))
        loss = CLOSED_NO_PAYLOAD;

    if (loss != NULL)
        return err_set(err, ERR_POLICY, "nothing was adopted, because %s. Put the secret again, or add --allow-outage",
                       loss);
    return 0;
}

int adopt_version(struct edit_job *j, struct err *err)
{
    TRY(edit_publish_connect(j, err));
    struct remote *r = j->remote;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(fetch(j, &d, err));
    if (!j->allows_outage)
        TRY(check_is_whole(r, d, err));

    struct required_signers who;
    CLEANUP(buf_done) struct buf note = {0};
    TRY(next_version_text(r->shelf, d, now_ms(), time_left_ms(d), &note, err));
    CLEANUP_POINTER(document_unref) struct document *next = NULL;
    TRY(name_policy_in_force(j, d, &note, &next, err));
    TRY(next_version_for_holder(r->shelf, next, r->key->signer.public, &note, &who, err));
    TRY(signing_add_by(&note, &r->key->signer, who.keys->name, err));
    const bool keeps_repairs = hash_equal(next->envelope.policy_hash, d->envelope.policy_hash);
    if (keeps_repairs)
        TRY(repair_record_copy_lines(d->note, &note, err));

    CLEANUP_POINTER(document_unref) struct document *adopted = NULL;
    TRY(earlier_check_note(r, j->earlier, j->allows_outage, buf_view(&note), &adopted, err));
    TRY(remote_publish_note(r, buf_view(&note), err));
    TRY(earlier_withdraw(r, j->earlier, adopted, err));
    if (!keeps_repairs && d->envelope.repairs.count > 0)
        warnings_add("the adopted version is back on the nodes that it was put on; run `enfilade repair` again");

    /* The nodes now delete the leaver's copy, so `put` will take these rules for the holder's own choice. */
    warnings_add("you have also adopted this version's policy %s and operation %s, which a later put may inherit. "
                 "`enfilade secret show %s` says who can open it",
                 d->envelope.policy_name, d->envelope.operation, j->edit.name);

    TRY(remote_secret_get(r, j->secret.owner, j->secret.id, &j->held, NULL, err));
    j->state = j->held.state;
    return 0;
}
