/* pkcs11_slots: finds the tokens of a PKCS#11 module by name, which is a label or an RFC 7512 URI. */
#ifndef ENFILADE_NODE_TOKEND_PKCS11_SLOTS_H
#define ENFILADE_NODE_TOKEND_PKCS11_SLOTS_H

#include "common/base/bytes.h"
#include <p11-kit/pkcs11.h>

#define PKCS11_SLOTS_MAX 256
#define PKCS11_SLOTS_ANY "pkcs11:"
#define PKCS11_SLOTS_URI_MAX 192

struct pkcs11_slots {
    CK_SLOT_ID id[PKCS11_SLOTS_MAX];
    CK_ULONG count;
};

bool pkcs11_slots_is_uri(const char *name);
/* Checks the syntax of a name. Errors: ERR_CONFIG. The message never quotes a URI, because that may contain a PIN. */
MUST_CHECK int pkcs11_slots_check_name(const char *name, const char *field, struct err *err);
/* Lists the slots that hold an initialised token with this name. */
MUST_CHECK CK_RV pkcs11_slots_find(CK_FUNCTION_LIST *call, const char *name, struct pkcs11_slots *ret);
/* Writes a URI that identifies the slot's token by its label and serial number. */
MUST_CHECK CK_RV pkcs11_slots_uri(CK_FUNCTION_LIST *call, CK_SLOT_ID slot, char ret[PKCS11_SLOTS_URI_MAX]);

#endif
