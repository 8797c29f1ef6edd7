/* host_tpm_check: reads and changes the files of tokend's TPM check (proto/tpm_check.h), without asking a process. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TPM_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TPM_CHECK_H

#include "common/walk/tpm_list.h"
#include "orchestrator/admin/host/host.h"
#include "proto/tpm_check.h"

struct host_tpm_check {
    const struct host *host;
    struct path directory, socket;
};

struct host_tpm_list {
    struct buf file;
    struct tpm_list list;  /* views of the file */
    struct document *root; /* parsed, but not verified */
    bool has_damaged_documents;
};

/* The host needs its tokend.yaml. Errors: those of host_config_read_token. */
MUST_CHECK int host_tpm_check_locate(const struct host *h, struct host_tpm_check *ret, struct err *err);

bool host_tpm_check_enforces(const struct host *h);
/* Returns ERR_CONFIG with the reason if this host cannot enforce the check. It runs the list's program once. */
MUST_CHECK int host_tpm_check_test(const struct host_tpm_check *c, struct err *err);
MUST_CHECK int host_tpm_check_switch(const struct host_tpm_check *c, bool enforces, struct err *err);

/* Removes the list, and has a running node hand over its documents. The next list then starts from the host's
 * documents. With keeps_floors, the old list's status and inventory still bind it. */
MUST_CHECK int host_tpm_check_restart_list(const struct host_tpm_check *c, bool keeps_floors, struct err *err);
/* The same without floors. ERR_CONFIG if the host enforces the check and could not make a new list. */
MUST_CHECK int host_tpm_check_reset(const struct host_tpm_check *c, struct err *err);
/* Deletes the marker and all files of the check. */
MUST_CHECK int host_tpm_check_delete(const struct host_tpm_check *c, struct err *err);
/* For a join or restore onto an empty host: deletes what an earlier node has left, enforces the check if the host can,
 * and tells the operator. It does nothing on a configuration server. */
MUST_CHECK int host_tpm_check_begin(const struct host *h, struct err *err);

/* Call host_tpm_list_done also after an error. ERR_NOT_FOUND, ERR_INTEGRITY. */
MUST_CHECK int host_tpm_list_read(const struct host_tpm_check *c, struct host_tpm_list *ret, struct err *err);
void host_tpm_list_done(struct host_tpm_list *l);

bool host_tpm_check_has_used(const struct host_tpm_check *c, struct bytes policy);
void host_tpm_check_disagreements(const struct host_tpm_check *c, uint64_t *ret_count, uint64_t *ret_last_ms);

#endif
