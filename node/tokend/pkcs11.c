/* pkcs11: load a module, find tokens, log in. */
#include "node/tokend/pkcs11.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/yaml.h"
#include "node/tokend/pkcs11_codes.h"
#include "node/tokend/pkcs11_slots.h"
#include "node/tokend/sessions.h"
#include "node/tokend/watchdog.h"
#include <assert.h>
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define PIN_LEN_MAX 255

static const struct pkcs11_tracer *tracer; /* NULL, except in probe */

void pkcs11_trace(const struct pkcs11_tracer *with)
{
    tracer = with;
}

void pkcs11_call_done(void)
{
    sessions_check_signal();
    watchdog_reset();
}

int pkcs11_ok(CK_RV rv, struct err *err, const char *format, ...)
{
    pkcs11_call_done();
    if (rv == CKR_OK)
        return 0;

    char what[200];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(what, sizeof(what), format, ap);
    va_end(ap);

    bool is_unable = rv == CKR_MECHANISM_INVALID || rv == CKR_MECHANISM_PARAM_INVALID ||
                     rv == CKR_ATTRIBUTE_TYPE_INVALID || rv == CKR_FUNCTION_NOT_SUPPORTED;
    return err_set(err, is_unable ? ERR_CONFIG : ERR_TOKEN, "%s: %s (0x%lx)%s%s", what, pkcs11_codes_name(rv), rv,
                   tracer != NULL ? tracer->explain(rv) : "", pkcs11_codes_cure(rv));
}

int pkcs11_environment(const struct tokend_config *c, struct err *err)
{
    if (c->softhsm_conf[0] != '\0' && setenv("SOFTHSM2_CONF", c->softhsm_conf, 1) != 0)
        return err_set(err, ERR_NOMEM, "SOFTHSM2_CONF: %s", strerror(errno));
    return 0;
}

static int load_one(const char *field, const char *path, const char *parameters, struct partition *t, struct err *err)
{
    t->library = dlopen(path, RTLD_NOW | RTLD_LOCAL);
    if (t->library == NULL)
        return err_set(err, ERR_CONFIG, "%s: %s", field, dlerror());

    CK_FUNCTION_LIST *call = NULL;
    CK_C_GetFunctionList get;
    void *symbol = dlsym(t->library, "C_GetFunctionList");
    memcpy(&get, &symbol, sizeof(get));
    if (symbol == NULL || get(&call) != CKR_OK)
        return err_set(err, ERR_CONFIG, "%s: %s is not a PKCS#11 module", field, path);

    struct {
        CK_C_INITIALIZE_ARGS standard;
        void *reserved; /* NSS reads one more */
    } args = {.standard = {.flags = CKF_OS_LOCKING_OK}};
    if (parameters[0] != '\0')
        args.standard.pReserved = (void *)(uintptr_t)parameters;
    CK_RV rv = call->C_Initialize(&args);
    if (rv != CKR_CRYPTOKI_ALREADY_INITIALIZED) /* two paths may lead to one library */
        TRY(pkcs11_ok(rv, err, "%s %s: C_Initialize", field, path));

    t->call = tracer != NULL ? tracer->wrap(call) : call;
    return 0;
}

int pkcs11_load(const struct tokend_config *c, struct pkcs11 *ret, struct err *err)
{
    struct pkcs11 p = {.is_one_token = c->log_token[0] == '\0', .dialect = c->dialect};
    struct partition *first = &p.token[PKCS11_MAIN], *log = &p.token[PKCS11_LOG];
    first->accept = c->accept;
    log->accept = c->log_accept;
    TRY(pkcs11_environment(c, err));

    int rc = load_one("module", c->module, c->module_parameters, first, err);
    if (rc == 0 && c->log_module[0] != '\0')
        rc = load_one("log_module", c->log_module, "", log, err);
    else
        log->call = first->call;

    if (rc != 0) {
        pkcs11_unload(&p);
        return rc;
    }
    *ret = p;
    return 0;
}

void pkcs11_unload(struct pkcs11 *p)
{
    sessions_close_all();
    for (struct partition *t = p->token; t < p->token + PKCS11_TOKEN_COUNT; t++) {
        if (t->library != NULL && t->call != NULL)
            (void)t->call->C_Finalize(NULL);
        if (t->library != NULL)
            (void)dlclose(t->library);
        *t = (struct partition){0};
    }
}

/* The token pads its serial number with blanks, and it may not be printable. */
static void copy_serial(const CK_TOKEN_INFO *info, char *ret)
{
    size_t len = sizeof(info->serialNumber);
    while (len > 0 && info->serialNumber[len - 1] == ' ')
        len--;
    for (size_t i = 0; i < len; i++)
        ret[i] = (char)(info->serialNumber[i] > 0x20 && info->serialNumber[i] < 0x7f ? info->serialNumber[i] : '?');
    ret[len] = '\0';
}

int pkcs11_find(CK_FUNCTION_LIST *call, const char *name, CK_SLOT_ID *ret_slot, struct err *err)
{
    struct pkcs11_slots found;
    const char *kind = pkcs11_slots_is_uri(name) ? "URI" : "label";
    TRY(pkcs11_ok(pkcs11_slots_find(call, name, &found), err, "C_GetSlotList"));

    if (found.count == 0)
        return err_set(err, ERR_NOT_FOUND,
                       "no token has the %s \"%s\"; %senfilade-tokend probe MODULE lists the existing tokens", kind,
                       name, pkcs11_slots_is_uri(name) ? "" : "enfilade-tokend init creates it, ");

    *ret_slot = found.id[0];
    if (found.count == 1)
        return 0;

    CK_TOKEN_INFO info;
    char serial[2][sizeof(info.serialNumber) + 1];
    for (size_t i = 0; i < 2; i++) {
        TRY(pkcs11_ok(call->C_GetTokenInfo(found.id[i], &info), err, "C_GetTokenInfo"));
        copy_serial(&info, serial[i]);
    }
    return err_set(err, ERR_KEYS,
                   "%lu tokens have the %s \"%s\", with the serial numbers %s and %s: select one as "
                   "pkcs11:serial=NUMBER, or remove the one that is not this node's with the token's own tool "
                   "(SoftHSM: softhsm2-util --delete-token --serial NUMBER)",
                   found.count, kind, name, serial[0], serial[1]);
}

static int open_session(struct partition *t, const char *name, bool write, struct err *err)
{
    CK_TOKEN_INFO info;
    assert(t->call != NULL);
    TRY(pkcs11_find(t->call, name, &t->slot, err));
    TRY(pkcs11_ok(t->call->C_GetTokenInfo(t->slot, &info), err, "token %s: C_GetTokenInfo", name));
    TRY(pkcs11_pin_allowed(info.flags, name, err));

    static const char softhsm[] = "SoftHSM", yubico[] = "Yubico";
    t->is_yubihsm = memcmp(info.manufacturerID, yubico, sizeof(yubico) - 1) == 0;
    t->is_softhsm = memcmp(info.manufacturerID, softhsm, sizeof(softhsm) - 1) == 0;
    memcpy(t->serial, info.serialNumber, sizeof(t->serial));

    /* CloudHSM has no read-only sessions. */
    bool is_read_only = sessions_open(t->call, t->slot, false, &t->session) == CKR_OK;
    if (is_read_only && !write)
        return 0;

    TRY(pkcs11_ok(sessions_open(t->call, t->slot, true, &t->write_session), err, "token %s: C_OpenSession", name));
    if (!is_read_only)
        t->session = t->write_session;
    return 0;
}

bool pkcs11_use_write_session(struct partition *t)
{
    if (t->session == t->write_session)
        return false;
    if (t->write_session == CK_INVALID_HANDLE && sessions_open(t->call, t->slot, true, &t->write_session) != CKR_OK)
        return false;

    t->session = t->write_session;
    return true;
}

bool pkcs11_has_sessions(const struct partition *t, size_t count)
{
    const CK_FLAGS flags = CKF_SERIAL_SESSION | (t->session == t->write_session ? CKF_RW_SESSION : 0);
    CK_SESSION_HANDLE sessions[4 * TOKEND_WORKERS_MAX];
    size_t opened = 0;
    for (; opened < count && opened < COUNT_OF(sessions); opened++) {
        watchdog_reset(); /* a signal waits, because only this function can close these sessions */
        if (t->call->C_OpenSession(t->slot, flags, NULL, NULL, &sessions[opened]) != CKR_OK)
            break;
    }

    for (size_t i = 0; i < opened; i++) {
        watchdog_reset();
        (void)t->call->C_CloseSession(sessions[i]);
    }
    return opened == count;
}

bool pkcs11_offers(const struct partition *t, CK_MECHANISM_TYPE mechanism, CK_FLAGS flag)
{
    CK_MECHANISM_INFO info;
    return t->session != CK_INVALID_HANDLE && t->call->C_GetMechanismInfo(t->slot, mechanism, &info) == CKR_OK &&
           (info.flags & flag) != 0;
}

static int login_one(struct partition *t, const char *name, const char *pin_file, const struct secret *pin, bool write,
                     struct err *err)
{
    TRY(pkcs11_pin_try(pin_file, name, err));

    CK_RV verdict = CKR_OK;
    int rc = open_session(t, name, write, err);
    if (rc == 0) {
        verdict =
            t->call->C_Login(t->session, CKU_USER, (CK_UTF8CHAR *)(uintptr_t)secret_borrow(pin).p, secret_len(pin));
        rc = pkcs11_pin_verdict(verdict, pin_file, name, err);
    }

    pkcs11_pin_tried(pin_file, name, verdict);
    return rc;
}

int pkcs11_login(struct pkcs11 *p, const struct tokend_config *c, const struct secret *pin, bool write, struct err *err)
{
    struct partition *log = &p->token[PKCS11_LOG];
    p->writer = write ? c : NULL;
    TRY(login_one(&p->token[PKCS11_MAIN], c->token, c->pin_file, pin, write, err));

    if (p->is_one_token) {
        *log = p->token[PKCS11_MAIN];
        log->library = NULL;
        return 0;
    }

    if (c->log_pin_file[0] == '\0')
        return login_one(log, c->log_token, c->pin_file, pin, write, err);

    struct secret *log_pin = NULL;
    TRY(pkcs11_pin(c->log_pin_file, &log_pin, err));
    int rc = login_one(log, c->log_token, c->log_pin_file, log_pin, write, err);
    secret_free(log_pin);
    return rc;
}

int pkcs11_reload(struct pkcs11 *p, struct err *err)
{
    const struct pkcs11 before = *p;
    assert(before.writer != NULL);

    pkcs11_unload(p);
    TRY(pkcs11_load(before.writer, p, err));
    p->dialect = before.dialect; /* probe varies both */
    for (size_t i = 0; i < PKCS11_TOKEN_COUNT; i++)
        p->token[i].accept = before.token[i].accept;

    struct secret *pin = NULL;
    TRY(pkcs11_pin(before.writer->pin_file, &pin, err));
    int rc = pkcs11_login(p, before.writer, pin, true, err);
    secret_free(pin);
    return rc;
}

/* ---- states of the PIN */

int pkcs11_pin_allowed(CK_FLAGS flags, const char *label, struct err *err)
{
    if ((flags & CKF_USER_PIN_LOCKED) != 0)
        return err_set(err, ERR_CONFIG,
                       "token %s: its PIN is locked after failed logins (CKF_USER_PIN_LOCKED): its security officer "
                       "must unlock it with the token's own tool",
                       label);
    if ((flags & CKF_USER_PIN_FINAL_TRY) != 0)
        return err_set(err, ERR_CONFIG,
                       "token %s: one more wrong PIN locks it (CKF_USER_PIN_FINAL_TRY), so tokend does not try: log in "
                       "once with the token's own tool, and put that PIN into pin_file",
                       label);
    if ((flags & CKF_USER_PIN_COUNT_LOW) != 0)
        log_warn("token %s: a wrong PIN was entered since the last login (CKF_USER_PIN_COUNT_LOW)", label);
    return 0;
}

static bool is_wrong(CK_RV verdict)
{
    return verdict == CKR_PIN_INCORRECT || verdict == CKR_PIN_INVALID || verdict == CKR_PIN_LEN_RANGE;
}

int pkcs11_pin_verdict(CK_RV rv, const char *pin_file, const char *label, struct err *err)
{
    if (rv == CKR_USER_ALREADY_LOGGED_IN)
        return 0;
    if (rv == CKR_PIN_LOCKED)
        return err_set(err, ERR_CONFIG,
                       "token %s: its PIN is locked (CKR_PIN_LOCKED): its security officer must unlock it with the "
                       "token's own tool; then start tokend again",
                       label);
    if (rv == CKR_PIN_EXPIRED)
        return err_set(err, ERR_CONFIG,
                       "token %s: its PIN has expired (CKR_PIN_EXPIRED): run enfilade-tokend pin to change it", label);
    if (is_wrong(rv))
        return err_set(err, ERR_CONFIG, "pin_file: %s does not hold the PIN of token %s (%s)", pin_file, label,
                       pkcs11_codes_name(rv));
    return pkcs11_ok(rv, err, "token %s: C_Login", label);
}

/* ---- the PIN's file */

struct pin_file {
    dev_t device;
    ino_t inode;
    struct timespec changed;
};
struct pin_tries {
    pthread_mutex_t turn;    /* held during a login */
    struct pin_file refused; /* the last file whose PIN a token refused */
    CK_RV why;
};
static struct pin_file read_last;
static struct pin_tries not_shared = {.turn = PTHREAD_MUTEX_INITIALIZER};
static struct pin_tries *tries = &not_shared; /* in memory that tokend's processes share */

int pkcs11_pin_share(struct err *err)
{
    struct pin_tries *p = mmap(NULL, sizeof(*p), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (p == MAP_FAILED)
        return err_set(err, ERR_NOMEM, "shared memory: %s", strerror(errno));

    pthread_mutexattr_t a;
    if (pthread_mutexattr_init(&a) != 0 || pthread_mutexattr_setpshared(&a, PTHREAD_PROCESS_SHARED) != 0 ||
        pthread_mutexattr_setrobust(&a, PTHREAD_MUTEX_ROBUST) != 0 || pthread_mutex_init(&p->turn, &a) != 0)
        return err_set(err, ERR_NOMEM, "shared memory: cannot create a lock");

    tries = p;
    return 0;
}

static bool was_refused(const struct pin_file *f)
{
    const struct pin_file *r = &tries->refused;
    return r->inode != 0 && r->inode == f->inode && r->device == f->device && r->changed.tv_sec == f->changed.tv_sec &&
           r->changed.tv_nsec == f->changed.tv_nsec;
}

static int say_wrong(const char *path, CK_RV verdict, struct err *err)
{
    return err_set(
        err, ERR_CONFIG,
        "pin_file: the token refused the PIN of %s (%s), so it is not tried again until the file changes: write "
        "the right PIN into it. If the token has this PIN by now, `touch` the file",
        path, pkcs11_codes_name(verdict));
}

static int say_refused(const char *path, struct err *err)
{
    if (is_wrong(tries->why))
        return say_wrong(path, tries->why, err);
    return err_set(err, ERR_CONFIG, "pin_file: the token refused the PIN of %s (%s), so it is not tried again: %s",
                   path, pkcs11_codes_name(tries->why),
                   tries->why == CKR_PIN_LOCKED ? "have its security officer unlock it, and restart tokend"
                                                : "run enfilade-tokend pin to change it");
}

/* A wrong PIN is also noted beside its file, because every restart, and every nightly backup, would use up one of the
 * token's tries. The note names the token, whose name may be what was wrong. It omits the device, whose number can
 * change at a reboot. */
struct refusal_note {
    char path[TOKEND_PATH_MAX + 16], file[80], text[TOKEND_PATH_MAX + 128];
};

static struct refusal_note note_for(const char *path, const char *token, CK_RV verdict)
{
    struct refusal_note n;
    (void)snprintf(n.path, sizeof(n.path), "%s.refused", path);
    (void)snprintf(n.file, sizeof(n.file), "inode %ju, changed at %jd.%09ld", (uintmax_t)read_last.inode,
                   (intmax_t)read_last.changed.tv_sec, read_last.changed.tv_nsec);
    (void)snprintf(n.text, sizeof(n.text), "%s, token %s, code %lu\n", n.file, token, verdict);
    return n;
}

static int check_not_refused(const char *path, const char *token, struct err *err)
{
    if (was_refused(&read_last))
        return say_refused(path, err);

    const struct refusal_note n = note_for(path, token, CKR_OK);
    CLEANUP(buf_done) struct buf found;
    if (file_read(n.path, sizeof(n.text), &found, NULL) != 0)
        return 0;

    if (!bytes_start_with(buf_view(&found), n.file))
        (void)unlink(n.path);
    for (CK_RV verdict = CKR_PIN_INCORRECT; is_wrong(verdict); verdict++) /* their numbers are consecutive */
        if (bytes_is(buf_view(&found), note_for(path, token, verdict).text))
            return say_wrong(path, verdict, err);
    return 0;
}

int pkcs11_pin_try(const char *path, const char *token, struct err *err)
{
    int rc = pthread_mutex_lock(&tries->turn);
    if (rc == EOWNERDEAD) /* its holder died during a login */
        rc = pthread_mutex_consistent(&tries->turn);
    if (rc != 0)
        return err_set(err, ERR_INTERNAL, "pin_file: cannot acquire the login lock: %s", strerror(rc));

    rc = check_not_refused(path, token, err);
    if (rc != 0)
        (void)pthread_mutex_unlock(&tries->turn);
    return rc;
}

void pkcs11_pin_tried(const char *path, const char *token, CK_RV verdict)
{
    if (is_wrong(verdict) || verdict == CKR_PIN_LOCKED || verdict == CKR_PIN_EXPIRED) {
        tries->refused = read_last;
        tries->why = verdict;
    }

    const struct refusal_note n = note_for(path, token, verdict);
    struct err why = {0};
    if (is_wrong(verdict) && file_write(n.path, bytes_str(n.text), 0600, &why) != 0)
        log_warn("the next start will try this PIN again, because %s", why.text);
    (void)pthread_mutex_unlock(&tries->turn);
}

static int say_length(const char *path, struct err *err)
{
    return err_set(err, ERR_CONFIG, "pin_file: %s must hold 1 to %d bytes", path, PIN_LEN_MAX);
}

/* Checks the file before it is opened, so a refused PIN is not even read. This runs without the login lock, and
 * pkcs11_pin_try checks again. */
static int check_pin_file(const char *path, struct pin_file *ret, struct err *err)
{
    struct stat st;
    if (lstat(path, &st) != 0)
        return err_set(err, ERR_CONFIG, "pin_file: %s: %s; enfilade-tokend init creates it", path, strerror(errno));
    if (!S_ISREG(st.st_mode))
        return err_set(err, ERR_CONFIG, "pin_file: %s is not a regular file", path);
    if (st.st_uid != geteuid() || (st.st_mode & 077) != 0)
        return err_set(err, ERR_CONFIG, "pin_file: %s must belong to uid %u with mode 0400", path, (unsigned)geteuid());

    struct pin_file file = {st.st_dev, st.st_ino, st.st_ctim};
    if (was_refused(&file))
        return say_refused(path, err);
    if (st.st_size < 1)
        return say_length(path, err);
    *ret = file;
    return 0;
}

/* Removes a byte order mark and one line end, which editors and echo add. */
static struct bytes bare_pin(struct bytes text)
{
    static const uint8_t mark[] = {0xef, 0xbb, 0xbf};
    if (text.len >= sizeof(mark) && memcmp(text.p, mark, sizeof(mark)) == 0)
        text = BYTES(text.p + sizeof(mark), text.len - sizeof(mark));

    if (text.len > 0 && text.p[text.len - 1] == '\n') {
        text.len--;
        if (text.len > 0 && text.p[text.len - 1] == '\r')
            text.len--;
    }
    return text;
}

int pkcs11_pin(const char *path, struct secret **ret_pin, struct err *err)
{
    TRY(check_pin_file(path, &read_last, err));

    struct secret *text = NULL;
    unsigned uid = 0;
    int rc = file_read_private(path, &text, &uid, err);
    if (rc != 0) /* it is empty, went away, or became another file */
        return err_wrap(err, rc != ERR_NOMEM ? ERR_CONFIG : rc, "pin_file");

    struct bytes pin = bare_pin(secret_borrow(text));
    if (uid != geteuid())
        rc = err_set(err, ERR_CONFIG, "pin_file: %s changed while it was read", path);
    else if (pin.len < 1 || pin.len > PIN_LEN_MAX)
        rc = say_length(path, err);
    else if (secret_copy(pin, ret_pin) != 0)
        rc = err_set(err, ERR_NOMEM, "pin_file: out of memory");
    secret_free(text);
    return rc;
}

static void put(struct template *t, CK_ATTRIBUTE_TYPE type, const void *value, size_t len)
{
    assert(t->count < TEMPLATE_MAX);
    t->at[t->count++] = (CK_ATTRIBUTE){type, (void *)(uintptr_t)value, len};
}

void template_flag(struct template *t, CK_ATTRIBUTE_TYPE type, bool value)
{
    static const CK_BBOOL no = CK_FALSE, yes = CK_TRUE;
    put(t, type, value ? &yes : &no, sizeof(CK_BBOOL));
}

void template_number(struct template *t, CK_ATTRIBUTE_TYPE type, CK_ULONG value)
{
    assert(t->count < TEMPLATE_MAX);
    t->number[t->count] = value;
    put(t, type, &t->number[t->count], sizeof(CK_ULONG));
}

void template_bytes(struct template *t, CK_ATTRIBUTE_TYPE type, struct bytes value)
{
    put(t, type, value.p, value.len);
}

void template_drop(struct template *t, CK_ATTRIBUTE_TYPE type)
{
    CK_ULONG kept = 0;
    for (CK_ULONG i = 0; i < t->count; i++)
        if (t->at[i].type != type)
            t->at[kept++] = t->at[i];
    t->count = kept;
}
