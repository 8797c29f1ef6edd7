/* data_import: gives the running node of this host the secrets, older documents and collateral from backups. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_IMPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_HOST_DATA_IMPORT_H

#include "orchestrator/admin/host/host.h"

struct data_imported {
    size_t envelope_count;      /* that the node has now; counted once for each backup that has them */
    size_t returned_count;      /* versions whose envelope or large value the node lacked; each is named on stderr */
    size_t skipped_count;       /* files that are damaged or that are refused; each is named on stderr */
    size_t refused_aside_count; /* files of what is set aside that the node does not understand; that is an error */
};

/* `from` is a backup (loader/backup_directory.h), or a directory of backups. The node verifies every file as if
 * another node had sent it, so repeating an import or importing an old backup undoes nothing. What was set aside stays
 * so. A root, roster or policy that is newer than the node's is skipped, and so is whatever comes from a restore that
 * this network has not been through. h->loaded has the host's documents. It is an error if the node does not answer or
 * has no room. */
MUST_CHECK int data_import(const struct host *h, const char *from, struct data_imported *ret, struct err *err);

#endif
