/* remote_reserve: the client's side of tests/models/reserve.pml. */
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote_connection.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>

#define ATTEMPTS_MAX 16u
#define HASTY_ATTEMPTS 3u /* these do not wait for a slow node that could still complete a majority */
#define GAP_MAX 65536u    /* a node that is needed for the majority could otherwise use up all numbers */
#define PAUSE_STEP_MS 20u

struct votes {
    size_t granted, taken, outdated;
};

static struct votes ask(struct remote *r, bool is_hasty)
{
    const struct remote_round round = {.question = &r->private->reservation,
                                       .expected = MESSAGE_RESERVED,
                                       .need = r->majority,
                                       .counts_refusals = is_hasty};
    struct votes v = {.granted = 0};
    (void)remote_round_run(r, &round);

    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        int code = n->answer != NULL ? remote_code(n->answer->reserved.code) : 0;
        v.granted += n->answer != NULL && code == 0;
        v.taken += code == ERR_STALE;
        v.outdated += code == ERR_DOCUMENTS;

        if (code == ERR_STALE)
            (void)err_set(&n->err, ERR_BUSY, "somebody else has reserved that number");
        else if (code == ERR_DOCUMENTS)
            (void)err_set(&n->err, ERR_STALE, "it has a newer root or roster");
        else if (code == ERR_UNAVAILABLE)
            (void)err_set(&n->err, code, "it is still catching up with the other nodes");
        else if (code == ERR_IDENTITY)
            (void)err_set(&n->err, ERR_REFUSED, "your key does not have the right to do this");
        else if (code != 0)
            (void)err_plain(&n->err, code);
    }
    return v;
}

static bool is_late_anywhere(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->connection->was_late)
            return true;
    return false;
}

/* Returns the highest number that this node is known to have given away, or UINT64_MAX if it would grant none. */
static uint64_t highest_at(const struct remote_node *n, uint64_t asked, uint64_t gap_max)
{
    int code = n->answer != NULL ? remote_code(n->answer->reserved.code) : ERR_UNAVAILABLE;
    uint64_t highest = code == ERR_STALE ? n->answer->reserved.highest : asked;
    if ((code != 0 && code != ERR_STALE) || (highest > asked && highest - asked > gap_max && !mutant("RESERVE_GAP")))
        return UINT64_MAX;
    return max_u64(highest, asked);
}

/* Returns the highest number that every node of some majority reports as taken, or else `asked`. One of those nodes is
 * honest, so this number may be any distance away. */
static uint64_t confirmed_number(const struct remote *r, uint64_t asked)
{
    uint64_t best = asked;
    for (size_t i = 0; i < r->count; i++) {
        const struct message *own = r->nodes[i]->answer;
        if (own == NULL || own->reserved.highest <= best)
            continue;

        size_t count = 0;
        for (size_t k = 0; k < r->count; k++)
            count += r->nodes[k]->answer != NULL && r->nodes[k]->answer->reserved.highest >= own->reserved.highest;
        if (count >= r->majority)
            best = own->reserved.highest;
    }
    return best;
}

/* Returns the lowest number that a majority would grant, or 0 if there is none. */
static uint64_t next_number(const struct remote *r, uint64_t asked, uint64_t gap_max)
{
    uint64_t best = UINT64_MAX;
    for (size_t i = 0; i < r->count; i++) {
        uint64_t candidate = highest_at(r->nodes[i], asked, gap_max);
        if (candidate >= best)
            continue;

        size_t count = 0;
        for (size_t k = 0; k < r->count; k++)
            count += highest_at(r->nodes[k], asked, gap_max) <= candidate;
        if (count >= r->majority)
            best = candidate;
    }
    return best == UINT64_MAX ? 0 : best + 1;
}

static int explain(const struct remote *r, const struct votes *v, struct err *err)
{
    int rc = remote_explain(r, "no majority of the nodes reserved a version number", err);
    if (v->outdated > 0 && v->granted + v->taken + v->outdated >= r->majority)
        rc = ERR_STALE;
    return err_recode(err, rc);
}

static int begin(struct remote *r, struct msg_reserve *request, struct err *err)
{
    struct remote_private *p = r->private;
    request->attempt = BYTES_OF(p->attempt);
    request->roster_version = p->roster->version;
    request->version = max_u64(request->version, 1);
    if (getrandom(p->attempt, sizeof(p->attempt), 0) != (ssize_t)sizeof(p->attempt))
        return err_set(err, ERR_INTERNAL, "the random number generator failed");
    return 0;
}

static int reserve(struct remote *r, struct msg_reserve request, bool gives_way, uint64_t *ret_version, struct err *err)
{
    struct remote_private *p = r->private;
    struct votes v = {.granted = 0};
    TRY(begin(r, &request, err));

    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        p->reservation = (struct message){.type = MESSAGE_RESERVE, .reserve = request};
        v = ask(r, attempt < HASTY_ATTEMPTS);
        if (v.granted >= r->majority) {
            *ret_version = request.version;
            return 0;
        }

        uint64_t next = next_number(r, confirmed_number(r, request.version), GAP_MAX);
        const bool may_wait = attempt < HASTY_ATTEMPTS && is_late_anywhere(r);

        /* A stolen owner key could block a secret with a high number at half of the nodes. The nodes
         * keep the numbers of a secret from being used up, so any gap is safe. */
        if (next == 0 && !may_wait && request.owner.len > 0)
            next = next_number(r, request.version, UINT64_MAX);
        if (next == 0 && !may_wait)
            break;

        if (next != 0 && gives_way) {
            p->reservation.type = 0;
            *ret_version = next;
            return err_set(err, ERR_BUSY, "another command has reserved the next version number; try again");
        }

        if (next != 0)
            request.version = next;
        /* Two clients that retry in step would go on splitting the votes. */
        loop_pause(p->loop, p->attempt[attempt % sizeof(p->attempt)] % (PAUSE_STEP_MS * attempt + 1));
    }

    p->reservation.type = 0;
    return explain(r, &v, err);
}

static struct msg_reserve request_for(struct remote *r, const uint8_t *owner, const uint8_t *id, uint64_t version)
{
    struct remote_private *p = r->private;
    memcpy(p->reserved_owner, owner, ED25519_PUBLIC_LEN);
    memcpy(p->reserved_id, id, ENVELOPE_ID_LEN);
    return (struct msg_reserve){.owner = BYTES_OF(p->reserved_owner),
                                .id = BYTES_OF(p->reserved_id),
                                .version = version,
                                .root_version = shelf_root(r->shelf)->version};
}

int remote_reserve(struct remote *r, const struct remote_reservation *wanted, uint64_t *ret_version, struct err *err)
{
    const uint64_t first = restore_floor(r->shelf) + 1;
    struct msg_reserve request = request_for(r, wanted->owner, wanted->id, wanted->least);
    request.version = max_u64(request.version, first);
    request.fence = wanted->fence;
    TRY(reserve(r, request, wanted->gives_way, ret_version, err));

    if (wanted->has_granted == NULL)
        return 0;

    for (size_t i = 0; i < r->count; i++)
        wanted->has_granted[i] = r->nodes[i]->answer != NULL && r->nodes[i]->answer->reserved.code == 0;
    return 0;
}

int remote_reserve_first(struct remote *r, const uint8_t *owner, struct bytes ids, uint64_t *ret_version,
                         struct err *err)
{
    struct msg_reserve request = request_for(r, owner, ids.p, restore_floor(r->shelf) + 1);
    request.more_ids = BYTES(ids.p + ENVELOPE_ID_LEN, ids.len - ENVELOPE_ID_LEN);
    int rc = reserve(r, request, true, ret_version, err);
    r->private->reservation.type = 0; /* it borrows `ids` */
    return rc;
}

int remote_reserve_status(struct remote *r, uint64_t root_version, uint64_t least, uint64_t *ret_version,
                          struct err *err)
{
    return reserve(r, (struct msg_reserve){.version = least, .root_version = root_version}, false, ret_version, err);
}

int remote_reserve_again(struct remote *r, struct err *err)
{
    if (r->private->reservation.type != MESSAGE_RESERVE)
        return err_set(err, ERR_USAGE, "no version number was reserved");
    const struct votes v = ask(r, false);
    return v.granted >= r->majority ? 0 : explain(r, &v, err);
}
