/* guard_question: describes the documents before and after a change, for guard_check. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_QUESTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_QUESTION_H

#include "common/admission/chain.h"
#include "common/admission/impact.h"
#include "orchestrator/admin/guard/guard_readers.h"
#include "orchestrator/admin/loader/loader.h"

#define GUARD_PHASES_MAX 32u

struct guard_state {
    const struct document *roster; /* NULL if it is not available; it is then assumed to list every member */
    const struct document *status; /* names the policies */
    /* Versions of policies that take the place of those in the status. Of two with one name, the later one counts. */
    const struct document *const *policies;
    size_t policy_count;
    const struct document *root, *inventory; /* NULL: the shelf's */
};

struct guard_version { /* borrowed for one call */
    const struct document *envelope;
    const struct note_key *owner;      /* NULL if the policy no longer lists the owner */
    bool is_removed;                   /* it cannot be read now, but it can still be restored */
    bool may_close;                    /* it is removed, and its effect holds nothing back */
    enum impact_effect effect;         /* the worst at any phase */
    enum guard_readers_effect readers; /* with READERS_LOCKED_OUT, the effect is IMPACT_CLOSED */
    struct err why;                    /* unless the effect is IMPACT_NONE and readers remain */
    bool loses_member;
    /* These count the members that it can lose, whatever their mirrors do. */
    int margin_before, margin_after; /* as it was sealed, and with the HSMs that work */
    int margin_now;                  /* before the change, with the HSMs that work */
    int margin_unrepaired;           /* if all HSMs work, between the first `repair_phase` phases and the repairs */
    struct {
        int before, after, now, unrepaired;
    } failures; /* the node failures that it tolerates in those states; needs counts_failures */
};

struct guard_question {             /* all borrowed; unused members are zero */
    const struct loader *documents; /* has the envelopes, or the remote that fetches them */
    struct guard_state before;
    const struct guard_state *after; /* one for each phase */
    size_t phase_count;

    bool counts_stops;       /* the revocations and halts in `after` can be findings; otherwise they count as given */
    bool keeps_removed;      /* a removed version must not close because a working node leaves */
    bool skips_removals;     /* it does not look for the versions whose readers are removed by name */
    bool is_untrusted;       /* anybody may have written the new rosters, so no address in them is contacted */
    bool counts_failures;    /* the nodes are also asked for their links */
    bool is_quiet;           /* no progress on stderr */
    const char *const *down; /* nodes that are known to be down */
    size_t down_count;
    const char *replaced; /* a node that is assumed to be down if none answers */
    /* NULL, or `before.status` with the workloads that the change revokes. What that closes is listed, and is no
     * finding. */
    const struct document *revoking;
    const uint8_t *seal; /* only versions that have a share under this seal key are checked */

    /* Predicts the envelope after the repairs that follow the first `repair_phase` phases. `w` has the documents as
     * they are at that point. */
    int (*predict_repair)(void *arg, const struct guard_version *v, const struct chain_world *w,
                          const struct document **ret, struct err *err);
    size_t repair_phase;
    /* Gets one envelope of a layout that stays open. Returns true if the other callbacks need all its versions. */
    bool (*wants_versions)(void *arg, const struct guard_version *sample);
    /* Gets at least the versions that close, those that were wanted, and with `seal` all that are checked. */
    void (*on_version)(void *arg, const struct guard_version *v);
    void *arg;
};

#endif
