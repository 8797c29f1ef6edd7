/* keyring: the signing keys of client.yaml, through this process's own handle of the library.
 *
 * The caller's lock guards all but keyring_sign. Failures are told on stderr. */
#ifndef ENFILADE_PKCS11_KEYRING_H
#define ENFILADE_PKCS11_KEYRING_H

#include "orchestrator/enfilade.h"
#include <stdbool.h>

#define KEYRING_MAX 256 /* names of client.yaml that are looked at */
#define KEYRING_SPKI_LEN 91
#define KEYRING_DIGEST_LEN 32
#define KEYRING_SIGNATURE_LEN 64

struct ring_key {
    char name[128];
    bool is_asked, can_sign; /* the library has answered; there is a key, and spki is its */
    uint8_t spki[KEYRING_SPKI_LEN];
};

struct key_list { /* zeroed: empty */
    struct enf *e;
    size_t count; /* 0: client.yaml has not been read */
    struct ring_key keys[KEYRING_MAX];
};

/* Finds the public keys that are not known yet; with a name only that one's. false: client.yaml cannot be used. */
bool keyring_look(struct key_list *ring, const void *name, size_t name_len);
struct enf *keyring_handle(struct key_list *ring); /* opened at the first call; NULL: it cannot be */
void keyring_close(struct key_list *ring);         /* the handle and all that is known */

/* One walk. 0 or ENF_ERR_*. */
int keyring_sign(struct enf *e, const char *name, const uint8_t digest[KEYRING_DIGEST_LEN],
                 uint8_t ret[KEYRING_SIGNATURE_LEN]);

#endif
