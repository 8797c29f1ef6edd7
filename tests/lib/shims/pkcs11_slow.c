/* pkcs11_slow: a PKCS#11 module for tests: SoftHSM, but a share takes as long as in a device, and no CPU time.
 *
 * ENFILADE_SLOW_MS: for each share that is unwrapped. A signature takes a tenth of that. */
#include <dlfcn.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <unistd.h>

#define REAL "/usr/lib/softhsm/libsofthsm2.so"

static CK_FUNCTION_LIST *real, mine;
static useconds_t share_us;

static CK_RV unwrap(CK_SESSION_HANDLE s, CK_MECHANISM *how, CK_OBJECT_HANDLE key, CK_BYTE *wrapped, CK_ULONG len,
                    CK_ATTRIBUTE *attributes, CK_ULONG count, CK_OBJECT_HANDLE *ret)
{
    (void)usleep(share_us);
    return real->C_UnwrapKey(s, how, key, wrapped, len, attributes, count, ret);
}

static CK_RV sign(CK_SESSION_HANDLE s, CK_BYTE *data, CK_ULONG len, CK_BYTE *ret, CK_ULONG *ret_len)
{
    (void)usleep(share_us / 10);
    return real->C_Sign(s, data, len, ret, ret_len);
}

__attribute__((visibility("default"))) CK_RV C_GetFunctionList(CK_FUNCTION_LIST **ret)
{
    const char *ms = getenv("ENFILADE_SLOW_MS");
    void *module = dlopen(REAL, RTLD_NOW);
    CK_C_GetFunctionList list = NULL;
    *(void **)&list = module != NULL ? dlsym(module, "C_GetFunctionList") : NULL;
    if (ms == NULL || list == NULL || list(&real) != CKR_OK)
        return CKR_GENERAL_ERROR;
    share_us = (useconds_t)strtoul(ms, NULL, 10) * 1000;
    mine = *real;
    mine.C_UnwrapKey = unwrap;
    mine.C_Sign = sign;
    *ret = &mine;
    return CKR_OK;
}
