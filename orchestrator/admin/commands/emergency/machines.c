/* machines: tells a machine from an enrolled workload by the form of its name. */
#include "orchestrator/admin/commands/emergency/machines.h"
#include "common/documents/devices.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/cli/warnings.h"

bool machines_is_name(const struct shelf *s, const char *name)
{
    const struct document *inventory = shelf_inventory(s);
    struct device enrolled;
    return machine_name_is_valid(name) &&
           (inventory == NULL || devices_by_id(inventory, bytes_str(name), &enrolled, NULL) != 0);
}

void machines_warn(const struct shelf *s, const struct renew_changes *changes)
{
    bool has_machine = false;
    for (size_t i = 0; i < changes->revoke_device_count; i++)
        has_machine |= machines_is_name(s, changes->revoke_devices[i]);

    if (has_machine)
        warnings_add("no document lists a fleet's machines, so a mistyped name shuts out nothing. Compare it with "
                     "`enfilade audit report`");
}
