/* guard_readers: says whether a change leaves a version without any reader, and whether it has asked for that.
 *
 * Whoever takes the last reader out by name, or revokes it, may be in an emergency and must not be held up. A version
 * that closes in any other way is usually a mistake, such as `own_secrets` above names that belong to nobody. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_READERS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_READERS_H

#include "common/admission/readers.h"

enum guard_readers_effect {
    READERS_REMAIN,     /* or it had none before */
    READERS_LEAVE,      /* each reader is revoked or removed by name, but the policy keeps some for other versions */
    READERS_ALL_LEAVE,  /* likewise, and the policy keeps none */
    READERS_LOCKED_OUT, /* the change still names a reader, or a pattern has matched it, but nobody can open it */
};

struct guard_readers { /* the caller sets the documents, which may be NULL, and leaves the rest zero */
    struct guard_readers_side {
        const struct document *root, *status;
        struct readers_search search; /* has the inventory */
    } before, after;
    struct json_t *known; /* {KEY: [EFFECT, CODE, TEXT]}, because an answer may need the whole inventory */
};

/* `before` and `after` are the versions of the envelope's policy. ret_why is set unless readers remain. */
enum guard_readers_effect guard_readers_judge(struct guard_readers *g, const struct policy *before,
                                              const struct policy *after, const struct envelope *e,
                                              struct err *ret_why);
void guard_readers_done(struct guard_readers *g);

#endif
