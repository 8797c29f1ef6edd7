/* hypothetical: fills in synthetic claims and keys where verifiers would put real ones. */
#include "common/factors/hypothetical.h"
#include "common/evidence/reference_compare.h"
#include <string.h>

#define ENROLLED_KEY 0xff /* the first byte of its hash; other keys use their piece's number */

int hypothetical_add_evidence(struct hypothetical *s, const struct reference *want,
                              const struct reference *const *others, size_t other_count)
{
    for (uint64_t i = 0; i < reference_devices(want); i++) {
        if (s->evidence_count == EVIDENCE_SET_MAX)
            return ERR_FULL;

        struct appraise_evidence *e = &s->evidence[s->evidence_count++];
        *e = (struct appraise_evidence){.format = want->known, .assumed_builds = want->builds};
        TRY(reference_example(want, others, other_count, &e->claims));
        e->claims.key_hash[0] = reference_needs_enrolment(want) ? ENROLLED_KEY : (uint8_t)s->evidence_count;
    }
    return 0;
}

struct appraise_facts hypothetical_facts(struct hypothetical *s, const struct factor *tree)
{
    const struct approvals_terms *asked = approvals_in(tree);
    struct appraise_facts facts = {.device = s->device.id[0] != '\0' ? &s->device : NULL,
                                   .device_key = s->device.key_hash,
                                   .device_ca = s->has_ca ? s->ca : NULL,
                                   .spiffe_id = s->has_ca && s->spiffe_id[0] != '\0' ? s->spiffe_id : NULL,
                                   .vouchers = &s->vouchers,
                                   .secret_names = s->secret_names,
                                   .secret_count = 1,
                                   .now_ms = s->at_ms,
                                   .evidence = s->evidence,
                                   .evidence_count = s->evidence_count,
                                   .approvers = (const name_text *)s->names};

    s->secret_names[0] = s->secret_name;
    s->device.ak_hash[0] = ENROLLED_KEY;
    memcpy(facts.address, s->address, sizeof(facts.address));

    if (asked == NULL)
        return facts;

    for (size_t i = 0; i < s->approver_count; i++) {
        const struct approver *who = approver_by_key(asked->set, s->approvers[i]->key.public);
        if (who != NULL)
            memcpy(s->names[facts.approver_count++], who->key.name, sizeof(name_text));
    }
    return facts;
}

void hypothetical_done(struct hypothetical *s)
{
    while (s->evidence_count > 0)
        claims_done(&s->evidence[--s->evidence_count].claims);
}
