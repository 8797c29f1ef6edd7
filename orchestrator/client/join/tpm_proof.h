/* tpm_proof: the steps that prove that a device's attestation key is in a genuine TPM. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_TPM_PROOF_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_TPM_PROOF_H

#include "common/evidence/device.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/join/enroll_file.h"

#define TPM_PROOF_UNUSABLE "the TPM's certificate cannot be used: "
#define TPM_PROOF_GET_CERTIFICATE                                                                                      \
    "Get one from the TPM's vendor with tpm2_getekcertificate, which needs tpm2-tools 5.6 for AMD, as in Debian 13, "  \
    "and give it to `enroll --ek-cert`"
/* What to do after a new mainboard, and on a clone. A name never gets another TPM. */
#define TPM_PROOF_NEW_MACHINE                                                                                          \
    "Delete device.key and device.pem there, run `enfilade enroll --name NEW`, and have the signers `add` its line. "  \
    "Unless the original machine still runs, they also `remove` the old name"
/* Among a workload's documents: the hash of the attestation key in its row of the inventory, or zeros. */
#define TPM_PROOF_ENROLLED_FILE "enrolled-tpm"

struct tpm_proof_options {
    const char *tcti, *ak, *ek, *ek_cert;
    struct cli_list roots;
    bool software;
    bool is_quiet;        /* without roots: the caller warns, once for all TPMs */
    struct tpm *kept;     /* NULL, or that TPM, which the caller keeps so that it derives its keys only once */
    struct err *unusable; /* as in enrol_choice; NULL: a warning is printed */
};

/* Rows for a command's options, except --tcti. */
/* NOLINTBEGIN(bugprone-macro-parentheses): `member` is a member's name */
#define TPM_PROOF_ROWS(type, member)                                                                                   \
    OPTION_LIST(type, member.roots, "ek-roots", "PATH",                                                                \
                "A file or directory with the certificates of the TPM vendors that you trust. Can be repeated. "       \
                "Without it, nothing proves that the TPM is genuine."),                                                \
        OPTION_TEXT(type, member.ek_cert, "ek-cert", "FILE",                                                           \
                    "The certificate of the endorsement key, if the TPM does not store it."),                          \
        OPTION_TEXT(type, member.ek, "ek", "TYPE",                                                                     \
                    "One of p256, p384, rsa2048, rsa3072 and uncertified. The default is a certified key."),           \
        OPTION_TEXT(type, member.ak, "ak", "KEY",                                                                      \
                    "The attestation key: one of these four types, or a handle (0x81...)."),                           \
        OPTION_FLAG(type, member.software, "software-tpm",                                                             \
                    "Allow a software TPM even if TCTI does not identify it as one.")
/* NOLINTEND(bugprone-macro-parentheses) */

/* Runs on the device, and fills ek, ak and ek_certificates. Returns ERR_EVIDENCE for a software TPM that the user
 * did not declare. */
MUST_CHECK int tpm_proof_request(const struct tpm_proof_options *o, struct enroll_file *request, struct err *err);

/* Runs on the operator's machine. Verifies the EK's certificate, or warns if there are no roots, and fills blob. */
MUST_CHECK int tpm_proof_challenge(const struct tpm_proof_options *o, const struct enroll_file *request,
                                   struct enroll_file *challenge, struct secret **ret_secret, struct err *err);

/* Runs on the device. Its TPM decrypts the secret in the challenge's blob, with the key `ek`. */
MUST_CHECK int tpm_proof_answer(const struct tpm_proof_options *o, const struct enroll_file *challenge,
                                struct secret **ret_secret, struct err *err);

/* Runs all steps with an open TPM, and fills `request` as tpm_proof_request does. */
MUST_CHECK int tpm_proof_all_steps(struct tpm *tpm, const struct tpm_proof_options *o, struct enroll_file *request,
                                   struct err *err);

/* Runs all steps on this machine, and sets ak_hash and ek_hash. Without a TCTI it does nothing, and any other TPM
 * option is ERR_USAGE. */
MUST_CHECK int tpm_proof_local(const struct tpm_proof_options *o, struct device *d, struct err *err);

#endif
