/* cosigner: performs the checks of add-checkpoint in the order of the specification. */
#include "node/witness/cosigner.h"
#include "common/base/cleanup.h"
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

#define DIRECTORY_MAX (PATH_MAX - 2 * HASH_LEN - 16)

struct cosigner {
    const struct node_config *config;
    char directory[DIRECTORY_MAX];
    struct ed25519_key *secret;
    struct note_key key;
    bool is_durable[WITNESS_LOGS_MAX]; /* this process's last write of the log's file succeeded */
    bool has_forked[WITNESS_LOGS_MAX]; /* a fork of this log has been reported and saved */
};

struct request {
    size_t log_index; /* in the configuration's witness_logs */
    struct submission submission;
    struct checkpoint last, next;
    char path[PATH_MAX];
};

static int load_key(struct cosigner *c, struct err *err)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/key.pem", c->directory);
    TRY(file_make_folder(c->directory, 0700, err));

    if (access(path, F_OK) == 0 || errno != ENOENT)
        return ed25519_key_load(path, &c->secret, err);

    TRY(ed25519_key_new(&c->secret, err));
    TRY(ed25519_key_save(c->secret, path, err));
    TRY(file_sync_folder(path, err));
    return file_sync_folder(c->directory, err);
}

int cosigner_open(const struct node_config *config, struct cosigner **ret, struct err *err)
{
    struct cosigner *c = calloc(1, sizeof(*c));
    if (c == NULL)
        return err_nomem(err);

    c->config = config;
    int len = snprintf(c->directory, sizeof(c->directory), "%s/witness", config->state);
    int rc;
    if (len < DIRECTORY_MAX)
        rc = load_key(c, err);
    else
        rc = err_set(err, ERR_CONFIG, "field state: the path is too long");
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

/* ---- stored checkpoints */

/* A log without a file has size 0. A file that cannot be read is an error, and never means size 0. */
static int load_last(const struct cosigner *c, struct request *r, struct err *err)
{
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1];
    sha256(bytes_str(r->next.origin), hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(r->path, sizeof(r->path), "%s/%s", c->directory, hex);

    if (access(r->path, F_OK) != 0 && errno == ENOENT) {
        sha256(bytes_str(""), r->last.root);
        return 0;
    }

    CLEANUP(buf_done) struct buf note;
    TRY(file_read(r->path, HTTP_POST_MAX, &note, err));
    if (checkpoint_peek(buf_view(&note), &r->last, NULL) != 0 || !str_equal(r->last.origin, r->next.origin))
        return err_set(err, ERR_INTEGRITY,
                       "%s is damaged: replace it with the last checkpoint of that log that this witness cosigned",
                       r->path);
    return 0;
}

/* Any client can resend a log's newest checkpoint, so that must not cause a write. */
static int store_next(struct cosigner *c, const struct request *r, struct err *err)
{
    if (r->next.size == r->last.size && c->is_durable[r->log_index])
        return 0;
    int rc = file_write(r->path, r->submission.note, 0600, err);
    c->is_durable[r->log_index] = rc == 0;
    return rc;
}

/* The log has signed two roots of the same size. Both checkpoints go into a separate file, because the next valid
 * checkpoint overwrites the regular one. */
static void save_fork(struct cosigner *c, const struct request *r, struct err *ret_alarm)
{
    char path[PATH_MAX + 8];
    struct buf both;
    if (c->has_forked[r->log_index] || r->last.size == 0)
        return;
    c->has_forked[r->log_index] = true;

    (void)snprintf(path, sizeof(path), "%s.fork", r->path);
    int rc = file_read(r->path, 2 * HTTP_POST_MAX, &both, NULL);
    buf_put(&both, r->submission.note);
    if (rc == 0 && !buf_ok(&both))
        rc = ERR_NOMEM;
    if (rc == 0)
        rc = file_write(path, buf_view(&both), 0600, NULL);
    buf_done(&both);

    (void)err_set(ret_alarm, ERR_EQUIVOCATION, "%s has signed two roots of size %" PRIu64 "; both checkpoints %s %s",
                  r->next.origin, r->next.size, rc == 0 ? "are in" : "could not be written to", path);
}

/* ---- one request */

static enum http_code refuse(struct cosigner_answer *ret, enum http_code code, const char *text)
{
    buf_printf(&ret->body, "%s\n", text);
    return code;
}

static enum http_code conflict(const struct request *r, struct cosigner_answer *ret)
{
    ret->type = SUBMISSION_SIZE_TYPE;
    buf_printf(&ret->body, "%" PRIu64 "\n", r->last.size);
    return HTTP_CONFLICT;
}

/* A log of the node's own network cannot match, because the configuration refuses those. */
static enum http_code identify(const struct cosigner *c, struct bytes body, struct request *r,
                               struct cosigner_answer *ret)
{
    const struct witness_log *logs = c->config->witness_logs;
    struct err why = {.code = 0};
    if (submission_parse(body, &r->submission, &why) != 0 || checkpoint_peek(r->submission.note, &r->next, &why) != 0)
        return refuse(ret, HTTP_BAD_REQUEST, why.text);

    while (r->log_index < c->config->witness_log_count && !str_equal(logs[r->log_index].origin, r->next.origin))
        r->log_index++;
    if (r->log_index == c->config->witness_log_count)
        return refuse(ret, HTTP_NOT_FOUND, "this witness does not know this log");

    /* Only the log's own key can advance it, so nobody else can make this witness refuse the log's real checkpoints. */
    const struct witness_log *log = &logs[r->log_index];
    if (checkpoint_open_any(r->submission.note, &log->key, log->origin, &r->next, &why) != 0)
        return refuse(ret, HTTP_FORBIDDEN, why.text);
    if (r->submission.old_size > r->next.size)
        return refuse(ret, HTTP_BAD_REQUEST, "the old size is larger than the checkpoint's");
    return HTTP_OK;
}

static enum http_code advance(struct cosigner *c, struct request *r, struct cosigner_answer *ret)
{
    const struct submission *s = &r->submission;
    if (load_last(c, r, &ret->alarm) != 0)
        return refuse(ret, HTTP_FAILED, "the witness cannot read the checkpoint that it last cosigned");

    /* A checkpoint must extend the last one that was cosigned, so the witness never cosigns two histories of one
     * log. */
    bool is_fork = r->next.size == r->last.size && !hash_equal(r->next.root, r->last.root);
    if (is_fork)
        save_fork(c, r, &ret->alarm);
    if (is_fork || s->old_size != r->last.size)
        return conflict(r, ret);
    if (merkle_verify_consistency(r->last.size, r->last.root, r->next.size, r->next.root, s->proof, s->count) != 0)
        return refuse(ret, HTTP_UNPROCESSABLE, "the consistency proof is invalid");

    /* The checkpoint is stored first, so that a crash cannot make the witness forget what it has cosigned. */
    if (store_next(c, r, &ret->alarm) != 0)
        return refuse(ret, HTTP_FAILED, "the witness cannot store the checkpoint");
    return HTTP_OK;
}

void cosigner_add(struct cosigner *c, struct bytes body, uint64_t now_s, struct cosigner_answer *ret)
{
    struct request r = {.log_index = 0};
    struct bytes text;
    uint8_t cosignature[COSIGN_LEN];

    ret->code = identify(c, body, &r, ret);
    if (ret->code == HTTP_OK)
        ret->code = advance(c, &r, ret);
    if (ret->code != HTTP_OK)
        return;

    if (note_text(r.submission.note, &text, NULL) == 0 && cosign_make(text, now_s, c->secret, cosignature) == 0)
        cosign_line(&c->key, cosignature, &ret->body);
    else
        ret->code = refuse(ret, HTTP_FAILED, "the witness cannot sign");
}
