/* carrier_world: carriers on one loop, with real sockets and TLS on loopback, and a peer that keeps to no rule.
 *
 * The parties are made once for a program (make_parties, drop_parties: its group's setup and teardown); the loop, the
 * nodes on it and their connections are each test's own: setup_loop, start ... stop, close_loop. What a test asks for
 * and does not get ends it. The names are short: every line of these tests is made of them. */
#ifndef ENFILADE_TESTS_CARRIER_WORLD_H
#define ENFILADE_TESTS_CARRIER_WORLD_H

#include "node/replication/carrier/nng.h"
#include "proto/frame.h"
#include <nng/nng.h>
#include <stdatomic.h>
#include <uv.h>

#define GUARD_MS 120000u       /* no test takes as long, however busy the machine is */
#define LONG_MS (2 * GUARD_MS) /* for a call that is not about time */
#define NODES 7

/* Addresses of this process, [1] to [3]: runs beside one another have their own ports. At the last nobody listens. */
extern char AT[4][32];

/* ---- who there is */

struct party {
    char name[8];
    void *key;
    struct buf der; /* the identity */
    struct party_leaf {
        struct buf der;
        void *key;
    } valid, expired;
};
extern struct party parties[NODES];
enum { A, B, C, D, E, F, OUTSIDER };
extern struct carrier_anchors members, only_f; /* everybody but the outsider; F alone */

int make_parties(void **state);
int drop_parties(void **state);
struct carrier_identity fresh(int who); /* borrowed, as long as the parties live */
struct carrier_identity expired(int who);

/* ---- nodes on one loop */

struct node {
    struct carrier *c;
    int who;
    bool holds;       /* requests are kept instead of echoed */
    uint32_t members; /* 0: each guest is another */
    uint64_t held[CARRIER_CONTEXTS];
    size_t held_count, held_most, requests;
    uint8_t first[64]; /* bytes of the last request */
    bool up[8];
    unsigned ups, downs;
    bool stopped;
};

extern uv_loop_t loop;
extern uv_timer_t guard;
extern bool guard_fired;
void on_guard(uv_timer_t *t);
void setup_loop(void);
void close_loop(void); /* when all on it has stopped */

/* Runs the loop until condition holds; fails when that takes GUARD_MS. */
#define WAIT(condition)                                                                                                \
    do {                                                                                                               \
        guard_fired = false;                                                                                           \
        assert_int_equal(uv_timer_start(&guard, on_guard, GUARD_MS, 0), 0);                                            \
        while (!(condition)) {                                                                                         \
            (void)uv_run(&loop, UV_RUN_ONCE);                                                                          \
            if (guard_fired)                                                                                           \
                fail_msg("not within %u ms: %s", GUARD_MS, #condition);                                                \
        }                                                                                                              \
        (void)uv_timer_stop(&guard);                                                                                   \
    } while (0)

extern uint8_t big[RECORD_PEER_MAX]; /* what "big" is answered with */

/* As patient as a test that may have to wait for its turn on a busy machine; every node begins with it. */
extern const struct carrier_limits patient;

/* carrier_handlers.request and .connected of a node; arg: a struct node. */
void on_request(void *arg, uint64_t guest, uint64_t request, struct bytes record);
void on_connected(void *arg, uint32_t peer, bool up);

/* listen NULL: it only calls. start: with its valid leaf and the identities of all. */
void start_as(struct node *n, int who, const char *listen, struct carrier_identity id, struct carrier_anchors anchors);
void start(struct node *n, int who, const char *listen);
void on_stopped(void *arg); /* carrier_stop's done; arg: a struct node */
void stop(struct node *n);  /* and waits until it has */

/* carrier_peer: from now on n's peer of that number is `who`, at that address; NULL: nobody. */
void peer(struct node *n, uint32_t number, const char *address, int who);

struct result {
    unsigned done;
    int code;
    size_t len;
    uint8_t first[64];
    const uint8_t *expect; /* compared with all of the answer */
    bool same;
};
void on_done(void *arg, struct bytes record, const struct err *err); /* carrier_call's; arg: a struct result */
void call(struct node *n, uint32_t number, struct bytes record, unsigned deadline_ms, struct result *r);
void expect_echo(struct node *n, uint32_t number, const char *text);
void answer_held(struct node *n, const char *text); /* the request that n has held longest */

/* Of struct carrier_counts; refusals: handshakes that a refused, or that b was refused. */
uint64_t refusals(const struct node *a, const struct node *b);
uint64_t arriving(const struct node *n);
uint64_t accepted(const struct node *n);
uint64_t guests(const struct node *n);
uint64_t strangers(const struct node *n);
void wait_refusals(const struct node *listener, const struct node *caller, unsigned more); /* than there are now */
/* n took `since` connections since its start and has none now. (Not by reading: nng tells the end only to a read under
 * way.) */
void wait_nobody(const struct node *n, uint64_t since);

/* ---- a peer of the roster that does not keep to the rules: a stream of its own */

struct raw {
    nng_stream_dialer *dialer;
    nng_stream_listener *listener;
    nng_stream *stream;
    struct tls *tls;
    nng_aio *aio;
    atomic_bool ready;
};
#define PREFACE "enfgsp1\n"

void raw_open(struct raw *r);                    /* as B that calls A */
void raw_listen(struct raw *r);                  /* as A that is called */
void raw_accept(struct raw *r, struct node *b);  /* the next connection of b's, up */
void raw_send(struct raw *r, struct bytes what); /* returns when it was sent */
/* The head of a record of len bytes, and `text` of it. */
void raw_record(struct raw *r, uint64_t number, size_t len, const char *text);
void raw_take(struct raw *r, size_t len); /* reads what b sent, at most 64 bytes */
void raw_close(struct raw *r);            /* the connection; after raw_listen another may be accepted */
void raw_done(struct raw *r);

#endif
