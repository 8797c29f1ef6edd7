/* certificates: reads a key's certificate and its issuers from a file, in the parts that PKCS#11 presents. */
#ifndef ENFILADE_ORCHESTRATOR_PKCS11_CERTIFICATES_H
#define ENFILADE_ORCHESTRATOR_PKCS11_CERTIFICATES_H

#include "common/base/bytes.h"

#define CERTIFICATES_MAX 6
#define CERTIFICATES_FILE_MAX ((size_t)64 * 1024)

enum certificate_part {
    CERTIFICATE_VALUE,
    CERTIFICATE_SUBJECT,
    CERTIFICATE_ISSUER,
    CERTIFICATE_SERIAL,
    CERTIFICATE_PARTS
};

struct certificate {
    uint8_t *der[CERTIFICATE_PARTS];
    size_t len[CERTIFICATE_PARTS];
};

struct certificates {       /* zeroed: none */
    struct certificate *at; /* the key's own certificate is the first */
    size_t count;
};

/* Takes one certificate in DER, or several in PEM in any order. One of them must be for the key `spki`. After an error,
 * *ret is unchanged. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int certificates_parse(struct bytes file, struct bytes spki, struct certificates *ret, struct err *err);
void certificates_done(struct certificates *c);

#endif
