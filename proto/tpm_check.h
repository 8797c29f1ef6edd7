/* tpm_check: the names and numbers by which tokend, the node and the commands speak of tokend's TPM check. */
#ifndef ENFILADE_PROTO_TPM_CHECK_H
#define ENFILADE_PROTO_TPM_CHECK_H

#include <stdint.h>

#define TPM_CHECK_PROGRAM "enfilade-tpm-list"
#define TPM_CHECK_SOCKET_SUFFIX ".list" /* to the name of tokend's socket; the node hands over its documents there */
#define TPM_CHECK_ACCEPTED "ok\n"       /* tokend's answer on that socket */

/* In the directory of tokend.yaml, which belongs to root. */
#define TPM_CHECK_MARKER "enforce-tpm-check"
#define TPM_CHECK_DOCUMENTS "documents"

/* A directory beside the file `identity` of tokend.yaml, and its files. Whoever replaces the list locks it. */
#define TPM_CHECK_DIRECTORY "tpm-check"
#define TPM_CHECK_LIST "list"     /* common/walk/tpm_list.h */
#define TPM_CHECK_FLOORS "floors" /* an earlier list, whose status and inventory bind the next one */
#define TPM_CHECK_USED "used-"    /* and a policy's name: an empty file, once a request for that policy has passed */
#define TPM_CHECK_DISAGREEMENTS "disagreements" /* their number and the time of the last, as two big-endian u64 */

#define TPM_CHECK_ASKED 3u /* as TokenPublicGet.only_workers: release 0.10 reports the check only for this value */
#define TPM_CHECK_DISAGREEMENT_MS (UINT64_C(24) * 3600 * 1000) /* for how long one is reported */

/* The two times may come from different clocks. A date far in the future must not keep a warning alive until then. */
static inline bool tpm_check_is_recent(uint64_t disagreed_ms, uint64_t now_ms)
{
    return (now_ms > disagreed_ms ? now_ms - disagreed_ms : disagreed_ms - now_ms) < TPM_CHECK_DISAGREEMENT_MS;
}

/* The values of TokenQuote.attempt. */
enum tpm_check_attempt {
    TPM_ATTEMPT_NONE,  /* The node has found no tokend that accepts its documents. */
    TPM_ATTEMPT_FIRST, /* After a refusal, the node hands over its documents and asks again. */
    TPM_ATTEMPT_LAST,
    TPM_ATTEMPT_UNLISTED, /* The workload can never pass another stage, or tokend is still making its list. */
};

enum tpm_check_mode {
    TPM_CHECK_UNKNOWN,     /* tokend has not said it yet */
    TPM_CHECK_UNAVAILABLE, /* tokend lacks the program or a directory, or shares its user with the node */
    TPM_CHECK_COUNTS,
    TPM_CHECK_ENFORCES,
};

#endif
