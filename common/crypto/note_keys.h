/* note_keys: searches an array of verification keys for a public key. Names are not compared. */
#ifndef ENFILADE_CRYPTO_NOTE_KEYS_H
#define ENFILADE_CRYPTO_NOTE_KEYS_H

#include "common/crypto/note.h"
#include <string.h>

/* Returns the first match, or NULL. */
static inline const struct note_key *note_keys_find(const struct note_key *keys, size_t count,
                                                    const uint8_t public[ED25519_PUBLIC_LEN])
{
    for (size_t i = 0; i < count; i++)
        if (memcmp(keys[i].public, public, ED25519_PUBLIC_LEN) == 0)
            return &keys[i];
    return NULL;
}

#endif
