/* device_check: `enfilade device check`, which tests this machine's attestation hardware without a node.
 *
 * People pass the report on. The errors of attesters and verifiers can have paths, chip ids and measurements, so the
 * report gives only their names. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/evidence/match.h"
#include "orchestrator/attest/cert_bundle.h"
#include "orchestrator/attest/ek_certificate.h"
#include "orchestrator/cli/device/device_evidence.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/boot_log.h"
#include "orchestrator/client/join/join_defaults.h"
#include "orchestrator/client/join/tpm_proof.h"
#include <string.h>

#define REPORT_MAX ((size_t)1 << 20)
#define FIRMWARE_REGISTERS 0xffu /* a bit each */

DEFINE_CLEANUP_POINTER(struct attesters, attesters_free)
DEFINE_CLEANUP_POINTER(struct tpm, tpm_close)

enum verdict { OK, WARNING, UNKNOWN, FAILED };
static const char *const verdict_names[] = {"ok", "warning", "unknown", "failed"};
static const int exit_codes[] = {EXIT_DONE, EXIT_DONE, EXIT_UNAVAILABLE, EXIT_DENIED};

struct report {
    struct buf out;
    struct buf text;  /* what the present check has found so far */
    struct json json; /* its depth is 0 without --json */
    enum verdict worst;
    struct path enrolled_tpm; /* TPM_PROOF_ENROLLED_FILE; "" unless an enrolled workload is checked */
    bool is_in_fleet;
    uint8_t fleet_root[HASH_LEN];
};

/* Ends the present check with this text. `remedy` is NULL if there is nothing to do. */
static void conclude(struct report *r, const char *check, enum verdict verdict, const char *text, const char *remedy)
{
    buf_str(&r->text, text);
    if (verdict > r->worst)
        r->worst = verdict;

    if (r->json.depth == 0) {
        buf_printf(&r->out, "%-8s %-13s %.*s", verdict_names[verdict], check, PRINTF_BYTES(r->text));
        buf_printf(&r->out, remedy != NULL ? ". %s.\n" : "\n", remedy);
    } else {
        json_open(&r->json, NULL, '{');
        json_text(&r->json, "check", check);
        json_text(&r->json, "verdict", verdict_names[verdict]);
        json_bytes(&r->json, "text", buf_view(&r->text));
        json_text(&r->json, "remedy", remedy);
        json_close(&r->json, '}');
    }
    r->text.len = 0;
}

/* ---- the TPM */

/* These makers supply hypervisors' TPMs. Microsoft's Pluton is a chip. */
static bool is_virtual(struct bytes model)
{
    static const char *const makers[] = {"VMW", "MSFT", "GOOG", "AMZN"};
    for (size_t i = 0; i < COUNT_OF(makers); i++)
        if (bytes_start_with(model, makers[i]))
            return !bytes_start_with(model, "MSFT Pluton");
    return false;
}

static int check_model(struct report *r, struct tpm *tpm, struct err *err)
{
    bool is_software = false;
    TRY(tpm_is_software(tpm, &is_software, err));
    TRY(tpm_model(tpm, &r->text, err));

    const char *remedy = NULL;
    if (is_software && r->is_in_fleet)
        remedy = "It is a software TPM, whose keys its host can copy";
    else if (is_software)
        remedy = "It is a software TPM, whose keys its host can copy. To accept that, use `enroll --software-tpm`";
    else if (is_virtual(buf_view(&r->text)))
        remedy = "It is probably a hypervisor's software TPM. Outside a confidential VM, its host can copy its keys, "
                 "so enrol it only if you trust that host";
    conclude(r, "tpm", remedy != NULL ? WARNING : OK, "", remedy);
    return 0;
}

static int check_pcrs(struct report *r, struct tpm *tpm, struct err *err)
{
    struct join_pcrs pcrs;
    TRY(join_defaults_pcrs(tpm, 0, &pcrs, err));
    if (pcrs.chosen == JOIN_PCRS_SECURE_BOOT) {
        conclude(r, "pcrs", OK, "Secure Boot is on, so `enroll` pins PCR 7, which survives kernel updates",
                 "Any system that boots under the same keys passes. To be stricter, use `enroll --pcrs`");
        return 0;
    }

    for (unsigned i = 0; i < JOIN_WORKLOAD_PCR_COUNT; i++)
        if ((pcrs.chosen >> i & 1) != 0)
            buf_printf(&r->text, "%s %u",
                       r->text.len == 0 ? "Secure Boot is off or not measured, so `enroll` pins PCRs" : ",", i);

    if (!pcrs.covers_boot_program)
        conclude(r, "pcrs", FAILED, ", which prove nothing, because the firmware has not measured the boot program",
                 "Enable UEFI and measured boot in the firmware's setup, and restart");
    else
        conclude(r, "pcrs", WARNING,
                 pcrs.chosen > FIRMWARE_REGISTERS
                     ? ". After each kernel update, the nodes refuse this machine until `plan --admit` admits it"
                     : ". They may not cover the kernel. If a kernel update changes them, the nodes refuse this "
                       "machine until `plan --admit` admits it",
                 "To avoid that, turn on Secure Boot or boot a signed image");
    return 0;
}

static void check_enrolled(struct report *r, struct bytes ak)
{
    uint8_t hash[HASH_LEN];
    sha256(ak, hash);

    CLEANUP(buf_done) struct buf enrolled = {0};
    if (file_read(r->enrolled_tpm.text, HASH_LEN, &enrolled, NULL) != 0)
        conclude(r, "enrolled", WARNING, "this machine has not recorded which TPM the inventory lists",
                 "Run `enfilade enroll`, and then this command again");
    else if (bytes_equal(buf_view(&enrolled), BYTES_OF(hash)))
        conclude(r, "enrolled", OK, "this is the TPM that was enrolled", NULL);
    else if (!bytes_is_zero(buf_view(&enrolled)))
        conclude(r, "enrolled", FAILED, "another TPM or attestation key was enrolled, so the nodes refuse this one",
                 TPM_PROOF_NEW_MACHINE);
}

static void check_endorsement(struct report *r, struct bytes certificates, const struct err *unusable)
{
    if (ek_certificate_issuer(certificates, &r->text)) {
        conclude(r, "endorsement", OK, " is named as the issuer of the endorsement key",
                 "To verify that, give the vendor's certificates to --ek-roots of `add` or `change sign`");
        return;
    }

    if (unusable->code != 0)
        buf_printf(&r->text, TPM_PROOF_UNUSABLE "%s", unusable->text);
    else
        buf_str(&r->text, "the TPM stores no certificate");
    conclude(r, "endorsement", WARNING, ", so nothing proves that it is genuine", TPM_PROOF_GET_CERTIFICATE);
}

/* Stops at the first check that fails, which *check then names. */
static int try_enrolment(struct report *r, struct tpm *tpm, const char **check, struct err *err)
{
    TRY(check_model(r, tpm, err));

    *check = "banks";
    TRY(tpm_check_banks(tpm, err));
    conclude(r, *check, OK, "SHA-256 is active", NULL);
    if (r->is_in_fleet) /* it is never enrolled, and its policy chooses the PCRs */
        return 0;

    *check = "challenge";
    CLEANUP(enroll_file_done) struct enroll_file keys;
    enroll_file_init(&keys);
    struct err unusable = {0};
    TRY(tpm_proof_all_steps(tpm, &(struct tpm_proof_options){.software = true, .unusable = &unusable}, &keys, err));
    conclude(r, *check, OK, "the TPM answers the challenge of enrolment", NULL);

    check_endorsement(r, buf_view(&keys.ek_certificates), &unusable);
    if (r->enrolled_tpm.text[0] != '\0')
        check_enrolled(r, buf_view(&keys.ak));

    *check = "pcrs";
    return check_pcrs(r, tpm, err);
}

static void check_tpm(struct report *r, const char *const *settings)
{
    const char *device = settings_text(settings, "device", TPM_DEVICE_DEFAULT), *check = "tpm";
    CLEANUP_POINTER(tpm_close) struct tpm *tpm = NULL;
    struct err why = {0};
    int rc = tpm_open(device, settings_at(settings, "key", 0), &tpm, &why);
    if (rc == ERR_UNAVAILABLE && str_equal(settings_text(settings, "kind", ""), "auto"))
        return;
    if (rc == 0 && try_enrolment(r, tpm, &check, &why) == 0)
        return;

    /* The errors of a TPM include their remedy. Only those about the connection name the device. */
    const bool names_device = strstr(why.text, device) != NULL || strchr(why.text, '/') != NULL;
    conclude(r, check, FAILED, "this machine cannot be enrolled",
             names_device ? "The TPM cannot be opened. Enable it in the firmware's setup, check the attester's "
                            "`device`, and run this as root or in the group tss"
                          : why.text);
}

/* ---- the event log */

/* Lists the registers whose values the log does not lead to, and returns a bit for each. It skips those above the
 * firmware's that have no events, because the running system extends them. */
static uint32_t list_differences(const struct boot_log *b, const struct claims *c, struct buf *out)
{
    uint32_t used = FIRMWARE_REGISTERS, differing = 0;
    for (size_t i = 0; i < b->log.count; i++)
        used |= 1u << b->log.events[i].index;

    for (unsigned i = 0; i < EVENT_LOG_REGISTERS; i++) {
        const char *value = boot_log_claim(b, c, i);
        if ((used >> i & 1) == 0 || value == NULL || boot_log_yields(b, i, value))
            continue;
        buf_printf(out, "%s %s %u", differing == 0 ? "it does not match" : ",", b->log.is_tdx ? "RTMR" : "PCR", i);
        differing |= 1u << i;
    }
    return differing;
}

static void check_log(struct report *r, const struct evidence_format *f, const struct claims *c)
{
    struct path path;
    CLEANUP(boot_log_close) struct boot_log b = {0};
    if (!device_evidence_log_path(f->name, &path))
        return;
    if (boot_log_open_for(&b, path.text, f, c, &(struct err){0}) != 0) {
        conclude(r, "event-log", WARNING, "it cannot be read, or has no digests of the quoted bank",
                 "Run this as root. If you did, select UEFI and SHA-256 in the firmware's setup");
        return;
    }

    const uint32_t differing = list_differences(&b, c, &r->text);
    if (differing != 0)
        conclude(r, "event-log", WARNING, "", "Take the values of these registers from a sample, and not from the log");
    else
        conclude(r, "event-log", OK, "it matches the registers", NULL);
    if (b.log.is_tdx)
        return;

    const unsigned pcr = event_log_boot_pcr(&b.log);
    if (pcr == 0) {
        conclude(r, "boot-program", WARNING, "the event log shows none", "Boot the machine by UEFI");
        return;
    }
    buf_printf(&r->text, "it is measured into PCR %u", pcr);
    if ((differing >> pcr & 1) != 0)
        conclude(r, "boot-program", FAILED, ", but the TPM has another value than the event log",
                 "Restart the machine, and update its firmware if that does not help");
    else
        conclude(r, "boot-program", OK, "", NULL);
}

/* ---- evidence */

static void describe(const struct evidence_format *f, const struct claims *c, struct buf *out)
{
    static const char *const models[] = {"report_type", "product",       "cpu",  "current_fw", "snp.current_fw",
                                         "pck.fmspc",   "tdx.pck.fmspc", "chip", "driver",     "vbios",
                                         NULL};
    buf_str(out, f->name);
    for (const char *const *name = models; *name != NULL; name++)
        if (claims_text(c, *name) != NULL)
            buf_printf(out, ", %s %s", *name, claims_text(c, *name));
}

static void check_caveats(struct report *r, const struct claims *c)
{
    for (size_t i = 0; i < c->caveat_count; i++) {
        const struct caveat *caveat = c->caveats[i];
        if (caveat == &caveat_unknown_key) /* enrolment makes it known */
            continue;
        buf_printf(&r->text, "%s: ", caveat->name);
        conclude(r, "caveat", WARNING, caveat->words,
                 caveat->check == CHECK_COLLATERAL
                     ? "This command fetches none, so give a sample to enfilade-collateral"
                     : "Nodes refuse this machine unless the policy allows this caveat");
    }
}

static void check_piece(struct report *r, const struct piece *piece, const uint8_t *bind)
{
    const struct evidence_format *f = evidence_find(piece->format);
    const struct match_overrides offline = {.enrolled = f->is_enrolled, .no_collateral = true};
    const struct anchors own = {.roots = {BYTES_OF(r->fleet_root)}, .root_count = r->is_in_fleet && f->is_enrolled};
    struct verification q = {
        .piece = piece, .anchors = &own, .now_ms = cli_now_s_ms(), .skew_ms = CLOCK_SKEW_MS, .err = &(struct err){0}};
    const bool is_genuine = evidence_verify(f, &q) == 0;

    enum check failed = q.claims.failed;
    if (is_genuine)
        failed = match_claims(f, NULL, &q.claims, &offline, &(struct explanation){0});
    if ((is_genuine || q.claims.report_data_len > 0) && evidence_check_bind(f, &q.claims, bind) != 0)
        failed = CHECK_NONCE;

    describe(f, &q.claims, &r->text);
    if (is_genuine && failed == CHECK_NONE) {
        conclude(r, "evidence", OK, ": it verifies, and is bound to this request", NULL);
    } else if (failed == CHECK_COLLATERAL || failed == CHECK_TRUST) {
        conclude(r, "evidence", UNKNOWN, ": it cannot be verified without collateral, or a key that the policy names",
                 "Take a sample with `device evidence`, and give it to `evidence verify` with --format, --at, and "
                 "--collateral or --policy");
    } else {
        buf_printf(&r->text, ": it fails the check `%s`", check_code(failed));
        conclude(r, "evidence", FAILED, "",
                 "For the details, take a sample with `device evidence`, and give it to `evidence verify` with "
                 "--format and --at");
    }

    if (is_genuine) {
        check_caveats(r, &q.claims);
        check_log(r, f, &q.claims);
    }
    claims_done(&q.claims);
}

static int check_pieces(struct report *r, struct bytes data, const uint8_t *bind, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_PIECES, data, &m, err));
    for (size_t i = 0; i < m->pieces.pieces.count; i++) {
        struct piece piece;
        TRY(piece_view(&m->pieces.pieces.at[i], &piece, err));
        check_piece(r, &piece, bind);
    }
    return 0;
}

static int check_attesters(struct report *r, struct attesters *all, const struct attest_order *order, struct err *err)
{
    CLEANUP(attest_result_done) struct attest_result made = {.count = 0};
    const uint64_t began_ms = clock_system_monotonic_ms();
    const int rc = attesters_make(all, order, &made, &(struct err){0});
    if (rc != 0) {
        buf_printf(&r->text, "%s gave no evidence (%s)", attesters_latest(all).source, err_name(rc));
        conclude(r, "attester", FAILED, "", "Run `device evidence` with the same attester, which prints the reason");
    } else if (made.count == 0) {
        conclude(r, "attester", UNKNOWN, "no TPM or TEE was found",
                 "Enable one in the settings of the firmware or the VM, or name a working one with --attester");
    } else {
        buf_printf(&r->text, "the evidence took %u ms", (unsigned)(clock_system_monotonic_ms() - began_ms));
        conclude(r, "attester", OK, "", NULL);
    }

    for (size_t i = 0; i < made.count; i++)
        TRY(check_pieces(r, buf_view(&made.at[i].data), order->bind, err));
    return 0;
}

/* ---- the command */

/* A workload that was enrolled without a TPM has a configuration, but no attester. */
static const char *default_config(void)
{
    const char *path = cli_workload_config(NULL);
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    const int rc = config_load(path, &c, &(struct err){0});
    const bool is_used = rc == 0 ? c->attester_count > 0 : path_is_file(path) || cli_named_config(NULL) != NULL;
    return is_used ? path : NULL;
}

/* Without options, the command checks what the workload uses, or else what `enroll` would find. */
static void choose_attester(struct device_options *g)
{
    static char device[PATH_MAX];
    const char *tcti = join_defaults_tcti();
    g->config = default_config();
    if (g->config != NULL || tcti == NULL || str_equal(tcti, TPM_DEVICE_DEFAULT))
        return;

    (void)snprintf(device, sizeof(device), "device=%s", tcti);
    g->kind = "tpm2";
    g->set = (struct cli_list){.at = {device}, .count = 1};
}

/* The last certificate is the provisioning key's. The attester reports a file that cannot be read. */
static void read_fleet_root(const char *path, struct report *r)
{
    CLEANUP(cert_bundle_done) struct cert_bundle bundle = {0};
    r->is_in_fleet = true;
    if (cert_bundle_load(&bundle, path, &(struct err){0}) != 0)
        return;

    for (int i = 0; cert_bundle_at(&bundle, i) != NULL; i++) {
        CLEANUP(buf_done) struct buf der = {.max = CERT_BUNDLE_FILE_MAX};
        cert_bundle_put_der(cert_bundle_at(&bundle, i), &der);
        sha256(buf_view(&der), r->fleet_root);
    }
}

static void read_workload(const char *config, struct report *r)
{
    struct client_config *c = NULL;
    if (config == NULL || config_load(config, &c, &(struct err){0}) != 0)
        return;
    if (c->device_key != NULL && c->documents != NULL && path_is_file(c->device_certificate))
        r->enrolled_tpm = path_in(c->documents, TPM_PROOF_ENROLLED_FILE);
    if (join_defaults_fleet_certificate(c) != NULL)
        read_fleet_root(join_defaults_fleet_certificate(c), r);
    config_free(c);
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct device_options *g = arguments;
    struct attest_order order;
    CLEANUP_POINTER(attesters_free) struct attesters *all = NULL;
    if (g->config == NULL && g->kind == NULL && g->set.count == 0)
        choose_attester(g);
    TRY(device_evidence_order(g, &order, err));
    TRY(attesters_new(&all, err));
    TRY(device_evidence_attesters(g, all, err));

    struct report r = {.worst = OK};
    read_workload(g->config, &r);
    buf_init(&r.out, REPORT_MAX);
    buf_init(&r.text, REPORT_MAX);
    json_start(&r.json, &r.out);
    if (g->json) {
        json_open(&r.json, NULL, '{');
        json_open(&r.json, "checks", '[');
    }
    conclude(&r, "release", OK, "enfilade " ENFILADE_VERSION, NULL);

    const char *const *tpm = attesters_settings(all, "tpm2");
    if (tpm != NULL)
        check_tpm(&r, tpm);
    const int rc = check_attesters(&r, all, &order, err);

    if (g->json) {
        json_close(&r.json, ']');
        json_text(&r.json, "verdict", verdict_names[r.worst]);
        json_end(&r.json);
    }
    buf_done(&r.text);
    if (cli_print(&r.out) != EXIT_DONE)
        return EXIT_INTERNAL;
    return rc != 0 ? rc : exit_codes[r.worst];
}

static const struct command_option options[] = {DEVICE_ATTESTER_ROWS, OPTION_JSON(struct device_options, json)};

const struct command command_device_check = {
    COMMAND_OPTIONS(struct device_options, options),
    .description =
        "The command runs the attesters, verifies their evidence and its binding, and replays the firmware's event log "
        "against the registers. A TPM also answers the challenge of enrolment. The report says which PCRs `enroll` "
        "pins, and fails if they prove nothing or another TPM was enrolled. Without options, the attesters are those "
        "of the workload's client.yaml, or else those that `auto` finds. It contacts no node, and leaves nothing in "
        "files or in the TPM. Run it as root, because only root can read the event log.\n\n"
        "Each check prints one line with a remedy and a verdict: ok, warning, unknown or failed. The report holds only "
        "models, versions, times and verdicts, so it is safe to pass on.",
    .notes = "With --json, the result has the keys verdict and checks. Each check has check, verdict, text and remedy.",
    .example = "sudo enfilade device check",
    .exit_codes =
        "0 every check is ok or a warning, 1 internal, 2 usage or configuration, 3 a check failed, 4 there is "
        "no evidence, or it cannot be verified here.",
    .locks_memory = true,
    .run = run,
};
