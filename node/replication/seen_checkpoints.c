/* seen_checkpoints: keeps checkpoints received from peers and workloads while a search for a fork may need them.
 *
 * Checkpoints from workloads have their own slots, so that a peer cannot evict them. If one contradicts the stored log
 * and no proof of a fork is found, the node logs that and repeats the search. */
#include "node/replication/inside.h"
#include <string.h>

#define SEARCH_AGAIN_MS 10000u
#define LOOK_MS 1000u

int seen_checkpoints_verify(struct mesh *m, uint32_t author, struct bytes note, struct tree_head *ret)
{
    struct member *o = m->members[author];
    struct checkpoint c;
    uint8_t hash[HASH_LEN];
    if (!o->has_log)
        return ERR_NOT_FOUND;

    /* The last verified note is remembered, which saves a signature check when it arrives again. */
    sha256(note, hash);
    if (!o->checked_ok || !hash_equal(hash, o->checked_hash)) {
        TRY(checkpoint_open(note, &o->log, &c, NULL));
        memcpy(o->checked_hash, hash, HASH_LEN);
        o->checked = checkpoint_head(&c);
        o->checked_ok = true;
    }
    *ret = o->checked;
    return 0;
}

static void forget_note(struct note_seen *s)
{
    buf_done(&s->note);
    buf_init(&s->note, CHECKPOINT_MAX);
    s->head = (struct tree_head){.size = 0};
    s->again_ms = 0;
}

static void set_note(struct note_seen *s, const struct tree_head *head, struct bytes note)
{
    forget_note(s);
    buf_put(&s->note, note);
    s->head = *head;
}

void seen_checkpoints_add(struct mesh *m, uint32_t author, const struct tree_head *head, struct bytes note)
{
    struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        if (o->seen[i].note.len > 0 && head_equal(&o->seen[i].head, head))
            return;
    set_note(&o->seen[o->seen_next++ % MESH_NOTES_SEEN], head, note);
}

struct bytes seen_checkpoints_find(const struct mesh *m, uint32_t author, const struct tree_head *head)
{
    const struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++)
        if (o->shown[i].note.len > 0 && head_equal(&o->shown[i].head, head))
            return buf_view(&o->shown[i].note);
    for (size_t i = 0; i < MESH_NOTES_SEEN; i++)
        if (o->seen[i].note.len > 0 && head_equal(&o->seen[i].head, head))
            return buf_view(&o->seen[i].note);
    return BYTES_NONE;
}

/* Uses a free slot, or replaces the largest checkpoint if that is larger. Smaller ones can be checked sooner. */
static void keep_shown(struct member *o, const struct tree_head *head, struct bytes note)
{
    struct note_seen *at = &o->shown[0];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len > 0 && head_equal(&s->head, head))
            return;
        if (at->note.len > 0 && (s->note.len == 0 || s->head.size > at->head.size))
            at = s;
    }

    if (at->note.len == 0 || at->head.size > head->size)
        set_note(at, head, note);
}

void seen_checkpoints_searched(struct mesh *m, uint32_t author, const struct tree_head *head, bool again)
{
    struct member *o = m->members[author];
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len == 0 || !head_equal(&s->head, head))
            continue;
        if (again)
            s->again_ms = mesh_now(m) + SEARCH_AGAIN_MS;
        else
            forget_note(s);
    }
}

/* Resubmits the checkpoints that the core has evicted, and drops those that it has resolved. */
static void check_shown(struct mesh *m, uint32_t author)
{
    struct member *o = m->members[author];
    uint64_t now = mesh_now(m);
    for (size_t i = 0; i < MESH_NOTES_SHOWN; i++) {
        struct note_seen *s = &o->shown[i];
        if (s->note.len == 0 || now < s->again_ms || gossip_doubts(m->gossip, author, &s->head))
            continue;

        gossip_shown(m->gossip, author, &s->head, now);
        if (!gossip_doubts(m->gossip, author, &s->head))
            forget_note(s);
    }
}

void mesh_shown(struct mesh *m, struct bytes author, struct bytes note)
{
    uint32_t number = gossip_number(m->gossip, author);
    if (m->stopping || m->phase == MESH_LOADING || number == GOSSIP_NONE)
        return;
    struct tree_head head;
    if (seen_checkpoints_verify(m, number, note, &head) != 0)
        return;

    gossip_shown(m->gossip, number, &head, mesh_now(m));
    if (!gossip_doubts(m->gossip, number, &head))
        return;

    check_shown(m, number);
    keep_shown(m->members[number], &head, note);
}

void seen_checkpoints_tick(struct mesh *m)
{
    uint64_t now = mesh_now(m);
    if (now - m->looked_ms < LOOK_MS)
        return;

    m->looked_ms = now;
    for (uint32_t i = 0; i < m->member_count; i++)
        check_shown(m, i);
}
