/* mesh_report: reports the state of replication to the operator. */
#include "common/base/minmax.h"
#include "node/replication/inside.h"

const char *mesh_state(const struct mesh *m)
{
    static const char *const words[] = {[MESH_LOADING] = "starting",
                                        [MESH_STARTING] = "starting",
                                        [MESH_RECOVERING] = "recovering",
                                        [MESH_OPEN] = "ready",
                                        [MESH_HALTED] = "halted"};
    return words[m->phase];
}

void mesh_words(const struct mesh *m, char ret[ERR_TEXT_MAX])
{
    struct buf b;
    unsigned needed = 0, have = gossip_ready_count(m->gossip, &needed);
    uint32_t mirrors[COSIGN_MIRRORS_MAX];

    ret[0] = '\0';
    if (m->phase == MESH_HALTED)
        words_copy(ret, ERR_TEXT_MAX, m->halted.text);
    if (m->phase == MESH_STARTING && m->carrier == NULL) /* no mirror can answer without a carrier */
        words_copy(ret, ERR_TEXT_MAX, m->connect_said);
    if (m->phase != MESH_STARTING || ret[0] != '\0')
        return;

    buf_init(&b, ERR_TEXT_MAX - 8);
    size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    buf_printf(&b, "waiting for %u of %u mirrors", needed > have ? needed - have : 0, needed);
    size_t unnamed = b.len;
    for (size_t i = 0; i < count; i++) {
        struct gossip_peer p;
        gossip_peer(m->gossip, mirrors[i], &p);
        if (p.seen_ms == 0)
            buf_printf(&b, "%s %s", b.len == unnamed ? ":" : "", m->members[mirrors[i]]->name);
    }

    /* The carrier does not report why TLS failed, so a wrong local clock looks like unreachable mirrors. */
    if (b.len > unnamed)
        buf_printf(&b, "; are they running, and do their clocks agree with this one?");

    words_copy_bytes(ret, ERR_TEXT_MAX, BYTES(b.p, b.len));
    buf_done(&b);
}

static const char *peer_state(const struct member *o, const struct gossip_author *a, const struct gossip_peer *p)
{
    if (o->damaged)
        return "damaged";
    if (a->frozen)
        return "frozen";
    if (!o->active)
        return "gone";
    if (o->session_state == SESSION_OPEN)
        return "connected";
    return p->seen_ms != 0 || p->connected ? "lost" : "unseen";
}

/* Converts a monotonic time to wall-clock time. */
static uint64_t seen_at(const struct mesh *m, uint64_t seen_ms)
{
    uint64_t now = clock_now_ms(&m->node->clock), ago = mesh_now(m) - seen_ms;
    return seen_ms == 0 || ago > now ? 0 : now - ago;
}

void mesh_audit(const struct mesh *m, struct msg_audit *ret)
{
    static struct msg_audit_peer peers[GOSSIP_NODES_MAX]; /* the answer points into this */
    struct mirrors mirrors;
    uint8_t root[HASH_LEN];
    size_t count = 0;

    members_mirrors(m, MESH_ME, &mirrors);
    *ret = (struct msg_audit){.confirmed_size = m->confirmed.size,
                              .mirrors = mirrors.count,
                              .quorum = mirrors_quorum(mirrors.count),
                              .state = bytes_str(mesh_state(m))};
    node_log_head(m->node->log, &ret->signed_size, root);
    ret->size = ret->signed_size;

    for (uint32_t i = 1; i < m->member_count && count < 1000; i++) {
        const struct member *o = m->members[i];
        struct gossip_author a;
        struct gossip_peer p;
        gossip_author(m->gossip, i, &a);
        gossip_peer(m->gossip, i, &p);
        if (!o->active && a.held.size == 0)
            continue;

        const char *obstacle = o->session_state == SESSION_OPEN ? peer_state_obstacle(m, o) : NULL;
        peers[count++] = (struct msg_audit_peer){.node = bytes_str(o->name),
                                                 .state = bytes_str(peer_state(o, &a, &p)),
                                                 .size = max_u64(a.claimed, a.held.size),
                                                 .held = a.held.size,
                                                 .cosigned = a.cosigned.size,
                                                 .seen_ms = seen_at(m, p.seen_ms),
                                                 .text = bytes_str(o->words),
                                                 .acked = p.acked,
                                                 .no_cosign = bytes_str(obstacle != NULL ? obstacle : "")};
    }

    ret->peers.at = peers;
    ret->peers.count = count;
    confirm_figures(m, ret);
}

void mesh_each_lag(const struct mesh *m, mesh_lag lag, void *arg)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    uint8_t root[HASH_LEN];
    uint64_t size = 0;
    node_log_head(m->node->log, &size, root);

    for (size_t i = 0, count = gossip_mirrors(m->gossip, MESH_ME, mirrors); i < count; i++) {
        struct gossip_peer p;
        gossip_peer(m->gossip, mirrors[i], &p);
        lag(arg, m->members[mirrors[i]]->name, size > p.acked ? size - p.acked : 0);
    }
}

uint64_t mesh_confirmation_age_ms(const struct mesh *m)
{
    uint64_t since_ms = m->confirmed_ms != 0 ? m->confirmed_ms : m->node->started_ms;
    return mesh_now(m) - since_ms;
}

size_t mesh_levels(const struct mesh *m, struct msg_health_peer *ret, size_t max)
{
    if (m->carrier == NULL)
        return 0;

    size_t count = 0;
    for (uint32_t i = 1; i < m->member_count && count < max; i++) {
        const struct member *o = m->members[i];
        unsigned level = carrier_peer_level(m->carrier, i);
        if (o->active && o->session_state == SESSION_OPEN && level > 0)
            ret[count++] = (struct msg_health_peer){bytes_str(o->name), level, bytes_str(o->release)};
    }
    return count;
}
