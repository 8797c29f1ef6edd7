/* remote_state: decides which of the documents that the cache and the nodes offer are the current ones. It does no I/O,
 * except that parts are read from the cache. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_STATE_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_REMOTE_STATE_H

#include "common/documents/parts.h"
#include "orchestrator/client/remote/remote.h"

#define REMOTE_CANDIDATES_MAX 65536u
#define REMOTE_CANDIDATES_BUCKETS 1021u

struct remote_candidate { /* unverified */
    struct bytes note;
    struct document_claim claim;
    uint8_t hash[HASH_LEN];
    size_t holder_count; /* the voters whose Views list it */
    bool is_new;         /* it is not from the cache */
    bool is_unmerged;    /* a status that was kept only for the next merge */
    struct parts *parts; /* borrowed; those that the cache may lack, or NULL */
    uint32_t next;       /* the position of the next one in its bucket */
};

struct remote_candidates { /* zeroed: empty */
    struct remote_candidate *at;
    size_t count, size;
    uint32_t first[REMOTE_CANDIDATES_BUCKETS]; /* positions count from 1, and 0 means none */
    struct arena memory;
};

/* Copies the note. Anything but a root, roster, inventory, policy or status is ignored, and so are duplicates and notes
 * beyond the limit. Returns the candidate, which is valid until the next call, or NULL. */
struct remote_candidate *remote_candidates_add(struct remote_candidates *c, struct bytes note, bool is_new);
void remote_candidates_done(struct remote_candidates *c);

struct remote_state {
    struct shelf *shelf;
    struct document *statuses[REMOTE_STATUSES_MAX]; /* as in struct remote */
    size_t status_count;
};

struct remote_state_rules {
    const struct shelf *previous; /* of the state that this one replaces, or NULL */
    const char *network;
    const uint8_t *root_hash;
    const char *cache;         /* has the parts; may be NULL */
    size_t majority;           /* 0: no node was asked, and holder_count means nothing */
    uint64_t root_version_max; /* of new candidates; 0: any */
    /* Loads the missing parts of a new, verified document. If that fails, the document is ignored. May be NULL. */
    int (*complete)(void *arg, const struct shelf *next, const struct document *d);
    void *arg;
};

/* Sorts the candidates, and ignores those that do not verify. ERR_DOCUMENTS if that leaves no root or no roster. Call
 * remote_state_done also after a failure. */
MUST_CHECK int remote_state_build(struct remote_candidates *candidates, const struct remote_state_rules *rules,
                                  struct remote_state *ret, struct err *err);
void remote_state_done(struct remote_state *s);
/* Visits each document once: those on the shelf, the baselines, and the other statuses. */
void remote_state_each(const struct remote_state *s, void (*visit)(void *arg, struct document *d), void *arg);

#endif
