/* checkpoint_set: waits for mirrors, then takes the checkpoint that was asked for. */
#include "common/ledger/checkpoint_set.h"
#include "common/ledger/tiles.h"
#include <string.h>
#include <time.h>

#define PAUSE_MS 20u

static const char *const words[CHECKPOINT_SET_KINDS] = {"signed", "confirmed", "witnessed"};

void checkpoint_set_init(struct checkpoint_set *n)
{
    for (size_t i = 0; i < CHECKPOINT_SET_KINDS; i++)
        buf_init(&n->note[i], (size_t)2 * CHECKPOINT_MAX);
    buf_init(&n->witnesses, CHECKPOINT_MAX);
}

void checkpoint_set_done(struct checkpoint_set *n)
{
    for (size_t i = 0; i < CHECKPOINT_SET_KINDS; i++)
        buf_done(&n->note[i]);
    buf_done(&n->witnesses);
}

int checkpoint_set_kind(const char *word, enum checkpoint_set_kind *ret, struct err *err)
{
    enum checkpoint_set_kind kind = word == NULL ? CHECKPOINT_SET_BEST : CHECKPOINT_SET_SIGNED;
    while (kind < CHECKPOINT_SET_KINDS && strcmp(word, words[kind]) != 0)
        kind++;
    if (word != NULL && kind == CHECKPOINT_SET_KINDS)
        return err_set(err, ERR_USAGE, "--until: '%s' is none of signed, confirmed, witnessed", word);
    *ret = kind;
    return 0;
}

static uint64_t size_of(const struct checkpoint_set *n, enum checkpoint_set_kind kind)
{
    struct checkpoint c;
    return checkpoint_peek(buf_view(&n->note[kind]), &c, NULL) == 0 ? c.size : 0;
}

static int read_anew(const struct checkpoint_source *source, struct checkpoint_set *n, struct err *err)
{
    checkpoint_set_done(n);
    checkpoint_set_init(n);
    TRY(source->read(source->arg, n, err));
    if (!buf_ok(&n->note[CHECKPOINT_SET_SIGNED]) || !buf_ok(&n->note[CHECKPOINT_SET_CONFIRMED]) ||
        !buf_ok(&n->note[CHECKPOINT_SET_WITNESSED]) || !buf_ok(&n->witnesses))
        return err_set(err, ERR_NOMEM, "no memory for checkpoints");
    if (n->note[CHECKPOINT_SET_SIGNED].len == 0)
        return err_set(err, ERR_NOT_FOUND, "this node has no signed checkpoint yet: nothing to export");
    return 0;
}

/* A log that nobody has ever confirmed has no mirrors to wait for. */
static bool is_awaited(const struct checkpoint_set *n, enum checkpoint_set_kind kind, uint64_t size)
{
    uint64_t confirmed = size_of(n, CHECKPOINT_SET_CONFIRMED);
    return confirmed < size && (kind == CHECKPOINT_SET_CONFIRMED || (kind == CHECKPOINT_SET_BEST && confirmed > 0));
}

static enum checkpoint_set_kind best_of(const struct checkpoint_set *n, uint64_t size)
{
    if (size > 0 && size_of(n, CHECKPOINT_SET_WITNESSED) >= size)
        return CHECKPOINT_SET_WITNESSED;
    return size > 0 && size_of(n, CHECKPOINT_SET_CONFIRMED) >= size ? CHECKPOINT_SET_CONFIRMED : CHECKPOINT_SET_SIGNED;
}

int checkpoint_set_choose(const struct checkpoint_source *source, enum checkpoint_set_kind kind,
                          struct checkpoint_set *n, struct bytes *ret_note, struct checkpoint *ret_head,
                          struct err *err)
{
    const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
    TRY(read_anew(source, n, err));
    uint64_t size = size_of(n, CHECKPOINT_SET_SIGNED);
    for (unsigned ms = 0; source->is_running && ms < CHECKPOINT_SET_WAIT_MS && is_awaited(n, kind, size);
         ms += PAUSE_MS) {
        (void)nanosleep(&pause, NULL);
        TRY(read_anew(source, n, err));
    }
    if (kind == CHECKPOINT_SET_BEST)
        kind = best_of(n, size);
    if (n->note[kind].len == 0)
        return err_set(err, ERR_UNAVAILABLE, "no checkpoint of this log is %s yet: %s", words[kind],
                       kind == CHECKPOINT_SET_CONFIRMED ? "see enfilade audit status"
                                                        : "see `witnesses` in its node.yaml, and the node's messages");
    *ret_note = buf_view(&n->note[kind]);
    return checkpoint_peek(*ret_note, ret_head, err);
}

int checkpoint_set_write(const struct checkpoint_set *n, const char *folder, uint64_t size, struct err *err)
{
    bool is_reached = size_of(n, CHECKPOINT_SET_WITNESSED) <= size;
    TRY(tiles_put(folder, CHECKPOINT_SET_WITNESSES_FILE, buf_view(&n->witnesses), err));
    return tiles_put(folder, CHECKPOINT_SET_WITNESSED_FILE,
                     is_reached ? buf_view(&n->note[CHECKPOINT_SET_WITNESSED]) : BYTES_NONE, err);
}
