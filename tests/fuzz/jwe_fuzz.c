/* jwe_fuzz: parses any input as a JWE. An accepted one must have a point on the curve, and must not open under another
 * secret. */
#include "orchestrator/seal/jwe.h"
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct jwe jwe;
    struct secret *z = NULL, *plain = NULL;
    struct err err = {.code = 0};
    if (jwe_read(BYTES(data, size), &jwe, &err) != 0)
        return 0;
    if (secret_setup(&err) != 0 || secret_new(32, &z) != 0 || ec_point_check(BYTES_OF(jwe.sender)) != 0 ||
        jwe_open(&jwe, z, &plain, &err) != ERR_PAYLOAD)
        abort();
    secret_free(z);
    jwe_done(&jwe);
    return 0;
}
