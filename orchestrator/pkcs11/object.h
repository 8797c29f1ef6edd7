/* object: the private and the public half of a key, as PKCS#11 2.40 §4.8, §4.9 describe them. */
#ifndef ENFILADE_PKCS11_OBJECT_H
#define ENFILADE_PKCS11_OBJECT_H

#include "orchestrator/pkcs11/key_list.h"
#include <p11-kit/pkcs11.h>

struct object {
    const struct listed_key *key; /* NULL if no object has that handle */
    bool is_private;
};

#define OBJECT_LAST (2 * KEY_LIST_MAX) /* handles count from 1 */

struct object object_find(const struct key_list *list, CK_OBJECT_HANDLE handle);
CK_RV object_read(struct object o, CK_ATTRIBUTE *all, CK_ULONG count); /* as C_GetAttributeValue */
bool object_matches(struct object o, const CK_ATTRIBUTE *all, CK_ULONG count);

#endif
