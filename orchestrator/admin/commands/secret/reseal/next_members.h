/* next_members: chooses the nodes that hold an envelope's shares in its next generation. It does no I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_NEXT_MEMBERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RESEAL_NEXT_MEMBERS_H

#include "orchestrator/seal/seal.h"

#define MEMBER_OVERRIDES_MAX 128

struct member_overrides { /* from --replace and --drop */
    struct member_override {
        name_text node, successor; /* an empty successor means any suitable node */
        bool drop;
    } at[MEMBER_OVERRIDES_MAX];
    size_t count;
};

struct next_members {
    struct seal_stage stages[STAGES_ALL_MAX];
    size_t stage_count;
    char changes[512]; /* such as "n2 by n5, n3 dropped"; empty if no member changes */
};

/* Thresholds never change. A member stays unless an override names it, it is revoked, or the roster or policy no longer
 * admits it. A successor is chosen as in members_choose, so that the stage survives the loss of an operator and of a
 * region. The choice is the same for all envelopes of a policy. A member that has the envelope's key in its token is
 * replaced only by a node that an override names, and never if the key has a name. ERR_POLICY. */
MUST_CHECK int next_members_choose(const struct chain_world *w, const struct member_overrides *overrides,
                                   struct next_members *ret, struct err *err);
/* Is the envelope sealed to these members, with the keys that the roster lists for them? */
bool next_members_match(const struct next_members *m, const struct document *envelope, const struct document *roster);

#endif
