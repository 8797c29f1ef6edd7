/* main: the command line of enfilade: a table of verbs. */
#include "common/base/file.h"
#include "orchestrator/cli/cli.h"
#include <string.h>

static const struct {
    const char *name;
    cli_verb run;
    const char *summary;
} verbs[] = {
    {"open", verb_open, "walk an operation's chain, write its secret to stdout"},
    {"run", verb_run, "run a command with the secret on descriptor 3"},
    {"sign", verb_sign, "sign with a key that stays in the last stage's HSM"},
    {"decrypt", verb_decrypt, "decrypt with a key that stays in the last stage's HSM"},
    {"approve", verb_approve, "list what waits for an approval; approve or refuse it"},
    {"list", verb_list, "what this workload may open, and what is missing for the rest"},
    {"agent", verb_agent, "serve secrets to local programs and to systemd"},
    {"seal", verb_seal, "seal a secret to the nodes of its stages: makes an envelope"},
    {"reseal", verb_reseal, "open envelopes and seal them anew for today's roster"},
    {"chain", verb_chain, "show | check | generate: attestation chain definitions"},
    {"document", verb_document, "show | sign | key | vkey | verify | status | renew: signed documents"},
    {"device", verb_device, "enroll | renew | describe | vouch | evidence: enrol a device, confirm its keys"},
    {"network", verb_network, "init | status | publish: a network of nodes"},
    {"node", verb_node, "join | admit | start | remove | rotate | backup | move | restore: the life of a node"},
    {"evidence", verb_evidence, "show | verify: what a piece of evidence says, and whether it holds"},
    {"policy", verb_policy, "new | lint | test | diff | reference: write a policy, and know what it allows"},
    {"collateral", verb_collateral, "import | list: what vendors sign about their hardware"},
    {"renew", verb_renew, "renew what ends by the calendar, with the keys that are here"},
    {"audit", verb_audit,
     "status | verify | show | tail | explain | receipt | policy | evidence | report | export: the ledgers"},
};

static void print_help(FILE *out)
{
    fputs("enfilade VERB ...: secrets released by a chain of attesting HSM nodes\n\n", out);
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
        fprintf(out, "  %-10s %s\n", verbs[i].name, verbs[i].summary);
    fputs("\n`enfilade VERB --help` tells more. --version prints the version.\n"
          "Exit codes: 0 done, 1 internal, 2 usage or configuration, 3 denied, 4 unavailable, 5 integrity.\n",
          out);
}

static int run(int argc, char **argv)
{
    struct err err = {0};
    if (file_hold_standard(&err) != 0)
        return cli_fail(&err, false);
    if (argc < 2) {
        print_help(stderr);
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "help") == 0) {
        print_help(stdout);
        return EXIT_DONE;
    }
    if (strcmp(argv[1], "--version") == 0) {
        puts("enfilade " ENFILADE_VERSION);
        return EXIT_DONE;
    }
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (strcmp(verbs[i].name, argv[1]) == 0)
            return verbs[i].run(argc - 2, argv + 2);
    }
    return cli_usage("unknown verb '%s'", argv[1]);
}

int main(int argc, char **argv)
{
    int exit_code = run(argc, argv);
    if (fflush(stdout) == 0 && ferror(stdout) == 0)
        return exit_code;
    fputs("enfilade: the output could not be written\n", stderr);
    return exit_code != EXIT_DONE ? exit_code : EXIT_INTERNAL;
}
