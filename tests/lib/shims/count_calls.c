/* count_calls: counts a program's disk syncs, signatures and token calls.
 *
 * Preload it into a node and its tokend. Name it as tokend's PKCS#11 module too; it forwards the calls to SoftHSM. The
 * counts are 64-bit numbers, in the order of `enum count`, in the file $ENFILADE_COUNTS/PID. Forked children add to the
 * counts of their parent. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/x509.h>
#include <p11-kit/pkcs11.h>
#include <sodium/crypto_sign_ed25519.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define REAL "/usr/lib/softhsm/libsofthsm2.so"

enum count { SYNCS, VERIFIED, SIGNED, TOKEN_CALLS, COUNTS };

static _Atomic uint64_t early[COUNTS], *counts = early;

__attribute__((constructor)) static void start(void)
{
    char path[4096];
    const char *folder = getenv("ENFILADE_COUNTS");
    if (folder == NULL || strncmp(program_invocation_short_name, "enfilade-", 9) != 0)
        return;
    (void)snprintf(path, sizeof(path), "%s/%ld", folder, (long)getpid());
    int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, sizeof(early)) != 0)
        abort();
    void *shared = mmap(NULL, sizeof(early), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED)
        abort();
    counts = shared;
    (void)close(fd);
}

/* ---- libc, OpenSSL and libsodium */

#define COUNTED(what, type, name, parameters, arguments)                                                               \
    type name parameters                                                                                               \
    {                                                                                                                  \
        __typeof__(name) *real = NULL;                                                                                 \
        void *symbol = dlsym(RTLD_NEXT, #name);                                                                        \
        memcpy(&real, &symbol, sizeof(real));                                                                          \
        counts[what]++;                                                                                                \
        return real arguments;                                                                                         \
    }

typedef const unsigned char *data;
COUNTED(SYNCS, int, fsync, (int fd), (fd))
COUNTED(SYNCS, int, fdatasync, (int fildes), (fildes))
COUNTED(VERIFIED, int, X509_verify_cert, (X509_STORE_CTX * ctx), (ctx))
COUNTED(VERIFIED, int, EVP_DigestVerify, (EVP_MD_CTX * ctx, data sigret, size_t siglen, data tbs, size_t tbslen),
        (ctx, sigret, siglen, tbs, tbslen))
COUNTED(VERIFIED, int, EVP_PKEY_verify, (EVP_PKEY_CTX * ctx, data sig, size_t siglen, data tbs, size_t tbslen),
        (ctx, sig, siglen, tbs, tbslen))
COUNTED(VERIFIED, int, crypto_sign_ed25519_verify_detached, (data sig, data m, unsigned long long mlen, data pk),
        (sig, m, mlen, pk))
COUNTED(SIGNED, int, EVP_DigestSign, (EVP_MD_CTX * ctx, unsigned char *sigret, size_t *siglen, data tbs, size_t tbslen),
        (ctx, sigret, siglen, tbs, tbslen))

/* ---- the module: every function that tokend calls once it has logged in */

static CK_FUNCTION_LIST *real_module, module;

typedef CK_SESSION_HANDLE session;
typedef CK_OBJECT_HANDLE object;
#define CALLS(X)                                                                                                       \
    X(C_DeriveKey, (session s, CK_MECHANISM * m, object o, CK_ATTRIBUTE * t, CK_ULONG n, object * r),                  \
      (s, m, o, t, n, r))                                                                                              \
    X(C_UnwrapKey,                                                                                                     \
      (session s, CK_MECHANISM * m, object o, CK_BYTE * p, CK_ULONG len, CK_ATTRIBUTE * t, CK_ULONG n, object * r),    \
      (s, m, o, p, len, t, n, r))                                                                                      \
    X(C_WrapKey, (session s, CK_MECHANISM * m, object k, object o, CK_BYTE * r, CK_ULONG * len), (s, m, k, o, r, len)) \
    X(C_EncryptInit, (session s, CK_MECHANISM * m, object o), (s, m, o))                                               \
    X(C_Encrypt, (session s, CK_BYTE * p, CK_ULONG n, CK_BYTE * r, CK_ULONG * len), (s, p, n, r, len))                 \
    X(C_SignInit, (session s, CK_MECHANISM * m, object o), (s, m, o))                                                  \
    X(C_Sign, (session s, CK_BYTE * p, CK_ULONG n, CK_BYTE * r, CK_ULONG * len), (s, p, n, r, len))                    \
    X(C_DestroyObject, (session s, object o), (s, o))                                                                  \
    X(C_CopyObject, (session s, object o, CK_ATTRIBUTE * t, CK_ULONG n, object * r), (s, o, t, n, r))                  \
    X(C_GetAttributeValue, (session s, object o, CK_ATTRIBUTE * t, CK_ULONG n), (s, o, t, n))                          \
    X(C_FindObjectsInit, (session s, CK_ATTRIBUTE * t, CK_ULONG n), (s, t, n))                                         \
    X(C_FindObjects, (session s, object * r, CK_ULONG max, CK_ULONG * n), (s, r, max, n))                              \
    X(C_FindObjectsFinal, (session s), (s))                                                                            \
    X(C_GetTokenInfo, (CK_SLOT_ID slot, CK_TOKEN_INFO * r), (slot, r))

#define DEFINE(name, parameters, arguments)                                                                            \
    static CK_RV counted_##name parameters                                                                             \
    {                                                                                                                  \
        counts[TOKEN_CALLS]++;                                                                                         \
        return real_module->name arguments;                                                                            \
    }
CALLS(DEFINE)

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
    CK_C_GetFunctionList get = NULL;
    void *library = dlopen(REAL, RTLD_NOW | RTLD_LOCAL);
    void *symbol = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    memcpy(&get, &symbol, sizeof(get));
    if (get == NULL || get(&real_module) != CKR_OK)
        return CKR_GENERAL_ERROR;
    module = *real_module;
#define INSTALL(name, parameters, arguments) module.name = counted_##name;
    CALLS(INSTALL)
    *function_list = &module;
    return CKR_OK;
}
