/* versions_lists: gives the nodes' lists of versions to callers that need the records, or few of the envelopes.
 *
 * The records in a list are verified, but an entry is only a claim until it is fetched. Each list fails unless a
 * majority answers. Call remote_envelopes_done in any case. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_LISTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_VERSIONS_VERSIONS_LISTS_H

#include "orchestrator/admin/versions/versions_query.h"

/* Lists all versions of the query's owner and prefix, or with VERSIONS_CURRENT the current ones. */
MUST_CHECK int versions_lists_get(const struct versions_query *q, struct remote_envelopes *ret, struct err *err);
/* Lists them without fetching a record. remote_envelopes_select then does that for the secrets that matter. */
MUST_CHECK int versions_lists_claims(const struct versions_query *q, struct remote_envelopes *ret, struct err *err);
/* Lists only those that are set aside. The nodes are asked only if a prefix has ever had a team. */
MUST_CHECK int versions_lists_set_aside(const struct versions_query *q, struct remote_envelopes *ret, struct err *err);
/* Fetches and visits those, and also the records that are set aside. */
MUST_CHECK int versions_lists_each_set_aside(const struct versions_query *q, remote_envelope_visit visit,
                                             struct err *err);

/* *ret gets one entry for each secret whose current version is closed by a status, and not by its owner.
 * *ret_older_count counts the other secrets that have such a version. The nodes are asked only if a status may have
 * withdrawals. */
MUST_CHECK int versions_lists_withdrawn(const struct versions_query *q, struct remote_envelopes *ret,
                                        size_t *ret_older_count, struct err *err);

/* Fetches these entries and visits each, also several renewals of one version, as remote_batches_fetch does. */
MUST_CHECK int versions_lists_fetch(const struct versions_query *q, const struct remote_envelope *wanted, size_t count,
                                    remote_envelope_visit visit, void *arg, struct err *err);

#endif
