/* renew_command: `enfilade renew` renews expiring documents with the keys on this host. */
#include "common/base/clock.h"
#include "common/documents/expiry.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/renew_envelopes.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "proto/level.h"
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

static const char help[] =
    "enfilade renew: renew every document that is past half of its lifetime, and the status after an eighth of it\n"
    "\n"
    "  --config FILE   a client.yaml whose documents directory is served by a configuration server. Renewed\n"
    "                  documents are written there, and nodes and workloads fetch them.\n"
    "                  With a connected configuration they are published to the nodes instead\n"
    "  --keys DIR      the signing keys on this host, such as the status key: PEM files (*.pem), SSH keys (*.ssh),\n"
    "                  and files that contain a PKCS#11 URI (*.uri). Default: the key of a connected configuration\n"
    "  --offline       " LOADER_OFFLINE_HELP "\n"
    "or\n"
    "  --network DIR   a network made by `network init`, which has all keys\n"
    "\n"
    "  --status SPAN   the lifetime of a new status; default 3d, so that it is renewed twice a day\n"
    "  --every SPAN    keep running, and renew once per SPAN (such as 12h). SIGHUP renews at once and SIGTERM exits.\n"
    "                  Without this option the command runs once, for use with a timer\n"
    "\n"
    "The envelopes in the directory `envelopes` are renewed last, after the status.\n"
    "A document is written only with all its signatures. If a key is not on this host, the command names the document\n"
    "and the command that the key's holder must run. The exit code is 4 if such a document expires soon.\n"
    "A new version that would close a secret or break a quorum is held back, and the new status names the previous\n"
    "version. The exit code is 4 if that one expires soon. `enfilade document status --allow-outage` overrides this.\n";

#define RETRY_MS (5u * 60u * 1000u)

struct renewal {
    const char *config, *network, *keys;
    uint64_t status_ms;
    bool is_offline;
    /* The state of one round. */
    struct loader documents;
    struct keyring ring;
    size_t urgent_count; /* documents that expire soon and could not be renewed */
    int urgent_code;     /* of the last of them */
    size_t round_count;  /* documents written in this round */
};

static void print_document(const char *what, const struct document *d)
{
    char until[CLOCK_TEXT_LEN + 1];
    clock_text(d->expires_ms, until);
    fprintf(stderr, "enfilade: %s %s%s%s, version %" PRIu64 ", until %s\n", what, document_type_name(d->type),
            d->name[0] != '\0' ? " " : "", d->name, d->version, until);
}

/* ---- loading */

static int open_round(struct renewal *r, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = r->network == NULL ? cli_config(r->config) : NULL,
                                         .network = r->network,
                                         .skips_bad_envelopes = true,
                                         .is_offline = r->is_offline,
                                         .suggests_offline = true,
                                         .locks = true};
    TRY(loader_open(&source, &r->documents, err));
    if (r->documents.skipped.code != 0)
        loader_print_skipped(&r->documents.skipped);
    if (r->network != NULL)
        return keyring_open(path_in(r->network, "keys").text, &r->ring, err);
    return keyring_open_for(&r->documents, r->keys, &r->ring, err);
}

static void close_round(struct renewal *r)
{
    keyring_close(&r->ring);
    loader_close(&r->documents);
}

/* ---- one document */

/* A new version overwrites the previous one. A root gets a new file, because configurations pin the first root. */
static void choose_path(const struct renewal *r, const struct document *old, const struct document *next,
                        char ret[PATH_MAX])
{
    const char *previous = next->type != DOCUMENT_ROOT ? loader_path_of(&r->documents, old, NULL) : NULL;
    if (previous != NULL) {
        snprintf(ret, PATH_MAX, "%s", previous);
        return;
    }
    char version[24] = "";
    if (next->type == DOCUMENT_ROOT)
        snprintf(version, sizeof(version), "-%" PRIu64, next->version);
    snprintf(ret, PATH_MAX, "%.*s/%s%s%s%s.note", PATH_MAX - 256, r->documents.directory,
             document_type_name(next->type), next->name[0] != '\0' ? "-" : "", next->name, version);
}

static int publish(struct renewal *r, const struct document *old, struct bytes note, struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *next = NULL;
    char path[PATH_MAX];
    TRY(shelf_offer(r->documents.shelf, note, "the next version", now_ms(), &outcome, &next, err));
    if (r->documents.remote != NULL) {
        TRY(remote_publish_note(r->documents.remote, next->note, err));
    } else {
        choose_path(r, old, next, path);
        TRY(document_files_keep_step(r->documents.shelf, next->type, r->documents.directory, err));
        TRY(file_write(path, next->note, 0644, err));
    }
    r->round_count++;
    print_document("renewed", next);
    return 0;
}

static void report_failure(struct renewal *r, const struct document *d, int code, const char *why)
{
    char until[CLOCK_TEXT_LEN + 1];
    clock_text(d->expires_ms, until);
    fprintf(stderr, "enfilade: %s%s%s, version %" PRIu64 ", expires at %s, and %s\n", document_type_name(d->type),
            d->name[0] != '\0' ? " " : "", d->name, d->version, until, why);
    if (expiry_step(d->issued_ms, d->expires_ms, now_ms()) == EXPIRY_FAR)
        return;
    r->urgent_code = code;
    r->urgent_count++;
}

/* A missing key is reported in every round, and becomes an error when the document expires soon. */
static void report_missing_signers(struct renewal *r, const struct document *d, const struct buf *missing)
{
    struct err why = {0};
    err_set(&why, ERR_UNAVAILABLE,
            "renewing it needs the signature of %.*s: run `enfilade document renew` with that key", (int)missing->len,
            (const char *)missing->p);
    report_failure(r, d, why.code, why.text);
}

/* Signs `text` in place with the available keys, and publishes it if no signature is missing. */
static int sign_and_publish(struct renewal *r, const struct document *old, struct buf *text, struct err *err)
{
    struct required_signers who;
    struct buf missing;
    TRY(next_version_signers(r->documents.shelf, old, &who, err));
    TRY(keyring_sign(&r->ring, &who, text, err));
    if (r->network == NULL && shelf_level(r->documents.shelf) >= LEVEL_ONLINE) /* nodes may have filled the directory */
        TRY(next_version_check_consent(old, buf_view(text), err));
    TRY(next_version_missing_signers(&who, buf_view(text), &missing, err));
    int rc = 0;
    if (missing.len > 0)
        report_missing_signers(r, old, &missing);
    else
        rc = publish(r, old, buf_view(text), err);
    buf_done(&missing);
    return rc;
}

/* ---- one round */

struct due {
    struct document **at;
    size_t count, max;
};

static void count_due(void *arg, struct document *d)
{
    struct due *due = arg;
    if (due->at != NULL && due->count < due->max)
        due->at[due->count] = document_ref(d);
    due->count++;
}

static void renew_one(struct renewal *r, const struct document *d, uint64_t now)
{
    struct buf text;
    struct err why = {0};
    int rc = next_version_text(r->documents.shelf, d, now, 0, &text, &why);
    if (rc == 0) {
        struct err warning = {0}; /* only a warning: letting the document expire would stop every secret */
        if (network_precheck_text(buf_view(&text), now, &warning) != 0)
            fprintf(stderr, "enfilade: warning: %s\n", warning.text);
        rc = sign_and_publish(r, d, &text, &why);
        buf_done(&text);
    }
    if (rc != 0) {
        err_wrap(&why, rc, "cannot be renewed");
        report_failure(r, d, rc, why.text);
    }
}

static int renew_due(struct renewal *r, struct err *err)
{
    struct due due = {.at = NULL};
    uint64_t now = now_ms();
    active_versions_save(&r->documents, shelf_last_status(r->documents.shelf)); /* before their files are overwritten */
    next_version_each_due(r->documents.shelf, now, count_due, &due);
    due = (struct due){.max = due.count, .at = calloc(due.count + 1, sizeof(*due.at))};
    if (due.at == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    next_version_each_due(r->documents.shelf, now, count_due, &due);
    for (size_t i = 0; i < due.count; i++) {
        renew_one(r, due.at[i], now);
        document_unref(due.at[i]);
    }
    free(due.at);
    return 0;
}

/* Does the text of the next status name another document than the last one does? */
static bool names_other_documents(const struct document *last, struct bytes text)
{
    struct document *next = NULL;
    bool differs = document_parse(text, "the next status", &next, NULL) != 0;
    for (size_t i = 0; !differs && i < next->status.document_count; i++) {
        const struct status_entry *is = &next->status.documents[i];
        const struct status_entry *was = active_versions_entry(&last->status, is->type, is->name);
        differs = was == NULL || memcmp(was->hash, is->hash, HASH_LEN) != 0;
    }
    document_unref(next);
    return differs;
}

/* While its successor is held back, the active version still approaches its expiry. */
static void check_held_back(struct renewal *r)
{
    const struct status *status = &shelf_last_status(r->documents.shelf)->status;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *newest = shelf_find(r->documents.shelf, e->type, bytes_str(e->name));
        struct document *d =
            newest != NULL && newest->version > e->version ? active_versions_find(&r->documents, e) : NULL;
        if (d != NULL)
            report_failure(r, d, ERR_UNAVAILABLE, "its next version is not active");
        document_unref(d);
    }
}

/* The timer fires every 11 to 13 hours, and the status is due each time. More than two of its three days are always
 * left. */
static bool status_is_due(const struct document *last, uint64_t now)
{
    return now >= last->issued_ms + (last->expires_ms - last->issued_ms) / 8;
}

static int publish_status(struct renewal *r, struct err *err)
{
    struct status_result result;
    int rc = status_publish(r->documents.remote, &(struct status_request){.span_ms = r->status_ms}, &result, err);
    if (rc == 0) {
        r->round_count++;
        print_document("renewed", result.status);
    }
    document_unref(result.status);
    return rc;
}

/* A status is published only under a reserved version, so without the status key `text` merely shows who is missing. */
static int renew_status_now(struct renewal *r, const struct document *last, struct buf *text, struct err *err)
{
    if (r->documents.remote == NULL || !keyring_has_role(&r->ring, r->documents.shelf, ROLE_STATUS))
        return sign_and_publish(r, last, text, err);
    TRY(publish_status(r, err));
    return loader_refresh(&r->documents, false, err);
}

static int renew_status_if_due(struct renewal *r, struct err *err)
{
    const struct renew_changes changes = {.is_renewal = true};
    struct document *last = shelf_find(r->documents.shelf, DOCUMENT_STATUS, BYTES_NONE);
    struct buf text;
    if (last == NULL)
        return err_set(err, ERR_STATUS, "%s has no status to renew: `enfilade document status` signs the first one",
                       r->documents.directory);
    TRY(renew_status(&r->documents, &changes, now_ms(), r->status_ms, &text, err));
    (void)document_ref(last);
    const struct remote *remote = r->documents.remote;
    bool is_due = status_is_due(last, now_ms()) || names_other_documents(last, buf_view(&text)) ||
                  (remote != NULL && (remote->status_count > 1 || remote->is_ahead));
    int rc = is_due ? renew_status_now(r, last, &text, err) : 0;
    buf_done(&text);
    document_unref(last);
    if (rc != 0 && remote != NULL) /* the documents may not be loaded any more */
        return rc;
    if (remote == NULL)
        active_versions_serve(&r->documents, r->documents.directory);
    check_held_back(r);
    return rc;
}

static int renew_envelope_directory(struct renewal *r, struct err *err)
{
    struct renew_envelopes_counts counts;
    loader_unlock(&r->documents);
    TRY(renew_envelopes(&r->documents, &r->ring, now_ms(), &counts, err));
    r->round_count += counts.renewed;
    r->urgent_count += counts.urgent;
    if (counts.urgent > 0)
        r->urgent_code = counts.urgent_code;
    return 0;
}

static int renew_round(struct renewal *r, struct err *err)
{
    r->urgent_count = r->round_count = 0;
    int rc = open_round(r, err);
    if (rc == 0)
        rc = renew_due(r, err);
    if (rc == 0)
        rc = renew_status_if_due(r, err);
    if (rc == 0 && renew_envelopes_exist(&r->documents))
        rc = renew_envelope_directory(r, err);
    if (rc == 0 && r->round_count == 0)
        print_document("nothing is due;", shelf_find(r->documents.shelf, DOCUMENT_STATUS, BYTES_NONE));
    close_round(r);
    return rc != 0 || r->urgent_count == 0
               ? rc
               : err_set(err, r->urgent_code,
                         "documents that expire soon and could not be renewed here: %zu; see above", r->urgent_count);
}

/* ---- --every */

/* Waits for the next round or for SIGHUP. Returns false if the command must exit. */
static bool wait_ms(const sigset_t *set, uint64_t ms)
{
    const struct timespec span = {.tv_sec = (time_t)(ms / 1000), .tv_nsec = (long)(ms % 1000) * 1000000};
    int number;
    do
        number = sigtimedwait(set, NULL, &span);
    while (number < 0 && errno == EINTR);
    return number < 0 || number == SIGHUP;
}

static int renew_forever(struct renewal *r, uint64_t every_ms)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    (void)sigaddset(&set, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &set, NULL);
    for (;;) {
        struct err err = {0};
        uint64_t next_ms = every_ms;
        if (renew_round(r, &err) != 0) {
            (void)cli_fail(&err, false);
            next_ms = every_ms < RETRY_MS ? every_ms : RETRY_MS;
        }
        if (!wait_ms(&set, next_ms))
            return EXIT_DONE;
    }
}

int verb_renew(int argc, char **argv)
{
    struct renewal r = {.status_ms = STATUS_SPAN_MS};
    const char *every = NULL, *status = NULL;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {{"config", .value = &r.config},
                                         {"keys", .value = &r.keys},
                                         {"network", .value = &r.network},
                                         {"status", .value = &status},
                                         {LOADER_OFFLINE_OPTION, .flag = &r.is_offline},
                                         {"every", .value = &every}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    bool has_keys = r.keys != NULL || (r.network == NULL && loader_is_connected(cli_config(r.config), NULL));
    if (words.count != 0 || (r.network != NULL) == has_keys ||
        (r.network != NULL && (r.config != NULL || r.is_offline)))
        return cli_usage("renew: give --keys with --config, or only --network");
    struct err err = {0};
    uint64_t every_ms = 0;
    int rc = secret_setup(&err);
    if (rc == 0 && every != NULL)
        rc = cli_span(every, "every", &every_ms, &err);
    if (rc == 0 && status != NULL)
        rc = cli_span(status, "status", &r.status_ms, &err);
    if (rc == 0 && every != NULL)
        return renew_forever(&r, every_ms);
    if (rc == 0)
        rc = renew_round(&r, &err);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, false);
}
