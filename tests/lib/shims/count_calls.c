/* count_calls: counts what a program asks of its libraries; preloaded, and for tokend also its PKCS#11 module.
 *
 * The counts are 64-bit numbers, in the order of `enum count`, in the file $ENFILADE_COUNTS/PID. Children that are
 * forked count into their parent's. As a module it is SoftHSM. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/x509.h>
#include <p11-kit/pkcs11.h>
#include <pthread.h>
#include <sodium/crypto_sign_ed25519.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <unistd.h>
#include <yaml.h>

#define REAL "/usr/lib/softhsm/libsofthsm2.so"

enum count {
    ALLOCATIONS,
    BYTES,
    CLEARED,
    SYNCS,
    PARSES,
    YAML,
    VERIFIED,
    SIGNED,
    TOKEN_CALLS,
    HANDOVERS,
    WATCHES,
    DRAWS,
    CIPHERS,
    COUNTS
};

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

/* ---- glibc's allocator, by the names that it has for this purpose (dlsym allocates) */

void *glibc_malloc(size_t len) __asm__("__libc_malloc");
void *glibc_calloc(size_t count, size_t len) __asm__("__libc_calloc");
void *glibc_realloc(void *p, size_t len) __asm__("__libc_realloc");
void *glibc_memset(void *p, int byte, size_t len, size_t room) __asm__("__memset_chk");

static void allocated(size_t len)
{
    counts[ALLOCATIONS]++;
    counts[BYTES] += len;
}

void *malloc(size_t size)
{
    allocated(size);
    return glibc_malloc(size);
}

void *calloc(size_t nmemb, size_t size)
{
    allocated(nmemb * size);
    counts[CLEARED] += nmemb * size;
    return glibc_calloc(nmemb, size);
}

void *realloc(void *ptr, size_t size)
{
    allocated(size);
    return glibc_realloc(ptr, size);
}

/* Under another name in C, since _FORTIFY_SOURCE defines its own. Compilers call it for large objects only. */
void *counted_memset(void *p, int byte, size_t len) __asm__("memset");
void *counted_memset(void *p, int byte, size_t len)
{
    counts[CLEARED] += len;
    return glibc_memset(p, byte, len, len);
}

/* ---- other libraries */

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
COUNTED(PARSES, X509 *, d2i_X509, (X509 * *a, data *in, long len), (a, in, len))
COUNTED(PARSES, EVP_PKEY *, d2i_PUBKEY, (EVP_PKEY * *a, data *in, long len), (a, in, len))
COUNTED(PARSES, EVP_PKEY *, d2i_PrivateKey, (int type, EVP_PKEY **a, data *pp, long length), (type, a, pp, length))
COUNTED(PARSES, EC_GROUP *, d2i_ECPKParameters, (EC_GROUP * *group, data *in, long len), (group, in, len))
COUNTED(HANDOVERS, int, pthread_cond_signal, (pthread_cond_t * cond), (cond))
COUNTED(WATCHES, int, epoll_ctl, (int epfd, int op, int fd, struct epoll_event *event), (epfd, op, fd, event))
COUNTED(DRAWS, int, RAND_bytes, (unsigned char *buf, int num), (buf, num))
COUNTED(DRAWS, int, RAND_bytes_ex, (OSSL_LIB_CTX * ctx, unsigned char *buf, size_t num, unsigned strength),
        (ctx, buf, num, strength))
COUNTED(CIPHERS, const EVP_CIPHER *, EVP_aes_256_cbc, (void), ())
COUNTED(YAML, int, yaml_parser_initialize, (yaml_parser_t * parser), (parser))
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
