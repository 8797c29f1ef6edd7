/* nonces: keeps a connection's latest nonces in a ring. */
#include "node/release/nonces.h"
#include "common/base/mutant.h"
#include <string.h>

void nonces_add(struct nonces *n, const uint8_t value[NONCE_LEN], uint64_t now_ms)
{
    struct issued_nonce *next = &n->at[n->issued_count++ % NONCES_KEPT];
    memcpy(next->value, value, NONCE_LEN);
    next->issued_ms = now_ms;
    next->is_unused = true;
}

bool nonces_spend(struct nonces *n, struct bytes value, uint64_t now_ms)
{
    for (size_t i = 0; i < NONCES_KEPT; i++) {
        struct issued_nonce *nonce = &n->at[i];
        if (!nonce->is_unused || !bytes_equal(value, BYTES_OF(nonce->value)))
            continue;

        /* A nonce counts only once, so that an Attest cannot be replayed on this connection. */
        nonce->is_unused = mutant("NONCE_ONCE");
        return now_ms - nonce->issued_ms <= NONCE_TTL_MS;
    }
    return mutant("NONCE_OWN") && value.len == NONCE_LEN;
}

bool nonces_need_renewal(const struct nonces *n, uint64_t now_ms)
{
    return n->issued_count > 0 && now_ms - n->at[(n->issued_count - 1) % NONCES_KEPT].issued_ms >= NONCES_RENEW_MS;
}
