/* describe_readers: puts each reader of one version to the other version. */
#include "orchestrator/admin/describe/describe_readers.h"
#include "common/admission/readers.h"
#include "common/factors/device.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/base/printed.h"
#include <string.h>

#define ANY_WORKLOAD "*"

struct comparison {
    const struct readers_versions *versions;
    struct change_words *words;
    bool has_gain;
};

static bool admits(const struct admission_question *q, const struct requester *who)
{
    return q->policy != NULL && admission_of(q, who, NULL) != ADMITTED_NO;
}

/* ---- own secrets */

/* Does `own_secrets` limit the readers of the first version, and not those of the second? */
static bool is_only_divided(const struct policy *p, const struct policy *other)
{
    return p != NULL && other != NULL && access_subjects_are_divided(p) && !access_subjects_are_divided(other) &&
           policy_leaves_pass(other, NULL, NULL, NULL);
}

enum readers_limit describe_readers_compare_limit(const struct readers_versions *v, const struct requester *before,
                                                  const struct requester *after)
{
    if (!admits(&v->before, before) || !admits(&v->after, after))
        return LIMIT_STAYS;

    const bool was_limited = access_subjects_is_limited(&v->before, before);
    if (was_limited == access_subjects_is_limited(&v->after, after))
        return LIMIT_STAYS;

    /* One sentence covers a limit that begins or ends for all readers. */
    if (is_only_divided(v->before.policy, v->after.policy) || is_only_divided(v->after.policy, v->before.policy))
        return LIMIT_STAYS;
    return was_limited ? LIMIT_ENDS : LIMIT_BEGINS;
}

void describe_readers_limit(const struct readers_versions *v, const char *readers, enum readers_limit limit,
                            struct change_words *w)
{
    if (limit != LIMIT_STAYS)
        change_words_add(w, WORDS_ACCESS, "%s: access to %s is %s limited to what is below their own name.", readers,
                         v->secrets, limit == LIMIT_BEGINS ? "now" : "no longer");
}

/* ---- readers that are not enrolled */

/* Is the holder of this evidence admitted with a certificate of this kind, or with a lesser one? */
static bool admits_up_to(const struct admission_question *q, struct requester who)
{
    while (who.evidence != NULL && who.kind > REQUESTER_GUEST && !admits(q, &who))
        who.kind--;
    return admits(q, &who);
}

static struct description describe_holder(struct requester who)
{
    who.kind = REQUESTER_GUEST;
    return access_subjects_describe(&who);
}

static bool needs_certificate_too(const struct requester *who)
{
    return who->evidence != NULL && who->kind == REQUESTER_CERTIFIED;
}

static void describe_gain(void *comparison, const struct requester *who, enum admitted)
{
    struct comparison *k = comparison;
    const struct readers_versions *v = k->versions;
    const bool is_new = !admits_up_to(&v->before, *who);
    k->has_gain |= is_new && who->kind != REQUESTER_ENROLLED;

    const enum readers_limit limit =
        who->kind != REQUESTER_ENROLLED ? describe_readers_compare_limit(v, who, who) : LIMIT_STAYS;
    describe_readers_limit(v, access_subjects_describe(who).text, limit, k->words);
    k->has_gain |= limit == LIMIT_ENDS;

    struct requester as_guest = *who;
    as_guest.kind = REQUESTER_GUEST;
    const bool was_guest = who->evidence != NULL && admits(&v->before, &as_guest);
    if (!is_new && (who->kind == REQUESTER_GUEST || !was_guest))
        return;

    if (who->kind == REQUESTER_ENROLLED)
        change_words_add(k->words, WORDS_ACCESS, "%s. Such a caller cannot open %s.",
                         access_subjects_explain_refusal(who).text, v->secrets);
    else if (needs_certificate_too(who))
        change_words_add(k->words, WORDS_ACCESS,
                         "%s cannot open %s unless it is enrolled or has a certificate from a device CA, because the "
                         "policy admits no guests.",
                         describe_holder(*who).text, v->secrets);
    else
        change_words_add(k->words, WORDS_ACCESS, "%s can now open %s%s.", access_subjects_describe(who).text,
                         v->secrets, who->subject == NULL ? ", by meeting its factors" : "");
}

bool describe_readers_gains(const struct readers_versions *v, struct change_words *w)
{
    struct comparison k = {v, w, is_only_divided(v->before.policy, v->after.policy)};
    if (k.has_gain)
        change_words_add(w, WORDS_ACCESS, "The readers of %s are no longer limited to what is below their own name.",
                         v->secrets);

    if (v->after.policy != NULL)
        readers_each_other(&v->after, describe_gain, &k);
    return k.has_gain;
}

struct remainder { /* finds the subjects that stay when a pattern goes */
    const struct admission_question *before;
    struct description subjects;
};

static void note_if_kept(void *remainder, const struct requester *who, enum admitted)
{
    struct remainder *r = remainder;
    if (who->kind == REQUESTER_GUEST && who->subject != NULL && admits(r->before, who))
        description_add(&r->subjects, ", ", "%s", access_subjects_name(who).text);
}

static void describe_loss(void *comparison, const struct requester *who, enum admitted)
{
    const struct comparison *k = comparison;
    const struct readers_versions *v = k->versions;
    if (admits_up_to(&v->after, *who))
        return;

    if (who->kind == REQUESTER_ENROLLED || needs_certificate_too(who)) {
        change_words_add(k->words, WORDS_ACCESS, "%s cannot open %s any more, even with %s.",
                         describe_holder(*who).text, v->secrets,
                         who->kind == REQUESTER_ENROLLED ? "an enrolment" : "a certificate from a device CA");
        return;
    }

    struct remainder kept = {.before = &v->before};
    if (v->after.policy != NULL && who->subject != NULL && strchr(who->subject, '*') != NULL)
        readers_each_other(&v->after, note_if_kept, &kept);
    change_words_add(k->words, WORDS_ACCESS, "%s can no longer open %s%s%s.", access_subjects_describe(who).text,
                     v->secrets, kept.subjects.text[0] != '\0' ? ". It stays open for " : "", kept.subjects.text);
}

void describe_readers_losses(const struct readers_versions *v, struct change_words *w)
{
    if (is_only_divided(v->after.policy, v->before.policy))
        change_words_add(w, WORDS_ACCESS, "The readers of %s are now limited to what is below their own name.",
                         v->secrets);

    if (v->before.policy != NULL)
        readers_each_other(&v->before, describe_loss, &(struct comparison){v, w, false});
}

/* ---- workloads */

static void add_patterns(const struct policy *p, json_t *to)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    const size_t count = p != NULL ? policy_leaves(p, leaves) : 0;
    for (size_t i = 0; i < count; i++) {
        const struct device_name_terms *t = leaves[i]->terms;
        for (size_t n = 0; leaves[i]->type == &device_name_factor && n < t->count; n++) {
            const struct device_pattern *d = &t->patterns[n];
            (void)json_object_set(to, printed_text("%s%s%s", d->head, d->has_star ? "*" : "", d->tail).text,
                                  json_true());
        }
    }
}

enum standing { REFUSED, WITH_TOKEN, ALONE, STANDINGS };

/* No real name has a star, so a pattern that stands in for a name is admitted only if all its workloads are. */
static enum standing standing_of(const struct admission_question *q, const char *pattern)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, pattern);
    if (q->policy == NULL || !admission_may_open(q, &d))
        return REFUSED;
    return admission_needs_token(q, &d) ? WITH_TOKEN : ALONE;
}

/* Lists the names and patterns that have these standings before and after. */
static json_t *list_workloads(const struct readers_versions *v, enum standing before, enum standing after)
{
    json_auto_t *all = json_pack("{sb}", ANY_WORKLOAD, true);
    add_patterns(v->before.policy, all);
    add_patterns(v->after.policy, all);

    json_t *found = json_object();
    for (EACH_MEMBER(i, all)) {
        const char *pattern = json_object_iter_key(i);
        if (standing_of(&v->before, pattern) == before && standing_of(&v->after, pattern) == after)
            (void)json_object_set(found, pattern, json_true());
    }
    return found;
}

static bool has_pattern(json_t *workloads)
{
    for (EACH_MEMBER(i, workloads))
        if (strchr(json_object_iter_key(i), '*') != NULL)
            return true;
    return false;
}

static json_t *name_workloads(json_t *workloads)
{
    if (json_object_get(workloads, ANY_WORKLOAD) != NULL)
        return json_string("Each enrolled workload");
    return change_words_list(workloads, " and ");
}

/* Returns whether there is a workload with these standings. */
static bool describe_group(const struct readers_versions *v, enum standing before, enum standing after,
                           struct change_words *w)
{
    json_auto_t *group = list_workloads(v, before, after);
    if (json_object_size(group) == 0)
        return false;

    json_auto_t *kept = after < before && has_pattern(group) ? list_workloads(v, before, before) : json_object();
    json_auto_t *names = name_workloads(group), *keepers = name_workloads(kept);
    const char *token = before != REFUSED && after != REFUSED ? " without a token" : "";
    if (before == REFUSED && after == WITH_TOKEN)
        token = ", but only with a token that the policy accepts";

    if (names == NULL || keepers == NULL)
        w->lines[WORDS_ACCESS].failed = true;
    else
        change_words_add(w, WORDS_ACCESS, "%s can %s open %s%s%s%s.", json_string_value(names),
                         after > before ? "now" : "no longer", v->secrets, token,
                         json_object_size(kept) > 0 ? ". It stays open for " : "", json_string_value(keepers));
    return true;
}

static bool describe_limits(const struct readers_versions *v, struct change_words *w)
{
    json_auto_t *patterns = json_object();
    add_patterns(v->before.policy, patterns);
    add_patterns(v->after.policy, patterns);

    bool has_gain = false;
    for (EACH_MEMBER(i, patterns)) {
        struct device d = {.ak_hash = {1}};
        WORDS_COPY(d.id, json_object_iter_key(i));
        const struct requester who = {REQUESTER_ENROLLED, .device = &d};
        const enum readers_limit limit = describe_readers_compare_limit(v, &who, &who);
        describe_readers_limit(v, d.id, limit, w);
        has_gain |= limit == LIMIT_ENDS;
    }
    return has_gain;
}

static bool describe_workload_names(const struct readers_versions *v, struct change_words *w)
{
    bool has_gain = describe_limits(v, w);
    for (enum standing before = REFUSED; before < STANDINGS; before++)
        for (enum standing after = REFUSED; after < STANDINGS; after++)
            if (before != after && describe_group(v, before, after, w))
                has_gain |= after > before;
    return has_gain;
}

bool describe_readers(const struct readers_versions *v, struct change_words *w)
{
    const bool workloads_gain = describe_workload_names(v, w);
    const bool others_gain = describe_readers_gains(v, w);
    describe_readers_losses(v, w);
    return workloads_gain || others_gain;
}
