/* policy_devices: asks access_workloads about a device that has this name and a TPM. */
#include "orchestrator/admin/analysis/policy_devices.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/base/precheck.h"

enum device_admission policy_devices_admission(const struct document *policy, const char *name)
{
    struct device d = {.ak_hash = {1}};
    WORDS_COPY(d.id, name);
    if (readers_include_unenrolled(&(struct admission_question){&policy->policy, .assumes_conditions = true}))
        return DEVICE_IGNORED;
    return access_workloads_match(&policy->policy, &d, NULL) == ADMITTED_NO ? DEVICE_REFUSED : DEVICE_ADMITTED;
}

bool policy_devices_admits_nobody(const struct document *policy)
{
    const struct policy *p = &policy->policy;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        bool is_closed = false;
        for (size_t i = 0; i < t->stage_count; i++)
            is_closed |= precheck_stage_is_empty(policy, &t->stages[i]);
        if (!is_closed)
            return false;
    }
    return true;
}
