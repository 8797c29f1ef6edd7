/* softhsm: what of a private copy of a token folder comes back, on any file system; the PIN's file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/net/identity.h"
#include "node/tokend/pkcs11.h"
#include "node/tokend/serve.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/vault.h"
#include "proto/frame.h"
#include <dirent.h>
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

static char folder[64];
static struct tokend_config config;
static bool unknown; /* a file system that does not say what a name is */

static bool changing; /* the PIN, as soon as somebody looks into a folder */
static void put_new_pin(void);

struct dirent *__real_readdir(DIR *d);
struct dirent *__wrap_readdir(DIR *d);
struct dirent *__wrap_readdir(DIR *d)
{
    struct dirent *e = __real_readdir(d);
    if (e == NULL && changing)
        put_new_pin();
    if (e != NULL && unknown)
        e->d_type = DT_UNKNOWN;
    return e;
}

static const char *at(const char *format, ...) __attribute__((format(printf, 1, 2)));
static const char *at(const char *format, ...)
{
    static char path[4][256];
    static unsigned turn;
    char *p = path[turn++ % 4];
    int n = snprintf(p, 256, "%s/", folder);
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(p + n, 256 - (size_t)n, format, ap);
    va_end(ap);
    return p;
}

static void put(const char *path, const char *text)
{
    struct err err = {0};
    if (file_write(path, bytes_str(text), 0600, &err) != 0)
        fail_msg("%s", err.text);
}

static void assert_text(const char *path, const char *want)
{
    struct buf b;
    struct err err = {0};
    if (file_read(path, 4096, &b, &err) != 0)
        fail_msg("%s", err.text);
    assert_string_equal(buf_cstr(&b), want);
    buf_done(&b);
}

static int remove_one(const char *path, const struct stat *st, int type, struct FTW *where)
{
    (void)st;
    (void)type;
    (void)where;
    return remove(path);
}

/* Two tokens, "a" and "b", as SoftHSM lays them out. */
static int make(void **state)
{
    (void)state;
    unknown = false;
    (void)snprintf(folder, sizeof(folder), "%s/enfilade-softhsm-XXXXXX",
                   getenv("TMPDIR") != NULL ? getenv("TMPDIR") : "/tmp");
    assert_non_null(mkdtemp(folder));
    memset(&config, 0, sizeof(config));
    (void)snprintf(config.softhsm_conf, sizeof(config.softhsm_conf), "%s", at("softhsm2.conf"));
    (void)snprintf(config.socket, sizeof(config.socket), "%s", at("sock"));
    char text[256];
    (void)snprintf(text, sizeof(text), "directories.tokendir = %s/\n", at("tokens"));
    put(config.softhsm_conf, text);
    assert_int_equal(mkdir(at("tokens"), 0700), 0);
    for (const char *t = "ab"; *t != '\0'; t++) {
        assert_int_equal(mkdir(at("tokens/%c", *t), 0700), 0);
        put(at("tokens/%c/token.object", *t), "old");
        put(at("tokens/%c/1.object", *t), "key");
    }
    return 0;
}

static int clean(void **state)
{
    (void)state;
    unknown = false;
    return nftw(folder, remove_one, 16, FTW_DEPTH | FTW_PHYS);
}

static void change_pin(unsigned tokens, int code)
{
    struct tokend_config copy;
    struct err err = {0};
    assert_int_equal(softhsm_copy(&config, &copy, &err), 0);
    for (const char *t = "ab"; *t != '\0'; t++)
        put(at("sock.copy-%ld/tokens/%c/token.object", (long)getpid(), *t), "new");
    assert_int_equal(softhsm_put_back(&config, &copy, tokens, &err), code);
    softhsm_drop(&config, getpid());
}

static void test_put_back(void **state)
{
    (void)state;
    unknown = true;
    change_pin(2, 0);
    assert_text(at("tokens/a/token.object"), "new");
    assert_text(at("tokens/b/token.object"), "new");
}

/* Who would throw away the old PIN now loses the token. */
static void test_put_back_too_few(void **state)
{
    (void)state;
    change_pin(3, ERR_INTEGRITY);
}

/* A tokend that starts clears away after the dead; a change of PIN may be at work. */
static void test_drop_all(void **state)
{
    (void)state;
    struct tokend_config copy;
    struct err err = {0};
    pid_t dead = fork();
    if (dead == 0)
        _exit(0);
    assert_int_equal(waitpid(dead, NULL, 0), dead);
    assert_int_equal(softhsm_copy(&config, &copy, &err), 0);
    assert_int_equal(mkdir(at("sock.copy-%ld", (long)dead), 0700), 0);
    assert_int_equal(mkdir(at("sock.copy-what"), 0700), 0);
    softhsm_drop_all(&config);
    assert_text(at("sock.copy-%ld/tokens/a/1.object", (long)getpid()), "key");
    assert_int_not_equal(access(at("sock.copy-%ld", (long)dead), F_OK), 0);
    assert_int_not_equal(access(at("sock.copy-what"), F_OK), 0);
}

static struct tokend_config copy_beside(void)
{
    struct tokend_config copy;
    struct err err = {0};
    assert_int_equal(mkdir(at("tokens.new"), 0700), 0); /* an interrupted one's */
    put(at("tokens.new/rest"), "rest");
    if (softhsm_copy_beside(&config, &copy, &err) != 0)
        fail_msg("%s", err.text);
    assert_int_not_equal(access(at("tokens.new/rest"), F_OK), 0);
    for (const char *t = "ab"; *t != '\0'; t++) /* a login rewrites both */
        put(at("tokens.new/tokens/%c/token.object", *t), "new");
    return copy;
}

static ino_t inode(const char *path)
{
    struct stat st;
    assert_int_equal(stat(path, &st), 0);
    return st.st_ino;
}

static void test_exchange(void **state)
{
    (void)state;
    struct err err = {0};
    ino_t a = inode(at("tokens/a")), b = inode(at("tokens/b"));
    unknown = true;
    struct tokend_config copy = copy_beside();
    put(at("tokens.new/tokens/b/2.object"), "other");
    assert_int_equal(unlink(at("tokens.new/tokens/b/1.object")), 0);
    if (softhsm_exchange(&config, &copy, &err) != 0)
        fail_msg("%s", err.text);
    softhsm_drop_beside(&config);
    assert_int_not_equal(access(at("tokens.new"), F_OK), 0);
    assert_int_equal(inode(at("tokens/a")), a);
    assert_text(at("tokens/a/token.object"), "old"); /* not touched */
    assert_int_not_equal(inode(at("tokens/b")), b);
    assert_text(at("tokens/b/token.object"), "new");
    assert_text(at("tokens/b/2.object"), "other");
    assert_int_not_equal(access(at("tokens/b/1.object"), F_OK), 0);
}

static void test_exchange_of_none_or_two(void **state)
{
    (void)state;
    struct err err = {0};
    struct tokend_config copy = copy_beside();
    assert_int_equal(softhsm_exchange(&config, &copy, &err), ERR_INTEGRITY);
    put(at("tokens.new/tokens/a/2.object"), "other");
    assert_int_equal(unlink(at("tokens.new/tokens/b/1.object")), 0);
    assert_int_equal(softhsm_exchange(&config, &copy, &err), ERR_INTEGRITY);
    assert_text(at("tokens/b/1.object"), "key");
    assert_int_not_equal(access(at("tokens/a/2.object"), F_OK), 0);
}

static void pin_refused(const char *path, const char *words)
{
    struct secret *pin = NULL;
    struct err err = {0};
    assert_int_equal(pkcs11_pin(path, &pin, &err), ERR_CONFIG);
    assert_null(pin);
    if (strstr(err.text, words) == NULL)
        fail_msg("%s", err.text);
}

static void test_pin_file(void **state)
{
    (void)state;
    struct secret *pin = NULL;
    struct err err = {0};
    char text[300];
    (void)alarm(20); /* nobody waits for a FIFO's writer */
    assert_int_equal(mkfifo(at("fifo"), 0600), 0);
    pin_refused(at("fifo"), "regular file");
    pin_refused(at("none"), "init creates it");
    put(at("empty"), "");
    pin_refused(at("empty"), "1 to 255 bytes");
    memset(text, 'x', sizeof(text) - 1);
    text[256] = '\0';
    put(at("long"), text);
    pin_refused(at("long"), "1 to 255 bytes");
    put(at("pin"), "1234");
    assert_int_equal(symlink(at("pin"), at("link")), 0);
    pin_refused(at("link"), "regular file");
    assert_int_equal(pkcs11_pin(at("pin"), &pin, &err), 0);
    assert_true(bytes_is(secret_borrow(pin), "1234"));
    secret_free(pin);
    assert_int_equal(pkcs11_pin_try(at("pin"), "t", &err), 0);
    pkcs11_pin_tried(at("pin"), "t", CKR_PIN_INCORRECT);
    pin_refused(at("pin"), "not tried again");
    assert_int_equal(chmod(at("pin"), 0640), 0);
    pin_refused(at("pin"), "mode 0400");
    (void)alarm(0);
}

static void put_new_pin(void)
{
    changing = false;
    put(at("pin.new"), "new");
    assert_int_equal(rename(at("pin.new"), at("pin")), 0);
}

/* Of a login that ends where the module is loaded. */
static void set_scene(void)
{
    put(at("pin"), "old");
    (void)snprintf(config.pin_file, sizeof(config.pin_file), "%s", at("pin"));
    (void)snprintf(config.identity, sizeof(config.identity), "%s", at("identity.pem"));
    (void)snprintf(config.module, sizeof(config.module), "%s", at("no-module"));
}

/* The tokens of before refuse the new PIN, or those of after the old one: is the new file blamed for it? */
static bool new_is_blamed(void)
{
    struct secret *pin = NULL;
    struct err err = {0};
    if (changing || pkcs11_pin_try(config.pin_file, "t", &err) != 0)
        return true;
    pkcs11_pin_tried(at("pin"), "t", CKR_PIN_INCORRECT);
    bool blamed = pkcs11_pin(config.pin_file, &pin, &err) != 0;
    if (!blamed)
        secret_free(pin);
    return blamed;
}

static void test_pin_changed_at_login(void **state)
{
    (void)state;
    struct vault v;
    struct err err = {0};
    set_scene();
    changing = true;
    assert_int_equal(vault_open(&config, &v, &err), ERR_CONFIG);
    assert_non_null(strstr(err.text, "no-module"));
    assert_false(new_is_blamed());
}

static void write_identity(void)
{
    void *key = NULL;
    struct buf der, pem;
    struct err err = {0};
    buf_init(&der, 8192);
    buf_init(&pem, 8192);
    assert_int_equal(identity_key_new(&key), 0);
    assert_int_equal(identity_self_signed(key, "n1", 1000, 4102444800000, &der, &err), 0);
    assert_int_equal(identity_cert_to_pem(buf_view(&der), &pem), 0);
    assert_int_equal(file_write(config.identity, buf_view(&pem), 0644, &err), 0);
    identity_key_free(key);
    buf_done(&der);
    buf_done(&pem);
}

static void test_pin_changed_at_leaf(void **state)
{
    (void)state;
    int fd[2], status;
    struct buf out;
    struct message m = {.type = MESSAGE_TOKEN_LEAF, .token_leaf = {.id = 1}};
    set_scene();
    write_identity();
    buf_init(&out, 1024);
    assert_int_equal(record_pack(&m, &out, NULL), 0);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fd), 0);
    assert_int_equal(send(fd[0], out.p, out.len, 0), out.len);
    buf_done(&out);
    pid_t pid = fork();
    if (pid == 0) { /* as tokend does: it leaves its memory behind */
        changing = true;
        _exit(serve_leaf(&config, fd[1]) != SERVE_EXIT_CLOSED || new_is_blamed());
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    (void)close(fd[0]);
    (void)close(fd[1]);
}

#define WORKERS 8

/* -> 1 when the wrong PIN reached the token */
static int try_wrong_pin(int gate)
{
    char byte;
    struct secret *pin = NULL;
    struct err err = {0};
    int rc = pkcs11_pin(at("pin"), &pin, &err);
    if (rc == 0 && read(gate, &byte, 1) == 0) /* until the others have read it too */
        rc = pkcs11_pin_try(at("pin"), "t", &err);
    if (rc != 0)
        return strstr(err.text, "not tried again") != NULL ? 0 : 2;
    (void)usleep(20000); /* the token thinks */
    pkcs11_pin_tried(at("pin"), "t", CKR_PIN_INCORRECT);
    return 1;
}

/* Real tokens lock themselves after a few wrong tries, and workers come in crowds. */
static void test_wrong_pin_tried_once(void **state)
{
    (void)state;
    int gate[2], status, tried = 0;
    struct err err = {0};
    put(at("pin"), "wrong");
    assert_int_equal(pkcs11_pin_share(&err), 0);
    assert_int_equal(pipe(gate), 0);
    pid_t pid = fork();
    if (pid == 0) /* one that dies while it logs in holds up nobody */
        _exit(pkcs11_pin_try(at("pin"), "t", &err));
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_int_equal(status, 0);
    for (int i = 0; i < WORKERS; i++) {
        pid = fork();
        if (pid == 0) {
            (void)alarm(20);
            (void)close(gate[1]);
            _exit(try_wrong_pin(gate[0]));
        }
    }
    (void)usleep(100000);
    (void)close(gate[1]);
    for (int i = 0; i < WORKERS; i++) {
        assert_true(wait(&status) > 0 && WIFEXITED(status) && WEXITSTATUS(status) < 2);
        tried += WEXITSTATUS(status);
    }
    assert_int_equal(tried, 1);
    (void)close(gate[0]);
}

int main(void)
{
    struct err err = {0};
    if (secret_setup(&err) != 0)
        return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_put_back, make, clean),
        cmocka_unit_test_setup_teardown(test_put_back_too_few, make, clean),
        cmocka_unit_test_setup_teardown(test_drop_all, make, clean),
        cmocka_unit_test_setup_teardown(test_exchange, make, clean),
        cmocka_unit_test_setup_teardown(test_exchange_of_none_or_two, make, clean),
        cmocka_unit_test_setup_teardown(test_pin_file, make, clean),
        cmocka_unit_test_setup_teardown(test_pin_changed_at_login, make, clean),
        cmocka_unit_test_setup_teardown(test_pin_changed_at_leaf, make, clean),
        cmocka_unit_test_setup_teardown(test_wrong_pin_tried_once, make, clean),
    };
    return cmocka_run_group_tests_name("softhsm", tests, NULL, NULL);
}
