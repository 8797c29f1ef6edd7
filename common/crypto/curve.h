/* curve: public keys on the NIST curves, from their points. */
#ifndef ENFILADE_CRYPTO_CURVE_H
#define ENFILADE_CRYPTO_CURVE_H

#include "common/base/bytes.h"

/* "EC" by its OID. Under its name OpenSSL would hand the work to any engine that the host program has loaded, and an
 * engine makes no key from parameters. */
#define CURVE_ALGORITHM "1.2.840.10045.2.1"

/* point: 0x04 ‖ X ‖ Y; its length says whether of P-256, P-384 or P-521. An EVP_PKEY *, or NULL: it is not on its
 * curve, or there is no memory. Any thread. */
void *curve_key(struct bytes point);

#endif
