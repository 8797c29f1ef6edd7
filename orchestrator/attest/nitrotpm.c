/* nitrotpm: the attester for the TPM of an AWS instance, which answers a vendor command with a Nitro document.
 *
 * The request is written into an NV index, and the command replaces it with the answer. The kernel's resource manager
 * does not pass this command on, so it goes to /dev/tpm0. Only one process can have that device open, and we therefore
 * reconnect for each document. Sources: aws/NitroTPM-Tools and lockboot/vaportpm. */
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "orchestrator/attest/nsm_message.h"
#include "orchestrator/attest/time_limit.h"
#include "orchestrator/attest/tpm_inside.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <tss2/tss2_rc.h>
#include <unistd.h>

#define DEVICE_DEFAULT "/dev/tpm0"
#define MANUFACTURER_AMAZON 0x414d5a4eu /* "AMZN" */
#define COMMAND_NSM_REQUEST 0x20000001u
#define INDEX 0x013e4f1au /* in the owner's range, far from the first free one that other tools take */
#define INDEX_LEN 8192
#define INDEX_ATTRIBUTES (TPMA_NV_AUTHREAD | TPMA_NV_AUTHWRITE)
#define HEADER_LEN 10
#define PASSWORD_SESSION_LEN 9

struct nitrotpm {
    const char *device;
    uint64_t timeout_ms;
};

struct exchange {
    TPM2B_MAX_NV_BUFFER request;
    struct buf answer;
};

/* ---- commands */

/* A process that was killed may have left the index behind. */
static int check_index_is_ours(struct tpm *t, struct err *err)
{
    TPM2B_NV_PUBLIC found = {0};
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_NV_ReadPublic(t->sys, INDEX, NULL, &found, NULL, NULL));
    TRY(tpm_check(rc, "reading the attributes of an NV index", err));

    if (found.nvPublic.dataSize != INDEX_LEN || (found.nvPublic.attributes & ~TPMA_NV_WRITTEN) != INDEX_ATTRIBUTES)
        return err_set(err, ERR_CONFIG, "TPM: another program uses NV index 0x%08x: move its data", INDEX);
    return 0;
}

static int define_index(struct tpm *t, struct err *err)
{
    const TPM2B_NV_PUBLIC index = {
        .nvPublic = {
            .nvIndex = INDEX, .nameAlg = TPM2_ALG_SHA256, .attributes = INDEX_ATTRIBUTES, .dataSize = INDEX_LEN}};
    const TPM2B_AUTH no_password = {0};
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_NV_DefineSpace(t->sys, TPM2_RH_OWNER, EMPTY_PASSWORD, &no_password, &index, NULL));

    if (rc == TPM2_RC_NV_DEFINED)
        return check_index_is_ours(t, err);
    if (tpm_has_refused(rc) || rc == TPM2_RC_NV_SPACE)
        return err_set(err, ERR_CONFIG,
                       "TPM: defining an NV index: %s: it needs 8 KiB of free NV memory, and an owner hierarchy "
                       "without a password",
                       Tss2_RC_Decode(rc));
    return tpm_check(rc, "defining an NV index", err);
}

/* tpm2-tss has no function for this command. */
static TSS2_RC send_nsm_request(struct tpm *t)
{
    uint8_t response[TPM2_MAX_RESPONSE_SIZE];
    size_t len = sizeof(response);
    CLEANUP(buf_done) struct buf command = {.max = 64};
    buf_u16be(&command, TPM2_ST_SESSIONS);
    buf_u32be(&command, HEADER_LEN + 3 * 4 + PASSWORD_SESSION_LEN);
    buf_u32be(&command, COMMAND_NSM_REQUEST);
    buf_u32be(&command, INDEX); /* who authorises */
    buf_u32be(&command, INDEX);
    buf_u32be(&command, PASSWORD_SESSION_LEN);
    buf_u32be(&command, TPM2_RS_PW);
    buf_put(&command, BYTES("\0\0\0\0\0", 5)); /* no nonce, no attributes, an empty password */

    TSS2_RC rc = buf_ok(&command) ? Tss2_Tcti_Transmit(t->tcti, command.len, command.p) : TSS2_TCTI_RC_MEMORY;

    if (rc == TSS2_RC_SUCCESS)
        rc = Tss2_Tcti_Receive(t->tcti, &len, response, TSS2_TCTI_TIMEOUT_BLOCK);
    if (rc == TSS2_RC_SUCCESS && Tss2_MU_UINT32_Unmarshal(response, len, &(size_t){HEADER_LEN - 4}, &rc) != 0)
        return TSS2_TCTI_RC_MALFORMED_RESPONSE;
    return rc;
}

static int use_index(struct tpm *t, struct exchange *x, struct err *err)
{
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_NV_Write(t->sys, INDEX, INDEX, EMPTY_PASSWORD, &x->request, 0, NULL));
    TRY(tpm_check(rc, "writing the request", err));

    TPM_SEND(rc, send_nsm_request(t));
    if ((rc & ~TSS2_RC_LAYER_MASK) == TPM2_RC_COMMAND_CODE)
        return err_set(err, ERR_CONFIG, "TPM: the command for a document is unknown: use %s, not a resource manager",
                       DEVICE_DEFAULT);
    TRY(tpm_check(rc, "requesting a document", err));
    return tpm_nv_get(t, INDEX, &x->answer, err);
}

static int op_exchange(struct tpm *t, void *arg, struct err *err)
{
    uint32_t manufacturer = 0;
    TSS2_RC ignored;
    TRY(tpm_property(t, TPM2_PT_MANUFACTURER, &manufacturer, err));
    if (manufacturer != MANUFACTURER_AMAZON) /* another vendor's command may have the same number */
        return err_set(err, ERR_CONFIG, "the TPM is not a NitroTPM: use kind tpm2");

    TRY(define_index(t, err));
    int rc = use_index(t, arg, err);
    TPM_SEND(ignored, Tss2_Sys_NV_UndefineSpace(t->sys, TPM2_RH_OWNER, INDEX, EMPTY_PASSWORD, NULL));
    return rc;
}

/* ---- the attester */

/* Opens the device first, because tpm2-tss would report each failed attempt on stderr. Returns 0 or an errno value. */
static int probe(const char *device)
{
    const char *path = strncmp(device, "device:", strlen("device:")) == 0 ? device + strlen("device:") : device;
    if (path[0] != '/')
        return 0;

    CLEANUP(descriptor_close) int fd = open(path, O_RDWR | O_CLOEXEC | O_NOCTTY);
    return fd < 0 ? errno : 0;
}

static int connect_in_turn(const struct nitrotpm *n, const atomic_bool *stop, struct tpm **ret, struct err *err)
{
    const struct time_limit limit = time_limit_start(n->timeout_ms, stop);
    do {
        struct err why = {0};
        int error = probe(n->device);
        if (error == EACCES)
            return err_set(err, ERR_CONFIG, "only root or the user tss may open this TPM device");

        if (error != EBUSY) {
            int rc = tpm_open(n->device, NULL, ret, &why);
            if (rc == 0)
                return 0;
            if (rc != ERR_UNAVAILABLE || probe(n->device) != EBUSY)
                return err_set(err, rc, "%s", why.text);
        }

        (void)usleep(TIME_LIMIT_TICK_MS * 1000);
    } while (time_limit_check(&limit, NULL) == 0);
    return err_set(err, ERR_UNAVAILABLE, "another program, such as tpm2-abrmd, keeps the TPM open");
}

static int nitrotpm_make(void *attester, const struct attest_job *job, struct buf *out, struct err *err)
{
    const struct nitrotpm *n = attester;
    struct exchange x = {.request.size = 0};
    struct tpm *t = NULL;
    TRY(connect_in_turn(n, job->stop, &t, err));

    x.request.size = (UINT16)nsm_message_request(job->bind, x.request.buffer);
    buf_init(&x.answer, INDEX_LEN);
    int rc = tpm_run(t, op_exchange, &x, err);
    tpm_close(t);

    if (rc == 0)
        rc = nsm_message_pack(buf_view(&x.answer), "nitrotpm", out, err);
    buf_done(&x.answer);
    return rc;
}

static int nitrotpm_open(const char *const *settings, void **ret, struct err *err)
{
    struct nitrotpm n = {settings_text(settings, "device", DEVICE_DEFAULT), TIME_LIMIT_MS_DEFAULT};
    TRY(settings_number(settings, "timeout_ms", 1, TIME_LIMIT_MS_MAX, &n.timeout_ms, err));
    if (probe(n.device) == ENOENT)
        return err_set(err, ERR_UNAVAILABLE, "%s does not exist yet: was the image registered with TPM support?",
                       n.device);

    struct nitrotpm *copy = malloc(sizeof(*copy));
    if (copy == NULL)
        return err_nomem(err);
    *copy = n;
    *ret = copy;
    return 0;
}

const struct attester_kind nitrotpm_attester = {
    .name = "nitrotpm",
    .source = "the TPM",
    .keys = "device, timeout_ms",
    .formats = "nitrotpm",
    .is_named_only = true, /* it needs the TPM for itself */
    .open = nitrotpm_open,
    .make = nitrotpm_make,
    .close = free,
};
