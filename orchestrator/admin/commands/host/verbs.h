/* verbs: the subcommands of `enfilade node`. Each prints its own result with node_command_finish. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_VERBS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_VERBS_H

#include "orchestrator/admin/commands/files/roster_change.h"
#include "orchestrator/admin/host/host.h"

/* On a node's host. */
MUST_CHECK int found_run(struct host *h, struct err *err);
MUST_CHECK int join_run(struct host *h, struct err *err);
MUST_CHECK int start_run(struct host *h, struct err *err);
MUST_CHECK int start_wait(struct host *h, struct err *err);
MUST_CHECK int start_stop(struct host *h, struct err *err);
MUST_CHECK int attest_run(struct host *h, struct err *err);
MUST_CHECK int post_quantum_run(struct host *h, struct err *err);
/* Prints a warning if h->me has an ML-KEM key that this host cannot use. */
void post_quantum_check_token(const struct host *h);
/* Generates the node's ML-KEM key unless it exists, and puts it into h->me. */
MUST_CHECK int post_quantum_add_key(struct host *h, struct err *err);
MUST_CHECK int consent_run(struct host *h, struct err *err);
MUST_CHECK int rotate_run(struct host *h, struct err *err);
MUST_CHECK int rotate_keys_begin(struct host *h, struct err *err);
MUST_CHECK int rotate_keys_retire(struct host *h, struct err *err);
MUST_CHECK int rotate_keys_destroy(struct host *h, struct err *err);
MUST_CHECK int backup_run(struct host *h, struct err *err);
MUST_CHECK int backup_import(struct host *h, struct err *err);
MUST_CHECK int backup_move(struct host *h, struct err *err);
MUST_CHECK int restore_node(struct host *h, struct err *err);
/* Steps of restore_node that the restore of a whole network shares. `from` is the backup. The first checks that it is
 * intact, and that the host is empty or was restored from it. The last needs h->me and the newest documents in
 * h->given, and writes all files but node.yaml. */
MUST_CHECK int restore_check_backup(const struct host *h, const char *from, struct err *err);
MUST_CHECK int restore_unpack_documents(const char *from, const char *directory, struct err *err);
MUST_CHECK int restore_files(struct host *h, const char *from, bool with_store, struct err *err);
/* The last step of join, rotate and restore. Starts the node if the roster lists h->me, and otherwise writes its
 * entry for the roster's signers. A connected host posts the entry, and starts the node once it is admitted. */
MUST_CHECK int start_or_write_entry(struct host *h, struct err *err);
/* The last step of the commands that leave the node running. If the roster lists h->me, it prints `result` and `next`.
 * Otherwise it posts or writes the entry. */
MUST_CHECK int entry_hand_out(struct host *h, struct node_command_result result, const char *next, struct err *err);

/* Runs a subcommand of `enfilade network` that may create the host. It takes the options that its help lists. Returns
 * the exit code. */
int verbs_run_on_new_host(const char *name, const char *argument, const char *help_text,
                          int (*on_host)(struct host *h, struct err *err), int argc, char **argv);

/* Where the roster is signed. */
MUST_CHECK int admit_run(struct roster_change *a, struct err *err);
MUST_CHECK int admit_remove(struct roster_change *a, struct err *err);

#define BACKUP_CONNECTED "connected" /* an empty file in the backup of a connected host */
#define BACKUP_DATA "data"           /* the directory with the network's data; backups of release 0.3 lack it */
#define BACKUP_SUMS "SHA256SUMS"     /* written last, so a directory without it is not a complete backup */

#endif
