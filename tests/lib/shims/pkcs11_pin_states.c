/* pkcs11_pin_states: a PKCS#11 module for tests: SoftHSM, but for what a file says about the PIN.
 *
 * ENFILADE_PIN_STATE names the file, with "FLAGS VERDICT" in hex: what is added to CK_TOKEN_INFO.flags, and what
 * C_Login returns unless it is 0.
 *
 * Beside it, FILE.logins grows by a byte with every C_Login. While there is a FILE.hold, C_Initialize does not return,
 * and has made FILE.held. */
#include <dlfcn.h>
#include <fcntl.h>
#include <p11-kit/pkcs11.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define REAL "/usr/lib/softhsm/libsofthsm2.so"

static CK_FUNCTION_LIST *real, mine;

static void read_mood(CK_FLAGS *ret_flags, CK_RV *ret_verdict)
{
    FILE *f = fopen(getenv("ENFILADE_PIN_STATE"), "re");
    if (f == NULL || fscanf(f, "%lx %lx", ret_flags, ret_verdict) != 2)
        abort();
    (void)fclose(f);
}

static int make_file(const char *suffix, int flags)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "%s%s", getenv("ENFILADE_PIN_STATE"), suffix);
    return open(path, flags | O_CLOEXEC, 0600);
}

static CK_RV initialize(void *args)
{
    int held = make_file(".hold", O_RDONLY);
    if (held >= 0)
        (void)close(make_file(".held", O_WRONLY | O_CREAT));
    while (held >= 0) {
        (void)close(held);
        (void)poll(NULL, 0, 5);
        held = make_file(".hold", O_RDONLY);
    }
    return real->C_Initialize(args);
}

static CK_RV token_info(CK_SLOT_ID slot, CK_TOKEN_INFO *ret)
{
    CK_FLAGS flags = 0;
    CK_RV ignored = 0, rv = real->C_GetTokenInfo(slot, ret);
    read_mood(&flags, &ignored);
    if (rv == CKR_OK && (ret->flags & CKF_TOKEN_INITIALIZED) != 0)
        ret->flags |= flags;
    return rv;
}

static CK_RV login(CK_SESSION_HANDLE s, CK_USER_TYPE user, CK_UTF8CHAR *pin, CK_ULONG len)
{
    CK_FLAGS ignored = 0;
    CK_RV verdict = CKR_OK;
    int fd = make_file(".logins", O_WRONLY | O_CREAT | O_APPEND);
    if (write(fd, "x", 1) != 1)
        abort();
    (void)close(fd);
    read_mood(&ignored, &verdict);
    return verdict != CKR_OK ? verdict : real->C_Login(s, user, pin, len);
}

CK_RV C_GetFunctionList(CK_FUNCTION_LIST **ret)
{
    CK_C_GetFunctionList get;
    void *library = dlopen(REAL, RTLD_NOW | RTLD_LOCAL);
    *(void **)&get = library != NULL ? dlsym(library, "C_GetFunctionList") : NULL;
    if (get == NULL || get(&real) != CKR_OK)
        return CKR_GENERAL_ERROR;
    mine = *real;
    mine.C_Initialize = initialize;
    mine.C_GetTokenInfo = token_info;
    mine.C_Login = login;
    *ret = &mine;
    return CKR_OK;
}
