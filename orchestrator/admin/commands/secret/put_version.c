/* put_version: reserves a version, seals the value and publishes the envelope. */
#include "orchestrator/admin/commands/secret/put_version.h"
#include "common/base/cleanup.h"
#include "common/documents/lifetime.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/change/change_leaving.h"
#include "orchestrator/admin/commands/secret/adopt.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/admin/remote/remote_payload.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/transfer_progress.h"
#include "orchestrator/client/remote/remote_early.h"
#include <inttypes.h>
#include <string.h>

#define CONTENTION_MS 30000 /* for how long it tries again while other commands change the secret */

static int sync_and_plan(struct put *p, struct err *err)
{
    TRY(remote_sync(p->remote, err));
    return put_plan_make(p->remote, p->name, &p->choices, &p->plan, err);
}

int put_version_plan(struct put *p, struct err *err)
{
    p->are_rules_checked = false;
    put_plan_ask_early(p->remote, p->name);
    int rc = sync_and_plan(p, err);
    remote_early_forget(p->remote);
    return rc;
}

int put_version_check_set_aside(struct put *p, const struct remote_secret *held, struct err *err)
{
    TRY(adopt_find_set_aside(p->remote, &p->plan.secret, held, &p->set_aside, err));
    if (p->set_aside == 0 || p->set_aside == p->expected)
        return 0;
    return err_set(err, ERR_STALE,
                   "'%s' has a version that is set aside, because its signer has left the team, and data may depend on "
                   "it. A holder keeps it with `enfilade secret restore %s --adopt %" PRIu64 "`. To replace it, use "
                   "`enfilade secret put` with --if-version %" PRIu64,
                   p->name, p->name, p->set_aside, p->set_aside);
}

/* An earlier attempt of this command may have become current, and then takes the place of the expected version. */
static int check_condition(struct put *p, const struct remote_secret *held, struct err *err)
{
    const uint64_t current = held->current != NULL ? held->current->version : 0;
    const bool is_expected = current > 0 && (current == p->expected || current == p->unconfirmed);
    if (p->condition == PUT_ALWAYS || is_expected)
        return 0;

    TRY(put_version_check_set_aside(p, held, err));
    if (p->set_aside > 0 || (p->expected == 0 && held->count == 0))
        return 0;

    if (p->condition == PUT_IF_ABSENT && current > 0)
        (void)!put_plan_check_present(&p->choices, held->current, &p->difference);
    p->found = current;
    if (current > 0)
        return err_set(err, ERR_STALE, "--if-version %" PRIu64 ": the current version of '%s' is %" PRIu64, p->expected,
                       p->name, current);

    (void)named_absent(p->name, held, err);
    if (p->condition == PUT_IF_ABSENT)
        return err_wrap(err, ERR_STALE, "--if-absent needs a name that is new");
    return err_wrap(err, ERR_STALE, "--if-version %" PRIu64, p->expected);
}

int put_version_check_condition(struct put *p, struct err *err)
{
    return check_condition(p, &p->plan.held, err);
}

int put_version_check_rules(struct put *p, struct err *err)
{
    TRY(own_removal_check(p->remote, &p->plan.pending, p->plan.secret.owner, p->name, p->choices.allows_outage, err));
    if (!p->are_rules_checked)
        TRY(inherited_check(p->remote, &p->plan, &p->notice, err));
    p->are_rules_checked = true;

    if (p->plan.unclear.code != 0)
        return err_set(err, p->plan.unclear.code, "%s", p->plan.unclear.text);

    if (p->lifetime_ms != 0)
        p->choices.end_ms = lifetime_end_ms(cli_now_s_ms(), p->lifetime_ms);
    TRY(earlier_check(p->remote, &p->plan.secret, p->plan.held.current, &p->choices, err));

    /* With the option, earlier_check_opens warns once the version is signed. */
    if (p->choices.allows_outage)
        return 0;
    return earlier_check_readers(p->remote, &p->plan.secret, p->plan.held.current, &p->choices, &p->plan.outline, err);
}

int put_version_check_value(struct put *p, struct err *err)
{
    const struct bytes head = BYTES(secret_borrow(p->value.head).p, p->value.len);
    TRY(put_version_check_rules(p, err));
    TRY(access_subjects_check_name(&p->plan.policy->policy, p->name, err));
    return bridge_keys_check_put(p->remote, p->name, &p->plan.held, head, p->is_key_copy_coming, &p->bridge_key, err);
}

static int reserve(struct put *p, struct err *err)
{
    const struct named *n = &p->plan.secret;
    const struct remote_reservation plain = {.owner = n->owner, .id = n->id, .least = p->plan.held.highest + 1};
    if (p->condition == PUT_ALWAYS)
        return fence_retry_if_stale(remote_reserve(p->remote, &plain, &p->version, err), err);

    CLEANUP(remote_secret_done) struct remote_secret held = {.count = 0};
    TRY(fence_reserve(&p->fence, p->remote, n, plain.least, &p->version, &held, err));
    return check_condition(p, &held, err);
}

int put_version_seal(struct put *p, struct err *err)
{
    const struct put_plan *plan = &p->plan;
    struct attestation_source source = {.config = p->remote->config, .remote = p->remote};
    struct seal_order order = {.operation = plan->operation,
                               .policy = plan->policy,
                               .roster = plan->roster,
                               .status = plan->status,
                               .secret_name = p->name,
                               .bridge_key = p->bridge_key.mark,
                               .generation = p->version,
                               .issued_ms = cli_now_s_ms(),
                               .stages = plan->stages,
                               .stage_count = plan->stage_count,
                               .owner = p->remote->key->signer,
                               .team = plan->secret.owner,
                               .root = shelf_root(p->remote->shelf),
                               .verifier = attestation_source_verifier(&source),
                               .read = value_read,
                               .write = p->value.payload != NULL ? value_write : NULL,
                               .arg = &p->value};

    order.expires_ms = lifetime_end_ms(order.issued_ms, p->lifetime_ms);
    if (p->choices.token_key != NULL)
        order.key = p->choices.token_key->key;
    secret_name_id(p->remote->network, plan->secret.owner, p->name, order.id);

    document_unref(p->envelope);
    p->envelope = NULL;
    buf_done(&p->note);
    buf_init(&p->note, NOTE_MAX);

    TRY(seal(&order, &p->note, err));
    TRY(value_finish(&p->value, err));
    return document_open(buf_view(&p->note), (struct document_trust){order.root, plan->policy}, "the new envelope",
                         &p->envelope, err);
}

/* ---- publishing */

/* Returns whether the node has the envelope and can use its token. A node that has refused it because of a later
 * command's fence copies it from the others at once. */
static bool can_serve(const void *arg, const char *name)
{
    const struct put *p = arg;
    const struct remote_node *node = remote_find(p->remote, name);
    const struct roster_node *entry = roster_find(p->plan.roster, bytes_str(name));
    if (node == NULL || !node->is_voter || entry == NULL)
        return false;

    const bool has_envelope = node->err.code == 0 || fence_was_hit_at(node);
    return has_envelope && !p->plan.has_failed_token[entry - p->plan.roster->roster.nodes];
}

/* Returns whether a member that answered the last sync still lacks the envelope. */
static bool has_slow_member(const struct put *p)
{
    for (const struct seal_stage *s = p->plan.stages; s < p->plan.stages + p->plan.stage_count; s++)
        for (size_t i = 0; i < s->count; i++) {
            const struct remote_node *node = remote_find(p->remote, s->nodes[i]);
            if (node != NULL && node->view != NULL && node->err.code != 0 && !fence_was_hit_at(node))
                return true;
        }
    return false;
}

static void count_tolerance(struct put *p, const struct impact_node *surveyed)
{
    const struct secret_tolerance_question question = {.policy = p->plan.policy,
                                                       .roster = p->plan.roster,
                                                       .envelope = p->envelope,
                                                       .can_serve = can_serve,
                                                       .arg = p,
                                                       .surveyed = surveyed,
                                                       .copy_count = p->copy_count};
    secret_tolerance_count(&question, &p->tolerance);
}

/* The version is stored, so a survey that fails only leaves the count of the nodes that took it. */
static void ask_whether_it_opens(struct put *p)
{
    CLEANUP(closed_release_survey) struct survey survey = {.remote = p->remote};
    if (closed_survey_and_check(&survey, p->envelope, &p->closed, &(struct err){0}) != 0)
        return;

    if (hash_equal(survey.roster->hash, p->plan.roster->hash))
        count_tolerance(p, survey.impact);
    if (p->closed.now.margin < p->tolerance.nodes.margin)
        p->tolerance.nodes = p->closed.now;
}

static bool had_all_nodes(const struct put_plan *plan)
{
    const struct roster *roster = &plan->roster->roster;
    for (size_t i = 0; i < roster->count; i++) {
        const struct roster_node *n = &roster->nodes[i];
        const bool is_usable =
            plan->is_up[i] && !plan->is_leaving[i] && !status_halts(plan->status, bytes_str(n->name), BYTES_NONE);
        if ((n->roles & NODE_HSM) != 0 && !is_usable)
            return false;
    }
    return true;
}

/* Otherwise the policy and the size of the network alone decide the tolerance, and every put gets the same. */
static bool is_weakened(const struct put *p)
{
    const struct secret_tolerance_question without_faults = {
        .policy = p->plan.policy, .roster = p->plan.roster, .envelope = p->envelope};
    struct secret_tolerance best;
    secret_tolerance_count(&without_faults, &best);
    return p->tolerance.nodes.margin < best.nodes.margin || !had_all_nodes(&p->plan);
}

static bool is_refused_by_all(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *node = r->nodes[i];
        if (node->is_voter && (node->answer == NULL || node->err.code == 0 || node->err.code == ERR_BUSY))
            return false;
    }
    return true;
}

int put_version_publish(struct put *p, const struct bytes *notes, size_t count, struct err *err)
{
    struct remote_batch batch = {.notes = notes, .count = count, .wait = REMOTE_WAIT_MAJORITY};
    int rc = remote_publish(p->remote, &batch, NULL, err);
    if (rc != 0 && !is_refused_by_all(p->remote)) {
        p->stored = PUT_STORED_UNKNOWN;
        p->unconfirmed = p->version;
    }
    if (rc != 0 && fence_was_hit(p->remote))
        return err_recode(err, ERR_BUSY);
    TRY(rc);

    p->stored = PUT_STORED_YES;
    batch.wait = REMOTE_WAIT_ALL;
    if (has_slow_member(p))
        (void)!remote_publish(p->remote, &batch, NULL, &(struct err){0}); /* the nodes' errors count below */

    count_tolerance(p, NULL);
    if (p->tolerance.nodes.margin < 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "version %" PRIu64 " is stored, but cannot be opened until more nodes are up: %s", p->version,
                       p->tolerance.nodes.why);

    survey_nodes_ask_early(p->remote);
    rc = change_leaving_check(p->remote, p->plan.roster, p->envelope, err);
    if (rc == 0)
        ask_whether_it_opens(p);
    p->is_weakened = is_weakened(p);
    remote_early_forget(p->remote);
    return rc;
}

/* ERR_BUSY: another command was in the way. */
static int attempt(struct put *p, struct err *err)
{
    TRY(put_version_check_condition(p, err));
    if (p->unconfirmed == 0) /* otherwise it has passed, and would now find its own key in the way */
        TRY(put_version_check_value(p, err));
    TRY(put_version_check_rules(p, err)); /* every attempt has a new plan, which may inherit other rules */
    TRY(inherited_confirm(&p->notice.needs_answer, err));

    TRY(reserve(p, err));
    TRY(put_version_seal(p, err));
    TRY(earlier_check_opens(p->remote, &p->plan.secret, p->plan.held.current, &p->choices, p->envelope, err));
    if (p->value.payload != NULL)
        TRY(remote_payload_upload(p->remote, p->envelope, p->value.payload,
                                  p->is_quiet ? NULL : transfer_progress_print, &p->copy_count, err));

    const struct bytes note = buf_view(&p->note);
    return put_version_publish(p, &note, 1, err);
}

static int store(struct put *p, struct err *err)
{
    fence_init(&p->fence, RESERVE_FENCE_VALUES, CONTENTION_MS);
    for (;;) {
        int rc = attempt(p, err);
        if (rc != ERR_BUSY || !value_rewind(&p->value) || !fence_pause(&p->fence))
            return rc;
        *err = (struct err){0};
        TRY(put_version_plan(p, err));
    }
}

int put_version_store(struct put *p, struct err *err)
{
    int rc = store(p, err);
    if (p->stored != PUT_STORED_YES || !earlier_is_withdrawn(p->choices.earlier))
        return rc;

    /* Nodes may have failed since earlier_check_opens. */
    if (rc == 0 && p->closed.why[0] != '\0' && p->plan.held.current != NULL)
        rc = err_set(err, ERR_UNAVAILABLE, "it is stored, but no workload can open it now, because %s", p->closed.why);
    if (rc == 0)
        return earlier_withdraw(p->remote, p->choices.earlier, p->envelope, err);
    return err_wrap(err, rc,
                    "the earlier versions stay open. Once the new one opens, run `enfilade secret withdraw %s --before "
                    "%" PRIu64 "`",
                    p->name, p->version);
}

void put_version_done(struct put *p)
{
    buf_done(&p->note);
    document_unref(p->envelope);
    value_close(&p->value);
    put_plan_done(&p->plan);
}
