/* describe_pcrs: tells signers how a policy treats the PCR values that workloads have shown. A change does not carry
 * those values, so each signer's machine asks the nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_PCRS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_PCRS_H

#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/change/change_words.h"
#include "orchestrator/client/remote/remote_items.h"

struct posted_requests {   /* set `remote`, and call remote_items_done in the end */
    struct remote *remote; /* NULL without a connection, and once the requests are listed */
    struct remote_items items;
};

/* Does the policy admit the workload with the values that it enrolled with? */
enum admitted describe_pcrs_match(struct posted_requests *posted, const struct document *policy,
                                  const struct device *d);

/* Lists the address and time of each refused host whose values only the later version of the policy admits. */
void describe_pcrs_refusals(const struct document *before, const struct document *after, struct remote *r,
                            struct change_words *w);

struct compared;
/* Names the other policies that list a workload whose PCR values change, and that would refuse its new ones. */
void describe_pcrs_left(const struct compared *k, struct change_words *w);

#endif
