/* tpm_ak: loads the attestation key that was selected in tpm_open. */
#include "orchestrator/attest/tpm_inside.h"

/* Nearly every TPM supports P-256, so we ask for its capabilities only if it refuses. */
static int derive_default(struct tpm *t, struct err *err)
{
    const struct tpm_key_type *usual = tpm_key_type("p256");
    struct err why = {0};
    int rc = tpm_derive(t, tpm_key_ak_template(usual), &t->ak, &why);

    const struct tpm_key_type *type = rc == ERR_CONFIG ? tpm_default_type(t) : usual;
    if (type != usual)
        return tpm_derive(t, tpm_key_ak_template(type), &t->ak, err);
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

int tpm_ak_load(struct tpm *t, struct err *err)
{
    TPMT_PUBLIC template = {0};
    if (t->ak.handle != NO_HANDLE)
        return 0;
    if (t->ak_place >> 24 == TPM2_HT_PERSISTENT)
        return tpm_read_persistent(t, t->ak_place, &t->ak, err);
    if (t->ak_place == 0 && t->ak_type == NULL)
        return derive_default(t, err);

    if (t->ak_place != 0)
        TRY(tpm_nv_template(t, t->ak_place, &template, err));
    else
        template = tpm_key_ak_template(t->ak_type);
    return tpm_derive(t, template, &t->ak, err);
}

static int op_ak(struct tpm *t, void *out, struct err *err)
{
    TRY(tpm_ak_load(t, err));
    return out != NULL ? tpm_key_write(&t->ak.public, out, err) : 0;
}

int tpm_ak(struct tpm *t, struct buf *out, struct err *err)
{
    return tpm_run(t, op_ak, out, err);
}
