/* certify_command: `enfilade device certify`, with which a device CA's holder certifies an enrolled workload. */
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/join/join_device.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/remote/remote.h"

struct arguments {
    const char *config;
    struct join_device_options ca;
    bool skips_tpm_proof;
};

static int certify(struct remote *r, const char *config, const char *name, const struct arguments *a, struct err *err)
{
    struct join_proof proof = {.is_proven = a->skips_tpm_proof};
    TRY(remote_sync(r, err));
    int rc = devices_by_id(shelf_inventory(r->shelf), bytes_str(name), &proof.device, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "the inventory has no workload %s: add it with `enfilade add --workloads`", name);
    TRY(rc);

    for (size_t i = 0; i < r->status_count; i++)
        TRY(revoked_check_device(r->statuses[i], bytes_str(name), err));

    if (!proof.is_proven)
        TRY(join_device_prove(r, &proof, 1, &a->ca, err));
    if (!proof.is_proven)
        return err_set(err, proof.why.code, "%s", proof.why.text);

    rc = join_device_issue(r, shelf_root(r->shelf), config, &proof.device, &a->ca, err);
    if (rc == ERR_KEYS) {
        rc = ERR_CONFIG;
        err->code = rc;
    }
    return rc;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    const char *config = cli_config(a->config), *name = operands.at[0];
    TRY(cli_value(text_name(name, "NAME", err), err));

    CLEANUP_POINTER(remote_close) struct remote *r = NULL;
    TRY(remote_login_open(&(struct remote_source){.config = config}, &r, err));
    return certify(r, config, name, a, err);
}

static const struct command_option options[] = {
    OPTION_FLAG(struct arguments, skips_tpm_proof, "skip-tpm-proof",
                "Do not challenge the TPM, because a signer has done that already."),
    JOIN_DEVICE_ROWS(struct arguments, ca),
    OPTION_CONFIG(struct arguments, config),
};

const struct command command_device_certify = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "Only a network with device CAs needs this command: if the workload was absent when its change was signed, if "
        "no signer of that change had a CA, or to replace a CA. The inventory must already list the workload, and "
        "`enfilade enroll` must be running on it, because its TPM is challenged. If the workload's certificate is "
        "still valid, give `enroll` the option --new-certificate.",
    .locks_memory = true,
    .example = "enfilade device certify web-1",
    .run = run,
};
