/* device: requires that the key of the workload's TLS certificate belongs to an enrolled device. */
#include "common/factors/device.h"
#include "common/base/value_text.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <string.h>

static int read_device(struct reader *r, const void *raw, void *)
{
    if (!str_equal(raw, "enrolled"))
        return read_fail(r, ERR_FORMAT, "device",
                         "must be the word enrolled; device_name and device_ca choose among workloads");
    return 0;
}

static int evaluate_device(const void *, const struct appraise_facts *facts, struct explanation *ret)
{
    static const char unknown[] = "a key that the inventory does not list, or that is revoked";

    explanation_expected(ret, "a workload that the inventory lists");
    explanation_actual(ret, "%s (key %s)", facts->device != NULL ? facts->device->id : unknown,
                       hex_text(BYTES(facts->device_key, HASH_LEN)).text);
    return facts->device != NULL ? 0 : ERR_DEVICE;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_ENROLMENT, .effort = 4};
}

static enum admitted admits(const void *, const struct requester_facts *)
{
    return ADMITTED_YES;
}

const struct factor_type device_factor = {
    .name = "device",
    .raw = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, SCALAR_MAX)},
    .read = read_device,
    .evaluate = evaluate_device,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
};
