/* depot_inside: the state that depot.c, depot_fetch.c and depot_teams.c share. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_DEPOT_INSIDE_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_DEPOT_INSIDE_H

#include "orchestrator/documents/deferred_policies.h"
#include "orchestrator/documents/depot.h"
#include "orchestrator/documents/depot_parts.h"
#include "orchestrator/documents/served_chains.h"

struct depot_request {
    struct depot *depot;
    struct fetch *fetch; /* NULL: none is running */
    struct client_server asked;
    struct fetch_want wants[FETCH_WANTS_MAX]; /* the caller's request */
    size_t want_count;
    bool has_asked_for_roster; /* over an unauthenticated connection; at most once per fetch */
    bool asks_for_parts;       /* the response has arrived, and names parts that are needed */
    bool has_news;             /* the shelf has accepted one of the documents */
    uint8_t list[HASH_LEN];    /* of the removal that was asked for last, or zero */
    bool was_connected;        /* its last fetch completed a handshake */
    depot_done done;
    void *arg;
};

struct depot {
    const struct client_config *config;
    uv_loop_t *loop;
    struct shelf *shelf;

    struct buf leaf; /* DER */
    void *leaf_key;
    struct certificate_summary device; /* all zero for a guest */
    struct tls_context *tls;
    uint8_t tls_roster[HASH_LEN]; /* the roster that tls was made from */

    struct document *chains[SHELF_CHAINS_MAX]; /* of the documents directory */
    size_t chain_count;
    struct deferred_policies deferred; /* only for a workload */
    folder_skip skips_envelope;        /* if set, a refused envelope is reported to it and is not an error */
    bool strict;                       /* a document whose signers lost their role is an error, except an envelope */
    struct err passed_over;            /* otherwise: why the last such document was skipped */
    bool keeps;                        /* there is a state directory */
    bool saves_no_envelopes, postpones_inventory;

    uint64_t documents_stamp, device_stamp; /* taken before the last reading */
    bool has_untimely;                      /* the directory had a document that was expired or not yet valid ... */
    uint64_t read_ms;                       /* ... at this time */
    struct err unsaved;                     /* the first error in writing the state directory */
    uint64_t signed_ms;                     /* when the latest document that we have seen was signed ... */
    char signed_name[2 * NAME_MAX_LEN];     /* ... and which one that is */

    struct buf chain, envelope;       /* fetched */
    struct client_operation expected; /* the secret that is being opened */
    struct secret_version fetched;    /* of `envelope`, if the expected owner has signed it; else zero */
    struct depot_other *others;
    size_t other_count;
    uint8_t needed_list[HASH_LEN]; /* see depot_teams.h */

    struct depot_parts parts;
    struct shared_notes_reader shared; /* its `notes` is NULL unless the depot belongs to a handle */
    struct served_chains served_chains;
    uint64_t accepted_count; /* of documents that were new to the shelf */

    struct depot_request request, beside; /* of depot_fetch and depot_fetch_beside */
    struct dial_pool *pool;               /* only for a workload, which asks the same server repeatedly */
    uint64_t again_ms;                    /* when the last server that answered Busy may be asked again (loop.h) */
    struct err why;                       /* the last document that was refused */
    bool was_listed[CONFIG_SERVERS_MAX];  /* some roster had the address of this server of client.yaml */
};

bool depot_roster_has_address(const struct document *roster, const char *address);

#endif
