/* repair_proofs: compares the members' entries with the root that this node computes from its own documents.
 *
 *   table STORE_REPAIRS:  envelope's subject ‖ template ‖ 0 ‖ successor's name  ->  stage index ‖ slot, one byte each
 */
#include "node/repair/repair_proofs.h"
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include <string.h>

_Static_assert(REPAIR_SLOTS_MAX <= REPAIR_BATCH_MAX, "one entry covers a request");

unsigned repair_proofs_root(const struct repair_slot *slots, size_t count, bool as_successor, uint8_t ret[HASH_LEN])
{
    struct repair_batch batch = {.count = 0};
    uint8_t statement[HASH_LEN];
    for (size_t i = 0; i < count; i++) {
        if (as_successor && !slots[i].is_done)
            continue;
        if (as_successor)
            repair_successor_statement(slots[i].envelope, &slots[i].record, statement);
        else
            repair_member_statement(slots[i].envelope, &slots[i].record, statement);
        repair_batch_add(&batch, statement);
    }

    repair_batch_root(&batch, ret);
    return batch.count;
}

static int check_proof(const struct msg_repair_proof *p, const struct roster_node *author, struct bytes root,
                       size_t count, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(entry_parse(p->entry, &m, err));
    bool is_same = m->entry.type == ENTRY_REPAIR && m->entry.count == count && bytes_equal(m->entry.root, root);

    if (!is_same)
        return err_set(err, ERR_PROOF, "its entry is not for this batch");

    struct checkpoint checkpoint;
    uint64_t index = 0;
    return receipt_verify(p->receipt, p->entry, &author->log, &index, &checkpoint, err);
}

/* Each member must have logged its agreement to this very batch, so that one operator's consent cannot move a share out
 * of a stage that needs several. */
int repair_proofs_check(const struct repair_slot *slots, size_t count, struct err *err)
{
    const struct msg_repair_ask *ask = slots->ask;
    uint8_t root[HASH_LEN];
    (void)repair_proofs_root(slots, count, false, root);

    if (mutant("REPAIR_AGREEMENTS"))
        return 0;

    for (size_t i = 0; i < slots->route.member_count; i++) { /* all slots have members of the same names */
        const struct roster_node *author = roster_find(slots->roster, bytes_str(slots->route.members[i]->node));
        size_t at = 0;
        while (at < ask->proofs.count && !bytes_is(ask->proofs.at[at].node, author->name))
            at++;
        if (at == ask->proofs.count)
            return err_set(err, ERR_PROOF, "the agreement of %s is missing", author->name);

        int rc = check_proof(&ask->proofs.at[at], author, BYTES_OF(root), count, err);
        if (rc != 0)
            return err_wrap(err, rc, "the agreement of %s", author->name);
    }
    return 0;
}

static int remember(struct repair_slot *s, struct store_txn *t, struct err *err)
{
    const struct envelope *e = &s->envelope->envelope;
    const char *template = envelope_template_of(e, s->route.stage), *successor = s->record.member.node;
    const uint8_t value[] = {(uint8_t)s->route.stage, (uint8_t)s->record.member.slot};
    uint8_t key[HASH_LEN + 2 * sizeof(name_text)];
    const size_t template_size = strlen(template) + 1, successor_size = strlen(successor) + 1;
    const struct bytes view = BYTES(key, HASH_LEN + template_size + successor_size - 1);
    memcpy(key, e->repairs.subject, HASH_LEN);
    memcpy(key + HASH_LEN, template, template_size);
    memcpy(key + HASH_LEN + template_size, successor, successor_size);

    struct bytes stored = BYTES_NONE;
    int rc = store_get(t, STORE_REPAIRS, view, &stored);
    if (rc == ERR_NOT_FOUND)
        return store_put(t, STORE_REPAIRS, view, BYTES_OF(value), false, err);
    if (rc != 0)
        return err_set(err, rc, "the table of repairs cannot be read");
    if (!bytes_equal(stored, BYTES_OF(value)) && !mutant("REPAIR_TWO_SHARES"))
        (void)err_set(&s->err, ERR_CHAIN, "it was agreed earlier that %s gets another share of this envelope",
                      successor);
    return 0;
}

int repair_proofs_remember(struct repair_slot *slots, size_t count, struct store_txn *t, struct err *err)
{
    bool has_conflict = false;
    for (size_t i = 0; i < count; i++) {
        if (!slots[i].is_done || slots[i].route.method == REPAIR_BY_RESEAL)
            continue;
        TRY(remember(&slots[i], t, err));
        has_conflict = has_conflict || slots[i].err.code != 0;
    }

    if (has_conflict)
        return err_set(err, ERR_CHAIN, "the successor would hold two shares of an envelope");
    return 0;
}
