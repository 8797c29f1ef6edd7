/* token_key: the reference to a key in a node's token, which `node key` prints and `secret put --token-key` stores.
 *
 *     NAME:POLICY:USE:NODES:PUBLIC[:imported]
 *
 * USE is sign or decrypt, NODES are separated by commas, and PUBLIC is the SubjectPublicKeyInfo in base64. The token
 * derives the key's id from the name, the policy and the use, so a version with any others could never use the key. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_TOKEN_KEY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_TOKEN_KEY_H

#include "orchestrator/admin/commands/secret/value.h"
#include "orchestrator/seal/seal.h"

struct remote;
struct remote_secret;

struct token_key {
    name_text policy;
    struct envelope_key key;
    name_text holders[SLOT_MAX];
    size_t holder_count;
};

/* Takes one reference, or those of several nodes separated by white space. ERR_USAGE if one is malformed, or is for
 * another name or key. */
MUST_CHECK int token_key_parse(const char *text, const char *name, struct token_key *ret, struct err *err);
/* ERR_STALE if the name has another key, also under a former owner, or if the key would lose a node. On a terminal it
 * asks instead, and returns ERR_USAGE if the user declines. */
MUST_CHECK int token_key_confirm(const struct token_key *k, struct remote *r, const char *name,
                                 const struct remote_secret *held, struct err *err);
/* The value of such a version is the public key. ERR_NOMEM. Call value_close also after an error. */
MUST_CHECK int token_key_value(const struct token_key *k, struct value *ret, struct err *err);

#endif
