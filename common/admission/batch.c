/* batch: the rules for a chain with several envelopes. */
#include "common/admission/batch.h"
#include "common/factors/approvals.h"
#include <string.h>

int batch_check_template(const struct policy_template *t, struct err *err)
{
    /* A standing approval names one secret, and must not release the others of the chain. */
    for (size_t i = 0; i < t->stage_count; i++) {
        const struct approvals_terms *terms = approvals_in(&t->stages[i].factors);
        if (terms != NULL && terms->standing_uses > 0)
            return err_set(err, ERR_CHAIN, "stage %s takes standing approvals, so each secret needs its own walk",
                           t->stages[i].name);
    }
    return 0;
}

static bool must_walk_alone(const struct envelope *e)
{
    for (size_t i = 0; i < e->stage_count; i++)
        if (e->stages[i].pin.count > 0)
            return true;
    return !e->is_bound || e->key.use != KEY_USE_NONE;
}

int batch_check_envelope(const struct document *envelope, struct document *const *earlier, size_t count,
                         struct err *err)
{
    const struct envelope *e = &envelope->envelope;
    if (must_walk_alone(e))
        return err_set(err, ERR_CHAIN, "envelope %s has a key, a pin or unbound shares, so it needs its own walk",
                       envelope->name);

    for (size_t i = 0; i < count; i++) {
        const struct envelope *other = &earlier[i]->envelope;
        if (memcmp(e->owner, other->owner, sizeof(e->owner)) != 0)
            return err_set(err, ERR_CHAIN, "envelope %s has another owner than the chain's first", envelope->name);
        if (memcmp(e->id, other->id, sizeof(e->id)) == 0)
            return err_set(err, ERR_CHAIN, "the chain lists envelope %s twice", envelope->name);
        if (e->is_hybrid != other->is_hybrid)
            return err_set(err, ERR_CHAIN, "the chain lists both hybrid and classical envelopes");
    }
    return 0;
}
