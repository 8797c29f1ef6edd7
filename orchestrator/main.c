/* main: the command line of enfilade: a table of the verbs of cli/ and admin/. */
#include "common/base/file.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/cli/cli.h"
#include <stdlib.h>
#include <string.h>

static const struct {
    const char *name;
    cli_verb run;
    const char *summary; /* deploy/man/commands reads "a | b: ..." as a list of subverbs */
    const char *group;   /* the heading of the group that begins with this verb */
} verbs[] = {
    {"open", verb_open, "Open a secret and write it to stdout", "For workloads"},
    {"run", verb_run, "Run a command with secrets in files, in variables or on a descriptor", NULL},
    {"sign", verb_sign, "Sign with a key that stays in an HSM", NULL},
    {"decrypt", verb_decrypt, "Decrypt with a key that stays in an HSM", NULL},
    {"list", verb_list, "Show which secrets this workload can open, and what the others lack", NULL},
    {"enroll", verb_enroll, "Enrol this machine with an invitation, and write its client.yaml", NULL},
    {"agent", verb_agent, "Serve secrets to systemd units and local programs", NULL},

    {"connect", verb_connect, "Set up this machine to work with a network, given an invitation",
     "For everybody who has a key"},
    {"invite", verb_invite, "Print the network's invitation", NULL},

    {"secret", verb_secret, "put | get | list | history | rm | withdraw: keep secrets by name",
     "For owners of secrets and authors of policies"},
    {"seal", verb_seal, "Seal a secret into an envelope", NULL},
    {"reseal", verb_reseal, "Open envelopes and seal them again for the current roster", NULL},
    {"recover", verb_recover,
     "key | export | request | show | contribute | open: open secrets with recovery keys, without any node", NULL},
    {"policy", verb_policy, "new | lint | test | diff | reference | object: write and check policies", NULL},
    {"chain", verb_chain, "show | check | generate: work with the lists of nodes that a workload visits", NULL},
    {"evidence", verb_evidence, "show | verify: inspect attestation evidence", NULL},
    {"build", verb_build, "sign | list: admit new builds without a new policy", NULL},

    {"approve", verb_approve, "List pending requests, and approve or refuse them", "For approvers"},

    {"network", verb_network,
     "found | restore | init | status | publish: create a network, check it and publish documents", "For operators"},
    {"plan", verb_plan, "Compare a network file with the network, and propose the difference as a change", NULL},
    {"change", verb_change, "list | show | sign | send | cancel | apply: review and sign changes", NULL},
    {"signer", verb_signer, "Run the service that signs the status and applies changes", NULL},
    {"node", verb_node,
     "join | attest | admit | start | stop | wait | remove | rotate | backup | import | move | restore | consent | "
     "retire-keys | destroy-keys | post-quantum: manage nodes",
     NULL},
    {"repair", verb_repair, "Give the shares of lost, leaving or rotated nodes to their successors", NULL},
    {"attestation", verb_attestation, "verify | list: check that keys were generated in an HSM", NULL},
    {"device", verb_device, "enroll | certify | renew | describe | vouch | evidence | list | compact: manage devices",
     NULL},
    {"document", verb_document, "show | sign | key | vkey | verify | status | renew: manage signed documents", NULL},
    {"renew", verb_renew, "Renew expiring documents with the local keys", NULL},
    {"collateral", verb_collateral,
     "import | list | missing: manage the vendor data that nodes need to verify evidence", NULL},
    {"issuer", verb_issuer, "publish: sign the keys of an issuer of tokens, and send them to the nodes", NULL},

    {"dev", verb_dev, "start | stop: run a network for development on this machine", "For developers"},

    {"audit", verb_audit,
     "status | verify | show | tail | explain | receipt | policy | evidence | report | lookup | export: read the logs",
     "For auditors"},
};

static void print_help(FILE *out)
{
    fputs("enfilade VERB ...: open and manage secrets that a network of HSMs releases only to attested workloads\n",
          out);
    for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++) {
        if (verbs[i].group != NULL)
            fprintf(out, "\n%s:\n", verbs[i].group);
        fprintf(out, "  %-11s %s\n", verbs[i].name, verbs[i].summary);
    }
    fputs("\nRun `enfilade VERB --help` for details. --version prints the version.\n"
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
    const char *swap = getenv("ENFILADE_ALLOW_SWAP"); /* for all verbs, and for scripts that call them */
    if (swap != NULL && strcmp(swap, "1") == 0)
        secret_allow_swap();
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
