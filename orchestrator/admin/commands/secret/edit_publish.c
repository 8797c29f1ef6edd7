/* edit_publish: writes the next record behind a fence, and starts again while other commands are in the way. */
#include "orchestrator/admin/commands/secret/edit_publish.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/owner_record.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/secret/fence.h"
#include "orchestrator/admin/remote/bridge_keys.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include <inttypes.h>
#include <string.h>

#define TIMEOUT_MS 60000u

static bool closes(const struct edit *e)
{
    return e->kind == EDIT_REMOVE || e->kind == EDIT_WITHDRAW;
}

/* One node that knows of a removal stops a walk. So the removal is in effect once the other nodes are fewer than this.
 */
static size_t fewest_nodes(const struct remote_secret *s)
{
    size_t fewest = SIZE_MAX;
    for (size_t i = 0; i < s->count; i++) {
        const struct envelope *e = &s->envelopes[i]->envelope;
        for (const struct envelope_sharing *sharing = e->sharings; sharing < e->sharings + e->sharing_count;
             sharing++) {
            size_t nodes = 0;
            for (size_t k = 0; k < sharing->stage_count; k++)
                nodes += sharing->stages[k].need;
            fewest = min_size(fewest, nodes);
        }
    }
    return fewest;
}

static int read_secret(struct edit_job *j, struct err *err)
{
    remote_secret_done(&j->held);
    return remote_secret_get(j->remote, j->secret.owner, j->secret.id, &j->held, NULL, err);
}

static int draft(const struct edit_job *j, uint64_t number, struct document *ret, struct err *err)
{
    const struct named *n = &j->secret;
    owner_record_begin(j->remote->network, n->owner, n->id, n->name, j->held.record, number, now_ms(), ret);
    ret->signed_by = n->by;
    TRY(edit_apply(&j->edit, &j->held, ret, err));
    if (ret->record.destroys)
        TRY(bridge_keys_check_destroy(j->remote, &j->held, err));
    return 0;
}

static int predict_state(struct edit_job *j, struct err *err)
{
    struct document next;
    TRY(draft(j, j->held.highest + 1, &next, err));
    j->state = edit_state(&j->held, &next);
    return 0;
}

int edit_publish_connect(struct edit_job *j, struct err *err)
{
    TRY(named_check_name(j->edit.name, err));
    j->timeout_ms = TIMEOUT_MS;
    if (j->timeout != NULL)
        TRY(cli_span(j->timeout, "timeout", &j->timeout_ms, err));

    TRY(named_connect(&j->options, &j->remote, err));
    if (!closes(&j->edit) && shelf_last_status(j->remote->shelf) == NULL)
        return err_set(
            err, ERR_DOCUMENTS,
            "the network has no status; start the signer, or run `enfilade document status` with a status key");
    TRY(named_own(j->remote, j->edit.name, &j->secret, err));
    if (j->secret.by.role == TEAM_WRITER)
        return err_set(err, ERR_POLICY, "your key is a writer of '%s', and may only put new values; ask a holder",
                       j->edit.name);

    /* A command that closes versions only warns: closing a leaked value for a while is better than not at all. */
    const bool only_warns = j->allows_outage || closes(&j->edit) || j->edit.kind == EDIT_DESTROY;
    return own_removal_check_name(j->remote, j->secret.owner, j->edit.name, only_warns, err);
}

/* After a takeover, workloads may still open the former owner's secret of this name. */
static bool may_mean_former_secret(const struct edit_job *j)
{
    if (j->edit.kind == EDIT_ROLLBACK)
        return j->held.count == 0;
    return j->edit.kind == EDIT_RESTORE && j->edit.version == 0 && edit_check_effect(&j->edit, &j->held, NULL) != 0;
}

static int turn_to_former_secret(struct edit_job *j, struct err *err)
{
    const struct document *root = shelf_root(j->remote->shelf);
    const uint8_t *key = j->remote->key->signer.public;
    struct named former;
    if (!named_former(j->remote, j->edit.name, &former) || !team_is_new_owner(root, former.owner, j->edit.name, key))
        return 0;

    former.by = (struct signed_by){TEAM_NEW_OWNER, j->secret.by.key};
    if (j->secret.by.role == TEAM_FIRST_KEY)
        former.by.key = named_root_owner(j->remote, j->edit.name)->key;

    CLEANUP(remote_secret_done) struct remote_secret of_former;
    TRY(remote_secret_get(j->remote, former.owner, former.id, &of_former, NULL, err));
    if (of_former.count == 0)
        return 0;

    const bool has_own_versions = j->held.count > 0;
    const bool is_removed = of_former.current == NULL;
    if (!has_own_versions && (!is_removed || j->edit.kind == EDIT_ROLLBACK))
        return err_set(err, ERR_POLICY,
                       "'%s' belongs to the former owner. A new owner can only undo its removal, with `enfilade secret "
                       "restore`, or put a new value",
                       j->edit.name);
    if (!is_removed)
        return 0;

    remote_secret_done(&j->held);
    j->held = of_former;
    of_former = (struct remote_secret){.count = 0};
    j->secret = former;
    return 0;
}

int edit_publish_prepare(struct edit_job *j, struct err *err)
{
    TRY(edit_publish_connect(j, err));
    TRY(read_secret(j, err));
    if (may_mean_former_secret(j))
        TRY(turn_to_former_secret(j, err));

    const struct remote_secret *held = &j->held;
    const struct root_owner *owner = named_root_owner(j->remote, j->edit.name);
    if (held->count == 0 && owner != NULL && memcmp(owner->key.public, j->secret.owner, ED25519_PUBLIC_LEN) != 0)
        return named_refuse_foreign(j->remote, owner, j->edit.name, "", err);

    /* A record that only a minority has comes from a command that failed, so its repetition must do the work again. */
    if (held->record == NULL || held->list.record_holder_count >= j->remote->majority)
        TRY(edit_check_effect(&j->edit, held, err));

    return predict_state(j, err);
}

/* ---- publishing */

/* A record that names a value must not rely on a version that could be lost with a minority of the nodes. */
static int check_named_value(const struct edit_job *j, struct err *err)
{
    const struct document *current = secret_state_current(&j->state, j->held.envelopes, j->held.count);
    if (j->state.as_of != j->state.number || current == NULL)
        return 0;

    const struct remote_envelope *entry = remote_secret_entry(&j->held.list, current);
    if (entry != NULL && entry->holder_count >= j->remote->majority)
        return 0;
    return err_set(err, ERR_BUSY, "version %" PRIu64 " has not reached a majority of the nodes yet; try again",
                   current->version);
}

static int send_record(struct edit_job *j, const struct document *next, struct bytes note, struct err *err)
{
    if (next->signed_by.role == TEAM_NEW_OWNER ||
        secret_state_check_unapproved(j->held.record, next, j->held.envelopes, j->held.count, &(struct err){0}) != 0)
        return change_record_propose(j->remote, note, j->change_id, err);

    j->may_have_effect = true;
    return fence_publish(j->remote, note, closes(&j->edit) ? fewest_nodes(&j->held) : SIZE_MAX, err);
}

static int attempt(struct edit_job *j, struct fence *f, struct err *err)
{
    const uint64_t least = j->held.highest + 1;
    uint64_t number = 0;
    remote_secret_done(&j->held);
    TRY(fence_reserve(f, j->remote, &j->secret, least, &number, &j->held, err));

    struct document next;
    TRY(draft(j, number, &next, err));
    j->state = edit_state(&j->held, &next);
    TRY(check_named_value(j, err));

    CLEANUP(buf_done) struct buf note = {0};
    TRY(owner_record_sign(&next, &j->remote->key->signer, &note, err));
    return send_record(j, &next, buf_view(&note), err);
}

static int write_record(struct edit_job *j, struct err *err)
{
    struct fence f;
    fence_init(&f, j->edit.kind == EDIT_WITHDRAW ? RESERVE_FENCE_VALUES : RESERVE_FENCE_RECORDS, j->timeout_ms);
    f.reads_all_versions = true;

    for (;;) {
        int rc = attempt(j, &f, err);
        if (rc != ERR_BUSY || !fence_pause(&f))
            return rc;

        *err = (struct err){0};
        TRY(remote_sync(j->remote, err));
        TRY(read_secret(j, err));
    }
}

/* A further record would close nothing, and the nodes would log it as a rollback. It is written all the same unless
 * every node has the last one, because the last command may have ended before the withdrawal was in effect. */
static bool is_withdrawn_already(const struct edit_job *j)
{
    const struct secret_bounds before = j->held.state.bounds, after = j->state.bounds;
    if (j->edit.kind != EDIT_WITHDRAW)
        return false;
    if (j->edit.version == 1)
        return true;

    const bool is_same = before.withdrawn_below == after.withdrawn_below && before.removed_below == after.removed_below;
    return is_same && j->held.list.record_holder_count >= j->remote->voter_count;
}

int edit_publish(struct edit_job *j, struct err *err)
{
    if (is_withdrawn_already(j))
        return 0;

    int rc = write_record(j, err);
    if (rc == 0 || !j->may_have_effect)
        return rc;

    if (closes(&j->edit))
        return err_wrap(err, ERR_UNAVAILABLE,
                        "%s is signed, but '%s' may stay readable until more nodes have received it",
                        edit_noun(&j->edit), j->edit.name);
    return err_wrap(err, ERR_UNAVAILABLE, "too few nodes have confirmed this, but it may still take effect; repeat it");
}

int edit_publish_withdraw(struct remote *r, const char *name, uint64_t version, struct err *err)
{
    struct edit_job j = {
        .edit = {.kind = EDIT_WITHDRAW, .name = name, .version = version}, .timeout_ms = TIMEOUT_MS, .remote = r};
    TRY(named_own(r, name, &j.secret, err));

    int rc = read_secret(&j, err);
    if (rc == 0)
        rc = predict_state(&j, err);
    if (rc == 0)
        rc = edit_publish(&j, err);
    remote_secret_done(&j.held);
    return rc;
}

int edit_publish_finish(struct edit_job *j, int rc, const struct err *err, struct buf *out)
{
    int result = rc;
    if (rc == 0)
        result = cli_print(out);
    else if (rc == ERR_APPROVALS)
        result = named_fail(err, j->options.json, (int)err_exit(rc), "change", j->change_id);

    buf_done(out);
    remote_secret_done(&j->held);
    remote_close(j->remote);
    return result;
}
