/* user_key_ssh: signs through an ssh-agent (draft-miller-ssh-agent; keys and signatures as in RFC 8709, and in
 * OpenSSH's PROTOCOL.u2f).
 *
 * This code never reads a private key file. ssh-add asks for the passphrase and loads the key into an agent that
 * only this process can reach. No signed text can be mistaken for an SSH login; proto/PROTOCOL.md says why. */
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/subprocess.h"
#include "common/base/yaml.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/key/user_key.h"
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define BLOB_MAX 512u
#define MESSAGE_MAX (64u * 1024u)  /* the list of an agent's keys is the longest answer */
#define REQUEST_MAX (256u * 1024u) /* OpenSSH's agent closes the connection on a longer request */
#define NOT_ED25519                                                                                                    \
    "%s is not an Ed25519 key; create one with `ssh-keygen -t ed25519`, or with `-t ed25519-sk` for FIDO2"
#define DEVICE_FAULTS                                                                                                  \
    "is not plugged in, was not touched in time, or got no PIN or a wrong one. OpenSSH asks for a PIN through "        \
    "SSH_ASKPASS"

enum { REQUEST_IDENTITIES = 11, IDENTITIES_ANSWER = 12, SIGN_REQUEST = 13, SIGN_RESPONSE = 14 };

struct agent {
    int socket;
    uint8_t blob[BLOB_MAX]; /* the public key in SSH's wire format */
    size_t blob_len;
    bool is_fido2;
    /* Both are empty for the user's agent. Our own agent lives as long as its child `keeper`, which exits when its
     * input is closed. */
    pid_t own;
    struct subprocess keeper;
    uint8_t answer[MESSAGE_MAX];
};

/* ---- the protocol */

static void put_string(struct buf *b, struct bytes s)
{
    buf_u32be(b, (uint32_t)s.len);
    buf_put(b, s);
}

static int take_string(struct cursor *c, struct bytes *ret)
{
    uint32_t len = 0;
    TRY(cursor_u32be(c, &len));
    return cursor_take(c, len, ret);
}

/* Takes the public key from a->blob. */
static int read_blob(struct agent *a, const char *path, struct user_key *ret, struct err *err)
{
    struct cursor c = {BYTES(a->blob, a->blob_len)};
    struct bytes type = BYTES_NONE, key = BYTES_NONE, application = BYTES_NONE;
    bool is_valid = take_string(&c, &type) == 0 && take_string(&c, &key) == 0 && key.len == ED25519_PUBLIC_LEN;
    a->is_fido2 = bytes_is(type, SSH_FIDO2_ED25519);
    is_valid = is_valid && (a->is_fido2 ? take_string(&c, &application) == 0 : bytes_is(type, SSH_ED25519));
    if (!is_valid || c.left.len != 0)
        return err_set(err, ERR_CONFIG, NOT_ED25519, path);
    if (a->is_fido2 && !bytes_is(application, SSH_FIDO2_APPLICATION))
        return err_set(err, ERR_CONFIG,
                       "%s is a FIDO2 key for another application than `" SSH_FIDO2_APPLICATION
                       "`; create one with `ssh-keygen -t ed25519-sk`, and without -O application",
                       path);

    memcpy(ret->signer.public, key.p, ED25519_PUBLIC_LEN);
    ret->is_fido2 = a->is_fido2;
    return hardware_key_wrap(ret, err);
}

/* A FIDO2 signature is kept as it is, and any other is reduced to its 64 bytes. */
static bool read_signature(const struct agent *a, struct bytes blob, struct signature *ret)
{
    struct cursor c = {blob};
    struct bytes type, value;
    if (a->is_fido2)
        return blob.len == SIGNATURE_FIDO2_LEN && signature_copy(blob, ret);

    const bool is_whole = take_string(&c, &type) == 0 && take_string(&c, &value) == 0 && c.left.len == 0;
    return is_whole && bytes_is(type, SSH_ED25519) && value.len == ED25519_SIGNATURE_LEN && signature_copy(value, ret);
}

/* There is no deadline, because an agent may ask its user first. Errors: ERR_IO, and ERR_FORMAT if the answer is not
 * of `type`. */
static int ask(struct agent *a, struct bytes question, uint8_t type, struct cursor *ret)
{
    CLEANUP(buf_done) struct buf frame = {.max = 4 + REQUEST_MAX};
    put_string(&frame, question);
    bool is_sent = buf_ok(&frame) && send(a->socket, frame.p, frame.len, MSG_NOSIGNAL) == (ssize_t)frame.len;
    if (!is_sent)
        return ERR_IO;

    struct cursor head = {BYTES(a->answer, 4)};
    uint32_t len = 0;
    if (recv(a->socket, a->answer, 4, MSG_WAITALL) != 4 || cursor_u32be(&head, &len) != 0)
        return ERR_IO;
    if (len == 0 || len > MESSAGE_MAX)
        return ERR_IO;
    if (recv(a->socket, a->answer, len, MSG_WAITALL) != (ssize_t)len)
        return ERR_IO;

    ret->left = BYTES(a->answer + 1, len - 1);
    return a->answer[0] == type ? 0 : ERR_FORMAT;
}

static int agent_sign(void *holder, struct bytes text, struct signature *ret, struct err *err)
{
    struct agent *a = holder;
    struct cursor answer;
    struct bytes signature;

    CLEANUP(buf_done) struct buf question = {.max = REQUEST_MAX};
    buf_u8(&question, SIGN_REQUEST);
    put_string(&question, BYTES(a->blob, a->blob_len));
    put_string(&question, text);
    buf_u32be(&question, 0); /* flags */

    int rc = buf_ok(&question) ? ask(a, buf_view(&question), SIGN_RESPONSE, &answer) : ERR_TOO_LONG;

    if (rc == ERR_TOO_LONG)
        return err_set(err, ERR_CONFIG,
                       "ssh-agent signs less than %u KiB, but this text has %zu KiB: seal a large secret with "
                       "--payload, or use a key in a PEM file",
                       REQUEST_MAX / 1024, text.len / 1024);
    if (rc == ERR_IO)
        return err_set(err, ERR_IO, "ssh-agent does not answer");
    if (rc == 0 && take_string(&answer, &signature) == 0 && read_signature(a, signature, ret))
        return 0;

    if (a->own > 0)
        return err_set(err, ERR_CONFIG, "the key's device " DEVICE_FAULTS);
    return err_set(err, ERR_CONFIG,
                   "ssh-agent does not sign with this key: does `ssh-add -l` list it? %s the device " DEVICE_FAULTS,
                   a->is_fido2 ? "If so," : "If it is in a card, perhaps");
}

/* *ret stands before the first key of the list. Errors: those of ask. */
static int list_keys(struct agent *a, struct cursor *ret)
{
    static const uint8_t question[] = {REQUEST_IDENTITIES};
    uint32_t count = 0;
    TRY(ask(a, BYTES_OF(question), IDENTITIES_ANSWER, ret));
    return cursor_u32be(ret, &count);
}

/* ---- opening and closing */

static void disconnect(struct agent *a)
{
    if (a->socket >= 0)
        (void)close(a->socket);
    a->socket = -1;
}

static void agent_close(void *holder)
{
    struct agent *a = holder;
    disconnect(a);
    if (a->own > 0)
        (void)kill(a->own, SIGTERM);
    (void)subprocess_wait(&a->keeper);
    free(a);
}

static struct agent *agent_new(struct user_key *user_key)
{
    struct agent *a = calloc(1, sizeof(*a));
    if (a != NULL)
        a->socket = -1;
    *user_key = (struct user_key){.signer = {.sign = agent_sign, .holder = a}, .close = agent_close};
    return a;
}

static int agent_connect(struct agent *a, const char *path, struct err *err)
{
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    WORDS_COPY(to.sun_path, path);

    a->socket = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (a->socket >= 0 && connect(a->socket, (const struct sockaddr *)&to, sizeof(to)) == 0)
        return 0;

    (void)err_set(err, ERR_CONFIG, "no ssh-agent at %s: %s", path, strerror(errno));
    disconnect(a);
    return ERR_CONFIG;
}

/* "TYPE BASE64 comment" */
static int read_public(struct bytes file, struct agent *a)
{
    (void)bytes_take_prefix(&file, "\xef\xbb\xbf"); /* a byte-order mark; the comment may be in any encoding */
    if (!bytes_take_prefix(&file, SSH_ED25519 " ") && !bytes_take_prefix(&file, SSH_FIDO2_ED25519 " "))
        return ERR_FORMAT;

    size_t len = 0;
    while (len < file.len && file.p[len] > ' ')
        len++;
    return base64_decode(BYTES(file.p, len), a->blob, sizeof(a->blob), &a->blob_len);
}

/* Connects to the agent on first use, because printing the public key does not need one. */
static int reach_users_agent(struct agent *a, struct err *err)
{
    const char *path = getenv("SSH_AUTH_SOCK");
    if (path == NULL)
        return err_set(err, ERR_CONFIG,
                       "a public key signs through ssh-agent, but SSH_AUTH_SOCK is not set. Start an agent and run "
                       "`ssh-add`, or name the private key's file");
    return a->socket < 0 ? agent_connect(a, path, err) : 0;
}

static int users_agent_sign(void *holder, struct bytes text, struct signature *ret, struct err *err)
{
    struct agent *a = holder;
    TRY(reach_users_agent(a, err));

    /* Some agents close the connection after a text that is too long. */
    const int rc = agent_sign(a, text, ret, err);
    if (rc == ERR_IO)
        disconnect(a);
    return rc;
}

int user_key_open_ssh_public(const char *path, struct user_key *ret, struct err *err)
{
    struct agent *a = agent_new(ret);
    if (a == NULL)
        return err_nomem(err);
    ret->signer.sign = users_agent_sign;

    CLEANUP(buf_done) struct buf file;
    TRY(file_read(path, MESSAGE_MAX, &file, err));

    if (read_public(buf_view(&file), a) != 0)
        return err_set(err, ERR_CONFIG, NOT_ED25519, path);
    return read_blob(a, path, ret, err);
}

/* ---- an agent of our own */

/* ssh-agent exits soon after the command that it was given. That command reads our pipe, so it exits when we do,
 * even if we crash. */
static int start_agent(struct agent *a, const char *path, struct err *err)
{
    const char *const words[] = {"ssh-agent", "-a", path, "sh", "-c", "echo $SSH_AGENT_PID; exec cat", NULL};
    const struct subprocess_options options = {
        .words = words, .has_input_pipe = true, .output = SUBPROCESS_OUTPUT_PIPE};

    char pid[24] = "";
    if (subprocess_start(&options, &a->keeper, NULL) == 0 && read(a->keeper.output, pid, sizeof(pid) - 1) > 0)
        a->own = (pid_t)strtol(pid, NULL, 10);
    return a->own > 0 ? 0 : err_set(err, ERR_CONFIG, "ssh-agent cannot be started: install openssh-client");
}

static int add_key(const char *socket_path, const char *key_path, struct err *err)
{
    char setting[128];
    (void)snprintf(setting, sizeof(setting), "SSH_AUTH_SOCK=%s", socket_path);
    const char *const words[] = {"/usr/bin/env", setting, "ssh-add", "-q", "-k", "--", key_path, NULL};
    if (subprocess_run(words, NULL, &(struct err){0}) != 0)
        return err_set(err, ERR_CONFIG, "ssh-add did not load %s; a passphrase needs a terminal", key_path);
    return 0;
}

static int find_key(struct agent *a)
{
    struct cursor list;
    struct bytes blob;
    TRY(list_keys(a, &list));
    TRY(take_string(&list, &blob));
    if (blob.len > sizeof(a->blob))
        return ERR_TOO_LONG;

    memcpy(a->blob, blob.p, blob.len);
    a->blob_len = blob.len;
    return 0;
}

int user_key_open_ssh_private(const char *path, struct user_key *ret, struct err *err)
{
    char folder[] = "/tmp/enfilade-ssh-XXXXXX", socket_path[sizeof(folder) + 8];
    struct agent *a = agent_new(ret);
    if (a == NULL || mkdtemp(folder) == NULL)
        return err_set(err, ERR_IO, "cannot create a directory for ssh-agent: %s", strerror(errno));
    (void)snprintf(socket_path, sizeof(socket_path), "%s/agent", folder);

    int rc = start_agent(a, socket_path, err);
    if (rc == 0)
        rc = add_key(socket_path, path, err);
    if (rc == 0)
        rc = agent_connect(a, socket_path, err);

    (void)unlink(socket_path); /* so that no other process can connect */
    (void)rmdir(folder);

    TRY(rc);
    if (find_key(a) != 0)
        return err_set(err, ERR_CONFIG, NOT_ED25519, path);
    return read_blob(a, path, ret, err);
}
