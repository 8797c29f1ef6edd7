/* admin: declares the administration commands and the helpers that they share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_BASE_ADMIN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_BASE_ADMIN_H

#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/own_program.h"

/* Each of these is a cli_verb. */
int verb_connect(int argc, char **argv);
int verb_invite(int argc, char **argv);
int verb_approve(int argc, char **argv);
int verb_attestation(int argc, char **argv);
int verb_secret(int argc, char **argv);
int verb_seal(int argc, char **argv);
int verb_repair(int argc, char **argv);
int verb_reseal(int argc, char **argv);
int verb_recover(int argc, char **argv);
int verb_chain(int argc, char **argv);
int verb_document(int argc, char **argv);
int verb_dev(int argc, char **argv);
int verb_device(int argc, char **argv);
int verb_enroll(int argc, char **argv);
int verb_network(int argc, char **argv);
int verb_node(int argc, char **argv);
int verb_plan(int argc, char **argv);
int verb_change(int argc, char **argv);
int verb_signer(int argc, char **argv);
int verb_renew(int argc, char **argv);
int verb_audit(int argc, char **argv);
int verb_evidence(int argc, char **argv);
int verb_policy(int argc, char **argv);
int verb_issuer(int argc, char **argv);
int verb_collateral(int argc, char **argv);
int verb_build(int argc, char **argv);
int network_init(int argc, char **argv); /* subcommands of `network` */
int network_status(int argc, char **argv);
int network_found(int argc, char **argv);
int network_restore(int argc, char **argv);
int device_certify(int argc, char **argv); /* a subcommand of `device` */

/* Runs a program, discards its stdout and waits for it. ERR_INTERNAL, with the exit code in the message, unless it
 * exits with 0. */
MUST_CHECK int cli_run_program(char *const argv[], struct err *err);
/* Recursively removes a directory that this command created. Errors are ignored. */
void cli_remove_folder(const char *path);
/* Reads a signed note that the user named. ERR_CONFIG: it is another kind of file. */
MUST_CHECK int cli_read_note(const char *path, struct buf *ret, struct err *err);
/* Reads a draft or a signed note. Anything that an editor added is dropped and reported on stderr.
 * common/documents/user_text.h lists the errors. The caller calls buf_done(ret_file), also after an error. */
MUST_CHECK int cli_read_typed(const char *path, struct buf *ret_file, struct document **ret, struct err *err);

#endif
