/* tpm_nv: reads what a vendor or cloud provider stored in a TPM's non-volatile memory. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "orchestrator/attest/tpm_inside.h"
#include <tss2/tss2_rc.h>

#define BLOCK_LEAST 512u /* used if the TPM does not report its maximum read size */

/* Tries owner authorisation first, because a wrong password for the index itself may count towards a lockout. */
static int read_block(struct tpm *t, uint32_t index, const TPMS_NV_PUBLIC *nv, UINT16 at, UINT16 len, struct buf *out,
                      struct err *err)
{
    TPM2B_MAX_NV_BUFFER block = {0};
    TSS2_RC rc = TPM2_RC_ATTRIBUTES;
    if ((nv->attributes & TPMA_NV_OWNERREAD) != 0)
        TPM_SEND(rc, Tss2_Sys_NV_Read(t->sys, TPM2_RH_OWNER, index, EMPTY_PASSWORD, len, at, &block, NULL));
    if (tpm_has_refused(rc) && (nv->attributes & TPMA_NV_AUTHREAD) != 0)
        TPM_SEND(rc, Tss2_Sys_NV_Read(t->sys, index, index, EMPTY_PASSWORD, len, at, &block, NULL));

    if (tpm_has_refused(rc) || rc == TPM2_RC_NV_LOCKED)
        return err_set(err, ERR_EVIDENCE, "TPM: NV index 0x%08x is locked or has a password: %s", nv->nvIndex,
                       Tss2_RC_Decode(rc));
    TRY(tpm_check(rc, "reading an NV index", err));

    bool is_whole = block.size == len;
    if (is_whole)
        buf_put(out, BYTES(block.buffer, len));
    if (!is_whole || !buf_ok(out))
        return err_set(err, ERR_EVIDENCE, "TPM: NV index 0x%08x is truncated or too long", nv->nvIndex);
    return 0;
}

static int read_index(struct tpm *t, uint32_t index, struct buf *out, struct err *err)
{
    TPM2B_NV_PUBLIC public = {0};
    uint32_t step = 0;
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_NV_ReadPublic(t->sys, index, NULL, &public, NULL, NULL));
    TRY(tpm_check(rc, "reading the attributes of an NV index", err));

    TPMS_NV_PUBLIC nv = public.nvPublic;
    if ((nv.attributes & TPMA_NV_WRITTEN) == 0 || nv.dataSize == 0)
        return err_set(err, ERR_NOT_FOUND, "the TPM's NV index 0x%08x is empty", nv.nvIndex);

    TRY(tpm_property(t, TPM2_PT_NV_BUFFER_MAX, &step, err));
    if (step == 0 || step > TPM2_MAX_NV_BUFFER_SIZE)
        step = BLOCK_LEAST;

    for (uint32_t at = 0; at < nv.dataSize; at += step) {
        size_t len = min_size(nv.dataSize - at, step);
        TRY(read_block(t, index, &nv, (UINT16)at, (UINT16)len, out, err));
    }
    return 0;
}

int tpm_nv_get(struct tpm *t, uint32_t index, struct buf *out, struct err *err)
{
    size_t before = out->len;
    TRY(tpm_find(t, index, err));
    int rc = read_index(t, index, out, err);
    if (rc != 0)
        out->len = before;
    return rc;
}

int tpm_nv_template(struct tpm *t, uint32_t index, TPMT_PUBLIC *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf data; /* padding may follow the template */
    buf_init(&data, TPM_NV_MAX);
    TRY(tpm_nv_get(t, index, &data, err));

    if (Tss2_MU_TPMT_PUBLIC_Unmarshal(data.p, data.len, NULL, ret) != TSS2_RC_SUCCESS)
        return err_set(err, ERR_EVIDENCE, "TPM: NV index 0x%08x does not hold a key template", index);
    return 0;
}

struct reading {
    uint32_t index;
    struct buf *out;
};

static int op_read(struct tpm *t, void *arg, struct err *err)
{
    const struct reading *r = arg;
    return tpm_nv_get(t, r->index, r->out, err);
}

int tpm_nv_read(struct tpm *t, uint32_t index, struct buf *out, struct err *err)
{
    return tpm_run(t, op_read, &(struct reading){index, out}, err);
}
