/* secure_heap_root: has the leak check search OpenSSL's secure heap for pointers.
 *
 * Only a build with AddressSanitizer links this file, into the programs that exit without OpenSSL's exit handler. */
#include <openssl/crypto.h>
#include <stdint.h>
#include <stdlib.h>

void __lsan_register_root_region(const void *start, size_t len);
void search_secure_heap_too(void);

#define PAGE_LEN 4096u

/* OpenSSL's exit handler has not run, so its random generators are still in the secure heap, with pointers to
 * ordinary memory. OpenSSL does not say where that heap is, but it says of any address whether it is inside. */
void search_secure_heap_too(void)
{
    const uint8_t *inside = CRYPTO_secure_malloc_initialized() ? OPENSSL_secure_malloc(1) : NULL;
    if (inside == NULL)
        return;

    const uint8_t *from = inside - (uintptr_t)inside % PAGE_LEN, *to = from;
    while (CRYPTO_secure_allocated(from - PAGE_LEN))
        from -= PAGE_LEN;
    while (CRYPTO_secure_allocated(to))
        to += PAGE_LEN;
    __lsan_register_root_region(from, (size_t)(to - from));
}

/* The sanitizer has registered its check earlier, so that runs later. */
__attribute__((constructor)) static void search_at_exit(void)
{
    (void)atexit(search_secure_heap_too);
}
