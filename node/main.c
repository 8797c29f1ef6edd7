/* main: the command line of enfilade-node. */
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/heap.h"
#include "common/base/log.h"
#include "common/base/moment.h"
#include "common/base/option_repeats.h"
#include "common/base/secret.h"
#include "common/base/signals.h"
#include "node/operator/erase.h"
#include "node/operator/export.h"
#include "node/operator/export_data.h"
#include "node/server.h"
#include "node/store/store_crash.h"
#include <ctype.h>
#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char usage[] =
    "enfilade-node: a node of an Enfilade network\n"
    "\n"
    "  enfilade-node run --config FILE [--json]\n"
    "      Serve until SIGTERM. SIGHUP reloads the documents directory. --json writes the log as JSON.\n"
    "  enfilade-node check --config FILE\n"
    "      Read the configuration and the documents as a first start would, and report any errors.\n"
    "  enfilade-node init --config TOKEND.yaml --out DIR\n"
    "      Run enfilade-tokend to generate the PIN, tokens and keys of one HSM node. It writes\n"
    "      identity.pem and public.yaml, which the roster needs, to DIR.\n"
    "  enfilade-node export --config FILE --out DIR [--until signed|confirmed|witnessed]\n"
    "      Export the node's log as C2SP tlog-tiles. The node may be running. With --until, the\n"
    "      export stops at the newest checkpoint of that kind.\n"
    "  enfilade-node export-data --config FILE\n"
    "      Print the stored documents and envelopes in the binary form that `enfilade node backup` reads.\n"
    "  enfilade-node export-salts --config FILE\n"
    "      Print the salts that open the commitments in the node's own log entries.\n"
    "  enfilade-node erase-salts --config FILE --before TIME\n"
    "      Erase this node's names from before TIME, and its copies of the other nodes' names. TIME is\n"
    "      like 2026-12-24, 2026-12-24T19:00:00Z or 90d. The entries remain. The names are gone once every\n"
    "      HSM node has done this. Stop the node first. --below N in place of --before erases up to this\n"
    "      node's entry N, or everything if N is beyond the log's end.\n"
    "  enfilade-node --version | --help\n"
    "\n"
    "Exit codes: 0 done, 1 internal, 2 usage or configuration, 3 denied, 4 unavailable, 5 integrity.\n";

struct arguments {
    const char *verb, *config, *out, *below, *before, *until;
    bool json;
};

static int finish(const struct err *err)
{
    if (err->code == 0)
        return EXIT_DONE;
    (void)fprintf(stderr, "%senfilade-node: %s\n", log_priority(LOG_LEVEL_ERROR), err->text);
    return (int)err_exit(err->code);
}

static int load_config(const struct arguments *a, struct node_config **ret, struct err *err)
{
    char store[PATH_MAX];
    TRY(node_config_load(a->config, ret, err));
    (void)snprintf(store, sizeof(store), "%s/store", (*ret)->state);
    store_crash_install(store);
    return 0;
}

static int do_run(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    signals_hold_reload();
    (void)signal(SIGPIPE, SIG_IGN);
    (void)umask(077);
    heap_setup();
    TRY(secret_setup(err));
    TRY(load_config(a, &config, err));

    const int rc = server_run(config, err);
    if (rc != 0)
        node_config_place(a->config, err);
    return rc;
}

static int do_check(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    TRY(load_config(a, &config, err));
    const int rc = server_check(config, err);
    if (rc != 0)
        node_config_place(a->config, err);
    else
        (void)printf("%s: ok: %s/%s, role %s\n", a->config, config->network, config->name,
                     config->hsm ? "hsm" : "config");
    return rc;
}

/* Only enfilade-tokend loads the PKCS#11 module: it makes the keys. */
static int do_init(const struct arguments *a, struct err *err)
{
    char self[4096], path[4200];
    ssize_t len = readlink("/proc/self/exe", self, sizeof(self) - 1);
    self[len > 0 ? len : 0] = '\0';
    char *slash = strrchr(self, '/');
    if (slash != NULL)
        *slash = '\0';
    (void)snprintf(path, sizeof(path), "%s/enfilade-tokend", self);
    (void)execl(path, "enfilade-tokend", "init", "--config", a->config, "--out", a->out, (char *)NULL);
    return err_set(err, ERR_NOT_FOUND, "cannot run %s: %s", path, strerror(errno));
}

static int do_export(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    enum checkpoint_set_kind until = CHECKPOINT_SET_BEST;
    TRY(checkpoint_set_kind(a->until, &until, err));
    TRY(load_config(a, &config, err));
    return export_run(config, a->out, until, err);
}

static int do_export_data(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    TRY(load_config(a, &config, err));
    return export_data(config, err);
}

static int do_export_salts(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    TRY(load_config(a, &config, err));
    return export_salts(config, err);
}

static int read_erasure(const struct arguments *a, struct erase_limit *ret, struct err *err)
{
    if ((a->before == NULL) == (a->below == NULL))
        return err_set(err, ERR_USAGE, "erase-salts needs either --before TIME or --below N");

    if (a->below != NULL) {
        char *end = NULL;
        errno = 0;
        ret->below = isdigit((unsigned char)a->below[0]) ? strtoull(a->below, &end, 10) : 0;
        if (ret->below == 0 || *end != '\0' || errno != 0)
            return err_set(
                err, ERR_USAGE,
                "--below needs the first entry whose salt is kept, from 1 on; to erase by date, use --before");
        return 0;
    }

    const uint64_t now_ms = clock_system_now_ms() / 1000 * 1000;
    TRY(moment_parse(a->before, "--before", now_ms, false, &ret->before_ms, err));
    if (ret->before_ms > now_ms)
        return err_set(err, ERR_USAGE, "--before: %s is in the future; times and dates are in UTC", a->before);
    return 0;
}

static int do_erase(const struct arguments *a, struct err *err)
{
    CLEANUP_POINTER(node_config_free) struct node_config *config = NULL;
    struct erase_limit limit = {0, 0};
    TRY(read_erasure(a, &limit, err));

    TRY(load_config(a, &config, err));
    return erase_run(config, limit, err);
}

static const struct {
    const char *name;
    bool needs_out, takes_until, takes_limit;
    int (*run)(const struct arguments *a, struct err *err);
} verbs[] = {
    {"run", .run = do_run},
    {"check", .run = do_check},
    {"init", .needs_out = true, .run = do_init},
    {"export", .needs_out = true, .takes_until = true, .run = do_export},
    {"export-data", .run = do_export_data},
    {"export-salts", .run = do_export_salts},
    {"erase-salts", .takes_limit = true, .run = do_erase},
};

static void on_repeat(const void *, const char *text)
{
    log_warn("%s", text);
}

static void warn_if_unused(const char *option, const char *value, bool is_used)
{
    if (value != NULL && !is_used)
        log_warn("--%s has no effect on this command", option);
}

/* --help and --version override the command. If both are given, the last one counts. */
static int parse(int argc, char **argv, struct arguments *a, struct err *err)
{
    bool help = false, version = false;
    const struct cli_option table[] = {
        {"config", .value = &a->config, .letter = 'c'},
        {"out", .value = &a->out, .letter = 'o'},
        {"below", .value = &a->below},
        {"before", .value = &a->before},
        {"until", .value = &a->until},
        {"json", .flag = &a->json},
        {"help", .flag = &help, .letter = 'h'},
        {"version", .flag = &version, .letter = 'v'},
    };
    struct options parser = {.argc = argc - 1,
                             .argv = argv + 1,
                             .table = table,
                             .count = sizeof(table) / sizeof(table[0]),
                             .gnu_syntax = true};
    const char *operand = NULL;
    size_t operand_count = 0;
    int rc;
    while ((rc = options_next(&parser, err)) == OPTIONS_MORE) {
        if (parser.option == NULL) {
            operand = parser.text;
            operand_count++;
        } else if (parser.option->flag == &help || parser.option->flag == &version) {
            a->verb = parser.option->name;
        }
    }
    if (rc != 0 || a->verb != NULL)
        return rc;
    log_setup("enfilade-node", a->json, LOG_LEVEL_INFO);
    option_repeats_report(&parser, on_repeat, NULL);
    a->verb = operand;
    return operand_count == 1 ? 0 : ERR_USAGE;
}

int main(int argc, char **argv)
{
    struct arguments a = {.verb = NULL};
    struct err err = {.code = 0};
    if (file_hold_standard(&err) != 0)
        return finish(&err);
    if (parse(argc, argv, &a, &err) != 0) {
        if (err.code != 0)
            (void)fprintf(stderr, "enfilade-node: %s\n", err.text);
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    if (strcmp(a.verb, "help") == 0 || strcmp(a.verb, "version") == 0) {
        (void)fputs(a.verb[0] == 'h' ? usage : "enfilade-node " ENFILADE_VERSION "\n", stdout);
        return EXIT_DONE;
    }
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(verbs[i].name, a.verb) != 0)
            continue;
        if (a.config == NULL || (verbs[i].needs_out && a.out == NULL)) {
            (void)fprintf(stderr, "enfilade-node: %s needs --config FILE%s\n", a.verb,
                          verbs[i].needs_out ? " and --out DIR" : "");
            return EXIT_USAGE;
        }
        warn_if_unused("out", a.out, verbs[i].needs_out);
        warn_if_unused("until", a.until, verbs[i].takes_until);
        warn_if_unused("below", a.below, verbs[i].takes_limit);
        warn_if_unused("before", a.before, verbs[i].takes_limit);
        if (verbs[i].run(&a, &err) != 0 && err.code == 0)
            (void)err_set(&err, ERR_INTERNAL, "%s failed", a.verb);
        return finish(&err);
    }
    (void)fprintf(stderr, "enfilade-node: unknown command '%s'; see --help\n", a.verb);
    return EXIT_USAGE;
}
