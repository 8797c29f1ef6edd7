/* spiffe: checks and matches SPIFFE ids, which `device_name` may list in place of ids from the inventory.
 *
 * A pattern is an id, or an id whose last segment is a star, which matches every id below that path.
 * Source: the SPIFFE standard "SPIFFE Identity and Verifiable Identity Document", section 2. */
#ifndef ENFILADE_FACTORS_SPIFFE_H
#define ENFILADE_FACTORS_SPIFFE_H

#define SPIFFE_PREFIX "spiffe://"
#define SPIFFE_ID_MAX 255

bool spiffe_is_pattern(const char *text);
/* `id` may be a pattern too. The result then tells whether `pattern` matches every id that `id` matches. */
bool spiffe_matches(const char *pattern, const char *id);
/* Returns `uri` if it is a valid id of a workload, and otherwise NULL. */
const char *spiffe_id_of(const char *uri);

#endif
