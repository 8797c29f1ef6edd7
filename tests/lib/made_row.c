/* made_row: computes the commitments, the link and the approval from the entry's index. */
#include "tests/lib/made_row.h"
#include "common/documents/secret_name.h"
#include "common/walk/link.h"
#include "tests/lib/fixed_keys.h"
#include <assert.h>

static void commit(const char *label, const struct made_row *r, struct bytes a, struct bytes b, uint8_t ret[HASH_LEN])
{
    struct th *t = th_begin(label);
    th_add(t, BYTES_OF(r->salt));
    th_add(t, a);
    th_add(t, b);
    th_finish(t, ret);
}

static void make_details(struct made_row *r)
{
    secret_name_id(MADE_ROW_NETWORK, r->owner, "shop/db", r->id);
    r->details = (struct msg_entry_details){.owner = BYTES_OF(r->owner),
                                            .id = BYTES_OF(r->id),
                                            .name = bytes_str("shop/db"),
                                            .device = bytes_str("web-1"),
                                            .device_key = BYTES_OF(r->device_key),
                                            .subject = bytes_str("spiffe://example.test/web")};
    commit("commit-secret", r, r->details.owner, r->details.id, r->secret);
    commit("commit-subject", r, r->details.device, r->details.device_key, r->subject);
}

static void make_input(struct made_row *r, size_t chain_len, uint8_t ret_sid[HASH_LEN])
{
    static const uint8_t chain[CHAIN_MAX];
    assert(chain_len <= sizeof(chain));
    struct sid_fields f = {.network = bytes_str(MADE_ROW_NETWORK)};
    memcpy(f.client_key_hash, r->device_key, HASH_LEN);
    memcpy(f.client_nonce, r->salt, NONCE_LEN);
    sha256(BYTES(chain, chain_len), f.chain_hash);
    context_sid(&f, ret_sid);
    context_walk_id(ret_sid, r->walk_id);

    const struct msg_link_body link = {.network = f.network,
                                       .sid = BYTES(ret_sid, HASH_LEN),
                                       .eid = BYTES_OF(f.eid),
                                       .chain_hash = BYTES_OF(f.chain_hash),
                                       .policy_hash = BYTES_OF(f.eid),
                                       .envelope_hash = BYTES_OF(f.eid),
                                       .stage = 1,
                                       .slot = 1,
                                       .node = bytes_str("n2"),
                                       .prevhash = BYTES_OF(f.eid)};
    buf_init(&r->link_body, LINK_BODY_MAX);
    const int rc = link_make(&link, &r->link_body, NULL);
    assert(rc == 0);

    sha256(buf_view(&r->link_body), r->link_hash);
    r->input = (struct msg_key_input){.link_body = buf_view(&r->link_body),
                                      .device_key = BYTES_OF(r->device_key),
                                      .client_nonce = BYTES(r->salt, NONCE_LEN),
                                      .chain = BYTES(chain, chain_len)};
}

static const struct ed25519_key *approver_key(void)
{
    static const uint8_t seed[FIXED_KEY_LEN] = {7};
    static struct ed25519_key *key;
    if (key != NULL)
        return key;

    struct secret *s = NULL;
    int rc = secret_copy(BYTES_OF(seed), &s);
    rc = rc == 0 ? ed25519_key_from_seed(s, &key) : rc;
    assert(rc == 0);
    secret_free(s);
    return key;
}

static void make_approval(struct made_row *r, uint64_t time_ms, const uint8_t sid[HASH_LEN])
{
    struct approval *a = &r->approval;
    const uint64_t issued_ms = time_ms - time_ms % 1000;
    *a = (struct approval){.kind = APPROVAL_YES,
                           .network = MADE_ROW_NETWORK,
                           .policy = "plain",
                           .issued_ms = issued_ms,
                           .expires_ms = issued_ms + 900000,
                           .operation = "sign",
                           .stage = "gate",
                           .text = "Signs a release",
                           .device = "web-1",
                           .from = "::1",
                           .signer.name = "alice"};
    memcpy(a->subject, sid, HASH_LEN);

    struct buf text;
    buf_init(&text, APPROVAL_MAX);
    approval_text(a, &text);
    sha256(buf_view(&text), a->hash);
    ed25519_key_public(approver_key(), a->signer.public);
    a->signature.len = ED25519_SIGNATURE_LEN;
    const int rc = ed25519_sign(approver_key(), buf_view(&text), a->signature.bytes);
    assert(rc == 0);
    buf_done(&text);

    buf_init(&r->note, APPROVAL_MAX);
    approval_note(a, &r->note);
    r->approver = approval_in_entry(a);
}

static struct bytes pack(const struct message *m, struct buf *storage)
{
    buf_done(storage);
    buf_init(storage, message_max(m->type));
    const int rc = message_pack(m, storage, NULL);
    assert(rc == 0);
    return buf_view(storage);
}

void made_row_pack(struct made_row *r)
{
    r->row.details = pack(&(struct message){MESSAGE_ENTRY_DETAILS, .entry_details = r->details}, &r->packed_details);
    r->row.input = pack(&(struct message){MESSAGE_KEY_INPUT, .key_input = r->input}, &r->packed_input);
}

void made_row_new(struct made_row *r, uint64_t index, uint64_t time_ms, size_t chain_len)
{
    uint8_t sid[HASH_LEN];
    *r = (struct made_row){.salt = {1}, .owner = {2}, .device_key = {3}};
    u64be_put(index, r->salt + 1);
    make_details(r);
    make_input(r, chain_len, sid);
    make_approval(r, time_ms, sid);

    r->row = (struct msg_salt){.index = index, .salt = BYTES_OF(r->salt), .approvals = buf_view(&r->note)};
    made_row_pack(r);
    r->entry = (struct msg_entry){.type = ENTRY_GRANT,
                                  .index = index,
                                  .time_ms = time_ms,
                                  .walk_id = BYTES_OF(r->walk_id),
                                  .policy_hash = BYTES_OF(r->owner),
                                  .evidence = BYTES_OF(r->owner),
                                  .subject = BYTES_OF(r->subject),
                                  .secret = BYTES_OF(r->secret),
                                  .link_hash = BYTES_OF(r->link_hash),
                                  .response_hash = BYTES_OF(r->owner),
                                  .approvers = {&r->approver, 1}};
}

void made_row_done(struct made_row *r)
{
    buf_done(&r->link_body);
    buf_done(&r->packed_details);
    buf_done(&r->packed_input);
    buf_done(&r->note);
}
