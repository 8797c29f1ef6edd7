/* approval_rule: can the rules of a compromised list's program, or a node's approvals, hurt tokend's check of
 * approvals? */
#include "common/base/cleanup.h"
#include "common/crypto/signature.h"
#include "common/walk/approval_rule.h"
#include "node/tokend/approval_verify.h"
#include <assert.h>
#include <string.h>

#define SESSION "session: 0000000000000000000000000000000000000000000000000000000000000000\n"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The fuzzer cannot sign, so every signature that is not empty counts. */
typeof(signature_verify) __wrap_signature_verify;
int __wrap_signature_verify(enum signature_forms, const uint8_t[ED25519_PUBLIC_LEN], struct bytes,
                            struct bytes signature, struct err *)
{
    return signature.len > 0 ? 0 : ERR_SIGNATURE;
}

static bool has_whole_ids(const struct msg_token_release *m)
{
    for (size_t i = 0; i < m->others.count; i++)
        if (m->others.at[i].envelope_id.len != ENVELOPE_ID_LEN)
            return false;
    return m->envelope_id.len == ENVELOPE_ID_LEN;
}

static void check_accepted(struct bytes rules, const struct msg_token_release *m)
{
    struct approval_rule rule;
    if (approval_rule_find(rules, m->policy_name, BYTES_NONE, &rule) != 0 || m->stage < rule.stage)
        return;

    assert(m->approvals.count >= rule.count);
    for (const struct msg_token_approval *a = m->approvals.at; a < m->approvals.at + m->approvals.count; a++) {
        assert(a->signature.len > 0 && memmem(rule.approvers.p, rule.approvers.len, a->key.p, a->key.len) != NULL);
        assert(memmem(a->text.p, a->text.len, SESSION, strlen(SESSION)) != NULL);
    }
}

/* The input is the length of the rules in two bytes, the rules, and a TokenRelease. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor c = {BYTES(data, size)};
    struct approval_facts facts = {.now_ms = UINT64_C(1795000000000)};
    uint16_t len = 0;
    CLEANUP_POINTER(message_free) struct message *request = NULL;
    if (cursor_u16be(&c, &len) != 0 || cursor_take(&c, len, &facts.rules) != 0 ||
        message_unpack(MESSAGE_TOKEN_RELEASE, c.left, &request, NULL) != 0)
        return 0;

    static const struct release release;
    const struct msg_token_release *m = &request->token_release;
    if (has_whole_ids(m) && approval_verify(&facts, m, &release, &(struct err){0}) == 0) /* as after request_check */
        check_accepted(facts.rules, m);
    return 0;
}
