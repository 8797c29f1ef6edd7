/* device: enrols a workload on one machine or through files, and renews its certificate. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/net/identity.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/device_bulk.h"
#include "orchestrator/admin/join/chip_option.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/admin/join/tpm_proof.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

struct given {
    const char *id, *network, *out, *ca_cert, *ca_key, *inventory, *key, *secret, *certificate, *inventory_out, *chip;
    struct tpm_proof_options tpm;
};

/* Each of these commands accepts the options of all, and its help lists those that it uses. */
#define ACCEPTED(member, name) OPTION_TEXT(struct given, member, name, "TEXT", NULL)
#define ACCEPTED_ROWS                                                                                                  \
    ACCEPTED(id, "id"), ACCEPTED(network, "network"), ACCEPTED(out, "out"), ACCEPTED(ca_cert, "ca-cert"),              \
        ACCEPTED(ca_key, "ca-key"), ACCEPTED(inventory, "inventory"), ACCEPTED(key, "key"),                            \
        ACCEPTED(secret, "secret"), ACCEPTED(certificate, "certificate"), ACCEPTED(inventory_out, "inventory-out"),    \
        ACCEPTED(tpm.tcti, "tcti"), ACCEPTED(tpm.ak, "ak"), ACCEPTED(tpm.ek, "ek"), ACCEPTED(tpm.ek_cert, "ek-cert"),  \
        OPTION_LIST(struct given, tpm.roots, "ek-roots", "PATH", NULL),                                                \
        OPTION_FLAG(struct given, tpm.software, "software-tpm", NULL)
#define ID_ROW OPTION_TEXT(struct given, id, "id", "ID", "The workload's id.")
#define TCTI_ROW                                                                                                       \
    OPTION_TEXT(struct given, tpm.tcti, "tcti", "TCTI",                                                                \
                "The workload's TPM, such as device:/dev/tpmrm0 or swtpm:path=SOCKET.")
#define CA_ROWS                                                                                                        \
    OPTION_TEXT(struct given, ca_cert, "ca-cert", "FILE", "The certificate of the device CA."),                        \
        OPTION_TEXT(struct given, ca_key, "ca-key", "FILE", "The key of the device CA.")
#define INVENTORY_ROW OPTION_TEXT(struct given, inventory, "inventory", "FILE", "The current signed inventory.")

static const char refusal_notes[] =
    "The exit code is 3 if the TPM is refused or does not have that key, or if the id is enrolled with other keys.\n\n"
    "To retire a workload, revoke it with `enfilade revoke ID`, or without a connection with `enfilade document status "
    "--revoke-device ID`. Its id stays in the inventory and cannot be reused. Removing the id requires the signatures "
    "of the root role.";

/* Our errors include the TPM's message. */
static void silence_tpm_library(void)
{
    (void)setenv("TSS2_LOG", "all+NONE", 0);
}

/* ---- local */

/* Creates the key and the certificate in `folder`, unless the certificate exists. */
static int device_identity(const char *folder, const char *ca_cert, const char *ca_key, const char *id,
                           const struct document *inventory, uint8_t key_hash[HASH_LEN], struct err *err)
{
    char certificate[PATH_MAX], key[PATH_MAX];
    struct stat st;
    int a = snprintf(certificate, sizeof(certificate), "%s/device.pem", folder);
    int b = snprintf(key, sizeof(key), "%s/device.key", folder);
    if (a < 0 || b < 0 || (size_t)a >= sizeof(certificate) || (size_t)b >= sizeof(key))
        return err_set(err, ERR_USAGE, "path too long");

    TRY(file_make_folder(folder, 0700, err));
    if (stat(certificate, &st) == 0)
        return enroll_key_hash(certificate, key_hash, err);

    struct device known;
    int rc = devices_by_id(inventory, bytes_str(id), &known, err);
    if (rc == ERR_DOCUMENTS)
        return rc;
    if (rc == 0)
        return err_set(err, ERR_DEVICE,
                       "workload %s is already enrolled, but %s does not exist: copy it here, or choose another id", id,
                       certificate);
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
    CLEANUP(buf_done) struct buf row;
    buf_init(&row, 2 * sizeof(*d));
    device_pack(d, &row);
    if (!buf_ok(&row))
        return err_nomem(err);

    const struct device_changes changes = {.enrolled = buf_view(&row)};
    if (c != NULL)
        return ceremony_inventory(c, changes, err);
    return device_bulk_write_next(old, g->inventory, changes, out, err);
}

static int enrol_in_network(const struct given *g, struct ceremony *c, struct device *d, struct err *err)
{
    char folder[PATH_MAX], ca_cert[PATH_MAX], ca_key[PATH_MAX];
    TRY(ceremony_folder(c, "devices", err));
    TRY(ceremony_path(c, folder, err, "devices/%s", g->id));
    TRY(ceremony_path(c, ca_cert, err, "ca/device-ca.pem"));
    TRY(ceremony_path(c, ca_key, err, "ca/device-ca.key"));

    const struct document *inventory = shelf_inventory(c->shelf);
    TRY(device_identity(folder, ca_cert, ca_key, g->id, inventory, d->key_hash, err));
    return enrol_one(g, c, NULL, d, NULL, err);
}

static int local_network(const struct given *g, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    TRY(prove_and_name(g, &d, err)); /* this is slow, so it runs before the directory is locked */

    struct ceremony c;
    TRY(ceremony_open(g->network, &c, err));
    int rc = enrol_in_network(g, &c, &d, err);
    ceremony_close(&c);
    return rc;
}

static int local_files(const struct given *g, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    struct document *old = NULL;
    char out[PATH_MAX];
    int n = snprintf(out, sizeof(out), "%s/inventory.yaml", g->out);
    if (n < 0 || (size_t)n >= sizeof(out))
        return err_set(err, ERR_USAGE, "path too long");

    TRY(prove_and_name(g, &d, err));
    TRY(enroll_read_inventory(g->inventory, &old, err));
    int rc = device_identity(g->out, g->ca_cert, g->ca_key, g->id, old, d.key_hash, err);
    if (rc == 0)
        rc = enrol_one(g, NULL, old, &d, out, err);
    document_unref(old);
    return rc;
}

static int enroll_local(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    bool files = g->out != NULL || g->ca_cert != NULL || g->ca_key != NULL || g->inventory != NULL;
    bool all = g->out != NULL && g->ca_cert != NULL && g->ca_key != NULL && g->inventory != NULL;
    (void)operands;
    if (g->id == NULL || (g->network != NULL ? files : !all))
        return cli_usage("device enroll local: give --id, and either --network or all of --out, --ca-cert, --ca-key "
                         "and --inventory");

    silence_tpm_library();
    if (files)
        return local_files(g, err);
    return local_network(g, err);
}

static const struct command_option local_options[] = {
    ID_ROW,
    OPTION_TEXT(struct given, network, "network", "DIR", "A network that `network init` created."),
    OPTION_TEXT(struct given, out, "out", "DIR", "The directory for the key, the certificate and the next inventory."),
    CA_ROWS,
    INVENTORY_ROW,
    TCTI_ROW,
    TPM_PROOF_ROWS(struct given, tpm),
    CHIP_OPTION_ROW(struct given, chip),
    ACCEPTED_ROWS,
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

/* ---- step by step */

/* The caller frees *ret_key, also after an error. */
static int write_request(const struct given *g, struct enroll_file *f, void **ret_key, struct err *err)
{
    TRY(cli_value(text_name(g->id, "--id", err), err));
    TRY(tpm_proof_request(&g->tpm, f, err));

    TRY(identity_key_new(ret_key));
    TRY(identity_spki(*ret_key, &f->spki));
    TRY(identity_key_save(*ret_key, g->key, err));
    return enroll_file_write(f, "request", g->out, 0644, err);
}

static int make_request(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    struct enroll_file f;
    void *key = NULL;
    (void)operands;
    if (g->id == NULL || g->tpm.tcti == NULL || g->key == NULL || g->out == NULL)
        return cli_usage("device enroll request: give --id, --tcti, --key and --out");

    silence_tpm_library();
    enroll_file_init(&f);
    words_copy(f.id, sizeof(f.id), g->id);
    int rc = write_request(g, &f, &key, err);
    if (rc != 0 && err->code == 0)
        err_plain(err, rc);

    identity_key_free(key);
    enroll_file_done(&f);
    return rc;
}

static const struct command_option request_options[] = {
    ID_ROW,
    OPTION_TEXT(struct given, key, "key", "FILE", "Where to create the workload's key, with mode 0600."),
    OPTION_TEXT(struct given, out, "out", "REQUEST", "Where to write the request."),
    TCTI_ROW,
    TPM_PROOF_ROWS(struct given, tpm),
    ACCEPTED_ROWS,
};

const struct command command_device_enroll_request = {
    .operands = "--id ID --tcti TCTI --key FILE --out REQUEST",
    COMMAND_OPTIONS(struct given, request_options),
    .description = "Give the request to the operator, who runs `enfilade device enroll challenge`. The exit code is 3 "
                   "if the TPM is refused.",
    .example = "enfilade device enroll request --id web-1 --tcti device:/dev/tpmrm0 --key device.key --out request",
    .locks_memory = true,
    .run = make_request,
};

static int make_challenge(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    struct enroll_file request, out, kept;
    struct secret *secret = NULL;
    if (g->out == NULL || g->secret == NULL)
        return cli_usage("device enroll challenge: give --out and --secret");

    silence_tpm_library();
    enroll_file_init(&request);
    enroll_file_init(&out);
    enroll_file_init(&kept);

    int rc = enroll_file_read(operands.at[0], "request", &request, err);
    if (rc == 0)
        rc = tpm_proof_challenge(&g->tpm, &request, &out, &secret, err);
    if (rc == 0) {
        words_copy(out.id, sizeof(out.id), request.id);
        words_copy(kept.id, sizeof(kept.id), request.id);
        buf_put(&kept.secret, secret_borrow(secret)); /* good for one proof only */
        buf_put(&kept.request, BYTES_OF(request.hash));
        rc = enroll_file_write(&out, "challenge", g->out, 0644, err);
    }
    if (rc == 0)
        rc = enroll_file_write(&kept, "secret", g->secret, 0600, err);

    secret_free(secret);
    enroll_file_done(&request);
    enroll_file_done(&out);
    enroll_file_done(&kept);
    return rc;
}

static const struct command_option challenge_options[] = {
    OPTION_TEXT(struct given, out, "out", "CHALLENGE", "Where to write the challenge."),
    OPTION_TEXT(struct given, secret, "secret", "FILE", "Where to keep the expected answer until step 4."),
    OPTION_LIST(struct given, tpm.roots, "ek-roots", "PATH",
                "A file or directory with the certificates of the TPM vendors that you trust. Can be repeated. Without "
                "it, nothing proves that the TPM is genuine."),
    ACCEPTED_ROWS,
};

const struct command command_device_enroll_challenge = {
    .operands = "REQUEST --out CHALLENGE --secret FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct given, challenge_options),
    .description = "Give the challenge to the workload, which runs `enfilade device enroll answer`. The exit code is 3 "
                   "if the TPM is refused.",
    .example = "enfilade device enroll challenge request --out challenge --secret expected --ek-roots vendors",
    .locks_memory = true,
    .run = make_challenge,
};

static int make_answer(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    struct enroll_file challenge, out;
    struct secret *secret = NULL;
    if (g->tpm.tcti == NULL || g->out == NULL)
        return cli_usage("device enroll answer: give --tcti and --out");

    silence_tpm_library();
    enroll_file_init(&challenge);
    enroll_file_init(&out);

    int rc = enroll_file_read(operands.at[0], "challenge", &challenge, err);
    if (rc == 0)
        rc = tpm_proof_answer(&g->tpm, &challenge, &secret, err);
    if (rc == 0) {
        words_copy(out.id, sizeof(out.id), challenge.id);
        buf_put(&out.secret, secret_borrow(secret));
        rc = enroll_file_write(&out, "answer", g->out, 0600, err);
    }

    secret_free(secret);
    enroll_file_done(&challenge);
    enroll_file_done(&out);
    return rc;
}

static const struct command_option answer_options[] = {
    OPTION_TEXT(struct given, out, "out", "ANSWER", "Where to write the answer."),
    TCTI_ROW,
    OPTION_TEXT(struct given, tpm.ak, "ak", "KEY", "The attestation key, if step 1 named one."),
    ACCEPTED_ROWS,
};

const struct command command_device_enroll_answer = {
    .operands = "CHALLENGE --tcti TCTI --out ANSWER",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct given, answer_options),
    .description = "Give the answer to the operator, who runs `enfilade device enroll accept`. The exit code is 3 if "
                   "the TPM does not have the keys of the request.",
    .example = "enfilade device enroll answer challenge --tcti device:/dev/tpmrm0 --out answer",
    .locks_memory = true,
    .run = make_answer,
};

static int accept_files(const struct given *g, const char *request_path, const struct enroll_file *request,
                        const struct enroll_file *answer, const struct enroll_file *kept, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    struct document *old = NULL;

    /* Otherwise a workload could prove one TPM and then enrol the keys of another request. */
    if (!bytes_equal(BYTES_OF(request->hash), buf_view(&kept->request)))
        return err_set(err, ERR_EVIDENCE, "%s is not the request that was challenged: accept that one, or start again",
                       request_path);

    /* Only the TPM that has the request's keys could decrypt the challenge and learn this secret. */
    bool same = str_equal(request->id, answer->id) && str_equal(request->id, kept->id) && kept->secret.len == 32 &&
                bytes_equal(buf_view(&answer->secret), buf_view(&kept->secret));
    if (!same)
        return err_set(err, ERR_EVIDENCE, "the answer does not prove that this TPM holds the keys of the request");
    if (g->tpm.roots.count > 0)
        TRY(tpm_proof_check_vendor(&g->tpm, request, err));

    memcpy(d.id, request->id, sizeof(d.id));
    sha256(buf_view(&request->spki), d.key_hash);
    sha256(buf_view(&request->ak), d.ak_hash);
    sha256(buf_view(&request->ek), d.ek_hash);
    TRY(chip_option_read(g->chip, &d, err));

    TRY(enroll_read_inventory(g->inventory, &old, err));
    int rc = enrol_one(g, NULL, old, &d, g->inventory_out, err);
    document_unref(old);
    TRY(rc);
    return enroll_certify(g->ca_cert, g->ca_key, d.id, buf_view(&request->spki), g->certificate, err);
}

static int enroll_accept(void *arguments, struct operands operands, struct err *err)
{
    const struct given *g = arguments;
    if (g->secret == NULL || g->ca_cert == NULL || g->ca_key == NULL || g->certificate == NULL ||
        g->inventory == NULL || g->inventory_out == NULL)
        return cli_usage(
            "device enroll accept: give --secret, --ca-cert, --ca-key, --certificate, --inventory and --inventory-out");

    silence_tpm_library();
    CLEANUP(enroll_file_done) struct enroll_file request, answer, kept;
    enroll_file_init(&request);
    enroll_file_init(&answer);
    enroll_file_init(&kept);

    TRY(enroll_file_read(operands.at[0], "request", &request, err));
    TRY(enroll_file_read(operands.at[1], "answer", &answer, err));
    TRY(enroll_file_read(g->secret, "secret", &kept, err));
    return accept_files(g, operands.at[0], &request, &answer, &kept, err);
}

static const struct command_option accept_options[] = {
    OPTION_TEXT(struct given, secret, "secret", "FILE", "The expected answer, from step 2."),
    CA_ROWS,
    OPTION_TEXT(struct given, certificate, "certificate", "OUT", "Where to write the workload's certificate."),
    INVENTORY_ROW,
    OPTION_TEXT(struct given, inventory_out, "inventory-out", "TEXT", "Where to write the next inventory."),
    CHIP_OPTION_ROW(struct given, chip),
    OPTION_LIST(struct given, tpm.roots, "ek-roots", "PATH",
                "Check the TPM's vendor again, as in step 2. Can be repeated."),
    ACCEPTED_ROWS,
};

const struct command command_device_enroll_accept = {
    .operands = "REQUEST ANSWER",
    .operands_min = 2,
    .operands_max = 2,
    COMMAND_OPTIONS(struct given, accept_options),
    .description = "The command checks the answer, certifies the workload's key and writes the next inventory, to sign "
                   "with `enfilade document sign`. All options except --chip and --ek-roots are required.",
    .notes = refusal_notes,
    .example = "enfilade device enroll accept request answer --secret expected --ca-cert ca.pem --ca-key ca.key \\\n"
               "  --certificate device.pem --inventory inventory.note --inventory-out inventory.yaml",
    .locks_memory = true,
    .run = enroll_accept,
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
    struct document *inventory = NULL;
    if (g->inventory != NULL)
        TRY(enroll_read_inventory(g->inventory, &inventory, err));
    int rc = enroll_renew(g->ca_cert, g->ca_key, certificate, inventory, g->out != NULL ? g->out : certificate, err);
    document_unref(inventory);
    return rc;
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
    ACCEPTED_ROWS,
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
