/* login: writes the text that a person signs to log in. */
#include "common/documents/login.h"

#include "common/base/value_text.h"
#include <stdio.h>

struct bytes login_text(const char *network, const uint8_t key_hash[HASH_LEN], uint64_t expires_ms,
                        char ret[LOGIN_TEXT_MAX])
{
    (void)snprintf(ret, LOGIN_TEXT_MAX, "enfilade: login/v1\nnetwork: %s\nkey: %s\nexpires_ms: %llu\n", network,
                   hex_text(BYTES(key_hash, HASH_LEN)).text, (unsigned long long)expires_ms);
    return bytes_str(ret);
}
