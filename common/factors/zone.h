/* zone: holds the UTC offsets that a policy lists for its time zones.
 *
 * The offsets are signed with the policy, so all nodes reach the same decision whatever tzdata they have. The signing
 * tools copy them from the signer's tzdata (orchestrator/admin/base/time_zones.h). */
#ifndef ENFILADE_FACTORS_ZONE_H
#define ENFILADE_FACTORS_ZONE_H

#include "common/reader/reader.h"

#define ZONES_MAX 16
#define ZONE_NAME_MAX 48
#define ZONE_OFFSETS_MAX 256 /* enough for more than a century of daylight saving time */

struct zone_offset {
    uint64_t since_ms;
    int minutes; /* east of UTC */
};

struct zone {
    char name[ZONE_NAME_MAX + 1];
    struct zone_offset *offsets; /* ascending */
    size_t count;
    uint64_t until_ms; /* when the last offset ends */
};

struct zones {
    struct zone *at;
    size_t count;
};

struct raw_zone {
    char *name, *until;
    struct raw_offset *offsets;
    unsigned offsets_count;
};
extern const cyaml_schema_value_t zone_value; /* the schema of a raw_zone */

/* Reads the top-level key `zones`, and sets r->zones for the factors that are read next. Returns the reader's
 * errors. */
MUST_CHECK int zones_read(struct reader *r, const struct raw_zone *raw, size_t count);
MUST_CHECK int zone_read_name(struct reader *r, const char *key, const char *text, char ret[ZONE_NAME_MAX + 1]);
bool zone_name_ok(const char *text); /* a tzdata name, which is also safe as a relative path */

/* These functions treat NULL as empty. */
const struct zone *zones_find(const struct zones *all, const char *name);
/* Returns false if the table does not cover at_ms. */
bool zone_offset(const struct zone *z, uint64_t at_ms, int *ret_minutes);
/* Returns the first time after at_ms at which an offset begins or the table ends, or UINT64_MAX. */
uint64_t zone_next_change(const struct zone *z, uint64_t at_ms);

#endif
