/* log_state: the state changes of the log that its writing, signing and restoring code share. */
#include "node/ledger/log_inside.h"

uint64_t log_monotonic(const struct node_log *l)
{
    return clock_monotonic_ms(&l->clock);
}

void node_log_measure(struct node_log *l, uint64_t took_ms)
{
    if (took_ms < LOG_SLOW_MS)
        l->slow_count = 0;
    else if (l->slow_count < LOG_SLOW_COUNT)
        l->slow_count++;
}

void log_ready(struct node_log *l, const struct err *err)
{
    l->state = err == NULL ? LOG_OPEN : LOG_FAILED;
    l->ready(l->ready_arg, err);
}

/* Notifies the owner that this checkpoint is stored. */
void log_tell_head(struct node_log *l, uint64_t size, const uint8_t root[HASH_LEN])
{
    if (l->on_head == NULL || size <= l->told_size)
        return;
    l->told_size = size;
    l->on_head(l->head_arg, size, root);
}

void log_break(struct node_log *l, const struct err *err)
{
    if (!l->halted)
        l->broken = *err;
}

int log_refusal(const struct node_log *l)
{
    if (l->broken.code != 0)
        return l->halted ? l->broken.code : ERR_INTEGRITY;
    return l->state == LOG_OPEN ? 0 : ERR_BUSY;
}

void log_drop_restore(struct node_log *l, const struct err *err)
{
    if (l->restore.done == NULL || l->restore.running)
        return; /* a running restore belongs to the store thread */

    struct restore r = l->restore;
    l->restore = (struct restore){.done = NULL};
    r.done(r.arg, err);
}

void log_drop_all(struct node_log *l)
{
    items_drop_all(l);
    log_drop_restore(l, &l->broken);
    if (l->state == LOG_STARTING && !l->job.in_flight)
        log_ready(l, &l->broken);
}
