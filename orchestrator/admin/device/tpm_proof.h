/* tpm_proof: the steps by which a TPM is admitted, as the options of a command ask for them. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_TPM_PROOF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DEVICE_TPM_PROOF_H

#include "common/evidence/device.h"
#include "orchestrator/admin/device/enroll_file.h"
#include "orchestrator/cli/cli.h"

struct tpm_proof_options {
    const char *tcti, *ak, *ek, *ek_cert;
    struct cli_list roots;
    bool software;
};
/* Rows of a table of struct cli_option, and their help. */
#define TPM_PROOF_OPTIONS(o)                                                                                           \
    {"tcti", .value = &(o).tcti}, {"ak", .value = &(o).ak}, {"ek", .value = &(o).ek},                                  \
        {"ek-cert", .value = &(o).ek_cert}, {"ek-roots", .list = &(o).roots}, {"software-tpm", .flag = &(o).software},
#define TPM_PROOF_HELP                                                                                                 \
    "  --ek-roots PATH    certificates of the TPM vendors that you trust: a file or a folder\n"                        \
    "                     (several times). Without it nothing shows that the TPM is genuine\n"                         \
    "  --ek-cert FILE     the endorsement key's certificate, where the TPM does not hold it\n"                         \
    "  --ek TYPE          p256, p384, rsa2048, rsa3072 or uncertified (default: a certified "                          \
    "one)\n"                                                                                                           \
    "  --ak KEY           the attestation key: one of these four types, or a handle (0x81...)\n"                       \
    "  --software-tpm     enrol a software TPM that TCTI does not name as one\n"

/* On the device: fills ek, ak and ek_certificates. ERR_EVIDENCE: a software TPM that nobody named,
 * or roots are given and do not vouch for it. */
MUST_CHECK int tpm_proof_request(const struct tpm_proof_options *o, struct enroll_file *request, struct err *err);
/* At the operator's: by the roots, with a line on stderr; without roots, with a warning. */
MUST_CHECK int tpm_proof_check_vendor(const struct tpm_proof_options *o, const struct enroll_file *request,
                                      struct err *err);
/* At the operator's: tpm_proof_check_vendor; fills blob, and ek where the device must be told. */
MUST_CHECK int tpm_proof_challenge(const struct tpm_proof_options *o, const struct enroll_file *request,
                                   struct enroll_file *challenge, struct secret **ret_secret, struct err *err);
MUST_CHECK int tpm_proof_answer(const struct tpm_proof_options *o, const struct enroll_file *challenge,
                                struct secret **ret_secret, struct err *err);
/* All steps on this machine: sets ak_hash and ek_hash. Without a TCTI it does nothing, and other
 * options are ERR_USAGE. */
MUST_CHECK int tpm_proof_local(const struct tpm_proof_options *o, struct device *d, struct err *err);

#endif
