/* remote_batches: fetches and verifies the envelopes that the nodes have listed (remote_envelopes.h). */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_BATCHES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_BATCHES_H

#include "common/documents/secret_state.h"
#include "orchestrator/client/remote/remote.h"
#include <string.h>

struct remote_envelope { /* only a claim, until it was fetched */
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN], hash[HASH_LEN];
    uint8_t repairs[HASH_LEN]; /* the digest of its repair records that most nodes list; zero if there are none */
    uint64_t generation, origin;
    uint64_t delete_ms;        /* the earliest time at which a node deletes it, or 0 if all keep it */
    enum secret_access access; /* by the verified record and the statuses */
    size_t holder_count;       /* the nodes that listed it */
    bool is_set_aside;         /* from remote_envelopes_list_set_aside; otherwise such a document is not fetched */
    bool is_record;            /* only in that list, and in remote_envelopes_list_claims */
    bool is_sample;            /* it stands for a layout, so it must arrive, and with the listed repair records */
    uint64_t holders;          /* private to this directory */
};

static inline bool remote_batches_is_same_secret(const struct remote_envelope *a, const struct remote_envelope *b)
{
    return memcmp(a->id, b->id, sizeof(a->id)) == 0 && memcmp(a->owner, b->owner, sizeof(a->owner)) == 0;
}

/* A node's bit in remote_envelope.holders. In a roster of more than 64 nodes, several share a bit, and are asked in
 * turn. */
static inline uint64_t remote_batches_bit(size_t node)
{
    return UINT64_C(1) << (node % 64);
}

/* Gets a verified, effective envelope: it has the listed hash, owner, id and generation, and the owner's signature. It
 * may have expired or be withdrawn. A result other than 0 stops the iteration. */
typedef int (*remote_envelope_visit)(void *arg, struct document *envelope, struct err *err);
/* Fetches these envelopes in batches, and visits them in no particular order. One that no node delivers is skipped if
 * only one node listed it, because that node may have invented it. Otherwise that is ERR_UNAVAILABLE. */
MUST_CHECK int remote_batches_fetch(struct remote *r, const struct remote_envelope *wanted, size_t count,
                                    remote_envelope_visit visit, void *arg, struct err *err);
/* Nodes do not pass on the repair records of an envelope that is set aside. So this fetches it from each node,
 * and returns a new reference to the effective envelope with the records of all. ERR_UNAVAILABLE. */
MUST_CHECK int remote_batches_fetch_copies(struct remote *r, const struct remote_envelope *wanted,
                                           struct document **ret, struct err *err);
/* Checks a note that was not requested by its hash. Returns a new reference if the note verifies, is the wanted
 * envelope, and has the listed repair records. Otherwise it returns NULL. */
struct document *remote_batches_recognize(const struct remote *r, struct bytes note,
                                          const struct remote_envelope *wanted);

#endif
