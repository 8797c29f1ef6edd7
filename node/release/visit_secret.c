/* visit_secret: compares each envelope that a workload opens with the state of its secret. */
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_records.h"
#include "common/documents/shelf_team.h"
#include "common/factors/spiffe.h"
#include "node/documents/entry_details.h"
#include "node/release/visit_inside.h"
#include <inttypes.h>
#include <string.h>

/* An EntryDetails has at most 2,048 bytes. Its other fields and its framing need fewer than 512. */
#define SUBJECT_AND_EVIDENCE_MAX 1536u

int visit_secret_blame(struct visit *v, size_t position, int rc)
{
    if (rc != 0 && v->secret_count > 1)
        v->at_fault = position + 1;
    return rc;
}

/* The shelf's copy of the policy may have gained a signature. Another node may have a list that is missing here. */
static int check_signers(struct visit *v, const struct document *envelope)
{
    const struct shelf *shelf = v->node->shelf;
    const struct document *policy = shelf_find_hash(shelf, DOCUMENT_POLICY, v->policy->hash);
    if (v->root->root.team_line_count == 0 && envelope->signed_by.role == TEAM_FIRST_KEY)
        return 0;

    struct err why = {.code = 0};
    const int rc = shelf_team_check_release(shelf, policy != NULL ? policy : v->policy, envelope, &why);
    if (rc != 0)
        return err_set(&v->err, rc == ERR_DOCUMENTS ? ERR_UNAVAILABLE : rc, "%s", why.text);
    return 0;
}

static int check_version(struct visit *v, const struct document *envelope, struct visit_secret *s)
{
    const struct envelope *e = &envelope->envelope;
    const struct secret_version opened = secret_version_of(envelope);
    TRY(check_signers(v, envelope));

    struct shelf_secret secret;
    TRY(shelf_secret_read(v->node->shelf, e->owner, e->id, &secret, &v->err));
    shelf_secret_consider(&secret, opened, envelope->issued_ms, envelope->hash);

    s->current_generation = secret.best.generation;
    memcpy(s->current_hash, secret.hash, HASH_LEN);

    if (mutant("REMOVED_VERSION"))
        return 0;
    if (secret_state_is_closed(&secret.state, opened))
        return err_set(&v->err, ERR_REVOKED, "the owner has removed version %" PRIu64 " with record %" PRIu64,
                       opened.generation, secret.state.number);
    if (v->root->root.team_line_count > 0 && opened.generation < secret.state.blocked_below)
        return err_set(&v->err, ERR_REVOKED,
                       "version %" PRIu64 " is withdrawn, or stays closed until a holder signs a record",
                       opened.generation);
    if (opened.origin != secret.best.origin && !shelf_secret_has_current(&secret))
        return err_set(&v->err, ERR_REVOKED,
                       "version %" PRIu64 " is not current, and the workload could take it for the current one",
                       opened.generation);
    return 0;
}

int visit_secret_check(struct visit *v)
{
    for (size_t i = 0; i < v->secret_count && (i == 0 || !mutant("BATCH_EACH")); i++)
        TRY(visit_secret_blame(v, i, check_version(v, v->envelopes[i], &v->secrets[i])));
    return 0;
}

int visit_secret_keep_evidence(struct visit *v, const struct appraise_evidence *all, size_t count)
{
    const size_t room = SUBJECT_AND_EVIDENCE_MAX - (size_t)max_u64(v->subjects.len, SPIFFE_ID_MAX);
    if (evidence_summary_write(all, count, min_size(room, EVIDENCE_SUMMARY_MAX), &v->summary) != 0)
        return err_nomem(&v->err);
    return 0;
}

bool visit_secret_details(const struct visit *v, size_t position, struct msg_entry_details *ret)
{
    if (v->secret_count == 0 || v->status == NULL)
        return false;

    const char *spiffe_id = v->peer.is_guest ? NULL : spiffe_id_of(v->peer.uri);
    *ret = entry_details_of_envelope(v->envelopes[position]);
    ret->stage = v->begin->begin.stage;
    ret->device = bytes_str(v->device != NULL ? v->device->id : "");
    ret->device_key = BYTES(v->peer.key_hash, HASH_LEN);
    ret->subject = buf_view(&v->subjects);
    if (ret->subject.len == 0 && spiffe_id != NULL)
        ret->subject = bytes_str(spiffe_id);

    ret->address = bytes_str(v->peer.address_text);
    ret->evidence.at = (struct msg_health_line *)v->summary.lines;
    ret->evidence.count = v->summary.count;
    return true;
}
