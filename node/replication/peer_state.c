/* peer_state: knows which mirrors would cosign now, also while this node writes no entries.
 *
 * Two things count against a mirror. It may say so itself, when it is asked every few seconds. Or it may have owed a
 * cosignature for longer than a release waits, which also covers mirrors that are far behind. A release never uses this
 * knowledge, which may be out of date: it tries every connected mirror. */
#include "common/base/cleanup.h"
#include "node/base/refusals.h"
#include "node/replication/inside.h"

#define QUIET_PERIOD_MS 15000u
#define URGENT_PERIOD_MS 1000u /* while a fault or a refusal may end at any moment */

/* ---- asking and answering */

static void on_answer(struct mesh_call *c, struct message *answer)
{
    struct member *o = c->mesh->members[c->peer];
    o->is_state_asked = false;
    if (answer == NULL || answer->type != MESSAGE_PEER_STATE)
        return;

    o->fault = answer->peer_state.fault;
    refusals_learn_grants(c->mesh->node, answer->peer_state.granted);
}

void peer_state_ask_if_due(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    const bool is_urgent = o->fault != 0 || refusals_are_open(m->node);
    const bool is_due = mesh_now(m) - o->state_asked_ms >= (is_urgent ? URGENT_PERIOD_MS : QUIET_PERIOD_MS);
    if (o->session_state != SESSION_OPEN || o->is_state_asked || !is_due)
        return;

    o->state_asked_ms = mesh_now(m);
    struct mesh_call *c = mesh_call_new(m, peer, on_answer);
    if (c == NULL)
        return;

    CLEANUP(buf_done) struct buf tags;
    buf_init(&tags, (size_t)REFUSALS_MAX * REFUSALS_TAG_LEN);
    refusals_write_tags(m->node, &tags);
    o->is_state_asked = true;
    mesh_call_send(c, &(struct message){.type = MESSAGE_PEER_STATE_GET, .peer_state_get.tags = buf_view(&tags)});
}

void peer_state_answer(struct mesh *m, struct incoming *in)
{
    CLEANUP(buf_done) struct buf granted;
    buf_init(&granted, (size_t)REFUSALS_MAX * (REFUSALS_TAG_LEN + 8));
    refusals_write_grants(m->node, in->message->peer_state_get.tags, &granted);

    const uint64_t fault = m->fault.code != 0 ? err_wire(m->fault.code) : 0;
    incoming_answer(m, in->request,
                    &(struct message){.type = MESSAGE_PEER_STATE, .peer_state = {fault, buf_view(&granted)}});
}

void mesh_set_fault(struct mesh *m, const struct err *fault)
{
    m->fault = *fault;
}

const struct err *mesh_fault(const struct mesh *m)
{
    return &m->fault;
}

/* ---- counting */

const char *peer_state_obstacle(const struct mesh *m, const struct member *o)
{
    if (o->fault == err_wire(ERR_TOKEN))
        return "its token does not work";
    if (o->fault == err_wire(ERR_CLOCK))
        return "its clock is wrong";
    if (o->fault == err_wire(ERR_FULL))
        return "its store or its disk is nearly full";
    if (o->fault == err_wire(ERR_STORAGE))
        return "it cannot write to its store";
    if (o->fault != 0)
        return "it reports a fault";
    if (o->lacks_pruned)
        return "it has missed entries that were pruned or lost in a restore. If that lasts, stop it, move "
               "/var/lib/enfilade-node aside, and start it again";

    const bool is_overdue = o->owes_since_ms != 0 && mesh_now(m) - o->owes_since_ms > MESH_CONFIRM_MAX_MS;
    return is_overdue ? "it is catching up, or its token, disk or clock has a fault" : NULL;
}

size_t mesh_cosigners(const struct mesh *m, size_t *ret_able)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    const size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    *ret_able = 0;
    for (size_t i = 0; i < count; i++) {
        const struct member *o = m->members[mirrors[i]];
        *ret_able += o->session_state == SESSION_OPEN && peer_state_obstacle(m, o) == NULL;
    }
    return count;
}

int mesh_would_confirm(const struct mesh *m, enum audit_level level, struct err *err)
{
    TRY(mesh_may_confirm(m, level, err));

    size_t able = 0;
    const unsigned quorum = committee_quorum_for(level, mesh_cosigners(m, &able));
    if (able >= quorum || mesh_now(m) < m->redial_until_ms)
        return 0;
    return err_set(err, ERR_QUORUM,
                   "too few mirrors are cosigning, %zu of the required %u: check their tokens and disks", able, quorum);
}

bool mesh_is_peer_down(const struct mesh *m, const char *node)
{
    const uint32_t number = gossip_number(m->gossip, bytes_str(node));
    if (number == GOSSIP_NONE || number == MESH_ME)
        return false;

    const struct member *o = m->members[number];
    const bool is_called = !bytes_is_zero(BYTES_OF(o->identity));
    const bool cannot_release = o->fault != 0 && o->fault != err_wire(ERR_FULL);
    return is_called && (o->session_state != SESSION_OPEN || cannot_release);
}
