/* cosigner: the checks of add-checkpoint, in the order of the specification. */
#include "node/witness/cosigner.h"
#include "common/base/file.h"
#include "common/ledger/cosign.h"
#include "common/ledger/submission.h"
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FOLDER_MAX (PATH_MAX - 2 * HASH_LEN - 16)

struct cosigner {
    const struct node_config *config;
    char folder[FOLDER_MAX];
    struct ed25519_key *secret;
    struct note_key key;
    bool is_durable[WITNESS_LOGS_MAX]; /* its file: the last write of it in this process succeeded */
    bool has_forked[WITNESS_LOGS_MAX]; /* said, and kept */
};

struct adding {
    size_t number; /* of the log */
    struct submission submission;
    struct checkpoint last, next;
    char path[PATH_MAX];
};

static int load_key(struct cosigner *c, struct err *err)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/key.pem", c->folder);
    TRY(file_make_folder(c->folder, 0700, err));
    if (access(path, F_OK) == 0 || errno != ENOENT)
        return ed25519_key_load(path, &c->secret, err);
    if (ed25519_key_new(&c->secret) != 0)
        return err_set(err, ERR_NOMEM, "no key can be made");
    TRY(ed25519_key_save(c->secret, path, err));
    TRY(file_sync_folder(path, err));
    return file_sync_folder(c->folder, err);
}

int cosigner_open(const struct node_config *config, struct cosigner **ret, struct err *err)
{
    struct cosigner *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_set(err, ERR_NOMEM, "out of memory");
    c->config = config;
    int len = snprintf(c->folder, sizeof(c->folder), "%s/witness", config->state);
    int rc = len < FOLDER_MAX ? load_key(c, err) : err_set(err, ERR_CONFIG, "field state: the path is too long");
    if (rc != 0) {
        cosigner_close(c);
        return rc;
    }
    (void)snprintf(c->key.name, sizeof(c->key.name), "%s/%s/witness", config->network, config->name);
    ed25519_key_public(c->secret, c->key.public);
    *ret = c;
    return 0;
}

void cosigner_close(struct cosigner *c)
{
    if (c != NULL)
        ed25519_key_free(c->secret);
    free(c);
}

const struct note_key *cosigner_key(const struct cosigner *c)
{
    return &c->key;
}

/* ---- what it remembers */

/* A log without a file is empty so far; one whose file cannot be read is not. */
static int recall(const struct cosigner *c, struct adding *a, struct err *err)
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    struct buf note;
    sha256(bytes_str(a->next.origin), hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(a->path, sizeof(a->path), "%s/%s", c->folder, hex);
    if (access(a->path, F_OK) != 0 && errno == ENOENT) {
        sha256(bytes_str(""), a->last.root);
        return 0;
    }
    int rc = file_read(a->path, HTTP_POST_MAX, &note, err);
    if (rc == 0 &&
        (checkpoint_peek(buf_view(&note), &a->last, NULL) != 0 || strcmp(a->last.origin, a->next.origin) != 0))
        rc = err_set(err, ERR_INTEGRITY, "%s is damaged: put the log's last cosigned checkpoint there", a->path);
    buf_done(&note);
    return rc;
}

/* Anybody can send a log's newest checkpoint again: that costs no write. */
static int remember(struct cosigner *c, const struct adding *a, struct err *err)
{
    if (a->next.size == a->last.size && c->is_durable[a->number])
        return 0;
    int rc = file_write(a->path, a->submission.note, 0600, err);
    c->is_durable[a->number] = rc == 0;
    return rc;
}

/* Two roots of one size, both signed by the log. The file it has will move on, so both are kept. */
static void keep_fork(struct cosigner *c, const struct adding *a, struct err *ret_alarm)
{
    char path[PATH_MAX + 8];
    struct buf both;
    if (c->has_forked[a->number] || a->last.size == 0)
        return;
    c->has_forked[a->number] = true;
    (void)snprintf(path, sizeof(path), "%s.fork", a->path);
    int rc = file_read(a->path, 2 * HTTP_POST_MAX, &both, NULL);
    buf_put(&both, a->submission.note);
    if (rc == 0)
        rc = buf_ok(&both) ? file_write(path, buf_view(&both), 0600, NULL) : ERR_NOMEM;
    buf_done(&both);
    (void)err_set(ret_alarm, ERR_EQUIVOCATION, "%s has signed two roots of size %" PRIu64 "; both checkpoints %s %s",
                  a->next.origin, a->next.size, rc == 0 ? "are in" : "could not be written to", path);
}

/* ---- one request */

static enum http_code refuse(struct cosigner_answer *ret, enum http_code code, const char *text)
{
    buf_printf(&ret->body, "%s\n", text);
    return code;
}

static enum http_code conflict(const struct adding *a, struct cosigner_answer *ret)
{
    ret->type = SUBMISSION_SIZE_TYPE;
    buf_printf(&ret->body, "%" PRIu64 "\n", a->last.size);
    return HTTP_CONFLICT;
}

/* The configuration has no log of the node's own network. */
static enum http_code identify(const struct cosigner *c, struct bytes request, struct adding *a,
                               struct cosigner_answer *ret)
{
    const struct witness_log *logs = c->config->witness_logs;
    struct err why = {.code = 0};
    if (submission_parse(request, &a->submission, &why) != 0 ||
        checkpoint_peek(a->submission.note, &a->next, &why) != 0)
        return refuse(ret, HTTP_BAD_REQUEST, why.text);
    while (a->number < c->config->witness_log_count && strcmp(logs[a->number].origin, a->next.origin) != 0)
        a->number++;
    if (a->number == c->config->witness_log_count)
        return refuse(ret, HTTP_NOT_FOUND, "this log is not witnessed here");
    if (checkpoint_open_any(a->submission.note, &logs[a->number].key, logs[a->number].origin, &a->next, &why) != 0)
        return refuse(ret, HTTP_FORBIDDEN, why.text);
    if (a->submission.old_size > a->next.size)
        return refuse(ret, HTTP_BAD_REQUEST, "the old size is larger than the checkpoint's");
    return HTTP_OK;
}

static enum http_code advance(struct cosigner *c, struct adding *a, struct cosigner_answer *ret)
{
    const struct submission *s = &a->submission;
    if (recall(c, a, &ret->alarm) != 0)
        return refuse(ret, HTTP_FAILED, "the witness cannot read what it cosigned last");
    bool is_fork = a->next.size == a->last.size && memcmp(a->next.root, a->last.root, HASH_LEN) != 0;
    if (is_fork)
        keep_fork(c, a, &ret->alarm);
    if (is_fork || s->old_size != a->last.size)
        return conflict(a, ret);
    if (merkle_verify_consistency(a->last.size, a->last.root, a->next.size, a->next.root, s->proof, s->count) != 0)
        return refuse(ret, HTTP_UNPROCESSABLE, "the consistency proof does not hold");
    if (remember(c, a, &ret->alarm) != 0)
        return refuse(ret, HTTP_FAILED, "the witness cannot keep the checkpoint");
    return HTTP_OK;
}

void cosigner_add(struct cosigner *c, struct bytes request, uint64_t now_s, struct cosigner_answer *ret)
{
    struct adding a = {.number = 0};
    struct bytes text;
    uint8_t cosignature[COSIGN_LEN];
    ret->code = identify(c, request, &a, ret);
    if (ret->code == HTTP_OK)
        ret->code = advance(c, &a, ret);
    if (ret->code != HTTP_OK)
        return;
    if (note_text(a.submission.note, &text, NULL) == 0 && cosign_make(text, now_s, c->secret, cosignature) == 0)
        cosign_line(&c->key, cosignature, &ret->body);
    else
        ret->code = refuse(ret, HTTP_FAILED, "the witness cannot sign");
}
