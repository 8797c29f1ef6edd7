/* renew_command: `enfilade renew` renews expiring documents with the keys on this host. */
#include "common/base/minmax.h"
#include "orchestrator/admin/change/own_removal.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/renew_due.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/client/path.h"
#include <errno.h>
#include <signal.h>
#include <time.h>

#define RETRY_MS (5u * 60u * 1000u)

struct arguments {
    const char *config, *network, *keys, *status, *every;
    bool is_offline, keeps_dates;
    uint64_t status_ms;
};

static int renew_loaded(const struct arguments *a, struct loader *l, const struct keyring *ring, struct err *err)
{
    struct renewal r = {.documents = l, .ring = ring, .check = own_removal_check_notes, .keeps_dates = a->keeps_dates};
    if (a->keeps_dates)
        return renew_due_envelopes(&r, err);

    if (a->network != NULL) {
        struct description command = {""};
        description_add(&command, "", "renew --keys %s/keys", a->network);
        TRY(ceremony_check_nodes_are_not_ahead(l, command.text, err));
    }

    TRY(renew_due_documents(&r, err));
    TRY(renew_due_status(&r, a->status_ms, err));
    TRY(renew_due_envelopes(&r, err));
    if (r.renewed_count == 0)
        renew_due_print("nothing is due;", shelf_status(l->shelf));
    return 0;
}

static int renew_round(const struct arguments *a, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = a->network == NULL ? cli_config(a->config) : NULL,
                                         .network = a->network,
                                         .skips_bad_envelopes = true,
                                         .is_offline = a->is_offline,
                                         .suggests_offline = true,
                                         .locks = true};
    CLEANUP(loader_close) struct loader documents;
    TRY(loader_open(&source, &documents, err));
    if (documents.skipped.code != 0)
        loader_print_skipped(&documents.skipped);

    CLEANUP(keyring_close) struct keyring ring;
    TRY(keyring_open_for(&documents, a->network != NULL ? path_in(a->network, "keys").text : a->keys, &ring, err));
    return renew_loaded(a, &documents, &ring, err);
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

static int renew_forever(const struct arguments *a, uint64_t every_ms)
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
        if (renew_round(a, &err) != 0) {
            (void)cli_fail(&err, false);
            next_ms = min_u64(every_ms, RETRY_MS);
        }
        if (!wait_ms(&set, next_ms))
            return EXIT_DONE;
    }
}

static int run(void *arguments, struct operands, struct err *err)
{
    struct arguments *a = arguments;
    uint64_t every_ms = 0;
    bool has_keys = a->keys != NULL || (a->network == NULL && loader_is_connected(cli_config(a->config), NULL));
    bool has_config = a->config != NULL || a->is_offline;
    if ((a->network != NULL) == has_keys || (a->network != NULL && has_config))
        return cli_usage("renew: give --keys with --config, or only --network");

    if (a->keeps_dates && (a->network != NULL || !loader_is_connected(cli_config(a->config), NULL)))
        return cli_usage("renew: --keep-dates needs a connected configuration");

    a->status_ms = STATUS_SPAN_MS;
    if (a->status != NULL)
        TRY(cli_span(a->status, "status", &a->status_ms, err));

    if (a->every == NULL)
        return renew_round(a, err);
    TRY(cli_span(a->every, "every", &every_ms, err));
    return renew_forever(a, every_ms);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, keys, "keys", "DIR",
                "The signing keys on this host, such as the status key: PEM files (*.pem), SSH keys (*.ssh), and files "
                "that contain a PKCS#11 URI (*.uri). Default: the key of a connected configuration."),
    OPTION_TEXT(struct arguments, network, "network", "DIR",
                "A network made by `network init`, which has all keys, in place of --config and --keys."),
    OPTION_TEXT(struct arguments, status, "status", "SPAN",
                "The lifetime of a new status. Default: 3d, so that it is renewed twice a day."),
    OPTION_TEXT(struct arguments, every, "every", "SPAN",
                "Keep running, and renew once per SPAN, such as 12h. SIGHUP renews at once and SIGTERM exits. Without "
                "this option the command runs once, for use with a timer."),
    OPTION_FLAG(struct arguments, keeps_dates, "keep-dates",
                "Only remove the default date of 3,650 days that old versions of secrets have, even if it has "
                "passed. Without this option, the command also extends the versions whose date you chose."),
    LOADER_OFFLINE_ROW(struct arguments, is_offline),
    OPTION_CONFIG(struct arguments, config),
};

const struct command command_renew = {
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "A document is due after half of its lifetime, and the status after an eighth of it. With a "
        "connected configuration, a version of a secret is also due if it was stored with the default of 3,650 "
        "days, and it loses that date. The command names each secret that it extends, and never "
        "reopens one that has expired. The envelopes in the directory `envelopes` are renewed last. With a "
        "connected configuration the new versions are published to the nodes. Otherwise they are written to "
        "its documents directory, from which a configuration server hands them to nodes and workloads.",
    .notes = "A document is written only with all its signatures. If a key is not on this host, the command names the "
             "document and the command that the key's holder must run. The exit code is 4 if such a document expires "
             "soon.\n\n"
             "A new version that would close a secret or break a quorum is held back, and the new status names the "
             "previous version. The exit code is 4 if that one expires soon. `enfilade document status --allow-outage` "
             "overrides this.",
    .example = "enfilade renew --config operator.yaml --keys keys --every 12h",
    .locks_memory = true,
    .run = run,
};
