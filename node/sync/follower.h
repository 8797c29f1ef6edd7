/* follower: follows one other node's feed over one connection, and fetches what this node lacks. */
#ifndef ENFILADE_NODE_SYNC_FOLLOWER_H
#define ENFILADE_NODE_SYNC_FOLLOWER_H

#include "common/dial/dial.h"
#include "node/base/leaf.h"
#include "node/sync/feed_items.h"
#include "node/sync/sync_state.h"

struct follower_host { /* shared by all followers of a node */
    struct papers *papers;
    uv_loop_t *loop;
    const struct leaf *leaf;    /* NULL until the node has a TLS certificate */
    void (*changed)(void *arg); /* called after new documents have been accepted */
    void *arg;
    uint64_t accepted_count;
};

struct follower {
    name_text name;
    bool has_caught_up; /* it has reached the end of the feed at least once */
    bool has_failed;    /* its last attempt failed */
    bool has_nothing;   /* the other node has answered, and neither of the two has a status */
    /* Everything before this cursor is on disk. The owner saves it, and then clears is_unsaved. */
    struct sync_cursor done;
    bool is_unsaved;

    /* The rest is private. */
    struct follower_host *host;
    enum {
        FOLLOWER_PAUSED,
        FOLLOWER_DIALING,
        FOLLOWER_ASKING,
        FOLLOWER_FETCHING,
        FOLLOWER_OFFERING,
        FOLLOWER_WRITING,
        FOLLOWER_LEARNING
    } state;
    uint64_t until_ms, pause_ms; /* when the pause or the wait for the disk ends; the pause after the last failure */
    unsigned pages_this_tick;
    bool was_connected, was_reported, wants_current;
    struct tls_context *tls;
    struct dial *dial;
    struct intake *intake;
    uint8_t status_hash[HASH_LEN]; /* as the other node last named it on this connection, or zeros */
    struct sync_cursor cursor;     /* for the next FeedGet */

    struct { /* the Feed that is being worked through */
        struct feed_items items;
        struct sync_cursor end;
        bool has_more, was_refused_for_space;
        size_t next, batch_end; /* the items between the two have been asked for */
        struct err local_error;
        struct root_pages roots; /* while items.lacks_root_pages */
    } page;

    struct { /* copying the other node's reservations (reservation_copy.h) */
        bool is_due;
        struct sync_cursor next;
        size_t page_count, row_count;
    } reservations;

    struct {          /* going back to `done`, for documents that could not be accepted */
        bool has_gap; /* a stored document between `done` and `cursor` is missing */
        bool is_running;
        uint64_t at_ms, pause_ms; /* at_ms 0: none is planned */
    } retry;
};

/* f must not move afterwards. */
void follower_init(struct follower *f, struct follower_host *host, const char *name);
void follower_tick(struct follower *f);                  /* ten times a second, while the node is to be followed */
bool follower_has_same_status(const struct follower *f); /* false without a connection */
/* The other node has shown that it is up, so a pause after a failure ends early. */
void follower_wake(struct follower *f);
/* Soon reads the feed from its start, and replaces the stored documents that are damaged or missing. */
void follower_read_again(struct follower *f);
/* Closes the connection and frees all memory. A later tick continues where it stopped. */
void follower_stop(struct follower *f);

#endif
