/* brief: a shorter start of OpenSSL, and one heap that does not shrink. */
#include "orchestrator/cli/brief.h"
#include "common/crypto/narrow.h"
#include <malloc.h>
#include <openssl/crypto.h>
#include <stdlib.h>

#define HEAP_SLACK (4 << 20) /* bytes that may stay free at the heap's end */

void brief_setup(void)
{
    /* The table of some 200 ciphers by their old names is copied into every library context; we ask the providers for
     * ours. */
    uint64_t options = OPENSSL_INIT_NO_ADD_ALL_CIPHERS | (atexit(narrow_end) == 0 ? OPENSSL_INIT_NO_ATEXIT : 0);
    (void)OPENSSL_init_crypto(options, NULL);
    narrow_adopt();
#ifdef M_TRIM_THRESHOLD
    /* Else the buffers for each document are given back to the kernel, and faulted in again for the next. */
    (void)mallopt(M_TRIM_THRESHOLD, HEAP_SLACK);
    (void)mallopt(M_ARENA_MAX, 1); /* the attester's thread needs no heap of its own */
#endif
}
