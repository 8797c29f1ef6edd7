/* inherited: follows each rule of the previous version back to the key that has chosen it. */
#include "orchestrator/admin/commands/secret/inherited.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/next_readers.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/secret/put_policy.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/terminal.h"
#include <string.h>
#include <unistd.h>

static const char *const options[PUT_RULES] = {"policy", "operation", "weakest"};

static const char *rule_of(const struct document *d, enum put_rule rule)
{
    const struct envelope *e = &d->envelope;
    const char *const rules[PUT_RULES] = {e->policy_name, e->operation, e->sharings[0].template};
    return rules[rule];
}

/* The name of an operation or a template has a meaning only within its policy. */
static bool has_same_rule(const struct document *a, const struct document *b, enum put_rule rule)
{
    return str_equal(a->envelope.policy_name, b->envelope.policy_name) && str_equal(rule_of(a, rule), rule_of(b, rule));
}

static bool is_own(const struct remote *r, const struct document *d)
{
    return memcmp(team_signature_of(d).key, r->key->signer.public, ED25519_PUBLIC_LEN) == 0;
}

/* ---- who has chosen */

/* Returns false for a reseal or a renewal. */
static bool is_put(const struct remote_secret *all, size_t index)
{
    const struct document *d = all->envelopes[index];
    return d->envelope.origin == d->version &&
           (index + 1 == all->count || all->envelopes[index + 1]->version != d->version);
}

/* Nodes delete only what a record has closed, and the oldest versions first. */
static bool may_lack_versions(const struct remote_secret *all)
{
    const struct document *oldest = all->envelopes[all->count - 1];
    const bool has_closed = all->state.bounds.withdrawn_below > 1 || all->state.bounds.removed_below > 1;
    return oldest->envelope.origin != oldest->version ||
           (has_closed && !secret_state_is_closed(&all->state, secret_version_of(oldest)));
}

struct choice {
    const struct document *by; /* the put or the rollback that made it, or NULL if that is unknown */
    bool is_known_to_caller;   /* the caller has made it, or has put the name since */
    bool is_only_writers;
};

static struct choice find_choice(const struct remote *r, const struct remote_secret *all,
                                 const struct document *previous, enum put_rule rule)
{
    struct choice c = {.by = NULL};
    bool is_holders = false, is_before_choice = false, is_rolled_back = false;
    for (size_t i = 0; i < all->count; i++) {
        const struct document *d = all->envelopes[i];
        if (!is_put(all, i))
            continue;

        const bool is_same = has_same_rule(d, previous, rule), is_later = d->version > previous->envelope.origin;
        is_holders |= is_same && d->signed_by.role != TEAM_WRITER;
        is_rolled_back |= !is_same && is_later;
        is_before_choice |= !is_same && !is_later;
        if (!is_later && !is_before_choice) {
            c.by = d;
            c.is_known_to_caller |= is_own(r, d);
        }
    }

    if (!is_before_choice && may_lack_versions(all))
        c.by = NULL;
    c.is_only_writers = c.by != NULL && !is_holders;

    const bool is_others_rollback = is_rolled_back && all->record != NULL && !is_own(r, all->record);
    if (is_others_rollback && !c.is_only_writers)
        return (struct choice){.by = NULL}; /* the record's signer may only have signed it after the rollback */
    return c;
}

/* ---- telling the user */

static struct description describe_readers(const struct remote *r, const struct put_plan *plan)
{
    return next_readers_describe(r->shelf, &plan->outline);
}

static void warn(const struct remote *r, const struct put_plan *plan, const char *choices,
                 struct inherited_notice *notice)
{
    uint8_t hash[HASH_LEN];
    const struct description warning =
        printed_text("%s keeps %s. It can be opened by %s. To choose the rules yourself, give them on the command line",
                     plan->secret.name, choices, describe_readers(r, plan).text);
    sha256(bytes_str(warning.text), hash);
    if (hash_equal(hash, notice->hash))
        return;

    memcpy(notice->hash, hash, HASH_LEN);
    notice->needs_answer = true;
    warnings_add("%s", warning.text);
}

bool inherited_warn_of_policy(const struct remote *r, const struct put_plan *plan, const struct put_choices *c)
{
    const char *fitted = put_policy_successor(r, &plan->secret, plan->policy->name);
    if (c->token_key == NULL && fitted != NULL)
        warnings_add(
            "%s stays under the old policy %s, which is weaker than policy %s. An owner's put without --policy "
            "moves it there",
            plan->secret.name, plan->policy->name, fitted);

    const char *other = put_policy_other_prefix(r, &plan->secret, plan->policy, c->policy == NULL);
    if (other != NULL)
        warnings_add("policy %s belongs to the names %s*, so %s can be opened by %s, and by every workload that is "
                     "added for those names",
                     plan->policy->name, other, plan->secret.name, describe_readers(r, plan).text);
    return other != NULL && put_plan_is_move(plan);
}

/* A pipeline that replaces its own value needs no other version. */
static bool needs_history(const struct remote *r, const struct put_plan *plan)
{
    const struct remote_secret *held = &plan->held;
    if (memchr(plan->inherits, true, sizeof(plan->inherits)) == NULL)
        return false;

    /* The list has a second entry if this is a renewal, and the highest origin comes first. */
    const struct remote_envelope *first = held->list.at;
    const bool is_renewed = held->list.count > 1 && first[1].generation == first->generation;
    const bool is_newest_put = hash_equal(first->hash, held->latest->hash) && first->origin == first->generation;
    if (is_newest_put && !is_renewed && is_own(r, held->latest))
        return false;

    const struct root *root = &shelf_root(r->shelf)->root;
    for (size_t i = 0; i < root->team_line_count; i++)
        if (team_line_covers(&root->team_lines[i], plan->secret.owner, plan->secret.name))
            return true;
    return false;
}

static bool can_ask(void)
{
    return terminal_has_input() && isatty(STDERR_FILENO) == 1;
}

int inherited_check(struct remote *r, const struct put_plan *plan, struct inherited_notice *notice, struct err *err)
{
    const struct named *n = &plan->secret;
    if (!needs_history(r, plan))
        return 0;

    CLEANUP(remote_secret_done) struct remote_secret all = {.count = 0};
    TRY(remote_secret_get(r, n->owner, n->id, &all, NULL, err));
    if (all.count == 0)
        return err_set(err, ERR_UNAVAILABLE, "the nodes no longer have the versions of '%s'; try again", n->name);

    struct description refused = {{0}}, foreign = {{0}};
    for (enum put_rule rule = 0; rule < PUT_RULES; rule++) {
        const struct choice c = find_choice(r, &all, plan->held.latest, rule);
        if (!plan->inherits[rule] || c.is_known_to_caller)
            continue;

        /* A writer has no choice but the current rules, and a move to the fitted policy may be a reseal. */
        const bool needs_consent = plan->is_unusual[rule] && !put_plan_is_move(plan) && !can_ask();
        const bool is_refused =
            (c.is_only_writers || needs_consent) && n->by.role != TEAM_WRITER && !mutant("WRITERS_CHOICE");
        description_add(is_refused ? &refused : &foreign, " and ", "--%s %s (chosen by %s)", options[rule],
                        rule_of(plan->held.latest, rule),
                        c.by != NULL ? c.by->envelope.repairs.signer : "an unknown key");
    }

    if (refused.text[0] != '\0')
        return err_set(err, ERR_USAGE,
                       "'%s' has %s. Your value does not inherit that unasked, so give your own choice on the command "
                       "line. With these rules, it can be opened by %s",
                       n->name, refused.text, describe_readers(r, plan).text);
    if (foreign.text[0] != '\0')
        warn(r, plan, foreign.text, notice);
    return 0;
}

int inherited_confirm(bool *needs_answer, struct err *err)
{
    const bool asks = *needs_answer && can_ask();
    *needs_answer = false;
    if (!asks)
        return 0;

    warnings_flush();
    if (!terminal_declines("Keep these rules? [y/N] "))
        return 0;
    return err_set(err, ERR_USAGE,
                   "you have not accepted the inherited rules; choose with --policy, --operation or --weakest");
}
