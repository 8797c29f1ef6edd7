/* wrapping_key: the keys that `enfilade-bridge key` makes, and encryption with them.
 *
 * Each key has an id and is stored as two secrets, which common/documents/secret_kind.h describes.
 *
 * A ciphertext is nonce (12 random bytes) ‖ AES-256-GCM ‖ tag (16 bytes), with NAME as associated data. The protocols
 * keep the id beside it. */
#ifndef ENFILADE_BRIDGE_WRAPPING_KEY_H
#define ENFILADE_BRIDGE_WRAPPING_KEY_H

#include "common/base/secret.h"
#include "common/documents/secret_kind.h"
#include "common/documents/secret_name.h"
#include "orchestrator/bridge/secret_source.h"

#define WRAPPING_KEY_ID_LEN SECRET_KIND_ID_LEN
#define WRAPPING_KEY_NAME_MAX (SECRET_NAME_MAX - 1 - WRAPPING_KEY_ID_LEN)
#define WRAPPING_KEY_OVERHEAD 28u /* by how much a ciphertext is longer than its plaintext */

struct wrapping_key_id {
    char text[WRAPPING_KEY_ID_LEN + 1];
    uint64_t version; /* of the secret NAME; set only by wrapping_key_current and wrapping_key_encrypt */
};

/* ERR_USAGE, with the rule, unless a key may have this name. */
MUST_CHECK int wrapping_key_check_name(const char *name, struct err *err);
/* ERR_FORMAT unless the text is an id. */
MUST_CHECK int wrapping_key_parse_id(struct bytes text, struct wrapping_key_id *ret_id);
/* ERR_FORMAT unless the text is NAME/ID with this name. */
MUST_CHECK int wrapping_key_parse_full_name(struct bytes text, const char *name, struct wrapping_key_id *ret_id);
void wrapping_key_full_name(const char *name, const struct wrapping_key_id *id, char ret_text[SECRET_NAME_MAX + 1]);

/* Makes the value of a new key. secret_setup must have been called. ERR_NOMEM, ERR_INTERNAL. */
MUST_CHECK int wrapping_key_generate(const char *name, uint64_t now_ms, struct wrapping_key_id *ret_id,
                                     struct secret **ret_value);
/* Does the value claim to be a key, of whatever name or format version? */
bool wrapping_key_is_key(struct bytes value);

/* These return what the source returns, so also SECRET_PENDING, and ERR_CONFIG if the secret is not that key. */
MUST_CHECK int wrapping_key_current(const struct secret_source *source, const char *name,
                                    struct wrapping_key_id *ret_id, struct err *err);
/* ret_cipher holds plain.len + WRAPPING_KEY_OVERHEAD bytes. */
MUST_CHECK int wrapping_key_encrypt(const struct secret_source *source, const char *name, struct bytes plain,
                                    struct wrapping_key_id *ret_id, uint8_t *ret_cipher, struct err *err);
/* ret_plain holds cipher.len - WRAPPING_KEY_OVERHEAD bytes. ERR_USAGE if the ciphertext is not one of this key. */
MUST_CHECK int wrapping_key_decrypt(const struct secret_source *source, const char *name,
                                    const struct wrapping_key_id *id, struct bytes cipher, uint8_t *ret_plain,
                                    struct err *err);

#endif
