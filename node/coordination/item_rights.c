/* item_rights: the rules for the topics change/, record/ and request/. */
#include "node/coordination/item_rights.h"
#include "common/base/prefix.h"
#include "common/net/limits.h"
#include <string.h>

#define KIB 1024ull
#define MIB (1024 * KIB)
#define ROLE_ITEMS_MAX 4096u /* a new workload takes a challenge, its answer and a certificate for each signer */
#define ROLE_POOL_ITEMS_MAX (4 * ROLE_ITEMS_MAX)
#define RESULT_SUFFIX "/result"

/* clang-format off */
static const struct item_quota quotas[ITEM_POOL_COUNT] = {
    [ITEM_POOL_ANONYMOUS] = {{ADDRESS_ITEMS_MAX, ADDRESS_BYTES_MAX, 0}, {ANONYMOUS_ITEMS_MAX, ANONYMOUS_BYTES_MAX, 0},
                             64 * KIB, ANONYMOUS_LIFETIME_MS},
    [ITEM_POOL_COPIES] = {{256,                8 * MIB,  512},  {2048,                64 * MIB,  4096}, 3 * MIB, 90 * DAY_MS},
    [ITEM_POOL_OWNERS] = {{128,                8 * MIB,  256},  {2048,                64 * MIB,  4096}, 3 * MIB, 90 * DAY_MS},
    [ITEM_POOL_ROLES]  = {{ROLE_ITEMS_MAX,     32 * MIB, 2048}, {ROLE_POOL_ITEMS_MAX, 128 * MIB, 8192}, 3 * MIB, 90 * DAY_MS},
    [ITEM_POOL_STATUS] = {{2 * ROLE_ITEMS_MAX, 64 * MIB, 4096}, {ROLE_POOL_ITEMS_MAX, 128 * MIB, 8192}, 3 * MIB, 90 * DAY_MS},
};
/* clang-format on */

const struct item_quota *item_rights_quota(enum item_pool pool)
{
    return &quotas[pool];
}

static bool has_right(const struct caller *who, unsigned rights)
{
    return who->has_key && (who->rights & rights) != 0;
}

static bool is_topic(struct bytes topic)
{
    uint8_t previous = '/';
    for (size_t i = 0; i < topic.len; i++) {
        uint8_t c = topic.p[i];
        bool is_letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
        bool is_allowed = is_letter || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
        if (c == '/' ? previous == '/' : !is_allowed)
            return false;
        previous = c;
    }
    return previous != '/' && topic.len <= ITEM_TOPIC_MAX;
}

bool item_rights_is_guest(const struct caller *who)
{
    return has_right(who, LOGIN_INVITED) && !has_right(who, LOGIN_PUBLISH);
}

struct item_account item_rights_account(const struct caller *who)
{
    struct item_account a = {.pool = ITEM_POOL_ANONYMOUS};
    if (!has_right(who, LOGIN_PUBLISH)) {
        limits_source(who->address, a.id);
        return a;
    }

    a.pool = has_right(who, LOGIN_ROLE) ? ITEM_POOL_ROLES : ITEM_POOL_OWNERS;
    if (has_right(who, LOGIN_STATUS))
        a.pool = ITEM_POOL_STATUS;
    memcpy(a.id, who->key, sizeof(a.id));
    return a;
}

int item_rights_check_put(const struct caller *who, enum item_pool pool, struct bytes topic)
{
    if (!is_topic(topic))
        return ERR_FORMAT;

    if (bytes_start_with(topic, REQUEST_PREFIX))
        return 0;
    if (bytes_start_with(topic, "change/") && bytes_end_with(topic, bytes_str(RESULT_SUFFIX)))
        return pool >= ITEM_POOL_ROLES ? 0 : ERR_IDENTITY;
    if (bytes_start_with(topic, "change/"))
        return has_right(who, LOGIN_PUBLISH | LOGIN_INVITED) ? 0 : ERR_IDENTITY;
    if (bytes_start_with(topic, "record/"))
        return has_right(who, LOGIN_PUBLISH) ? 0 : ERR_IDENTITY;
    return ERR_FORMAT;
}

static bool reads_everything(const struct caller *who)
{
    return (who->rights & (LOGIN_READ | LOGIN_INVITED)) != 0;
}

int item_rights_check_list(const struct caller *who, struct bytes prefix)
{
    bool names_request = bytes_start_with(prefix, REQUEST_PREFIX) && prefix.len > strlen(REQUEST_PREFIX);
    return reads_everything(who) || names_request ? 0 : ERR_IDENTITY;
}

struct bytes item_rights_request_of(struct bytes topic)
{
    const size_t skip = strlen(REQUEST_PREFIX);
    if (!bytes_start_with(topic, REQUEST_PREFIX))
        return topic;

    const uint8_t *slash = memchr(topic.p + skip, '/', topic.len - skip);
    return slash != NULL ? BYTES(topic.p, (size_t)(slash - topic.p)) : topic;
}

bool item_rights_shows(const struct caller *who, struct bytes prefix, struct bytes topic)
{
    const bool has_prefix = topic.len >= prefix.len && bytes_equal(BYTES(topic.p, prefix.len), prefix);
    if (!has_prefix || item_rights_check_list(who, prefix) != 0)
        return false;
    if (reads_everything(who))
        return true;

    /* The prefix must contain the whole fingerprint, so that a caller without a key cannot list other people's
     * requests. */
    return prefix.len >= item_rights_request_of(topic).len;
}
