/* guard_readers: asks for the readers before and after, and looks for each former one in the new policy's text. */
#include "orchestrator/admin/guard/guard_readers.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/evidence/reference.h"
#include "common/evidence/token_rules.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include "orchestrator/admin/base/printed.h"
#include <jansson.h>
#include <string.h>

struct judging {
    struct guard_readers *sides;
    struct admission_question before, after;
    bool has_named_reader; /* a former reader that the change does not remove */
    bool keeps_subject;    /* of the tokens that count only on an enrolled workload */
    bool has_reader;       /* afterwards */
    struct err guest_refusal;
};

/* ---- who is removed by name */

static bool lists_workload(const struct device_name_terms *t, const char *id)
{
    for (size_t i = 0; i < t->count; i++)
        if (!t->patterns[i].has_star && str_equal(t->patterns[i].head, id))
            return true;
    return false;
}

static bool names(const struct factor *leaf, const struct requester *who)
{
    if (who->device != NULL)
        return leaf->type == &device_name_factor && lists_workload(leaf->terms, who->device->id);
    if (who->evidence == NULL)
        return device_name_is_spiffe(leaf);
    if (evidence_of(leaf) != evidence_of(who->evidence))
        return false;

    const struct reference *want = leaf->terms;
    if (want->token != NULL)
        return token_rule_accepts(want->token->at, who->subject);
    return who->subject == NULL || fleet_roots_include(want, who->subject);
}

static size_t count_stages_naming(const struct policy *p, const struct requester *who)
{
    size_t count = 0;
    for (size_t stage = 0; stage < p->stage_count; stage++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        bool is_named = false;
        for (size_t i = factors_leaves(&p->stages[stage].factors, leaves); i-- > 0 && !is_named;)
            is_named = names(leaves[i], who);
        count += is_named;
    }
    return count;
}

/* Deleting a name from one stage is enough. A stage that goes takes nobody out. */
static bool is_removed(const struct judging *j, const struct requester *who)
{
    const size_t named_count = min_size(count_stages_naming(j->before.policy, who), j->after.policy->stage_count);
    return count_stages_naming(j->after.policy, who) < named_count && !mutant("REMOVAL_WAITS");
}

static void note_other(void *judging, const struct requester *who, enum admitted)
{
    struct judging *j = judging;
    if (is_removed(j, who))
        return;

    j->has_named_reader |= who->kind != REQUESTER_ENROLLED;
    j->keeps_subject |= who->subject != NULL;
}

/* Returns 1 for a former reader that is not removed, which ends devices_each. */
static int find_workload(void *judging, const struct device *d)
{
    const struct judging *j = judging;
    if (!admission_may_open(&j->before, d) || is_removed(j, &(struct requester){REQUESTER_ENROLLED, .device = d}))
        return 0;
    return j->keeps_subject || !admission_needs_token(&j->before, d);
}

static bool keeps_named_reader(struct judging *j)
{
    readers_each_other(&j->before, note_other, j);
    if (j->has_named_reader)
        return true;

    struct readers_search *s = &j->sides->before.search;
    struct device last;
    if (devices_by_key(s->inventory, s->last_key, &last, NULL) == 0 && find_workload(j, &last) != 0)
        return true;
    return s->inventory != NULL && devices_each(s->inventory, find_workload, j, NULL) == 1;
}

/* ---- who is left */

static void try_guest(void *judging, const struct requester *who, enum admitted)
{
    struct judging *j = judging;
    struct err why = {};
    if (who->kind == REQUESTER_GUEST && admission_of(&j->after, who, &why) == ADMITTED_NO && why.code != 0)
        j->guest_refusal = why;
}

static void note_reader(void *judging, const struct requester *who, enum admitted)
{
    struct judging *j = judging;
    const struct requester guest = {REQUESTER_GUEST, .evidence = who->evidence, .subject = who->subject};
    if (who->evidence == NULL || who->kind == REQUESTER_GUEST)
        j->has_reader = true;
    else if (who->kind == REQUESTER_CERTIFIED)
        j->has_reader |= admission_of(&j->before, &guest, NULL) == ADMITTED_NO;
}

/* A guest that is refused could still pass with a certificate from a device CA. But it has none, so that possibility
 * keeps nothing open. */
static int check_after(struct judging *j, struct err *err)
{
    struct readers_search *s = &j->sides->after.search;
    const int rc = readers_check(&j->after, s, err);
    readers_each_other(&j->before, try_guest, j);
    if (j->guest_refusal.code == 0)
        return rc;

    readers_each_other(&j->after, note_reader, j);
    const bool is_complete = j->has_reader || readers_each_workload(&j->after, s->inventory, note_reader, j);
    if (rc == 0 && (j->has_reader || !is_complete))
        return 0;
    return err_set(err, j->guest_refusal.code, "%s", j->guest_refusal.text);
}

/* A workload that the policy admits together with a token counts as a reader. But one that has done without a token
 * so far has probably none. */
static enum guard_readers_effect judge_first_token(struct judging j, struct err *ret_why)
{
    const bool has_unenrolled = readers_include_unenrolled(&j.after);
    j.before.status = j.after.status;
    j.before.filter = j.after.filter = admission_is_no_token;
    if (has_unenrolled || readers_check(&j.after, &j.sides->after.search, &(struct err){}) == 0 ||
        readers_check(&j.before, &j.sides->before.search, &(struct err){}) != 0)
        return READERS_REMAIN;

    (void)err_set(ret_why, ERR_EVIDENCE, "under policy %s, each of its readers would also need a token",
                  j.after.policy->name);
    return keeps_named_reader(&j) ? READERS_LOCKED_OUT : READERS_LEAVE;
}

static enum guard_readers_effect judge(struct guard_readers *g, const struct policy *before, const struct policy *after,
                                       const struct envelope *e, struct err *ret_why)
{
    struct judging j = {.sides = g,
                        .before = {before, e, .root = g->before.root, .status = g->before.status},
                        .after = {after, e, .root = g->after.root, .status = g->after.status}};
    struct err cause = {};
    if (check_after(&j, &cause) == 0)
        return judge_first_token(j, ret_why);
    if (readers_check(&j.before, &g->before.search, &(struct err){}) != 0)
        return READERS_REMAIN;

    j.before.status = g->after.status;
    const bool are_all_revoked = readers_check(&j.before, &g->before.search, &(struct err){}) != 0;
    if (!are_all_revoked && keeps_named_reader(&j)) {
        (void)err_set(ret_why, cause.code, "nobody could open it under policy %s, because %s", after->name,
                      cause.code == ERR_NOT_FOUND ? "none of its readers meets the conditions" : cause.text);
        return READERS_LOCKED_OUT;
    }

    const char *exception = readers_exception(&j.after);
    (void)err_set(ret_why, ERR_POLICY, "its last reader is %s%s%s", are_all_revoked ? "revoked" : "removed",
                  exception[0] != '\0' ? ". " : "", exception);
    j.after.envelope = NULL;
    return readers_check(&j.after, &g->after.search, &(struct err){}) != 0 ? READERS_ALL_LEAVE : READERS_LEAVE;
}

/* ---- versions that have the same readers */

static bool depends_on_name(const struct policy *p)
{
    for (size_t i = 0; i < p->stage_count; i++)
        if (own_secrets_in(&p->stages[i].factors) != NULL)
            return true;
    return false;
}

static struct description key_of(const struct policy *before, const struct policy *after, const struct envelope *e)
{
    struct description key = printed_text("%s", e->policy_name);
    for (const struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++) {
        description_add(&key, " ", "%s:", s->template);
        for (size_t i = 0; i < s->stage_count; i++)
            description_add(&key, "", "%c", s->stages[i].pin.count > 0 ? 'p' : '-');
    }

    const char *slash = strrchr(e->secret_name, '/');
    if (slash != NULL && (depends_on_name(before) || depends_on_name(after)))
        description_add(&key, " ", "%.*s", (int)(slash - e->secret_name), e->secret_name);
    return key;
}

enum guard_readers_effect guard_readers_judge(struct guard_readers *g, const struct policy *before,
                                              const struct policy *after, const struct envelope *e, struct err *ret_why)
{
    const struct description key = key_of(before, after, e);
    int effect = READERS_REMAIN, code = 0;
    const char *text = "";
    if (json_unpack(json_object_get(g->known, key.text), "[iis]", &effect, &code, &text) == 0) {
        ret_why->code = code;
        WORDS_COPY(ret_why->text, text);
        return (enum guard_readers_effect)effect;
    }

    *ret_why = (struct err){};
    const enum guard_readers_effect found = judge(g, before, after, e, ret_why);
    if (g->known == NULL)
        g->known = json_object();
    (void)json_object_set_new(g->known, key.text, json_pack("[iis]", (int)found, ret_why->code, ret_why->text));
    return found;
}

void guard_readers_done(struct guard_readers *g)
{
    json_decref(g->known);
    readers_search_done(&g->before.search);
    readers_search_done(&g->after.search);
}
