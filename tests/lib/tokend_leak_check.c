/* tokend_leak_check: looks for leaks in tokend's commands and workers, which leave through _exit.
 *
 * Only a build with AddressSanitizer links this file into enfilade-tokend, with the linker option --wrap=_exit. */
#include <dlfcn.h>
#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

void __lsan_do_leak_check(void);
void __lsan_ignore_object(void *object);
void search_secure_heap_too(void); /* secure_heap_root.c */
_Noreturn void __real__exit(int status);
__attribute__((visibility("hidden"))) _Noreturn void __wrap__exit(int status);

/* SoftHSM leaks the curve's name, an ASN.1 string or object, with each Ed25519 key and signature. A suppression could
 * tell that from other leaks only with slow stack traces, because OpenSSL has no frame pointers. */
static void *allocate(size_t len, const char *file, int line)
{
    (void)line;
    void *p = malloc(len);
    if (p != NULL && file != NULL && (strstr(file, "/asn1_lib.c") != NULL || strstr(file, "/a_object.c") != NULL))
        __lsan_ignore_object(p);
    return p;
}

__attribute__((constructor)) static void ignore_leak_of_softhsm(void)
{
    (void)CRYPTO_set_mem_functions(allocate, NULL, NULL);
}

/* What a PKCS#11 module has kept in its own variables would be unreachable if the module were unloaded. */
__attribute__((visibility("default"))) int dlclose(void *handle)
{
    (void)handle;
    return 0;
}

_Noreturn void __wrap__exit(int status)
{
    search_secure_heap_too();
    __lsan_do_leak_check();
    __real__exit(status);
}
