/* policy_devices: tells from a workload's name whether a policy admits it, assuming that it meets all other factors. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEVICES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_DEVICES_H

#include "common/documents/document.h"

enum device_admission {
    DEVICE_REFUSED,  /* because of its name */
    DEVICE_IGNORED,  /* the policy does not ask who is enrolled, as with guests */
    DEVICE_ADMITTED, /* by its name, or like any enrolled device */
};

enum device_admission policy_devices_admission(const struct document *policy, const char *name);
/* Does each template have a stage that no caller can pass, whoever is enrolled? */
bool policy_devices_admits_nobody(const struct document *policy);

#endif
