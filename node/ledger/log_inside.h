/* log_inside: what the files of the log share; for them alone. The machines are drawn in log.c. */
#ifndef ENFILADE_NODE_LEDGER_LOG_INSIDE_H
#define ENFILADE_NODE_LEDGER_LOG_INSIDE_H

#include "node/ledger/log.h"
#include "node/ledger/tree.h"
#include <stddef.h>

enum item_state { ITEM_NEW, ITEM_WRITTEN, ITEM_PROVEN, ITEM_FAILED };

struct item {
    struct log_append *a;
    struct item *next;
    bool receipt_only; /* the entry is there already */
    enum item_state state;
    uint64_t index, since_ms; /* monotonic */
    struct buf entry;
    struct buf under; /* receipt_only: the checkpoint that is asked for; empty: the newest */
    uint8_t (*proof)[HASH_LEN];
    unsigned proof_count;
    struct err err;
};

struct list {
    struct item *first, *last;
    size_t count;
};

enum log_state { LOG_STARTING, LOG_OPEN, LOG_FAILED, LOG_STOPPING, LOG_CLOSING };

struct log_job {
    struct worker_job worker;
    bool in_flight, prepare, save, prepared, refused; /* refused: only the group's own writing failed */
    struct list group, covered;
    uint64_t now_ms;
    struct err no_clock;    /* code 0: now_ms is the time */
    struct checkpoint head; /* newest signed one when the job began */
    struct buf note;        /* its note */
    uint64_t size;          /* what was prepared for signing */
    uint8_t root[HASH_LEN];
    struct err err; /* of the preparation or of saving */
};

struct restore { /* at most one */
    const struct msg_segment *segment;
    void (*done)(void *arg, const struct err *err);
    void *arg;
    struct checkpoint note; /* the segment's */
    bool running;           /* its job is the one in flight */
    bool whole;             /* what is here now is the note's tree */
    bool breaks;            /* what is on the disk is not what was written */
};

struct node_log {
    struct store *store;
    struct worker_pool *store_thread;
    struct token *token;
    struct clock clock;
    struct note_key key;
    enum log_state state;
    struct err broken; /* code 0: sound */
    bool halted;       /* broken from outside */
    bool closed;       /* for appends */
    bool is_held;      /* node_log_hold */

    struct tree tree; /* the job's while it is in flight, as are the next two */
    bool reload;
    struct { /* the last checkpoint that a receipt was asked under, once it held */
        struct buf note;
        struct checkpoint checkpoint;
    } under;
    struct log_job job;
    struct restore restore; /* done NULL: none */
    bool holds_back;        /* a restored piece is not signed: the rest is to come */

    struct list queue, waiting, signing;
    size_t items; /* in all lists */
    bool asking;
    uint64_t ask_size, asked_ms, retry_at_ms, started_ms;
    unsigned slow_count; /* signatures in a row, up to LOG_SLOW_COUNT */
    uint8_t ask_root[HASH_LEN];
    struct err sign_err; /* why the last question failed */

    uint64_t committed;
    struct entry_order order; /* of what is committed */
    struct checkpoint head;
    struct buf head_note;
    bool head_unsaved;
    uint64_t signed_ms;             /* when the head was; monotonic */
    uint64_t save_at_ms, told_size; /* not saved before; the last size that on_head heard */
    uint64_t next_group_save_ms;    /* no group takes the head along before */
    size_t reads;

    void (*on_head)(void *arg, uint64_t size, const uint8_t root[HASH_LEN]);
    void (*on_entry)(void *arg, uint64_t index, uint64_t since_ms);
    void (*on_signed)(void *arg, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note);
    void *head_arg;
    int (*stamp)(void *arg, uint64_t *ret_ms, struct err *err);
    void *stamp_arg;
    void (*ready)(void *arg, const struct err *err);
    void *ready_arg;
    void (*stopped)(void *arg);
    void *stopped_arg;
};

static inline struct node_log *log_of(struct worker_job *worker)
{
    return (struct node_log *)((char *)worker - offsetof(struct node_log, job.worker));
}

/* log.c alone starts jobs and questions; the files below never step. */
void log_step(struct node_log *l);

/* log_state.c */
uint64_t log_monotonic(const struct node_log *l);
void log_ready(struct node_log *l, const struct err *err);
int log_refusal(const struct node_log *l); /* why nothing is taken now, or 0 */
void log_tell_head(struct node_log *l, uint64_t size, const uint8_t root[HASH_LEN]);
void log_break(struct node_log *l, const struct err *err);        /* a log that was halted stays so, with its own err */
void log_drop_restore(struct node_log *l, const struct err *err); /* one that has not begun */
void log_drop_all(struct node_log *l); /* it is broken: appends, a restore and who waits for ready hear of it now */

/* log_items.c: appends on their way from list to list */
void list_push(struct list *list, struct item *item);
struct item *list_pop(struct list *list);
void list_move_front(struct list *to, struct list *from); /* everything of `from` before what is in `to` */
void item_fail(struct item *item, int code, const struct err *err);
void items_finish_all_signed(struct node_log *l, struct list *list); /* under the head */
void items_drop_all(struct node_log *l);                             /* the log is broken */
/* Done with those that have waited too long for a signature; their entries stay and are signed later. */
void items_expire(struct node_log *l, struct list *list, uint64_t now_ms, const char *why);
/* What a job made of its group: done with the failed and the proven, the rest waits for a signature. */
void items_sort(struct node_log *l, struct list *group, struct list *ret_unsigned, struct bytes note, bool cancelled);

/* log_group.c: on the store thread */
void group_run(struct worker_job *worker);
bool group_has_writes(const struct list *list);

/* log_sign.c: the signer */
bool sign_may_ask(const struct node_log *l);
void sign_take(struct node_log *l, const struct message *reply, const struct err *err);
void sign_failed(struct node_log *l, const struct err *err);
void sign_finish(struct node_log *l); /* the head covers all that is in `signing` */
const char *sign_why_not(const struct node_log *l);

/* log_restore.c */
void restore_run(struct worker_job *worker); /* on the store thread */
void restore_finish(struct node_log *l, bool cancelled);

#endif
