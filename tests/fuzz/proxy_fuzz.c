/* proxy_fuzz: parses any start of a connection at once and byte by byte. Both must agree and respect the length limit.
 */
#include "common/net/proxy.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct proxy_header whole = {.seen = 0}, single = {.seen = 0};
    struct bytes left = BYTES(data, size);
    int whole_rc = proxy_feed(&whole, &left, NULL), single_rc = 0;
    for (size_t i = 0; i < size && single_rc == 0 && single.result == PROXY_INCOMPLETE; i++) {
        struct bytes one = BYTES(data + i, 1);
        single_rc = proxy_feed(&single, &one, NULL);
    }
    if (whole_rc != single_rc || whole.result != single.result || memcmp(whole.address, single.address, 16) != 0 ||
        whole.seen > PROXY_HEADER_MAX || whole.seen + left.len != size || (whole_rc == 0 && whole.seen != single.seen))
        abort();
    return 0;
}
