/* harvest: is this Release good, and what is in it? The workload's checks before it uses an answer, then share and
 * tags.
 *
 * Link, entry and receipt are judged as the next node would (common/ledger/links.h), the last stage's too, since nobody
 * does it after us. Then the share must match its commitment, and there must be one tag for every listed member of the
 * next stage; a signature must be the envelope's key's. Pure: no I/O, time is passed in. */
#ifndef ENFILADE_ORCHESTRATOR_HARVEST_H
#define ENFILADE_ORCHESTRATOR_HARVEST_H

#include "common/documents/document.h"
#include "common/ledger/links.h"
#include "common/walk/share.h"

/* What one member gave. */
struct harvested {
    unsigned slot;
    name_text node;
    struct buf body, entry, receipt; /* the link */
    uint8_t link_hash[HASH_LEN];
    uint64_t entry_index;
    char factors[512];                       /* met, comma separated */
    uint64_t roster_version, status_version; /* of the documents by which the node judged, as its link says */
    bool is_oddly_dated;                     /* its link holds now and by this clock, but perhaps not at a later node */
    bool is_unverified; /* its share matches `commitment`, which is only its own word and not the owner's */
    uint8_t commitment[HASH_LEN];
    bool is_shut;          /* after an error: the share did not unwrap, for which a wrong tag before it is enough */
    struct secret *share;  /* for each of the chain's envelopes, one after the other */
    struct secret *result; /* of the envelope's key (common/walk/key_result.h), at the end of a chain with an input */
    struct secret
        *tag[SLOT_MAX + 1]; /* for the next stage's member in this slot; NULL for others and in the last stage */
};
void harvest_init(struct harvested *g);
void harvest_forget(struct harvested *g); /* wipes share, result and tags, keeps the link */
void harvest_done(struct harvested *g);

struct harvest_order {
    const struct links_expect *expect; /* stages may be empty: what binds all links of this session */
    const struct ec_key *e;
    const struct document *chain, *envelope, *policy, *roster; /* checked: chain_check */
    struct document *const *others;                            /* the chain's further envelopes */
    const struct roster_node *node;
    unsigned stage, slot;             /* from 1 */
    const uint8_t *prevhash;          /* [32] */
    const struct harvested *previous; /* of the stage before, in slot order */
    size_t previous_count;
};

/* On success *g (harvest_init'ed) is filled. Unless the stage has `audit: local`, the receipt must carry its quorum
 * of the mirrors that the roster names for the node's log. Errors: those of link_check; ERR_FORMAT, ERR_SIGNATURE (does
 * not unwrap), ERR_COMMITMENT. After an error *g must still be harvest_done'd. */
MUST_CHECK int harvest(const struct harvest_order *o, const struct msg_link *link, struct bytes answer,
                       struct harvested *g, struct err *err);

#endif
