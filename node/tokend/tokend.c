/* tokend: the command line of enfilade-tokend, the only program that loads a PKCS#11 module. */
#include "common/base/file.h"
#include "common/base/log.h"
#include "node/tokend/init.h"
#include "node/tokend/master.h"
#include "node/tokend/owner_key.h"
#include "node/tokend/pin.h"
#include "node/tokend/probe.h"
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static const char usage[] =
    "usage: enfilade-tokend init --config tokend.yaml [--out FOLDER]   make PIN, tokens, keys, identity; cut off, give "
    "it again\n"
    "       enfilade-tokend init --existing --config tokend.yaml        in a token that exists: take or make the keys\n"
    "       enfilade-tokend probe MODULE [OPTIONS]                      list its tokens, or try one and say what fits\n"
    "       enfilade-tokend run --config tokend.yaml                    serve until SIGTERM\n"
    "       enfilade-tokend pin --config tokend.yaml                    change the PIN, also while it is served\n"
    "       enfilade-tokend mirror --config tokend.yaml [--out FOLDER]  make another mirror key, while nothing is "
    "served\n"
    "       enfilade-tokend identity --config tokend.yaml --out FOLDER  likewise another identity\n"
    "       enfilade-tokend key --config tokend.yaml OPTIONS            make an owner's key, or show it again, as PEM\n"
    "       enfilade-tokend --version | --help\n"
    "Options of key:\n"
    "  --use USE          sign or decrypt\n"
    "  --owner KEY        of the envelope, as it stands in the policy\n"
    "  --policy NAME      of the envelope\n"
    "  --id HEX           of the envelope, 16 bytes\n"
    "  --weakest TEMPLATE use the key only under this template of the policy and those after it. A key that exists\n"
    "                     gets this protection and stays the same key\n"
    "  --change           with --weakest: replace the template that the key has, even by a weaker one\n"
    "  --unprotect        take the protection away\n"
    "  --remove           destroy the key for good, while nothing is served\n"
    "Options of probe:\n"
    "  --pin-file FILE    log in with the PIN in FILE, and try the token\n"
    "  --token NAME       a label or a pkcs11: URI, where there are several\n"
    "  --parameters TEXT  for C_Initialize\n"
    "  --tag-profile N    that of the network's root, which the result must fit\n"
    "  --stored-keys      try with keys that are stored and removed again, not with session keys\n"
    "  --json             for programs\n"
    "Without --out, files go beside the configuration, which enfilade-tokend(8) explains. Exit codes: 0 done, 1 "
    "internal,\n2 usage, configuration or keys, "
    "4 the token is not available.\n";

struct arguments { /* NULL: not given */
    const char *verb, *config, *out, *existing, *tag_profile, *stored_keys, *json;
    struct probe_options probe;
    struct owner_key_options key;
};

static int take_arguments(int argc, char **argv, struct arguments *a)
{
    a->verb = argv[1];
    bool is_probe = strcmp(a->verb, "probe") == 0, is_key = strcmp(a->verb, "key") == 0;
    const struct {
        const char *name, **value;
        bool is_allowed, has_value;
    } options[] = {
        {"--config", &a->config, !is_probe, true},
        {"--out", &a->out, !is_probe, true},
        {"--existing", &a->existing, strcmp(a->verb, "init") == 0, false},
        {"--token", &a->probe.token, is_probe, true},
        {"--pin-file", &a->probe.pin_file, is_probe, true},
        {"--parameters", &a->probe.parameters, is_probe, true},
        {"--tag-profile", &a->tag_profile, is_probe, true},
        {"--stored-keys", &a->stored_keys, is_probe, false},
        {"--json", &a->json, is_probe, false},
        {"--use", &a->key.use, is_key, true},
        {"--owner", &a->key.owner, is_key, true},
        {"--policy", &a->key.policy, is_key, true},
        {"--id", &a->key.id, is_key, true},
        {"--weakest", &a->key.weakest, is_key, true},
        {"--change", &a->key.change, is_key, false},
        {"--unprotect", &a->key.unprotect, is_key, false},
        {"--remove", &a->key.remove, is_key, false},
        {NULL, &a->probe.module, is_probe, false},
    };
    for (int i = 2; i < argc; i++) {
        size_t k = 0;
        while (options[k].name != NULL && strcmp(options[k].name, argv[i]) != 0)
            k++;
        i += options[k].has_value;
        if (!options[k].is_allowed || *options[k].value != NULL || i == argc)
            return ERR_USAGE;
        *options[k].value = argv[i];
    }
    return a->config != NULL || a->probe.module != NULL ? 0 : ERR_USAGE;
}

static int fail(int rc, const struct err *err)
{
    log_error("%s (%s)", err->text, err_name(rc));
    return (int)err_exit(rc);
}

/* Where files go without --out: beside the configuration. */
static const char *beside(const struct tokend_config *c)
{
    static char path[TOKEND_PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", c->path);
    return dirname(path);
}

/* Ends the process: a module was loaded, whose own threads, locks and leaks are not to meet exit handlers. */
static _Noreturn void run_init(const struct tokend_config *c, const struct arguments *a)
{
    struct err err = {0};
    const char *out = a->out != NULL ? a->out : beside(c);
    int rc = init_run(c, out, a->existing != NULL, &err);
    if (rc != 0)
        _exit(fail(rc, &err));
    (void)printf("made the keys of node %s; take %s/identity.pem and %s/public.yaml to the roster\n", c->node, out,
                 out);
    (void)fflush(stdout);
    _exit(EXIT_DONE);
}

static _Noreturn void run_replace(const struct tokend_config *c, enum key key, const struct arguments *a)
{
    struct err err = {0};
    const char *out = a->out != NULL ? a->out : beside(c);
    int rc = init_replace(c, key, out, &err);
    if (rc != 0)
        _exit(fail(rc, &err));
    (void)printf("made another %s key of node %s; take %s%s to the roster\n", a->verb, c->node,
                 key == KEY_MIRROR ? out : c->identity, key == KEY_MIRROR ? "/public.yaml" : "");
    (void)fflush(stdout);
    _exit(EXIT_DONE);
}

static _Noreturn void run_pin(const struct tokend_config *c)
{
    struct err err = {0};
    int rc = pin_change(c, &err);
    if (rc != 0)
        _exit(fail(rc, &err));
    (void)printf("changed the PIN of node %s; it is in %s\n", c->node, c->pin_file);
    (void)fflush(stdout);
    _exit(EXIT_DONE);
}

static _Noreturn void run_key(const struct tokend_config *c, const struct arguments *a)
{
    struct err err = {0};
    int rc = owner_key_run(c, &a->key, &err);
    _exit(rc == 0 ? EXIT_DONE : fail(rc, &err));
}

static void on_alarm(int number)
{
    static const char text[] = "tokend: the module does not answer: is the way to the HSM open?\n";
    (void)number;
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    _exit(EXIT_UNAVAILABLE);
}

static _Noreturn void run_probe(struct arguments *a)
{
    static struct probe found;
    struct err err = {0};
    a->probe.has_stored_keys = a->stored_keys != NULL;
    if (a->tag_profile != NULL && text_u64(a->tag_profile, "--tag-profile", DERIVE_PROFILE_MIN, DERIVE_TAG_PROFILE_MAX,
                                           &a->probe.tag_profile, &err) != 0)
        _exit(fail(ERR_USAGE, &err));
    (void)signal(SIGALRM, on_alarm);
    int rc = probe_run(&a->probe, &found, &err);
    if (rc == 0)
        rc = probe_report(&found, a->json != NULL, &err);
    if (rc == 0 && found.is_tried && !found.fits)
        rc = err_set(&err, ERR_CONFIG, "no profile works%s: this token cannot hold a node's shares",
                     a->tag_profile != NULL ? " with that tag_profile" : "");
    _exit(rc == 0 ? EXIT_DONE : fail(rc, &err));
}

int main(int argc, char **argv)
{
    struct arguments a = {0};
    struct err err = {0};
    static struct tokend_config c;
    if (argc > 1 && strcmp(argv[1], "run") == 0)
        (void)signal(SIGHUP, SIG_IGN); /* whoever reloads everything is not to end a tokend that starts */
    log_setup("tokend", false, LOG_LEVEL_INFO);
    if (file_hold_standard(&err) != 0)
        return fail(err.code, &err);
    (void)umask(077); /* what init makes, and the sockets before their mode is set */
    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return puts("enfilade-tokend " ENFILADE_VERSION) < 0 ? EXIT_INTERNAL : EXIT_DONE;
    if (argc >= 2 && strcmp(argv[argc - 1], "--help") == 0) /* also behind a verb */
        return fputs(usage, stdout) < 0 ? EXIT_INTERNAL : EXIT_DONE;
    if (argc < 2 || take_arguments(argc, argv, &a) != 0) {
        (void)fputs(usage, stderr);
        return EXIT_USAGE;
    }
    if (a.probe.module != NULL)
        run_probe(&a);
    int rc = tokend_config_load(a.config, &c, &err);
    if (rc != 0)
        return fail(rc, &err);
    if (strcmp(a.verb, "run") == 0 && a.out == NULL)
        return master_run(&c);
    if (strcmp(a.verb, "init") == 0)
        run_init(&c, &a);
    if (strcmp(a.verb, "mirror") == 0)
        run_replace(&c, KEY_MIRROR, &a);
    if (strcmp(a.verb, "identity") == 0)
        run_replace(&c, KEY_IDENTITY, &a);
    if (strcmp(a.verb, "key") == 0 && a.out == NULL)
        run_key(&c, &a);
    if (strcmp(a.verb, "pin") == 0 && a.out == NULL)
        run_pin(&c);
    (void)fputs(usage, stderr);
    return EXIT_USAGE;
}
