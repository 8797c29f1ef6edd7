/* verbs: the subcommands of `enfilade recover`. Each is a cli_verb. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_VERBS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_VERBS_H

/* The files in the directory of a request. */
#define RECOVER_REQUEST_FILE "request.txt"
#define RECOVER_REQUEST_KEY "request.key"

#define RECOVER_KEY_HELP                                                                                               \
    "  --key KEY          A PEM file, or a key in a token, as in "                                                     \
    "pkcs11:token=LABEL;object=LABEL?module-path=LIBRARY.\n"                                                           \
    "  --mlkem-key FILE   The file with the post-quantum half of a key that is in a token.\n"

int recover_key(int argc, char **argv);
int recover_export(int argc, char **argv);
int recover_request(int argc, char **argv);
int recover_show(int argc, char **argv);
int recover_contribute(int argc, char **argv);
int recover_open(int argc, char **argv);

#endif
