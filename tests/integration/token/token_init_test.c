/* token_init_test: kills `enfilade-tokend init` before each kind of system call that changes a file, and runs it again.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/lib/token_case.h"
#include <assert.h>
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ptrace.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define KILLS 10u /* ENFILADE_INIT_KILLS: how many instead, spread over all steps */

static char said[4096];
static const char *program;

static int init(void)
{
    return token_world_command(
        &world, (const char *const[]){"init", "--config", world.config, "--out", world.out, NULL}, said, sizeof(said));
}

static bool changes_files(const struct __ptrace_syscall_info *call)
{
    switch (call->entry.nr) {
    case SYS_write:
    case SYS_ftruncate:
    case SYS_fsync:
    case SYS_openat:
        return call->entry.nr != SYS_openat || (call->entry.args[2] & O_CREAT) != 0;
#ifdef SYS_mkdir
    case SYS_mkdir:
    case SYS_rename:
    case SYS_link:
    case SYS_unlink:
    case SYS_rmdir:
#endif
    case SYS_mkdirat:
    case SYS_renameat:
    case SYS_linkat:
    case SYS_unlinkat:
        return true;
    default:
        return false;
    }
}

/* Runs `init` until it is about to make its change number `most`, and kills it there. Returns how many it made: fewer
 * than `most` when it came to its end. */
static unsigned init_killed_at(unsigned most)
{
    const char *argv[] = {world.program, "init", "--config", world.config, "--out", world.out, NULL};
    unsigned made = 0;
    int status = 0;
    pid_t pid = fork();
    if (pid == 0) {
        (void)ptrace(PTRACE_TRACEME, 0, NULL, NULL);
        if (freopen("/dev/null", "w", stdout) != NULL)
            (void)execv(world.program, (char **)(uintptr_t)argv);
        _exit(127);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(ptrace(PTRACE_SETOPTIONS, pid, NULL, PTRACE_O_EXITKILL | PTRACE_O_TRACESYSGOOD), 0);
    for (; WIFSTOPPED(status); assert_int_equal(waitpid(pid, &status, 0), pid)) {
        struct __ptrace_syscall_info call = {0};
        if (ptrace(PTRACE_GET_SYSCALL_INFO, pid, sizeof(call), &call) > 0 && call.op == PTRACE_SYSCALL_INFO_ENTRY &&
            changes_files(&call) && made++ == most) {
            assert_int_equal(kill(pid, SIGKILL), 0);
            assert_int_equal(waitpid(pid, &status, 0), pid);
            return most;
        }
        assert_int_equal(ptrace(PTRACE_SYSCALL, pid, NULL, NULL), 0);
    }
    assert_int_equal(status, 0);
    return made;
}

static unsigned files_in(const char *folder)
{
    unsigned count = 0;
    DIR *d = opendir(folder);
    assert(d != NULL);
    for (struct dirent *e = readdir(d); e != NULL; e = readdir(d))
        count += e->d_name[0] != '.';
    (void)closedir(d);
    return count;
}

/* Whatever it was doing: the same command ends it, once, and what it made serves. */
static void test_killed_anywhere(void **state)
{
    (void)state;
    const char *given = getenv("ENFILADE_INIT_KILLS");
    unsigned kills = given != NULL ? (unsigned)strtoul(given, NULL, 10) : KILLS;
    token_world_new(&world, program, 1);
    unsigned all = init_killed_at(~0u);
    assert_in_range(all, 100, 10000);
    token_world_free(&world);
    for (unsigned i = 0; i < kills; i++) {
        unsigned at = (unsigned)((uint64_t)all * i / kills);
        token_world_new(&world, program, 1);
        (void)init_killed_at(at);
        if (i % 3 == 1)
            (void)init_killed_at(all - at); /* and once more */
        int code = init();
        if (code != EXIT_DONE && strstr(said, "exists, and init never overwrites anything") == NULL)
            fail_msg("killed before change %u of %u: %s", at, all, said);
        token_world_start(&world);
        token_world_stop(&world);
        assert_int_equal(init(), EXIT_USAGE);
        assert_non_null(strstr(said, "identity.pem exists"));
        assert_int_equal(files_in(world.folder), 6); /* configuration, marker, softhsm2.conf, tokens, pin, out */
        if (token_world_command(&world, (const char *const[]){"pin", "--config", world.config, NULL}, said,
                                sizeof(said)) != EXIT_DONE)
            fail_msg("killed before change %u of %u: %s", at, all, said);
        token_world_free(&world);
    }
}

/* SoftHSM by its own variable, as any other module: tokens are made in place, and the second try makes them anew. */
static void test_killed_in_place(void **state)
{
    (void)state;
    char conf[128], tokens[160], line[2048];
    token_world_new(&world, program, 1);
    (void)snprintf(conf, sizeof(conf), "%s/system.conf", world.folder);
    (void)snprintf(tokens, sizeof(tokens), "%s/tokens", world.folder);
    assert_int_equal(mkdir(tokens, 0700), 0);
    FILE *f = fopen(conf, "we");
    assert_true(fprintf(f, "directories.tokendir = %s\nobjectstore.backend = file\n", tokens) > 0);
    assert_int_equal(fclose(f), 0);
    f = fopen(world.config, "r+e");
    line[fread(line, 1, sizeof(line) - 1, f)] = '\0';
    char *named = strstr(line, "softhsm_conf: ");
    assert_non_null(named);
    memset(named, ' ', strcspn(named, "\n"));
    assert_int_equal(fseek(f, 0, SEEK_SET), 0);
    assert_true(fputs(line, f) >= 0);
    assert_int_equal(fclose(f), 0);
    assert_int_equal(setenv("SOFTHSM2_CONF", conf, 1), 0);
    assert_int_equal(init_killed_at(1000), 1000); /* among the keys */
    assert_int_equal(files_in(tokens), 2);
    if (init() != EXIT_DONE)
        fail_msg("%s", said);
    assert_int_equal(files_in(tokens), 2);
    assert_int_equal(unsetenv("SOFTHSM2_CONF"), 0);
    token_world_free(&world);
}

/* Without --out the files are the configuration's neighbours, wherever the command is given. */
static void test_beside_the_configuration(void **state)
{
    (void)state;
    char path[128], here[4096];
    assert_non_null(getcwd(here, sizeof(here)));
    token_world_new(&world, program, 1);
    assert_int_equal(mkdir(world.out, 0700), 0); /* where identity: points to */
    assert_int_equal(chdir("/"), 0);
    int code =
        token_world_command(&world, (const char *const[]){"init", "--config", world.config, NULL}, said, sizeof(said));
    assert_int_equal(chdir(here), 0);
    if (code != EXIT_DONE)
        fail_msg("%s", said);
    (void)snprintf(path, sizeof(path), "%s/public.yaml", world.folder);
    assert_int_equal(access(path, F_OK), 0);
    (void)snprintf(path, sizeof(path), "%s/identity.pem", world.folder);
    assert_int_equal(access(path, F_OK), 0);
    token_world_start(&world);
    token_world_stop(&world);
    token_world_free(&world);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_beside_the_configuration),
                                       cmocka_unit_test(test_killed_in_place), cmocka_unit_test(test_killed_anywhere)};
    int rc = case_begin(argc, argv);
    program = argv[argc - 1];
    return rc != 0 ? rc : cmocka_run_group_tests_name("token_init", tests, NULL, NULL);
}
