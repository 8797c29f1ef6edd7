/* key_import: reads an existing private key, and converts it to the attributes of a PKCS#11 object. */
#ifndef ENFILADE_NODE_TOKEND_KEY_IMPORT_H
#define ENFILADE_NODE_TOKEND_KEY_IMPORT_H

#include "common/base/secret.h"
#include "common/crypto/key_type.h"
#include "node/tokend/pkcs11.h"

struct key_import { /* zero it before the first use */
    enum key_type type;
    uint8_t public[KEY_TYPE_PUBLIC_MAX];
    struct template numbers; /* of the private key; they point into `memory` */
    struct secret *memory;
};

/* Reads the file from this descriptor. Call key_import_done also after an error. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int key_import_read(int fd, struct key_import *ret, struct err *err);
/* The same with a new key for a test, of the type P-256 or Ed25519. ERR_NOMEM. */
MUST_CHECK int key_import_generate(enum key_type type, struct key_import *ret, struct err *err);
void key_import_done(struct key_import *k);

#endif
