/* log_once: a ring of truncated hashes. */
#include "node/documents/log_once.h"
#include "common/crypto/hash.h"
#include <string.h>

static uint64_t digest(const char *text)
{
    uint8_t hash[HASH_LEN];
    uint64_t ret;
    sha256(bytes_str(text), hash);
    memcpy(&ret, hash, sizeof(ret));
    return ret;
}

static uint64_t *find(struct log_once *s, uint64_t hash)
{
    for (size_t i = 0; i < LOG_ONCE_MAX; i++)
        if (s->at[i] == hash)
            return &s->at[i];
    return NULL;
}

bool log_once_is_new(struct log_once *s, const char *text)
{
    uint64_t hash = digest(text);
    if (find(s, hash) != NULL)
        return false;

    s->at[s->next] = hash;
    s->next = (s->next + 1) % LOG_ONCE_MAX;
    return true;
}

void log_once_forget(struct log_once *s, const char *text)
{
    uint64_t *at = find(s, digest(text));
    if (at != NULL)
        *at = 0;
}
