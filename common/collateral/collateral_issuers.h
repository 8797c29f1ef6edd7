/* collateral_issuers: decides whose issuer keys a node takes.
 *
 * Anybody can sign issuer keys, and a set never forgets a name. A node therefore takes only the items that a current
 * policy would use. */
#ifndef ENFILADE_COMMON_COLLATERAL_COLLATERAL_ISSUERS_H
#define ENFILADE_COMMON_COLLATERAL_COLLATERAL_ISSUERS_H

#include "common/documents/shelf.h"
#include "common/evidence/issuer_keys.h"
#include "common/evidence/piece.h"

/* Returns a signer of issuer keys in a policy that the status names, or NULL if there is none with this key or the
 * status revokes it. With a name, only the signers of those issuer keys count. */
const struct note_key *collateral_issuers_signer(const struct shelf *s, const char *name,
                                                 const uint8_t key[ED25519_PUBLIC_LEN]);

/* Returns ERR_POLICY unless a current factor uses the keys of this name and signer for tokens of this issuer. */
MUST_CHECK int collateral_issuers_check_issuer(const struct shelf *s, const struct issuer_keys *k, struct err *err);

/* The next two functions return 0 for items that are not issuer keys. */
MUST_CHECK int collateral_issuers_check(const struct shelf *s, const char *item_name, struct err *err); /* ERR_POLICY */
/* Returns ERR_CONFIG if the item was signed for another network, and the errors of issuer_keys_open. */
MUST_CHECK int collateral_issuers_check_network(const struct piece *item, const char *network, struct err *err);

#endif
