/* server_inside: what the files of the server share. Private to them.
 *
 * server.c starts everything and lets time pass; opening.c goes from the token to the listeners;
 * stopping.c ends it all. */
#ifndef ENFILADE_NODE_SERVER_INSIDE_H
#define ENFILADE_NODE_SERVER_INSIDE_H

#include "node/clock_reset.h"
#include "node/collateral/collateral_poll.h"
#include "node/documents/closed_secrets.h"
#include "node/documents/expiry_monitor.h"
#include "node/documents/team_sweep.h"
#include "node/documents/updater.h"
#include "node/metrics/metrics.h"
#include "node/operator/envelope_monitor.h"
#include "node/operator/store_monitor.h"
#include "node/release/session.h"
#include "node/release/sweep.h"
#include "node/replication/mesh.h"
#include "node/spare_workers.h"
#include "node/sync/sync.h"
#include "node/witness/witness_client.h"
#include "node/witness/witness_server.h"
#include <uv.h>

struct server {
    uv_loop_t loop;
    struct node node;
    struct papers papers;
    struct visits visits;
    struct sweep sweep;
    struct session_host host;
    struct ask *ask;
    struct spare_workers spare_workers;
    struct leaf *leaf;
    struct control *control;
    struct metrics metrics;
    struct token_monitor token_monitor;
    struct backup_monitor backup_monitor;
    struct store_monitor store_monitor;
    struct witness_server *witness_server; /* NULL unless this node is a witness */
    struct witness_client *witness_client; /* NULL unless it has witnesses */
    uv_tcp_t listener[NODE_LISTEN_MAX];    /* of the configuration's addresses */
    bool serves[NODE_LISTEN_MAX];
    size_t listener_count; /* that were begun */
    uv_timer_t tick, drain, log_tick, mesh_tick;
    uv_prepare_t turn;
    uv_signal_t on_term, on_int, on_hup;
    unsigned ticks;
    uint64_t admits_revision; /* of the documents from which host.admits_guests and .admits_approvers follow */
    uint64_t drain_from_ms;
    int64_t offset_ms; /* wall clock minus monotonic, at the last tick */
    bool asking_keys, log_started, log_restarting, opened, listening, stopping;
    bool is_ready;                /* it has told the service manager so */
    bool is_clock_reported;       /* that nothing is granted by this clock */
    struct err err;               /* why it stops; code 0: asked to */
    struct err refusal;           /* why it refuses everybody, as it was said; code 0: it does not */
    char last_wait[ERR_TEXT_MAX]; /* what it said last about waiting, so that it says it once */
    char told[ERR_TEXT_MAX];      /* its state, as the service manager heard it */
    char serving[ERR_TEXT_MAX];   /* the same when all is well; empty: not yet */
    size_t missing_address_count; /* so many addresses do not exist yet */
    struct expiry_monitor expiry_monitor;
    struct closed_secrets_scan closed;
    struct envelope_monitor envelope_monitor;
    struct team_sweep team_sweep;
    struct updater *updater;
    struct collateral_batch_queue collateral_batches;
    struct collateral_poll *collateral_poll;
    struct log_append start_entry;
    struct clock_reset clock_reset;
};

void stopping_begin(struct server *s);
void stopping_fail(struct server *s, const struct err *err);   /* the node ends with this error */
void state_report_warning(struct server *s, const char *text); /* a warning, unless it was the last one */
void state_report_to_peers(struct server *s);                  /* tells them whether this node would cosign */
void state_report_refusal(
    struct server *s); /* whether it refuses everybody, when that or its reason has changed; role hsm */
void state_report_notify(struct server *s,
                         const char *text); /* its state, to the service manager, when it is another */

/* Asks tokend for its public keys and goes on by itself. Role hsm; again after tokend was away. */
void opening_keys(struct server *s);
void opening_leaf(struct server *s); /* role config begins here */
/* Addresses that did not exist yet. */
void opening_listen(struct server *s);
/* Reports that the node is ready, once it listens and has copied the other nodes' documents. Call it on every tick. */
void opening_report_ready(struct server *s);
/* Does the roster have this node with this role? ERR_CONFIG. */
MUST_CHECK int opening_check_me(const struct node *n, struct err *err);

#endif
