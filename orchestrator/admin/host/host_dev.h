/* host_dev: what is different about a host in DIR/net/nodes, where DIR has a network of `enfilade dev`.
 *
 * Its programs run in DIR/net, and its configuration names that directory /proc/self/cwd. The length and the characters
 * of DIR then matter neither to Unix sockets nor to SoftHSM's configuration, and a stopped network can be moved. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_DEV_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_DEV_H

#include "orchestrator/admin/host/host.h"

bool host_dev_is_used(const struct host *h);
struct path host_dev_run_directory(const struct host *h); /* DIR/run, for pid files and logs */
/* These convert a path from and to the form that the host's programs need. On other hosts they change nothing. */
struct path host_dev_from_config(const struct host *h, struct path path);
struct path host_dev_to_config(const struct host *h, struct path path);

#endif
