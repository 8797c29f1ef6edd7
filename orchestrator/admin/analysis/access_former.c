/* access_former: looks up the seal key of every node that once held a slot in all known rosters. */
#include "orchestrator/admin/analysis/access_former.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/documents/former_nodes.h"
#include "common/documents/repair.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/remote/remote_rosters.h"
#include <stdio.h>
#include <string.h>

#define ARRAY_BYTES_MAX ((size_t)64 << 20)

/* ---- the history */

struct operated_key {
    uint8_t seal[EC_POINT_LEN];
    name_text operator_;
};

static bool has_key(const struct access_history *h, const uint8_t seal[EC_POINT_LEN], const char *operator_)
{
    const struct operated_key *keys = (const void *)h->keys.p;
    for (size_t i = 0; i < h->keys.len / sizeof(*keys); i++)
        if (memcmp(keys[i].seal, seal, EC_POINT_LEN) == 0 && str_equal(keys[i].operator_, operator_))
            return true;
    return false;
}

static void add_key(struct access_history *h, const uint8_t seal[EC_POINT_LEN], const char *operator_)
{
    if (has_key(h, seal, operator_))
        return;

    struct operated_key key = {.operator_ = ""};
    memcpy(key.seal, seal, EC_POINT_LEN);
    WORDS_COPY(key.operator_, operator_);
    buf_put(&h->keys, BYTES(&key, sizeof(key)));
}

void access_history_add(struct access_history *h, const struct roster *roster)
{
    for (const struct roster_node *n = roster->nodes; n < roster->nodes + roster->count; n++) {
        if ((n->roles & NODE_HSM) == 0)
            continue;
        add_key(h, n->seal, n->operator_);
        add_key(h, roster_keys_newest_seal(n), n->operator_);
    }
}

struct fetching {
    struct access_history *history;
    const struct past_nodes *past;
};

/* Verification costs more than parsing, so it is left out for a roster that adds nothing. */
static bool add_past_roster(void *arg, struct bytes note)
{
    const struct fetching *f = arg;
    const size_t known_len = f->history->keys.len;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct bytes text;
    if (note_text(note, &text, NULL) == 0 && document_parse(text, "a past roster", &d, NULL) == 0 &&
        d->type == DOCUMENT_ROSTER)
        access_history_add(f->history, &d->roster);

    if (f->history->keys.len > known_len && !f->past->is_authentic(f->past->source, note))
        f->history->keys.len = known_len;
    return true;
}

void access_history_fetch(struct remote *r, struct access_history *ret)
{
    buf_init(&ret->keys, ARRAY_BYTES_MAX);
    if (r == NULL)
        return;

    if (shelf_roster(r->shelf) != NULL)
        access_history_add(ret, &shelf_roster(r->shelf)->roster);

    CLEANUP(remote_rosters_done) struct remote_rosters rosters = {.first = NULL};
    const struct past_nodes *past = remote_rosters_past(&rosters, r);
    (void)past->each_roster(past->source, add_past_roster, &(struct fetching){ret, past});
}

void access_history_done(struct access_history *h)
{
    buf_done(&h->keys);
}

/* ---- the shares of one secret */

struct search {
    const struct access_history *history;
    const struct roster *roster;
    const struct envelope *effective;
    size_t stage;
    struct buf *found;
};

static void add_share(const struct search *s, const struct envelope_member *now, const char *node, const char *who)
{
    const struct roster_node *holder = former_nodes_find_hsm(s->roster, now->node);
    if (holder != NULL && str_equal(holder->name, node) && str_equal(holder->operator_, who))
        return;

    const struct access_former_share *known = (const void *)s->found->p;
    for (size_t i = 0; i < s->found->len / sizeof(*known); i++)
        if (known[i].member == now && str_equal(known[i].node, node) && str_equal(known[i].operator_, who))
            return;

    struct access_former_share share = {.member = now};
    WORDS_COPY(share.node, node);
    WORDS_COPY(share.operator_, who);
    buf_put(s->found, BYTES(&share, sizeof(share)));
}

static int add_operators(void *arg, size_t stage, const struct envelope_member *m)
{
    const struct search *s = arg;
    const struct envelope_member *now = holders_in_slot(&s->effective->stages[stage], m->slot);
    if (stage != s->stage || now == NULL)
        return 0;

    const struct roster_node *listed = former_nodes_find_hsm(s->roster, m->node);
    if (listed != NULL)
        add_share(s, now, m->node, listed->operator_);

    bool is_known = listed != NULL;
    const struct operated_key *keys = (const void *)s->history->keys.p;
    for (size_t i = 0; i < s->history->keys.len / sizeof(*keys); i++) {
        if (memcmp(keys[i].seal, m->seal, EC_POINT_LEN) != 0)
            continue;
        add_share(s, now, m->node, keys[i].operator_);
        is_known = true;
    }

    if (!is_known) {
        name_text unknown;
        (void)snprintf(unknown, sizeof(unknown), "the operator of %.40s", m->node);
        add_share(s, now, m->node, unknown);
    }
    return buf_ok(s->found) ? 0 : ERR_NOMEM;
}

int access_former_find(const struct access_history *h, const struct roster *roster, const struct document *sealed,
                       const struct envelope *effective, struct buf *shares, struct err *err)
{
    const struct access_history none = {.keys.len = 0};
    struct search s = {.history = h != NULL ? h : &none, .roster = roster, .effective = effective, .found = shares};
    buf_done(shares);
    buf_init(shares, ARRAY_BYTES_MAX);
    if (!buf_ok(&s.history->keys))
        return err_nomem(err);

    for (; roster != NULL && s.stage < effective->stage_count; s.stage++)
        if (repair_each_holder(sealed, s.stage, add_operators, &s) != 0)
            return err_nomem(err);
    return 0;
}
