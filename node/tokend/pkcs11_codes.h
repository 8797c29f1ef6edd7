/* pkcs11_codes: the names of PKCS#11's return codes. */
#ifndef ENFILADE_NODE_TOKEND_PKCS11_CODES_H
#define ENFILADE_NODE_TOKEND_PKCS11_CODES_H

#include <p11-kit/pkcs11.h>

/* Returns a name such as "CKR_PIN_LOCKED", or a description if the standard has no name for the code. */
const char *pkcs11_codes_name(CK_RV rv);
/* Returns "; " and what an operator can do about this code, or "". */
const char *pkcs11_codes_cure(CK_RV rv);

#endif
