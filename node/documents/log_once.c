/* log_once: a ring of truncated hashes. */
#include "node/documents/log_once.h"
#include "common/crypto/hash.h"
#include <string.h>

#define CODE_BITS 0xffu /* an entry has an error code in these bits, and a hash in the others */

static uint64_t digest(const char *text)
{
    uint8_t hash[HASH_LEN];
    uint64_t ret;
    sha256(bytes_str(text), hash);
    memcpy(&ret, hash, sizeof(ret));
    return ret & ~(uint64_t)CODE_BITS;
}

bool log_once_is_new_failure(struct log_once *s, const char *subject, int code)
{
    const uint64_t entry = digest(subject) | ((unsigned)code & CODE_BITS);
    for (size_t i = 0; i < LOG_ONCE_MAX; i++)
        if (s->at[i] == entry)
            return false;

    s->at[s->next] = entry;
    s->next = (s->next + 1) % LOG_ONCE_MAX;
    return true;
}

bool log_once_is_new(struct log_once *s, const char *text)
{
    return log_once_is_new_failure(s, text, 0);
}

void log_once_forget(struct log_once *s, const char *text)
{
    const uint64_t hash = digest(text);
    for (size_t i = 0; i < LOG_ONCE_MAX; i++)
        if ((s->at[i] & ~(uint64_t)CODE_BITS) == hash)
            s->at[i] = 0;
}
