/* precheck: finds policies that no workload can meet, and unknown names in policies. */
#include "orchestrator/admin/base/precheck.h"
#include "common/admission/rules.h"
#include "common/base/clock.h"
#include "common/crypto/mlkem.h"
#include "common/documents/draft.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/base/policy_location.h"
#include "orchestrator/admin/base/time_zones.h"
#include "orchestrator/client/empty_stage.h"
#include <stdio.h>
#include <string.h>

/* Writes the zones into the text of an unsigned policy, and parses the new text. */
static int add_zones(const struct document *draft, const char *source, struct buf *text, struct document **ret,
                     struct err *err)
{
    int rc = time_zones_write(text, source, NULL, err);
    if (rc == 0)
        rc = document_parse(buf_view(text), source, ret, err);
    if (rc != 0) {
        draft_locate(draft->draft_positions, err);
        return rc;
    }

    rc = draft_attach(*ret, draft->draft_positions, err);
    if (rc != 0) {
        document_unref(*ret);
        *ret = NULL;
    }
    return rc;
}

int precheck_read(struct bytes file, const char *source, struct buf *ret_file, char ret_said[USER_TEXT_NOTICE_MAX],
                  struct document **ret, struct err *err)
{
    struct document *d = NULL;
    int rc = user_text_parse(file, source, ret_file, ret_said, &d, err);
    if (rc != 0) {
        struct bytes text = buf_view(ret_file), signed_text;
        bool is_note = rc == ERR_FORMAT && note_text(text, &signed_text, NULL) == 0;
        yaml_add_column(is_note ? signed_text : text, err);
        return rc;
    }

    bool is_unsigned_policy = d->type == DOCUMENT_POLICY && d->text.len == ret_file->len;
    if (!is_unsigned_policy) {
        *ret = d;
        return 0;
    }

    rc = add_zones(d, source, ret_file, ret, err);
    document_unref(d);
    return rc;
}

struct trait_filter precheck_filter(const struct policy_stage *s, enum trait trait)
{
    const struct trait_filter all[TRAIT_COUNT] = {
        {s->regions, s->region_count}, {s->operators, s->operator_count}, {s->vendors, s->vendor_count}};
    return all[trait];
}

bool precheck_filter_allows(struct trait_filter f, const char *name)
{
    for (size_t i = 0; i < f.count; i++)
        if (str_equal(f.names[i], name))
            return true;
    return f.count == 0;
}

/* ---- can it be met? */

int precheck_evidence(const struct document *d, struct err *err)
{
    if (d->type != DOCUMENT_POLICY)
        return 0;

    for (size_t i = 0; i < d->policy.stage_count; i++) {
        const struct policy_stage *s = &d->policy.stages[i];
        if (evidence_check_usable(&s->factors, err) != 0)
            return err_wrap(err, ERR_CONFIG, "policy %s: stage %s", d->name, s->name);
    }
    return 0;
}

static int check_usable(void *, const struct policy_location *at, struct err *err)
{
    struct err why = {.code = 0};
    return evidence_check_usable(at->factor, &why) == 0 ? 0 : policy_location_fail(at, NULL, err, "%s", why.text);
}

bool precheck_stage_is_empty(const struct document *policy, const struct policy_stage *s)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(&s->factors, leaves);
    for (size_t i = 0; i < count; i++) {
        const struct device_name_terms *t = leaves[i]->type == &device_name_factor ? leaves[i]->terms : NULL;
        if (t != NULL && t->count == 1 && str_equal(t->patterns[0].head, EMPTY_STAGE_OTHER_NAME))
            return solver_can_meet(&s->factors, NULL, time_zones_span(policy)) == ANSWER_NO;
    }
    return false;
}

bool precheck_asks_evidence(const struct document *policy, const char *format)
{
    for (size_t i = 0; i < policy->policy.stage_count; i++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        const size_t count = factors_leaves(&policy->policy.stages[i].factors, leaves);
        for (size_t k = 0; k < count; k++)
            if (evidence_asked(leaves[k]) != NULL && (format == NULL || str_equal(evidence_asked(leaves[k]), format)))
                return true;
    }
    return false;
}

/* Reports the smallest subtree that cannot be met. */
static int check_tree(struct policy_location at, struct span when, struct err *err)
{
    const struct factor *f = at.factor;
    if (solver_can_meet(f, NULL, when) != ANSWER_NO)
        return 0;
    if (f->kind == FACTOR_LEAF)
        return policy_location_fail(&at, NULL, err, "no workload can meet this %s while the policy is valid",
                                    f->type->name);

    const size_t required_count = f->kind == FACTOR_ALL ? f->child_count : 0;
    for (size_t i = 0; i < required_count; i++) {
        TRY(check_tree((struct policy_location){at.policy, at.source, at.stage, &f->children[i]}, when, err));
        for (size_t j = 0; j < i; j++) {
            at.factor = &f->children[i];
            if (solver_can_meet(&f->children[j], at.factor, when) == ANSWER_NO)
                return policy_location_fail(&at, NULL, err,
                                            "no workload can meet this together with all[%zu]; did you mean `any`?", j);
        }
    }

    at.factor = f;
    return policy_location_fail(&at, NULL, err, "no workload can meet %zu of these factors at once", factors_need(f));
}

bool precheck_keeps_apart(const struct policy_template *t, size_t a, size_t b, enum trait trait)
{
    return rules_are_apart(t, a, b, trait) || (t->distinct & 1u << trait) != 0;
}

/* Returns how many different values of the trait the stage's members must have. */
static size_t distinct_needed(const struct policy_template *t, size_t stage, enum trait trait)
{
    size_t members = (t->distinct & 1u << trait) != 0 ? t->stages[stage].need : 1;
    size_t least = rules_min_distinct(&t->stages[stage], trait);
    return least > members ? least : members;
}

static int check_filter(const struct policy_location *at, const struct policy_template *t, enum trait trait,
                        struct err *err)
{
    size_t stage = (size_t)(at->stage - t->stages), wanted = distinct_needed(t, stage, trait);
    struct trait_filter own = precheck_filter(at->stage, trait);
    char key[16];
    (void)snprintf(key, sizeof(key), "%ss", trait_name(trait));

    if (own.count == 0)
        return 0;

    if (own.count < wanted)
        return policy_location_fail(at, key, err, "its members must have %zu different %s, but it allows only %zu",
                                    wanted, key, own.count);

    /* Two stages that must differ in this trait need enough values between them. */
    for (size_t i = 0; i < stage; i++) {
        struct trait_filter other = precheck_filter(&t->stages[i], trait);
        size_t both = other.count, needed = wanted + distinct_needed(t, i, trait);
        for (size_t j = 0; j < own.count; j++)
            both += !precheck_filter_allows(other, own.names[j]);

        if (other.count > 0 && precheck_keeps_apart(t, i, stage, trait) && both < needed)
            return policy_location_fail(at, key, err,
                                        "it and stage %s must have %zu different %s, but they allow only %zu",
                                        t->stages[i].name, needed, key, both);
    }
    return 0;
}

int precheck_document(const struct document *d, const char *source, struct err *err)
{
    if (d->type != DOCUMENT_POLICY) {

        int rc = network_precheck(d, clock_system_now_ms(), err);
        if (rc != 0)
            return err_wrap(err, rc, "%s", source);
        return 0;
    }

    if (d->policy.post_quantum != POST_QUANTUM_UNSET && mlkem_require(err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s: post_quantum", source);
    TRY(policy_location_each_leaf(d, source, check_usable, NULL, err));
    TRY(time_zones_check(d, source, err));

    for (size_t i = 0; i < d->policy.template_count; i++) {
        const struct policy_template *t = &d->policy.templates[i];
        for (const struct policy_stage *s = t->stages; s < t->stages + t->stage_count; s++) {
            if (!precheck_stage_is_empty(d, s))
                TRY(check_tree((struct policy_location){d, source, s, &s->factors}, time_zones_span(d), err));
            for (enum trait trait = 0; trait < TRAIT_COUNT; trait++)
                TRY(check_filter(&(struct policy_location){d, source, s, NULL}, t, trait, err));
        }
    }
    return 0;
}

/* ---- do its names exist? */

static bool has_ca(const struct root *root, const uint8_t wanted[HASH_LEN])
{
    for (size_t i = 0; i < root->device_ca_count; i++) {
        uint8_t hash[HASH_LEN];
        sha256(BYTES(root->device_cas[i].der, root->device_cas[i].len), hash);
        if (hash_equal(hash, wanted))
            return true;
    }
    return false;
}

static int check_cas(void *arg, const struct policy_location *at, struct err *err)
{
    const struct root *const *root = arg;
    if (at->factor->type != &device_ca_factor)
        return 0;

    const struct device_ca_terms *t = at->factor->terms;
    for (size_t i = 0; i < t->count; i++) {
        char key[48];
        (void)snprintf(key, sizeof(key), "device_ca.sha256[%zu]", i);
        if (!has_ca(*root, t->hashes[i]))
            return policy_location_fail(at, key, err, "none of the root's device_cas has this SHA-256");
    }
    return 0;
}

static int check_traits(const struct policy_location *at, const struct roster *roster, enum trait trait,
                        struct err *err)
{
    struct trait_filter f = precheck_filter(at->stage, trait);
    for (size_t i = 0; i < f.count; i++) {
        char key[48];
        bool exists = false;
        for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++)
            exists |= (n->roles & NODE_HSM) != 0 && str_equal(rules_trait(n, trait), f.names[i]);

        (void)snprintf(key, sizeof(key), "%ss[%zu]", trait_name(trait), i);
        if (!exists)
            return policy_location_fail(at, key, err, "no HSM node has the %s %s", trait_name(trait), f.names[i]);
    }
    return 0;
}

int precheck_names(const struct document *policy, const char *source, const struct roster *roster,
                   const struct root *root, struct err *err)
{
    if (roster != NULL)
        for (size_t i = 0; i < policy->policy.stage_count; i++)
            for (enum trait trait = 0; trait < TRAIT_COUNT; trait++)
                TRY(check_traits(&(struct policy_location){policy, source, &policy->policy.stages[i], NULL}, roster,
                                 trait, err));
    return root != NULL ? policy_location_each_leaf(policy, source, check_cas, &root, err) : 0;
}
