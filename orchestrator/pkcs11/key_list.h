/* key_list: the signing keys of client.yaml, through this process's own handle of the library.
 *
 * The caller's lock guards all but keyring_sign. Failures are told on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H
#define ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H

#include "orchestrator/enfilade.h"
#include <stdbool.h>

#define KEY_LIST_MAX 256 /* names of client.yaml that are looked at */
#define KEY_LIST_SPKI_LEN 91
#define KEY_LIST_DIGEST_LEN 32
#define KEY_LIST_SIGNATURE_LEN 64

struct listed_key {
    char name[128];
    bool is_asked, can_sign; /* the library has answered; there is a key, and spki is its */
    uint8_t spki[KEY_LIST_SPKI_LEN];
};

struct key_list { /* zeroed: empty */
    struct enf *e;
    size_t count; /* 0: client.yaml has not been read */
    struct listed_key keys[KEY_LIST_MAX];
};

/* Finds the public keys that are not known yet; with a name only that one's. false: client.yaml cannot be used. */
bool key_list_load(struct key_list *list, const void *name, size_t name_len);
struct enf *key_list_handle(struct key_list *list); /* opened at the first call; NULL: it cannot be */
void key_list_close(struct key_list *list);         /* the handle and all that is known */

/* One walk. 0 or ENF_ERR_*. */
int key_list_sign(struct enf *e, const char *name, const uint8_t digest[KEY_LIST_DIGEST_LEN],
                  uint8_t ret[KEY_LIST_SIGNATURE_LEN]);

#endif
