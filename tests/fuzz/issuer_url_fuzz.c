/* issuer_url_fuzz: reads any input as the URL of a certificate's issuer. */
#include "orchestrator/attest/google_chain.h"
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* An accepted URL must lead to Google, and must not be able to add anything to the request. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char host[GOOGLE_URL_MAX + 1];
    char *url = strndup(size > 0 ? (const char *)data : "", size);
    const char *path = url != NULL ? google_chain_split_url(url, host) : NULL;
    if (path != NULL && (path[0] != '/' || strpbrk(path, " \r\n") != NULL || strpbrk(host, "@:/ \r\n") != NULL ||
                         (strcmp(host, "pki.goog") != 0 && fnmatch("*.storage.googleapis.com", host, 0) != 0)))
        abort();
    free(url);
    return 0;
}
