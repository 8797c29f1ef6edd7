/* repair_case: signs as the nodes would, each with a log whose only entry is the one for the record. */
#include "tests/lib/repair_case.h"
#include "common/documents/former_nodes.h"
#include "common/ledger/entry.h"
#include "common/ledger/receipt.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>
#include <openssl/crypto.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void must(int rc, const struct err *err)
{
    if (rc != 0) {
        (void)fprintf(stderr, "repair_case: %s\n", err != NULL ? err->text : err_advice_text(rc));
        abort();
    }
}

static struct secret *seed_of(uint8_t fill)
{
    uint8_t seed[32];
    struct secret *s = NULL;
    memset(seed, fill, sizeof(seed));
    must(secret_copy(BYTES_OF(seed), &s), NULL);
    return s;
}

void repair_case_point(uint8_t fill, uint8_t ret[EC_POINT_LEN])
{
    struct secret *scalar = seed_of(fill);
    struct ec_key *key = NULL;
    must(ec_key_from_scalar(scalar, &key), NULL);
    ec_key_point(key, ret);
    ec_key_free(key);
    secret_free(scalar);
}

/* ---- documents */

static void replace(const struct repair_case *c, struct document **place, char *text, unsigned keys)
{
    struct err err = {.code = 0};
    char *note = network_sign(c->net, text, keys);
    document_unref(*place);
    must(document_open(bytes_str(note), (struct document_trust){.root = c->net->root}, "case", place, &err), &err);
    free(note);
    free(text);
}

static struct document next_version(const struct document *last)
{
    struct document d = {.type = last->type, .network = NETWORK_NAME, .version = last->version + 1};
    d.issued_ms = last->issued_ms;
    d.expires_ms = last->expires_ms;
    return d;
}

static void write_status(struct repair_case *c, struct revocation *revocations, size_t count)
{
    const struct document *current[] = {c->net->root, c->roster, c->net->inventory, c->policy};
    struct status_entry entries[4] = {{.version = 0}};
    struct document d = next_version(c->status);
    for (size_t i = 0; i < 4; i++) {
        entries[i] = (struct status_entry){.type = current[i]->type, .version = current[i]->version};
        memcpy(entries[i].name, current[i]->name, sizeof(entries[i].name));
        memcpy(entries[i].hash, current[i]->hash, HASH_LEN);
    }
    d.status = (struct status){.written_level = STATUS_LEVEL, .documents = entries, .document_count = 4};
    d.status.revocations = revocations;
    d.status.revocation_count = count;
    replace(c, &c->status, network_write(&d), KEY_BIT(KEY_STATUS) | KEYS_ROOT);
}

void repair_case_status(struct repair_case *c, uint64_t revoked)
{
    struct revocation revocations[CASE_NODES] = {{.kind = REVOKED_NODE}};
    size_t count = 0;
    for (unsigned i = 1; i <= CASE_NODES; i++)
        if ((revoked & NODE(i)) != 0)
            memcpy(revocations[count++].id, c->nodes[i].name, sizeof(name_text));
    write_status(c, revocations, count);
}

void repair_case_roster(struct repair_case *c, uint64_t nodes)
{
    static struct roster_node listed[CASE_NODES];
    struct document d = next_version(c->roster);
    d.roster.nodes = listed;
    for (unsigned i = 1; i <= CASE_NODES; i++) {
        if ((nodes & NODE(i)) == 0)
            continue;
        if (c->nodes[i].identity.der == NULL)
            c->nodes[i].identity = network_certificate(c->nodes[i].name);
        listed[d.roster.count++] = c->nodes[i];
    }
    must(former_nodes_inherit(&c->roster->roster, &d.roster, &d.memory, NULL), NULL);
    replace(c, &c->roster, network_write(&d), KEY_BIT(KEY_ROSTER));
    arena_done(&d.memory);
    write_status(c, c->status->status.revocations, c->status->status.revocation_count);
}

void repair_case_policy(struct repair_case *c, const char *lines, unsigned keys)
{
    char version[1024];
    (void)snprintf(version, sizeof(version), "version: %u\n%s", (unsigned)c->policy->version + 1, lines);
    replace(c, &c->policy, network_replace(c->net->policy_text, "version: 1\n", version), keys);
    write_status(c, c->status->status.revocations, c->status->status.revocation_count);
}

static void make_node(struct repair_case *c, unsigned number)
{
    static char address[1][64] = {"127.0.0.1:7600"};
    struct roster_node *n = &c->nodes[number];
    struct secret *seed = seed_of((uint8_t)(0x80 + number));
    *n = (struct roster_node){.vendor = "softhsm", .roles = NODE_HSM, .addresses = address, .address_count = 1};
    n->profile = 1;
    (void)snprintf(n->name, sizeof(n->name), "n%u", number);
    (void)snprintf(n->region, sizeof(n->region), "r%u", 1 + (number + 2) % 3);
    (void)snprintf(n->operator_, sizeof(n->operator_), "op%u", 4 + (number + 2) % 3);
    repair_case_point((uint8_t)(0x1f + number), n->seal); /* the envelope's keys for n1 to n6 */
    repair_case_point((uint8_t)(0x50 + number), n->kem);
    repair_case_point((uint8_t)(0x80 + number), n->peer);
    must(ed25519_key_from_seed(seed, &c->log_keys[number]), NULL);
    secret_free(seed);
    ed25519_key_public(c->log_keys[number], n->log.public);
    (void)snprintf(n->log.name, sizeof(n->log.name), NETWORK_NAME "/n%u/log", number);
    (void)snprintf(n->mirror.name, sizeof(n->mirror.name), NETWORK_NAME "/n%u/mirror", number);
    memset(n->mirror.public, (int)number, sizeof(n->mirror.public));
}

void repair_case_init(struct repair_case *c, const struct network *net)
{
    *c = (struct repair_case){.net = net, .time_ms = NETWORK_NOW_MS};
    for (unsigned i = 0; i <= CASE_NODES; i++)
        make_node(c, i);
    c->policy = document_ref(net->policy);
    c->roster = document_ref(net->roster);
    c->status = document_ref(net->status);
    repair_case_status(c, 0);
    repair_case_policy(c, "repair: allowed\n", KEY_BIT(KEY_POLICY) | KEY_BIT(KEY_OWNER));
    repair_case_roster(c, FIRST_NINE);
}

void repair_case_done(struct repair_case *c)
{
    for (unsigned i = 0; i <= CASE_NODES; i++) {
        ed25519_key_free(c->log_keys[i]);
        OPENSSL_free(c->nodes[i].identity.der);
    }
    document_unref(c->policy);
    document_unref(c->roster);
    document_unref(c->status);
}

/* ---- records */

struct proof_memory {
    struct buf entry, receipt;
    uint8_t path[REPAIR_PATH_MAX * HASH_LEN];
};

/* The entry is the last of its log, and the subtrees before it have arbitrary roots. */
static void sign_entry(const struct ed25519_key *key, const char *origin, uint64_t index, struct proof_memory *m)
{
    uint8_t path[MERKLE_PROOF_MAX][HASH_LEN] = {{0}};
    struct checkpoint checkpoint = {.size = index + 1};
    struct buf text, note;
    unsigned count = (unsigned)__builtin_popcountll(index);
    (void)snprintf(checkpoint.origin, sizeof(checkpoint.origin), "%s", origin);
    merkle_leaf(buf_view(&m->entry), checkpoint.root);
    for (unsigned i = 0; i < count; i++) {
        uint8_t right[HASH_LEN];
        memcpy(right, checkpoint.root, HASH_LEN);
        merkle_node(path[i], right, checkpoint.root);
    }
    buf_init(&text, CHECKPOINT_MAX);
    buf_init(&note, CHECKPOINT_MAX);
    checkpoint_text(&checkpoint, &text);
    must(note_sign(buf_view(&text), origin, key, &note, NULL), NULL);
    note_line("a/mirror", BYTES(path, 76), &note);
    buf_init(&m->receipt, RECEIPT_MAX);
    receipt_make(index, (const uint8_t(*)[HASH_LEN])path, count, buf_view(&note), &m->receipt);
    buf_done(&text);
    buf_done(&note);
}

/* The statement is the second in a batch of three. */
static struct repair_proof prove(struct repair_case *c, unsigned node, bool is_impostor,
                                 const uint8_t statement[HASH_LEN], struct proof_memory *m)
{
    static const uint8_t other[HASH_LEN] = {1};
    const struct ed25519_key *key = c->log_keys[is_impostor ? 0 : node];
    struct repair_batch batch = {.count = 0};
    uint8_t root[HASH_LEN];
    repair_batch_add(&batch, other);
    repair_batch_add(&batch, statement);
    repair_batch_add(&batch, other);
    repair_batch_root(&batch, root);
    const struct msg_entry entry = {
        .type = ENTRY_REPAIR, .index = ++c->log_size, .time_ms = ++c->time_ms, .count = 3, .root = BYTES_OF(root)};
    buf_init(&m->entry, ENTRY_MAX);
    must(entry_make(&entry, &m->entry, NULL), NULL);
    sign_entry(key, c->nodes[node].log.name, entry.index, m);
    struct repair_proof p = {.entry = buf_view(&m->entry), .receipt = buf_view(&m->receipt), .index = 1};
    p.path = repair_batch_path(&batch, 1, m->path);
    memcpy(p.node, c->nodes[node].name, sizeof(p.node));
    ed25519_key_public(key, p.log_key);
    return p;
}

static struct repair_record record_of(const struct repair_case *c, const struct document *envelope,
                                      const struct repair_plan *plan)
{
    static const uint8_t ciphertext[REPAIR_MLKEM_CIPHERTEXT_MAX];
    const struct envelope_stage *stage = &repair_original(envelope)->envelope.stages[plan->stage];
    struct repair_record r = {.kind = plan->successor != 0 ? REPAIR_SHARE : REPAIR_VERIFIED, .stage = plan->stage};
    r.member = stage->members[(plan->commitment_slot != 0 ? plan->commitment_slot : plan->slot) - 1];
    r.member.slot = plan->slot;
    r.member.commitment_slot = plan->commitment_slot;
    r.member.mlkem_ciphertext = plan->has_mlkem ? BYTES_OF(ciphertext) : BYTES_NONE;
    memcpy(r.policy_hash, c->policy->hash, HASH_LEN);
    memcpy(r.replaced, c->nodes[plan->replaced].name, sizeof(r.replaced));
    memcpy(r.member.node, c->nodes[plan->successor].name, sizeof(r.member.node));
    memcpy(r.member.seal, c->nodes[plan->successor].seal, EC_POINT_LEN);
    u64be_put(c->log_size, r.member.sealed);
    if (plan->seal != 0)
        repair_case_point(plan->seal, r.member.seal);
    if (plan->commitment != 0)
        memset(r.member.commitment, plan->commitment, HASH_LEN);
    return r;
}

char *repair_case_note(struct repair_case *c, const struct document *envelope, struct repair_plan plan)
{
    struct repair_proof proofs[REPAIR_PROOFS_MAX];
    struct proof_memory memory[REPAIR_PROOFS_MAX];
    struct repair_record r = record_of(c, envelope, &plan);
    uint8_t agreed[HASH_LEN], accepted[HASH_LEN];
    struct err err = {.code = 0};
    struct buf note;
    size_t count = 0;
    repair_member_statement(envelope, &r, agreed);
    repair_successor_statement(envelope, &r, accepted);
    for (unsigned i = 1; i <= CASE_NODES; i++) {
        bool is_successor = i == plan.successor && !plan.lacks_successor;
        if (!is_successor && (plan.members & NODE(i)) == 0)
            continue;
        assert(count < REPAIR_PROOFS_MAX);
        proofs[count] = prove(c, i, (plan.impostors & NODE(i)) != 0, is_successor ? accepted : agreed, &memory[count]);
        count++;
    }
    r.proofs = proofs;
    r.proof_count = count;
    if (plan.tamper != NULL)
        plan.tamper(&r);
    must(repair_record_attach(envelope, &r, 1, &note, &err), &err);
    char *copy = strdup(buf_cstr(&note));
    assert(copy != NULL);
    buf_done(&note);
    for (size_t i = 0; i < count; i++) {
        buf_done(&memory[i].entry);
        buf_done(&memory[i].receipt);
    }
    return copy;
}

void repair_case_add(struct repair_case *c, struct document **envelope, struct repair_plan plan)
{
    struct err err = {.code = 0};
    char *note = repair_case_note(c, *envelope, plan);
    document_unref(*envelope);
    must(document_open(bytes_str(note), (struct document_trust){.policy = c->policy}, "case", envelope, &err), &err);
    free(note);
}
