/* key_list: the signing keys of client.yaml, and this process's handle of the library.
 *
 * The caller must hold its lock for every function except the last two. Failures are printed on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H
#define ENFILADE_ORCHESTRATOR_PKCS11_KEY_LIST_H

#include "common/crypto/key_type.h"
#include "orchestrator/enfilade.h"
#include "orchestrator/pkcs11/certificates.h"

#define KEY_LIST_MAX 256 /* only this many names of client.yaml are considered */
#define KEY_LIST_NAME_MAX 128

struct listed_key {
    char name[KEY_LIST_NAME_MAX + 1];
    bool is_asked, can_sign; /* the lookup is done; it is a signing key, and the rest is set */
    enum key_type type;
    uint8_t public[KEY_TYPE_PUBLIC_MAX];
    struct certificates certificates;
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

/* Signs with one walk, and writes key_type_signature_len bytes. Returns 0 or ENF_ERR_*, and prints no failure. */
int key_list_sign(struct enf *e, const struct listed_key *key, struct bytes input, bool uses_pss, uint8_t *ret,
                  struct err *err);
void key_list_print(const char *name, const char *text);

#endif
