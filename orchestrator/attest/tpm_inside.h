/* tpm_inside: declarations that the files which send commands to a TPM share. */
#ifndef ENFILADE_ATTEST_TPM_INSIDE_H
#define ENFILADE_ATTEST_TPM_INSIDE_H

#include "orchestrator/attest/tpm.h"
#include "orchestrator/attest/tpm_key.h"
#include <pthread.h>
#include <tss2/tss2_mu.h>
#include <tss2/tss2_sys.h>

#define TPM_DEVICE_MAX 256
#define TPM_VALUES_MAX ((size_t)24 * (32 + 48 + 64))
#define NO_HANDLE 0u /* this is the handle of PCR 0, so no key has it */

/* For each handle of a command that needs authorising: the empty password, or a policy session. */
#define EMPTY_PASSWORD (&(const TSS2L_SYS_AUTH_COMMAND){1, {{.sessionHandle = TPM2_RS_PW}}})
#define EMPTY_PASSWORDS                                                                                                \
    (&(const TSS2L_SYS_AUTH_COMMAND){2, {{.sessionHandle = TPM2_RS_PW}, {.sessionHandle = TPM2_RS_PW}}})

/* Sets rc to the command's result, and repeats the command while the TPM asks for a retry. */
#define TPM_SEND(rc, command)                                                                                          \
    for (unsigned sent_ = 1; tpm_asks_again((rc) = (command), sent_); sent_++)                                         \
    continue

struct tpm_object {
    TPM2_HANDLE handle; /* NO_HANDLE: not loaded */
    bool is_persistent;
    TPMT_PUBLIC public; /* its template until it is loaded */
    TPMS_CONTEXT saved; /* by tpm_suspend; its blob is empty otherwise */
};

struct tpm_values { /* of the PCRs in the last quote */
    struct registers wanted, quoted;
    size_t len; /* 0: none */
    uint8_t bytes[TPM_VALUES_MAX];
};

struct tpm {
    pthread_mutex_t lock;
    char device[TPM_DEVICE_MAX];
    const struct tpm_key_type *ak_type; /* NULL: by ak_place, or the default */
    uint32_t ak_place;                  /* a persistent key or an NV index; 0: none */
    TSS2_TCTI_CONTEXT *tcti;
    TSS2_SYS_CONTEXT *sys;
    struct tpm_object ek, ak;
    struct tpm_values last;
};

/* tpm_run runs the operation under the lock. After ERR_IO or ERR_UNAVAILABLE it reconnects and runs it once more, with
 * no key loaded. */
typedef int (*tpm_operation)(struct tpm *t, void *arg, struct err *err);
MUST_CHECK int tpm_run(struct tpm *t, tpm_operation operation, void *arg, struct err *err);

/* ---- within an operation */
MUST_CHECK int tpm_check(TSS2_RC rc, const char *doing, struct err *err); /* ERR_IO, ERR_UNAVAILABLE */
bool tpm_has_refused(TSS2_RC rc); /* the TPM itself rejected a handle, session or parameter */
bool tpm_asks_again(TSS2_RC rc, unsigned sent);
MUST_CHECK int tpm_property(struct tpm *t, TPM2_PT which, uint32_t *ret, struct err *err);
MUST_CHECK int tpm_find(struct tpm *t, uint32_t place, struct err *err); /* ERR_NOT_FOUND */
void tpm_flush(struct tpm *t, TPM2_HANDLE handle);
const struct tpm_key_type *tpm_default_type(struct tpm *t);
/* Creates a primary key and stores it in o, after flushing o's old key. Returns ERR_CONFIG if the TPM refuses. */
MUST_CHECK int tpm_derive(struct tpm *t, TPMT_PUBLIC template, struct tpm_object *o, struct err *err);
void tpm_unload(struct tpm *t, struct tpm_object *o);
MUST_CHECK int tpm_read_persistent(struct tpm *t, TPM2_HANDLE key, struct tpm_object *ret, struct err *err);
MUST_CHECK int tpm_ak_load(struct tpm *t, struct err *err);
MUST_CHECK int tpm_nv_get(struct tpm *t, uint32_t index, struct buf *out, struct err *err);
MUST_CHECK int tpm_nv_template(struct tpm *t, uint32_t index, TPMT_PUBLIC *ret, struct err *err);

#endif
