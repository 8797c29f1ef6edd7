/* host_tpm_check: reads and changes the files of tokend's TPM check (proto/tpm_check.h), without asking a process. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TPM_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_HOST_HOST_TPM_CHECK_H

#include "common/walk/tpm_list.h"
#include "orchestrator/admin/host/host.h"
#include "proto/tpm_check.h"

#define HOST_TPM_LIST_WAIT_MS 20000u /* for tokend to make a list */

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
bool host_tpm_check_shares_user(const struct host *h);     /* Then the check protects nothing. */
const char *host_tpm_check_describe(const struct host *h); /* says both, after the node's name */
MUST_CHECK int host_tpm_check_switch(const struct host_tpm_check *c, bool enforces, struct err *err);
/* Runs the list's program once, if this host needs it confined. Returns ERR_CONFIG with the way on if that fails. */
MUST_CHECK int host_tpm_check_test(const struct host *h, struct err *err);
/* Deletes the marker and all files of the check, so that a later node on this host enforces from a new list. */
MUST_CHECK int host_tpm_check_delete(const struct host *h, struct err *err);

/* Asks for a new list at the next handover, and has a running node begin one. The old list serves until then. */
MUST_CHECK int host_tpm_list_request(const struct host_tpm_check *c, enum tpm_list_request kind, struct err *err);
/* The same, but waits for that list. If none appears, it takes the request back, and fails with the cause. */
MUST_CHECK int host_tpm_list_replace(const struct host_tpm_check *c, enum tpm_list_request kind, struct err *err);

/* Call host_tpm_list_done also after an error. ERR_NOT_FOUND, ERR_INTEGRITY. */
MUST_CHECK int host_tpm_list_read(const struct host_tpm_check *c, struct host_tpm_list *ret, struct err *err);
void host_tpm_list_done(struct host_tpm_list *l);

#endif
