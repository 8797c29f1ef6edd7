/* members: keeps the table of the roster's nodes, indexed by the numbers that the gossip core assigns. */
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

static int add_member(struct mesh *m, const char *name)
{
    struct member *o = calloc(1, sizeof(*o));
    if (o == NULL)
        return ERR_NOMEM;

    WORDS_COPY(o->name, name);
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        buf_init(&o->seen[i].note, CHECKPOINT_MAX);
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++)
        buf_init(&o->shown[i].note, CHECKPOINT_MAX);
    buf_init(&o->fork, FORK_MAX);

    m->members[m->member_count++] = o;
    return 0;
}

void members_done(struct mesh *m)
{
    for (uint32_t i = 0; i < m->member_count; i++) {
        struct member *o = m->members[i];
        for (size_t k = 0; k < MESH_NOTES_SEEN; k++)
            buf_done(&o->seen[k].note);
        for (size_t k = 0; k < MESH_NOTES_SHOWN; k++)
            buf_done(&o->shown[k].note);
        buf_done(&o->fork);
        free(o);
    }
    m->member_count = 0;
}

/* Allocates the new members first, because nothing may fail once the core has the new roster. */
static int make_room(struct mesh *m, const struct gossip_member *at, size_t count)
{
    size_t needed = gossip_count(m->gossip);
    for (size_t i = 0; i < count; i++)
        needed += gossip_number(m->gossip, bytes_str(at[i].name)) == GOSSIP_NONE;

    while (m->member_count < needed && m->member_count < GOSSIP_NODES_MAX)
        TRY(add_member(m, ""));
    return 0;
}

static void update_member(struct member *o, const struct document *roster)
{
    const struct roster_node *n = roster_find(roster, bytes_str(o->name));
    o->active = n != NULL && (n->roles & NODE_HSM) != 0;
    o->is_mirror = o->active && (n->roles & NODE_MIRROR) != 0;
    o->address[0] = '\0';
    if (!o->active)
        return;

    if (o->has_log && memcmp(o->log.public, n->log.public, sizeof(o->log.public)) != 0)
        o->checked_ok = false; /* the cached checkpoint was verified with the old key */
    o->has_log = true;         /* never reset, so that a former member's log can still be verified */
    o->log = n->log;
    o->mirror = n->mirror;
    memcpy(o->address, n->gossip, sizeof(n->gossip));
}

/* Passes the roster to the core, then updates each member's name, roles, keys and address. */
static int take_roster(struct mesh *m, const struct document *roster)
{
    struct gossip_member *at = calloc(roster->roster.count + 1, sizeof(*at));
    size_t count = 0;
    if (at == NULL)
        return ERR_NOMEM;

    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) != 0)
            at[count++] = (struct gossip_member){
                .name = n->name, .operator_ = n->operator_, .author = true, .mirror = (n->roles & NODE_MIRROR) != 0};
    }

    int rc = make_room(m, at, count);
    if (rc == 0)
        rc = gossip_roster(m->gossip, at, count, mesh_now(m));
    free(at);
    TRY(rc);

    for (uint32_t i = 0; i < m->member_count; i++) {
        struct member *o = m->members[i];
        if (o->name[0] == '\0' && i < gossip_count(m->gossip))
            WORDS_COPY(o->name, gossip_name(m->gossip, i));
        update_member(o, roster);
    }
    return 0;
}

void members_mirrors(const struct mesh *m, uint32_t author, struct mirrors *ret)
{
    ret->count = roster_mirrors(m->roster, bytes_str(m->members[author]->name), ret->key);
}

int members_roster(struct mesh *m, struct err *err)
{
    struct document *roster = shelf_roster(m->node->shelf);
    if (roster == NULL && m->roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "no roster: put the network's roster into the documents directory");
    if (roster == NULL)
        return 0; /* gossip keeps the previous roster until a new one arrives */

    int rc = take_roster(m, roster);
    if (rc != 0)
        return err_set(err, rc, "cannot apply the roster: %s", err_advice_text(rc));

    document_ref(roster);
    document_unref(m->roster);
    m->roster = roster;
    hello_roster(m->hello, roster);

    rc = logs_follow_roster(m);
    return rc == 0 ? 0 : err_set(err, rc, "cannot list the logs of the roster: %s", err_advice_text(rc));
}
