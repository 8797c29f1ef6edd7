/* confirm: collects the cosignatures of each round of the node's own log, and gives receipts to those who wait. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/audit_levels.h"
#include "common/documents/shelf_revision.h"
#include "common/ledger/entry.h"
#include "node/ledger/own_checkpoints.h"
#include "node/replication/inside.h"
#include <string.h>

#define NO_MIRRORS "the policy asks for confirmed entries and the roster has no other node with the role mirror"

static struct cosigning *find_round(struct mesh *m, const struct tree_head *head)
{
    for (size_t i = 0; i < MESH_ROUNDS; i++) {
        struct cosigning *r = &m->rounds[i];
        if (head->size > 0 && head_equal(&r->head, head))
            return r;
    }
    return NULL;
}

void confirm_round(struct mesh *m, const struct tree_head *head, struct bytes note)
{
    if (find_round(m, head) != NULL)
        return;

    struct cosigning *r = &m->rounds[m->rounds_next++ % MESH_ROUNDS];
    buf_done(&r->note);
    *r = (struct cosigning){.head = *head};
    buf_init(&r->note, CHECKPOINT_MAX);
    buf_put(&r->note, note);
}

/* If the current round is for the note that is replaced here, it keeps a copy, because a mirror may still need it. */
bool confirm_signed(struct mesh *m, const struct tree_head *head, struct bytes note)
{
    const struct tree_head *round = gossip_round(m->gossip);
    struct buf copy;
    buf_init(&copy, CHECKPOINT_MAX);
    buf_put(&copy, note);
    if (!buf_ok(&copy)) {
        buf_done(&copy);
        return false;
    }

    if (round != NULL && head_equal(round, &m->newest))
        confirm_round(m, round, buf_view(&m->newest_note));

    buf_done(&m->newest_note);
    m->newest_note = copy;
    m->newest = *head;
    return true;
}

struct bytes confirm_note(const struct mesh *m, uint64_t size)
{
    for (size_t i = 0; i < MESH_ROUNDS; i++)
        if (m->rounds[i].head.size == size && m->rounds[i].note.len > 0)
            return buf_view(&m->rounds[i].note);
    return m->newest.size == size ? buf_view(&m->newest_note) : BYTES_NONE;
}

static bool is_own_mirror(const struct mesh *m, uint32_t peer)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    for (size_t i = 0; i < count; i++)
        if (mirrors[i] == peer)
            return true;
    return false;
}

bool confirm_take(struct mesh *m, const struct mesh_call *c, struct bytes cosignature)
{
    struct cosigning *r = find_round(m, &c->head);
    struct checkpoint head = {.size = c->head.size};
    if (r == NULL || cosignature.len != COSIGN_LEN)
        return false;

    memcpy(head.origin, m->members[MESH_ME]->log.name, sizeof(head.origin));
    memcpy(head.root, c->head.root, HASH_LEN);
    if (cosign_verify(&head, &m->members[c->peer]->mirror, cosignature.p, NULL) != 0)
        return false;

    /* A mirror counts only once, so it cannot make up a quorum alone. */
    for (size_t i = 0; i < r->count; i++)
        if (r->from[i] == c->peer)
            return true;
    if (!is_own_mirror(m, c->peer) || r->count == COSIGN_MIRRORS_MAX)
        return true; /* it has left the mirrors: the core knows whether it counts */

    r->from[r->count] = c->peer;
    memcpy(r->cosignature[r->count++], cosignature.p, COSIGN_LEN);
    m->figures.cosignatures++;
    return true;
}

void confirm_enough(struct mesh *m)
{
    struct cosigning *r = find_round(m, gossip_confirmed(m->gossip));
    if (r != NULL)
        r->enough = r->count;
}

void confirm_held(struct mesh *m)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < count; i++) {
        struct gossip_peer p;
        gossip_peer(m->gossip, mirrors[i], &p);
        if (p.connected && p.acked < least)
            least = p.acked;
    }

    if (least != UINT64_MAX)
        figures_held(&m->figures, least, mesh_now(m));
}

/* A mirror that has answered late still counts as connected here, because this check matters most on a busy machine. */
bool mesh_is_held(const struct mesh *m)
{
    uint32_t mirrors[COSIGN_MIRRORS_MAX];
    size_t count = gossip_mirrors(m->gossip, MESH_ME, mirrors);
    uint64_t size;
    uint8_t root[HASH_LEN];
    if (m->phase != MESH_OPEN)
        return true;

    node_log_head(m->node->log, &size, root);
    for (size_t i = 0; i < count; i++) {
        struct gossip_peer p;
        gossip_peer(m->gossip, mirrors[i], &p);
        if (m->members[mirrors[i]]->session_state == SESSION_OPEN && p.acked < size)
            return false;
    }
    return node_log_is_idle(m->node->log);
}

/* ---- the confirmed note */

static int make_note(const struct mesh *m, const struct cosigning *r, enum audit_level level, struct buf *ret,
                     struct err *err)
{
    struct mirrors mirrors;
    struct checkpoint c = {.size = r->head.size};
    buf_init(ret, CHECKPOINT_MAX);
    buf_put(ret, buf_view(&r->note));

    size_t count = r->enough > 0 ? r->enough : r->count;
    memcpy(c.origin, m->members[MESH_ME]->log.name, sizeof(c.origin));
    memcpy(c.root, r->head.root, HASH_LEN);
    for (size_t i = 0; i < count; i++) { /* each was valid when it came, but the mirror's key may have changed */
        const struct note_key *key = &m->members[r->from[i]]->mirror;
        if (cosign_verify(&c, key, r->cosignature[i], NULL) == 0)
            cosign_line(key, r->cosignature[i], ret);
    }

    if (!buf_ok(ret))
        return err_set(err, ERR_TOO_LONG, "checkpoint: too long with its cosignatures");

    members_mirrors(m, MESH_ME, &mirrors);
    return checkpoint_has_quorum(buf_view(ret), &m->members[MESH_ME]->log, &mirrors, level, &c, err);
}

static void keep_run(struct mesh_job *j)
{
    if (buf_ok(&j->confirmed))
        (void)!mirror_put_own_confirmed(j->mesh->node->store, buf_view(&j->confirmed), (size_t)j->to, &j->err);
}

static void on_kept(struct mesh_job *j)
{
    if (j->err.code != 0 && j->err.code != ERR_CLOSED)
        log_warn("cannot store a confirmed checkpoint: %s", j->err.text);
}

void confirm_save(struct mesh *m)
{
    if (!m->is_confirmed_unsaved)
        return;
    struct mesh_job *j = mesh_job_new(m, MESH_ME, keep_run, on_kept);
    if (j == NULL)
        return;

    m->is_confirmed_unsaved = false;
    m->keep_ms = max_u64(m->keep_ms, mesh_now(m)) + MESH_KEEP_MS;
    buf_put(&j->confirmed, buf_view(&m->confirmed_note));
    j->to = m->confirmed_signed_len;
    mesh_job_submit(j, m->node->store_thread);
}

/* A quiet node stores each confirmed note at once, and a busy one stores only the newest from time to time. No receipt
 * waits for this commit. If a crash loses it, the mirrors confirm the log again at the start. */
static void keep_when_due(struct mesh *m)
{
    if (mesh_now(m) + MESH_KEEP_BURST * MESH_KEEP_MS > m->keep_ms)
        confirm_save(m);
}

/* ---- those who wait */

static void on_receipt(struct log_append *a, const struct err *err)
{
    struct mesh_wait *w = a->arg;
    w->done(w, a->receipt, err);
}

static void push(struct mesh *m, struct mesh_wait *w, int code)
{
    w->code = code;
    w->next = NULL;
    if (m->waits_last != NULL)
        m->waits_last->next = w;
    else
        m->waits = w;
    m->waits_last = w;
    m->wait_count++;
}

static enum audit_level level_of(const struct mesh_wait *w)
{
    return w->accepts_majority ? AUDIT_MAJORITY : AUDIT_CONFIRMED;
}

static void give_receipt(struct mesh *m, struct mesh_wait *w, struct bytes note)
{
    w->append = (struct log_append){.arg = w, .done = on_receipt};
    int rc = node_log_receipt_under(m->node->log, &w->append, w->index, note);
    if (rc != 0)
        push(m, w, rc);
}

/* The newest entries are in memory, so the loop reads them itself. On the store thread, a receipt would wait behind
 * commits. Returns false for an older entry or after an error, which give_receipt then reports. */
static bool give_fresh_receipt(struct mesh *m, struct mesh_wait *w, const struct tree_head *head, struct bytes note)
{
    if (head->size - w->index > MESH_FRESH_MAX || node_log_broken(m->node->log) != NULL)
        return false;

    CLEANUP(buf_done) struct buf entry;
    CLEANUP(buf_done) struct buf receipt;
    buf_init(&entry, ENTRY_MAX);
    buf_init(&receipt, RECEIPT_MAX);
    if (own_checkpoints_receipt(m->node->store, w->index, head, note, &entry, &receipt) != 0)
        return false;

    w->append = (struct log_append){.entry_bytes = buf_view(&entry), .entry_index = w->index};
    w->done(w, buf_view(&receipt), NULL);
    return true;
}

static struct mesh_wait *take_all(struct mesh *m)
{
    struct mesh_wait *all = m->waits;
    m->waits = m->waits_last = NULL;
    m->wait_count = 0;
    return all;
}

/* The note of this head has just reached the quorum of this level. */
static void give_all(struct mesh *m, const struct tree_head *head, struct bytes note, enum audit_level level)
{
    for (struct mesh_wait *w = take_all(m), *next; w != NULL; w = next) {
        next = w->next;
        if (w->code != 0 || w->index >= head->size || level < level_of(w))
            push(m, w, w->code);
        else if (!give_fresh_receipt(m, w, head, note))
            give_receipt(m, w, note);
    }
}

void confirm_reached(struct mesh *m, const struct gossip_action *a)
{
    struct cosigning *r = find_round(m, &a->head);
    struct buf note;
    struct err err = {.code = 0};
    if (r == NULL || r->head.size < m->confirmed.size)
        return;

    int rc = make_note(m, r, AUDIT_CONFIRMED, &note, &err);
    r->enough = 0; /* under another roster the others may be needed */
    if (rc != 0) {
        log_warn("size %llu has its quorum, but not under the current roster: %s", (unsigned long long)r->head.size,
                 err.text);
        buf_done(&note);
        return;
    }

    buf_done(&m->confirmed_note);
    m->confirmed_note = note;
    m->confirmed_signed_len = r->note.len;
    m->confirmed = r->head;
    m->confirmed_ms = mesh_now(m);

    m->figures.rounds++;
    figures_confirmed(&m->figures, r->head.size, mesh_now(m));
    m->is_confirmed_unsaved = true;

    give_all(m, &m->confirmed, buf_view(&m->confirmed_note), AUDIT_CONFIRMED);
    keep_when_due(m);
}

/* Such a note serves only releases. Pruning, exports and witnesses wait for the full quorum. */
void confirm_majority_reached(struct mesh *m, const struct gossip_action *a)
{
    const struct cosigning *r = find_round(m, &a->head);
    struct buf note;
    if (r == NULL || r->head.size < m->majority.size)
        return;

    if (make_note(m, r, AUDIT_MAJORITY, &note, NULL) != 0) { /* the roster has changed, and the core counts again */
        buf_done(&note);
        return;
    }

    buf_done(&m->majority_note);
    m->majority_note = note;
    m->majority = r->head;
    give_all(m, &m->majority, buf_view(&m->majority_note), AUDIT_MAJORITY);
}

unsigned mesh_audit_levels(const struct mesh *m)
{
    if (m->audit_levels_revision == shelf_revision(m->node->shelf))
        return m->audit_levels;
    return audit_levels_in_force(m->node->shelf);
}

void confirm_follow_policies(struct mesh *m)
{
    m->audit_levels = mesh_audit_levels(m);
    m->audit_levels_revision = shelf_revision(m->node->shelf);
    gossip_use_majority(m->gossip, audit_levels_have(m->audit_levels, AUDIT_MAJORITY), mesh_now(m));
}

/* Checks the note against the current roster, as the next stage will, because a mirror's key may have changed. If that
 * fails, a new checkpoint follows soon: every roster gets an entry, and so does every workload that returns. */
static bool has_quorum_still(const struct mesh *m, const struct buf *note, const struct mirrors *mirrors,
                             enum audit_level level)
{
    struct checkpoint c;
    return checkpoint_has_quorum(buf_view(note), &m->members[MESH_ME]->log, mirrors, level, &c, NULL) == 0;
}

void mesh_confirm(struct mesh *m, struct mesh_wait *w, uint64_t entry_index)
{
    struct mirrors mirrors;
    w->index = entry_index;
    w->since_ms = mesh_now(m);

    members_mirrors(m, MESH_ME, &mirrors);
    if (m->stopping)
        push(m, w, ERR_CLOSED);
    else if (m->phase == MESH_HALTED)
        push(m, w, ERR_EQUIVOCATION);
    else if (mirrors.count == 0 || m->wait_count >= MESH_WAITS_MAX)
        push(m, w, ERR_QUORUM);
    else if (entry_index < m->confirmed.size && has_quorum_still(m, &m->confirmed_note, &mirrors, level_of(w)))
        give_receipt(m, w, buf_view(&m->confirmed_note));
    else if (entry_index < m->majority.size && has_quorum_still(m, &m->majority_note, &mirrors, level_of(w)))
        give_receipt(m, w, buf_view(&m->majority_note));
    else
        push(m, w, 0);
}

size_t mesh_mirrors(const struct mesh *m, size_t *ret_connected)
{
    uint32_t numbers[COSIGN_MIRRORS_MAX];
    size_t count = gossip_mirrors(m->gossip, MESH_ME, numbers);
    *ret_connected = 0;
    for (size_t i = 0; i < count; i++)
        *ret_connected += m->members[numbers[i]]->session_state == SESSION_OPEN;
    return count;
}

int mesh_may_confirm(const struct mesh *m, enum audit_level level, struct err *err)
{
    size_t connected = 0;
    if (m == NULL)
        return err_set(err, ERR_QUORUM, "this node does not take part in gossip: nothing can be confirmed");
    if (m->phase == MESH_HALTED)
        return err_set(err, m->halted.code, "%s", m->halted.text);

    size_t count = mesh_mirrors(m, &connected);
    if (count == 0)
        return err_set(err, ERR_QUORUM, NO_MIRRORS);
    unsigned quorum = committee_quorum_for(level, count);
    if (connected < quorum && mesh_now(m) >= m->redial_until_ms)
        return err_set(err, ERR_QUORUM,
                       "the policy asks for confirmed entries, and only %zu of the %u required mirrors are connected",
                       connected, quorum);
    return 0;
}

/* Returns the largest number of cosignatures of a round that includes this entry. */
static size_t cosigners(const struct mesh *m, uint64_t index)
{
    size_t most = 0;
    for (size_t i = 0; i < MESH_ROUNDS; i++)
        if (m->rounds[i].head.size > index && m->rounds[i].count > most)
            most = m->rounds[i].count;
    return most;
}

static void give_up(struct mesh *m, struct mesh_wait *w)
{
    struct err err = {.code = 0};
    struct mirrors mirrors;
    members_mirrors(m, MESH_ME, &mirrors);

    if (w->code == ERR_EQUIVOCATION)
        err = m->halted;
    else if (w->code != 0 && w->code != ERR_QUORUM)
        (void)err_set(&err, w->code, "no receipt for entry %llu: %s", (unsigned long long)w->index,
                      err_advice_text(w->code));
    else if (mirrors.count == 0)
        (void)err_set(&err, ERR_QUORUM, NO_MIRRORS);
    else
        (void)err_set(&err, ERR_QUORUM,
                      "entry %llu is written, but only %zu of the %u required mirrors have cosigned it after %llu ms",
                      (unsigned long long)w->index, cosigners(m, w->index),
                      committee_quorum_for(level_of(w), mirrors.count),
                      (unsigned long long)(mesh_now(m) - w->since_ms));
    w->done(w, BYTES_NONE, &err);
}

void mesh_token_load(struct mesh *m, unsigned waiting_count, unsigned served_count)
{
    if (waiting_count + served_count == 0)
        m->batch_until_ms = 0;
    else if (waiting_count > 0 && m->batch_until_ms == 0)
        m->batch_until_ms = mesh_now(m) + MESH_BATCH_MS;
}

/* The list is taken out first, because `done` may start another wait. */
void confirm_tick(struct mesh *m)
{
    uint64_t now = mesh_now(m);
    keep_when_due(m);

    for (struct mesh_wait *w = take_all(m), *next; w != NULL; w = next) {
        next = w->next;
        bool is_in_progress = gossip_expects_quorum(m->gossip, level_of(w)) || now < m->redial_until_ms;
        const uint64_t limit_ms = is_in_progress ? MESH_CONFIRM_MAX_MS : MESH_CONFIRM_MS;
        if (w->code == 0 && now - w->since_ms < limit_ms)
            push(m, w, 0);
        else
            give_up(m, w);
    }
}

void confirm_done(struct mesh *m, const struct err *why)
{
    for (struct mesh_wait *w = take_all(m), *next; w != NULL; w = next) {
        next = w->next;
        w->done(w, BYTES_NONE, why);
    }
}

/* ---- for the operator */

static size_t list_times(const uint64_t bucket[FIGURES_BUCKETS], struct msg_audit_time ret[FIGURES_BUCKETS])
{
    size_t count = 0;
    for (unsigned i = 0; i < FIGURES_BUCKETS; i++)
        if (bucket[i] > 0)
            ret[count++] = (struct msg_audit_time){.ms = figures_bucket_ms(i), .count = bucket[i]};
    return count;
}

void confirm_figures(const struct mesh *m, struct msg_audit *ret)
{
    static struct msg_audit_time confirm[FIGURES_BUCKETS], hold[FIGURES_BUCKETS];
    static struct msg_counter counters[8];
    struct carrier_counts c = {0};
    if (m->carrier != NULL)
        carrier_counts(m->carrier, &c);

    const struct msg_counter now[] = {{bytes_str("heads"), m->figures.heads},
                                      {bytes_str("confirmed_heads"), m->figures.rounds},
                                      {bytes_str("cosignatures"), m->figures.cosignatures},
                                      {bytes_str("sent_records"), c.sent},
                                      {bytes_str("sent_bytes"), c.sent_bytes},
                                      {bytes_str("received_records"), c.received},
                                      {bytes_str("received_bytes"), c.received_bytes},
                                      {bytes_str("dialled"), c.dialled}};
    memcpy(counters, now, sizeof(counters));

    ret->figures.at = counters;
    ret->figures.count = COUNT_OF(now);
    ret->confirm_ms.at = confirm;
    ret->confirm_ms.count = list_times(m->figures.confirm_ms, confirm);
    ret->hold_ms.at = hold;
    ret->hold_ms.count = list_times(m->figures.hold_ms, hold);
}
