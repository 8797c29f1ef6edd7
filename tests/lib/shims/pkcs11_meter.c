/* pkcs11_meter: a PKCS#11 module for tests that wraps another, records each call, and delays it as a device would.
 *
 * It is copied into a directory with these files, which it reads in every call (tests/lib/metered_token.py):
 *
 *   inner.so  a symbolic link to the wrapped module
 *   calls     gets a line "PID NAME" for each call. A NAME such as Sign.cosignature also says what the call is for.
 *   delays    lines "NAME MS". "Sign" covers "Sign.cosignature", "*" covers every call, and the last match counts.
 *   serial    if it exists, delays do not overlap, as in a device that does one thing at a time
 *   gate      if it exists, a call waits while another process has locked it
 *   room      if it exists, its length is the number of further objects that all processes together can make
 *   sessions  the same for sessions
 *   renamed   if it exists, the token reports another manufacturer, so that tokend treats SoftHSM like a real HSM
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define DIGEST_LEN 32
#define COSIGNATURE "cosignature/"

static CK_FUNCTION_LIST *inner, outer;

static const char *beside(const char *name, char ret_path[PATH_MAX])
{
    Dl_info self;
    (void)dladdr(&outer, &self);
    int directory_len = (int)(strrchr(self.dli_fname, '/') - self.dli_fname);
    (void)snprintf(ret_path, PATH_MAX, "%.*s/%s", directory_len, self.dli_fname, name);
    return ret_path;
}

static int open_beside(const char *name, int flags)
{
    char path[PATH_MAX];
    return open(beside(name, path), flags | O_CLOEXEC);
}

static void close_if_open(int fd)
{
    if (fd >= 0)
        (void)close(fd);
}

/* Returns the locked file, or -1 if there is none. */
static int lock(const char *name, int how)
{
    int fd = open_beside(name, O_RDONLY);
    while (fd >= 0 && flock(fd, how) != 0 && errno == EINTR)
        continue;
    return fd;
}

static bool covers(const char *pattern, const char *name)
{
    size_t len = strlen(pattern);
    return strcmp(pattern, "*") == 0 || (strncmp(pattern, name, len) == 0 && (name[len] == '\0' || name[len] == '.'));
}

static long delay_ms(const char *name)
{
    char text[1024] = "", *rest = NULL;
    int fd = open_beside("delays", O_RDONLY);
    ssize_t len = fd >= 0 ? read(fd, text, sizeof(text) - 1) : 0;
    close_if_open(fd);
    long ms = 0;
    for (char *word = len > 0 ? strtok_r(text, " ", &rest) : NULL; word != NULL; word = strtok_r(NULL, " ", &rest)) {
        const char *number = strtok_r(NULL, "\n", &rest);
        if (number != NULL && covers(word, name))
            ms = strtol(number, NULL, 10);
    }
    return ms;
}

static void meter(const char *name)
{
    int calls = open_beside("calls", O_WRONLY | O_APPEND);
    if (calls >= 0)
        (void)dprintf(calls, "%d %s\n", getpid(), name);
    close_if_open(calls);
    close_if_open(lock("gate", LOCK_SH));

    long ms = delay_ms(name);
    if (ms == 0)
        return;
    int device = lock("serial", LOCK_EX);
    struct timespec left = {.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
    while (nanosleep(&left, &left) != 0 && errno == EINTR)
        continue;
    close_if_open(device);
}

/* Returns false if the file would get a negative length. */
static bool resize(const char *name, int change)
{
    struct stat file;
    int fd = change != 0 ? open_beside(name, O_WRONLY) : -1;
    bool fits =
        fd < 0 || (flock(fd, LOCK_EX) == 0 && fstat(fd, &file) == 0 && ftruncate(fd, file.st_size + change) == 0);
    close_if_open(fd);
    return fits;
}

/* `sign` is 1 before a call, and -1 after one that has failed. */
static bool take_places(const char *name, int sign)
{
    int objects = covers("DeriveKey", name) + covers("UnwrapKey", name) + covers("CreateObject", name);
    return resize("room", sign * (covers("DestroyObject", name) - objects)) &&
           resize("sessions", sign * (covers("CloseSession", name) - covers("OpenSession", name)));
}

static const char *signature_name(const CK_BYTE *data, CK_ULONG len, const CK_BYTE *signature)
{
    if (signature == NULL)
        return "SizeQuery";
    if (len >= strlen(COSIGNATURE) && memcmp(data, COSIGNATURE, strlen(COSIGNATURE)) == 0)
        return "Sign.cosignature";
    if (len == DIGEST_LEN)
        return "Sign.ecdsa";
    return len > DIGEST_LEN ? "Sign.checkpoint" : "Sign.other";
}

static const char *derivation_name(const CK_MECHANISM *m)
{
    return m->mechanism == CKM_ECDH1_DERIVE ? "DeriveKey.ecdh" : "DeriveKey.other";
}

/* Every function that tokend may call, apart from C_GetTokenInfo: its name, the recorded name, parameters, arguments.
 */
// clang-format off
#define SESSION CK_SESSION_HANDLE s
#define PLAIN(X, function, parameters, arguments) X(function, #function, parameters, arguments)
#define FUNCTIONS(X) \
    PLAIN(X, Initialize, (void *a), (a)) \
    PLAIN(X, Finalize, (void *a), (a)) \
    PLAIN(X, GetInfo, (CK_INFO *i), (i)) \
    PLAIN(X, GetSlotList, (CK_BBOOL p, CK_SLOT_ID *l, CK_ULONG *n), (p, l, n)) \
    PLAIN(X, GetSlotInfo, (CK_SLOT_ID d, CK_SLOT_INFO *i), (d, i)) \
    PLAIN(X, GetMechanismList, (CK_SLOT_ID d, CK_MECHANISM_TYPE *l, CK_ULONG *n), (d, l, n)) \
    PLAIN(X, GetMechanismInfo, (CK_SLOT_ID d, CK_MECHANISM_TYPE t, CK_MECHANISM_INFO *i), (d, t, i)) \
    PLAIN(X, OpenSession, (CK_SLOT_ID d, CK_FLAGS f, void *a, CK_NOTIFY n, CK_SESSION_HANDLE *s), (d, f, a, n, s)) \
    PLAIN(X, CloseSession, (SESSION), (s)) \
    PLAIN(X, CloseAllSessions, (CK_SLOT_ID d), (d)) \
    PLAIN(X, GetSessionInfo, (SESSION, CK_SESSION_INFO *i), (s, i)) \
    PLAIN(X, Login, (SESSION, CK_USER_TYPE u, CK_BYTE *p, CK_ULONG n), (s, u, p, n)) \
    PLAIN(X, Logout, (SESSION), (s)) \
    PLAIN(X, FindObjectsInit, (SESSION, CK_ATTRIBUTE *a, CK_ULONG n), (s, a, n)) \
    PLAIN(X, FindObjects, (SESSION, CK_OBJECT_HANDLE *o, CK_ULONG m, CK_ULONG *n), (s, o, m, n)) \
    PLAIN(X, FindObjectsFinal, (SESSION), (s)) \
    PLAIN(X, GetAttributeValue, (SESSION, CK_OBJECT_HANDLE o, CK_ATTRIBUTE *a, CK_ULONG n), (s, o, a, n)) \
    PLAIN(X, SetAttributeValue, (SESSION, CK_OBJECT_HANDLE o, CK_ATTRIBUTE *a, CK_ULONG n), (s, o, a, n)) \
    PLAIN(X, CreateObject, (SESSION, CK_ATTRIBUTE *a, CK_ULONG n, CK_OBJECT_HANDLE *r), (s, a, n, r)) \
    PLAIN(X, CopyObject, (SESSION, CK_OBJECT_HANDLE o, CK_ATTRIBUTE *a, CK_ULONG n, CK_OBJECT_HANDLE *r), \
          (s, o, a, n, r)) \
    PLAIN(X, DestroyObject, (SESSION, CK_OBJECT_HANDLE o), (s, o)) \
    PLAIN(X, GenerateRandom, (SESSION, CK_BYTE *r, CK_ULONG n), (s, r, n)) \
    PLAIN(X, GenerateKey, (SESSION, CK_MECHANISM *m, CK_ATTRIBUTE *a, CK_ULONG n, CK_OBJECT_HANDLE *r), \
          (s, m, a, n, r)) \
    PLAIN(X, GenerateKeyPair, (SESSION, CK_MECHANISM *m, CK_ATTRIBUTE *a, CK_ULONG n, CK_ATTRIBUTE *b, CK_ULONG k, \
                               CK_OBJECT_HANDLE *p, CK_OBJECT_HANDLE *r), (s, m, a, n, b, k, p, r)) \
    PLAIN(X, SignInit, (SESSION, CK_MECHANISM *m, CK_OBJECT_HANDLE o), (s, m, o)) \
    PLAIN(X, EncryptInit, (SESSION, CK_MECHANISM *m, CK_OBJECT_HANDLE o), (s, m, o)) \
    PLAIN(X, Encrypt, (SESSION, CK_BYTE *d, CK_ULONG n, CK_BYTE *r, CK_ULONG *l), (s, d, n, r, l)) \
    PLAIN(X, WrapKey, (SESSION, CK_MECHANISM *m, CK_OBJECT_HANDLE o, CK_OBJECT_HANDLE k, CK_BYTE *r, CK_ULONG *l), \
          (s, m, o, k, r, l)) \
    PLAIN(X, UnwrapKey, (SESSION, CK_MECHANISM *m, CK_OBJECT_HANDLE o, CK_BYTE *d, CK_ULONG l, CK_ATTRIBUTE *a, \
                         CK_ULONG n, CK_OBJECT_HANDLE *r), (s, m, o, d, l, a, n, r)) \
    X(Sign, signature_name(d, n, r), (SESSION, CK_BYTE *d, CK_ULONG n, CK_BYTE *r, CK_ULONG *l), (s, d, n, r, l)) \
    X(DeriveKey, derivation_name(m), \
      (SESSION, CK_MECHANISM *m, CK_OBJECT_HANDLE o, CK_ATTRIBUTE *a, CK_ULONG n, CK_OBJECT_HANDLE *r), \
      (s, m, o, a, n, r))
// clang-format on

#define DEFINE(function, name, parameters, arguments)                                                                  \
    static CK_RV metered_##function parameters                                                                         \
    {                                                                                                                  \
        if (!take_places(name, 1))                                                                                     \
            return CKR_DEVICE_MEMORY;                                                                                  \
        meter(name);                                                                                                   \
        CK_RV rv = inner->C_##function arguments;                                                                      \
        if (rv != CKR_OK)                                                                                              \
            (void)take_places(name, -1);                                                                               \
        return rv;                                                                                                     \
    }
FUNCTIONS(DEFINE)

static CK_RV token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *ret)
{
    meter("GetTokenInfo");
    CK_RV rv = inner->C_GetTokenInfo(slot, ret);
    char path[PATH_MAX];
    if (rv == CKR_OK && access(beside("renamed", path), F_OK) == 0)
        memset(ret->manufacturerID, 'M', sizeof(ret->manufacturerID));
    return rv;
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **function_list)
{
    char link[PATH_MAX], target[PATH_MAX]; /* a wrapped pkcs11_quirks finds its files by the name it was loaded under */
    void *library = realpath(beside("inner.so", link), target) != NULL ? dlopen(target, RTLD_NOW | RTLD_LOCAL) : NULL;
    CK_C_GetFunctionList get;
    *(void **)&get = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    if (get == NULL || get(&inner) != CKR_OK)
        return CKR_GENERAL_ERROR;
    outer = *inner;
#define INSTALL(function, name, parameters, arguments) outer.C_##function = metered_##function;
    FUNCTIONS(INSTALL)
    outer.C_GetTokenInfo = token_info;
    *function_list = &outer;
    return CKR_OK;
}
