/* put_plan: continues with the choices of the previous version, so that a new value is never weaker by accident. */
#include "orchestrator/admin/commands/secret/put_plan.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_leaving.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/admin/join/attestation_source.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_early.h"
#include "proto/status_get.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LIST_TEXT_MAX 400

static const struct message status_get = {.type = MESSAGE_STATUS_GET,
                                          .status_get.without_secrets = STATUS_WITHOUT_POLICIES};

static void list_add(char list[LIST_TEXT_MAX], const char *word)
{
    size_t used = strlen(list);
    (void)snprintf(list + used, LIST_TEXT_MAX - used, "%s%s", used > 0 ? ", " : "", word);
}

/* Workloads get their `owners` from the root, so they would never ask for a name outside the key's prefixes. */
int put_plan_check_name(const struct remote *r, const struct named *n, struct err *err)
{
    const struct root_owner *owner = named_root_owner(r, n->name);
    if (owner != NULL && memcmp(owner->key.public, n->owner, sizeof(n->owner)) == 0)
        return 0;

    const struct document *root_document = shelf_root(r->shelf);
    const struct root *root = &root_document->root;
    char own[LIST_TEXT_MAX] = "";
    for (size_t i = 0; i < root->owner_count; i++)
        if (team_find_signer(root_document, root->owners[i].key.public, root->owners[i].prefix, n->owner, NULL))
            list_add(own, root->owners[i].prefix);

    if (owner != NULL)
        return named_refuse_foreign(r, owner, n->name, own, err);
    if (own[0] != '\0')
        return err_set(err, ERR_POLICY, "no workload would find the name '%s'. Your names begin with %s", n->name, own);
    return 0;
}

/* ---- the policy */

enum consent { CONSENT_NOT_OWNER, CONSENT_MISSING, CONSENT_SIGNED };

static enum consent consent_of(const struct remote *r, const struct document *policy, const struct named *n)
{
    if (policy_owners_find(policy, n->owner) == NULL)
        return CONSENT_NOT_OWNER;
    if (mutant("OWNERS_CONSENT"))
        return CONSENT_SIGNED;
    return shelf_team_check_policy(r->shelf, policy, n->owner, n->name, NULL) == 0 ? CONSENT_SIGNED : CONSENT_MISSING;
}

/* An envelope opens under the policy version that it names. Without the owner's signature, the policy role alone could
 * weaken the rules for the next value. */
static int choose_policy(struct remote *r, const char *name, struct put_plan *plan, struct err *err)
{
    if (name == NULL)
        TRY(put_policy_default(r, &plan->secret, &name, err));
    struct document *policy = shelf_policy_in_force(r->shelf, bytes_str(name));
    if (policy == NULL)
        return err_set(err, ERR_USAGE,
                       "there is no active policy '%s'; choose one with --policy. `enfilade change list` shows whether "
                       "a new one still waits for signatures",
                       name);

    enum consent consent = consent_of(r, policy, &plan->secret);
    if (consent == CONSENT_NOT_OWNER && policy_prefix_of(policy).is_claimed)
        return err_set(err, ERR_POLICY,
                       "policy %s was made for %s*, and does not list your key as an owner of this name", name,
                       policy_prefix_of(policy).text);
    if (consent == CONSENT_NOT_OWNER)
        return err_set(err, ERR_POLICY, "policy %s does not list your key as an owner", name);
    if (consent == CONSENT_MISSING && plan->secret.by.role == TEAM_WRITER)
        return err_set(err, ERR_POLICY, "no holder has signed the current version of policy %s; ask one to sign it",
                       name);
    if (consent == CONSENT_MISSING && policy_first_awaits_owner(policy))
        return err_set(err, ERR_POLICY,
                       "you have not signed the policy of your new prefix yet. Run `enfilade add --team %s=%s`, and "
                       "then this command again. If the nodes have changed since the prefix was added, two "
                       "administrators must run that command too",
                       policy_prefix_of(policy).text,
                       shell_word(change_key_name(r->network, policy->policy.owners)).text);
    if (consent == CONSENT_MISSING)
        return err_set(err, ERR_POLICY,
                       "you have not signed version %llu of policy %s, so nothing is put under it. Review it with "
                       "`enfilade document show FILE`, and if you agree, run `enfilade document sign FILE "
                       "policy.note`. FILE is %.400s",
                       (unsigned long long)policy->version, name, shell_word(remote_cache_path(r, policy).text).text);

    plan->policy = document_ref(policy);
    return 0;
}

static int choose_operation(const char *name, struct put_plan *plan, struct err *err)
{
    const struct policy *p = &plan->policy->policy;
    char names[LIST_TEXT_MAX] = "";
    for (size_t i = 0; i < p->operation_count; i++) {
        if (name == NULL || str_equal(p->operations[i], name)) {
            WORDS_COPY(plan->operation, p->operations[i]);
            return 0;
        }
        list_add(names, p->operations[i]);
    }
    return err_set(err, ERR_USAGE, "policy %s has no operation '%s', so choose one with --operation: %s", p->name, name,
                   names);
}

/* A node whose token has failed still stores documents, but releases no share. */
static int probe_nodes(struct remote *r, struct put_plan *plan, struct err *err)
{
    const struct roster *roster = &plan->roster->roster;
    plan->is_up = alloc_zeroed(roster->count + 1, sizeof(*plan->is_up));
    plan->has_failed_token = alloc_zeroed(roster->count + 1, sizeof(*plan->has_failed_token));
    plan->is_leaving = alloc_zeroed(roster->count + 1, sizeof(*plan->is_leaving));
    plan->is_leaving_now = alloc_zeroed(roster->count + 1, sizeof(*plan->is_leaving_now));

    TRY(own_removal_read(r, &plan->pending, err));
    change_leaving_find(&plan->pending, plan->roster, false, plan->is_leaving);
    change_leaving_find(&plan->pending, plan->roster, true, plan->is_leaving_now);

    (void)remote_ask_all(r, &status_get, MESSAGE_STATUS, REMOTE_WAIT_MAJORITY);
    for (size_t i = 0; i < roster->count; i++) {
        const struct remote_node *node = remote_find(r, roster->nodes[i].name);
        if (node == NULL)
            continue;
        plan->has_failed_token[i] = node->answer != NULL && !bytes_is(node->answer->status.token, "ok");
        plan->is_up[i] = (node->view != NULL || node->answer != NULL) && !plan->has_failed_token[i];
    }
    return 0;
}

/* A node whose attestation cannot be verified is left to the stages that require none. */
static void verify_nodes(struct remote *r, const struct put_plan *plan, bool *ret_is_attested)
{
    const struct attestation_source source = {.config = r->config, .remote = r};
    const struct policy *p = &plan->policy->policy;
    bool is_required = false;
    for (size_t i = 0; i < p->stage_count; i++)
        is_required |= p->stages[i].hsm_keys == HSM_KEYS_ATTESTED;

    if (!is_required)
        return;

    for (size_t i = 0; i < plan->roster->roster.count; i++) {
        const struct roster_node *node = &plan->roster->roster.nodes[i];
        if (!roster_attestation_exists(node))
            continue;

        struct key_statement statement;
        struct err why = {0};
        ret_is_attested[i] = attestation_source_verify(&source, node, p->hsm_roots, &statement, &why) == 0;
        if (!ret_is_attested[i])
            (void)fprintf(stderr, "enfilade: warning: %s\n", why.text);
    }
}

/* A halted node is not chosen, so a halt may be why the stages have too few nodes. */
static int name_halt(const struct put_plan *plan, struct err *err)
{
    const struct roster *roster = &plan->roster->roster;
    if (status_halts(plan->status, BYTES_NONE, BYTES_NONE))
        return err_set(
            err, ERR_POLICY,
            "the network is halted; the administrators lift that with `enfilade plan --lift-halt network --sign`");

    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++)
        if ((n->roles & NODE_HSM) != 0 && status_halts(plan->status, bytes_str(n->name), BYTES_NONE))
            return err_wrap(err, ERR_POLICY,
                            "node %s is halted until the administrators sign `enfilade plan --lift-halt node/%s`",
                            n->name, n->name);
    return ERR_POLICY;
}

/* Returns the fewest spares that any stage would get, or -1 if no members can be chosen. */
static int count_spares(struct members_request request, const bool *is_leaving, struct put_plan *scratch)
{
    request.is_leaving = is_leaving;
    if (members_choose(&request, scratch->stages, &scratch->stage_count, &(struct err){0}) != 0)
        return -1;

    size_t fewest = SLOT_MAX;
    for (size_t i = 0; i < scratch->stage_count; i++)
        fewest = min_size(fewest, scratch->stages[i].count - scratch->stages[i].need);
    return (int)fewest;
}

/* Until its successor has joined, a replaced node is used if the version would otherwise have fewer spares for good.
 * The repair then moves its share, which it cannot do for a key in a token. */
static bool uses_replaced_nodes(const struct members_request *request, struct put_plan *plan)
{
    int replaced_count = 0;
    for (size_t i = 0; i < plan->roster->roster.count; i++)
        replaced_count += plan->is_leaving[i] && !plan->is_leaving_now[i];
    if (replaced_count == 0 || !plan->policy->policy.repair.is_allowed || request->holder_count > 0)
        return false;

    /* The put would fail if it needed those nodes, and they left before it was stored. */
    const int with = count_spares(*request, plan->is_leaving_now, plan),
              without = count_spares(*request, plan->is_leaving, plan);
    return with > without && (with >= replaced_count || without < 0);
}

static int choose_members(struct remote *r, const struct put_choices *c, struct put_plan *plan, struct err *err)
{
    const char *weakest = c->weakest;
    const struct policy *p = &plan->policy->policy;
    const struct policy_template *first = weakest != NULL ? policy_template(p, weakest) : p->templates;
    if (first == NULL)
        return err_set(err, ERR_USAGE, "policy %s has no template '%s'; choose one with --weakest", p->name, weakest);

    bool *is_attested = alloc_zeroed(plan->roster->roster.count + 1, sizeof(*is_attested));
    verify_nodes(r, plan, is_attested);

    struct members_request request = {.policy = plan->policy,
                                      .roster = plan->roster,
                                      .status = plan->status,
                                      .weakest = (size_t)(first - p->templates),
                                      .is_up = plan->is_up,
                                      .is_leaving = plan->is_leaving,
                                      .is_attested = is_attested,
                                      .holders = c->token_key != NULL ? c->token_key->holders : NULL,
                                      .holder_count = c->token_key != NULL ? c->token_key->holder_count : 0};
    if (uses_replaced_nodes(&request, plan))
        request.is_leaving = plan->is_leaving_now;
    int rc = members_choose(&request, plan->stages, &plan->stage_count, err);

    /* If the choice would succeed with the nodes that are leaving, the error says so. */
    request.is_leaving = NULL;
    if (rc != 0 && members_choose(&request, plan->stages, &plan->stage_count, &(struct err){0}) == 0)
        rc = err_set(err, ERR_UNAVAILABLE,
                     "a signed change removes nodes that this secret would need. Store it after that change is "
                     "applied; see `enfilade change list`");

    free(is_attested);
    if (rc == ERR_POLICY && c->token_key != NULL)
        rc = err_wrap(err, rc, "the last stage must have need 1 and admit %s, which holds the key",
                      c->token_key->holders[0]);
    return rc == ERR_POLICY ? name_halt(plan, err) : rc;
}

/* ---- the previous version */

static const char keeps_earlier_rules[] = "the earlier versions keep their own rules";

struct description put_plan_warning(const struct put_plan *plan, uint64_t version)
{
    struct description text = printed_text("%s", plan->warning);
    if (plan->warning == keeps_earlier_rules)
        description_add(&text, "",
                        ", and open under them until you run `enfilade secret withdraw %s --before %" PRIu64 "`",
                        plan->secret.name, version);
    return text;
}

bool put_plan_is_special(const struct envelope *e)
{
    for (size_t i = 0; i < e->stage_count; i++)
        if (e->stages[i].pin.count > 0)
            return true;
    return e->key.use != KEY_USE_NONE;
}

static int check_choice(const char *option, const char *chosen, const char *actual, struct err *err)
{
    if (chosen == NULL || str_equal(chosen, actual))
        return 0;
    return err_set(err, ERR_STALE, "the secret exists with --%s '%s', and only a new version can have '%s'", option,
                   actual, chosen);
}

int put_plan_check_kept(const struct put_choices *choices, const struct envelope *kept, struct err *err)
{
    TRY(check_choice("policy", choices->policy, kept->policy_name, err));
    TRY(check_choice("operation", choices->operation, kept->operation, err));
    return check_choice("weakest", choices->weakest, kept->sharings[0].template, err);
}

int put_plan_check_present(const struct put_choices *choices, const struct document *current, struct err *err)
{
    if (current->expires_ms <= now_ms())
        return err_set(err, ERR_STALE, "its current version %" PRIu64 " %s", current->version,
                       named_expiry(current->expires_ms).text);
    return put_plan_check_kept(choices, &current->envelope, err);
}

/* A secret is often removed because it had the wrong rules, so the next value gets only the usual ones unasked. */
static void doubt_removed_rules(struct put_plan *plan, const struct put_choices *c)
{
    const struct envelope *removed = &plan->held.latest->envelope;
    if (c->policy == NULL && plan->is_unusual[PUT_RULE_POLICY])
        (void)err_set(&plan->unclear, ERR_USAGE,
                      "the removed version of '%s' had policy %s, which is not that of its prefix. Name the policy of "
                      "the new value with --policy",
                      plan->secret.name, removed->policy_name);
    else if (c->operation == NULL && plan->is_unusual[PUT_RULE_OPERATION])
        (void)err_set(&plan->unclear, ERR_USAGE,
                      "the removed version of '%s' had the operation %s, which is not its policy's first. Name the "
                      "operation of the new value with --operation",
                      plan->secret.name, removed->operation);
}

/* Whoever has rolled back may have meant only the value. A writer has no choice but the current rules. */
static void doubt_rolled_back_rules(struct put_plan *plan, const struct put_choices *c)
{
    const struct envelope *current = &plan->held.latest->envelope, *later = &plan->held.envelopes[0]->envelope;
    const char *const options[PUT_RULES] = {"policy", "operation", "weakest"};
    const char *const given[PUT_RULES] = {c->policy, c->operation, c->weakest};
    const char *const is[PUT_RULES] = {current->policy_name, current->operation, current->sharings[0].template};
    const char *const was[PUT_RULES] = {later->policy_name, later->operation, later->sharings[0].template};

    enum put_rule rule = 0;
    while (rule < PUT_RULES && str_equal(is[rule], was[rule]))
        rule++;
    if (rule < PUT_RULES && given[rule] == NULL && is[rule][0] != '\0' && plan->secret.by.role != TEAM_WRITER)
        (void)err_set(&plan->unclear, ERR_USAGE,
                      "'%s' was rolled back to a version with --%s %s, and a later one had '%s'. Give that option for "
                      "the new value",
                      plan->secret.name, options[rule], is[rule], was[rule]);
}

/* A removed version counts too, as long as the nodes have it. */
static int inherit(struct remote *r, struct put_plan *plan, struct put_choices *c, struct err *err)
{
    const struct remote_secret *held = &plan->held;
    const struct envelope *previous = &held->latest->envelope;
    const struct document *policy = shelf_policy_in_force(r->shelf, bytes_str(previous->policy_name));
    const bool loses_protection =
        put_plan_is_special(previous) && (c->token_key == NULL || previous->key.use == KEY_USE_NONE);
    if (loses_protection && held->current != NULL)
        return err_set(err, ERR_USAGE,
                       "the previous version is pinned to a measurement or refers to a token key: replace it with "
                       "--token-key or `enfilade seal --replaces`, or remove it first");
    if (loses_protection)
        plan->warning = "the removed version was pinned to a measurement or referred to a token key, unlike this one";

    const char *successor = put_policy_successor(r, &plan->secret, previous->policy_name);
    const bool moves = successor != NULL &&
                       (c->policy != NULL ? str_equal(c->policy, successor) : plan->secret.by.role != TEAM_WRITER);
    if (moves && held->current != NULL && c->earlier == NULL)
        plan->warning = keeps_earlier_rules;
    if (!moves && c->policy != NULL && !str_equal(c->policy, previous->policy_name))
        return 0;

    plan->is_unusual[PUT_RULE_POLICY] =
        successor == NULL && !put_policy_is_own(r, &plan->secret, previous->policy_name);
    plan->is_unusual[PUT_RULE_OPERATION] =
        policy != NULL && !str_equal(policy->policy.operations[0], previous->operation);
    if (held->current == NULL)
        doubt_removed_rules(plan, c);
    if (plan->unclear.code == 0 && !moves)
        doubt_rolled_back_rules(plan, c);
    if (held->current == NULL && c->policy == NULL && consent_of(r, policy, &plan->secret) == CONSENT_NOT_OWNER)
        return 0; /* the plan goes on with the prefix's policy, in case nothing is to be stored */

    bool has_templates = policy != NULL && policy->policy.templates[0].name[0] != '\0';
    plan->inherits[PUT_RULE_POLICY] =
        c->policy == NULL && put_policy_is_choice(r, &plan->secret, previous->policy_name);
    plan->inherits[PUT_RULE_OPERATION] = c->operation == NULL && policy != NULL && policy->policy.operation_count > 1;

    c->policy = moves ? successor : previous->policy_name;
    if (c->operation == NULL)
        c->operation = previous->operation;
    if (c->weakest == NULL && has_templates && previous->sharings[0].template[0] != '\0') {
        c->weakest = previous->sharings[0].template;
        plan->inherits[PUT_RULE_WEAKEST] = policy->policy.template_count > 1;
    }
    return 0;
}

bool put_plan_is_move(const struct put_plan *plan)
{
    const struct document *previous = plan->held.latest;
    return previous == NULL || !str_equal(previous->envelope.policy_name, plan->policy->name);
}

static int decide(struct remote *r, struct put_choices c, struct put_plan *plan, struct err *err)
{
    if (plan->held.latest != NULL)
        TRY(inherit(r, plan, &c, err));
    TRY(choose_policy(r, c.policy, plan, err));
    if (put_plan_is_move(plan))
        TRY(put_policy_check_move(r, &plan->secret, plan->policy, err));
    TRY(choose_operation(c.operation, plan, err));

    const struct policy *p = &plan->policy->policy;
    const bool was_deleted = plan->held.latest == NULL && plan->held.highest > 0;
    if (was_deleted && c.weakest == NULL && p->template_count > 1)
        (void)err_set(&plan->unclear, ERR_USAGE,
                      "the earlier versions of '%s' are deleted, and may have been stricter than the default. Name the "
                      "weakest template with --weakest; with %s, all templates open it",
                      plan->secret.name, p->templates[0].name);
    if (c.policy == NULL && policy_first_is_for_keys(p))
        (void)err_set(&plan->unclear, ERR_USAGE,
                      "policy %s is for signing keys, so one operator may be able to read a value under it. Put '%s' "
                      "under another prefix, or accept that with --policy %s",
                      p->name, plan->secret.name, p->name);
    return choose_members(r, &c, plan, err);
}

static void make_outline(struct put_plan *plan)
{
    struct envelope *e = &plan->outline;
    WORDS_COPY(e->secret_name, plan->secret.name);
    WORDS_COPY(e->policy_name, plan->policy->name);

    e->sharings = alloc_zeroed(plan->stage_count, sizeof(*e->sharings));
    for (const struct seal_stage *s = plan->stages; s < plan->stages + plan->stage_count; s++)
        if (envelope_sharing(e, s->template) == NULL)
            WORDS_COPY(e->sharings[e->sharing_count++].template, s->template);
}

void put_plan_ask_early(struct remote *r, const char *name)
{
    struct named n;
    if (named_own(r, name, &n, &(struct err){0}) != 0)
        return;
    change_pending_ask_early(r);
    remote_early_ask(r, &status_get, MESSAGE_STATUS, r->count);
    remote_secret_ask_early(r, n.owner, n.id);
}

int put_plan_make(struct remote *r, const char *name, const struct put_choices *choices, struct put_plan *plan,
                  struct err *err)
{
    struct named *n = &plan->secret;
    put_plan_done(plan);
    TRY(named_own(r, name, n, err));
    TRY(put_plan_check_name(r, n, err));

    int rc = shelf_fresh(r->shelf, now_ms(), err);
    if (rc != 0)
        return err_wrap(err, rc, "no secret can be opened now");

    plan->roster = document_ref(shelf_roster(r->shelf));
    plan->status = document_ref(shelf_status(r->shelf));
    TRY(probe_nodes(r, plan, err));
    if (!choices->is_for_new_secrets)
        TRY(remote_secret_get_latest(r, n->owner, n->id, &plan->held, NULL, err));
    TRY(decide(r, *choices, plan, err));
    make_outline(plan);
    return 0;
}

void put_plan_done(struct put_plan *plan)
{
    document_unref(plan->policy);
    document_unref(plan->roster);
    document_unref(plan->status);
    free(plan->outline.sharings);
    free(plan->is_up);
    free(plan->has_failed_token);
    free(plan->is_leaving);
    free(plan->is_leaving_now);
    remote_secret_done(&plan->held);
    change_pending_done(&plan->pending);
    memset(plan, 0, sizeof(*plan));
}
