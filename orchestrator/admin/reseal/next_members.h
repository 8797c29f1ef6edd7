/* next_members: who holds an envelope's shares in its next generation. Pure. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_NEXT_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_RESEAL_NEXT_MEMBERS_H

#include "orchestrator/seal/seal.h"

#define MEMBER_OVERRIDES_MAX 128

struct member_overrides { /* the owner's */
    struct member_override {
        name_text node, successor; /* successor "": any that fits */
        bool drop;
    } at[MEMBER_OVERRIDES_MAX];
    size_t count;
};

struct next_members {
    struct seal_stage stages[STAGES_ALL_MAX];
    size_t stage_count;
    char changes[512]; /* "n2 by n5, n3 dropped"; empty: the envelope is as it should be */
};

/* Thresholds never change. A member stays unless a wish names it, it is revoked, or roster or
 * policy no longer admit it. The same documents give the same choice; different envelopes are
 * spread over the nodes that fit. One that has the envelope's key in its token is replaced only by
 * a node that a wish names. ERR_POLICY. */
MUST_CHECK int next_members_choose(const struct chain_world *w, const struct member_overrides *overrides,
                                   struct next_members *ret, struct err *err);
/* Is that envelope sealed to these, with the keys that they have in the roster? */
bool next_members_match(const struct next_members *m, const struct document *envelope, const struct document *roster);

#endif
