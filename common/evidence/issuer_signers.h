/* issuer_signers: the policy key `issuer_keys`, which names the people who publish an issuer's keys (issuer_keys.h).
 *
 * A verifier records which signers have published the key of a token. The factor then counts its own signers. */
#ifndef ENFILADE_EVIDENCE_ISSUER_SIGNERS_H
#define ENFILADE_EVIDENCE_ISSUER_SIGNERS_H

#include "common/evidence/explanation.h"
#include "common/evidence/format.h"

#define ISSUER_SIGNERS_MAX 8
/* The claim of a token whose signature was refused. Its keys name the issuer keys that may have to be published. */
#define ISSUER_SIGNERS_SUSPECTS "suspected_issuer_keys"

struct issuer_signers {
    name_text name;
    struct note_key *signers;
    size_t count;
    unsigned threshold;
};

extern const cyaml_schema_value_t issuer_signers_schema;
/* `raw` is what libcyaml has read with that schema. The reader's arena owns the result. */
MUST_CHECK int issuer_signers_read(struct reader *r, const void *raw, const struct issuer_signers **ret);

bool issuer_signers_use_item(const struct issuer_signers *s, const char *item_name);

/* Records in the claims that this signer has published the token's key. Returns ERR_NOMEM. */
MUST_CHECK int issuer_signers_record(const struct issuer_signers *s, size_t signer, struct claims *to);
bool issuer_signers_are_suspected(const char *name, const struct claims *c);

/* Returns whether the claims record enough signers, and writes an explanation if they do not. `revoked` has a bit for
 * each signer who does not count. */
bool issuer_signers_hold(const struct issuer_signers *s, const struct claims *c, unsigned revoked,
                         struct explanation *ret);

/* Returns whether every set of signers that is enough for `a` is enough for `b`. */
bool issuer_signers_imply(const struct issuer_signers *a, const struct issuer_signers *b);
/* Records just enough signers, and prefers those that none of `others` lists. Returns ERR_NOMEM. */
MUST_CHECK int issuer_signers_example(const struct issuer_signers *s, const struct reference *const *others,
                                      size_t other_count, struct claims *to);

#endif
