/* enroll_command: `enfilade enroll`, which asks to add this machine as a workload and waits until it is enrolled. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/enroll/enrollee.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/own_program.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/config_edit.h"
#include "orchestrator/client/join/identity_files.h"
#include "orchestrator/client/join/join_defaults.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_link.h"
#include "orchestrator/client/join/join_request.h"
#include "orchestrator/client/remote/remote_busy.h"
#include "orchestrator/documents/restored_copy.h"
#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SEEN_MAX 256u /* items that are remembered */
#define OUTPUT_MAX 16384u
#define CONFIGMAP_MAX 1048576u /* the limit of Kubernetes */
#define BACKOFF_MIN_MS 8000u
#define BACKOFF_MAX_MS (JOIN_ITEMS_POLL_MS_MAX * 3 / 4) /* a pause is up to a third longer */
#define QUIET_MS 10000u                                 /* how long an obstacle may last before it is printed */
#define POST_MS 600000u                                 /* how long busy nodes are asked to take the request */

struct enrolment {
    struct enrollee_options options;
    const char *invitation, *wait;
    bool json, needs_new_certificate, prints_configmap;

    uint64_t wait_ms, started_ms;
    uint64_t polled_ms;     /* when the last poll began, counted from started_ms */
    uint64_t unhindered_ms; /* when a poll last found only the change missing, counted likewise */
    uint64_t backoff_ms;    /* the mean pause between two polls, unless it is below BACKOFF_MIN_MS */
    struct enrollee me;
    struct join_link link;
    bool has_posted;
    char fingerprint[JOIN_FINGERPRINT_LEN + 1]; /* of the request that was posted, or "" */
    uint8_t files_before[HASH_LEN];
    uint8_t seen[SEEN_MAX][HASH_LEN]; /* the hashes of the last challenges that were handled, and of old certificates */
    size_t seen_count;
    struct err reported; /* the last reason for waiting that was printed */
};

static void report(struct enrolment *e, const char *text)
{
    if (!e->json && !str_equal(e->reported.text, text))
        (void)fprintf(stderr, "enfilade: %s\n", text);
    WORDS_COPY(e->reported.text, text);
}

static bool has_changed_files(const struct enrolment *e)
{
    uint8_t files[HASH_LEN];
    config_edit_state(e->me.config_path.text, e->me.certificate.text, e->me.key.text, files);
    return !hash_equal(files, e->files_before);
}

/* Says what a change with this line would do to a machine that is enrolled already, or returns "". */
static const char *caution_of(const struct enrolment *e)
{
    if (!e->me.is_listed || e->fingerprint[0] == '\0' || e->me.workload.keys.ak.len == 0)
        return "";
    if (!enrollee_lists_tpm(&e->me))
        return "After that change, running programs and an initramfs need the new client.yaml, which names the TPM. "
               "When this command has ended, restart the programs, and rebuild the initramfs before the next boot.";
    return "If the line adds PCRs, then after that change running programs and an initramfs pass only with the values "
           "that those have now. PCR 11 has another value in an initramfs.";
}

/* What the signers give to `enfilade add`, which also finds it inside the JSON. */
static struct description line_of(const struct enrolment *e)
{
    struct description line = {""};
    description_add(&line, "", "- {name: %s, fingerprint: %s}", e->me.row.id, e->fingerprint);
    return line;
}

/* The rows are for the JSON. People read `text`, unless that is NULL. */
static int print_rows(const struct enrolment *e, const char *const rows[][2], size_t count, const char *text,
                      struct err *err)
{
    struct buf out = {.max = OUTPUT_MAX};

    if (e->json) {
        struct json j = json_begin(&out);
        for (size_t i = 0; i < count; i++)
            json_text(&j, rows[i][0], rows[i][1]);
        if (e->fingerprint[0] != '\0')
            json_text(&j, "line", line_of(e).text);
        if (caution_of(e)[0] != '\0')
            json_text(&j, "caution", caution_of(e));
        json_flag(&j, "changed", has_changed_files(e));
        json_end(&j);
    } else if (text != NULL) {
        buf_str(&out, text);
    } else {
        for (size_t i = 0; i < count; i++)
            buf_printf(&out, "%-12s %s\n", rows[i][0], rows[i][1]);
    }

    if (cli_print(&out) == EXIT_DONE)
        return 0;
    return err_set(err, ERR_IO, "the result could not be printed");
}

/* ---- pauses */

static uint64_t elapsed_ms(const struct enrolment *e)
{
    return clock_system_monotonic_ms() - e->started_ms;
}

static bool may_retry_post(const struct enrolment *e)
{
    return elapsed_ms(e) < (e->wait_ms > 0 ? min_u64(e->wait_ms, POST_MS) : POST_MS);
}

/* All machines behind one address share its rates at a node. Each doubles its pause while the nodes are busy, and
 * shortens it slowly afterwards. The pauses vary with the key, so that the machines do not return together. */
static void pause_polling(struct enrolment *e, bool is_busy)
{
    const uint64_t most_ms = e->has_posted ? BACKOFF_MAX_MS : BACKOFF_MAX_MS / 3; /* so that requests come first */
    if (is_busy)
        e->backoff_ms = min_u64(max_u64(2 * e->backoff_ms, BACKOFF_MIN_MS), most_ms);
    else
        e->backoff_ms -= e->backoff_ms / 16;
    if (e->backoff_ms < BACKOFF_MIN_MS) {
        join_link_pause(&e->link);
        return;
    }

    const unsigned chance = e->me.row.key_hash[e->polled_ms % HASH_LEN];
    uint64_t pause_ms = e->backoff_ms * 2 / 3 * (UINT8_MAX + chance) / UINT8_MAX;
    if (e->wait_ms > 0)
        pause_ms = min_u64(pause_ms, e->wait_ms - min_u64(elapsed_ms(e), e->wait_ms));
    (void)usleep((useconds_t)(pause_ms * 1000));
}

/* ---- the network */

static void add_addresses(const struct client_config *c, struct invitation *ret)
{
    for (size_t i = 0; i < c->server_count && ret->address_count < INVITATION_ADDRESSES_MAX; i++)
        if (c->servers[i].address[0] != '\0')
            memcpy(ret->addresses[ret->address_count++], c->servers[i].address, sizeof(ret->addresses[0]));
}

/* An enrolled machine follows the roots from the one that it pins, and takes only addresses from an invitation. */
static int choose_invitation(const struct enrolment *e, struct invitation *ret, struct err *err)
{
    const struct client_config *c = e->me.config;
    *ret = (struct invitation){.address_count = 0};
    if (e->invitation != NULL)
        TRY(invitation_parse(e->invitation, ret, err));
    if (c != NULL && e->invitation != NULL && !str_equal(c->network, ret->network))
        return err_set(err, ERR_USAGE, "%s is for network %s: name another directory with --dir",
                       e->me.config_path.text, c->network);

    if (c != NULL)
        add_addresses(c, ret);
    if (ret->address_count == 0)
        return err_set(err, ERR_USAGE, "enroll needs an INVITATION, which the network's operator gives you");

    if (c != NULL) {
        memcpy(ret->network, c->network, sizeof(ret->network));
        memcpy(ret->root_hash, c->root_hash, HASH_LEN);
    }
    return 0;
}

static struct description text_of(const struct enrolment *e, const char *state, const char *next, bool has_line)
{
    struct description text = {""};
    description_add(&text, "", "Workload %s is %s. %c%.600s.\n", e->me.row.id, state, toupper((unsigned char)next[0]),
                    next + 1);
    if (has_line && caution_of(e)[0] != '\0')
        description_add(&text, "", "%s\n", caution_of(e));
    if (has_line)
        description_add(&text, "", "\nworkloads:\n  %s\n", line_of(e).text);
    return text;
}

static int print_request(const struct enrolment *e, struct err *err)
{
    const struct value_text key = hex_text(BYTES_OF(e->me.row.key_hash));
    const char *next =
        e->wait_ms > 0
            ? "send the line below to those who sign, who give it to `enfilade add`; this command waits for that change"
            : "send the line below to those who sign, who give it to `enfilade add`, and run this command without "
              "--wait 0";
    if (e->needs_new_certificate)
        next = "have the holder of a device CA run `enfilade device certify`; this command waits for that";
    const char *const rows[][2] = {{"workload", e->me.row.id},
                                   {"state", "pending"},
                                   {"fingerprint", e->fingerprint},
                                   {"key", key.text},
                                   {"next", next}};
    const char *state = e->me.workload.keys.ak.len > 0 ? "pending" : "pending, without a TPM";
    return print_rows(e, rows, COUNT_OF(rows), text_of(e, state, next, true).text, err);
}

static int put_request(struct enrolment *e, struct err *err)
{
    struct remote *r = e->link.remote;
    CLEANUP(buf_done) struct buf body = {0};
    TRY(join_workload_write(&e->me.workload, r->network, &body, err));
    TRY(join_workload_add_check(&e->me.row, &body, err));

    TRY(join_items_put(r, join_items_topic(e->me.row.key_hash, "keys"), buf_view(&body), JOIN_ITEMS_LONG_MS, err));
    TRY(join_items_put_request(r, buf_view(&body), err));
    join_request_fingerprint(buf_view(&body), e->fingerprint);
    return 0;
}

static int post_request(struct enrolment *e, struct err *err)
{
    TRY(put_request(e, err));
    if (!e->has_posted)
        TRY(print_request(e, err));

    join_link_posted(&e->link);
    e->has_posted = true;
    return 0;
}

/* ---- challenges */

static bool has_seen(const struct enrolment *e, struct bytes item)
{
    uint8_t hash[HASH_LEN];
    sha256(item, hash);
    for (size_t i = 0; i < e->seen_count && i < SEEN_MAX; i++)
        if (hash_equal(e->seen[i], hash))
            return true;
    return false;
}

/* Never accepts, so that it sees every item. */
static bool remember(void *arg, struct bytes item)
{
    struct enrolment *e = arg;
    sha256(item, e->seen[e->seen_count++ % SEEN_MAX]);
    return false;
}

static int answer(struct enrolment *e, struct bytes credential, struct err *err)
{
    struct remote *r = e->link.remote;
    CLEANUP(enroll_file_done) struct enroll_file challenge;
    struct secret *secret = NULL;
    uint8_t proof[HASH_LEN];
    enroll_file_init(&challenge);
    buf_put(&challenge.ek, buf_view(&e->me.workload.keys.ek));
    buf_put(&challenge.blob, credential);

    int rc = tpm_proof_answer(&e->options.tpm, &challenge, &secret, err);
    if (rc == 0)
        rc = join_workload_answer(secret, r->network, &e->me.row, proof, err);
    if (rc == 0)
        rc = join_items_put(r, join_items_topic(e->me.row.key_hash, "answer"), BYTES_OF(proof), JOIN_ITEMS_SHORT_MS,
                            err);

    secret_free(secret);
    return rc;
}

/* Never accepts, so that every challenge is seen. One that the TPM cannot open is not tried again. */
static bool handle_challenge(void *arg, struct bytes credential)
{
    struct enrolment *e = arg;
    struct err why = {0};
    if (has_seen(e, credential))
        return false;

    int rc = answer(e, credential, &why);
    if (rc == 0 || rc == ERR_EVIDENCE || rc == ERR_FORMAT)
        (void)remember(e, credential);
    if (rc == ERR_BUSY) /* a signer is waiting */
        e->backoff_ms = 0;
    if (rc != 0)
        (void)err_wrap(&why, rc, "a challenge was not answered");

    if (!e->json || rc != 0) /* a signer who gets no answer is told to look here */
        (void)fprintf(stderr, "enfilade: %s\n", rc == 0 ? "answered a challenge to the TPM" : why.text);
    return false;
}

/* ---- waiting */

static const struct document *newest_root(const struct enrolment *e)
{
    return shelf_root(e->link.remote->shelf);
}

struct certificate_search {
    const struct enrolment *enrolment;
    struct err *err;
    int rc;
};

static bool take_certificate(void *arg, struct bytes der)
{
    struct certificate_search *s = arg;
    if (has_seen(s->enrolment, der) || !enrollee_accepts_certificate(&s->enrolment->me, newest_root(s->enrolment), der))
        return false;
    s->rc = identity_files_save_certificate(der, s->enrolment->me.certificate.text, s->err);
    return true;
}

/* A device CA's certificate is preferred to a self-signed one, because a policy may ask for it. */
static int find_certificate(struct enrolment *e, const struct remote_items *news, bool *ret_is_found, struct err *err)
{
    struct certificate_search s = {e, err, 0};
    const struct join_topic topic = join_items_topic(e->me.row.key_hash, "certificate");
    const bool keeps_certificate = !e->needs_new_certificate && enrollee_has_certificate(&e->me, newest_root(e));
    *ret_is_found = true;
    if (keeps_certificate || join_items_search(news, topic, take_certificate, &s)) {
        e->needs_new_certificate = false;
        enrollee_drop_self_signed(&e->me);
        return s.rc;
    }

    if (e->needs_new_certificate && newest_root(e)->root.device_ca_count == 0)
        return err_set(err, ERR_CONFIG, "the network has no device CA: leave out --new-certificate");
    *ret_is_found = newest_root(e)->root.admits_enrolled_keys && !e->needs_new_certificate;
    if (!*ret_is_found)
        return 0;
    return enrollee_sign_certificate(&e->me, err);
}

/* If the workload is not enrolled, `why` says what is missing. An error ends the command. */
static int check_enrolled(struct enrolment *e, const struct remote_items *news, bool *ret, struct err *why,
                          struct err *err)
{
    bool has_certificate = false;
    *ret = false;
    TRY(find_certificate(e, news, &has_certificate, err));
    if (!has_certificate) {
        (void)err_set(why, ERR_DEVICE, "%s",
                      newest_root(e)->root.is_founding ? "the network's first change is not applied yet"
                                                       : "it has no certificate from a device CA of the network yet");
        return 0;
    }

    int rc = enrollee_check_enrolled(&e->me, e->link.remote, why);
    if (rc == ERR_REVOKED)
        return err_set(err, rc, "%s is revoked. To enrol this machine under a new name, remove %s and %s", e->me.row.id,
                       e->me.certificate.text, e->me.key.text);
    *ret = rc == 0;
    return 0;
}

static bool was_busy(const struct enrolment *e)
{
    return remote_was_busy(e->link.remote, elapsed_ms(e) - e->polled_ms);
}

/* A first post that fails because the nodes are busy is repeated by the next poll. So is any later one. */
static int post_if_due(struct enrolment *e, struct err *err)
{
    struct err why = {0};
    if (e->has_posted && !join_link_is_post_due(&e->link))
        return 0;

    if (!e->me.is_listed || enrollee_lists_tpm(&e->me))
        TRY(enrollee_read_default_tpm(&e->me, err));
    const int rc = post_request(e, &why);
    const bool may_pass = (rc == ERR_BUSY || rc == ERR_UNAVAILABLE) && was_busy(e) && may_retry_post(e);
    if (e->has_posted || may_pass)
        return 0;
    return err_set(err, rc, "%s", why.text);
}

/* The signers' commands would refuse such a name. A workload that was enrolled with it earlier keeps it. */
static int check_new_name(const struct enrolment *e, struct err *err)
{
    const bool is_new = !e->me.is_listed && !path_is_file(e->me.certificate.text);
    if (is_new && machine_name_is_valid(e->me.row.id))
        return err_set(err, ERR_USAGE,
                       "%s cannot be enrolled, because only a fleet's machines have names that end with a dot and 12 "
                       "hex digits; give another --name",
                       e->me.row.id);
    return 0;
}

static int poll_nodes(struct enrolment *e, bool *ret_is_enrolled, struct err *why, struct err *err)
{
    const bool is_current = join_link_refresh(&e->link, why) == 0;
    const bool may_skip = e->has_posted || may_retry_post(e);
    if (!is_current && may_skip && was_busy(e))
        return 0; /* more requests would only keep the nodes from answering the other machines at this address */

    /* One request lists both the challenges and the certificates. */
    CLEANUP(remote_items_done) struct remote_items news;
    const struct join_topic prefix = join_items_topic(e->me.row.key_hash, "c");
    (void)!remote_items_list(e->link.remote, prefix.text, true, &news, &(struct err){0});
    if (e->needs_new_certificate && !e->has_posted)
        (void)join_items_search(&news, join_items_topic(e->me.row.key_hash, "certificate"), remember, e);

    if (is_current) /* a minority could hide a newer root */
        TRY(check_enrolled(e, &news, ret_is_enrolled, why, err));
    if (*ret_is_enrolled)
        return 0;

    if (why->code == ERR_DEVICE)
        TRY(check_new_name(e, err));
    TRY(post_if_due(e, err));
    if (e->options.tpm.tcti != NULL && e->wait_ms > 0)
        (void)join_items_search(&news, join_items_topic(e->me.row.key_hash, "challenge"), handle_challenge, e);
    return 0;
}

/* The request has said that the command waits for a change. New nodes are unreachable for a moment after it. */
static void report_obstacle(struct enrolment *e, struct err *why)
{
    if (why->code == ERR_DEVICE)
        e->unhindered_ms = elapsed_ms(e);
    if (why->code == ERR_DEVICE || (e->unhindered_ms > 0 && elapsed_ms(e) - e->unhindered_ms < QUIET_MS))
        return;

    (void)err_wrap(why, why->code, "waiting for %s to be enrolled", e->me.row.id);
    report(e, why->text);
}

static int await_enrolment(struct enrolment *e, bool *ret_is_enrolled, struct err *err)
{
    for (;;) {
        struct err why = {0};
        e->polled_ms = elapsed_ms(e);
        TRY(poll_nodes(e, ret_is_enrolled, &why, err));
        if (*ret_is_enrolled || (e->wait_ms == 0 && e->has_posted))
            return 0;
        if (e->wait_ms > 0 && elapsed_ms(e) >= e->wait_ms)
            return err_set(err, ERR_DEADLINE, "%s is not enrolled: %s. Run this command again to continue",
                           e->me.row.id, why.text);

        report_obstacle(e, &why);
        pause_polling(e, was_busy(e));
    }
}

/* `enfilade add` needs the present PCR values for further PCRs, and if no policy has any for this workload. */
static bool wants_new_line(const struct enrolment *e)
{
    const bool is_asked = e->invitation != NULL || e->options.pcrs != NULL;
    return is_asked && e->me.config != NULL && !e->has_posted && enrollee_lists_tpm(&e->me);
}

static int post_measurements(struct enrolment *e, struct err *err)
{
    int rc = enrollee_read_default_tpm(&e->me, err);
    if (rc == 0)
        rc = put_request(e, err);
    while ((rc == ERR_BUSY || rc == ERR_UNAVAILABLE) && was_busy(e) && may_retry_post(e)) {
        pause_polling(e, true);
        e->polled_ms = elapsed_ms(e);
        rc = put_request(e, err);
    }

    if (rc != 0)
        return err_wrap(err, rc, "%s is enrolled and up to date, but there is no line for `enfilade add`",
                        e->me.row.id);
    return 0;
}

static int print_result(const struct enrolment *e, struct err *err)
{
    char hash[2 * HASH_LEN + 1], next[PATH_MAX + 64] = "run `enfilade secret get NAME`";
    hex_encode(BYTES_OF(newest_root(e)->hash), hash);
    if (e->options.dir != NULL)
        (void)snprintf(next, sizeof(next), "run `enfilade secret get NAME --config %.4096s`",
                       shell_word(e->me.config_path.text).text);

    const char *const rows[][2] = {
        {"workload", e->me.row.id}, {"state", "enrolled"}, {"config", e->me.config_path.text},
        {"root_hash", hash},        {"next", next},        {"fingerprint", e->fingerprint}};
    const bool has_line = !e->has_posted && e->fingerprint[0] != '\0';
    return print_rows(e, rows, COUNT_OF(rows) - !has_line, text_of(e, "enrolled", next, has_line).text, err);
}

/* ---- the client.yaml of an image */

static bool has_host_options(const struct enrollee_options *o)
{
    const struct tpm_proof_options *tpm = &o->tpm;
    const bool has_tpm = tpm->tcti != NULL || tpm->ak != NULL || tpm->ek != NULL || tpm->ek_cert != NULL;
    return o->name != NULL || o->group != NULL || o->for_image != NULL || o->pcrs != NULL || has_tpm;
}

static int check_guest_options(const struct enrollee_options *o, struct err *err)
{
    if (o->dir == NULL || has_host_options(o))
        return err_set(err, ERR_USAGE,
                       "--guest requires --dir, and takes no --name, --group, --for-image or TPM options");
    return 0;
}

static int check_image_options(const struct enrollee_options *o, struct err *err)
{
    const char *host = o->for_image;
    const bool is_for_one_host = o->name != NULL || o->group != NULL || o->pcrs != NULL;
    if (o->dir == NULL || is_for_one_host || o->tpm.ek != NULL || o->tpm.ek_cert != NULL)
        return err_set(err, ERR_USAGE,
                       "--for-image requires --dir, and takes no --name, --group, --pcrs, --ek or --ek-cert");
    if (host[0] != '/' || host[strlen(host) - 1] == '/' || host[strcspn(host, "\"\\\n")] != '\0')
        return err_set(err, ERR_USAGE, "--for-image: give a full path without a final slash, such as /efi/enfilade");
    return 0;
}

static int fetch_for_image(struct enrolment *e, struct err *err)
{
    struct invitation invitation;
    TRY(choose_invitation(e, &invitation, err));
    TRY(join_link_open(&invitation, &e->link, err));
    TRY(join_link_refresh(&e->link, err)); /* a minority could hide a newer root */

    if (newest_root(e)->root.owner_count == 0)
        return err_set(err, ERR_CONFIG, "the network has no owners yet, so the image could open no secret: add one");
    return 0;
}

static int print_configmap(struct enrolment *e, struct err *err)
{
    if (e->options.dir != NULL || has_host_options(&e->options) || e->json)
        return err_set(err, ERR_USAGE, "--configmap takes only an INVITATION");
    TRY(fetch_for_image(e, err));

    struct buf out = {.max = CONFIGMAP_MAX};
    TRY(enrollee_write_configmap(e->link.remote->shelf, e->link.remote->network, &out, err));
    return cli_print(&out);
}

static int configure_image(struct enrolment *e, struct err *err)
{
    TRY(fetch_for_image(e, err));
    TRY(enrollee_write_config(&e->me, e->link.remote, err));

    const struct value_text hash = hex_text(BYTES_OF(newest_root(e)->hash));
    const char *const rows[][2] = {{"config", e->me.config_path.text}, {"root_hash", hash.text}};
    return print_rows(e, rows, COUNT_OF(rows), NULL, err);
}

/* Our messages advise `enroll` and `enroll --group` on every workload. An enrolled key would end this one's access. */
static int update_fleet_machine(struct enrolment *e, struct err *err)
{
    if (e->options.group != NULL)
        report(e, "a fleet's machine has no key to share, so an application needs only the group tss");
    e->options.group = NULL;

    if (has_host_options(&e->options) || e->options.is_key_only || e->needs_new_certificate)
        return err_set(err, ERR_USAGE,
                       "this machine is in a fleet, so `enroll` only updates %s, and takes no options about its name "
                       "or keys. To enrol it instead, delete that file",
                       e->me.config_path.text);

    e->options.is_guest = true;
    return configure_image(e, err);
}

/* ---- the command */

/* Only an invitation shows that somebody wants this machine to go back behind a restore. */
static bool may_leave_restore(const struct enrolment *e)
{
    return e->invitation != NULL && e->me.config != NULL;
}

static bool opens_given_invitation(struct enrolment *e)
{
    struct invitation given;
    struct err ignored = {0};
    return e->invitation != NULL && invitation_parse(e->invitation, &given, &ignored) == 0 &&
           join_link_open(&given, &e->link, &ignored) == 0;
}

static int open_link(struct enrolment *e, struct invitation invitation, struct err *err)
{
    int rc = join_link_open(&invitation, &e->link, err);
    while (rc == ERR_BUSY && may_retry_post(e)) {
        report(e, err->text);
        *err = (struct err){0};
        pause_polling(e, true);
        rc = join_link_open(&invitation, &e->link, err);
    }
    if (rc == 0 || e->me.config == NULL)
        return rc;

    const bool has_earlier_root =
        may_leave_restore(e) &&
        restored_copy_find_earlier_root(e->me.documents.text, e->me.config->root_hash, invitation.root_hash);
    if (has_earlier_root && join_link_open(&invitation, &e->link, &(struct err){0}) == 0)
        return 0;
    if (opens_given_invitation(e))
        return err_wrap(err, rc,
                        "the invitation works, but not the root that %s pins (if the network was founded again, see "
                        "\"Start over\" in the manual)",
                        e->me.config_path.text);
    return err_wrap(err, rc, "with the root that %s pins", e->me.config_path.text);
}

static int enrol(struct enrolment *e, struct err *err)
{
    struct invitation invitation;
    TRY(choose_invitation(e, &invitation, err));
    TRY(enrollee_read_keys(&e->me, err));
    TRY(open_link(e, invitation, err));

    bool is_enrolled = false;
    TRY(await_enrolment(e, &is_enrolled, err));
    if (!is_enrolled)
        return 0;

    /* The pins are updated even without the TPM, as after a restore. A wrong TPM never becomes the attester. */
    struct err tpm_fault = {0};
    const int tpm_rc = enrollee_check_tpm(&e->me, &tpm_fault);
    if (tpm_rc != 0)
        e->options.tpm.tcti = NULL;
    if (tpm_rc == 0 || e->me.config != NULL)
        TRY(enrollee_write_config(&e->me, e->link.remote, err));

    bool has_left_copy = false;
    if (may_leave_restore(e))
        TRY(restored_copy_forget(e->me.documents.text, e->me.config->state, e->link.remote->shelf, &has_left_copy,
                                 err));
    if (has_left_copy)
        report(e, "this machine has forgotten a restored copy of the network: restart the programs that open secrets");

    if (tpm_rc != 0)
        return err_set(err, tpm_rc, "%s", tpm_fault.text);
    if (e->options.is_key_only && enrollee_lists_tpm(&e->me))
        return err_set(err, ERR_USAGE, "%s is enrolled with its TPM, which stays: leave out --key-only", e->me.row.id);
    if (wants_new_line(e))
        TRY(post_measurements(e, err));
    return print_result(e, err);
}

static int write_directory(struct enrolment *e, struct err *err)
{
    if (e->options.is_guest)
        TRY(check_guest_options(&e->options, err));
    else if (e->options.for_image != NULL)
        TRY(check_image_options(&e->options, err));

    TRY(enrollee_open(&e->options, &e->me, err));
    config_edit_state(e->me.config_path.text, e->me.certificate.text, e->me.key.text, e->files_before);

    if (e->options.for_image != NULL || e->options.is_guest)
        return configure_image(e, err);
    if (join_defaults_fleet_certificate(e->me.config) != NULL)
        return update_fleet_machine(e, err);
    return enrol(e, err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct enrolment *e = arguments;
    e->invitation = operands.at[0];
    e->started_ms = clock_system_monotonic_ms();
    e->wait_ms = e->wait == NULL ? UINT64_MAX : 0;
    if (e->wait != NULL && !str_equal(e->wait, "0"))
        TRY(cli_span(e->wait, "wait", &e->wait_ms, err));
    if (e->needs_new_certificate && e->wait_ms == 0)
        return err_set(err, ERR_USAGE, "--new-certificate must wait for the certificate: leave out --wait 0");

    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our errors include the TPM's message */
    e->me.lock = -1;
    int rc;
    if (e->prints_configmap)
        rc = print_configmap(e, err);
    else
        rc = write_directory(e, err);
    join_link_close(&e->link);
    enrollee_close(&e->me);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct enrolment, options.name, "name", "NAME",
                "The workload's name. The default is the host name up to its first dot."),
    OPTION_TEXT(struct enrolment, options.group, "group", "GROUP",
                "Let this group's members read the workload's key, and so open all its secrets. Later keys get the "
                "same group. Another group is refused until `--group root` has undone it."),
    OPTION_TEXT(struct enrolment, options.tpm.tcti, "tcti", "TCTI",
                "Its TPM, such as device:/dev/tpmrm0. The default is the `tpm2` attester of an existing client.yaml. "
                "Otherwise it is $ENFILADE_TCTI or the kernel's TPM. A machine that is enrolled without a TPM gets one "
                "only with this option."),
    OPTION_FLAG(struct enrolment, options.is_key_only, "key-only",
                "Enrol only a key, although the machine has a TPM. A copy of that key then opens its secrets, so the "
                "signers must give --weaker-evidence."),
    OPTION_TEXT(struct enrolment, options.pcrs, "pcrs", "LIST",
                "The PCRs for the first policy. With Secure Boot on, the default is 7. Otherwise it is 4 and 7, those "
                "of 8, 9 and 11 to 13 that hold a measurement, and always 12 and 13 together with 11. If the firmware "
                "measures the boot program into 2, that is added to any list with 4."),
    OPTION_TEXT(struct enrolment, options.tpm.ek_cert, "ek-cert", "FILE",
                "The certificate of the endorsement key, if the TPM does not store it."),
    OPTION_TEXT(struct enrolment, options.tpm.ek, "ek", "TYPE",
                "One of p256, p384, rsa2048, rsa3072 and uncertified (default: a certified key)."),
    OPTION_TEXT(struct enrolment, options.tpm.ak, "ak", "KEY",
                "The attestation key: one of these four types, or a handle (0x81...)."),
    OPTION_FLAG(struct enrolment, options.tpm.software, "software-tpm",
                "Allow a software TPM even if TCTI does not identify it as one."),
    OPTION_TEXT(struct enrolment, wait, "wait", "SPAN",
                "Give up after SPAN, such as 1h (default: wait indefinitely). With 0, only post the request."),
    OPTION_FLAG(struct enrolment, needs_new_certificate, "new-certificate",
                "Wait for a new certificate from `enfilade device certify`, although the present one is valid."),
    OPTION_TEXT(struct enrolment, options.dir, "dir", "DIR",
                "The directory for client.yaml, the key and the certificate (default: /etc/enfilade)."),
    OPTION_TEXT(struct enrolment, options.for_image, "for-image", "PATH",
                "Enrol nothing, and write into --dir the client.yaml of an image for many hosts. Each host keeps its "
                "key, certificate and cached documents in PATH, such as /efi/enfilade."),
    OPTION_FLAG(struct enrolment, options.is_guest, "guest",
                "Enrol nothing, and write into --dir the client.yaml of an image whose workloads have no key, and are "
                "admitted on their evidence alone."),
    OPTION_FLAG(struct enrolment, prints_configmap, "configmap",
                "Like --guest, but print a Kubernetes ConfigMap for pods that prove their service account."),
    OPTION_JSON(struct enrolment, json),
};

const struct command command_enroll = {
    .operands = "[INVITATION]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct enrolment, options),
    .description =
        "The command posts the machine's keys and boot measurements, and prints a line for `enfilade add`. It then "
        "waits, answers the challenge to its TPM, and writes client.yaml and a certificate. That is self-signed unless "
        "a signer has a device CA. If you interrupt it, "
        "run it again with the same options. While the nodes are busy, it tries for ten minutes to post its request, "
        "and polls less often, down to once in two minutes.\n"
        "\n"
        "The first run needs the INVITATION that `enfilade invite` prints. On an enrolled machine, or one of a fleet, "
        "the command updates the root, the owners and the servers in client.yaml, and needs no arguments. It names "
        "each owner that changes, and on a terminal it asks before it replaces one. If client.yaml has `host`, it "
        "belongs to an image and stays as it is. With an INVITATION, the machine also forgets the documents of a "
        "restored copy of the network. If its TPM is enrolled, an INVITATION or --pcrs also makes it post its present "
        "measurements and print a new line, without waiting. The command fails if the machine has another TPM than the "
        "enrolled one.",
    .notes = "With --json, the request and the result are one line each. `enfilade add` reads them as they are, and "
             "finds the workload's `line` there.",
    .example = "sudo enfilade enroll \"$INVITATION\"",
    .exit_codes = "0 done, 1 internal, 2 usage or configuration, 3 the workload is revoked, or its TPM is refused or "
                  "not the enrolled one, 4 unavailable or --wait has run out, 5 integrity.",
    .locks_memory = true,
    .run = run,
};
