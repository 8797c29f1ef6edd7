/* tpm_check: the names and numbers by which tokend, the node and the commands speak of tokend's TPM check. */
#ifndef ENFILADE_PROTO_TPM_CHECK_H
#define ENFILADE_PROTO_TPM_CHECK_H

#define TPM_CHECK_PROGRAM "enfilade-tpm-list"
#define TPM_CHECK_SOCKET_SUFFIX ".list" /* to the name of tokend's socket; the node hands over its documents there */

/* tokend answers a handover with this text, or else with an enum tpm_list_fault as one digit, and then the reason. */
#define TPM_CHECK_ACCEPTED "ok\n"
#define TPM_CHECK_REASON_MAX 600u

/* In the directory of tokend.yaml, which belongs to root. */
#define TPM_CHECK_OFF_MARKER "tpm-check-off"
#define TPM_CHECK_DOCUMENTS "documents"

/* A directory beside the file `identity` of tokend.yaml, and its files. Whoever changes one locks the directory. */
#define TPM_CHECK_DIRECTORY "tpm-check"
#define TPM_CHECK_LIST "list" /* common/walk/tpm_list.h */
/* One byte, which is an enum tpm_list_request. tokend deletes the file once it has made that list, and otherwise writes
 * its reason after that byte. */
#define TPM_CHECK_REQUEST "request"

/* What root wants the next list to start from. */
enum tpm_list_request {
    TPM_REQUEST_UPDATE = 'u',  /* the last list, as usual */
    TPM_REQUEST_RESET = 'r',   /* the host's documents, but not from before the last list's status and inventory */
    TPM_REQUEST_RESTORE = 'n', /* only the host's documents */
};

/* Why the list was not replaced. These are also exit codes of the program, and values of Health.has_stale_tpm_list. */
enum tpm_list_fault {
    TPM_FAULT_NONE,
    TPM_FAULT_OTHER,
    TPM_FAULT_NEEDS_RESET = 5, /* the list is damaged, or the node's documents contradict it */
    TPM_FAULT_DISK,
};

enum tpm_check_mode {
    TPM_CHECK_UNKNOWN,     /* tokend has not said it yet */
    TPM_CHECK_SHARES_USER, /* tokend enforces, but that protects nothing, because the node could read the PIN */
    TPM_CHECK_OFF,
    TPM_CHECK_ENFORCES,
};
#define TPM_CHECK_LACKS_LIST 4u /* a further bit of TokenPublic.tpm_check: tokend refuses every release */

#endif
