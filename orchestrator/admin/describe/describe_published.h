/* describe_published: puts the difference between two published versions of a document into words. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_PUBLISHED_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_PUBLISHED_H

#include "orchestrator/admin/change/change_types.h"
#include "orchestrator/admin/change/change_words.h"

struct remote;

/* Compares roots, rosters, inventories, policies or statuses, whose versions need not be consecutive. A mere renewal
 * adds no line. The versions that a status names are left out. The shelf supplies the prefix of a policy, and the
 * remote names for a status. `removed` has a line with the name of each policy whose halt is known to be its removal.
 * ERR_DOCUMENTS if a part is missing, or `before` of anything but a policy. */
MUST_CHECK int describe_published(const struct change_document *d, const struct shelf *shelf, struct bytes removed,
                                  struct remote *r, struct change_words *w, struct err *err);
/* Returns all sentences as the audit prints them, one on each line. Call it once, and check the result with buf_ok. */
const struct buf *describe_published_join(struct change_words *w);
/* Returns true, and says so, if there were versions between `last` and `next`. `before` may be NULL. */
bool describe_published_gap(const struct document *before, uint64_t last, const struct document *next,
                            struct change_words *w);
/* Returns the name of the owner or the team's member who has this key, or NULL. */
const char *describe_published_member(const struct root *root, const uint8_t key[ED25519_PUBLIC_LEN]);

#endif
