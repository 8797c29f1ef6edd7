/* logs: keeps the table of the logs of present and former members, and decides whose names this node keeps.
 *
 * In a small network every node keeps all names. In a large one, the author does, and so do the first NAMES_COPIES of
 * its mirrors, with different operators where possible. */
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "node/replication/inside.h"
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define LATE_MS 60000u /* status counts a copy as late if it has not got to entries of this age */

struct mesh_log *logs_find(const struct mesh *m, struct bytes name)
{
    for (size_t i = 0; i < m->log_count; i++)
        if (bytes_is(name, m->logs[i]->name))
            return m->logs[i];
    return NULL;
}

static int add(struct mesh *m, const char *name, struct mesh_log **ret)
{
    *ret = logs_find(m, bytes_str(name));
    if (*ret != NULL)
        return 0;
    if (m->log_count == MESH_LOGS_MAX)
        return ERR_FULL;

    struct mesh_log *log = calloc(1, sizeof(*log));
    if (log == NULL)
        return ERR_NOMEM;
    WORDS_COPY(log->name, name);
    *ret = m->logs[m->log_count++] = log;
    return 0;
}

void logs_done(struct mesh *m)
{
    while (m->log_count > 0)
        free(m->logs[--m->log_count]);
}

/* ---- who keeps a log's names */

/* Leaves the keepers in the first seats, and returns their number. */
static size_t choose_keepers(const struct document *roster, const char *author, struct committee *ret)
{
    *ret = (struct committee){.author = bytes_str(author)};
    for (uint32_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_MIRROR) != 0)
            committee_offer(ret, bytes_str(n->name), bytes_str(n->operator_), i);
    }

    const struct roster_node *own = roster_find(roster, bytes_str(author));
    size_t chosen = 0;
    for (size_t i = 0; i < ret->count && chosen < NAMES_COPIES; i++) {
        const struct seat seat = ret->seat[i];
        if (seat.before > 0 || (own != NULL && bytes_is(seat.operator_, own->operator_)))
            continue;
        ret->seat[i] = ret->seat[chosen];
        ret->seat[chosen++] = seat;
    }
    return ret->count < NAMES_COPIES ? ret->count : NAMES_COPIES;
}

/* The keepers of one log connect to each other, because its author may be gone. */
static bool join_keepers(struct mesh *m, const char *author)
{
    struct committee c;
    const size_t count = choose_keepers(m->roster, author, &c);
    uint32_t keepers[NAMES_COPIES];
    bool is_keeper = false;
    for (size_t i = 0; i < count; i++) {
        keepers[i] = gossip_number(m->gossip, bytes_str(m->roster->roster.nodes[c.seat[i].member].name));
        is_keeper |= keepers[i] == MESH_ME;
    }

    for (size_t i = 0; is_keeper && i < count; i++)
        if (keepers[i] != GOSSIP_NONE)
            m->members[keepers[i]]->keeps_same_names = true;
    return is_keeper;
}

int logs_follow_roster(struct mesh *m)
{
    const struct roster *roster = &m->roster->roster;
    size_t active_count = 0;
    for (size_t i = 0; i < m->log_count; i++)
        m->logs[i]->is_former = false;

    for (uint32_t i = 0; i < gossip_count(m->gossip); i++) {
        struct member *o = m->members[i];
        struct mesh_log *log = NULL;
        TRY(add(m, o->name, &log));
        o->keeps_same_names = false;
        active_count += o->active;
    }
    for (size_t i = 0; i < roster->former_count; i++) {
        struct mesh_log *log = NULL;
        TRY(add(m, roster->former[i].name, &log));
        log->is_former = former_nodes_find_hsm(roster, log->name) == NULL;
    }

    for (size_t i = 0; i < m->log_count; i++) {
        struct mesh_log *log = m->logs[i];
        log->must_read = true;
        log->is_unwanted &= log->is_former;
        log->member = gossip_number(m->gossip, bytes_str(log->name));
        log->keeps_names = i == MESH_ME || active_count <= GOSSIP_DIRECT_MAX || join_keepers(m, log->name);
    }
    logs_ask_again(m);
    return 0;
}

/* ---- asking peers */

void logs_ask_again(struct mesh *m)
{
    for (size_t i = 0; i < m->log_count; i++)
        m->logs[i]->gap_retry = m->logs[i]->former_retry = (struct retry){0, 0};
}

void logs_retry_later(const struct mesh *m, struct retry *r)
{
    r->wait_ms = r->wait_ms == 0 ? MESH_COPY_MS : min_u64(2 * r->wait_ms, MESH_COPY_MAX_MS);
    r->at_ms = mesh_now(m) + r->wait_ms;
}

bool logs_is_revoked(const struct mesh *m, uint32_t peer)
{
    const struct document *status = shelf_last_status(m->node->shelf);
    return status == NULL || status_revokes(status, REVOKED_NODE, bytes_str(m->members[peer]->name));
}

bool logs_may_ask(const struct mesh *m, uint32_t peer)
{
    const struct member *o = m->members[peer];
    return o->active && o->session_state == SESSION_OPEN && m->carrier != NULL && mesh_now(m) >= o->copy_at_ms &&
           carrier_peer_level(m->carrier, peer) != 0;
}

/* It is tested each time, so that the choice needs no restart. Any doubt keeps the names here. */
bool logs_are_names_local(const struct mesh *m)
{
    return (access(m->node->config->names_are_local, F_OK) == 0 || errno != ENOENT) && !mutant("NAMES_LOCAL");
}

/* ---- the report */

size_t mesh_copies(const struct mesh *m, struct msg_log_copy *ret, size_t max)
{
    size_t count = 0;
    for (size_t i = 0; i < m->log_count && count < max; i++) {
        const struct mesh_log *log = m->logs[i];
        const bool is_current = log->member != GOSSIP_NONE && m->members[log->member]->active;
        if (!log->is_loaded || log->is_unwanted || !(is_current || log->is_former))
            continue;

        struct msg_log_copy *c = &ret[count++];
        *c = (struct msg_log_copy){.node = bytes_str(log->name),
                                   .size = log->size,
                                   .keeps_names = log->keeps_names && !(i == MESH_ME && logs_are_names_local(m)),
                                   .from = log->names.from,
                                   .to = log->names.next,
                                   .missing = log->names.missing,
                                   .gap = min_u64(log->names.gap, log->names.next)};
        c->is_late = log->behind_ms != 0 && log->behind_ms + LATE_MS < clock_now_ms(&m->node->clock);
        if (i == MESH_ME && log->names.next >= log->size)
            c->to = UINT64_MAX / 2; /* it has the rows of all entries since it started */
    }
    return count;
}
