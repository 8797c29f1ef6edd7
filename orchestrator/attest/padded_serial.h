/* padded_serial: reads certificates whose serial number begins with needless zeros.
 *
 * Some TPM vendors have signed such certificates. DER forbids them, so OpenSSL does not parse them. */
#ifndef ENFILADE_ORCHESTRATOR_ATTEST_PADDED_SERIAL_H
#define ENFILADE_ORCHESTRATOR_ATTEST_PADDED_SERIAL_H

#include <openssl/x509.h>

/* Like d2i_X509. The result has the same fields but other bytes, so OpenSSL finds its signature invalid. */
X509 *padded_serial_parse(const uint8_t **p, size_t len);
/* Verifies the signature of such a result, or of a copy of it, over the original bytes. */
bool padded_serial_is_signed_by(const X509 *certificate, const X509 *issuer);

#endif
