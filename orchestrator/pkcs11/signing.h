/* signing: turns a PKCS#11 mechanism and its data into the input of the library's request to sign. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_SIGNING_H
#define ENFILADE_ORCHESTRATOR_PKCS11_SIGNING_H

#include "common/crypto/sign_scheme.h"
#include <p11-kit/pkcs11.h>

#define SIGNING_MECHANISMS_MAX 16

/* Lists the mechanisms for one type of key, or with KEY_TYPE_COUNT for all types. Returns their number. */
size_t signing_mechanisms(enum key_type type, CK_MECHANISM_TYPE ret[SIGNING_MECHANISMS_MAX]);
CK_RV signing_mechanism_info(CK_MECHANISM_TYPE mechanism, CK_MECHANISM_INFO *ret);

struct signing; /* one operation, from C_SignInit to its signature */

/* These return the codes of C_SignInit, C_SignUpdate and C_SignFinal. Where a code does not tell the user what to
 * change, they also write a message to err. */
CK_RV signing_new(const CK_MECHANISM *mechanism, enum key_type type, struct signing **ret, struct err *err);
CK_RV signing_update(struct signing *s, struct bytes data, struct err *err);
CK_RV signing_finish(struct signing *s, struct bytes *ret_input, struct err *err); /* the input lives as long as s */
bool signing_uses_pss(const struct signing *s);
void signing_free(struct signing *s);

#endif
