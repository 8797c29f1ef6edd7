/* walk_group: compares envelopes, and looks for quotas in a template. */
#include "orchestrator/walk/walk_group.h"
#include "common/admission/batch.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/documents/write.h"
#include "common/factors/leaves.h"
#include "common/factors/quota.h"
#include <string.h>

/* Only a walk of its own can verify a rebuilt share. */
bool walk_group_takes_envelope(const struct document *envelope)
{
    return batch_check_envelope(envelope, NULL, 0, NULL) == 0 && !holders_have_unverified(&envelope->envelope);
}

static size_t count_stages_with_quota(const struct gather_result *p, bool counts_per_secret)
{
    const struct policy_template *t = policy_template(&p->policy->policy, p->chain->chain.template);
    size_t count = 0;

    for (size_t s = 0; s < t->stage_count; s++) {
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        const size_t leaf_count = factors_leaves(&t->stages[s].factors, leaves);
        bool has_quota = false;
        for (size_t i = 0; i < leaf_count && !has_quota; i++) {
            const struct quota_terms *q = quota_of(leaves[i]);
            has_quota = q != NULL && (counts_per_secret || q->per != QUOTA_PER_SECRET);
        }
        count += has_quota;
    }
    return count;
}

/* If a later stage refused one secret for its quota, the others would have spent theirs at the earlier stage. */
bool walk_group_takes_chain(const struct gather_result *p)
{
    const struct policy_template *t = policy_template(&p->policy->policy, p->chain->chain.template);
    return p->is_generated && batch_check_template(t, NULL) == 0 && count_stages_with_quota(p, true) <= 1;
}

bool walk_group_has_common_quota(const struct gather_result *p)
{
    return count_stages_with_quota(p, false) > 0;
}

static bool have_same_members(const struct envelope_stage *a, const struct envelope_stage *b)
{
    if (a->need != b->need || a->count != b->count || !str_equal(a->name, b->name))
        return false;
    for (size_t i = 0; i < a->count; i++) {
        const struct envelope_member *x = &a->members[i], *y = &b->members[i];
        if (x->slot != y->slot || !str_equal(x->node, y->node) || memcmp(x->seal, y->seal, EC_POINT_LEN) != 0)
            return false;
    }
    return true;
}

bool walk_group_are_alike(struct document *a, const struct document *b)
{
    const struct envelope *x = &a->envelope, *y = &b->envelope;
    if (batch_check_envelope(b, &a, 1, NULL) != 0 || !str_equal(x->policy_name, y->policy_name) ||
        !str_equal(x->operation, y->operation) || x->stage_count != y->stage_count)
        return false;

    for (size_t s = 0; s < x->stage_count; s++)
        if (!str_equal(envelope_template_of(x, s), envelope_template_of(y, s)) ||
            !have_same_members(&x->stages[s], &y->stages[s]))
            return false;
    return true;
}

int walk_group_chain(const struct document *chain, const struct walk_secrets *secrets, struct document **ret,
                     struct err *err)
{
    uint8_t hashes[CHAIN_ENVELOPES_MAX][HASH_LEN];
    struct document listed = *chain;
    CLEANUP(buf_done) struct buf text = {0};

    for (size_t i = 1; i < secrets->count; i++)
        memcpy(hashes[i - 1], secrets->envelopes[i]->hash, HASH_LEN);
    listed.chain.other_hashes = hashes;
    listed.chain.other_count = secrets->count - 1;

    TRY(document_write(&listed, &text, err));
    return document_parse(buf_view(&text), "chain", ret, err);
}
