/* certify_command: `enfilade device certify`, with which a device CA's holder certifies an enrolled workload. */
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/join/join_device.h"
#include "orchestrator/admin/remote/remote.h"
#include "orchestrator/cli/cli.h"

struct arguments {
    const char *config;
    struct join_device_options ca;
};

static int certify(struct remote *r, const char *config, const char *name, const struct join_device_options *o,
                   struct err *err)
{
    struct device d;
    TRY(remote_sync(r, err));
    int rc = devices_by_id(shelf_find(r->shelf, DOCUMENT_INVENTORY, BYTES_NONE), bytes_str(name), &d, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "the inventory has no device %s: add it to the network file, and plan that change",
                       name);
    TRY(rc);
    for (size_t i = 0; i < r->status_count; i++)
        TRY(revoked_check_device(r->statuses[i], bytes_str(name), err));
    rc = join_device_issue(r, shelf_find(r->shelf, DOCUMENT_ROOT, BYTES_NONE), config, &d, o, err);
    if (rc == ERR_KEYS)
        err->code = rc = ERR_CONFIG;
    return rc;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const char *config = cli_config(a->config), *name = operands.at[0];
    struct remote *r = NULL;
    TRY(cli_value(text_name(name, "NAME", err), err));
    TRY(remote_open(&(struct remote_source){.config = config}, &r, err));
    int rc = certify(r, config, name, &a->ca, err);
    remote_close(r);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, ca.ca_certificate, "ca-cert", "FILE",
                "The device CA. The default is the one from `connect --device-ca`."),
    OPTION_TEXT(struct arguments, ca.ca_key, "ca-key", "FILE", "The key of that CA."),
    OPTION_CONFIG(struct arguments, config),
};

const struct command command_device_certify = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "The inventory must already list the workload, and the client.yaml must be connected. You need this command "
        "only if the device CA is not with the holder of the inventory key, or after the CA was replaced.",
    .locks_memory = true,
    .example = "enfilade device certify web-1",
    .run = run,
};
