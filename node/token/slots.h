/* slots: which tokens of a module a name means: a label, or a URI of RFC 7512. */
#ifndef ENFILADE_NODE_TOKEN_SLOTS_H
#define ENFILADE_NODE_TOKEN_SLOTS_H

#include "common/base/bytes.h"
#include <p11-kit/pkcs11.h>

#define SLOTS_MAX 256
#define SLOTS_ANY "pkcs11:"
#define SLOTS_URI_MAX 192

struct slots {
    CK_SLOT_ID id[SLOTS_MAX];
    CK_ULONG count;
};

bool slots_is_uri(const char *name);
/* ERR_CONFIG; the text never repeats a URI, which may hold a PIN. */
MUST_CHECK int slots_check_name(const char *name, const char *field, struct err *err);
/* Those with an initialised token of that name. */
MUST_CHECK CK_RV slots_find(CK_FUNCTION_LIST *call, const char *name, struct slots *ret);
/* The URI of a token, by label and serial number. */
MUST_CHECK CK_RV slots_uri(CK_FUNCTION_LIST *call, CK_SLOT_ID slot, char ret[SLOTS_URI_MAX]);

#endif
