/* capacity: finds the counts in a network's documents that only grow and are approaching their limits. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_CAPACITY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_CAPACITY_H

#include "common/documents/shelf.h"
#include "orchestrator/cli/description.h"

/* Bytes. What a change may have beyond this is left for the growth that nothing refuses, such as revocations. */
#define CAPACITY_CHANGE_MAX (2944u * 1024u)

/* Returns whether three quarters of a limit are in use. */
bool capacity_is_low(uint64_t count, uint64_t limit);

typedef void (*capacity_warn)(void *arg, const char *text);
/* Calls `warn` for each such count, with a text that says what to do. */
void capacity_each_warning(const struct shelf *s, capacity_warn warn, void *arg);
/* Calls `warn` if the next root makes the list of members three quarters full. */
void capacity_warn_of_root(const struct document *before, const struct document *next, capacity_warn warn, void *arg);

/* The next four need a shelf with a status. The lengths are in bytes. */
size_t capacity_policies_len(const struct shelf *s);
size_t capacity_root_len(const struct document *root); /* once all its members are removed */
/* Returns the length of the longest change that removes an administrator, if the network had this root and roster. It
 * does not count the versions that the administrator has signed for a team. */
size_t capacity_change_len(const struct shelf *s, const struct document *root, const struct document *roster);
struct description capacity_change_advice(const struct shelf *s); /* says what to shorten; no full stop at the end */

size_t capacity_count_policies(const struct status *s);
/* Returns ERR_FULL if the status has no room for new_count more policies. */
MUST_CHECK int capacity_check_policies(const struct shelf *s, size_t new_count, struct err *err);
/* ERR_FULL if this next roster adds a node, and the status would then lack the room to revoke every node. */
MUST_CHECK int capacity_check_roster(const struct shelf *s, const struct document *next, struct err *err);

#endif
