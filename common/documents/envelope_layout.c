/* envelope_layout: encodes and hashes a layout. */
#include "common/documents/envelope_layout.h"
#include "common/base/cleanup.h"
#include "common/documents/repair.h"
#include "common/documents/repair_holders.h"
#include <string.h>

#define UNVERIFIED (UINT64_C(1) << 63)
#define DIGESTED_MAX ((size_t)2 << 20) /* more than the largest envelope with all its repair records gives */

static void write_name(const char *name, struct buf *out)
{
    buf_u8(out, (uint8_t)strlen(name));
    buf_str(out, name);
}

static void write_member(const struct envelope_member *m, struct buf *out)
{
    write_name(m->node, out);
    buf_u64be(out, m->profile | (m->is_unverified ? UNVERIFIED : 0));
    buf_put(out, BYTES_OF(m->seal));
}

static void write_stage(const struct envelope_stage *s, struct buf *out)
{
    write_name(s->name, out);
    buf_u8(out, (uint8_t)s->need);
    buf_u8(out, (uint8_t)s->count);
    for (const struct envelope_member *m = s->members; m < s->members + s->count; m++)
        write_member(m, out);
}

static void write_layout(const struct envelope *e, struct buf *out)
{
    buf_u8(out, (uint8_t)e->sharing_count);
    for (const struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++) {
        buf_u8(out, (uint8_t)s->stage_count);
        for (size_t i = 0; i < s->stage_count; i++)
            write_stage(&s->stages[i], out);
    }
}

/* ---- the digest */

/* A team's prefix ends with a slash, so the last segment of a name never decides who holds it. */
static void write_ownership(const struct document *d, struct buf *out)
{
    const struct envelope *e = &d->envelope;
    write_name(e->policy_name, out);
    buf_put(out, BYTES_OF(e->policy_hash));
    write_name(e->operation, out);
    buf_put(out, BYTES_OF(e->owner));
    buf_u8(out, (uint8_t)d->signed_by.role);
    buf_put(out, BYTES_OF(d->signed_by.key.public));

    const char *slash = strrchr(e->secret_name, '/');
    buf_u8(out, e->secret_name[0] != '\0');
    buf_put(out, BYTES(e->secret_name, slash != NULL ? (size_t)(slash - e->secret_name) : 0));
    buf_u8(out, 0);
}

static void write_sealing(const struct envelope *e, struct buf *out)
{
    const uint8_t options[] = {(uint8_t)e->key.use, (uint8_t)e->key.type, e->is_bound, e->has_shared_salts,
                               e->is_hybrid};
    buf_put(out, BYTES_OF(options));

    for (size_t i = 0; i < e->sharing_count; i++)
        write_name(e->sharings[i].template, out);
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++) {
        buf_u8(out, s->pin.count > 0);
        for (size_t i = 0; i < s->count; i++)
            buf_u8(out, (uint8_t)s->members[i].slot);
    }

    buf_u8(out, (uint8_t)e->recovery.need);
    buf_u8(out, (uint8_t)e->recovery.count);
    for (size_t i = 0; i < e->recovery.count; i++) {
        write_name(e->recovery.shares[i].name, out);
        buf_put(out, BYTES_OF(e->recovery.shares[i].key));
    }
}

static void write_repair(const struct envelope *e, const struct repair_record *r, struct buf *out)
{
    buf_u8(out, (uint8_t)r->kind);
    buf_u64be(out, r->stage);
    write_name(r->replaced, out);
    write_member(&r->member, out);
    buf_u8(out, (uint8_t)r->member.slot);
    buf_u8(out, (uint8_t)r->member.commitment_slot);
    buf_u8(out, r->member.mlkem_ciphertext.len > 0);
    buf_u8(out, r->stage < e->stage_count && repair_holders_has_owners_commitment(e, r));

    buf_u8(out, (uint8_t)r->proof_count);
    for (size_t i = 0; i < r->proof_count; i++) {
        write_name(r->proofs[i].node, out);
        buf_put(out, BYTES_OF(r->proofs[i].log_key));
    }
}

/* Times, log indexes and commitments differ in each envelope, but repair.h only compares them with each other. */
static void write_comparison(const struct repair_record *a, const struct repair_record *b, struct buf *out)
{
    const struct repair_proof *of_a = repair_record_proof(a, a->member.node);
    const struct repair_proof *of_b = repair_record_proof(b, a->member.node);
    buf_u8(out, of_a != NULL && of_b != NULL && of_a->log_index < of_b->log_index);
    buf_u8(out, repair_holders_is_earlier(a, b));
    buf_u8(out, hash_equal(a->member.commitment, b->member.commitment));
}

/* Another roster can give a slot back to an earlier holder, so this covers the owner's members and all records. */
int envelope_layout_digest(const struct document *envelope, uint8_t ret[HASH_LEN])
{
    const struct envelope *e = &repair_original(envelope)->envelope;
    CLEANUP(buf_done) struct buf text;
    buf_init(&text, DIGESTED_MAX);
    write_layout(e, &text);
    write_ownership(envelope, &text);
    write_sealing(e, &text);

    buf_u64be(&text, e->repairs.count);
    for (size_t i = 0; i < e->repairs.count; i++) {
        write_repair(e, &e->repairs.records[i], &text);
        for (size_t k = 0; k < e->repairs.count; k++)
            write_comparison(&e->repairs.records[i], &e->repairs.records[k], &text);
    }

    if (!buf_ok(&text))
        return ERR_NOMEM;
    sha256(buf_view(&text), ret);
    return 0;
}
