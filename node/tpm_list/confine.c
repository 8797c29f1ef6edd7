/* confine: sets limits on time and size, and then loads a seccomp filter. */
#include "node/tpm_list/confine.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/walk/tpm_list.h"
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <seccomp.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#define MEMORY_MAX ((rlim_t)3 << 30)

/* A sanitizer reserves terabytes of addresses. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define IS_SANITIZED true
#elif defined(__has_feature)
#define IS_SANITIZED (__has_feature(address_sanitizer) || __has_feature(thread_sanitizer))
#else
#define IS_SANITIZED false
#endif

/* None of these reaches a file or another process, or stops the alarm. libseccomp skips a call that this architecture
 * lacks. */
static const int allowed[] = {
    SCMP_SYS(brk),          SCMP_SYS(mmap),       SCMP_SYS(mmap2),         SCMP_SYS(mremap),
    SCMP_SYS(munmap),       SCMP_SYS(madvise),    SCMP_SYS(mprotect),      SCMP_SYS(futex),
    SCMP_SYS(getpid),       SCMP_SYS(getrandom),  SCMP_SYS(clock_gettime), SCMP_SYS(clock_gettime64),
    SCMP_SYS(gettimeofday), SCMP_SYS(exit_group),
#ifdef MUTANTS
    SCMP_SYS(readlink), /* for mutant() */
    SCMP_SYS(readlinkat),
#endif
};

static bool lower_limit(unsigned resource, rlim_t most)
{
    struct rlimit limit;
    if (getrlimit(resource, &limit) != 0)
        return false;

    limit.rlim_cur = limit.rlim_max = (rlim_t)min_u64(limit.rlim_cur, most);
    return setrlimit(resource, &limit) == 0;
}

static bool set_limits(void)
{
    sigset_t none;
    if (sigemptyset(&none) != 0 || sigprocmask(SIG_SETMASK, &none, NULL) != 0 || signal(SIGALRM, SIG_DFL) == SIG_ERR)
        return false;
    (void)alarm(CONFINE_SECONDS);

    if (!lower_limit(RLIMIT_CORE, 0) || !lower_limit(RLIMIT_FSIZE, TPM_LIST_FILE_MAX))
        return false;
    return IS_SANITIZED || lower_limit(RLIMIT_AS, MEMORY_MAX);
}

/* These three return 0 or a negative errno. */
static int allow_on(scmp_filter_ctx filter, int call, scmp_datum_t fd)
{
    const struct scmp_arg_cmp is_fd = {.arg = 0, .op = SCMP_CMP_EQ, .datum_a = fd};
    return seccomp_rule_add_array(filter, SCMP_ACT_ALLOW, call, 1, &is_fd);
}

static int add_rules(scmp_filter_ctx filter)
{
    for (size_t i = 0; i < COUNT_OF(allowed); i++)
        TRY(seccomp_rule_add(filter, SCMP_ACT_ALLOW, allowed[i], 0));
    if (IS_SANITIZED) /* ASan asks for it before each call that does not return */
        TRY(seccomp_rule_add(filter, SCMP_ACT_ALLOW, SCMP_SYS(sigaltstack), 0));

    TRY(allow_on(filter, SCMP_SYS(read), STDIN_FILENO));
    TRY(allow_on(filter, SCMP_SYS(write), STDOUT_FILENO));
    return allow_on(filter, SCMP_SYS(write), STDERR_FILENO);
}

/* A call fails instead of ending the process, because the C library and OpenSSL try files that they can do without. */
static int load_filter(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ERRNO(EPERM));
    if (filter == NULL)
        return -ENOMEM;

    int rc = add_rules(filter);
    if (rc == 0)
        rc = seccomp_load(filter);
    seccomp_release(filter);
    return rc;
}

int confine(struct err *err)
{
    /* OpenSSL reads its configuration and loads its providers now, while it can. */
    if (OPENSSL_init_crypto(OPENSSL_INIT_LOAD_CONFIG | OPENSSL_INIT_NO_ATEXIT, NULL) != 1)
        return err_set(err, ERR_UNAVAILABLE, "OpenSSL cannot be initialised");
    if (!set_limits())
        return err_set(err, ERR_UNAVAILABLE, "the limits on time and size cannot be set: %s", strerror(errno));
    if (mutant("TPM_LIST_CONFINED"))
        return 0;

    const int rc = load_filter();
    if (rc != 0)
        return err_set(err, ERR_UNAVAILABLE, "the kernel refuses a seccomp filter: %s", strerror(-rc));
    if (open("/", O_RDONLY | O_CLOEXEC) >= 0 || errno != EPERM)
        return err_set(err, ERR_UNAVAILABLE, "the seccomp filter has no effect");
    return 0;
}
