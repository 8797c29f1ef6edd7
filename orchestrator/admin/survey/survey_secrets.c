/* survey_secrets: fetches the envelopes, and evaluates their stages against the nodes that serve. */
#include "orchestrator/admin/survey/survey_secrets.h"
#include "common/admission/holders.h"
#include "common/admission/key_ids.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/envelope_layout.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/versions/versions.h"
#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define REMOVED_NAMES_MAX 200u /* characters, so that the command fits into a finding */

/* ---- one stage */

const struct policy_stage *survey_secrets_rules(const struct survey_secret *secret, size_t index)
{
    const struct policy_template *t =
        secret->policy != NULL ? policy_template(&secret->policy->policy, secret->sharing->template) : NULL;
    return t != NULL && index < t->stage_count ? &t->stages[index] : NULL;
}

enum survey_key survey_secrets_key(const struct survey_node *n, const struct document *envelope)
{
    if (n->health == NULL || !key_ids_is_due(envelope, n->entry->name))
        return SURVEY_KEY_NO_FAULT;
    if (n->health->health.lists_signing_keys == 0)
        return SURVEY_KEY_UNKNOWN;
    return key_ids_include(n->health->health.signing_keys, envelope) ? SURVEY_KEY_NO_FAULT : SURVEY_KEY_MISSING;
}

static const char *fault_of(const struct survey *s, const struct policy_stage *rules, const struct envelope_member *m)
{
    const struct survey_node *n = survey_nodes_find(s, m->node);
    if (n == NULL)
        return "removed";

    const struct impact_node *impact = &s->impact[n - s->nodes];
    if (!impact->serves)
        return survey_nodes_state_name(n->state);

    const struct roster_node *entry = NULL;
    if (rules != NULL && rules_node(rules, m, s->roster, &entry, NULL) != 0)
        return "not admitted";
    return rules != NULL && impact->have < impact_need(impact, rules->audit) ? "lacks mirrors" : NULL;
}

/* Returns why the member at this position lets nobody pass, or NULL. */
static const struct msg_closure *closure_at(const struct survey *s, const struct survey_secret *secret, size_t index,
                                            size_t position)
{
    const struct survey_node *n = survey_nodes_find(s, secret->sharing->stages[index].members[position].node);
    const struct msg_closure *c = closure_of_stage(survey_nodes_closures(n), secret->envelope->envelope.policy_name,
                                                   secret->sharing->template, index + 1);
    return c != NULL && c->awaits_enrolment == 0 ? c : NULL;
}

static struct tolerance_question question_of(const struct survey *s, const struct survey_secret *secret,
                                             const uint16_t *excluded)
{
    return (struct tolerance_question){
        {s->roster, s->status, s->impact}, secret->policy, secret->envelope, .excluded = excluded};
}

/* Adds the stage's faulty members to `excluded`. */
static struct survey_stage examine_stage(const struct survey *s, const struct survey_secret *secret, size_t index,
                                         uint16_t excluded[STAGES_ALL_MAX])
{
    const struct envelope_stage *stage = &secret->sharing->stages[index];
    const struct policy_stage *rules = survey_secrets_rules(secret, index);
    struct survey_stage result = {.serving_count = 0};
    const bool is_last = index + 1 == secret->sharing->stage_count;
    const char *keyless = NULL;
    for (size_t i = 0; i < stage->count; i++) {
        result.fault[i] = fault_of(s, rules, &stage->members[i]);
        const struct msg_closure *closure = result.fault[i] == NULL ? closure_at(s, secret, index, i) : NULL;
        if (closure != NULL) {
            result.fault[i] = "admits nobody";
            result.closure = closure;
        }

        const struct survey_node *n = survey_nodes_find(s, stage->members[i].node);
        if (is_last && result.fault[i] == NULL && survey_secrets_key(n, secret->envelope) == SURVEY_KEY_MISSING) {
            result.fault[i] = "lacks the key";
            keyless = n->entry->name;
        }

        result.down_count += n == NULL || n->state == SURVEY_UNREACHABLE;
        result.serving_count += result.fault[i] == NULL;
        excluded[stage - secret->envelope->envelope.stages] |= (uint16_t)((result.fault[i] != NULL) << i);
    }

    const struct tolerance_question q = question_of(s, secret, excluded);
    const struct tolerance spare = tolerance_of_stage(&q, secret->sharing, index);
    result.margin = spare.margin;
    result.is_limited_by_mirrors = spare.is_limited_by_mirrors;
    if (keyless != NULL && result.margin < 0)
        (void)snprintf(result.why, sizeof(result.why), "the HSM of %s lacks the key", keyless);
    else
        WORDS_COPY(result.why, spare.why);
    return result;
}

struct survey_stage survey_secrets_stage(const struct survey *s, const struct survey_secret *secret, size_t index)
{
    return examine_stage(s, secret, index, (uint16_t[STAGES_ALL_MAX]){0});
}

/* ---- one secret */

static void evaluate_sharing(const struct survey *s, struct survey_secret *secret)
{
    secret->margin = INT_MAX;
    secret->lost_count = 0;
    secret->has_spares_but_for_key = false;
    int down_count = 0;
    uint16_t excluded[STAGES_ALL_MAX] = {0};
    for (size_t i = 0; i < secret->sharing->stage_count; i++) {
        const struct envelope_stage *stage = &secret->sharing->stages[i];
        struct survey_stage state = examine_stage(s, secret, i, excluded);
        secret->lost_count += stage->count - (size_t)state.serving_count;

        /* Members refuse if their mirrors are down, so among closed stages, the one with those nodes is the cause. */
        const bool is_cause = state.margin < 0 && state.margin == secret->margin && state.down_count > down_count;
        if (state.margin >= secret->margin && !is_cause)
            continue;
        down_count = state.down_count;

        const bool holds_key =
            secret->envelope->envelope.key.use != KEY_USE_NONE && i + 1 == secret->sharing->stage_count;
        secret->has_spares_but_for_key = holds_key && stage->count == 1 && state.margin == 0;
        secret->margin = state.margin;
        if (state.margin < 0 && state.closure != NULL)
            (void)snprintf(secret->why, sizeof(secret->why), "nobody can pass %.200s: %.*s",
                           policy_label_on(s->remote->shelf, secret->envelope->envelope.policy_name).text,
                           (int)state.closure->cause.len,
                           state.closure->cause.len > 0 ? (const char *)state.closure->cause.p : "");
        else
            WORDS_COPY(secret->why, state.why);
    }

    const struct tolerance_question q = question_of(s, secret, excluded);
    struct tolerance whole = {secret->margin, .why = "a stage"};
    tolerance_add_between_stages(&whole, &q, secret->sharing);
    if (whole.margin < secret->margin) {
        secret->margin = whole.margin;
        WORDS_COPY(secret->why, whole.why);
    }
}

struct gone {
    const struct policy *policy;
    struct description names;
    bool has_pattern;
};

static void note_gone(void *gone, const struct requester *who, enum admitted)
{
    struct gone *g = gone;
    description_add(&g->names, " ", "%s", who->device->id);
    g->has_pattern |= !access_workloads_is_listed(g->policy, who->device->id);
}

/* The nodes cannot tell a workload that was removed for good from one that is revoked until it is trusted again. So the
 * outage lasts until the policy no longer lists it. */
static int explain_revoked(const struct survey *s, const struct survey_secret *secret, struct err *err)
{
    struct gone g = {.policy = &secret->policy->policy};
    const struct admission_question text = {g.policy, &secret->envelope->envelope, .assumes_conditions = true};
    const bool is_complete = readers_each_workload(&text, shelf_inventory(s->remote->shelf), note_gone, &g);

    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open(&policies, s->remote->shelf);
    const struct description target = prefix_policies_target(&policies, secret->policy);

    struct description advice =
        printed_text("add one with `enfilade add --workloads NAME --for %s`, or lift a revocation", target.text);
    if (is_complete && !g.has_pattern && strlen(g.names.text) <= REMOVED_NAMES_MAX)
        description_add(&advice, ". ", "If nobody is meant to read there, run `enfilade remove %s --for %s`",
                        g.names.text, target.text);
    if (readers_exception(&text)[0] != '\0')
        description_add(&advice, ". ", "%s", readers_exception(&text));
    return err_set(err, ERR_REVOKED, "nobody can pass %s: every workload that it admits is revoked; %s",
                   policy_label(&policies, secret->policy->name).text, advice.text);
}

static int check_readers(const struct survey *s, struct survey_secret *secret, struct readers_search *search,
                         struct err *err)
{
    const struct admission_question q = {&secret->policy->policy, &secret->envelope->envelope,
                                         .root = shelf_root(s->remote->shelf), .status = s->status};
    const int rc = readers_check(&q, search, err);
    secret->is_unadmitted = rc == ERR_NOT_FOUND;
    if (rc == ERR_REVOKED && !access_subjects_are_divided(q.policy))
        return explain_revoked(s, secret, err);

    /* A stage that the nodes report as closed has its cause already. */
    if (rc == 0 || rc == ERR_NOT_FOUND || secret->margin < 0)
        return 0;
    if (access_subjects_are_divided(q.policy))
        return rc;
    return err_wrap(err, rc, "nobody can pass %s", policy_label_on(s->remote->shelf, q.policy->name).text);
}

static int check_documents(const struct survey *s, struct survey_secret *secret, struct readers_search *search,
                           struct err *err)
{
    const char *policy = secret->envelope->envelope.policy_name;
    TRY(shelf_fresh(s->remote->shelf, s->now_ms, err));
    TRY(rules_not_halted(s->status, policy, err));

    if (secret->policy == NULL)
        return err_set(err, ERR_POLICY, "its policy %s is not active", policy);
    if (secret->policy->expires_ms <= s->now_ms)
        return err_set(err, ERR_EXPIRED, "its policy %s has expired", policy);
    if (secret->has_expired)
        return err_set(err, ERR_EXPIRED, "its envelope has expired");
    if (secret->envelope->expires_ms <= s->now_ms)
        return err_set(err, ERR_EXPIRED,
                       "its version has expired after 3,650 days, which was the default of an earlier release, and its "
                       "owner must run `enfilade renew --keep-dates`");
    TRY(check_readers(s, secret, search, err));
    if (secret->margin < 0) /* its stages have already given a cause */
        return 0;

    /* This checks the owner's signature, and the rules on which nodes may serve together. */
    TRY(impact_opens(&(struct impact_state){s->roster, s->status, s->impact}, secret->policy, secret->envelope, err));
    return shelf_team_check_release(s->remote->shelf, secret->policy, secret->envelope, err);
}

static void evaluate_copies(struct survey_secret *secret)
{
    const unsigned count = secret->copy_count;
    if (!secret->is_large || (count > 0 && (int)count > secret->margin))
        return;

    if (count == 0) {
        if (secret->margin >= 0)
            secret->margin = -1;
        WORDS_COPY(secret->why, "no reachable node has a copy of its large value");
        return;
    }
    secret->margin = (int)count - 1;
    (void)snprintf(secret->why, sizeof(secret->why), "its large value has %u cop%s", count, count == 1 ? "y" : "ies");
}

static void evaluate(const struct survey *s, struct survey_secret *secret, struct readers_search *search)
{
    const struct envelope *e = &secret->envelope->envelope;
    secret->policy = shelf_policy_in_force(s->remote->shelf, bytes_str(e->policy_name));
    for (size_t i = 0; i < e->sharing_count; i++) { /* one usable template is enough */
        struct survey_secret other = *secret;
        other.sharing = &e->sharings[i];
        evaluate_sharing(s, &other);
        if (i == 0 || other.margin > secret->margin)
            *secret = other;
    }

    struct err why = {0};
    secret->has_expired = secret->envelope->expires_ms <= s->now_ms && !lifetime_is_old_default(secret->envelope);
    if (check_documents(s, secret, search, &why) == 0)
        return;

    if (secret->margin >= 0)
        secret->margin = -1;
    WORDS_COPY(secret->why, why.text);
}

void survey_secrets_examine(struct survey *s, struct survey_secret *secret)
{
    if (!s->is_brief)
        survey_payloads_count(s, secret);

    CLEANUP(readers_search_done) struct readers_search search = {.inventory = shelf_inventory(s->remote->shelf)};
    evaluate(s, secret, &search);
    evaluate_copies(secret);
}

static void set_names(const struct survey *s, struct survey_secret *secret)
{
    const struct envelope *e = &secret->envelope->envelope;
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    const struct note_key *owner = policy_owners_find(secret->policy, e->owner);
    if (owner == NULL)
        owner = policy_owners_find(shelf_find_hash(s->remote->shelf, DOCUMENT_POLICY, e->policy_hash), e->owner);
    for (size_t i = 0; i < root->owner_count; i++)
        if (memcmp(root->owners[i].key.public, e->owner, sizeof(e->owner)) == 0)
            owner = &root->owners[i].key;

    if (owner != NULL)
        WORDS_COPY(secret->owner, owner->name);
    else
        hex_encode(BYTES_OF(e->owner), secret->owner);

    const struct root_owner *prefix = root_owner_of(root, e->secret_name);
    if (root_owner_has_key(prefix, e->owner) && change_team_has_lines(root, e->owner, prefix->prefix))
        secret->team = prefix;

    if (e->secret_name[0] != '\0')
        WORDS_COPY(secret->name, e->secret_name);
    else
        (void)snprintf(secret->name, sizeof(secret->name), "%.64s (%.32s)", e->operation, secret->envelope->name);
}

bool survey_secrets_is_single_key(const struct survey_secret *secret)
{
    return secret->margin == 0 && secret->has_spares_but_for_key;
}

const struct survey_secret *survey_secrets_weakest(const struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        if (!survey_secrets_is_single_key(&s->secrets[i]) && !s->secrets[i].has_expired)
            return &s->secrets[i];
    return s->secrets;
}

struct description survey_secrets_owners(const struct survey *s, const struct survey_secret *secret)
{
    const struct root *root = &shelf_root(s->remote->shelf)->root;
    const struct note_key *owners[TEAM_MEMBERS_MAX];
    const size_t count = secret->team != NULL ? team_members(root, secret->team, TEAM_HOLDER, owners) : 0;

    struct description names = {""};
    for (size_t i = 0; i < count; i++)
        description_add(&names, i + 1 < count ? ", " : " and ", "%s", owners[i]->name);
    if (count == 0)
        description_add(&names, "", "%s", secret->owner);
    return names;
}

bool survey_secrets_is_at_risk(const struct survey_secret *secret)
{
    return (secret->margin <= 0 && !survey_secrets_is_single_key(secret)) || secret->lost_count > 0 ||
           secret->copy_count < secret->intended_copy_count || holders_have_unverified(&secret->envelope->envelope);
}

bool survey_secrets_is_closed(const struct survey_secret *secret)
{
    return secret->margin < 0 && !secret->has_expired;
}

bool survey_secrets_awaits_workload(const struct survey *s, const struct envelope *e)
{
    const struct msg_closure *found = NULL;
    for (size_t i = 0; i < s->node_count; i++) {
        const struct survey_node *n = &s->nodes[i];
        if (n->health == NULL || (n->entry->roles & NODE_HSM) == 0)
            continue;

        found = closure_of_envelope(survey_nodes_closures(n), e);
        if (found == NULL || found->awaits_enrolment == 0)
            return false;
    }
    return found != NULL;
}

struct description survey_secrets_advise_workload(const struct survey *s, const struct envelope *e)
{
    CLEANUP(prefix_policies_done) struct prefix_policies policies;
    prefix_policies_open(&policies, s->remote->shelf);
    const struct root_owner *o = root_owner_of(policies.root, e->secret_name);
    const struct document *own = o != NULL && o->prefix[0] != '\0' ? prefix_policies_own(&policies, o) : NULL;
    const bool is_own = own != NULL && str_equal(own->name, e->policy_name);

    return printed_text("`enfilade add --workloads NAME --for %s%s` adds one", is_own ? "" : "policy/",
                        is_own ? o->prefix : e->policy_name);
}

/* ---- all secrets */

/* Nodes that list different versions may hold two values under one number. */
static int add_secret(void *survey, const struct stored_version *v, struct err *)
{
    struct survey *s = survey;
    if (s->secrets == NULL)
        s->secrets = alloc_zeroed(v->total_count, sizeof(*s->secrets));
    for (size_t i = 0; i < HASH_LEN; i++)
        s->secrets_digest[i] ^= v->envelope->hash[i];

    const struct document *last = s->secret_count > 0 ? s->secrets[s->secret_count - 1].envelope : NULL;
    if (last != NULL && str_equal(last->name, v->envelope->name) &&
        memcmp(last->envelope.owner, v->envelope->envelope.owner, ED25519_PUBLIC_LEN) == 0)
        s->secrets[s->secret_count - 1].has_two_values = true;
    else
        s->secrets[s->secret_count++].envelope = document_ref(v->envelope);
    return 0;
}

/* A layout leaves out the dates, the token key itself, and whether a removed member's signature still counts. */
static bool is_like_its_layout(const struct survey *s, const struct document *d)
{
    return d->expires_ms > s->now_ms && d->envelope.key.use == KEY_USE_NONE &&
           shelf_team_check(s->remote->shelf, d, NULL) == 0;
}

/* Returns the position of the first secret with the same verdict. `layouts` is {DIGEST: POSITION}. */
static size_t find_group(const struct survey *s, size_t index, json_t *layouts)
{
    const struct document *d = s->secrets[index].envelope;
    uint8_t digest[HASH_LEN];
    if (!is_like_its_layout(s, d) || envelope_layout_digest(d, digest) != 0)
        return index;

    const struct value_text key = hex_text(BYTES_OF(digest));
    const json_t *first = json_object_get(layouts, key.text);
    if (first != NULL)
        return (size_t)json_integer_value(first);

    (void)json_object_set_new(layouts, key.text, json_integer((json_int_t)index));
    return index;
}

static void copy_verdict(const struct survey_secret *from, struct survey_secret *to)
{
    struct survey_secret copy = *from;
    copy.envelope = to->envelope;
    copy.sharing = to->envelope->envelope.sharings + (from->sharing - from->envelope->envelope.sharings);
    copy.has_two_values = to->has_two_values;
    *to = copy;
}

/* Each large value has its own copies, so those are counted after the verdicts were shared. */
static void examine_all(struct survey *s)
{
    CLEANUP(readers_search_done) struct readers_search search = {.inventory = shelf_inventory(s->remote->shelf)};
    json_auto_t *layouts = json_object();
    for (size_t i = 0; i < s->secret_count; i++) {
        struct survey_secret *secret = &s->secrets[i];
        secret->group = find_group(s, i, layouts);
        if (secret->group == i)
            evaluate(s, secret, &search);
        else
            copy_verdict(&s->secrets[secret->group], secret);
    }

    for (size_t i = 0; i < s->secret_count; i++) {
        survey_payloads_count(s, &s->secrets[i]);
        evaluate_copies(&s->secrets[i]);
        set_names(s, &s->secrets[i]);
    }
}

static void link_groups(struct survey *s)
{
    const struct survey_secret **firsts = alloc_in(&s->memory, s->secret_count, sizeof(*firsts));
    for (struct survey_secret *secret = s->secrets; secret < s->secrets + s->secret_count; secret++) {
        if (firsts[secret->group] == NULL)
            firsts[secret->group] = secret;
        secret->first_alike = firsts[secret->group];
    }
}

static int worst_first(const void *x, const void *y)
{
    const struct survey_secret *a = x, *b = y;
    if (a->has_expired != b->has_expired)
        return a->has_expired ? 1 : -1;
    if (a->margin != b->margin)
        return a->margin < b->margin ? -1 : 1;
    if ((a->lost_count > 0) != (b->lost_count > 0))
        return a->lost_count > 0 ? -1 : 1;
    int order = strcmp(a->owner, b->owner);
    return order != 0 ? order : strcmp(a->name, b->name);
}

void survey_secrets_take(struct survey *s)
{
    if (s->status == NULL) {
        (void)err_set(&s->secrets_error, ERR_STATUS, "there is no valid status");
        return;
    }

    survey_payloads_take(s);
    const struct versions_query q = {s->remote, .scope = VERSIONS_CURRENT, .is_repeated = true, .is_best_effort = true,
                                     .arg = s};
    (void)!versions_each(&q, add_secret, &s->secrets_error);
    if (s->secret_count == 0)
        return;

    examine_all(s);
    qsort(s->secrets, s->secret_count, sizeof(*s->secrets), worst_first);
    link_groups(s);
}

void survey_secrets_done(struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        document_unref(s->secrets[i].envelope);
    free(s->secrets);
}
