/* certify_command: `enfilade device certify`, with which a device CA's holder certifies an enrolled workload. */
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/join/join_device.h"
#include "orchestrator/admin/remote/remote.h"

static const char help[] =
    "enfilade device certify NAME: issue the certificate for a workload that is waiting in `enfilade enroll`\n"
    "\n"
    "The inventory must already list the workload. You need this command only if the device CA is not with the holder\n"
    "of the inventory key, or after the CA was replaced.\n"
    "\n"
    "  --config FILE      A connected client.yaml.\n"
    "  --ca-cert FILE     The device CA. Default: the one from `connect --device-ca`.\n"
    "  --ca-key FILE      The key of that CA.\n";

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

int device_certify(int argc, char **argv)
{
    const char *config = NULL;
    struct join_device_options o = {0};
    struct cli_list words = {.count = 0};
    struct remote *r = NULL;
    struct err err = {0};
    const struct cli_option options[] = {
        {"config", .value = &config}, {"ca-cert", .value = &o.ca_certificate}, {"ca-key", .value = &o.ca_key}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 1)
        return cli_usage("device certify takes one NAME");
    config = cli_config(config);
    int rc = cli_value(text_name(words.at[0], "NAME", &err), &err);
    if (rc == 0)
        rc = secret_setup(&err);
    if (rc == 0)
        rc = remote_open(&(struct remote_source){.config = config}, &r, &err);
    if (rc == 0)
        rc = certify(r, config, words.at[0], &o, &err);
    remote_close(r);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}
