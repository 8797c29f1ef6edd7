/* mesh_call: sends one request to a peer within its session and delivers the answer. */
#include "common/base/cleanup.h"
#include "node/replication/inside.h"
#include <stdlib.h>

static void session_lost(struct mesh *m, uint32_t peer)
{
    if (m->members[peer]->session_state == SESSION_OPEN)
        m->members[peer]->session_state = SESSION_NONE;
}

struct mesh_call *mesh_call_new(struct mesh *m, uint32_t peer,
                                void (*done)(struct mesh_call *c, struct message *answer))
{
    struct mesh_call *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return NULL;

    *c = (struct mesh_call){.mesh = m, .peer = peer, .deadline_ms = GOSSIP_CALL_MS, .done = done};
    m->busy++;
    return c;
}

void mesh_call_fail_later(struct mesh_call *c)
{
    c->next = c->mesh->late_calls;
    c->mesh->late_calls = c;
}

struct bytes *mesh_call_session(struct message *m)
{
    switch (m->type) {
    case MESSAGE_SEGMENT:
        return &m->segment.session;
    case MESSAGE_SEGMENT_GET:
        return &m->segment_get.session;
    case MESSAGE_FRONTIER:
        return &m->frontier.session;
    case MESSAGE_PROOF_GET:
        return &m->proof_get.session;
    case MESSAGE_PEER_STATE_GET:
        return &m->peer_state_get.session;
    case MESSAGE_FORK_PUSH:
        return &m->fork_push.session;
    default:
        return NULL;
    }
}

bool mesh_call_is_busy(const struct message *answer)
{
    return answer != NULL && answer->type == MESSAGE_GOSSIP_OK &&
           answer->gossip_ok.result == (uint64_t)err_wire(ERR_BUSY);
}

static void on_answer(void *arg, struct bytes record, const struct err *err)
{
    struct mesh_call *c = arg;
    struct mesh *m = c->mesh;
    struct message *answer = NULL;

    m->members[c->peer]->call_count--;
    if (err == NULL)
        m->members[c->peer]->silent_since_ms = mesh_now(m);

    if (err == NULL && record_unpack(record, &answer, NULL) != 0)
        answer = NULL;
    if (answer != NULL && answer->type == MESSAGE_GOSSIP_OK &&
        answer->gossip_ok.result == (uint64_t)err_wire(ERR_IDENTITY))
        session_lost(m, c->peer);

    c->done(c, m->stopping ? NULL : answer);
    if (!c->taken)
        message_free(answer);
    free(c);
    mesh_leave(m);
}

static bool try_send(struct mesh_call *c, struct message *request)
{
    struct mesh *m = c->mesh;
    struct member *o = m->members[c->peer];
    struct bytes *session = mesh_call_session(request);
    if (session != NULL)
        *session = BYTES_OF(o->session);
    request->level = m->carrier != NULL ? carrier_peer_level(m->carrier, c->peer) : 0;

    const bool lacks_session = session != NULL && o->session_state != SESSION_OPEN;
    if (m->carrier == NULL || c->peer >= CARRIER_PEERS_MAX || lacks_session)
        return false;

    CLEANUP(buf_done) struct buf record;
    buf_init(&record, RECORD_PEER_MAX);
    if (record_pack(request, &record, &(struct err){0}) != 0)
        return false;
    return carrier_call(m->carrier, c->peer, buf_view(&record), c->deadline_ms, on_answer, c) == 0;
}

void mesh_call_send(struct mesh_call *c, struct message *request)
{
    struct member *o = c->mesh->members[c->peer];
    if (!try_send(c, request)) {
        mesh_call_fail_later(c);
        return;
    }

    o->call_count++;
    if (o->call_count == 1)
        o->silent_since_ms = mesh_now(c->mesh);
}

void mesh_call_finish_failed(struct mesh *m)
{
    struct mesh_call *calls = m->late_calls;
    m->late_calls = NULL;
    for (struct mesh_call *c; (c = calls) != NULL;) {
        calls = c->next;
        c->done(c, NULL);
        free(c);
        mesh_leave(m);
    }
}
