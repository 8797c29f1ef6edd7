/* newest: waits for mirrors, then takes the checkpoint that was asked for. */
#include "common/ledger/newest.h"
#include "common/ledger/tiles.h"
#include <string.h>
#include <time.h>

#define PAUSE_MS 20u

static const char *const words[NEWEST_KINDS] = {"signed", "confirmed", "witnessed"};

void newest_init(struct newest *n)
{
    for (size_t i = 0; i < NEWEST_KINDS; i++)
        buf_init(&n->note[i], (size_t)2 * CHECKPOINT_MAX);
    buf_init(&n->witnesses, CHECKPOINT_MAX);
}

void newest_done(struct newest *n)
{
    for (size_t i = 0; i < NEWEST_KINDS; i++)
        buf_done(&n->note[i]);
    buf_done(&n->witnesses);
}

int newest_kind(const char *word, enum newest_kind *ret, struct err *err)
{
    enum newest_kind kind = word == NULL ? NEWEST_BEST : NEWEST_SIGNED;
    while (kind < NEWEST_KINDS && strcmp(word, words[kind]) != 0)
        kind++;
    if (word != NULL && kind == NEWEST_KINDS)
        return err_set(err, ERR_USAGE, "--until: '%s' is none of signed, confirmed, witnessed", word);
    *ret = kind;
    return 0;
}

static uint64_t size_of(const struct newest *n, enum newest_kind kind)
{
    struct checkpoint c;
    return checkpoint_peek(buf_view(&n->note[kind]), &c, NULL) == 0 ? c.size : 0;
}

static int read_anew(const struct newest_source *source, struct newest *n, struct err *err)
{
    newest_done(n);
    newest_init(n);
    TRY(source->read(source->arg, n, err));
    if (!buf_ok(&n->note[NEWEST_SIGNED]) || !buf_ok(&n->note[NEWEST_CONFIRMED]) ||
        !buf_ok(&n->note[NEWEST_WITNESSED]) || !buf_ok(&n->witnesses))
        return err_set(err, ERR_NOMEM, "no memory for checkpoints");
    if (n->note[NEWEST_SIGNED].len == 0)
        return err_set(err, ERR_NOT_FOUND, "this node has no signed checkpoint yet: nothing to export");
    return 0;
}

/* A log that nobody has ever confirmed has no mirrors to wait for. */
static bool is_awaited(const struct newest *n, enum newest_kind kind, uint64_t size)
{
    uint64_t confirmed = size_of(n, NEWEST_CONFIRMED);
    return confirmed < size && (kind == NEWEST_CONFIRMED || (kind == NEWEST_BEST && confirmed > 0));
}

static enum newest_kind best_of(const struct newest *n, uint64_t size)
{
    if (size > 0 && size_of(n, NEWEST_WITNESSED) >= size)
        return NEWEST_WITNESSED;
    return size > 0 && size_of(n, NEWEST_CONFIRMED) >= size ? NEWEST_CONFIRMED : NEWEST_SIGNED;
}

int newest_choose(const struct newest_source *source, enum newest_kind kind, struct newest *n, struct bytes *ret_note,
                  struct checkpoint *ret_head, struct err *err)
{
    const struct timespec pause = {.tv_nsec = PAUSE_MS * 1000000L};
    TRY(read_anew(source, n, err));
    uint64_t size = size_of(n, NEWEST_SIGNED);
    for (unsigned ms = 0; source->is_running && ms < NEWEST_WAIT_MS && is_awaited(n, kind, size); ms += PAUSE_MS) {
        (void)nanosleep(&pause, NULL);
        TRY(read_anew(source, n, err));
    }
    if (kind == NEWEST_BEST)
        kind = best_of(n, size);
    if (n->note[kind].len == 0)
        return err_set(err, ERR_UNAVAILABLE, "no checkpoint of this log is %s yet: %s", words[kind],
                       kind == NEWEST_CONFIRMED ? "see enfilade audit status"
                                                : "see `witnesses` in its node.yaml, and the node's messages");
    *ret_note = buf_view(&n->note[kind]);
    return checkpoint_peek(*ret_note, ret_head, err);
}

int newest_write(const struct newest *n, const char *folder, uint64_t size, struct err *err)
{
    bool is_reached = size_of(n, NEWEST_WITNESSED) <= size;
    TRY(tiles_put(folder, NEWEST_WITNESSES_FILE, buf_view(&n->witnesses), err));
    return tiles_put(folder, NEWEST_WITNESSED_FILE, is_reached ? buf_view(&n->note[NEWEST_WITNESSED]) : BYTES_NONE,
                     err);
}
