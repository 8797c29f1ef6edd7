/* key_list: the signing keys of client.yaml, and this process's handle of the library.
 *
 * The caller must hold its lock for every function except key_list_sign. Failures are printed on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H
#define ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H

#include "orchestrator/enfilade.h"
#include <stdbool.h>

#define KEY_LIST_MAX 256 /* only this many names of client.yaml are considered */
#define KEY_LIST_SPKI_LEN 91
#define KEY_LIST_DIGEST_LEN 32
#define KEY_LIST_SIGNATURE_LEN 64

struct listed_key {
    char name[128];
    bool is_asked, can_sign; /* the lookup is done; it is a signing key, and spki is set */
    uint8_t spki[KEY_LIST_SPKI_LEN];
};

struct key_list { /* zeroed: empty */
    struct enf *e;
    size_t count; /* 0 until client.yaml has been read */
    struct listed_key keys[KEY_LIST_MAX];
};

/* Looks up the public keys that are not known yet, or only the named one if `name` is not NULL. Returns false if
 * client.yaml cannot be used. */
bool key_list_load(struct key_list *list, const void *name, size_t name_len);
struct enf *key_list_handle(struct key_list *list); /* opens it on the first call; NULL on failure */
void key_list_close(struct key_list *list);         /* closes the handle and forgets the keys */

/* Signs with one walk. Returns 0 or ENF_ERR_*. */
int key_list_sign(struct enf *e, const char *name, const uint8_t digest[KEY_LIST_DIGEST_LEN],
                  uint8_t ret[KEY_LIST_SIGNATURE_LEN]);

#endif
