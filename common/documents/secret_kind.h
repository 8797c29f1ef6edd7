/* secret_kind: recognises the keys of enfilade-bridge without opening them.
 *
 * The bridge stores each key as two secrets with the same value. NAME/ID never changes and decrypts. NAME gets a new
 * version at each rotation and encrypts. The value is this text:
 *
 *     enfilade-bridge-key/v1
 *     NAME/ID
 *     32 bytes in hex
 *
 * NAME/ID is recognised by the form of its name and the length of its value. The envelope of NAME
 * has a line with the id, and an ordinary secret that happens to have a key's length has that line with `none`. In an
 * envelope that was stored without the line, only its length suggests that NAME holds a key. */
#ifndef ENFILADE_DOCUMENTS_SECRET_KIND_H
#define ENFILADE_DOCUMENTS_SECRET_KIND_H

#include "common/documents/types.h"

#define SECRET_KIND_FORMAT_PREFIX "enfilade-bridge-key/"
#define SECRET_KIND_FORMAT_LINE SECRET_KIND_FORMAT_PREFIX "v1"
#define SECRET_KIND_ID_LEN 19 /* digits: the date and 11 random ones. As a number it fits an int64, like Vault's. */
#define SECRET_KIND_NO_KEY "none"
#define SECRET_KIND_KEY_LEN ((size_t)32)
/* 9999-12-31T23:59:59Z, the last time that a document can state. */
#define SECRET_KIND_NEVER_MS UINT64_C(253402300799000)

enum secret_kind {
    SECRET_KIND_ORDINARY,
    SECRET_KIND_DECRYPTING,      /* NAME/ID */
    SECRET_KIND_ENCRYPTING,      /* NAME, with the line that has the id */
    SECRET_KIND_MAYBE_ENCRYPTING /* NAME without that line, or an ordinary secret of the same length */
};

enum secret_kind secret_kind_of(const struct envelope *e);
/* True if a removed or withdrawn version stays restorable until it is destroyed, whatever the recovery window is. */
bool secret_kind_is_kept(const struct envelope *e);
/* Returns when an envelope that states this expiry really expires. The copy that decrypts never does. */
uint64_t secret_kind_expiry_ms(const struct envelope *e, uint64_t stated_ms);

/* If the name has the form NAME/ID, returns the id within it. Otherwise returns NULL. */
const char *secret_kind_id_in(const char *name);
/* The length of the value of a key whose NAME has name_len characters. */
size_t secret_kind_value_len(size_t name_len);
/* Would a key with this name, which may be NAME or NAME/ID, have a value of this length? */
bool secret_kind_has_key_len(const char *name, uint64_t value_len);
/* If the value has the form of a key, returns true and the NAME/ID that it states. */
bool secret_kind_read_value(struct bytes value, char ret_name[SECRET_NAME_MAX + 1]);

#endif
