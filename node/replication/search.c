/* search: where does a peer's copy of a log differ from ours? And what happens once a fork is proven.
 *
 * The root of the first m entries follows from the inclusion proof of entry m-1 in the tree of m (all its hashes are
 * left siblings), so that ProofGet is enough to look for the first m where the two copies differ:
 *
 *   LOOKING ──► ASKING note ──┬── same size: the two notes are the proof
 *   (ours)                    └── COMPARING at m, by halves ──► PROVING entry m-1 on both sides ──► fork, or nothing
 *
 * Nothing that the peer says is believed on the way: fork_make verifies what comes out. What its own checkpoint says is
 * not asked for: an author could answer with its other branch. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "node/ledger/tree_rows.h"
#include "node/replication/inside.h"
#include <stdlib.h>
#include <string.h>

#define SEARCH_BUSY_MS 30000u /* so long after its beginning a busy peer is asked again */

enum step { LOOKING, NOTING, COMPARING, PROVING };

struct search {
    struct mesh *mesh;
    uint32_t author, peer;
    enum step step;
    bool over;                      /* to be freed with the next tick */
    bool contradicts;               /* their checkpoint and what is held here cannot both be true */
    uint64_t index, size, again_ms; /* what was asked for last; again_ms: the peer was busy, it is asked again then */
    uint64_t began_ms;
    struct tree_head theirs, ours;
    struct buf their_note, our_note;
    uint64_t same, differs, at; /* sizes at which the roots are the same, and are not */
    uint8_t our_root[HASH_LEN], our_leaf[HASH_LEN], our_path[MERKLE_PROOF_MAX][HASH_LEN];
    unsigned our_count;
    struct search *next;
};

/* ---- a fork is proven */

static void keep_run(struct mesh_job *j)
{
    int rc = forks_put(j->mesh->node->store, buf_view(&j->bytes), &j->flag, &j->err);
    (void)err_complete(&j->err, rc);
}

static void write_down(struct mesh *m, struct bytes fork)
{
    if (m->evidence_count < MESH_EVIDENCE_MAX)
        sha256(fork, m->evidence[m->evidence_count++]);
}

static void on_kept(struct mesh_job *j)
{
    struct mesh *m = j->mesh;
    struct member *o = m->members[j->author];
    if (m->stopping)
        return;
    if (j->request != 0)
        incoming_answer_error(m, j->request, j->err.code);
    if (j->err.code != 0) {
        log_error("the proof that %s's log has forked could not be stored: %s", o->name, j->err.text);
        gossip_searched(m->gossip, j->author, mesh_now(m)); /* the next peer brings it again */
        return;
    }
    if (o->fork.len == 0)
        buf_put(&o->fork, buf_view(&j->bytes));
    if (j->flag) {
        log_error("%s has signed two conflicting logs: the proof is kept ('enfilade audit evidence'), and this node "
                  "has stopped storing and cosigning its log",
                  o->name);
        write_down(m, buf_view(&j->bytes));
    }
    gossip_fork(m->gossip, j->author, mesh_now(m));
}

int search_judge(const struct mesh *m, struct bytes fork, uint32_t *ret_author)
{
    struct fork_seen seen = {.owner = NULL};
    char name[NAME_MAX_LEN + 1];
    *ret_author =
        fork_author(fork, name, sizeof(name), NULL) == 0 ? gossip_number(m->gossip, bytes_str(name)) : GOSSIP_NONE;
    if (*ret_author == GOSSIP_NONE || !m->members[*ret_author]->has_log)
        return ERR_NOT_FOUND;
    if (m->members[*ret_author]->fork.len > 0)
        return 0;
    int rc = fork_verify(fork, &m->members[*ret_author]->log, &seen, NULL);
    message_free(seen.owner);
    return rc;
}

void search_found(struct mesh *m, uint32_t author, struct bytes fork, uint64_t request)
{
    struct mesh_job *j = mesh_job_new(m, author, keep_run, on_kept);
    if (j == NULL) {
        if (request != 0)
            incoming_answer_error(m, request, ERR_BUSY);
        else
            gossip_searched(m->gossip, author, mesh_now(m)); /* it is found again */
        return;
    }
    j->request = request;
    buf_put(&j->bytes, fork);
    mesh_job_submit(j, m->node->store_thread);
}

static void on_evidence(struct log_append *a, const struct err *err)
{
    struct mesh *m = a->arg;
    m->evidence_writing = false;
    mesh_leave(m);
    if (err != NULL && err->code != ERR_TOKEN)
        return; /* again with a tick */
    m->evidence_count--;
    memmove(m->evidence[0], m->evidence[1], m->evidence_count * HASH_LEN);
}

static void write_evidence(struct mesh *m)
{
    if (m->evidence_count == 0 || m->evidence_writing || m->phase != MESH_OPEN || !m->told)
        return;
    m->evidence_append = (struct log_append){
        .entry = {.type = ENTRY_EVIDENCE, .document_hash = BYTES_OF(m->evidence[0])}, .done = on_evidence, .arg = m};
    m->evidence_writing = node_log_append(m->node->log, &m->evidence_append) == 0;
    m->busy += m->evidence_writing;
}

/* ---- the search */

static void ask_theirs(struct search *s, uint64_t index, uint64_t size);

static void search_free(struct search *s)
{
    buf_done(&s->their_note);
    buf_done(&s->our_note);
    free(s);
}

void search_done(struct mesh *m)
{
    for (struct search *s; (s = m->searches) != NULL;) {
        m->searches = s->next;
        search_free(s);
    }
}

void search_tick(struct mesh *m)
{
    for (struct search **at = &m->searches; *at != NULL;) {
        struct search *s = *at;
        if (s->over) {
            *at = s->next;
            search_free(s);
            continue;
        }
        if (s->again_ms != 0 && mesh_now(m) >= s->again_ms)
            ask_theirs(s, s->index, s->size);
        at = &s->next;
    }
    write_evidence(m);
}

static void end(struct search *s, const char *why)
{
    struct mesh *m = s->mesh;
    struct member *o = m->members[s->author];
    s->over = true;
    if (s->contradicts && !m->stopping && !head_equal(&o->contradicted, &s->theirs)) {
        o->contradicted = s->theirs; /* said once */
        log_error("a checkpoint of %s's log of size %llu that was presented here contradicts the stored copy of that "
                  "log, but no peer supplies the proof of a fork: %s",
                  o->name, (unsigned long long)s->theirs.size, why);
    }
    log_debug("no fork of %s's log was proven: %s", o->name, why);
    if (m->stopping)
        return;
    seen_checkpoints_searched(m, s->author, &s->theirs, s->contradicts);
    gossip_searched(m->gossip, s->author, mesh_now(m));
}

static void conclude(struct search *s, uint64_t index, const struct fork_side *a, const struct fork_side *b)
{
    struct mesh *m = s->mesh;
    CLEANUP(buf_done) struct buf fork;
    struct err err = {.code = 0};
    buf_init(&fork, FORK_MAX);
    int rc = fork_make(bytes_str(m->members[s->author]->name), &m->members[s->author]->log, index, a, b, &fork, &err);
    if (rc == 0) {
        s->over = true;
        seen_checkpoints_searched(m, s->author, &s->theirs, false);
        search_found(m, s->author, buf_view(&fork), 0);
    } else
        end(s, err.text);
}

/* Root of the first `size` entries, from the path of the last of them. */
static void root_of(const uint8_t leaf[HASH_LEN], const uint8_t (*path)[HASH_LEN], unsigned count,
                    uint8_t ret[HASH_LEN])
{
    memcpy(ret, leaf, HASH_LEN);
    for (unsigned i = 0; i < count; i++)
        merkle_node(path[i], ret, ret);
}

/* ---- our side: on the store thread */

static int prove(struct mesh_job *j, uint64_t index, uint64_t size)
{
    proof_done(&j->proof);
    memset(&j->proof, 0, sizeof(j->proof));
    return mirror_prove(j->mesh->node->store, j->own ? BYTES_NONE : bytes_str(j->name), index, size, &j->proof,
                        &j->err);
}

static void take_note(struct mesh_job *j, const struct buf *note, uint64_t held)
{
    struct checkpoint c;
    if (note->len == 0 || checkpoint_open(buf_view(note), &j->log, &c, NULL) != 0 || c.size > held ||
        c.size <= j->head.size)
        return;
    j->head = checkpoint_head(&c);
    buf_done(&j->note);
    buf_init(&j->note, CHECKPOINT_MAX);
    buf_put(&j->note, buf_view(note));
}

/* The note of their very size, if j->proof has one; else the largest whose entries are all here. j->to: their size;
 * j->from: how much the own log holds; j->bytes: its newest note, which may not be stored yet. Fills j->head and
 * j->note. */
static void find_note(struct mesh_job *j)
{
    struct buf notes[3];
    uint64_t held = j->from;
    struct store *s = j->mesh->node->store;
    struct store_txn *t = NULL;
    int rc = store_begin(s, false, &t, &j->err);
    if (rc == 0 && j->own)
        rc = tree_minimum(t, &j->state.minimum, &j->err);
    else if (rc == 0 && mirror_state(t, bytes_str(j->name), &j->state, &j->err) == 0)
        held = j->state.held.size;
    store_abort(t);
    for (size_t i = 0; i < 3; i++)
        buf_init(&notes[i], CHECKPOINT_MAX);
    if (rc == 0)
        rc = mirror_notes(s, j->own ? BYTES_NONE : bytes_str(j->name), &notes[0], &notes[1], &notes[2], &j->err);
    if (rc == 0 && j->to <= held)
        take_note(j, &j->proof.note, held);
    for (size_t i = 0; i < 3; i++) {
        if (rc == 0 && j->head.size != j->to)
            take_note(j, &notes[i], i == 0 ? UINT64_MAX : held); /* the newest may be of their size, entries or not */
        buf_done(&notes[i]);
    }
    if (rc == 0 && j->head.size != j->to)
        take_note(j, &j->bytes, held);
    if (j->head.size > held && j->head.size != j->to) { /* no entries to prove with */
        j->head.size = 0;
        rc = ERR_NOT_FOUND;
    }
    if (rc == 0 && j->head.size == 0)
        rc = ERR_NOT_FOUND;
    j->err.code = 0;
    if (rc != 0)
        (void)err_set(&j->err, rc, "no local checkpoint to compare with");
}

/* j->flag: theirs is a head of what is held. Nearly every search ends so: a receipt names a head that came here in one
 * segment with later ones. */
static void look_run(struct mesh_job *j)
{
    uint8_t root[HASH_LEN];
    if (j->to > 0 && prove(j, j->to - 1, j->to) == 0) {
        root_of(j->proof.leaf, (const uint8_t(*)[HASH_LEN])j->proof.path, j->proof.count, root);
        j->flag = hash_equal(root, j->search->theirs.root);
    }
    if (!j->flag)
        find_note(j);
}

void search_prove_run(struct mesh_job *j)
{
    int rc = prove(j, j->index, j->to);
    (void)err_complete(&j->err, rc);
}

/* ---- their side */

static void on_theirs(struct mesh_call *c, struct message *answer);
static void compared(struct search *s, const uint8_t their_root[HASH_LEN]);

static void ask_theirs(struct search *s, uint64_t index, uint64_t size)
{
    struct mesh *m = s->mesh;
    struct mesh_call *c = s->peer != GOSSIP_NONE ? mesh_call_new(m, s->peer, on_theirs) : NULL;
    if (c == NULL) {
        end(s, "there is no peer to ask");
        return;
    }
    c->search = s;
    s->index = index;
    s->size = size;
    s->again_ms = 0;
    struct message get = {
        .type = MESSAGE_PROOF_GET,
        .proof_get = {.author = bytes_str(m->members[s->author]->name), .index = index, .size = size}};
    mesh_call_send(c, &get);
}

static void on_ours(struct mesh_job *j)
{
    struct search *s = j->search;
    if (j->err.code != 0 || j->mesh->stopping) {
        end(s, j->err.text);
        return;
    }
    memcpy(s->our_leaf, j->proof.leaf, HASH_LEN);
    memcpy(s->our_path, j->proof.path, sizeof(s->our_path));
    s->our_count = j->proof.count;
    root_of(s->our_leaf, (const uint8_t(*)[HASH_LEN])s->our_path, s->our_count, s->our_root);
    if (s->step == COMPARING && s->at == s->theirs.size)
        compared(s, s->theirs.root);
    else
        ask_theirs(s, j->index, s->step == PROVING ? s->theirs.size : j->to);
}

static void prove_ours(struct search *s, uint64_t index, uint64_t size)
{
    struct mesh_job *j = mesh_job_new(s->mesh, s->author, search_prove_run, on_ours);
    if (j == NULL) {
        end(s, "out of memory");
        return;
    }
    j->search = s;
    j->index = index;
    j->to = size;
    mesh_job_submit(j, s->mesh->node->store_thread);
}

static void compare_next(struct search *s)
{
    if (s->differs - s->same <= 1) {
        s->step = PROVING;
        prove_ours(s, s->differs - 1, s->ours.size);
        return;
    }
    s->at = s->same + (s->differs - s->same) / 2;
    prove_ours(s, s->at - 1, s->at);
}

/* Both notes are there. */
static void compare_notes(struct search *s)
{
    const struct fork_side a = {.note = buf_view(&s->our_note)}, b = {.note = buf_view(&s->their_note)};
    if (s->ours.size == s->theirs.size) {
        conclude(s, 0, &a, &b);
        return;
    }
    s->step = COMPARING; /* first where one of them ends: without a difference there, there is none */
    s->at = s->ours.size < s->theirs.size ? s->ours.size : s->theirs.size;
    prove_ours(s, s->at - 1, s->at);
}

static bool take_their_note(struct search *s, struct bytes note)
{
    struct tree_head head;
    if (seen_checkpoints_verify(s->mesh, s->author, note, &head) != 0 || !head_equal(&head, &s->theirs))
        return false;
    buf_put(&s->their_note, note);
    return buf_ok(&s->their_note);
}

static void compared(struct search *s, const uint8_t their_root[HASH_LEN])
{
    bool is_same = hash_equal(their_root, s->our_root);
    if (s->differs == 0 && is_same) {
        end(s, "the copies agree as far as both go");
        return;
    }
    s->contradicts = s->contradicts || (!is_same && s->at == s->theirs.size);
    if (is_same)
        s->same = s->at;
    else
        s->differs = s->at;
    compare_next(s);
}

static bool is_busy(const struct search *s, const struct message *answer)
{
    return mesh_call_is_busy(answer) && mesh_now(s->mesh) - s->began_ms < SEARCH_BUSY_MS;
}

static void on_theirs(struct mesh_call *c, struct message *answer)
{
    struct search *s = c->search;
    uint8_t path[MERKLE_PROOF_MAX][HASH_LEN], root[HASH_LEN];
    bool is_good = answer != NULL && answer->type == MESSAGE_PROOF && answer->proof.leaf.len == HASH_LEN;
    if (is_busy(s, answer)) {
        s->again_ms = mesh_now(s->mesh) + MESH_RETRY_MS;
        return;
    }
    for (size_t i = 0; is_good && i < answer->proof.path.count; i++) {
        is_good = i < MERKLE_PROOF_MAX && answer->proof.path.at[i].hash.len == HASH_LEN;
        if (is_good)
            memcpy(path[i], answer->proof.path.at[i].hash.p, HASH_LEN);
    }
    if (!is_good) {
        end(s, "the peer sends no proofs");
        return;
    }
    unsigned count = (unsigned)answer->proof.path.count;
    struct fork_side ours = {
        .note = buf_view(&s->our_note), .path = (const uint8_t(*)[HASH_LEN])s->our_path, .path_count = s->our_count};
    struct fork_side theirs = {
        .note = buf_view(&s->their_note), .path = (const uint8_t(*)[HASH_LEN])path, .path_count = count};
    if (s->step == NOTING) {
        if (take_their_note(s, answer->proof.note))
            compare_notes(s);
        else
            end(s, "the peer does not send the checkpoint");
    } else if (s->step == COMPARING) {
        root_of(answer->proof.leaf.p, (const uint8_t(*)[HASH_LEN])path, count, root);
        compared(s, root);
    } else {
        memcpy(ours.leaf, s->our_leaf, HASH_LEN);
        memcpy(theirs.leaf, answer->proof.leaf.p, HASH_LEN);
        conclude(s, s->differs - 1, &ours, &theirs);
    }
}

static void on_looked(struct mesh_job *j)
{
    struct search *s = j->search;
    if (j->err.code != 0 || j->mesh->stopping) {
        end(s, j->err.text);
        return;
    }
    if (j->flag) {
        end(s, "it matches the stored copy");
        return;
    }
    s->ours = j->head;
    s->same = j->state.minimum; /* what was pruned cannot be compared; fork_make judges what comes out */
    buf_put(&s->our_note, buf_view(&j->note));
    if (head_equal(&s->ours, &s->theirs)) {
        end(s, "it is the same checkpoint");
        return;
    }
    s->step = NOTING;
    if (take_their_note(s, seen_checkpoints_find(s->mesh, s->author, &s->theirs)))
        compare_notes(s);
    else
        ask_theirs(s, s->theirs.size - 1, s->theirs.size);
}

void search_start(struct mesh *m, const struct gossip_action *a)
{
    struct search *s = calloc(1, sizeof(*s));
    struct mesh_job *j = s != NULL ? mesh_job_new(m, a->author, look_run, on_looked) : NULL;
    if (j == NULL) {
        free(s);
        gossip_searched(m->gossip, a->author, mesh_now(m));
        return;
    }
    *s = (struct search){.mesh = m, .author = a->author, .peer = a->peer, .theirs = a->head, .next = m->searches};
    s->began_ms = mesh_now(m);
    if (s->peer == GOSSIP_NONE && a->author != MESH_ME)
        s->peer = a->author; /* it was shown somewhere: its author must be able to prove it */
    buf_init(&s->their_note, CHECKPOINT_MAX);
    buf_init(&s->our_note, CHECKPOINT_MAX);
    m->searches = s;
    j->search = s;
    j->to = a->head.size;
    if (a->author == MESH_ME) {
        uint8_t root[HASH_LEN];
        node_log_head(m->node->log, &j->from, root);
        buf_put(&j->bytes, buf_view(&m->newest_note));
    }
    mesh_job_submit(j, m->node->store_thread);
}
