/* describe: prints the keys that this machine holds, as a row of a device table. */
#include "common/base/cleanup.h"
#include "common/net/identity.h"
#include "orchestrator/admin/join/chip_option.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/cli/cli.h"
#include <stdlib.h>

#define ROW_MAX 1024

struct given {
    const char *id, *key, *tcti, *ak, *chip;
};

/* Uses the private key, because a certificate would show whichever key its issuer chose. */
static int read_key(const char *path, struct device *to, struct err *err)
{
    void *key = NULL;
    TRY(workload_files_load_key(path, &key, err));
    identity_spki_hash(key, to->key_hash);
    identity_key_free(key);
    return 0;
}

static int read_ak(const struct given *g, struct device *to, struct err *err)
{
    struct tpm *tpm = NULL;
    CLEANUP(buf_done) struct buf ak = {.max = ROW_MAX};

    int rc = tpm_open(g->tcti, g->ak, &tpm, err);
    if (rc == 0)
        rc = tpm_ak(tpm, &ak, err);
    if (rc == 0)
        sha256(buf_view(&ak), to->ak_hash);

    tpm_close(tpm);
    if (rc != 0)
        return err_wrap(err, rc, "%s", g->tcti);
    return 0;
}

static int gather(const struct given *g, struct device *to, struct err *err)
{
    TRY(cli_value(text_name(g->id, "--id", err), err));
    WORDS_COPY(to->id, g->id);

    TRY(read_key(g->key, to, err));
    TRY(chip_option_read(g->chip, to, err));
    if (g->tcti != NULL)
        TRY(read_ak(g, to, err));
    return 0;
}

static void write_cell(struct bytes value, struct buf *out)
{
    buf_str(out, bytes_is_zero(value) ? " -" : " ");
    if (!bytes_is_zero(value))
        buf_hex(out, value);
}

static int run(void *arguments, struct operands, struct err *err)
{
    const struct given *g = arguments;
    if (g->id == NULL || g->key == NULL || (g->ak != NULL && g->tcti == NULL))
        return err_set(err, ERR_USAGE, "device describe: --id and --key are required, and --ak requires --tcti");

    struct device d = {.chip_id_len = 0};
    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our errors include the TPM's message */
    TRY(gather(g, &d, err));

    struct buf out = {.max = ROW_MAX};
    buf_str(&out, d.id);
    write_cell(BYTES_OF(d.key_hash), &out);
    write_cell(BYTES_OF(d.ak_hash), &out);
    write_cell(BYTES_NONE, &out); /* the endorsement key matters to enrolment only */
    write_cell(BYTES(d.chip_id, d.chip_id_len), &out);
    buf_str(&out, "\n");
    return cli_print(&out);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct given, id, "id", "ID", "The workload's id. Required."),
    OPTION_TEXT(struct given, key, "key", "FILE", "The workload's private key, device.key. Required."),
    OPTION_TEXT(struct given, tcti, "tcti", "TCTI", "The workload's TPM, such as device:/dev/tpmrm0."),
    OPTION_TEXT(struct given, ak, "ak", "KEY", "The TPM's attestation key, if the attester's configuration names one."),
    CHIP_OPTION_ROW(struct given, chip),
};

const struct command command_device_describe = {
    COMMAND_OPTIONS(struct given, options),
    .description =
        "The row is `ID KEY AK - CHIP`. Run the command on the workload, with the same TPM and chip as at its "
        "enrolment. `enfilade device vouch` and `enfilade device enroll many` read such rows.",
    .locks_memory = true,
    .example = "enfilade device describe --id web-1 --key /etc/enfilade/device.key --tcti device:/dev/tpmrm0",
    .run = run,
};
