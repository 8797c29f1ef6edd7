/* zone: the offsets from UTC that a policy states for the time zones that it names.
 *
 * They are signed with the policy, so every node judges alike, whichever tzdata it has or lacks.
 * The signer's tzdata gives them: orchestrator/admin/time_zones.h. */
#ifndef ENFILADE_FACTORS_ZONE_H
#define ENFILADE_FACTORS_ZONE_H

#include "common/reader/reader.h"

#define ZONES_MAX 16
#define ZONE_NAME_MAX 48
#define ZONE_OFFSETS_MAX 256 /* more than a century of summer times */

struct zone_offset {
    uint64_t since_ms;
    int minutes; /* east of UTC */
};
struct zone {
    char name[ZONE_NAME_MAX + 1];
    struct zone_offset *offsets; /* ascending */
    size_t count;
    uint64_t until_ms; /* the last one's end */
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
extern const cyaml_schema_value_t zone_value; /* of a raw_zone */

/* The top key `zones`; sets r->zones, for the factors that are read next. Errors: the reader's. */
MUST_CHECK int zones_read(struct reader *r, const struct raw_zone *raw, size_t count);
MUST_CHECK int zone_read_name(struct reader *r, const char *key, const char *text, char ret[ZONE_NAME_MAX + 1]);
bool zone_name_ok(const char *text); /* as tzdata spells them; it leads out of no folder */

/* All take NULL, which has nothing. */
const struct zone *zones_find(const struct zones *all, const char *name);
bool zone_offset(const struct zone *z, uint64_t at_ms, int *ret_minutes); /* false: not covered */
uint64_t zone_next_change(const struct zone *z, uint64_t at_ms);          /* UINT64_MAX: none */

#endif
