/* serve: what tokend's forked processes do. */
#include "node/tokend/serve.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/net/identity.h"
#include "node/token/ids.h"
#include "node/tokend/canary.h"
#include "node/tokend/handlers.h"
#include "node/tokend/leaf.h"
#include "node/tokend/sessions.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/watchdog.h"
#include "proto/frame.h"
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define REPLY_MAX (32u * 1024u)
#define IDENTITY_MAX (8u * 1024u)

/* The certificate file and the token must name the same key. */
static int check_identity(struct server *s, struct err *err)
{
    uint8_t want[HASH_LEN], got[HASH_LEN];
    TRY(leaf_identity(s->config, &s->identity, err));
    ec_point_spki_hash(s->vault.keys.public[KEY_IDENTITY], want);
    if (identity_cert_key_hash(buf_view(&s->identity), got) != 0 || !hash_equal(want, got))
        return err_set(err, ERR_KEYS, "identity: %s does not belong to key identity of token %s", s->config->identity,
                       s->config->token);
    return 0;
}

static int server_open(struct server *s, struct err *err)
{
    watchdog_start(s->config->timeout_s);
    TRY(secret_setup(err));
    TRY(vault_open(s->config, &s->vault, err));
    TRY(check_identity(s, err));

    /* With SoftHSM a call takes no round trip, so nothing is gained by deferring it. */
    s->garbage_max = s->vault.p.token[PKCS11_MAIN].is_softhsm ? 0 : VAULT_GARBAGE_MAX;
    return handlers_prove(s, err);
}

static void server_close(struct server *s)
{
    watchdog_start(s->config->timeout_s);
    if (!keys_are_session_copies(&s->vault.keys)) /* SoftHSM has nothing to get back */
        vault_close(s->config, &s->vault);
}

/* A process has one server, which lasts until it exits. */
static struct server *server_new(const struct tokend_config *c, int fd)
{
    static struct server only;
    struct server *s = &only;
    s->config = c;
    s->fd = fd;
    s->part.fd = s->queue.take_fd = -1;
    buf_init(&s->identity, IDENTITY_MAX);
    buf_init(&s->scratch, REPLY_MAX);
    return s;
}

static int complain(int rc, const struct err *err)
{
    log_error("token: %s (%s)", err->text, err_name(rc));
    return (int)err_exit(rc);
}

/* ---- records */

static int send_message(int fd, const struct message *m, struct err *err)
{
    struct buf out;
    buf_init(&out, REPLY_MAX);
    int rc = record_pack(m, &out, err);
    if (rc == 0 && send(fd, out.p, out.len, MSG_NOSIGNAL) != (ssize_t)out.len)
        rc = err_set(err, ERR_CLOSED, "the connection to the node was lost: %s", strerror(errno));
    buf_done(&out);
    return rc;
}

static int send_failure(int fd, uint64_t id, int code, const struct err *why, struct err *err)
{
    struct message m = {.type = MESSAGE_TOKEN_FAILURE};
    char text[ERR_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "%s", why->text);
    for (char *c = text; *c != '\0'; c++) /* strings on the wire are printable ASCII */
        if (*c < 0x20 || *c > 0x7e)
            *c = '?';
    m.token_failure = (struct msg_token_failure){id, err_wire(code), bytes_str(text)};
    return send_message(fd, &m, err);
}

/* Records that are no message of tokend's (gossip has records too) are refused as if they did not parse. */
static int unpack(struct bytes record, struct message **ret, struct err *err)
{
    struct message *m = NULL;
    if (record.len > RECORD_MAX)
        return err_set(err, ERR_TOO_LONG, "a record of %zu bytes", record.len);
    TRY(record_unpack(record, &m, err));
    if (ids_of(m) == NULL) {
        int rc = err_set(err, ERR_ORDER, "%s is not served here", message_name(m->type));
        message_free(m);
        return rc;
    }
    *ret = m;
    return 0;
}

/* Destroys the objects of earlier releases while no record is waiting, and then waits for one. */
static void await_record(struct server *s)
{
    struct pollfd at[] = {{s->fd, POLLIN, 0}, {s->queue.take_fd, POLLIN, 0}};
    while (s->vault.garbage_count > 0 && poll(at, 2, 0) == 0) {
        watchdog_start(s->config->timeout_s);
        vault_sweep(&s->vault, 1);
        watchdog_stop();
    }

    if (s->part.fd >= 0)
        (void)close(s->part.fd);
    s->part.fd = -1;

    sessions_set_idle(true);
    if (s->vault.garbage_count == 0)
        (void)poll(at, 2, -1);
    sessions_set_idle(false);
}

/* The node's requests come before the parts of other workers. */
static ssize_t next_record(struct server *s)
{
    for (;;) {
        await_record(s);
        ssize_t n = recv(s->fd, s->record, sizeof(s->record), MSG_TRUNC | MSG_DONTWAIT);
        if (n >= 0 || errno != EAGAIN)
            return n;

        n = parts_take(s->queue, s->record, sizeof(s->record), &s->part);
        if (n >= 0)
            return n;
    }
}

/* One record; *ret_message NULL when the node closed. What cannot be unpacked is answered with id 0 and passed over. */
static int receive(struct server *s, struct message **ret_message, struct err *err)
{
    for (;;) {
        struct err why = {0};
        ssize_t n = next_record(s);
        *ret_message = NULL;
        if (n <= 0)
            return 0;
        s->record_len = (size_t)n;
        int rc = unpack(BYTES(s->record, s->record_len), ret_message, &why);
        if (rc == 0)
            return 0;
        TRY(send_failure(s->fd, 0, rc, &why, err));
    }
}

static int answer(struct server *s, struct message *m, struct err *err)
{
    struct message reply = {.type = MESSAGE_TOKEN_FAILURE};
    struct err why = {0};
    uint64_t id = *ids_of(m);
    s->scratch.len = 0;
    int rc = handlers_run(s, m, &reply, &why);

    /* If it is the token's fault, this worker ends without a word and the next one is asked. */
    const bool may_be_token = rc == ERR_TOKEN || rc == ERR_CONFIG;
    const bool is_part = s->part.fd >= 0; /* whose failure may be a lack of room, which the canary would meet too */
    if (rc != 0 && (s->vault.is_stale || (may_be_token && !is_part && canary_run(&s->vault, err) != 0)))
        return err_set(err, ERR_TOKEN, "%s", why.text);

    if (is_part) {
        (void)send(s->part.fd, s->scratch.p, rc == 0 ? s->scratch.len : 0, MSG_NOSIGNAL);
    } else if (rc != 0) {
        TRY(send_failure(s->fd, id, rc == ERR_CONFIG ? ERR_TOKEN : rc, &why, err));
    } else {
        *ids_of(&reply) = id;
        TRY(send_message(s->fd, &reply, err));
    }
    return s->vault.stuck ? err_set(err, ERR_TOKEN, "a session object could not be destroyed, or the token was lost")
                          : 0;
}

static int serve(struct server *s, struct err *err, int *ret_exit)
{
    for (unsigned n = 0; n < s->config->requests; n++) {
        struct message *m = NULL;
        TRY(receive(s, &m, err));
        *ret_exit = SERVE_EXIT_CLOSED;
        if (m == NULL)
            return 0;
        watchdog_start(s->config->timeout_s);
        int rc = answer(s, m, err);
        watchdog_stop();
        message_free(m);
        TRY(rc);
    }
    *ret_exit = SERVE_EXIT_RECYCLE;
    return 0;
}

/* More workers gain nothing with SoftHSM, or with a YubiHSM, which does one thing at a time. They must not take the
 * sessions that the spare workers and a certificate need, and each process may need two. */
static bool suits_parallel_workers(const struct server *s)
{
    const struct partition *main = &s->vault.p.token[PKCS11_MAIN];
    const size_t more_count = 2 * (TOKEND_PARALLEL_WORKERS + (size_t)s->config->spare_workers);
    if (main->is_softhsm || main->is_yubihsm || !pkcs11_has_sessions(main, more_count))
        return false;
    return s->vault.p.is_one_token || pkcs11_has_sessions(&s->vault.p.token[PKCS11_LOG], more_count);
}

int serve_probe(const struct tokend_config *c)
{
    struct err err = {0};
    struct server *s = server_new(c, -1);
    int rc = server_open(s, &err);
    const bool is_parallel = rc == 0 && c->has_default_workers && suits_parallel_workers(s);
    server_close(s);
    if (is_parallel)
        return SERVE_EXIT_PARALLEL;

    if (rc == ERR_NOT_FOUND && c->wait_s > 0)
        rc = ERR_TOKEN; /* it may come */
    if (rc != 0)
        tokend_config_place(c, &err);
    return rc == 0 ? EXIT_DONE : complain(rc, &err);
}

static int say_ready(int ready_fd, struct err *err)
{
    pid_t self = getpid();
    if (write(ready_fd, &self, sizeof(self)) != (ssize_t)sizeof(self))
        return err_set(err, ERR_IO, "the parent process has exited: %s", strerror(errno));
    return 0;
}

int serve_requests(const struct tokend_config *c, int fd, int ready_fd, struct parts_queue queue)
{
    struct err err = {0};
    int code = EXIT_INTERNAL;
    struct server *s = server_new(c, fd);
    s->queue = queue;
    int rc = server_open(s, &err);
    watchdog_stop();
    if (rc == 0)
        rc = say_ready(ready_fd, &err);
    else
        (void)!send_failure(fd, 0, ERR_TOKEN, &err, NULL); /* the node would otherwise see only missed deadlines */
    if (rc == 0)
        rc = serve(s, &err, &code);
    if (rc != 0)
        code = rc == ERR_CLOSED ? SERVE_EXIT_CLOSED : complain(rc, &err);
    server_close(s);
    return code;
}

/* ---- one leaf */

static int issue(struct server *s, const struct tokend_config *mine, const struct secret *pin,
                 const struct msg_token_leaf *m, struct err *err)
{
    TRY(leaf_key_open(mine, pin, NULL, &s->leaf_key, err));
    return leaf_issue(s->leaf_key, buf_view(&s->identity), s->config->node, m, clock_system_now_ms(), &s->scratch, err);
}

static int leaf(struct server *s, const struct message *m, struct message *reply, struct err *err)
{
    struct tokend_config mine;
    struct secret *pin = NULL;
    if (m->type != MESSAGE_TOKEN_LEAF)
        return err_set(err, ERR_ORDER, "%s is not served here", message_name(m->type));
    TRY(secret_setup(err));
    TRY(leaf_identity(s->config, &s->identity, err));
    TRY(pkcs11_pin(s->config->pin_file, &pin, err)); /* before the copy: pkcs11.h says why */
    int rc = softhsm_copy(s->config, &mine, err);
    if (rc == 0)
        rc = issue(s, &mine, pin, &m->token_leaf, err);
    secret_free(pin);
    reply->type = MESSAGE_TOKEN_CERTIFICATE;
    reply->token_certificate = (struct msg_token_certificate){m->token_leaf.id, buf_view(&s->scratch)};
    return rc;
}

int serve_leaf(const struct tokend_config *c, int fd)
{
    struct err err = {0}, why = {0};
    struct message *m = NULL, reply = {.type = MESSAGE_TOKEN_FAILURE};
    struct server *s = server_new(c, fd);
    watchdog_start(s->config->timeout_s);
    int rc = receive(s, &m, &err);
    if (rc != 0 || m == NULL)
        return SERVE_EXIT_CLOSED;
    rc = leaf(s, m, &reply, &why);
    rc = rc == 0 ? send_message(fd, &reply, &err) : send_failure(fd, *ids_of(m), rc, &why, &err);
    message_free(m);
    leaf_key_close(s->leaf_key);
    softhsm_drop(c, getpid());
    return rc == 0 || rc == ERR_CLOSED ? SERVE_EXIT_CLOSED : complain(rc, &err);
}
