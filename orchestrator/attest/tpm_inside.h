/* tpm_inside: what the files that send commands to a TPM share. */
#ifndef ENFILADE_ATTEST_TPM_INSIDE_H
#define ENFILADE_ATTEST_TPM_INSIDE_H

#include "orchestrator/attest/tpm.h"
#include "orchestrator/attest/tpm_key.h"
#include <pthread.h>
#include <tss2/tss2_esys.h>
#include <tss2/tss2_mu.h>

#define TPM_DEVICE_MAX 256
#define NO_SESSION ESYS_TR_NONE, ESYS_TR_NONE, ESYS_TR_NONE
#define EMPTY_PASSWORD ESYS_TR_PASSWORD, ESYS_TR_NONE, ESYS_TR_NONE

struct tpm_object {
    ESYS_TR handle; /* ESYS_TR_NONE: not loaded */
    bool is_persistent;
    TPMT_PUBLIC public; /* its template until it is loaded */
};

struct tpm {
    pthread_mutex_t lock;
    char device[TPM_DEVICE_MAX];
    const struct tpm_key_type *ak_type; /* NULL: by ak_place, or the default */
    uint32_t ak_place;                  /* a persistent key or an NV index; 0: none */
    TSS2_TCTI_CONTEXT *tcti;
    ESYS_CONTEXT *esys;
    struct tpm_object ek, ak;
};

/* Runs it under the lock; after ERR_IO once more over a new connection, with no key loaded. */
typedef int (*tpm_operation)(struct tpm *t, void *arg, struct err *err);
MUST_CHECK int tpm_run(struct tpm *t, tpm_operation operation, void *arg, struct err *err);

/* ---- within an operation */
MUST_CHECK int tpm_check(TSS2_RC rc, const char *doing, struct err *err); /* 0 or ERR_IO */
bool tpm_has_refused(TSS2_RC rc); /* the TPM itself judged a handle, session or parameter */
MUST_CHECK int tpm_property(struct tpm *t, TPM2_PT which, uint32_t *ret, struct err *err);
MUST_CHECK int tpm_find(struct tpm *t, uint32_t place, ESYS_TR *ret,
                        struct err *err); /* ERR_NOT_FOUND */
const struct tpm_key_type *tpm_default_type(struct tpm *t);
/* In place of what o was. ERR_CONFIG: the TPM refuses. */
MUST_CHECK int tpm_derive(struct tpm *t, TPMT_PUBLIC template, struct tpm_object *o,
                          struct err *err);
MUST_CHECK int tpm_ak_load(struct tpm *t, struct err *err);
MUST_CHECK int tpm_nv_get(struct tpm *t, uint32_t index, struct buf *out, struct err *err);
MUST_CHECK int tpm_nv_template(struct tpm *t, uint32_t index, TPMT_PUBLIC *ret, struct err *err);

#endif
