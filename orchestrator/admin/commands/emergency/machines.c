/* machines: takes a node's release from the level of its connection. */
#include "orchestrator/admin/commands/emergency/machines.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/remote/remote_voters.h"
#include "proto/level.h"

bool machines_is_name(const struct shelf *s, const char *name)
{
    const struct document *inventory = shelf_inventory(s);
    struct device enrolled;
    return machine_name_is_valid(name) &&
           (inventory == NULL || devices_by_id(inventory, bytes_str(name), &enrolled, NULL) != 0);
}

static bool ignores_machines(const struct remote *r, const struct remote_node *n)
{
    const bool releases = (n->roles & NODE_HSM) != 0 && !remote_voters_is_revoked(r, n);
    return releases && n->level != 0 && n->level < LEVEL_REVOKES_MACHINES && !mutant("MACHINE_OLD_NODE");
}

int machines_check_nodes(const struct loader *l, const struct renew_changes *changes, struct err *err)
{
    bool has_machine = false;
    for (size_t i = 0; i < changes->revoke_device_count; i++)
        has_machine |= machines_is_name(l->shelf, changes->revoke_devices[i]);
    if (!has_machine)
        return 0;

    warnings_add("no document lists a fleet's machines, so a mistyped name shuts out nothing. Compare it with "
                 "`enfilade audit report`");

    struct access_names old = {.count = 0};
    for (size_t i = 0; i < l->remote->count; i++)
        if (ignores_machines(l->remote, l->remote->nodes[i]))
            access_names_add(&old, l->remote->nodes[i]->name);

    if (old.count == 0)
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "the revocation is published, but release 0.10 ignores it for a fleet's machine. Upgrade %s, which "
                   "will then enforce it. To stop the whole fleet until then, run `enfilade halt POLICY`",
                   access_names_describe(&old).text);
}
