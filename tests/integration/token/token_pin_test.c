/* token_pin_test: tests PIN files as people write them, the states of a PIN, two tokens with one label, and a signal
 * during the start. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/yaml.h"
#include "node/tokend/pkcs11.h"
#include "tests/lib/token_case.h"
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char said[4096], mood[128];

/* ---- the scene */

static int command(const char *verb)
{
    return token_world_command(&world, (const char *const[]){verb, "--config", world.config, NULL}, said, sizeof(said));
}

static void write_text(const char *path, const char *text, size_t len)
{
    (void)unlink(path);
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    assert_int_equal(write(fd, text, len), len);
    assert_int_equal(close(fd), 0);
}

static void set_mood(CK_FLAGS flags, CK_RV verdict)
{
    char text[64], path[160];
    int n = snprintf(text, sizeof(text), "%lx %lx\n", flags, verdict);
    write_text(mood, text, (size_t)n);
    (void)snprintf(path, sizeof(path), "%s.logins", mood);
    write_text(path, "", 0);
}

static unsigned logins(void)
{
    char path[160];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s.logins", mood);
    assert_int_equal(stat(path, &st), 0);
    return (unsigned)st.st_size;
}

/* Keys of SoftHSM, from then on behind the moody module. */
static int start(void **state)
{
    struct buf text;
    struct err err = {0};
    (void)state;
    assert_int_equal(case_start(state), 0);
    token_world_stop(&world);
    (void)snprintf(mood, sizeof(mood), "%s/mood", world.folder);
    assert_int_equal(setenv("ENFILADE_PIN_STATE", mood, 1), 0);
    assert_int_equal(file_read(world.config, 4096, &text, &err), 0);
    const char *yaml = buf_cstr(&text), *at = strstr(yaml, WORLD_MODULE);
    assert_non_null(at);
    const char *module = getenv("ENFILADE_PIN_STATES_MODULE");
    assert_non_null(module);
    FILE *f = fopen(world.config, "we");
    assert_non_null(f);
    assert_true(fprintf(f, "%.*s%s%s", (int)(at - yaml), yaml, module, at + strlen(WORLD_MODULE)) > 0);
    assert_int_equal(fclose(f), 0);
    buf_done(&text);
    set_mood(0, 0);
    return 0;
}

/* ---- the file */

static void test_pin_as_people_write_it(void **state)
{
    (void)state;
    static const struct {
        const char *before, *behind;
        bool good;
    } forms[] = {{"", "\n", true}, {"", "\r\n", true}, {"\xef\xbb\xbf", "\r\n", true}, {"", "\n\n", false}};
    char path[128], pin[65] = "", text[80];
    (void)snprintf(path, sizeof(path), "%s/pin", world.folder);
    FILE *f = fopen(path, "re");
    assert_non_null(f);
    assert_int_equal(fread(pin, 1, 64, f), 64);
    (void)fclose(f);
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        int n = snprintf(text, sizeof(text), "%s%s%s", forms[i].before, pin, forms[i].behind);
        write_text(path, text, (size_t)n);
        if (forms[i].good) {
            token_world_start(&world);
            token_world_stop(&world);
        } else { /* one line end is dropped, not all */
            assert_int_equal(command("run"), EXIT_USAGE);
            assert_non_null(strstr(said, "does not hold the PIN of token enfilade (CKR_PIN_INCORRECT)"));
        }
    }
    write_text(path, "\n", 1);
    assert_int_equal(command("run"), EXIT_USAGE);
    assert_non_null(strstr(said, "must hold 1 to 255 bytes"));
    write_text(path, pin, 64);
}

/* ---- states */

static void touch_pin(void)
{
    char path[128];
    (void)snprintf(path, sizeof(path), "%s/pin", world.folder);
    assert_int_equal(utimensat(AT_FDCWD, path, NULL, 0), 0);
}

static void test_a_wrong_pin_is_tried_once_however_often_tokend_starts(void **state)
{
    (void)state;
    set_mood(0, CKR_PIN_INCORRECT);
    assert_int_equal(command("run"), EXIT_USAGE);
    assert_int_equal(command("list"), EXIT_USAGE);
    assert_int_equal(command("run"), EXIT_USAGE);
    assert_int_equal(logins(), 1);
    assert_non_null(strstr(said, "`touch` the file"));

    set_mood(0, 0);
    touch_pin();
    token_world_start(&world);
    token_world_stop(&world);
}

/* Exit code 2, on which no service manager starts it again; and of the tries that are left none is used up. */
static void test_states(void **state)
{
    (void)state;
    static const struct {
        CK_FLAGS flags;
        CK_RV verdict;
        unsigned logins;
        const char *name, *remedy;
    } cases[] = {
        {CKF_USER_PIN_LOCKED, 0, 0, "CKF_USER_PIN_LOCKED", "security officer"},
        {CKF_USER_PIN_FINAL_TRY, 0, 0, "CKF_USER_PIN_FINAL_TRY", "log in once with the token's own tool"},
        {CKF_USER_PIN_COUNT_LOW, CKR_PIN_INCORRECT, 1, "CKF_USER_PIN_COUNT_LOW", "does not hold the PIN"},
        {0, CKR_USER_PIN_NOT_INITIALIZED, 1, "NOT_INITIALIZED", "initialise the partition"},
        {0, CKR_PIN_LOCKED, 1, "CKR_PIN_LOCKED", "security officer"},
        {0, CKR_PIN_EXPIRED, 1, "CKR_PIN_EXPIRED", "enfilade-tokend pin"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        set_mood(cases[i].flags, cases[i].verdict);
        touch_pin();
        assert_int_equal(command("run"),
                         cases[i].verdict == CKR_USER_PIN_NOT_INITIALIZED ? EXIT_UNAVAILABLE : EXIT_USAGE);
        if (strstr(said, cases[i].name) == NULL || strstr(said, cases[i].remedy) == NULL)
            fail_msg("%s: %s", cases[i].name, said);
        assert_int_equal(logins(), cases[i].logins);
    }
    set_mood(0, CKR_PIN_EXPIRED); /* the remedy that was named */
    if (command("pin") != EXIT_DONE)
        fail_msg("%s", said);
    set_mood(0, 0);
    token_world_start(&world);
    token_world_stop(&world);
}

/* Workers that come after the PIN was locked do not try it one after another. */
static void test_workers_do_not_try_again(void **state)
{
    (void)state;
    struct message get = {.type = MESSAGE_TOKEN_PUBLIC_GET, .token_public_get = {.id = 1}};
    pid_t worker[8];
    token_world_start(&world);
    int fd = case_dial("");
    message_free(case_call(fd, &get));
    set_mood(0, CKR_PIN_LOCKED);
    size_t count = 0;
    while ((count = token_world_workers(&world, worker, 8)) < 2)
        (void)poll(NULL, 0, 5);
    for (size_t i = 0; i < count; i++)
        assert_int_equal(kill(worker[i], SIGKILL), 0);
    pid_t last = 0;
    for (unsigned seen = 0; seen < 4; (void)poll(NULL, 0, 5)) /* others came, and went */
        if (token_world_workers(&world, worker, 8) > 0 && worker[0] != last) {
            last = worker[0];
            seen++;
        }
    assert_int_equal(logins(), 1);
    (void)close(fd);
    set_mood(0, 0);
    token_world_stop(&world);
}

/* ---- two tokens, and a signal */

static void make_second(void)
{
    struct tokend_config c;
    struct pkcs11 p;
    struct err err = {0};
    CK_SLOT_ID slot[8];
    CK_ULONG count = 8;
    CK_UTF8CHAR label[32], officer[] = "12345678";
    memset(label, ' ', sizeof(label));
    memcpy(label, "enfilade", 8);
    if (tokend_config_load(world.config, &c, &err) != 0 || pkcs11_load(&c, &p, &err) != 0 ||
        p.token[PKCS11_MAIN].call->C_GetSlotList(CK_TRUE, slot, &count) != CKR_OK ||
        p.token[PKCS11_MAIN].call->C_InitToken(slot[count - 1], officer, sizeof(officer) - 1, label) != CKR_OK)
        _exit(1);
    _exit(0);
}

static void test_two_tokens(void **state)
{
    (void)state;
    int status = -1;
    pid_t pid = fork();
    if (pid == 0)
        make_second();
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    assert_int_equal(command("run"), EXIT_USAGE);
    const char *at = strstr(said, "2 tokens have the label \"enfilade\", with the serial numbers ");
    assert_non_null(at);
    assert_non_null(strstr(said, "remove the one that is not this node's"));
    char first[17] = "", second[17] = "";
    assert_int_equal(sscanf(strstr(at, "numbers "), "numbers %16[0-9a-f] and %16[0-9a-f]", first, second), 2);
    assert_string_not_equal(first, second);
}

static void test_hangup_while_starting(void **state)
{
    (void)state;
    char hold[160], held[160], out[160];
    int status = -1;
    (void)snprintf(hold, sizeof(hold), "%s.hold", mood);
    (void)snprintf(held, sizeof(held), "%s.held", mood);
    (void)snprintf(out, sizeof(out), "%s.out", mood);
    write_text(hold, "", 0);
    write_text(out, "", 0);
    pid_t pid = fork();
    if (pid == 0) {
        (void)alarm(60);
        if (freopen(out, "w", stdout) != NULL)
            (void)execl(world.program, world.program, "run", "--config", world.config, (char *)NULL);
        _exit(127);
    }
    while (access(held, F_OK) != 0)
        (void)poll(NULL, 0, 5);
    assert_int_equal(kill(pid, SIGHUP), 0);
    assert_int_equal(unlink(hold), 0);
    while (access(world.socket, F_OK) != 0 && waitpid(pid, &status, WNOHANG) == 0)
        (void)poll(NULL, 0, 5);
    assert_int_equal(status, -1); /* it serves */
    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pin_as_people_write_it),
        cmocka_unit_test(test_a_wrong_pin_is_tried_once_however_often_tokend_starts),
        cmocka_unit_test(test_states),
        cmocka_unit_test(test_workers_do_not_try_again),
        cmocka_unit_test(test_hangup_while_starting),
        cmocka_unit_test(test_two_tokens), /* last: the second one stays */
    };
    int rc = case_begin(argc, argv);
    return rc != 0 ? rc : cmocka_run_group_tests_name("token_pin", tests, start, case_end);
}
