/* depot_inside: the state that depot.c and depot_fetch.c share. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_DEPOT_INSIDE_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_DEPOT_INSIDE_H

#include "orchestrator/documents/deferred_policies.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/depot_parts.h"

struct depot {
    const struct client_config *config;
    uv_loop_t *loop;
    struct shelf *shelf;
    struct buf leaf; /* DER */
    void *leaf_key;
    struct tls_context *tls;
    uint8_t tls_roster[HASH_LEN];              /* the roster that tls was made from */
    struct document *chains[SHELF_CHAINS_MAX]; /* of the documents folder */
    size_t chain_count;
    struct deferred_policies deferred; /* a workload's */
    folder_skip skips_envelope;        /* NULL, or told of an envelope that cannot be taken, which is then no error */
    bool strict;                       /* a document that no longer fits is an error, unless it is an envelope */
    struct err passed_over;            /* else: why the last such one was left out */
    bool keeps;                        /* there is a state folder */
    bool saves_no_envelopes, postpones_inventory;
    uint64_t documents_stamp, device_stamp; /* before they were read last */
    bool has_untimely;                      /* the folder had a document that was not valid then ... */
    uint64_t read_ms;                       /* ... by this time */
    struct err unsaved;                     /* why it could not be written at first */
    uint64_t signed_ms;                     /* when the latest document that we have seen was signed ... */
    char signed_name[2 * NAME_MAX_LEN];     /* ... and which one that is */
    struct buf chain, envelope;             /* fetched */
    struct depot_parts parts;
    /* the running fetch */
    struct fetch *fetch;
    struct dial_pool *pool; /* a workload's: it asks the same server again, twice in each walk */
    struct client_server asked;
    struct fetch_want wants[FETCH_WANTS_MAX]; /* the caller's question */
    size_t want_count;
    bool has_asked_for_roster; /* over a connection that was not verified: once for each fetch */
    bool asks_for_parts;       /* the answer has come, and named parts that we need */
    depot_done done;
    void *arg;
    uint64_t again_ms; /* when the last server that said Busy wants to be asked again (loop.h) */
    struct err why;    /* the last document that was refused */
};

#endif
