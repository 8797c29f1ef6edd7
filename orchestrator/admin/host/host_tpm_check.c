/* host_tpm_check: uses tokend's directory only with the rights of tokend's user. */
#include "orchestrator/admin/host/host_tpm_check.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/admin/host/host_config.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define RETRIES_WAIT_MS 4000u /* after a failure, the node tries twice more in this time */
#define POLL_MS 100u

int host_tpm_check_locate(const struct host *h, struct host_tpm_check *ret, struct err *err)
{
    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));

    *ret = (struct host_tpm_check){.host = h, .directory = path_in(dirname(token.identity.text), TPM_CHECK_DIRECTORY)};
    (void)snprintf(ret->socket.text, sizeof(ret->socket.text), "%.512s" TPM_CHECK_SOCKET_SUFFIX, token.socket.text);
    return 0;
}

static struct path marker_of(const struct host *h)
{
    return path_in(h->etc.text, TPM_CHECK_OFF_MARKER);
}

static int as_tokend(const struct host_tpm_check *c, int (*function)(void *arg, struct err *err), const void *arg,
                     struct err *err)
{
    return user_call(&c->host->token_user, function, (void *)(uintptr_t)arg, err);
}

struct reading {
    struct path path;
    struct buf *text;
};

static int read_file(void *reading, struct err *err)
{
    const struct reading *r = reading;
    return file_read(r->path.text, TPM_LIST_FILE_MAX, r->text, err);
}

static int read_named(const struct host_tpm_check *c, const char *name, struct buf *ret)
{
    return as_tokend(c, read_file, &(struct reading){path_in(c->directory.text, name), ret}, &(struct err){0});
}

/* ---- the mode */

bool host_tpm_check_enforces(const struct host *h)
{
    return lstat(marker_of(h).text, &(struct stat){0}) != 0;
}

bool host_tpm_check_shares_user(const struct host *h)
{
    return h->token_user.name == NULL || h->token_user.uid == h->node_user.uid;
}

const char *host_tpm_check_describe(const struct host *h)
{
    if (!host_tpm_check_enforces(h))
        return "does not enforce tokend's own checks";
    if (host_tpm_check_shares_user(h))
        return "runs the node and tokend as one user, so tokend's own checks protect nothing";
    return "enforces tokend's own checks";
}

/* The node hands over its documents when the socket's date changes, and then asks tokend for its mode. */
static int touch_socket(void *check, struct err *)
{
    const struct host_tpm_check *c = check;
    (void)utimensat(AT_FDCWD, c->socket.text, NULL, AT_SYMLINK_NOFOLLOW);
    return 0;
}

/* The marker is empty, so that it can be made on a full disk. */
int host_tpm_check_switch(const struct host_tpm_check *c, bool enforces, struct err *err)
{
    const struct path marker = marker_of(c->host);
    if (!enforces)
        TRY(file_write(marker.text, bytes_str(""), 0644, err));
    else if (unlink(marker.text) == 0)
        TRY(file_sync_folder(marker.text, err));
    else if (errno != ENOENT)
        return file_fault(marker.text, errno, "deleted", err);

    return as_tokend(c, touch_socket, c, err);
}

int host_tpm_check_test(const struct host *h, struct err *err)
{
    if (!h->is_hsm || host_tpm_check_shares_user(h) || !host_tpm_check_enforces(h))
        return 0;

    char program[CLI_PROGRAM_MAX];
    const struct path documents = path_in(h->etc.text, TPM_CHECK_DOCUMENTS);
    const struct user_command test = {.words = {cli_program(TPM_CHECK_PROGRAM, program), "--test", documents.text}};
    if (user_run(&h->token_user, &test, &(struct err){0}) == 0)
        return 0;

    return err_set(
        err, ERR_CONFIG,
        "%s has its keys and its configuration, but will serve no workload, because " TPM_CHECK_PROGRAM
        " is missing or has failed as shown above. Correct that, or give up tokend's own checks on this host "
        "with `enfilade node tpm-check off`. Then run `enfilade node start`",
        h->name);
}

int host_tpm_check_delete(const struct host *h, struct err *err)
{
    struct host_tpm_check c;
    TRY(host_tpm_check_locate(h, &c, err));
    user_remove(&h->token_user, c.directory.text);
    if (path_exists(c.directory.text, TPM_CHECK_LIST))
        return err_set(err, ERR_IO, "tokend's user cannot delete %s; delete it, and run this again", c.directory.text);
    return host_tpm_check_switch(&c, true, err);
}

/* ---- a new list */

struct request {
    const struct host_tpm_check *check;
    char kind; /* an enum tpm_list_request, or 0 in order to take the request back */
};

/* The request of a restore stays until it is met, because the old list may not accept the restored documents. */
static int write_request_locked(const struct request *r, struct err *err)
{
    const struct path path = path_in(r->check->directory.text, TPM_CHECK_REQUEST);
    CLEANUP(buf_done) struct buf old = {0};
    const bool exists = file_read(path.text, TPM_LIST_FILE_MAX, &old, NULL) != ERR_NOT_FOUND;

    if (old.len > 0 && old.p[0] == TPM_REQUEST_RESTORE)
        return 0;
    if (r->kind != 0)
        return file_write(path.text, BYTES(&r->kind, 1), 0600, err);
    if (!exists)
        return err_plain(err, ERR_NOT_FOUND);
    return unlink(path.text) == 0 ? 0 : file_fault(path.text, errno, "deleted", err);
}

/* Without the lock, a handover that is under way would delete a request that it has not read. */
static int write_request(void *request, struct err *err)
{
    const struct request *r = request;
    CLEANUP(descriptor_close) int lock = -1;
    TRY(file_make_folder(r->check->directory.text, 0700, err));
    TRY(path_lock(r->check->directory.text, LOCK_EX, &lock, err));

    return write_request_locked(r, err);
}

int host_tpm_list_request(const struct host_tpm_check *c, enum tpm_list_request kind, struct err *err)
{
    TRY(as_tokend(c, write_request, &(struct request){c, (char)kind}, err));
    return as_tokend(c, touch_socket, c, err);
}

/* Returns whether tokend has made the list. If it has tried in vain, `why` gets its reason. */
static bool await_list(const struct host_tpm_check *c, struct err *why)
{
    for (uint64_t ms = 0; ms < (why->code == 0 ? HOST_TPM_LIST_WAIT_MS : RETRIES_WAIT_MS); ms += POLL_MS) {
        (void)usleep(POLL_MS * 1000);
        CLEANUP(buf_done) struct buf request = {0};
        if (read_named(c, TPM_CHECK_REQUEST, &request) == ERR_NOT_FOUND)
            return true;

        if (request.len > 1)
            (void)err_set(why, ERR_UNAVAILABLE, "%.*s", (int)request.len - 1, (const char *)request.p + 1);
        else if (ms == 1000)
            node_command_progress(c->host->command, "waiting for the node to hand its documents to tokend");
    }
    return false;
}

int host_tpm_list_replace(const struct host_tpm_check *c, enum tpm_list_request kind, struct err *err)
{
    if (access(c->socket.text, F_OK) != 0)
        return err_set(err, ERR_UNAVAILABLE, "tokend is not running. Run `enfilade node start`, and then this again");
    TRY(host_tpm_list_request(c, kind, err));

    struct err why = {0};
    if (await_list(c, &why))
        return 0;

    /* This waits for a slow handover, which may still meet the request. */
    const int rc = as_tokend(c, write_request, &(struct request){c, 0}, err);
    if (rc != 0)
        return rc == ERR_NOT_FOUND ? 0 : rc;
    TRY(as_tokend(c, touch_socket, c, err));

    if (why.code != 0)
        return err_set(err, why.code, "%s", why.text);
    return err_set(err, ERR_UNAVAILABLE,
                   "the node has not handed over its documents. It must be running, have current ones, and have caught "
                   "up with a majority since its start, which "
                   "`enfilade network status` shows");
}

/* ---- reading the list */

static bool parse_list(struct host_tpm_list *l)
{
    if (tpm_list_parse(buf_view(&l->file), &l->list) != 0)
        return false;
    return document_parse_note(l->list.root, "the list's root", &l->root, NULL) == 0 && l->root->type == DOCUMENT_ROOT;
}

int host_tpm_list_read(const struct host_tpm_check *c, struct host_tpm_list *ret, struct err *err)
{
    *ret = (struct host_tpm_list){.root = NULL};
    const int rc = read_named(c, TPM_CHECK_LIST, &ret->file);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_NOT_FOUND, "tokend has no list");
    if (rc != 0 || !parse_list(ret))
        return err_set(err, ERR_INTEGRITY, "tokend's list is damaged");

    ret->has_damaged_documents = tpm_list_documents(buf_view(&ret->file), &(struct bytes){0}) != 0;
    return 0;
}

void host_tpm_list_done(struct host_tpm_list *l)
{
    document_unref(l->root);
    buf_done(&l->file);
    *l = (struct host_tpm_list){.root = NULL};
}
