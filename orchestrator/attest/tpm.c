/* tpm: manages the connection to a TPM through the system API of tpm2-tss. */
#include "common/base/macros.h"
#include "orchestrator/attest/tpm_inside.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tss2/tss2_rc.h>
#include <tss2/tss2_tctildr.h>
#include <unistd.h>

#define SENDS_MAX 5 /* of one command */

/* Returns what a user can do about this result, or NULL. */
static const char *find_cure(TSS2_RC rc)
{
    static const char is_full[] =
        "other programs have filled it. Make them all use the device tpmrm0, or restart the machine";
    static const struct {
        TSS2_RC rc;
        const char *cure;
    } rows[] = {
        {TPM2_RC_OBJECT_MEMORY, is_full},
        {TPM2_RC_SESSION_MEMORY, is_full},
        {TPM2_RC_SESSION_HANDLES, is_full},
        {TPM2_RC_MEMORY, is_full},
        {TPM2_RC_LOCKOUT, "wrong passwords have locked it. Wait, or run `tpm2_dictionarylockout --clear-lockout`"},
        {TPM2_RC_INITIALIZE, "nothing has started it. Enable it in the firmware's setup, or run `tpm2_startup -c`"},
        {TPM2_RC_FAILURE, "its self-test has failed. Switch the machine off and on, or update the TPM's firmware"},
        {TPM2_RC_REBOOT, "its firmware was updated. Restart the machine"},
        {TPM2_RC_NV_UNAVAILABLE, "it cannot write its memory. Restart the machine, or free disk space on a VM's host"},
    };

    /* The kernel's resource manager passes some of the TPM's codes on in a layer of its own. */
    if ((rc & TSS2_RC_LAYER_MASK) == TSS2_RESMGR_TPM_RC_LAYER)
        rc &= ~TSS2_RC_LAYER_MASK;
    for (size_t i = 0; i < COUNT_OF(rows); i++)
        if (rows[i].rc == rc)
            return rows[i].cure;
    return NULL;
}

int tpm_check(TSS2_RC rc, const char *doing, struct err *err)
{
    if (rc == TSS2_RC_SUCCESS)
        return 0;

    const char *cure = find_cure(rc);
    const bool is_unavailable = cure != NULL || tpm_asks_again(rc, 0);
    return err_set(err, is_unavailable ? ERR_UNAVAILABLE : ERR_IO, "TPM: %s: %s (0x%08x)%s%s", doing,
                   Tss2_RC_Decode(rc), rc, cure != NULL ? ": " : "", cure != NULL ? cure : "");
}

bool tpm_has_refused(TSS2_RC rc)
{
    return (rc & TSS2_RC_LAYER_MASK) == TSS2_TPM_RC_LAYER && (rc & TPM2_RC_FMT1) != 0;
}

/* The TPM was busy, or was self-testing an algorithm before its first use. */
bool tpm_asks_again(TSS2_RC rc, unsigned sent)
{
    return sent < SENDS_MAX && (rc == TPM2_RC_RETRY || rc == TPM2_RC_YIELDED || rc == TPM2_RC_TESTING);
}

/* ---- capabilities and keys */

static TSS2_RC list(struct tpm *t, TPM2_CAP what, uint32_t from, uint32_t most, TPMS_CAPABILITY_DATA *ret)
{
    TPMI_YES_NO more;
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_GetCapability(t->sys, NULL, what, from, most, &more, ret, NULL));
    return rc;
}

int tpm_property(struct tpm *t, TPM2_PT which, uint32_t *ret, struct err *err)
{
    TPMS_CAPABILITY_DATA found = {0};
    TRY(tpm_check(list(t, TPM2_CAP_TPM_PROPERTIES, which, 1, &found), "reading a property", err));
    const TPML_TAGGED_TPM_PROPERTY *p = &found.data.tpmProperties;
    *ret = p->count > 0 && p->tpmProperty[0].property == which ? p->tpmProperty[0].value : 0;
    return 0;
}

int tpm_find(struct tpm *t, uint32_t place, struct err *err)
{
    TPMS_CAPABILITY_DATA found = {0};
    TRY(tpm_check(list(t, TPM2_CAP_HANDLES, place, 1, &found), "listing handles", err));
    if (found.data.handles.count == 0 || found.data.handles.handle[0] != place)
        return err_set(err, ERR_NOT_FOUND, "the TPM has nothing at 0x%08x", place);
    return 0;
}

static TSS2_RC read_public(struct tpm *t, TPM2_HANDLE key, TPMT_PUBLIC *ret)
{
    TPM2B_PUBLIC public = {0};
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_ReadPublic(t->sys, key, NULL, &public, NULL, NULL, NULL));
    *ret = public.publicArea;
    return rc;
}

int tpm_read_persistent(struct tpm *t, TPM2_HANDLE key, struct tpm_object *ret, struct err *err)
{
    TPMT_PUBLIC public;
    TRY(tpm_find(t, key, err));
    TRY(tpm_check(read_public(t, key, &public), "reading a persistent key", err));
    *ret = (struct tpm_object){.handle = key, .is_persistent = true, .public = public};
    return 0;
}

const struct tpm_key_type *tpm_default_type(struct tpm *t)
{
    TPMT_PUBLIC usual = tpm_key_ak_template(tpm_key_type("p256"));
    TPMT_PUBLIC_PARMS parms = {usual.type, usual.parameters};
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_TestParms(t->sys, NULL, &parms, NULL));
    return tpm_key_type(tpm_has_refused(rc) ? "rsa2048" : "p256");
}

void tpm_flush(struct tpm *t, TPM2_HANDLE handle)
{
    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_FlushContext(t->sys, handle));
}

void tpm_unload(struct tpm *t, struct tpm_object *o)
{
    if (o->handle != NO_HANDLE && !o->is_persistent && t->sys != NULL)
        tpm_flush(t, o->handle);
    o->handle = NO_HANDLE;
}

static const char *explain_refusal(TSS2_RC rc)
{
    const TSS2_RC cause = rc & ~(TPM2_RC_N_MASK | TPM2_RC_P);
    if (cause == TPM2_RC_BAD_AUTH || cause == TPM2_RC_AUTH_FAIL)
        return "its endorsement hierarchy has a password. Remove it with `tpm2_changeauth -c endorsement -p PASSWORD`. "
               "If nobody knows it, clear the TPM in the firmware's setup, which destroys the keys that it protects, "
               "such as those of encrypted disks";
    if (cause == TPM2_RC_HIERARCHY)
        return "its endorsement hierarchy is disabled. Enable it in the firmware's setup, and restart";
    return "it lacks this type of key. Choose another with --ak and --ek, or with `key` in client.yaml";
}

int tpm_derive(struct tpm *t, TPMT_PUBLIC template, struct tpm_object *o, struct err *err)
{
    TPM2B_PUBLIC in = {.publicArea = template}, out = {0};
    TPM2B_SENSITIVE_CREATE no_auth = {0};
    TPM2B_DATA no_data = {0};
    TPML_PCR_SELECTION no_pcrs = {0};
    TPM2_HANDLE handle = NO_HANDLE;
    TSS2_RC rc;

    tpm_unload(t, o);
    o->public = template;
    TPM_SEND(rc, Tss2_Sys_CreatePrimary(t->sys, TPM2_RH_ENDORSEMENT, EMPTY_PASSWORD, &no_auth, &in, &no_data, &no_pcrs,
                                        &handle, &out, NULL, NULL, NULL, NULL, NULL));

    if (tpm_has_refused(rc))
        return err_set(err, ERR_CONFIG, "TPM: cannot create a key (0x%08x): %s", rc, explain_refusal(rc));
    TRY(tpm_check(rc, "creating a key", err));

    *o = (struct tpm_object){.handle = handle, .public = out.publicArea};
    return 0;
}

/* The TPM encrypts the saved key for itself. If saving or loading fails, the key is derived again when it is needed. */
static void save(struct tpm *t, struct tpm_object *o)
{
    if (o->handle == NO_HANDLE || o->is_persistent)
        return;

    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_ContextSave(t->sys, o->handle, &o->saved));
    if (rc != TSS2_RC_SUCCESS)
        o->saved.contextBlob.size = 0;
}

static void restore(struct tpm *t, struct tpm_object *o)
{
    if (o->saved.contextBlob.size == 0)
        return;

    TSS2_RC rc;
    TPM_SEND(rc, Tss2_Sys_ContextLoad(t->sys, &o->saved, &o->handle));
    if (rc != TSS2_RC_SUCCESS)
        o->handle = NO_HANDLE;
    o->saved.contextBlob.size = 0;
}

/* ---- connection */

static void disconnect(struct tpm *t)
{
    tpm_unload(t, &t->ek);
    tpm_unload(t, &t->ak);

    if (t->sys != NULL) {
        Tss2_Sys_Finalize(t->sys);
        wipe(t->sys, Tss2_Sys_GetContextSize(0)); /* it holds the last response */
        free(t->sys);
    }

    if (t->tcti != NULL)
        Tss2_TctiLdr_Finalize(&t->tcti);
    t->sys = NULL;
    t->tcti = NULL;
}

/* The path in a TCTI string, or "" if the TCTI has none. */
static void find_path(const char *device, char ret[TPM_DEVICE_MAX])
{
    static const char *const heads[] = {"device:", "swtpm:path="};
    ret[0] = '\0';
    for (size_t i = 0; i < COUNT_OF(heads); i++)
        if (strncmp(device, heads[i], strlen(heads[i])) == 0)
            words_copy_bytes(ret, TPM_DEVICE_MAX,
                             BYTES(device + strlen(heads[i]), strcspn(device + strlen(heads[i]), ",")));
}

/* Checks the path first, because tpm2-tss would report a missing one in six lines on stderr. A device node or socket
 * may still appear, when its driver or server starts. */
static int check_device_exists(const char *device, struct err *err)
{
    char path[TPM_DEVICE_MAX];
    struct stat st;
    find_path(device, path);

    bool is_plain_file = path[0] != '\0' && stat(path, &st) == 0 && (S_ISREG(st.st_mode) || S_ISDIR(st.st_mode));
    if (is_plain_file)
        return err_set(
            err, ERR_CONFIG,
            "%s: a regular file or directory is not a TPM: name another device (client.yaml, attester: device)", path);

    if (path[0] == '\0' || access(path, R_OK | W_OK) == 0)
        return 0;
    if (errno == EACCES)
        return err_set(err, ERR_CONFIG, "%s: this user may not use the TPM: add the user to the TPM's group (tss)",
                       path);
    if (errno != ENOENT)
        return err_errno(err, ERR_IO, path);
    if (strncmp(device, "device:", 7) == 0 && strncmp(path, "/dev/", 5) != 0)
        return err_set(err, ERR_CONFIG, "%s: no such device: name another one (client.yaml, attester: device)", path);
    return err_set(err, ERR_UNAVAILABLE,
                   "%s does not exist yet: is there a TPM, and is its driver loaded? Otherwise name another device "
                   "(client.yaml, attester: device)",
                   path);
}

/* Passes the library's full name, because tpm2-tss first searches all library directories for a short one. */
static TSS2_RC load_tcti(struct tpm *t)
{
    static const char *const common_names[] = {"device", "swtpm"};
    char full_name[TPM_DEVICE_MAX + 32];

    for (size_t i = 0; i < COUNT_OF(common_names); i++) {
        size_t len = strlen(common_names[i]);
        if (strncmp(t->device, common_names[i], len) != 0 || t->device[len] != ':')
            continue;
        (void)snprintf(full_name, sizeof(full_name), "libtss2-tcti-%s.so.0%s", common_names[i], t->device + len);
        return Tss2_TctiLdr_Initialize(full_name, &t->tcti);
    }
    return Tss2_TctiLdr_Initialize(t->device, &t->tcti);
}

static int connect_tpm(struct tpm *t, struct err *err)
{
    if (t->sys != NULL)
        return 0;

    TRY(check_device_exists(t->device, err));
    TSS2_RC rc = load_tcti(t);
    if (rc != TSS2_RC_SUCCESS) {
        t->tcti = NULL;
        if ((rc & ~TSS2_RC_LAYER_MASK) == TSS2_BASE_RC_NOT_SUPPORTED)
            return err_set(err, ERR_CONFIG,
                           "TPM: \"%s\" is not a valid TCTI string; an example is \"device:/dev/tpmrm0\"", t->device);
        /* Its server may not listen yet, or its one connection is still another program's. */
        return err_set(err, (rc & ~TSS2_RC_LAYER_MASK) == TSS2_BASE_RC_IO_ERROR ? ERR_UNAVAILABLE : ERR_IO,
                       "TPM: cannot open \"%s\": %s: is it a TPM, and is no other program using it?", t->device,
                       Tss2_RC_Decode(rc));
    }

    size_t size = Tss2_Sys_GetContextSize(0);
    t->sys = calloc(1, size);
    rc = t->sys != NULL ? Tss2_Sys_Initialize(t->sys, size, t->tcti, NULL) : TSS2_SYS_RC_LAYER | TSS2_BASE_RC_MEMORY;
    if (rc != TSS2_RC_SUCCESS)
        disconnect(t);
    return tpm_check(rc, "opening a context", err);
}

static bool is_ours(const struct tpm *t, const TPMT_PUBLIC *key)
{
    return tpm_key_is_our_ak(key) || tpm_key_ek_kind(key) != NULL || tpm_key_is_from(key, t->ak.public);
}

/* Without a resource manager, a killed process leaves its keys loaded until the TPM is full. Such a TPM serves one
 * process at a time, so none of these keys is in use when we have just connected. A resource manager does not show
 * us the keys of other processes. */
static void flush_left_behind(struct tpm *t)
{
    TPMS_CAPABILITY_DATA found = {0};
    if (list(t, TPM2_CAP_HANDLES, (UINT32)TPM2_HT_TRANSIENT << 24, TPM2_MAX_CAP_HANDLES, &found) != TSS2_RC_SUCCESS)
        return;

    for (UINT32 i = 0; i < found.data.handles.count; i++) {
        TPM2_HANDLE key = found.data.handles.handle[i];
        TPMT_PUBLIC public;
        if (read_public(t, key, &public) == TSS2_RC_SUCCESS && is_ours(t, &public))
            tpm_flush(t, key);
    }
}

int tpm_run(struct tpm *t, tpm_operation operation, void *arg, struct err *err)
{
    int rc = ERR_INTERNAL;
    pthread_mutex_lock(&t->lock);

    for (unsigned attempt = 0; attempt < 2; attempt++) {
        rc = connect_tpm(t, err);
        if (rc == 0 && attempt > 0)
            flush_left_behind(t);
        if (rc == 0) {
            restore(t, &t->ek);
            restore(t, &t->ak);
            rc = operation(t, arg, err);
        }

        /* A TPM that is unavailable although it is connected may be full of the keys that flush_left_behind removes. */
        if (rc != ERR_IO && (rc != ERR_UNAVAILABLE || t->sys == NULL))
            break;
        disconnect(t);
    }

    pthread_mutex_unlock(&t->lock);
    return rc;
}

static int op_nothing(struct tpm *, void *, struct err *)
{
    return 0;
}

void tpm_suspend(struct tpm *t)
{
    pthread_mutex_lock(&t->lock);
    save(t, &t->ek);
    save(t, &t->ak);
    disconnect(t);
    pthread_mutex_unlock(&t->lock);
}

void tpm_close(struct tpm *t)
{
    if (t == NULL)
        return;
    disconnect(t);
    pthread_mutex_destroy(&t->lock);
    free(t);
}

static int choose_key(struct tpm *t, const char *key, struct err *err)
{
    char *end = NULL;
    t->ak_type = tpm_key_type(key);
    if (t->ak_type != NULL)
        return 0;

    unsigned long place = strtoul(key, &end, 16);
    if (*end != '\0' || (place >> 24 != TPM2_HT_PERSISTENT && place >> 24 != TPM2_HT_NV_INDEX))
        return err_set(err, ERR_CONFIG, "key '%s': must be one of %s, or a handle like 0x81010002", key, TPM_KEY_TYPES);
    t->ak_place = (uint32_t)place;
    return 0;
}

int tpm_open(const char *device, const char *key, struct tpm **ret, struct err *err)
{
    const char *kind = device != NULL && device[0] == '/' ? "device:" : ""; /* a path alone */
    if (device == NULL || device[0] == '\0' || strlen(kind) + strlen(device) >= TPM_DEVICE_MAX)
        return err_set(err, ERR_CONFIG, "TPM: the device must be a TCTI string like \"%s\"", TPM_DEVICE_DEFAULT);

    struct tpm *t = calloc(1, sizeof(*t));
    if (t == NULL)
        return err_set(err, ERR_NOMEM, "TPM: out of memory");
    memcpy(stpcpy(t->device, kind), device, strlen(device) + 1);
    pthread_mutex_init(&t->lock, NULL);

    int rc = key != NULL ? choose_key(t, key, err) : 0;
    if (rc == 0)
        rc = tpm_run(t, op_nothing, NULL, err);
    if (rc != 0) {
        tpm_close(t);
        return rc;
    }

    *ret = t;
    return 0;
}

#define VENDOR_LIBTPMS 0x53572020u   /* "SW  ": swtpm, and IBM's simulator */
#define VENDOR_REFERENCE 0x78434720u /* "xCG ": the simulator of the TCG's reference code */

static int op_vendor(struct tpm *t, void *arg, struct err *err)
{
    return tpm_property(t, TPM2_PT_VENDOR_STRING_1, arg, err);
}

int tpm_is_software(struct tpm *t, bool *ret, struct err *err)
{
    uint32_t vendor = 0;
    TRY(tpm_run(t, op_vendor, &vendor, err));
    *ret = vendor == VENDOR_LIBTPMS || vendor == VENDOR_REFERENCE;
    return 0;
}

/* The properties are consecutive. The manufacturer and the four vendor strings have up to four characters each. */
static int op_model(struct tpm *t, void *out, struct err *err)
{
    for (TPM2_PT which = TPM2_PT_MANUFACTURER; which <= TPM2_PT_FIRMWARE_VERSION_2; which++) {
        uint32_t value = 0;
        TRY(tpm_property(t, which, &value, err));
        if (which >= TPM2_PT_FIRMWARE_VERSION_1)
            buf_printf(out, "%s%u.%u", which == TPM2_PT_FIRMWARE_VERSION_1 ? ", firmware " : ".", value >> 16,
                       value & 0xffff);

        for (; which <= TPM2_PT_VENDOR_STRING_4 && value >> 24 >= ' ' && value >> 24 <= '~'; value <<= 8)
            buf_u8(out, (uint8_t)(value >> 24));
        if (which == TPM2_PT_MANUFACTURER)
            buf_str(out, " ");
    }
    return 0;
}

int tpm_model(struct tpm *t, struct buf *out, struct err *err)
{
    return tpm_run(t, op_model, out, err);
}
