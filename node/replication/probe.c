/* probe: tells a peer that is slow from a connection that a firewall has silently dropped.
 *
 * A cosignature can take seconds in a busy HSM, so a late answer proves nothing about the connection. If a peer has
 * been silent for a while, it gets a request that every release answers from its event loop, without disk or token. */
#include "node/replication/inside.h"

static void on_probe_answer(struct mesh_call *c, struct message *answer)
{
    struct member *o = c->mesh->members[c->peer];
    (void)answer; /* any answer, also to another call, has moved silent_since_ms */
    o->is_probed = false;
    o->is_unresponsive = mesh_now(c->mesh) - o->silent_since_ms >= MESH_PROBE_MS;
}

void probe_if_silent(struct mesh *m, uint32_t peer)
{
    struct member *o = m->members[peer];
    const bool owes_answer = o->session_state == SESSION_OPEN && o->call_count > 0;
    if (!owes_answer || o->is_probed || mesh_now(m) - o->silent_since_ms < MESH_SILENCE_MS)
        return;

    struct mesh_call *c = mesh_call_new(m, peer, on_probe_answer);
    if (c == NULL)
        return;

    /* No log has an entry at this index, so the answer is only the size of the peer's log. */
    struct message get = {.type = MESSAGE_SEGMENT_GET,
                          .segment_get = {.author = bytes_str(o->name), .from = UINT64_MAX}};
    o->is_probed = true;
    c->deadline_ms = MESH_PROBE_MS;
    mesh_call_send(c, &get);
}
