/* device: enrols a workload on the machine that has the device CA, and renews its certificate. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/net/identity.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/device_bulk.h"
#include "orchestrator/admin/join/chip_option.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/client/join/tpm_proof.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

struct given {
    const char *id, *network, *out, *ca_cert, *ca_key, *inventory, *chip;
    struct tpm_proof_options tpm;
};

#define ID_ROW OPTION_TEXT(struct given, id, "id", "ID", "The workload's id.")
#define CA_ROWS                                                                                                        \
    OPTION_TEXT(struct given, ca_cert, "ca-cert", "FILE", "The certificate of the device CA."),                        \
        OPTION_TEXT(struct given, ca_key, "ca-key", "FILE", "The key of the device CA.")

static const char refusal_notes[] =
    "The exit code is 3 if the TPM is refused or does not have that key, or if the id is enrolled with other keys "
    "or has the form of a fleet machine's name.\n\n"
    "To retire a workload, revoke it with `enfilade revoke ID`, or without a connection with `enfilade document status "
    "--revoke-device ID`. Its id stays in the inventory and cannot be reused. Removing the id requires the signatures "
    "of the root role.";

/* ---- local */

/* Creates the key and the certificate in `folder`, unless the certificate exists. */
static int device_identity(const char *folder, const char *ca_cert, const char *ca_key, const char *id,
                           const struct document *inventory, uint8_t key_hash[HASH_LEN], struct err *err)
{
    char certificate[PATH_MAX], key[PATH_MAX];
    TRY(file_join(folder, "device.pem", certificate, sizeof(certificate), err));
    TRY(file_join(folder, "device.key", key, sizeof(key), err));

    TRY(file_make_folder(folder, 0700, err));
    if (access(certificate, F_OK) == 0)
        return enroll_key_hash(certificate, key_hash, err);

    struct device known;
    int rc = devices_by_id(inventory, bytes_str(id), &known, err);
    if (rc == ERR_DOCUMENTS)
        return rc;
    if (rc == 0)
        return err_set(err, ERR_DEVICE,
                       "workload %s is already enrolled, but %s does not exist: copy it here, or choose another id", id,
                       certificate);

    TRY(next_inventory_check_new_id(id, err)); /* a second try with another id would reuse this certificate */
    return enroll_new_key(ca_cert, ca_key, id, certificate, key, key_hash, err);
}

static int prove_and_name(const struct given *g, struct device *d, struct err *err)
{
    TRY(cli_value(text_name(g->id, "--id", err), err));
    words_copy(d->id, sizeof(d->id), g->id);
    TRY(chip_option_read(g->chip, d, err));
    return tpm_proof_local(&g->tpm, d, err);
}

/* Enrols d in the network c. Without one, it writes the inventory that follows `old` to the file `out`. */
static int enrol_one(const struct given *g, struct ceremony *c, const struct document *old, const struct device *d,
                     const char *out, struct err *err)
{
    CLEANUP(buf_done) struct buf row = {.max = 2 * sizeof(*d)};
    device_pack(d, &row);
    if (!buf_ok(&row))
        return err_nomem(err);

    const struct device_changes changes = {.enrolled = buf_view(&row)};
    if (c != NULL)
        return ceremony_inventory(c, changes, err);
    return device_bulk_write_next(old, g->inventory, changes, out, err);
}

static int enrol_in_network(const struct given *g, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    TRY(prove_and_name(g, &d, err)); /* this is slow, so it runs before the directory is locked */

    CLEANUP(ceremony_close) struct ceremony c;
    TRY(ceremony_open(g->network, &c, err));

    char folder[PATH_MAX], ca_cert[PATH_MAX], ca_key[PATH_MAX];
    TRY(ceremony_folder(&c, "devices", err));
    TRY(ceremony_path(&c, folder, err, "devices/%s", g->id));
    TRY(ceremony_path(&c, ca_cert, err, "ca/device-ca.pem"));
    TRY(ceremony_path(&c, ca_key, err, "ca/device-ca.key"));

    TRY(device_identity(folder, ca_cert, ca_key, g->id, shelf_inventory(c.shelf), d.key_hash, err));
    return enrol_one(g, &c, NULL, &d, NULL, err);
}

static int local_files(const struct given *g, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    CLEANUP_POINTER(document_unref) struct document *old = NULL;
    char out[PATH_MAX];
    TRY(file_join(g->out, "inventory.yaml", out, sizeof(out), err));

    TRY(prove_and_name(g, &d, err));
    TRY(enroll_read_inventory(g->inventory, &old, err));
    TRY(device_identity(g->out, g->ca_cert, g->ca_key, g->id, old, d.key_hash, err));
    return enrol_one(g, NULL, old, &d, out, err);
}

static int enroll_local(void *arguments, struct operands, struct err *err)
{
    const struct given *g = arguments;
    bool files = g->out != NULL || g->ca_cert != NULL || g->ca_key != NULL || g->inventory != NULL;
    bool all = g->out != NULL && g->ca_cert != NULL && g->ca_key != NULL && g->inventory != NULL;
    if (g->id == NULL || (g->network != NULL ? files : !all))
        return cli_usage("device enroll local: give --id, and either --network or all of --out, --ca-cert, --ca-key "
                         "and --inventory");

    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our errors include the TPM's message */
    if (files)
        return local_files(g, err);
    return enrol_in_network(g, err);
}

static const struct command_option local_options[] = {
    ID_ROW,
    OPTION_TEXT(struct given, network, "network", "DIR", "A network that `network init` created."),
    OPTION_TEXT(struct given, out, "out", "DIR", "The directory for the key, the certificate and the next inventory."),
    CA_ROWS,
    OPTION_TEXT(struct given, inventory, "inventory", "FILE", "The current signed inventory."),
    OPTION_TEXT(struct given, tpm.tcti, "tcti", "TCTI",
                "The workload's TPM, such as device:/dev/tpmrm0 or swtpm:path=SOCKET."),
    TPM_PROOF_ROWS(struct given, tpm),
    CHIP_OPTION_ROW(struct given, chip),
};

const struct command command_device_enroll_local = {
    .operands = "--id ID",
    COMMAND_OPTIONS(struct given, local_options),
    .description =
        "With --network, the command checks the TPM, creates a key and a certificate in DIR/devices/ID unless they "
        "exist, and signs and publishes the inventory and the status.\n\n"
        "With --out, --ca-cert, --ca-key and --inventory, it does the same with separate files. DIR then receives "
        "device.pem, device.key and inventory.yaml, the next inventory, to sign with `enfilade document sign`.",
    .notes = refusal_notes,
    .example = "enfilade device enroll local --id web-1 --network net --tcti device:/dev/tpmrm0",
    .locks_memory = true,
    .run = enroll_local,
};

/* ---- renewal */

static int renew_in_network(const struct given *g, struct err *err)
{
    const struct ceremony c = {.folder = g->network};
    char certificate[PATH_MAX], ca_cert[PATH_MAX], ca_key[PATH_MAX];
    TRY(cli_value(text_name(g->id, "--id", err), err));
    TRY(ceremony_path(&c, certificate, err, "devices/%s/device.pem", g->id));
    TRY(ceremony_path(&c, ca_cert, err, "ca/device-ca.pem"));
    TRY(ceremony_path(&c, ca_key, err, "ca/device-ca.key"));
    return enroll_renew(ca_cert, ca_key, certificate, NULL, certificate, err);
}

static int renew_file(const struct given *g, const char *certificate, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *inventory = NULL;
    if (g->inventory != NULL)
        TRY(enroll_read_inventory(g->inventory, &inventory, err));
    return enroll_renew(g->ca_cert, g->ca_key, certificate, inventory, g->out != NULL ? g->out : certificate, err);
}

static int renew(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    bool files = operands.count == 1 && g->ca_cert != NULL && g->ca_key != NULL && g->id == NULL && g->network == NULL;
    bool network = operands.count == 0 && g->id != NULL && g->network != NULL && g->ca_cert == NULL &&
                   g->ca_key == NULL && g->out == NULL && g->inventory == NULL;

    if (!files && !network)
        return cli_usage("device renew: give --id and --network, or CERTIFICATE, --ca-cert and --ca-key");

    if (files)
        return renew_file(g, operands.at[0], err);
    return renew_in_network(g, err);
}

static const struct command_option renew_options[] = {
    CA_ROWS,
    OPTION_TEXT(struct given, out, "out", "FILE", "Write the new certificate here, and do not replace CERTIFICATE."),
    OPTION_TEXT(struct given, inventory, "inventory", "FILE",
                "The current inventory, which is needed if a different CA issued the old certificate."),
    OPTION_TEXT(struct given, network, "network", "DIR",
                "With --id, in place of CERTIFICATE and the other options: renew DIR/devices/ID/device.pem in a "
                "network that `network init` created."),
    ID_ROW,
};

const struct command command_device_renew = {
    .operands = "[CERTIFICATE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct given, renew_options),
    .description = "The new certificate is valid for a year. The key, the id and the inventory stay the same. Run the "
                   "command on the machine that has the CA's key: copy CERTIFICATE there (it is not secret), and copy "
                   "the new one back. A workload reads the new certificate before its next walk.",
    .example = "enfilade device renew device.pem --ca-cert ca.pem --ca-key ca.key",
    .locks_memory = true,
    .run = renew,
};
