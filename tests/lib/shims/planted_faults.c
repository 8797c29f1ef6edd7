/* planted_faults: preloaded into a sanitized program, makes a memory error when it gets a signal.
 *
 * SIGRTMAX overflows a heap block, SIGRTMAX - 1 uses one after it was freed, and SIGRTMAX - 2 leaks some. The
 * sanitizer sees the first two although this library is not instrumented, because they happen inside memset. */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#define BLOCK_LEN 24u
#define LEAKED_COUNT 10 /* a register or the stack may still point to one of them */

/* Through these pointers, the compiler cannot remove or diagnose the errors. */
static void *(*volatile allocate)(size_t) = malloc;
static void (*volatile release)(void *) = free;
static void *(*volatile fill)(void *, int, size_t) = memset;

static void on_signal(int number)
{
    void *block = allocate(BLOCK_LEN);
    if (number == SIGRTMAX) {
        (void)fill(block, 0, BLOCK_LEN + 1);
    } else if (number == SIGRTMAX - 1) {
        release(block);
        (void)fill(block, 0, BLOCK_LEN);
    } else {
        for (int i = 0; i < LEAKED_COUNT; i++)
            (void)allocate(BLOCK_LEN);
    }
}

__attribute__((constructor)) static void install(void)
{
    const struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART};
    for (int number = SIGRTMAX - 2; number <= SIGRTMAX; number++)
        (void)sigaction(number, &action, NULL);
}
