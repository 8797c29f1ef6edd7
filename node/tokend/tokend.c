/* tokend: the command line of enfilade-tokend, the only program that loads a PKCS#11 module. */
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/options.h"
#include "common/crypto/mlkem.h"
#include "node/tokend/consent_command.h"
#include "node/tokend/init.h"
#include "node/tokend/master.h"
#include "node/tokend/mlkem_command.h"
#include "node/tokend/owner_key.h"
#include "node/tokend/pin.h"
#include "node/tokend/probe.h"
#include "node/tokend/rotation.h"
#include "node/tokend/token_query.h"
#include <assert.h>
#include <libgen.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define SYNOPSIS "usage: enfilade-tokend COMMAND [OPTIONS]\n"

static const char usage[] = SYNOPSIS
    "\n"
    "This program holds the PIN of a node's token and uses the token's keys on behalf of the node.\n"
    "\n"
    "  enfilade-tokend run --config FILE\n"
    "      Serve the node until SIGTERM.\n"
    "  enfilade-tokend init --config FILE [--out DIR] [--existing]\n"
    "      Create the PIN, tokens, keys and identity certificate of a new node. With --existing, use a token that\n"
    "      already exists and generate only the keys that it lacks. Safe to run again after an interruption.\n"
    "  enfilade-tokend probe MODULE [OPTIONS]\n"
    "      List the tokens of a PKCS#11 module, or test one token and print a configuration for it.\n"
    "  enfilade-tokend ed25519 --config FILE\n"
    "      Print yes if the token can hold the log and mirror keys, and no if they need another token.\n"
    "  enfilade-tokend list --config FILE [--fingerprints]\n"
    "      Check the node's keys, and print where each is: in the directory of softhsm_conf, elsewhere in SoftHSM,\n"
    "      or in an HSM. With --fingerprints, also print a hash for each owner's key. tokend can keep running.\n"
    "  enfilade-tokend pin --config FILE\n"
    "      Change the PIN. tokend can keep running.\n"
    "  enfilade-tokend mirror --config FILE [--out DIR]\n"
    "      Replace the mirror key. Stop tokend first.\n"
    "  enfilade-tokend identity --config FILE --out DIR\n"
    "      Replace the identity key and its certificate. Stop tokend first.\n"
    "  enfilade-tokend rotate --config FILE --out DIR\n"
    "      Generate the next kem, seal and peer keys beside the current ones. tokend can keep running.\n"
    "  enfilade-tokend destroy --config FILE --out DIR --keep SEAL\n"
    "      Permanently destroy the kem, seal and peer keys that are older than this public seal key. It does not\n"
    "      check what depends on them: use `enfilade node destroy-keys`.\n"
    "  enfilade-tokend mlkem --config FILE [--out DIR] [--existing]\n"
    "      Generate the key for post-quantum sealing unless it exists, and write its public key to mlkem.pub.\n"
    "      With --existing, fail if it does not exist. tokend can keep running.\n"
    "  enfilade-tokend key --config FILE OPTIONS\n"
    "      Generate an owner's key unless it exists, and print its public key as PEM.\n"
    "  enfilade-tokend consent --config FILE [OPTIONS]\n"
    "      Allow the token to pass shares to the successor of a node. Without options, list what is allowed.\n"
    "  enfilade-tokend --version | --help\n";

static const char options_help[] =
    "\n"
    "Options of key:\n"
    "  --use USE           What the key is for: sign or decrypt.\n"
    "  --type TYPE         p256 (the default), p384, ed25519, rsa2048, rsa3072 or rsa4096. Only p256 can decrypt.\n"
    "  --import            Read an existing private key from stdin, in place of generating one.\n"
    "  --owner KEY         The envelope's owner, as listed in the policy.\n"
    "  --policy NAME       The name of the envelope's policy.\n"
    "  --id HEX            The envelope's id, as 32 hex digits.\n"
    "  --weakest TEMPLATE  Allow the key to be used only under this template and those that follow it in the\n"
    "                      policy. An existing key gains this protection and remains the same key.\n"
    "  --change            With --weakest: replace the key's template, even with a weaker one.\n"
    "  --unprotect         Remove the protection that --weakest added.\n"
    "  --remove            Destroy the key permanently. Stop tokend first.\n"
    "\n"
    "Options of consent:\n"
    "  --show              Print this node's NAME=KEY_HASH, which the other operators need.\n"
    "  --replace NAME      Consent to the replacement of this node. An earlier consent for it ends.\n"
    "  --successor PARTY   The NAME=KEY_HASH of the node that gets the shares.\n"
    "  --helper PARTY      Another member with which this node may rebuild a lost share (repeatable).\n"
    "  --in-memory POLICY  A policy whose shares may enter tokend's memory for that, or '*' (repeatable).\n"
    "  --days N            The consent expires after N days; default 14.\n"
    "  --withdraw NAME     Withdraw the consent to the replacement of this node.\n"
    "  --json              Print the result as JSON.\n"
    "\n"
    "Options of probe:\n"
    "  --pin-file FILE     Log in with the PIN in FILE and test the token.\n"
    "  --token NAME        Select a token by label or pkcs11: URI if the module has several.\n"
    "  --parameters TEXT   Pass TEXT to the module's C_Initialize.\n"
    "  --tag-profile N     Require the tag profile that the network's root document specifies.\n"
    "  --ecdh-kdf NUMBER   Use the vendor's number for the X9.63 KDF with SHA-256, if probe does not find it.\n"
    "  --stored-keys       Test with stored keys, which are removed afterwards, instead of session keys.\n"
    "  --report            Print only models, versions, rates and verdicts, which are safe to pass on.\n"
    "  --json              Print the result as JSON.\n"
    "\n"
    "FILE is normally tokend.yaml; see enfilade-tokend.yaml(5). Output files go into its directory by default.\n"
    "Exit codes: 0 success, 1 internal error, 2 wrong usage, configuration or keys, 4 the token is not available.\n";

struct arguments { /* NULL or false: not given */
    const char *verb, *config, *out, *tag_profile, *kdf, *keep;
    bool existing, json, fingerprints;
    struct probe_options probe;
    struct owner_key_options key;
    struct consent_options consent;
};

static int take_options(int argc, char **argv, const struct cli_option *table, size_t count, struct arguments *a,
                        struct err *err)
{
    struct options parser = {.argc = argc, .argv = argv, .table = table, .count = count, .refuses_repeats = true};
    struct cli_list operands = {0};
    TRY(options_parse(&parser, &operands, err));

    if (str_equal(a->verb, "probe")) {
        a->probe.module = operands.at[0];
        if (operands.count != 1)
            return err_set(err, ERR_USAGE, "probe takes the path of one PKCS#11 module");
        return 0;
    }

    if (operands.count > 0)
        return err_set(err, ERR_USAGE, "unexpected argument '%s'", operands.at[0]);
    if (a->config == NULL)
        return err_set(err, ERR_USAGE, "%s needs --config FILE", a->verb);
    return 0;
}

/* argv[0] is the verb. */
static int take_arguments(int argc, char **argv, struct arguments *a, struct err *err)
{
    const struct cli_option config = {"config", .value = &a->config}, out = {"out", .value = &a->out};
    const struct cli_option plain[] = {config}, replace[] = {config, out};
    const struct cli_option init[] = {config, out, {"existing", .flag = &a->existing}};
    const struct cli_option list[] = {config, {"fingerprints", .flag = &a->fingerprints}};
    const struct cli_option destroy[] = {config, out, {"keep", .value = &a->keep}};

    const struct cli_option key[] = {
        config,
        {"use", .value = &a->key.use},
        {"type", .value = &a->key.type},
        {"owner", .value = &a->key.owner},
        {"policy", .value = &a->key.policy},
        {"id", .value = &a->key.id},
        {"weakest", .value = &a->key.weakest},
        {"import", .flag = &a->key.import},
        {"change", .flag = &a->key.change},
        {"unprotect", .flag = &a->key.unprotect},
        {"remove", .flag = &a->key.remove},
    };

    const struct cli_option consent[] = {
        config,
        {"show", .flag = &a->consent.show},
        {"replace", .value = &a->consent.replace},
        {"successor", .value = &a->consent.successor},
        {"helper", .list = &a->consent.helpers},
        {"in-memory", .list = &a->consent.in_memory},
        {"days", .value = &a->consent.days},
        {"withdraw", .value = &a->consent.withdraw},
        {"json", .flag = &a->consent.json},
    };

    const struct cli_option probe[] = {
        {"token", .value = &a->probe.token},
        {"pin-file", .value = &a->probe.pin_file},
        {"parameters", .value = &a->probe.parameters},
        {"tag-profile", .value = &a->tag_profile},
        {"ecdh-kdf", .value = &a->kdf},
        {"stored-keys", .flag = &a->probe.has_stored_keys},
        {"report", .flag = &a->probe.is_report},
        {"json", .flag = &a->json},
    };

    const struct {
        const char *name;
        const struct cli_option *table;
        size_t count;
    } verbs[] = {
        {"rotate", replace, COUNT_OF(replace)},   {"destroy", destroy, COUNT_OF(destroy)},
        {"run", plain, COUNT_OF(plain)},          {"pin", plain, COUNT_OF(plain)},
        {"init", init, COUNT_OF(init)},           {"mirror", replace, COUNT_OF(replace)},
        {"identity", replace, COUNT_OF(replace)}, {"key", key, COUNT_OF(key)},
        {"probe", probe, COUNT_OF(probe)},        {"mlkem", init, COUNT_OF(init)},
        {"consent", consent, COUNT_OF(consent)},  {"list", list, COUNT_OF(list)},
        {"ed25519", plain, COUNT_OF(plain)},
    };

    a->verb = argv[0];
    for (size_t i = 0; i < COUNT_OF(verbs); i++)
        if (str_equal(verbs[i].name, a->verb))
            return take_options(argc - 1, argv + 1, verbs[i].table, verbs[i].count, a, err);
    return err_set(err, ERR_USAGE, "unknown command '%s'", a->verb);
}

static int fail(int rc, const struct err *err)
{
    log_error("%s (%s)", err->text, err_name(rc));
    return (int)err_exit(rc);
}

/* Ends a command that has loaded a module. It skips the exit handlers, which can crash while the module's threads or
 * locks exist. */
static _Noreturn void finish(int rc, const struct err *err)
{
    if (rc != 0)
        _exit(fail(rc, err));
    _exit(EXIT_DONE);
}

/* Without --out, files go into the directory of the configuration. */
static const char *out_directory(const struct tokend_config *c, const struct arguments *a)
{
    static char path[TOKEND_PATH_MAX];
    if (a->out != NULL)
        return a->out;

    (void)snprintf(path, sizeof(path), "%s", c->path);
    return dirname(path);
}

static int run_init(const struct tokend_config *c, const struct arguments *a, struct err *err)
{
    const char *out = out_directory(c, a);
    TRY(init_run(c, out, a->existing, err));

    (void)printf("made the keys of node %s; add the node to the roster with %s/identity.pem and %s/public.yaml\n",
                 c->node, out, out);
    (void)fflush(stdout);
    return 0;
}

static int run_replace(const struct tokend_config *c, enum key key, const struct arguments *a, struct err *err)
{
    const char *out = out_directory(c, a);
    TRY(init_replace(c, key, out, err));

    (void)printf("made another %s key of node %s; update the roster with %s%s\n", a->verb, c->node,
                 key == KEY_MIRROR ? out : c->identity, key == KEY_MIRROR ? "/public.yaml" : "");
    (void)fflush(stdout);
    return 0;
}

static int run_pin(const struct tokend_config *c, struct err *err)
{
    TRY(pin_change(c, err));

    (void)printf("changed the PIN of node %s; it is in %s\n", c->node, c->pin_file);
    (void)fflush(stdout);
    return 0;
}

static void on_alarm(int number)
{
    static const char text[] = "tokend: the module does not respond; check the connection to the HSM\n";
    (void)number;
    (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
    _exit(EXIT_UNAVAILABLE);
}

static int run_list(const struct tokend_config *c, const struct arguments *a, struct err *err)
{
    (void)signal(SIGALRM, on_alarm);
    return token_query_list(c, a->fingerprints, err);
}

/* Runs any command but `run` and `probe`. */
static int run_command(const struct tokend_config *c, const struct arguments *a, struct err *err)
{
    if (str_equal(a->verb, "init"))
        return run_init(c, a, err);
    if (str_equal(a->verb, "rotate"))
        return rotation_begin(c, a->out, err);
    if (str_equal(a->verb, "destroy"))
        return rotation_destroy(c, a->keep, a->out, err);
    if (str_equal(a->verb, "mirror"))
        return run_replace(c, KEY_MIRROR, a, err);
    if (str_equal(a->verb, "identity"))
        return run_replace(c, KEY_IDENTITY, a, err);
    if (str_equal(a->verb, "mlkem"))
        return mlkem_command_run(c, out_directory(c, a), a->existing, err);
    if (str_equal(a->verb, "key"))
        return owner_key_run(c, &a->key, err);
    if (str_equal(a->verb, "consent"))
        return consent_command_run(c, &a->consent, err);
    if (str_equal(a->verb, "list"))
        return run_list(c, a, err);
    if (str_equal(a->verb, "ed25519"))
        return token_query_ed25519(c, err);

    assert(str_equal(a->verb, "pin"));
    return run_pin(c, err);
}

static _Noreturn void run_probe(struct arguments *a)
{
    static struct probe found;
    struct err err = {0};
    if (a->tag_profile != NULL && text_u64(a->tag_profile, "--tag-profile", DERIVE_PROFILE_MIN, DERIVE_TAG_PROFILE_MAX,
                                           &a->probe.tag_profile, &err) != 0)
        finish(ERR_USAGE, &err);
    if (tokend_config_number(a->kdf, "--ecdh-kdf", &a->probe.kdf, &err) != 0)
        finish(ERR_USAGE, &err);

    (void)signal(SIGALRM, on_alarm);
    int rc = probe_run(&a->probe, &found, &err);
    if (rc == 0)
        rc = probe_report(&found, &a->probe, a->json, &err);
    else if (found.failure.code != 0) /* the model and the results so far */
        (void)!probe_report(&found, &a->probe, a->json, NULL);
    if (rc == 0 && found.is_tried && !found.fits)
        rc = err_set(&err, ERR_CONFIG, "no profile works%s: this token cannot hold a node's shares",
                     a->tag_profile != NULL ? " with that tag_profile" : "");
    finish(rc, &err);
}

int main(int argc, char **argv)
{
    struct err err = {0};

    if (argc > 1 && str_equal(argv[1], "run"))
        (void)signal(SIGHUP, SIG_IGN); /* a reload of all services must not end a tokend that is starting */
    log_setup("tokend", false, LOG_LEVEL_INFO);
    if (!mlkem_use_locked_memory())
        log_warn("a preloaded library has used OpenSSL, so ML-KEM cannot use locked memory");
    if (file_hold_standard(&err) != 0)
        return fail(err.code, &err);
    (void)umask(077); /* for the files of init, and for the sockets until their mode is set */

    if (argc == 2 && str_equal(argv[1], "--version"))
        return puts("enfilade-tokend " ENFILADE_VERSION) < 0 ? EXIT_INTERNAL : EXIT_DONE;
    if (argc >= 2 && str_equal(argv[argc - 1], "--help")) /* also behind a verb */
        return printf("%s%s", usage, options_help) < 0 ? EXIT_INTERNAL : EXIT_DONE;
    if (argc < 2) {
        (void)fprintf(stderr, "%s%s", usage, options_help);
        return EXIT_USAGE;
    }

    struct arguments a = {0};
    if (take_arguments(argc - 1, argv + 1, &a, &err) != 0) {
        log_error("%s", err.text);
        (void)fputs(SYNOPSIS "Run enfilade-tokend --help for the commands and their options.\n", stderr);
        return EXIT_USAGE;
    }

    if (a.probe.module != NULL)
        run_probe(&a);

    static struct tokend_config c;
    int rc = tokend_config_load(a.config, &c, &err);
    if (rc != 0)
        return fail(rc, &err);
    if (str_equal(a.verb, "run"))
        return master_run(&c);

    struct err failure = {0};
    finish(run_command(&c, &a, &failure), &failure);
}
