/* describe: prints the keys that this machine holds, as a row of a device table. */
#include "common/net/identity.h"
#include "orchestrator/admin/commands/host/vouch.h"
#include "orchestrator/admin/join/chip_option.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/cli.h"

#define ROW_MAX 1024

static const char help[] =
    "enfilade device describe --id ID --key FILE: print this machine's keys as a row `ID KEY AK - CHIP`\n"
    "\n"
    "Run it on the device, with the same TPM and chip as at its enrolment. The commands `enfilade device vouch`\n"
    "and `enfilade device enroll many` read such rows.\n"
    "\n"
    "  --id ID            The device's id.\n"
    "  --key FILE         The device's private key, device.key.\n"
    "  --tcti TCTI        The device's TPM, such as device:/dev/tpmrm0.\n"
    "  --ak KEY           The TPM's attestation key, if the attester's configuration names one.\n" CHIP_OPTION_HELP;

struct given {
    const char *id, *key, *tcti, *ak, *chip;
};

/* Uses the private key, because a certificate would show whichever key its issuer chose. */
static int read_key(const char *path, struct device *to, struct err *err)
{
    void *key = NULL;
    TRY(identity_key_load(path, &key, err));
    identity_spki_hash(key, to->key_hash);
    identity_key_free(key);
    return 0;
}

static int read_ak(const struct given *g, struct device *to, struct err *err)
{
    struct tpm *tpm = NULL;
    struct buf ak;
    buf_init(&ak, ROW_MAX);
    int rc = tpm_open(g->tcti, g->ak, &tpm, err);
    if (rc == 0)
        rc = tpm_ak(tpm, &ak, err);
    if (rc == 0)
        sha256(buf_view(&ak), to->ak_hash);
    tpm_close(tpm);
    buf_done(&ak);
    return rc != 0 ? err_wrap(err, rc, "%s", g->tcti) : 0;
}

static int gather(const struct given *g, struct device *to, struct err *err)
{
    TRY(cli_value(text_name(g->id, "--id", err), err));
    words_copy(to->id, sizeof(to->id), g->id);
    TRY(secret_setup(err));
    TRY(read_key(g->key, to, err));
    TRY(chip_option_read(g->chip, to, err));
    return g->tcti != NULL ? read_ak(g, to, err) : 0;
}

static void write_cell(struct bytes value, struct buf *out)
{
    buf_str(out, bytes_is_zero(value) ? " -" : " ");
    if (!bytes_is_zero(value))
        buf_hex(out, value);
}

int vouch_describe(int argc, char **argv)
{
    struct given g = {.id = NULL};
    struct cli_list words = {.count = 0};
    struct device d = {.chip_id_len = 0};
    struct err err = {.code = 0};
    struct buf out;
    const struct cli_option options[] = {{"id", .value = &g.id},
                                         {"key", .value = &g.key},
                                         {"tcti", .value = &g.tcti},
                                         {"ak", .value = &g.ak},
                                         {"chip", .value = &g.chip}};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (code != CLI_GO)
        return code;
    if (words.count > 0 || g.id == NULL || g.key == NULL || (g.ak != NULL && g.tcti == NULL))
        return cli_usage("device describe: --id and --key are required, and --ak requires --tcti");
    if (gather(&g, &d, &err) != 0)
        return cli_fail(&err, false);
    buf_init(&out, ROW_MAX);
    buf_str(&out, d.id);
    write_cell(BYTES_OF(d.key_hash), &out);
    write_cell(BYTES_OF(d.ak_hash), &out);
    write_cell(BYTES_NONE, &out); /* the endorsement key matters to enrolment only */
    write_cell(BYTES(d.chip_id, d.chip_id_len), &out);
    buf_str(&out, "\n");
    return cli_print(&out);
}
