/* admin: the verbs of the administration tools, and the helpers that they share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ADMIN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ADMIN_H

#include "orchestrator/cli/cli.h"

/* Each of these is a cli_verb. */
int verb_approve(int argc, char **argv);
int verb_seal(int argc, char **argv);
int verb_reseal(int argc, char **argv);
int verb_chain(int argc, char **argv);
int verb_document(int argc, char **argv);
int verb_device(int argc, char **argv);
int verb_network(int argc, char **argv);
int verb_node(int argc, char **argv);
int verb_renew(int argc, char **argv);
int verb_audit(int argc, char **argv);
int verb_evidence(int argc, char **argv);
int verb_policy(int argc, char **argv);
int verb_collateral(int argc, char **argv);
int network_init(int argc, char **argv); /* subverbs that have files of their own */
int network_status(int argc, char **argv);

/* A program of this project: beside this one or in ../sbin, else its bare name for PATH. */
#define CLI_PROGRAM_MAX 4200
const char *cli_program(const char *name, char path[CLI_PROGRAM_MAX]);
/* Runs it to its end; what it prints on stdout is dropped. 0 only when it exits with 0; else ERR_INTERNAL with its exit
 * code in text. */
MUST_CHECK int cli_run_program(char *const argv[], struct err *err);
/* With all that is in it, which was made by us a moment ago; what cannot be removed stays. */
void cli_remove_folder(const char *path);
/* Reads a whole note. ERR_CONFIG: whoever named the file meant another one. */
MUST_CHECK int cli_read_note(const char *path, struct buf *ret, struct err *err);
/* A document as its author typed it, or a note; what an editor added is left out, and told on stderr.
 * common/documents/user_text.h has the errors; buf_done(ret_file) is the caller's, also after one. */
MUST_CHECK int cli_read_typed(const char *path, struct buf *ret_file, struct document **ret, struct err *err);

#endif
