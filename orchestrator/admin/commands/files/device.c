/* device: the verb: enrolment on one machine or by files between device and operator; renewal. */
#include "common/base/file.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/device_bulk.h"
#include "orchestrator/admin/commands/host/device_evidence.h"
#include "orchestrator/admin/commands/host/vouch.h"
#include "orchestrator/admin/join/chip_option.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/admin/join/tpm_proof.h"
#include "orchestrator/base/words.h"
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

static const char help[] =
    "enfilade device enroll local --id ID --network DIR [--tcti TCTI]\n"
    "    Enrol this machine in a network that `network init` created. This checks the TPM, creates a key and a\n"
    "    certificate in DIR/devices/ID unless they exist, and signs and publishes the inventory and the status.\n"
    "enfilade device enroll local --id ID --out DIR --ca-cert FILE --ca-key FILE --inventory FILE\n"
    "    Do the same with separate files. --inventory names the current signed inventory. DIR receives\n"
    "    device.pem, device.key and inventory.yaml, the next inventory, to sign with `enfilade document sign`.\n"
    "\n"
    "To enrol step by step (TCTI is for example device:/dev/tpmrm0 or swtpm:path=SOCKET):\n"
    "  1 device    enfilade device enroll request --id ID --tcti TCTI --key FILE --out REQUEST\n"
    "              This creates the device key in FILE, with mode 0600.\n"
    "  2 operator  enfilade device enroll challenge REQUEST --out CHALLENGE --secret FILE\n"
    "  3 device    enfilade device enroll answer CHALLENGE --tcti TCTI --out ANSWER\n"
    "  4 operator  enfilade device enroll accept REQUEST ANSWER --secret FILE --ca-cert FILE\n"
    "                --ca-key FILE --certificate OUT --inventory FILE --inventory-out TEXT\n"
    "              This checks the answer, certifies the device key and writes the next inventory.\n"
    "\n"
    "For a TPM (step by step, give --ek-roots in step 2, --ak in steps 1 and 3, and the others in step "
    "1):\n" TPM_PROOF_HELP "For a TEE (step by step, give it in step 4):\n" CHIP_OPTION_HELP "\n"
    "enfilade device renew --id ID --network DIR\n"
    "    Renew DIR/devices/ID/device.pem for a year. The key, the id and the inventory stay the same.\n"
    "enfilade device renew CERTIFICATE --ca-cert FILE --ca-key FILE [--out FILE]\n"
    "    Do the same on the machine that has the CA's key. Copy CERTIFICATE there (it is not secret), and copy\n"
    "    the new one back. It replaces CERTIFICATE unless you give --out. If a different CA issued the old\n"
    "    certificate, name the current inventory with --inventory FILE.\n"
    "A workload reads the new certificate before its next walk.\n"
    "\n"
    "Each of the following commands has its own --help.\n"
    "enfilade device enroll many TABLE ...\n"
    "    Enrol any number of devices whose keys are known.\n"
    "enfilade device certify NAME\n"
    "    Issue the certificate for a workload that is waiting in `enfilade enroll`.\n"
    "enfilade device list ...\n"
    "    List the enrolled devices, and mark the revoked ones.\n"
    "enfilade device compact ...\n"
    "    Remove revoked devices whose certificates have expired.\n"
    "enfilade device describe ...\n"
    "    Print the keys of this machine.\n"
    "enfilade device vouch TABLE ...\n"
    "    Sign such keys, for policies that do not trust enrolment alone.\n"
    "enfilade device evidence --out DIR\n"
    "    Write this machine's evidence to files.\n"
    "\n"
    "To retire a device, run `enfilade document status ... --revoke-device ID`. Its id stays in the inventory and\n"
    "cannot be reused. Removing the id requires the signatures of the root role.\n"
    "\n"
    "Exit code 3: the TPM is refused or does not have that key, or the id is enrolled with other keys.\n";

struct given {
    const char *id, *network, *out, *ca_cert, *ca_key, *inventory, *key, *secret, *certificate, *inventory_out, *chip;
    struct tpm_proof_options tpm;
    struct cli_list words;
    bool takes_chip;
};

static int parse(int argc, char **argv, struct given *g)
{
    const struct cli_option options[] = {{"id", .value = &g->id},
                                         {"network", .value = &g->network},
                                         {"out", .value = &g->out},
                                         {"ca-cert", .value = &g->ca_cert},
                                         {"ca-key", .value = &g->ca_key},
                                         {"inventory", .value = &g->inventory},
                                         {"key", .value = &g->key},
                                         {"secret", .value = &g->secret},
                                         {"certificate", .value = &g->certificate},
                                         {"inventory-out", .value = &g->inventory_out},
                                         {"chip", .value = &g->chip},
                                         TPM_PROOF_OPTIONS(g->tpm)};
    int code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &g->words);
    if (code == CLI_GO && g->chip != NULL && !g->takes_chip)
        return cli_usage("--chip is only valid with `device enroll local` and `device enroll accept`");
    return code;
}

/* ---- local */

/* Key and certificate in `folder`, kept when they are there. */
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
                       "device %s is already enrolled, but %s does not exist: copy it here, or choose another id", id,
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

/* In the network c or, without one, as the text that follows `old`, in the file `out`. */
static int enrol_one(const struct given *g, struct ceremony *c, const struct document *old, const struct device *d,
                     const char *out, struct err *err)
{
    struct buf row;
    buf_init(&row, 2 * sizeof(*d));
    device_pack(d, &row);
    const struct device_changes changes = {.enrolled = buf_view(&row)};
    int rc = !buf_ok(&row) ? err_set(err, ERR_NOMEM, "out of memory")
             : c != NULL   ? ceremony_inventory(c, changes, err)
                           : device_bulk_write_next(old, g->inventory, changes, out, err);
    buf_done(&row);
    return rc;
}

static int local_network(const struct given *g, struct err *err)
{
    struct ceremony c;
    struct device d = {.chip_id_len = 0};
    char folder[PATH_MAX], ca_cert[PATH_MAX], ca_key[PATH_MAX];
    TRY(prove_and_name(g, &d, err)); /* takes a while: before the folder is locked */
    TRY(ceremony_open(g->network, &c, err));
    int rc = ceremony_folder(&c, "devices", err);
    if (rc == 0)
        rc = ceremony_path(&c, folder, err, "devices/%s", g->id);
    if (rc == 0)
        rc = ceremony_path(&c, ca_cert, err, "ca/device-ca.pem");
    if (rc == 0)
        rc = ceremony_path(&c, ca_key, err, "ca/device-ca.key");
    if (rc == 0)
        rc = device_identity(folder, ca_cert, ca_key, g->id, shelf_find(c.shelf, DOCUMENT_INVENTORY, BYTES_NONE),
                             d.key_hash, err);
    if (rc == 0)
        rc = enrol_one(g, &c, NULL, &d, NULL, err);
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
    TRY(enroll_inventory(g->inventory, &old, err));
    int rc = device_identity(g->out, g->ca_cert, g->ca_key, g->id, old, d.key_hash, err);
    if (rc == 0)
        rc = enrol_one(g, NULL, old, &d, out, err);
    document_unref(old);
    return rc;
}

static int enroll_local(int argc, char **argv)
{
    struct given g = {.takes_chip = true};
    struct err err = {0};
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    bool files = g.out != NULL || g.ca_cert != NULL || g.ca_key != NULL || g.inventory != NULL;
    bool all = g.out != NULL && g.ca_cert != NULL && g.ca_key != NULL && g.inventory != NULL;
    if (g.words.count != 0 || g.id == NULL || (g.network != NULL ? files : !all))
        return cli_usage("device enroll local: give --id, and either --network or all of --out, --ca-cert, --ca-key "
                         "and --inventory");
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = files ? local_files(&g, &err) : local_network(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

/* ---- step by step */

static int make_request(const struct given *g, struct err *err)
{
    struct enroll_file f;
    void *key = NULL;
    enroll_file_init(&f);
    words_copy(f.id, sizeof(f.id), g->id);
    int rc = cli_value(text_name(g->id, "--id", err), err);
    if (rc == 0)
        rc = tpm_proof_request(&g->tpm, &f, err);
    if (rc == 0)
        rc = identity_key_new(&key);
    if (rc == 0)
        rc = identity_spki(key, &f.spki);
    if (rc == 0)
        rc = identity_key_save(key, g->key, err);
    if (rc == 0)
        rc = enroll_file_write(&f, "request", g->out, 0644, err);
    if (rc != 0 && err->code == 0)
        err_set(err, rc, "%s", err_advice_text(rc));
    identity_key_free(key);
    enroll_file_done(&f);
    return rc;
}

static int enroll_request(int argc, char **argv)
{
    struct given g = {0};
    struct err err = {0};
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    if (g.words.count != 0 || g.id == NULL || g.tpm.tcti == NULL || g.key == NULL || g.out == NULL)
        return cli_usage("device enroll request: give --id, --tcti, --key and --out");
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = make_request(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

static int make_challenge(const struct given *g, struct err *err)
{
    struct enroll_file request, out, kept;
    struct secret *secret = NULL;
    enroll_file_init(&request);
    enroll_file_init(&out);
    enroll_file_init(&kept);
    int rc = enroll_file_read(g->words.at[0], "request", &request, err);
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

static int enroll_challenge(int argc, char **argv)
{
    struct given g = {0};
    struct err err = {0};
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    if (g.words.count != 1 || g.out == NULL || g.secret == NULL)
        return cli_usage("device enroll challenge: give REQUEST, --out and --secret");
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = make_challenge(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

static int make_answer(const struct given *g, struct err *err)
{
    struct enroll_file challenge, out;
    struct secret *secret = NULL;
    enroll_file_init(&challenge);
    enroll_file_init(&out);
    int rc = enroll_file_read(g->words.at[0], "challenge", &challenge, err);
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

static int enroll_answer(int argc, char **argv)
{
    struct given g = {0};
    struct err err = {0};
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    if (g.words.count != 1 || g.tpm.tcti == NULL || g.out == NULL)
        return cli_usage("device enroll answer: give CHALLENGE, --tcti and --out");
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = make_answer(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

static int accept_files(const struct given *g, const struct enroll_file *request, const struct enroll_file *answer,
                        const struct enroll_file *kept, struct err *err)
{
    struct device d = {.chip_id_len = 0};
    struct document *old = NULL;
    if (!bytes_equal(BYTES_OF(request->hash), buf_view(&kept->request)))
        return err_set(err, ERR_EVIDENCE, "%s is not the request that was challenged: accept that one, or start again",
                       g->words.at[0]);
    bool same = strcmp(request->id, answer->id) == 0 && strcmp(request->id, kept->id) == 0 && kept->secret.len == 32 &&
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
    TRY(enroll_inventory(g->inventory, &old, err));
    int rc = enrol_one(g, NULL, old, &d, g->inventory_out, err);
    document_unref(old);
    return rc == 0 ? enroll_certify(g->ca_cert, g->ca_key, d.id, buf_view(&request->spki), g->certificate, err) : rc;
}

static int enroll_accept(int argc, char **argv)
{
    struct given g = {.takes_chip = true};
    struct err err = {0};
    struct enroll_file request, answer, kept;
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    if (g.words.count != 2 || g.secret == NULL || g.ca_cert == NULL || g.ca_key == NULL || g.certificate == NULL ||
        g.inventory == NULL || g.inventory_out == NULL)
        return cli_usage("device enroll accept: give REQUEST, ANSWER, --secret, --ca-cert, --ca-key, --certificate, "
                         "--inventory and --inventory-out");
    enroll_file_init(&request);
    enroll_file_init(&answer);
    enroll_file_init(&kept);
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = enroll_file_read(g.words.at[0], "request", &request, &err);
    if (rc == 0)
        rc = enroll_file_read(g.words.at[1], "answer", &answer, &err);
    if (rc == 0)
        rc = enroll_file_read(g.secret, "secret", &kept, &err);
    if (rc == 0)
        rc = accept_files(&g, &request, &answer, &kept, &err);
    enroll_file_done(&request);
    enroll_file_done(&answer);
    enroll_file_done(&kept);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

static int enroll(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"local", enroll_local},         {"request", enroll_request},
                                          {"challenge", enroll_challenge}, {"answer", enroll_answer},
                                          {"accept", enroll_accept},       {"many", device_bulk_enroll}};
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}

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

static int renew_file(const struct given *g, struct err *err)
{
    struct document *inventory = NULL;
    if (g->inventory != NULL)
        TRY(enroll_inventory(g->inventory, &inventory, err));
    int rc =
        enroll_renew(g->ca_cert, g->ca_key, g->words.at[0], inventory, g->out != NULL ? g->out : g->words.at[0], err);
    document_unref(inventory);
    return rc;
}

static int renew(int argc, char **argv)
{
    struct given g = {0};
    struct err err = {0};
    int exit_code = parse(argc, argv, &g);
    if (exit_code != CLI_GO)
        return exit_code;
    bool files = g.words.count == 1 && g.ca_cert != NULL && g.ca_key != NULL && g.id == NULL && g.network == NULL;
    bool network = g.words.count == 0 && g.id != NULL && g.network != NULL && g.ca_cert == NULL && g.ca_key == NULL &&
                   g.out == NULL && g.inventory == NULL;
    if (!files && !network)
        return cli_usage("device renew: give --id and --network, or CERTIFICATE, --ca-cert and --ca-key");
    int rc = secret_setup(&err);
    if (rc == 0)
        rc = files ? renew_file(&g, &err) : renew_in_network(&g, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}

int verb_device(int argc, char **argv)
{
    static const struct cli_sub subs[] = {{"enroll", enroll},
                                          {"renew", renew},
                                          {"list", device_bulk_list},
                                          {"compact", device_bulk_compact},
                                          {"describe", vouch_describe},
                                          {"vouch", vouch_sign},
                                          {"evidence", device_evidence},
                                          {"certify", device_certify}};
    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our error has the TPM's words */
    return cli_dispatch(argc, argv, subs, sizeof(subs) / sizeof(subs[0]), help);
}
