/* walk_history_outcomes: groups events by walk id, determines each walk's outcome, and applies the filter. */
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/walk/link.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

const char *walk_history_node(const struct walk_history *c, const struct log_event *e)
{
    return c->coverage.logs[e->node].name;
}

bool walk_history_is_document(const struct walk_record *p)
{
    return p->events[0]->type == ENTRY_DOCUMENT;
}

/* Nodes store an input with every grant for a token key. If there is none, only the envelope shows what the use was. */
const char *walk_history_use_name(const struct walk_record *p)
{
    if (p->has_input)
        return p->input.use != KEY_USE_NONE ? context_use_name(p->input.use) : "open";

    const bool is_never_granted = p->outcome == OUTCOME_REFUSED && !p->has_details;
    if (is_never_granted && p->denied_envelope != NULL) {
        const enum key_use use = p->denied_envelope->envelope.key.use;
        return use != KEY_USE_NONE ? context_use_name(use) : "open";
    }

    bool has_no_key = p->envelope != NULL && p->envelope->envelope.key.use == KEY_USE_NONE;
    return has_no_key && !p->has_false_input ? "open" : NULL;
}

/* ---- grouping */

static int by_time(const struct log_event *x, const struct log_event *y)
{
    if (x->time_ms != y->time_ms)
        return x->time_ms < y->time_ms ? -1 : 1;
    if (x->node != y->node)
        return x->node < y->node ? -1 : 1;
    return x->index < y->index ? -1 : x->index > y->index;
}

static int by_walk(const void *a, const void *b)
{
    const struct log_event *x = *(struct log_event *const *)a, *y = *(struct log_event *const *)b;
    int order = x->has_walk != y->has_walk ? x->has_walk - y->has_walk : memcmp(x->walk_id, y->walk_id, WALK_ID_LEN);
    if (order == 0)
        order = (x->type == ENTRY_DOCUMENT) - (y->type == ENTRY_DOCUMENT);
    if (order == 0 && x->type == ENTRY_DOCUMENT)
        order = memcmp(x->link_hash, y->link_hash, HASH_LEN);
    return order != 0 ? order : by_time(x, y);
}

/* A node could log a hash that only begins like that of a document. */
static bool is_same_walk(const struct log_event *x, const struct log_event *y)
{
    if (x->type == ENTRY_DOCUMENT || y->type == ENTRY_DOCUMENT)
        return x->type == y->type && hash_equal(x->link_hash, y->link_hash);
    return x->has_walk && y->has_walk && memcmp(x->walk_id, y->walk_id, WALK_ID_LEN) == 0;
}

int walk_history_newest_first(const void *a, const void *b)
{
    const struct walk_record *x = a, *y = b;
    return by_time(y->events[0], x->events[0]);
}

static bool is_beside(const struct log_event *x, const struct log_event *y)
{
    return x->has_walk && y->has_walk && context_is_same_walk(x->walk_id, y->walk_id);
}

struct event_range {
    struct log_event *const *first, *const *end;
};

/* A node releases all secrets of a walk or none, and later stages verify only its first entry. So a grant for any of
 * them counts, and a node cannot hide a release by omitting entries. Their events are neighbours in c->by_walk. */
static struct event_range with_other_secrets(const struct walk_history *c, const struct walk_record *p)
{
    struct event_range r = {p->events, p->events + p->event_count};
    const size_t most = (size_t)CHAIN_ENVELOPES_MAX * LINK_COUNT_MAX;
    for (size_t i = 0; i < most && r.first > c->by_walk && is_beside(r.first[-1], p->events[0]); i++)
        r.first--;
    for (size_t i = 0; i < most && r.end < c->by_walk + c->event_count && is_beside(*r.end, p->events[0]); i++)
        r.end++;
    return r;
}

static bool has_entry_in(const struct walk_record *p, size_t node)
{
    for (size_t i = 0; i < p->event_count; i++)
        if (p->events[i]->node == node)
            return true;
    return false;
}

static void count_event(const struct walk_history_filter *f, struct walk_record *p, const struct log_event *e)
{
    p->last_ms = max_u64(p->last_ms, e->time_ms);
    p->is_in_period |= walk_history_is_in_period(f, e->time_ms);
    if (e->type == ENTRY_DENY) {
        p->is_denied = true;
        p->denial_code = (p->denial != NULL ? p->denial : e)->code;
    } else
        p->ended_ms = max_u64(p->ended_ms, e->time_ms);
}

static void find_times(const struct walk_history *c, struct walk_record *p)
{
    count_event(&c->filter, p, p->events[0]);
    for (size_t i = 1; walk_history_is_document(p) && c->rules.are_wanted && i < p->event_count; i++)
        count_event(&c->filter, p, p->events[i]); /* one node must not decide when the rules have changed */
    if (walk_history_is_document(p))
        return;

    for (struct event_range r = with_other_secrets(c, p); r.first < r.end; r.first++) {
        const struct log_event *e = *r.first;
        if (e->walk_record == p || e->type == ENTRY_DENY || (e->type == ENTRY_GRANT && !has_entry_in(p, e->node)))
            count_event(&c->filter, p, e);
    }
}

void walk_history_group(struct walk_history *c)
{
    struct log_event **sorted = c->by_walk;
    for (size_t i = 0; i < c->event_count; i++)
        sorted[i] = &c->events[i];
    qsort((void *)sorted, c->event_count, sizeof(struct log_event *), by_walk);

    c->found_count = 0;
    for (size_t i = 0; i < c->event_count; i++) {
        if (i == 0 || !is_same_walk(sorted[i - 1], sorted[i]))
            c->found[c->found_count++] = (struct walk_record){.events = &sorted[i]};
        struct walk_record *p = &c->found[c->found_count - 1];
        p->event_count++;
        if (sorted[i]->type == ENTRY_DENY)
            p->denial = sorted[i];
    }

    qsort(c->found, c->found_count, sizeof(*c->found), walk_history_newest_first);
    for (struct walk_record *p = c->found; p < c->found + c->found_count; p++)
        for (size_t i = 0; i < p->event_count; i++)
            p->events[i]->walk_record = p;
    for (size_t i = 0; i < c->found_count; i++)
        find_times(c, &c->found[i]);
}

/* ---- outcomes */

static bool has_granted(const struct walk_history *c, const struct walk_record *p, const char *node)
{
    for (struct event_range r = with_other_secrets(c, p); r.first < r.end; r.first++)
        if ((*r.first)->type == ENTRY_GRANT && str_equal(walk_history_node(c, *r.first), node))
            return true;
    return false;
}

/* A walk cannot outlast its chain. */
uint64_t walk_history_longest_ms(const struct walk_record *p)
{
    const struct document *policy = p->events[0]->policy;
    return (policy != NULL ? policy->policy.chain_lifetime_ms : DAY_MS) + CLOCK_SKEW_MS;
}

/* Could an entry of this walk, up to before_ms older than the known ones, be among those that are missing from this
 * log? A removed node is assumed to have served for one more day. A restore ends all walks, so it cuts none in two. */
static bool may_hide(const struct walk_history *c, const struct covered_log *log, const struct walk_record *p,
                     uint64_t before_ms)
{
    const uint64_t began_ms = p->events[0]->time_ms;
    if (log == NULL)
        return true;
    if (!log->is_read)
        return began_ms < log->left_ms || began_ms - log->left_ms < DAY_MS;

    const struct log_source *s = &c->source[log - c->coverage.logs];
    return s->is_pruned && !s->is_restored && began_ms <= s->first_ms + before_ms;
}

/* Returns true if every stage has enough grants. They are counted from the last stage back, because a missing entry
 * can be older than the known ones only if a later stage has granted. */
static bool has_passed(const struct walk_history *c, const struct walk_record *p, const struct envelope_sharing *s,
                       bool counts_missing)
{
    uint64_t before_ms = CLOCK_SKEW_MS;
    for (size_t i = s->stage_count; i-- > 0;) {
        const struct envelope_stage *stage = &s->stages[i];
        unsigned granted = 0, missing = 0;
        for (const struct envelope_member *m = stage->members; m < stage->members + stage->count; m++) {
            if (has_granted(c, p, m->node))
                granted++;
            else if (counts_missing)
                missing += may_hide(c, coverage_find(&c->coverage, bytes_str(m->node)), p, before_ms);
        }

        if (granted + missing < stage->need)
            return false;
        if (granted > 0)
            before_ms = walk_history_longest_ms(p);
    }
    return true;
}

static bool has_enough(const struct walk_history *c, const struct walk_record *p, const struct envelope *e,
                       bool counts_missing)
{
    for (size_t i = 0; i < e->sharing_count; i++)
        if (has_passed(c, p, &e->sharings[i], counts_missing))
            return true;
    return false;
}

/* For a walk whose envelope is unknown: does it have fewer grants than the policy's smallest template needs? */
bool walk_history_lacks_grants(const struct walk_history *c, const struct walk_record *p, bool counts_missing)
{
    const struct document *policy = p->events[0]->policy;
    size_t count = 0;
    for (size_t i = 0; counts_missing && i < c->coverage.count; i++)
        count += may_hide(c, &c->coverage.logs[i], p, walk_history_longest_ms(p)) && !has_entry_in(p, i);
    for (size_t i = 0; i < p->event_count; i++)
        count += p->events[i]->type == ENTRY_GRANT;

    return policy != NULL && count < walk_end_fewest_grants(&policy->policy, 0);
}

struct generations {
    const struct walk_history *walks;
    const struct walk_record *walk_record;
    bool has_enough;
};

static void try_generation(void *arg, struct document *d)
{
    struct generations *g = arg;
    const struct envelope *newest = &g->walk_record->envelope->envelope;
    if (d->type == DOCUMENT_ENVELOPE && memcmp(d->envelope.id, newest->id, sizeof(newest->id)) == 0 &&
        memcmp(d->envelope.owner, newest->owner, sizeof(newest->owner)) == 0)
        g->has_enough = g->has_enough || has_enough(g->walks, g->walk_record, &d->envelope, false);
}

/* A workload may open an older generation until it is withdrawn. */
static bool has_enough_for_any(const struct walk_history *c, const struct walk_record *p)
{
    struct generations g = {c, p, has_enough(c, p, &p->envelope->envelope, false)};
    if (!g.has_enough && p->envelope->envelope.generation > 1)
        shelf_each(c->shelf->shelf, try_generation, &g);
    return g.has_enough;
}

/* Other generations may have other members and fewer stages, and a workload can ask for one by its number. */
static bool may_be_newest(const struct walk_history *c, const struct walk_record *p)
{
    const struct envelope *e = &p->envelope->envelope;
    const struct document *policy = p->events[0]->policy;
    if ((p->version != 0 && p->version != e->generation) ||
        (policy != NULL && !str_equal(policy->name, e->policy_name)))
        return false;

    for (size_t i = 0; i < p->event_count; i++)
        if (p->events[i]->type == ENTRY_GRANT && !envelope_has_member(e, walk_history_node(c, p->events[i])))
            return false;
    return e->generation == 1 || p->envelope->issued_ms <= p->events[0]->time_ms;
}

static bool knows_stages(const struct walk_history *c, const struct walk_record *p)
{
    return p->envelope != NULL && may_be_newest(c, p);
}

/* Members are asked for approvals together, so one may log that the request has expired long after another has granted.
 * Without the envelope's stages, an approval is the only sign of that. */
static bool has_last_stage_granted(const struct walk_history *c, const struct walk_record *p)
{
    for (size_t i = 0; p->envelope != NULL && i < p->envelope->envelope.sharing_count; i++) {
        const struct envelope_sharing *s = &p->envelope->envelope.sharings[i];
        const struct envelope_sharing last = {.stages = s->stages + s->stage_count - 1, .stage_count = 1};
        if (has_passed(c, p, &last, false))
            return true;
    }

    for (const struct walk_approver *a = p->approvers; a != NULL; a = a->next)
        if (a->is_in_grant)
            return !knows_stages(c, p);
    return false;
}

static struct walk_end end_of(const struct walk_history *c, const struct walk_record *p)
{
    const bool has_stages = knows_stages(c, p);
    struct walk_facts facts = {.has_passed_stages = has_stages && has_enough_for_any(c, p), .is_denied = p->is_denied};
    if (facts.has_passed_stages)
        return walk_end_of(facts);

    facts.has_enough_grants = !has_stages && !walk_history_lacks_grants(c, p, false);
    facts.may_lack_grants =
        has_stages ? has_enough(c, p, &p->envelope->envelope, true) : !walk_history_lacks_grants(c, p, true);
    facts.denial_may_stand = p->events[p->event_count - 1]->type == ENTRY_DENY && !has_last_stage_granted(c, p);
    return walk_end_of(facts);
}

/* ---- the filter */

bool walk_history_may_be_late_copy(const struct walk_history *c, const struct walk_record *p)
{
    size_t log_count = 0;
    for (size_t i = 0; i < c->coverage.keyed_count; i++)
        log_count += c->coverage.logs[i].left_ms == UINT64_MAX;

    const bool are_few = 2 * p->event_count <= log_count;
    for (const struct rule_statement *s = p->rule_statements; s != NULL; s = s->next)
        if (row_finder_is_rule(s->says.type))
            return are_few || p->events[0]->follows_start; /* several nodes may have joined together */
    return p->action != NULL && are_few;
}

uint64_t walk_history_needed_lead_ms(const struct walk_history *c, const struct walk_record *p)
{
    const struct log_event *first = p->events[0];
    if (walk_history_is_document(p))
        return walk_history_may_be_late_copy(c, p) ? DAY_MS : 0;

    const bool may_follow_grant = first->code == err_wire(ERR_APPROVALS) || first->code == err_wire(ERR_REFUSED);
    if (!first->has_walk || (!first->has_policy && !may_follow_grant))
        return 0;

    const struct walk_end end = end_of(c, p);
    if (end.outcome == OUTCOME_GRANTED && end.is_certain)
        return 0;

    const uint64_t longest_ms = walk_history_longest_ms(p);
    if (first->time_ms + longest_ms - WALK_TRAIL_MS > c->filter.until_ms)
        return longest_ms;
    return longest_ms - min_u64(p->last_ms - c->filter.since_ms, longest_ms);
}

static bool matches_use(const struct walk_history_filter *f, const struct walk_record *p)
{
    if (f->matches_input != NULL)
        return p->input.use != KEY_USE_NONE && f->matches_input(f->arg, p);
    return walk_history_matches(f->use, walk_history_use_name(p));
}

bool walk_history_may_pass(const struct walk_history *c, const struct walk_record *p)
{
    const struct walk_history_filter *f = &c->filter;
    bool has_node = false;
    for (size_t i = 0; i < p->event_count; i++)
        has_node = has_node || walk_history_matches(f->node, walk_history_node(c, p->events[i]));

    if (f->has_only_changes && !walk_history_is_document(p))
        return false;

    enum outcome impossible = p->is_denied ? OUTCOME_UNFINISHED : OUTCOME_REFUSED;
    return has_node && p->is_in_period && f->outcome != impossible;
}

/* No node has shown its details or its explanation, which a restored or removed node has lost. */
static bool is_nameless_denial(const struct walk_record *p)
{
    const bool has_names = p->has_salt || p->version != 0 || p->device != NULL;
    return p->outcome == OUTCOME_REFUSED && !has_names && p->message == NULL;
}

bool walk_history_classify(struct walk_history *c, struct walk_record *p)
{
    const struct walk_history_filter *f = &c->filter;
    const struct document *policy = p->events[0]->policy;

    if (p->operation == NULL && policy != NULL && policy->policy.operation_count == 1)
        p->operation = policy->policy.operations[0];

    const struct walk_end end = end_of(c, p);
    p->outcome = end.outcome;
    if (p->outcome != OUTCOME_GRANTED)
        p->ended_ms = p->ending_ms != 0 ? max_u64(p->ended_ms, p->ending_ms) : p->last_ms;
    p->lacks_entries = p->outcome == OUTCOME_GRANTED && !end.is_certain;

    /* These are counted regardless of the filter, because this may be the walk that the user is looking for. */
    c->stats.false_input_count += p->has_false_input;
    c->stats.false_details_count += p->has_false_details;
    if (!p->events[0]->has_walk && p->events[0]->code == err_wire(ERR_APPROVALS))
        c->stats.left_out_count += min_u64(p->events[0]->count, UINT32_MAX);

    if (!walk_history_matches_secret(f, p->secret)) {
        /* A salt shows whether it is the secret of one name, but not how another name begins. */
        const bool has_no_name = p->envelope != NULL && p->envelope->envelope.secret_name[0] == '\0';
        const bool is_decided = f->prefix != NULL ? p->is_hidden || has_no_name : p->has_salt;
        const bool is_unknown = p->secret == NULL && !is_decided;
        if (p->outcome == OUTCOME_GRANTED)
            c->stats.unknown_secret_count += is_unknown;
        else
            c->stats.unknown_attempt_count +=
                is_unknown && (p->events[0]->type == ENTRY_GRANT || is_nameless_denial(p));
        return false;
    }

    bool needs_caller = f->device != NULL || f->subject != NULL;
    c->stats.unknown_caller_count += needs_caller && p->outcome == OUTCOME_GRANTED && !p->has_salt;
    const bool lacks_use = f->use != NULL && p->outcome != OUTCOME_GRANTED && walk_history_use_name(p) == NULL;
    c->stats.unknown_attempt_count += lacks_use || (needs_caller && is_nameless_denial(p));

    bool needs_use = f->use != NULL || f->matches_input != NULL;
    if (needs_use && p->outcome == OUTCOME_GRANTED && walk_history_use_name(p) == NULL)
        c->stats.unknown_use_count += (p->device == NULL || walk_history_matches(f->device, p->device)) &&
                                      (p->operation == NULL || walk_history_matches(f->operation, p->operation));

    return walk_history_matches_workload(f->device, p) && walk_history_matches_subject(f->subject, p) &&
           walk_history_matches(f->operation, p->operation) && matches_use(f, p) &&
           (f->outcome == OUTCOME_COUNT || f->outcome == p->outcome);
}
