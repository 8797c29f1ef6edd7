/* readers: makes a requester of each row of the inventory and of each subject, key and image in the policy. */
#include "common/admission/readers.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/evidence/token_rules.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "common/factors/leaves.h"
#include "common/factors/own_secrets.h"
#include <jansson.h>
#include <string.h>

struct listing {
    const struct admission_question *question;
    readers_visit visit;
    void *arg;
    json_t *seen; /* a set; without memory for it, a reader is merely repeated */
};

static const char *secret_name_of(const struct admission_question *q)
{
    return q->envelope != NULL ? q->envelope->secret_name : q->secret_name;
}

/* ---- enrolled workloads */

static int visit_workload(void *listing, const struct device *d)
{
    const struct listing *l = listing;
    const struct requester who = {REQUESTER_ENROLLED, .device = d};
    const enum admitted how = admission_of(l->question, &who, NULL);
    if (how != ADMITTED_NO)
        l->visit(l->arg, &who, how);
    return 0;
}

bool readers_each_workload(const struct admission_question *q, const struct document *inventory, readers_visit visit,
                           void *arg)
{
    return inventory != NULL &&
           devices_each(inventory, visit_workload, &(struct listing){q, visit, arg, NULL}, NULL) == 0;
}

/* ---- the others */

static json_t *describe_once(const struct factor *leaf, const char *subject)
{
    const struct value_list *issuers = reference_values(leaf->terms, "issuer");
    return json_sprintf("%s %s %s", evidence_asked(leaf), issuers != NULL ? issuers->texts[0] : "",
                        subject != NULL ? subject : "");
}

static void visit_holder(struct listing *l, const struct factor *leaf, const char *subject)
{
    json_auto_t *key = describe_once(leaf, subject);
    if (json_object_get(l->seen, json_string_value(key)) != NULL)
        return;

    for (enum requester_kind kind = REQUESTER_GUEST; kind <= REQUESTER_ENROLLED; kind++) {
        const struct requester who = {kind, .evidence = leaf, .subject = subject};
        const enum admitted how = admission_of(l->question, &who, NULL);
        if (how == ADMITTED_NO)
            continue;

        (void)json_object_set_new(l->seen, json_string_value(key), json_true());
        l->visit(l->arg, &who, how);
        return;
    }
}

static void visit_subjects(struct listing *l, const struct factor *const *leaves, size_t count, size_t index)
{
    const struct reference *want = leaves[index]->terms;
    const struct token_texts *patterns = &want->token->at[0].patterns;
    for (size_t i = 0; i < patterns->count; i++)
        visit_holder(l, leaves[index], patterns->at[i]);

    /* With `own_secrets`, the secret's name gives the one subject that can open it. */
    const char *name = secret_name_of(l->question);
    for (size_t i = 0; name != NULL && i < count; i++) {
        const struct own_secrets_terms *own = own_secrets_of(leaves[i]);
        if (own == NULL || own->token != want)
            continue;

        const struct own_secrets_caller only = own_secrets_caller(own, name);
        if (only.text[0] != '\0')
            visit_holder(l, leaves[index], only.text);
    }
}

static void visit_stage(struct listing *l, const struct policy_stage *stage)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(&stage->factors, leaves);
    for (size_t i = 0; i < count; i++) {
        if (!evidence_allows_guests(leaves[i]) || evidence_of(leaves[i])->subject == OF_ACCESSORY)
            continue;

        const struct reference *want = leaves[i]->terms;
        if (want->token != NULL)
            visit_subjects(l, leaves, count, i);
        else if (!fleet_roots_are_marked(want))
            visit_holder(l, leaves[i], NULL);

        for (size_t k = 0; fleet_key(leaves[i], k) != NULL; k++)
            visit_holder(l, leaves[i], fleet_key(leaves[i], k));
    }
}

void readers_each_other(const struct admission_question *q, readers_visit visit, void *arg)
{
    json_auto_t *seen = json_object();
    struct listing l = {q, visit, arg, seen};
    for (size_t i = 0; i < q->policy->stage_count; i++)
        visit_stage(&l, &q->policy->stages[i]);

    const struct requester certified = {.kind = REQUESTER_CERTIFIED};
    const enum admitted how = admission_of(q, &certified, NULL);
    if (how != ADMITTED_NO)
        visit(arg, &certified, how);
}

static void note_unenrolled(void *is_found, const struct requester *who, enum admitted)
{
    *(bool *)is_found |= who->kind != REQUESTER_ENROLLED;
}

bool readers_include_unenrolled(const struct admission_question *q)
{
    bool is_found = false;
    readers_each_other(q, note_unenrolled, &is_found);
    return is_found;
}

struct exception {
    const struct admission_question *question;
    bool is_found;
};

static void note_exception(void *exception, const struct requester *who, enum admitted)
{
    struct exception *e = exception;
    const struct device unnamed = {.id = "?"};
    const struct requester holder = {REQUESTER_ENROLLED, &unnamed, .evidence = who->evidence, .subject = who->subject};
    e->is_found |= who->evidence != NULL && who->kind != REQUESTER_GUEST &&
                   !admission_may_open(e->question, &unnamed) &&
                   admission_of(e->question, &holder, NULL) != ADMITTED_NO;
}

const char *readers_exception(const struct admission_question *q)
{
    struct exception e = {q, false};
    readers_each_other(q, note_exception, &e);
    return e.is_found
               ? "The policy also accepts a token or other evidence from any enrolled workload that has it, even "
                 "from one that it does not name"
               : "";
}

/* ---- is there any? */

struct attempt {
    const struct admission_question *question;
    struct readers_search *search;
    struct err cause; /* why somebody whom the policy names is refused */
};

/* The cause of a refusal matters only for somebody whom the policy's text admits. */
static bool try_requester(struct attempt *a, const struct requester *who)
{
    struct err why = {};
    if (admission_of(a->question, who, &why) != ADMITTED_NO)
        return true;

    struct admission_question text = *a->question;
    text.root = text.status = NULL;
    text.revoking_count = 0;
    text.assumes_conditions = true;
    const bool is_better = why.code != 0 && (a->cause.code == 0 || a->cause.code == ERR_REVOKED);
    if (is_better && admission_of(&text, who, NULL) != ADMITTED_NO)
        a->cause = why;
    return false;
}

/* Returns 1 for a reader, which ends devices_each. */
static int try_workload(void *attempt, const struct device *d)
{
    struct attempt *a = attempt;
    if (!try_requester(a, &(struct requester){REQUESTER_ENROLLED, .device = d}))
        return 0;

    memcpy(a->search->last_key, d->key_hash, HASH_LEN);
    return 1;
}

static void try_guest(void *attempt, const struct requester *who, enum admitted)
{
    if (who->kind == REQUESTER_GUEST)
        (void)try_requester(attempt, who);
}

static bool search_inventory(struct attempt *a)
{
    const struct document *inventory = a->search->inventory;
    struct device last;
    if (devices_by_key(inventory, a->search->last_key, &last, NULL) == 0 && try_workload(a, &last) != 0)
        return true;
    return inventory == NULL || devices_each(inventory, try_workload, a, NULL) != 0;
}

static bool find_workload(struct readers_search *s, const char *id, struct device *ret)
{
    if (!devices_in_index(s->inventory, &s->ids, id, ret) && !s->has_ids) {
        s->ids.column = DEVICE_ID;
        s->has_ids = true;
        s->lacks_part = s->inventory == NULL || devices_index(s->inventory, NULL, &s->ids, NULL) != 0;
    }
    return devices_in_index(s->inventory, &s->ids, id, ret);
}

static bool try_own_workload(struct attempt *a, const char *id)
{
    struct device d = {.ak_hash = {1}};
    if (!find_workload(a->search, id, &d)) {
        const bool is_revoked = revoked_check_device(a->question->status, bytes_str(id), NULL) == ERR_REVOKED;
        if (!a->search->lacks_part && !is_revoked)
            return false;
        WORDS_COPY(d.id, id);
    }

    if (try_workload(a, &d) != 0)
        return true;
    if (a->cause.code == ERR_REVOKED)
        (void)err_set(&a->cause, ERR_REVOKED,
                      "its only caller, %s, is revoked; remove the secret, or lift the revocation", id);
    return false;
}

static bool try_own_workloads(struct attempt *a)
{
    const struct policy *p = a->question->policy;
    for (size_t stage = 0; stage < p->stage_count; stage++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        for (size_t i = factors_leaves(&p->stages[stage].factors, leaves); i-- > 0;) {
            const struct own_secrets_terms *own = own_secrets_of(leaves[i]);
            if (own == NULL || own->token != NULL)
                continue;

            const struct own_secrets_caller only = own_secrets_caller(own, secret_name_of(a->question));
            if (only.text[0] != '\0' && try_own_workload(a, only.text))
                return true;
        }
    }
    return false;
}

static bool is_for_others_too(const struct factor *leaf, const void *question)
{
    const struct admission_question *q = question;
    const struct own_secrets_terms *own = own_secrets_of(leaf);
    return (own == NULL || own->token != NULL) && (q->filter == NULL || q->filter(leaf, q->filter_arg));
}

/* Each host may have a secret of its own, and searching the inventory for each would take too long. */
static bool is_for_own_workload(const struct admission_question *q)
{
    struct admission_question others = *q;
    others.filter = is_for_others_too;
    others.filter_arg = q;
    return secret_name_of(q) != NULL && admission_of(&others, REQUESTER_ANYBODY, NULL) == ADMITTED_NO;
}

int readers_check(const struct admission_question *q, struct readers_search *s, struct err *err)
{
    struct attempt a = {q, s, {}};
    if (admission_of(q, REQUESTER_ANYBODY, &a.cause) == ADMITTED_NO)
        return a.cause.code != 0 ? err_set(err, a.cause.code, "%s", a.cause.text)
                                 : err_set(err, ERR_POLICY, "it has no template that can be passed");

    a.cause.code = 0;
    const bool is_own = is_for_own_workload(q);
    if (readers_include_unenrolled(q) || (is_own ? try_own_workloads(&a) : search_inventory(&a)))
        return 0;

    struct admission_question approved = *q;
    approved.assumes_conditions = true;
    readers_each_other(&approved, try_guest, &a);

    if (a.cause.code == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "it admits no enrolled workload; run `enfilade add --workloads NAME --for PREFIX`");
    if (a.cause.code == ERR_REVOKED && !is_own)
        return err_set(err, ERR_REVOKED,
                       "every workload that it admits is revoked; add another one, or lift a revocation");
    return err_set(err, a.cause.code, "%s", a.cause.text);
}

void readers_search_done(struct readers_search *s)
{
    row_set_done(&s->ids);
}
