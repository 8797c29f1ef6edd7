/* repair_aside: joins the records of the carried copy with those of the stored one. */
#include "node/repair/repair_aside.h"
#include "common/admission/holders.h"
#include "common/base/mutant.h"
#include "common/documents/repair.h"
#include "common/documents/shelf_team.h"
#include "node/documents/set_aside.h"
#include <stdlib.h>

static int open_carried(const struct shelf *s, const struct msg_repair_slot *slot, struct document **ret,
                        struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(slot->set_aside, &claim, err));
    const struct document_trust trust = {shelf_root(s), shelf_policy_in_force(s, bytes_str(claim.policy))};
    if (claim.type != DOCUMENT_ENVELOPE || trust.policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "the request has no envelope of a policy that is active here");

    TRY(document_open(slot->set_aside, trust, "the request", ret, err));
    if (!bytes_equal(slot->envelope_hash, BYTES_OF((*ret)->hash)) || shelf_team_check(s, *ret, NULL) != ERR_REVOKED)
        return err_set(err, ERR_DOCUMENTS, "this node does not have the envelope yet");
    return 0;
}

/* ERR_NOT_FOUND, without a message, if the store lacks the envelope. */
static int join_stored(struct store_txn *t, const struct document *roster, const struct document *carried,
                       struct document **ret, struct err *err)
{
    struct bytes note;
    CLEANUP_POINTER(document_unref) struct document *stored = NULL;
    TRY(set_aside_note(t, carried->hash, &note));
    TRY(document_parse_note(note, "store", &stored, err));
    TRY(repair_merge(stored, carried, roster, false, ret, err));
    if (*ret == NULL)
        *ret = document_ref(stored);
    return 0;
}

static int not_stored(struct err *err)
{
    return err_set(err, ERR_DOCUMENTS, "this node has not set that envelope aside");
}

int repair_aside_find(const struct node *n, const struct msg_repair_ask *ask, const struct msg_repair_slot *slot,
                      struct document **ret, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *carried = NULL, *joined = NULL;
    TRY(open_carried(n->shelf, slot, &carried, err));

    struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, err));
    const int rc = join_stored(t, shelf_roster(n->shelf), carried, &joined, err);
    store_abort(t);

    /* A successor needs the members' entries too, unless it reseals its own share. */
    const bool is_successor = ask->step == REPAIR_ACTION_ACCEPT && !bytes_equal(ask->replaced, ask->successor);
    if (rc == ERR_NOT_FOUND && !is_successor && !mutant("ASIDE_AGREE"))
        return not_stored(err);
    if (rc != 0 && rc != ERR_NOT_FOUND)
        return rc;

    const struct document *d = joined != NULL ? joined : carried;
    return repair_apply(d, shelf_roster(n->shelf), shelf_status(n->shelf), ret) == 0 ? 0 : err_nomem(err);
}

/* ---- KEEP */

struct keeping {
    struct worker_job job;
    struct store *store;
    struct document *roster, *carried;
    bool is_successor;
    struct err err;
    caller_reply reply;
    void *arg;
};

/* The signer can name any node as a member, but a valid record has the successor's own proof. */
static bool is_successor(const struct document *effective, const char *node)
{
    const struct envelope *now = &effective->envelope, *first = &repair_original(effective)->envelope;
    for (size_t s = 0; s < now->stage_count; s++)
        for (const struct envelope_member *m = now->stages[s].members;
             m < now->stages[s].members + now->stages[s].count; m++)
            if (str_equal(m->node, node) && !str_equal(holders_in_slot(&first->stages[s], m->slot)->node, node))
                return true;
    return mutant("ASIDE_KEEP");
}

static int prepare(struct keeping *k, const struct node *n, const struct msg_repair_slot *slot)
{
    uint64_t now_ms = 0;
    CLEANUP_POINTER(document_unref) struct document *effective = NULL;
    TRY(node_now(n, &now_ms, &k->err));
    TRY(shelf_fresh(n->shelf, now_ms, &k->err));
    TRY(open_carried(n->shelf, slot, &k->carried, &k->err));

    k->roster = document_ref(shelf_roster(n->shelf));
    if (repair_apply(k->carried, k->roster, shelf_status(n->shelf), &effective) != 0)
        return err_nomem(&k->err);
    k->is_successor = is_successor(effective, n->config->name);
    return 0;
}

static int store_envelope(struct keeping *k, struct store_txn *t)
{
    struct bytes note;
    const bool lacks_it = set_aside_note(t, k->carried->hash, &note) == ERR_NOT_FOUND;
    if (lacks_it && (!k->is_successor || !set_aside_is_new(t, k->carried)))
        return not_stored(&k->err);
    return set_aside_merge(t, k->roster, k->carried, &k->err);
}

static void run(struct worker_job *job)
{
    struct keeping *k = (struct keeping *)job;
    if (k->err.code != 0)
        return;

    struct store_txn *t = NULL;
    int rc = store_begin(k->store, true, &t, &k->err);
    if (rc == 0)
        rc = store_envelope(k, t);

    rc = store_finish(t, rc, true, &k->err);
    (void)err_complete(&k->err, rc);
}

static void keeping_free(struct keeping *k)
{
    document_unref(k->roster);
    document_unref(k->carried);
    free(k);
}

static void finish(struct worker_job *job, bool cancelled)
{
    struct keeping *k = (struct keeping *)job;
    struct msg_repair_result result = {.code = err_wire(cancelled ? ERR_BUSY : k->err.code),
                                       .text = bytes_str(k->err.text)};
    k->reply(k->arg, &(struct message){.type = MESSAGE_REPAIR_ANSWER, .repair_answer.results = {&result, 1}}, NULL);
    keeping_free(k);
}

int repair_aside_keep(struct node *n, const struct msg_repair_ask *ask, caller_reply reply, void *arg)
{
    if (ask->slots.count != 1)
        return ERR_FORMAT;
    struct keeping *k = calloc(1, sizeof(*k));
    if (k == NULL)
        return ERR_NOMEM;

    *k = (struct keeping){.job = {.run = run, .done = finish}, .store = n->store, .reply = reply, .arg = arg};
    (void)prepare(k, n, ask->slots.at); /* finish reports its error */
    if (worker_submit(n->store_thread, &k->job) == 0)
        return 0;

    keeping_free(k);
    return ERR_BUSY;
}
