/* repair_exchange: carries the members' entries and parcels from node to node. It can read none of the parcels.
 *
 *   AGREE at all members ──┬── MOVE at the donor ─────────────────────┬── ACCEPT at the successor ── Publish
 *                          └── SPLIT, and then SUM, at all members ───┘
 *
 * A reseal begins with ACCEPT. A slot that fails stays in the batch as skipped, because the entries cover it. */
#include "orchestrator/admin/commands/secret/repair/repair_exchange.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/repair.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include <stdlib.h>
#include <string.h>

#define ANSWER_MS 30000u /* a node works for four seconds, and then waits for its token and its mirrors */
#define NODE_TEXT_MAX 400u

struct party {
    size_t node; /* the index in remote.nodes */
    struct message question;
    struct msg_repair_slot slots[REPAIR_SLOTS_MAX];
    struct msg_token_parcel parcels[REPAIR_SLOTS_MAX][SLOT_MAX];
    struct message *answers[REPAIR_ACTION_ACCEPT + 1]; /* for each action; each has a result for every slot */
};

struct exchange {
    const struct repair_link *link;
    struct repair_task *const *tasks;
    size_t count;
    const struct repair_route *route; /* the first task's */
    struct party *members, *successor;
    const struct message **questions; /* for each of remote.nodes */
    struct msg_factor names[SLOT_MAX];
    struct msg_repair_proof proofs[SLOT_MAX];
    size_t proof_count;

    struct repair_record records[REPAIR_SLOTS_MAX];
    struct repair_batch agreed, accepted;
    struct arena memory;
};

static bool is_open(const struct exchange *x, size_t i)
{
    return x->tasks[i]->err.code == 0;
}

static void fail_all(const struct exchange *x, const struct err *err)
{
    for (size_t i = 0; i < x->count; i++)
        if (is_open(x, i))
            x->tasks[i]->err = *err;
}

/* ---- the parties */

static size_t index_of(const struct remote *r, const char *node)
{
    size_t i = 0;
    while (i + 1 < r->count && !str_equal(r->nodes[i]->name, node)) /* routes come from the remote's own roster */
        i++;
    return i;
}

static struct exchange *exchange_new(const struct repair_link *link, struct repair_task *const *tasks, size_t count)
{
    const struct repair_route *route = &tasks[0]->route;
    struct arena memory = {.first = NULL};
    struct exchange *x = alloc_in(&memory, 1, sizeof(*x));
    struct party *parties = alloc_in(&memory, route->member_count + 1, sizeof(*parties));
    const struct message **questions = alloc_in(&memory, link->remote->count, sizeof(*questions));

    *x = (struct exchange){.link = link, .tasks = tasks, .count = count, .route = route, .memory = memory};
    x->members = parties;
    x->successor = &parties[route->member_count];
    x->questions = questions;

    x->successor->node = index_of(link->remote, route->successor->name);
    for (size_t i = 0; i < route->member_count; i++) {
        x->names[i].name = bytes_str(route->members[i]->node);
        parties[i].node = index_of(link->remote, route->members[i]->node);
    }
    return x;
}

static void exchange_free(struct exchange *x)
{
    struct arena memory = x->memory;
    for (size_t i = 0; i <= x->route->member_count; i++)
        for (size_t action = 0; action <= REPAIR_ACTION_ACCEPT; action++)
            message_free(x->members[i].answers[action]);
    arena_done(&memory);
}

static int check_reachable(const struct exchange *x, struct err *err)
{
    for (size_t i = 0; i <= x->route->member_count; i++) {
        const size_t node = x->members[i].node;
        const struct err *why = &x->link->silence[node];
        const bool is_replaced = i < x->route->member_count && x->route->members[i] == x->route->holder;
        if (why->code != 0)
            return err_set(err, why->code, "%s: %.600s%s", x->link->remote->nodes[node]->name, why->text,
                           is_replaced && why->code == ERR_UNAVAILABLE ? "; if it is lost, revoke it first" : "");
    }
    return 0;
}

/* ---- one action */

static void prepare(struct exchange *x, struct party *p, enum repair_action action)
{
    for (size_t i = 0; i < x->count; i++) {
        const struct repair_task *t = x->tasks[i];
        p->slots[i] = (struct msg_repair_slot){.envelope_hash = BYTES_OF(t->envelope->hash),
                                               .stage = t->stage + 1,
                                               .slot = t->slot,
                                               .is_skipped = !is_open(x, i),
                                               .parcels.at = p->parcels[i]};
        if (t->state == VERSION_SET_ASIDE)
            p->slots[i].set_aside = t->envelope->note;
    }

    p->question = (struct message){.type = MESSAGE_REPAIR_ASK,
                                   .repair_ask = {.step = action,
                                                  .replaced = bytes_str(x->route->holder->node),
                                                  .successor = bytes_str(x->route->successor->name),
                                                  .members = {x->names, x->route->member_count},
                                                  .slots = {p->slots, x->count},
                                                  .proofs = {x->proofs, x->proof_count}}};
    x->questions[p->node] = &p->question;
}

/* Gives `to` the parcel with this index from each open slot of an earlier answer. */
static void forward(const struct exchange *x, const struct message *answer, size_t index, struct party *to)
{
    for (size_t i = 0; i < x->count; i++) {
        const struct msg_repair_result *result = &answer->repair_answer.results.at[i];
        if (is_open(x, i) && index < result->parcels.count)
            to->parcels[i][to->slots[i].parcels.count++] = result->parcels.at[index];
    }
}

/* A reason replaces ERR_BUSY, with which a node answers the slots that it did not get to. */
static void take_result(const char *node, const struct msg_repair_result *result, struct err *err)
{
    const int code = remote_code(result->code);
    const bool may_replace = err->code == 0 || (err->code == ERR_BUSY && code != ERR_BUSY);
    if (code == 0 || !may_replace)
        return;

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, 4 * NODE_TEXT_MAX + 1);
    buf_printable(&text, BYTES(result->text.p, min_size(result->text.len, NODE_TEXT_MAX)));
    const char *words = text.len > 0 ? buf_cstr(&text) : NULL;
    (void)err_set(err, code, "%s: %s", node, words != NULL ? words : err_advice_text(code));
}

static void take_results(struct exchange *x, const struct party *p, const struct remote_node *n)
{
    for (size_t i = 0; i < x->count; i++)
        if (p->slots[i].is_skipped == 0)
            take_result(n->name, &n->answer->repair_answer.results.at[i], &x->tasks[i]->err);
}

static void take_answer(struct exchange *x, struct party *p)
{
    struct remote_node *n = x->link->remote->nodes[p->node];
    struct err *silence = &x->link->silence[p->node];
    p->answers[p->question.repair_ask.step] = n->answer;
    if (n->answer == NULL)
        (void)err_set(silence, n->err.code == ERR_REFUSED ? ERR_USAGE : ERR_UNAVAILABLE, "%s", n->err.text);
    else if (n->answer->repair_answer.results.count != x->count)
        (void)err_set(silence, ERR_FORMAT, "its answer does not match the request");

    if (silence->code == 0)
        take_results(x, p, n);
    n->answer = NULL;
}

/* Sends the prepared questions. Returns true if any slot is still open, and every party has then answered. */
static bool send_prepared(struct exchange *x)
{
    (void)remote_ask_within(x->link->remote, x->questions, MESSAGE_REPAIR_ANSWER, ANSWER_MS);
    for (size_t i = 0; i <= x->route->member_count; i++)
        if (x->questions[x->members[i].node] == &x->members[i].question) {
            x->questions[x->members[i].node] = NULL;
            take_answer(x, &x->members[i]);
        }

    struct err err = {.code = 0};
    if (check_reachable(x, &err) != 0)
        fail_all(x, &err);

    bool has_open = false;
    for (size_t i = 0; i < x->count; i++)
        has_open = has_open || is_open(x, i);
    return has_open;
}

static void prepare_members(struct exchange *x, enum repair_action action)
{
    for (size_t i = 0; i < x->route->member_count; i++)
        prepare(x, &x->members[i], action);
}

/* ---- the actions. Each returns true if any slot is still open. */

static bool agree(struct exchange *x)
{
    prepare_members(x, REPAIR_ACTION_AGREE);
    if (!send_prepared(x))
        return false;

    for (; x->proof_count < x->route->member_count; x->proof_count++)
        x->proofs[x->proof_count] = x->members[x->proof_count].answers[REPAIR_ACTION_AGREE]->repair_answer.proof;
    return true;
}

static bool move(struct exchange *x)
{
    size_t donor = 0;
    while (x->route->members[donor] != x->route->donor)
        donor++;
    prepare(x, &x->members[donor], REPAIR_ACTION_MOVE);
    if (!send_prepared(x))
        return false;

    prepare(x, x->successor, REPAIR_ACTION_ACCEPT);
    forward(x, x->members[donor].answers[REPAIR_ACTION_MOVE], 0, x->successor);
    return send_prepared(x);
}

static bool rebuild(struct exchange *x)
{
    const size_t count = x->route->member_count;
    prepare_members(x, REPAIR_ACTION_SPLIT);
    if (!send_prepared(x))
        return false;

    prepare_members(x, REPAIR_ACTION_SUM);
    for (size_t to = 0; to < count; to++)
        for (size_t from = 0; from < count; from++)
            forward(x, x->members[from].answers[REPAIR_ACTION_SPLIT], to, &x->members[to]);
    if (!send_prepared(x))
        return false;

    prepare(x, x->successor, REPAIR_ACTION_ACCEPT);
    for (size_t from = 0; from < count; from++)
        forward(x, x->members[from].answers[REPAIR_ACTION_SUM], 0, x->successor);
    return send_prepared(x);
}

static bool transfer(struct exchange *x)
{
    if (x->route->method == REPAIR_BY_RESEAL) {
        prepare(x, x->successor, REPAIR_ACTION_ACCEPT);
        return send_prepared(x);
    }

    if (!agree(x))
        return false;
    if (x->route->method == REPAIR_BY_MOVE)
        return move(x);
    return rebuild(x);
}

/* ---- the records */

static void make_records(struct exchange *x)
{
    const struct msg_repair_answer *answer = &x->successor->answers[REPAIR_ACTION_ACCEPT]->repair_answer;
    uint8_t statement[HASH_LEN];
    for (size_t i = 0; i < x->count; i++) {
        struct repair_task *t = x->tasks[i];
        bool has_commitment = repair_route_record(&t->world, &t->route, &x->records[i]);
        repair_member_statement(t->envelope, &x->records[i], statement);
        repair_batch_add(&x->agreed, statement);

        if (!is_open(x, i) || repair_route_take_result(&answer->results.at[i], has_commitment, &x->records[i], &t->err))
            continue;
        repair_successor_statement(t->envelope, &x->records[i], statement);
        repair_batch_add(&x->accepted, statement);
    }
}

static struct repair_proof proof_of(const struct repair_task *t, const char *node, const struct msg_repair_proof *sent,
                                    unsigned index, struct bytes path)
{
    const struct roster_node *author = roster_find(t->world.roster, bytes_str(node));
    struct repair_proof p = {.entry = sent->entry, .receipt = sent->receipt, .index = index, .path = path};
    memcpy(p.node, author->name, sizeof(p.node));
    memcpy(p.log_key, author->log.public, sizeof(p.log_key));
    return p;
}

/* Verifies the note as the nodes will, so that one wrong proof does not make them refuse the whole publication. */
static int open_note(const struct remote *r, struct repair_task *t, const struct repair_record *record,
                     struct bytes note)
{
    CLEANUP_POINTER(document_unref) struct document *opened = NULL, *effective = NULL;
    const struct document_trust trust = {shelf_root(r->shelf), t->world.policy};
    TRY(document_open(note, trust, "the new record", &opened, &t->err));
    int rc = repair_apply(opened, t->world.roster, t->world.status, &effective);
    if (rc != 0)
        return err_set(&t->err, rc, "out of memory");

    const struct envelope_member *m = holders_in_slot(&effective->envelope.stages[t->stage], t->slot);
    if (memcmp(m->seal, record->member.seal, EC_POINT_LEN) != 0)
        return err_set(&t->err, ERR_PROOF, "the new record does not give the slot to %s", record->member.node);

    t->repaired = document_ref(effective);
    return 0;
}

static void attach_record(const struct exchange *x, size_t i, unsigned accepted_index)
{
    struct repair_task *t = x->tasks[i];
    struct repair_proof proofs[REPAIR_PROOFS_MAX];
    struct repair_record record = x->records[i];
    uint8_t paths[2][REPAIR_PATH_MAX * HASH_LEN];
    const struct bytes agreed = repair_batch_path(&x->agreed, (unsigned)i, paths[0]);

    for (size_t k = 0; k < x->proof_count; k++)
        proofs[k] = proof_of(t, x->route->members[k]->node, &x->proofs[k], (unsigned)i, agreed);
    proofs[x->proof_count] =
        proof_of(t, record.member.node, &x->successor->answers[REPAIR_ACTION_ACCEPT]->repair_answer.proof,
                 accepted_index, repair_batch_path(&x->accepted, accepted_index, paths[1]));
    record.proofs = proofs;
    record.proof_count = x->proof_count + 1;

    CLEANUP(buf_done) struct buf note = {.p = NULL};
    if (repair_record_attach(t->envelope, &record, 1, &note, &t->err) == 0)
        (void)open_note(x->link->remote, t, &record, buf_view(&note));
}

/* Nodes do not copy an envelope that is set aside, so all get its record. The successor must have it, because it may
 * be the last node that is left. */
static int hand_out(const struct exchange *x, const struct document *repaired, struct err *err)
{
    struct remote *r = x->link->remote;
    struct msg_repair_slot slot = {.envelope_hash = BYTES_OF(repaired->hash), .set_aside = repaired->note};
    const struct message keep = {.type = MESSAGE_REPAIR_ASK,
                                 .repair_ask = {.step = REPAIR_ACTION_KEEP, .slots = {&slot, 1}}};
    for (size_t i = 0; i < r->count; i++)
        x->questions[i] = x->link->silence[i].code == 0 ? &keep : NULL;
    (void)remote_ask_within(r, x->questions, MESSAGE_REPAIR_ANSWER, ANSWER_MS);

    for (size_t i = 0; i < r->count; i++)
        if (x->questions[i] != NULL && r->nodes[i]->answer == NULL && r->nodes[i]->err.code != ERR_FORMAT)
            (void)err_set(&x->link->silence[i], ERR_UNAVAILABLE, "%s", r->nodes[i]->err.text);

    const struct remote_node *n = r->nodes[x->successor->node];
    if (n->answer == NULL || n->answer->repair_answer.results.count != 1)
        return err_set(err, ERR_UNAVAILABLE, "%s: %s", n->name, n->err.text);
    take_result(n->name, n->answer->repair_answer.results.at, err);
    return err->code;
}

static void publish(struct exchange *x)
{
    struct bytes notes[REPAIR_SLOTS_MAX];
    struct remote_batch batch = {.notes = notes};
    unsigned accepted_index = 0;
    make_records(x);

    for (size_t i = 0; i < x->count; i++) {
        if (is_open(x, i))
            attach_record(x, i, accepted_index++);
        if (x->tasks[i]->repaired != NULL)
            notes[batch.count++] = x->tasks[i]->repaired->note;
    }

    struct err err = {.code = 0};
    if (batch.count == 0)
        return;
    const int rc = x->tasks[0]->state == VERSION_SET_ASIDE ? hand_out(x, x->tasks[0]->repaired, &err)
                                                           : remote_publish(x->link->remote, &batch, NULL, &err);
    if (rc == 0)
        return;

    (void)err_wrap(&err, err.code, "the record could not be published");
    fail_all(x, &err);
    for (size_t i = 0; i < x->count; i++) {
        document_unref(x->tasks[i]->repaired);
        x->tasks[i]->repaired = NULL;
    }
}

void repair_exchange_run(const struct repair_link *link, struct repair_task *const *tasks, size_t count)
{
    struct exchange *x = exchange_new(link, tasks, count);
    struct err err = {.code = 0};
    for (size_t i = 0; i < count; i++)
        tasks[i]->err = err;

    if (check_reachable(x, &err) != 0)
        fail_all(x, &err);
    else if (transfer(x))
        publish(x);
    exchange_free(x);
}

int repair_exchange_check(const struct repair_link *link, struct repair_task *task, uint32_t *ret_refusing,
                          struct err *err)
{
    struct repair_task copy = *task, *const tasks[] = {&copy};
    struct exchange *x = exchange_new(link, tasks, 1);

    copy.err = (struct err){.code = 0};
    *ret_refusing = 0;
    if (check_reachable(x, &copy.err) == 0 && x->route->method != REPAIR_BY_RESEAL) {
        prepare_members(x, REPAIR_ACTION_CHECK);
        (void)send_prepared(x);
    }

    for (size_t i = 0; i < x->route->member_count; i++) {
        const struct message *m = x->members[i].answers[REPAIR_ACTION_CHECK];
        if (m != NULL && m->repair_answer.results.count == 1 &&
            remote_code(m->repair_answer.results.at[0].code) == ERR_REFUSED)
            *ret_refusing |= UINT32_C(1) << x->route->members[i]->slot;
    }

    exchange_free(x);
    *err = copy.err;
    if (*ret_refusing != 0)
        err->code = ERR_REFUSED;
    return err->code;
}
