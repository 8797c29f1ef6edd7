/* needs: parses a workload's needs from keys and values. */
#include "common/admission/needs.h"
#include "common/base/duration.h"
#include <string.h>

#define LATENCY_MAX_MS HOUR_MS
#define KEYS "class, regions, avoid_regions, near, min_regions, min_operators, min_vendors, latency_ms"

static int set_name(const char *key, const char *text, size_t len, name_text ret, struct err *err)
{
    name_text name = "";
    if (len <= NAME_MAX_LEN)
        memcpy(name, text, len);
    if (text_name(name, key, NULL) != 0)
        return err_set(err, ERR_USAGE, "need %s: '%.*s' is not a valid name", key, (int)len, text);

    memcpy(ret, name, sizeof(name));
    return 0;
}

static int set_names(const char *key, const char *text, name_text *ret, size_t *ret_count, struct err *err)
{
    name_text names[NEEDS_REGIONS_MAX];
    size_t count = 0;
    do {
        text += strspn(text, " ");
        size_t len = strcspn(text, ",");
        if (count == NEEDS_REGIONS_MAX)
            return err_set(err, ERR_USAGE, "need %s: more than %d names", key, NEEDS_REGIONS_MAX);
        TRY(set_name(key, text, len, names[count++], err));
        text += len;
    } while (*text++ == ',');

    memcpy(ret, names, count * sizeof(names[0]));
    *ret_count = count;
    return 0;
}

static int set_number(const char *key, const char *text, uint64_t max, uint64_t *ret, struct err *err)
{
    if (text_u64(text, key, 1, max, ret, NULL) != 0)
        return err_set(err, ERR_USAGE, "need %s: '%s' is not a number from 1 to %llu", key, text,
                       (unsigned long long)max);
    return 0;
}

int needs_set(struct needs *n, const char *key, const char *value, struct err *err)
{
    static const char *const least[TRAIT_COUNT] = {
        [TRAIT_REGION] = "min_regions", [TRAIT_OPERATOR] = "min_operators", [TRAIT_VENDOR] = "min_vendors"};
    if (str_equal(key, "class"))
        return set_name(key, value, strlen(value), n->class, err);
    if (str_equal(key, "near"))
        return set_name(key, value, strlen(value), n->near, err);
    if (str_equal(key, "regions"))
        return set_names(key, value, n->regions, &n->region_count, err);
    if (str_equal(key, "avoid_regions"))
        return set_names(key, value, n->avoid_regions, &n->avoid_region_count, err);
    if (str_equal(key, "latency_ms"))
        return set_number(key, value, LATENCY_MAX_MS, &n->latency_ms, err);

    for (size_t t = 0; t < TRAIT_COUNT; t++) {
        uint64_t count = 0;
        if (!str_equal(key, least[t]))
            continue;
        TRY(set_number(key, value, (uint64_t)STAGE_MAX * SLOT_MAX, &count, err));
        n->least[t] = (unsigned)count;
        return 0;
    }
    return err_set(err, ERR_USAGE, "unknown need '%s'; the needs are " KEYS, key);
}

int needs_parse(struct needs *n, const char *key_equals_value, struct err *err)
{
    char key[32] = "";
    size_t len = strcspn(key_equals_value, "=");
    if (key_equals_value[len] != '=' || len >= sizeof(key))
        return err_set(err, ERR_USAGE, "'%s' is not a need: write KEY=VALUE, with one of " KEYS, key_equals_value);

    memcpy(key, key_equals_value, len);
    return needs_set(n, key, key_equals_value + len + 1, err);
}

bool needs_allow(const struct needs *n, const struct roster_node *node)
{
    const bool is_listed = n->region_count == 0 || name_list_has(n->regions, n->region_count, node->region);
    return is_listed && !name_list_has(n->avoid_regions, n->avoid_region_count, node->region);
}

bool needs_are_none(const struct needs *n)
{
    return n->class[0] == '\0' && n->near[0] == '\0' && n->region_count == 0 && n->avoid_region_count == 0 &&
           n->least[TRAIT_REGION] == 0 && n->least[TRAIT_OPERATOR] == 0 && n->least[TRAIT_VENDOR] == 0 &&
           n->latency_ms == 0;
}

static void report_if_unknown(const char *key, const char *region, const struct roster *roster, needs_warn warn,
                              void *arg)
{
    for (size_t i = 0; i < roster->count; i++)
        if ((roster->nodes[i].roles & NODE_HSM) != 0 && str_equal(roster->nodes[i].region, region))
            return;

    struct err why = {.code = 0};
    (void)err_set(&why, ERR_NEEDS,
                  "need %s: the roster has no HSM node in region '%s'; correct the name, or remove it from the need",
                  key, region);
    warn(arg, region, why.text);
}

void needs_report_unknown_regions(const struct needs *n, const struct roster *roster, needs_warn warn, void *arg)
{
    if (n->near[0] != '\0')
        report_if_unknown("near", n->near, roster, warn, arg);
    for (size_t i = 0; i < n->region_count; i++)
        report_if_unknown("regions", n->regions[i], roster, warn, arg);
    for (size_t i = 0; i < n->avoid_region_count; i++)
        report_if_unknown("avoid_regions", n->avoid_regions[i], roster, warn, arg);
}
