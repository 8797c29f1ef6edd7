/* open_command: `enfilade recover open` combines the contributions, envelope by envelope, and writes the values. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/normalize.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/secret/recover/contribution.h"
#include "orchestrator/admin/key/recovery_key.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/client/path.h"
#include "orchestrator/seal/payload_file.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

struct answer {
    const char *path;
    struct buf text;
    struct contribution contribution;
    struct secret *key; /* NULL if the file is unusable */
    struct err fault;   /* the first one */
    name_text holder;   /* whose key it names; "" until an envelope has that key */
    size_t wrong_count;
};

struct opening {
    struct operands operands; /* the directory, and then the contributions */
    const char *out, *payloads;
    bool json;

    struct buf request_text, output;
    struct json j;
    struct recovery_request request;
    struct opened_recovery_key key;
    struct answer answers[CLI_LIST_MAX];
    size_t answer_count, recovered_count;
    int exit_code;
};

/* ---- the contributions */

/* A file that is not a valid contribution is no error. It leaves a->key NULL, and sets a->fault. */
static int read_answer(const struct opening *o, struct answer *a, struct err *err)
{
    CLEANUP(buf_done) struct buf raw = {0};
    TRY(file_read(a->path, CONTRIBUTION_MAX, &raw, err));
    if (normalize_text(buf_view(&raw), &a->text, NULL, &a->fault) != 0)
        return 0;
    if (contribution_parse(buf_view(&a->text), &o->request, &a->contribution, &a->fault) != 0)
        return 0;

    if (contribution_key(&a->contribution, &o->key.private, &a->key, &a->fault) == ERR_VERSION)
        return err_set(err, ERR_VERSION, "%s", a->fault.text); /* this machine's fault, not the holder's */
    return 0;
}

static int read_inputs(struct opening *o, struct err *err)
{
    TRY(recovery_request_read(path_in(o->operands.at[0], RECOVER_REQUEST_FILE).text, &o->request_text, &o->request,
                              err));
    if (o->out == NULL && o->request.count > 1)
        return err_set(err, ERR_USAGE, "the request is for %zu secrets: name a directory with --out", o->request.count);

    const struct path key = path_in(o->operands.at[0], RECOVER_REQUEST_KEY);
    TRY(recovery_key_open(&(struct recovery_key_source){key.text, NULL}, &o->key, err));
    if (memcmp(o->key.private.point, o->request.key, EC_POINT_LEN) != 0 ||
        (o->request.mlkem_len > 0 && o->key.private.mlkem_seed == NULL))
        return err_set(err, ERR_USAGE, "%s is not the key of this request", key.text);

    for (size_t i = 1; i < o->operands.count; i++) {
        struct answer *a = &o->answers[o->answer_count++];
        a->path = o->operands.at[i];
        TRY(read_answer(o, a, err));
    }
    return 0;
}

/* Returns false if the answer is wrong for this envelope. */
static bool take_share(struct answer *a, const struct document *d, struct secret *shares[RECOVERY_KEYS_MAX])
{
    if (a->key == NULL)
        return false;

    uint8_t wrapped[RECOVERY_SEALED_LEN];
    if (!contribution_next(&a->contribution, wrapped))
        return true;

    const int index = recovery_find_share(&d->envelope, a->contribution.key);
    if (index >= 0 && a->holder[0] == '\0')
        WORDS_COPY(a->holder, d->envelope.recovery.shares[index].name);

    struct secret *share = NULL;
    if (index < 0 || recovery_share_unwrap(d, (size_t)index, a->key, wrapped, &share) != 0) {
        if (a->wrong_count++ == 0)
            (void)err_set(&a->fault, ERR_COMMITMENT, "its share for %s is not the one that the owner sealed",
                          recovery_request_name_of(d));
        return false;
    }

    secret_free(shares[index]);
    shares[index] = share;
    return true;
}

static int combine(struct opening *o, const struct document *d, struct secret **ret_key, struct err *err)
{
    struct secret *shares[RECOVERY_KEYS_MAX] = {NULL};
    bool are_right = true;
    for (size_t i = 0; i < o->answer_count; i++)
        are_right &= take_share(&o->answers[i], d, shares);

    int rc = recovery_share_combine(&d->envelope, shares, ret_key, err);
    for (size_t i = 0, named = 0; i < d->envelope.recovery.count; i++) {
        const size_t used = strlen(err->text);
        if (rc == ERR_QUORUM && shares[i] == NULL)
            (void)snprintf(err->text + used, sizeof(err->text) - used, "%s%s", named++ == 0 ? "; ask " : " or ",
                           d->envelope.recovery.shares[i].name);
        secret_free(shares[i]);
    }
    return rc == ERR_QUORUM && !are_right ? ERR_COMMITMENT : rc;
}

/* ---- the values */

static int write_piece(void *arg, struct bytes piece)
{
    const int *fd = arg;
    return io_write_all(*fd, piece) == 0 ? 0 : ERR_IO;
}

static int deliver(const struct opening *o, const struct document *d, const struct secret *key, int fd, struct err *err)
{
    if (d->envelope.payload.len == 0 && o->payloads == NULL)
        return err_set(err, ERR_USAGE, "its value is in a separate file: name that file's directory with --payloads");

    CLEANUP(payload_source_done) struct payload_source source = {.left = 0};
    int rc = payload_find(d, o->payloads, &source, err);
    if (rc == 0)
        rc = payload_deliver(d, &source, key, write_piece, &fd, err);
    if (rc == ERR_IO && err->code == 0)
        (void)err_set(err, rc, "the value cannot be written: %s", strerror(errno));
    return rc;
}

/* The file gets its name only when it is complete. */
static int write_file(const struct opening *o, const struct document *d, const struct secret *key, const char *path,
                      struct err *err)
{
    char partial[PATH_MAX + 8];
    WORDS_COPY_BYTES(partial, BYTES(path, (size_t)(strrchr(path, '/') - path)));
    TRY(path_make_directories(partial, 0700, err));

    (void)snprintf(partial, sizeof(partial), "%s.part", path);
    (void)unlink(partial);
    const int fd = open(partial, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return file_fault(partial, errno, "written", err);
    alloc_remove_on_exit(partial);

    int rc = deliver(o, d, key, fd, err);
    if (rc == 0 && (fsync(fd) != 0 || rename(partial, path) != 0))
        rc = file_fault(path, errno, "written", err);
    (void)close(fd);
    if (rc != 0)
        (void)unlink(partial);
    TRY(rc);

    return file_sync_folder(path, err);
}

static void report_secret(struct opening *o, const struct document *d, const char *path, const char *outcome,
                          const struct err *failure)
{
    const char *name = recovery_request_name_of(d);
    if (o->json) {
        json_open(&o->j, NULL, '{');
        json_text(&o->j, "name", name);
        json_number(&o->j, "version", d->version);
        json_text(&o->j, "outcome", failure->code != 0 ? "failed" : outcome);
        json_text(&o->j, failure->code != 0 ? "error" : "file", failure->code != 0 ? err_name(failure->code) : path);
        if (failure->code != 0)
            json_text(&o->j, "text", failure->text);
        json_close(&o->j, '}');
    } else if (failure->code != 0) {
        (void)fprintf(stderr, "enfilade: %s was not recovered: %s\n", name, failure->text);
    } else if (o->out != NULL) {
        printf("%s: %s\n", path, outcome);
    }
}

/* A secret that fails does not stop the others. */
static int recover_one(void *arg, const struct requested_envelope *e, struct err *err)
{
    struct opening *o = arg;
    const struct document *d = e->document;
    char path[PATH_MAX] = "";
    if (o->out != NULL && snprintf(path, sizeof(path), "%s/%s@%" PRIu64, o->out, recovery_request_name_of(d),
                                   d->version) >= (int)sizeof(path))
        return err_set(err, ERR_USAGE, "--out: the path is too long");

    struct secret *key = NULL;
    struct err why = {0};
    const bool exists = o->out != NULL && access(path, F_OK) == 0;
    int rc = combine(o, d, &key, &why);
    if (rc == 0 && !exists && o->out != NULL)
        rc = write_file(o, d, key, path, &why);
    else if (rc == 0 && !exists)
        rc = deliver(o, d, key, STDOUT_FILENO, &why);
    secret_free(key);

    why.code = rc;
    report_secret(o, d, path, exists ? "kept" : "recovered", &why);
    o->recovered_count += rc == 0;
    if (rc != 0 && (int)err_exit(rc) > o->exit_code)
        o->exit_code = (int)err_exit(rc);
    return 0;
}

/* ---- the command */

static void report_wrong(struct opening *o, const struct answer *a)
{
    if (o->json) {
        json_open(&o->j, NULL, '{');
        json_text(&o->j, "file", a->path);
        json_text(&o->j, "holder", a->holder);
        json_number(&o->j, "shares", a->wrong_count);
        json_text(&o->j, "text", a->fault.text);
        json_close(&o->j, '}');
        return;
    }

    (void)fprintf(stderr, "enfilade: the contribution %s%s%s is wrong: %s", a->path,
                  a->holder[0] != '\0' ? " in the name of " : "", a->holder, a->fault.text);
    if (a->wrong_count > 1)
        (void)fprintf(stderr, ", and neither are %zu others", a->wrong_count - 1);
    (void)fputc('\n', stderr);
}

static int recover_all(struct opening *o, struct err *err)
{
    TRY(read_inputs(o, err));

    o->j = json_begin(&o->output);
    json_open(&o->j, "secrets", '[');
    int rc = recovery_request_each(&o->request, recover_one, o, err);
    json_close(&o->j, ']');

    json_open(&o->j, "wrong", '[');
    for (size_t i = 0; i < o->answer_count; i++)
        if (o->answers[i].fault.code != 0)
            report_wrong(o, &o->answers[i]);
    json_close(&o->j, ']');
    json_end(&o->j);
    TRY(rc);

    if (o->json && cli_print(&o->output) != EXIT_DONE)
        return EXIT_INTERNAL;
    if (!o->json)
        (void)fprintf(stderr, "enfilade: %zu of %zu recovered%s%s\n", o->recovered_count, o->request.count,
                      o->exit_code == EXIT_DONE ? ". Now delete " : "",
                      o->exit_code == EXIT_DONE ? o->operands.at[0] : "");
    return o->exit_code;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct opening *o = arguments;
    if ((o->json && o->out == NULL) || (o->out != NULL && o->out[0] == '\0'))
        return err_set(err, ERR_USAGE, "recover open: name a directory with --out; --json needs one");

    o->operands = operands;
    buf_init(&o->output, RECOVERY_REQUEST_MAX);
    const int result = recover_all(o, err);

    for (size_t i = 0; i < o->answer_count; i++) {
        secret_free(o->answers[i].key);
        buf_done(&o->answers[i].text);
    }
    recovery_key_close(&o->key);
    buf_done(&o->request_text);
    buf_done(&o->output);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct opening, out, "out", "DIR",
                "Write each value to DIR/NAME@VERSION. An existing file is kept. Without this option, the value of a "
                "request for one secret is written to stdout, and --json cannot be used."),
    OPTION_TEXT(struct opening, payloads, "payloads", "DIR",
                "The directory with the large values, as `recover export` writes it."),
    OPTION_JSON(struct opening, json),
};

static const char description[] =
    "DIR is the directory that `recover request` wrote. A wrong contribution is named, and the others are used. Run "
    "the command again when more have arrived. Delete DIR afterwards, because its key and the contributions open the "
    "secrets again. The command needs no network.";
static const char exit_codes[] = "0 all were recovered, 1 internal, 2 usage or a missing large value, 4 too few "
                                 "contributions, 5 too few are right, or a large value is damaged.";

const struct command command_recover_open = {
    .operands = "DIR CONTRIBUTION...",
    .operands_min = 2,
    .operands_max = CLI_LIST_MAX,
    COMMAND_OPTIONS(struct opening, options),
    .description = description,
    .example = "enfilade recover open request alice.txt bob.txt --out recovered",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
