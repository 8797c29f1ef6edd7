/* survey_secrets: fetches the envelopes, and evaluates their stages against the nodes that serve. */
#include "orchestrator/admin/survey/survey_secrets.h"
#include "common/admission/holders.h"
#include "common/admission/key_ids.h"
#include "common/admission/rules.h"
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "common/documents/lifetime.h"
#include "common/documents/policy_owners.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/versions/versions.h"
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define SCARCE_MAX (SURVEY_SECRETS_MAX / 4)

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
            (void)snprintf(secret->why, sizeof(secret->why), "nobody can pass policy %s: %.*s",
                           secret->envelope->envelope.policy_name, (int)state.closure->cause.len,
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

static int check_documents(const struct survey *s, const struct survey_secret *secret, struct err *err)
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
    if (secret->margin < 0) /* its stages have already given a cause */
        return 0;

    /* This checks the owner's signature, and the rules on which nodes may serve together. */
    TRY(impact_opens(&(struct impact_state){s->roster, s->status, s->impact}, secret->policy, secret->envelope, err));
    TRY(shelf_team_check_release(s->remote->shelf, secret->policy, secret->envelope, err));
    TRY(closure_check_caller(s->status, &secret->policy->policy, &secret->envelope->envelope, err));

    const struct approver_question q = {shelf_inventory(s->remote->shelf), s->status, secret->policy,
                                        &secret->envelope->envelope,       NULL,      0};
    if (approver_shortage_find(&q).is_total)
        return err_set(err, ERR_APPROVALS, "policy %s has too few approvers left for any of its workloads", policy);
    return 0;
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

static void evaluate(const struct survey *s, struct survey_secret *secret)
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
    if (check_documents(s, secret, &why) == 0)
        return;

    if (secret->margin >= 0)
        secret->margin = -1;
    WORDS_COPY(secret->why, why.text);
}

void survey_secrets_examine(struct survey *s, struct survey_secret *secret)
{
    if (!s->is_brief)
        survey_payloads_count(s, secret);

    evaluate(s, secret);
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

/* ---- choosing and fetching the envelopes */

/* A node also counts its own lost peers, so the best one to ask is the one that has lost the fewest. */
static struct remote_node *best_connected(const struct survey *s)
{
    struct remote_node *best = NULL;
    size_t least = SIZE_MAX;
    for (size_t i = 0; i < s->node_count; i++) {
        const struct survey_node *n = &s->nodes[i];
        size_t lost = n->mirror_count - s->impact[i].have;
        if (n->documents != SURVEY_CURRENT || n->view->view.is_catching_up != 0 || lost >= least)
            continue;
        least = lost;
        best = s->remote->nodes[i];
    }
    return best;
}

static int ask_for_worst(const struct survey *s, struct message **ret, struct err *err)
{
    struct remote_node *node = best_connected(s);
    if (node == NULL)
        return err_set(err, ERR_UNAVAILABLE, "no node with the current documents answers");

    struct msg_health_line lost[CONFIG_NODES_MAX];
    struct message question = {.type = MESSAGE_MARGINS_GET, .margins_get.lost.at = lost};
    for (size_t i = 0; i < s->node_count && question.margins_get.lost.count < CONFIG_NODES_MAX; i++)
        if (s->nodes[i].state != SURVEY_SERVING && s->nodes[i].state != SURVEY_UNKNOWN)
            lost[question.margins_get.lost.count++].text = bytes_str(s->nodes[i].entry->name);
    return remote_ask(s->remote, node, &question, MESSAGE_MARGINS, ret, err);
}

static int by_id(const void *a, const void *b)
{
    const struct msg_margin *x = a, *y = b;
    int order = bytes_compare(x->id, y->id);
    return order != 0 ? order : bytes_compare(x->owner, y->owner);
}

/* The nodes do not rank expired secrets, but name a few of them. */
static bool is_named_as_expired(const struct survey *s, const struct remote_envelope *listed)
{
    const struct value_text id = hex_text(BYTES_OF(listed->id));
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
        for (size_t i = 0; n->endings != NULL && i < n->endings->endings.endings.count; i++) {
            const struct msg_ending *e = &n->endings->endings.endings.at[i];
            if (e->expires_ms <= s->now_ms && bytes_is(e->name, id.text))
                return true;
        }
    return false;
}

/* Nodes that list different versions may hold two values under one number. */
static bool is_disputed(const struct remote_envelopes *list, size_t i)
{
    return (i > 0 && remote_batches_is_same_secret(&list->at[i - 1], &list->at[i])) ||
           (i + 1 < list->count && remote_batches_is_same_secret(&list->at[i], &list->at[i + 1]));
}

/* The nodes rank the secrets only by their members, so this marks some whose large values have so many copies. */
static size_t mark_scarce(const struct survey *s, const struct remote_envelopes *list, int copy_count, bool *is_kept)
{
    size_t count = 0;
    for (size_t i = 0; i < list->count && count < SCARCE_MAX; i++)
        if (survey_payloads_count_listed(s, list->at[i].hash) == copy_count) {
            is_kept[i] = true;
            count++;
        }
    return count;
}

/* Marks up to `room` more secrets: those that a node ranks as the worst, or else the first ones. */
static void mark_worst(struct survey *s, const struct remote_envelopes *list, size_t room, bool *is_kept)
{
    CLEANUP_POINTER(message_free) struct message *worst = NULL;
    const size_t count = ask_for_worst(s, &worst, &s->secrets_error) == 0 ? worst->margins.margins.count : 0;
    if (count > 0)
        qsort(worst->margins.margins.at, count, sizeof(struct msg_margin), by_id);

    for (size_t i = 0; i < list->count; i++) {
        const struct msg_margin key = {.id = BYTES_OF(list->at[i].id), .owner = BYTES_OF(list->at[i].owner)};
        const bool is_copy = i > 0 && remote_batches_is_same_secret(&list->at[i - 1], &list->at[i]);
        if (is_copy || is_kept[i] || room == 0) {
            is_kept[i] |= is_copy && is_kept[i - 1];
            continue;
        }

        is_kept[i] = count == 0 || is_disputed(list, i) || is_named_as_expired(s, &list->at[i]) ||
                     bsearch(&key, worst->margins.margins.at, count, sizeof(key), by_id) != NULL;
        room -= is_kept[i];
    }
}

static void keep_worst(void *survey, struct remote_envelopes *list)
{
    struct survey *s = survey;
    for (size_t i = 0; i < list->count; i++) {
        s->secret_total += i == 0 || !remote_batches_is_same_secret(&list->at[i - 1], &list->at[i]);
        for (size_t k = 0; k < HASH_LEN; k++)
            s->secrets_digest[k] ^= list->at[i].hash[k];
    }
    if (s->secret_total <= SURVEY_SECRETS_MAX)
        return;

    bool *is_kept = alloc_zeroed(list->count, sizeof(bool));
    const size_t scarce_count = mark_scarce(s, list, 0, is_kept) + mark_scarce(s, list, 1, is_kept);
    mark_worst(s, list, SURVEY_SECRETS_MAX - scarce_count, is_kept);

    size_t count = 0;
    for (size_t i = 0; i < list->count; i++)
        if (is_kept[i])
            list->at[count++] = list->at[i];
    list->count = count;
    free(is_kept);
}

static int add_secret(void *survey, const struct stored_version *v, struct err *)
{
    struct survey *s = survey;
    const struct document *last = s->secret_count > 0 ? s->secrets[s->secret_count - 1].envelope : NULL;
    if (last != NULL && str_equal(last->name, v->envelope->name) &&
        memcmp(last->envelope.owner, v->envelope->envelope.owner, ED25519_PUBLIC_LEN) == 0)
        s->secrets[s->secret_count - 1].has_two_values = true;
    else if (s->secret_count < SURVEY_SECRETS_MAX)
        s->secrets[s->secret_count++].envelope = document_ref(v->envelope);
    return 0;
}

static void fetch(struct survey *s)
{
    const struct versions_query q = {s->remote,           .scope = VERSIONS_CURRENT, .shorten = keep_worst,
                                     .is_repeated = true, .is_best_effort = true,    .arg = s};
    (void)!versions_each(&q, add_secret, &s->secrets_error);
    if (s->secret_total <= SURVEY_SECRETS_MAX) /* a node may have listed what does not exist */
        s->secret_total = s->secret_count;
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
    s->secrets = alloc_zeroed(SURVEY_SECRETS_MAX, sizeof(*s->secrets));
    if (s->status == NULL) {
        (void)err_set(&s->secrets_error, ERR_STATUS, "there is no valid status");
        return;
    }

    survey_payloads_take(s);
    fetch(s);

    for (size_t i = 0; i < s->secret_count; i++) {
        survey_secrets_examine(s, &s->secrets[i]);
        set_names(s, &s->secrets[i]);
    }
    qsort(s->secrets, s->secret_count, sizeof(*s->secrets), worst_first);
}

void survey_secrets_done(struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        document_unref(s->secrets[i].envelope);
    free(s->secrets);
}
