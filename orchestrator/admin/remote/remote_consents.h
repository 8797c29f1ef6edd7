/* remote_consents: asks the HSM nodes to which repairs their operators have consented.
 *
 * A policy's waiting time starts with a consent, which no document shows. This is how owners learn of it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_CONSENTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_CONSENTS_H

#include "common/admission/successor.h"
#include "orchestrator/client/remote/remote.h"

struct remote_consent {
    name_text node; /* whose operator has consented */
    struct successor_pair pair;
    uint64_t given_ms;
};

struct remote_consents {       /* a zeroed one is empty */
    struct remote_consent *at; /* the oldest first */
    size_t count;
    struct err unknown; /* set if a node has not listed its consents; it names the first */
};

/* Asks the nodes that have answered the last remote_sync. Call remote_consents_done afterwards. */
void remote_consents_list(struct remote *r, struct remote_consents *ret);
void remote_consents_done(struct remote_consents *consents);

/* Could this consent help to give away that member's share? `stage` is the member's index in envelope.stages. The
 * successor need not be in the roster yet. `past` may be NULL. */
bool remote_consents_covers(const struct remote_consent *c, const struct chain_world *w, size_t stage,
                            const struct envelope_member *m, struct past_nodes *past);

#endif
