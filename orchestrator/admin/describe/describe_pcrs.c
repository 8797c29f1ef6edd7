/* describe_pcrs: compares a policy with the PCR values in the workloads' requests and in the nodes' refusals. */
#include "orchestrator/admin/describe/describe_pcrs.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/devices.h"
#include "orchestrator/admin/analysis/pcr_changes.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/base/denials.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/describe/describe_compared.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_request.h"
#include <string.h>

#define LINES_PER_NODE_MAX 2048u

/* ---- requests */

struct search {
    const struct document *policy;
    const struct device *device;
    enum admitted match;
    bool has_request;
};

/* Anybody can post a request with the workload's public keys, so requests that disagree prove nothing. */
static bool compare_request(void *search, struct bytes body)
{
    struct search *s = search;
    CLEANUP(join_request_done) struct join_request q = {0};
    if (join_request_parse(body, s->policy->network, JOIN_WORKLOAD, &q, NULL) != 0 ||
        !change_devices_have_same_keys(&q.device, s->device))
        return false;

    json_auto_t *values = pcr_factors_enrolled(buf_view(&q.evidence));
    const enum admitted match = access_workloads_match(&s->policy->policy, s->device, values);
    s->match = s->has_request && match != s->match ? ADMITTED_PERHAPS : match;
    s->has_request = true;
    return s->match == ADMITTED_PERHAPS;
}

enum admitted describe_pcrs_match(struct posted_requests *posted, const struct document *policy, const struct device *d)
{
    struct search s = {policy, d, access_workloads_match(&policy->policy, d, NULL), false};
    if (s.match != ADMITTED_PERHAPS)
        return s.match;

    if (posted->remote != NULL)
        (void)!remote_items_list(posted->remote, "request/", true, &posted->items, &(struct err){0});
    posted->remote = NULL;
    (void)join_items_search(&posted->items, join_items_topic(d->key_hash, "keys"), compare_request, &s);
    return s.match;
}

/* ---- refusals */

struct listing {
    const struct document *before, *after;
    struct remote *remote;
    struct remote_node *node;
    json_t *shown; /* a key for each pair of a workload and an address */
    struct change_words *words;
    size_t line_count;
};

static int ask(const void *listing, const struct message *question, struct message **ret_answer, struct err *err)
{
    const struct listing *l = listing;
    return remote_ask(l->remote, l->node, question, MESSAGE_DENIALS, ret_answer, err);
}

static void describe_refusal(void *listing, const struct msg_explain *x)
{
    struct listing *l = listing;
    struct device d = {.ak_hash = {1}};
    WORDS_COPY_BYTES(d.id, x->device);
    const struct description host = printed_text("%s at %.*s", d.id, PRINTF_BYTES(x->address));
    if (json_object_get(l->shown, host.text) != NULL || l->line_count == LINES_PER_NODE_MAX)
        return;

    json_auto_t *values = json_object();
    for (size_t i = 0; i < x->factors.count; i++)
        (void)pcr_factors_read_quoted(x->factors.at[i].name, x->factors.at[i].actual, values);
    if (json_object_size(values) == 0 ||
        access_workloads_match(&l->after->policy, &d, values) <= access_workloads_match(&l->before->policy, &d, values))
        return;

    change_words_add(l->words, WORDS_ACCESS, "Policy %s admits the PCR values of %.128s, which %s refused at %s.",
                     l->after->name, host.text, l->node->name, time_text(x->time_ms).text);
    (void)json_object_set_new(l->shown, host.text, json_true());
    l->line_count++;
}

void describe_pcrs_refusals(const struct document *before, const struct document *after, struct remote *r,
                            struct change_words *w)
{
    if (!pcr_changes_has_new_values(&before->policy, &after->policy))
        return;

    json_auto_t *shown = json_object();
    for (size_t i = 0; i < r->count; i++) {
        struct listing l = {before, after, r, r->nodes[i], shown, w, 0};
        const struct denials_reader reader = {ask, &l, describe_refusal, &l};
        if (l.node->is_voter && (l.node->roles & NODE_HSM) != 0)
            (void)!denials_each(&reader, after->issued_ms - DAY_MS, &(struct err){0});
    }
}

/* ---- the policies that an update leaves behind */

/* Sets newest[WORKLOAD] to the last values that this policy gains for it. A further prefix that only gets a copy of its
 * values is no update. */
static void find_new_values(const struct compared *k, struct compared_policy *p, json_t *newest)
{
    for (EACH_MEMBER(i, compared_entries(p, AFTER))) {
        const char *name = json_object_iter_key(i);
        const bool was_named = json_object_get(compared_entries(p, BEFORE), name) != NULL;
        if (!was_named && describe_evidence_source(k, p, name) != NULL)
            continue;

        struct pcr_entries was, is;
        pcr_entries_of(p->version[BEFORE], name, &was);
        pcr_entries_of(p->version[AFTER], name, &is);
        for (size_t n = 0; n < is.count; n++)
            if (!pcr_entries_has(&was, is.at[n]))
                (void)json_object_set_new(newest, name, pcr_entries_values(is.at[n]));
    }
}

static void describe_if_left(const struct compared *k, const struct compared_policy *p, json_t *newest,
                             struct change_words *w)
{
    const struct document *policy = p->version[AFTER];
    struct access_names left = {.count = 0};
    for (EACH_MEMBER(i, newest)) {
        const char *name = json_object_iter_key(i);
        struct device d;
        if (!bytes_contain(policy->text, name) ||
            devices_by_id(k->network[BEFORE].inventory, bytes_str(name), &d, NULL) != 0)
            continue;

        if (access_workloads_needs_name(&policy->policy, &d) &&
            access_workloads_match(&policy->policy, &d, json_object_iter_value(i)) == ADMITTED_NO)
            access_names_add(&left, name);
    }
    if (left.count == 0)
        return;

    struct description secrets = {""};
    for (EACH_MEMBER(i, p->prefixes[AFTER]))
        description_add(&secrets, ", ", "%s*", json_object_iter_key(i));
    change_words_add(w, WORDS_WARNINGS,
                     "Policy %s%s%s does not get the new PCR values of %s, and refuses them. Once it has done so, "
                     "`enfilade plan --admit %s` proposes them to its owners.",
                     policy->name, secrets.text[0] != '\0' ? " of " : "", secrets.text,
                     access_names_describe(&left).text, left.at[0]);
}

void describe_pcrs_left(const struct compared *k, struct change_words *w)
{
    json_auto_t *newest = json_object();
    for (struct compared_policy *p = k->policies; p != NULL && p < k->policies + k->policy_count; p++)
        if (p->has_new_rules && p->version[AFTER] != NULL)
            find_new_values(k, p, newest);

    for (const struct compared_policy *p = k->policies; p != NULL && p < k->policies + k->policy_count; p++)
        if (p->version[AFTER] != NULL && !describe_old_policy_is_affected(k, p->version[AFTER]->name))
            describe_if_left(k, p, newest, w);
}
