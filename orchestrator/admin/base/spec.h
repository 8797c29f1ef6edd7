/* spec: what network a test network shall be: the file that `network init --from` reads.
 *
 *   enfilade: spec/v1
 *   network: example.test
 *   policy: policy.yaml           # optional: a policy text in which @network@, @issued@, @expires@, @owner:NAME@ and
 *                                 # @NAME@ of --set NAME=VALUE are replaced; relative to this file
 *   owners: [dba]                 # default: [owner]
 *   devices: [web-1]              # optional; the first one's key is the client's
 *   tag_profile: 1                # optional
 *   nodes:
 *     - {name: n1, role: hsm, address: "127.0.0.11:7600", region: r1, operator: op1}
 *     # optional: listen: (default: address), gossip: (default: the host of address, port 7700),
 *     # mirror: no (role hsm: takes no part in keeping and cosigning others' logs)
 *     # token: (a file with what enfilade-tokend probe prints for a token that exists), vendor:
 *     - {name: c1, role: config, address: "127.0.0.10:7600", region: r1, operator: op1}
 */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_SPEC_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_SPEC_H

#include "common/documents/document.h"
#include <limits.h>

#define SPEC_DEFAULT_NETWORK "example.test"
#define SPEC_NODES_MAX 64
#define SPEC_NAMES_MAX 16

struct spec_node {
    name_text name, region, operator_;
    char address[64];
    char listen[64];      /* default: address */
    char gossip[64];      /* default: the host of address, port 7700 */
    char token[PATH_MAX]; /* "": a new SoftHSM token */
    name_text vendor;
    bool hsm, mirror;
};
struct spec {
    name_text network;
    char policy[PATH_MAX]; /* "": the built-in one */
    struct spec_node nodes[SPEC_NODES_MAX];
    size_t node_count;
    uint64_t tag_profile;
    name_text owners[SPEC_NAMES_MAX], devices[SPEC_NAMES_MAX];
    size_t owner_count, device_count;
};
MUST_CHECK int spec_load(const char *path, struct spec *ret, struct err *err);
void spec_default(struct spec *ret); /* four HSM nodes and a configuration server on 127.0.0.0/8 */
/* Returns whether the network has the default name, and all of its nodes are on this machine. */
bool spec_is_development(const char *network, const struct roster *roster);

#endif
