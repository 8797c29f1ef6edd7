/* link: TLS over one stream of nng's, as numbered records on the loop, and the mailbox that brings them there.
 *
 *   preface of 8 bytes, then   u32be length of the record ‖ u64be number ‖ record      in both directions
 *
 * Private to this directory. nng's threads post an event and go; everything else here runs on the loop. Nothing is
 * allocated for a record before its bytes come, and nothing at all for one of more than RECORD_PEER_MAX. */
#ifndef ENFILADE_NODE_CARRIER_LINK_H
#define ENFILADE_NODE_CARRIER_LINK_H

#include "common/net/tls.h"
#include <pthread.h>
#include <uv.h>

/* ---- mailbox: an event is in it at most once, so it is as long as there are operations, and posting allocates
 * nothing. */
struct mailbox;
struct mail {
    struct mail *next;
    bool posted;
    bool is_routine;       /* it sets no time but the mailbox's due_ms */
    void (*on)(void *arg); /* on the loop */
    void *arg;
    struct mailbox *box;
};
struct mailbox {
    uv_async_t async; /* first: see on_woken */
    pthread_mutex_t lock;
    struct mail *first, **last;
    bool deaf;                /* nobody reads it any more: posting does nothing */
    bool is_routine;          /* all of the last batch was */
    uint64_t due_ms;          /* the earliest time that an open link has set since the owner reset this */
    void (*after)(void *arg); /* on the loop, after each batch */
    void *arg;
};
MUST_CHECK int mailbox_init(struct mailbox *b, uv_loop_t *loop, void (*after)(void *arg), void *arg);
void mail_post(struct mail *m); /* from any thread; as nng's callback its argument is the mail */
void mail_callback(void *mail);
void mailbox_deafen(struct mailbox *b);
void mailbox_done(struct mailbox *b); /* after the close of its handle, when nng has nothing left that could post */

/* ---- link */
struct link;
struct link_out { /* something to be sent; the owner's */
    struct link_out *next;
    struct buf bytes; /* made by link_frame */
    bool queued;
};
struct link_handlers {
    void (*opened)(void *arg); /* the other side's preface came: both certificates were accepted */
    /* A record of len bytes begins. false: not now; it is asked again after link_resume, and nothing is read before. */
    bool (*begins)(void *arg, uint64_t number, size_t len);
    /* record is valid during the call. false: not now; it comes again after link_resume, and nothing else before. */
    bool (*record)(void *arg, uint64_t number, struct bytes record);
    void (*sent)(void *arg, struct link_out *out);       /* usually from inside link_send */
    void (*ended)(void *arg, int code, const char *why); /* exactly once, never from inside link_end; out is not queued
                                                             any more, the link is gone */
};

#define LINK_HEADER_LEN 12u /* of each record: its length and its number */
#define LINK_LOOK_MS 1000u  /* how often it is asked whether the connection still stands */
struct link_times {
    unsigned open_ms;   /* for TLS and the preface */
    unsigned record_ms; /* from the head of a record to its last byte */
    unsigned send_ms;   /* for all of a record: a side that does not read so long is left */
};

/* stream: nng_stream *, the link's from now on, also after an error. ERR_NOMEM. */
MUST_CHECK int link_new(struct mailbox *box, void *stream, struct tls_context *tls, const struct link_times *times,
                        const struct link_handlers *h, void *arg, struct link **ret);  /* times must outlive it */
MUST_CHECK int link_frame(struct link_out *out, uint64_t number, struct bytes record); /* ERR_NOMEM */
bool link_send(struct link *l, struct link_out *out);               /* false: it is ending, and out is not queued */
bool link_leaves(const struct link *l, const struct link_out *out); /* queued, and all of it was given to nng */
unsigned link_level(const struct link *l);                          /* once it is opened */
void link_resume(struct link *l);
void link_end(struct link *l, int code, const char *why); /* why: a literal, or nng's */
uint64_t link_until_ms(const struct link *l);             /* when link_watch is due (uv_now); UINT64_MAX: not */
void link_watch(struct link *l);                          /* ends it when its time is over */

#endif
