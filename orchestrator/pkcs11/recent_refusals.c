/* recent_refusals: a ring buffer that outlives C_Finalize, because a program may initialise the module again to retry.
 */
#include "orchestrator/pkcs11/recent_refusals.h"
#include "common/base/clock.h"
#include "common/crypto/hash.h"
#include "orchestrator/pkcs11/key_list.h"

#define REFUSALS_MAX 16u /* a workload has at most eight requests at a time */
#define REMEMBERED_MS 10000u

static struct refusal {
    char name[KEY_LIST_NAME_MAX + 1];
    uint8_t input_hash[HASH_LEN];
    uint64_t until_ms; /* monotonic */
    struct err why;
} refusals[REFUSALS_MAX];
static size_t added_count;

bool recent_refusals_find(const char *name, struct bytes input, struct err *ret)
{
    uint8_t hash[HASH_LEN];
    sha256(input, hash);

    for (const struct refusal *r = refusals; r < refusals + REFUSALS_MAX; r++)
        if (r->until_ms > clock_system_monotonic_ms() && str_equal(r->name, name) && hash_equal(r->input_hash, hash)) {
            *ret = r->why;
            return true;
        }
    return false;
}

void recent_refusals_add(const char *name, struct bytes input, const struct err *why)
{
    struct refusal *r = &refusals[added_count++ % REFUSALS_MAX];
    *r = (struct refusal){.until_ms = clock_system_monotonic_ms() + REMEMBERED_MS, .why = *why};
    WORDS_COPY(r->name, name);
    sha256(input, r->input_hash);
}
