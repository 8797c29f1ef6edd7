/* describe_attestation: verifies the key attestations that a change adds, and says what they show. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/join/attestation_source.h"

static int verify(const struct change *c, const struct roster_node *n, struct key_statement *ret, struct err *err)
{
    size_t at = 0;
    while (at < c->attestation_count && !roster_attestation_is(n, c->attestations[at]))
        at++;
    if (at == c->attestation_count)
        return err_set(err, ERR_DOCUMENTS, "the change lacks the key attestation of %s", n->name);

    CLEANUP(buf_done) struct buf roots;
    attestation_source_roots(c->base, &roots);
    for (size_t i = 0; i < c->document_count; i++)
        if (c->documents[i].next->type == DOCUMENT_POLICY)
            buf_put(&roots, c->documents[i].next->policy.hsm_roots);
    return key_attestation_verify(c->attestations[at], n, buf_view(&roots), ret, err);
}

int describe_attestation(const struct change *c, const struct roster_node *before, const struct roster_node *n,
                         struct change_words *w, struct err *err)
{
    if (before != NULL && roster_attestation_exists(before) && !roster_attestation_exists(n))
        change_words_add(w, WORDS_WEAKER, "Node %s no longer has a key attestation.", n->name);
    if (!roster_attestation_is_new(before, n))
        return 0;
    if (c == NULL) {
        change_words_add(w, WORDS_CHANGES, "Node %s has a new key attestation.", n->name);
        return 0;
    }

    struct key_statement s = {.is_vendor_root = false};
    TRY(verify(c, n, &s, err));
    change_words_add(w, WORDS_CHANGES, "The keys of node %s were generated in %s %s, and cannot be exported.", n->name,
                     s.vendor, s.device);

    if (!s.is_vendor_root)
        change_words_add(w, WORDS_WEAKER,
                         "The key attestation of node %s ends at the root %s, which a policy names. It is not a known "
                         "root of %s.",
                         n->name, hex_text(BYTES_OF(s.root)).text, s.vendor);

    const struct roster *last = &change_last_roster(c)->roster;
    for (size_t i = 0; i < last->count; i++)
        if (roster_attestation_shares_device(n, &last->nodes[i]))
            change_words_add(w, WORDS_WEAKER, "Node %s uses the same device as %s, so no secret can be sealed to both.",
                             n->name, last->nodes[i].name);
    return 0;
}
