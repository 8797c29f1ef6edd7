/* object: a key's private half, public half and certificates, as PKCS#11 2.40 §4.6, §4.8 and §4.9 describe them. */
#ifndef ENFILADE_PKCS11_OBJECT_H
#define ENFILADE_PKCS11_OBJECT_H

#include "orchestrator/pkcs11/key_list.h"
#include <p11-kit/pkcs11.h>

struct object {
    const struct listed_key *key; /* NULL if no object has that handle */
    CK_OBJECT_CLASS class;
    size_t certificate; /* the index among the key's certificates */
};

#define OBJECTS_PER_KEY (2 + CERTIFICATES_MAX)
#define OBJECT_LAST ((CK_OBJECT_HANDLE)OBJECTS_PER_KEY * KEY_LIST_MAX) /* handles count from 1 */

struct object object_find(const struct key_list *list, CK_OBJECT_HANDLE handle);
CK_RV object_read(struct object o, CK_ATTRIBUTE *all, CK_ULONG count); /* as C_GetAttributeValue */
bool object_matches(struct object o, const CK_ATTRIBUTE *all, CK_ULONG count);

#endif
