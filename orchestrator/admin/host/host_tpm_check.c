/* host_tpm_check: uses tokend's directory only with the rights of tokend's user. */
#include "orchestrator/admin/host/host_tpm_check.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "orchestrator/admin/host/host_config.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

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
    return path_in(h->etc.text, TPM_CHECK_MARKER);
}

static int as_tokend(const struct host_tpm_check *c, int (*function)(void *arg, struct err *err), const void *arg,
                     struct err *err)
{
    return user_call(&c->host->token_user, function, (void *)(uintptr_t)arg, err);
}

/* ---- the mode */

bool host_tpm_check_enforces(const struct host *h)
{
    return lstat(marker_of(h).text, &(struct stat){0}) == 0 || errno != ENOENT;
}

static int make_directory(void *check, struct err *err)
{
    const struct host_tpm_check *c = check;
    return file_make_folder(c->directory.text, 0700, err);
}

int host_tpm_check_test(const struct host_tpm_check *c, struct err *err)
{
    const struct host *h = c->host;
    if (h->token_user.name == NULL || h->token_user.uid == h->node_user.uid)
        return err_set(err, ERR_CONFIG, "the node and tokend run as the same user");

    const struct path documents = path_in(h->etc.text, TPM_CHECK_DOCUMENTS);
    if (!str_equal(h->documents.text, documents.text))
        return err_set(err, ERR_CONFIG, "the directory `documents` in node.yaml is not %s", documents.text);
    if (as_tokend(c, make_directory, c, &(struct err){0}) != 0)
        return err_set(err, ERR_CONFIG, "tokend's user cannot create %s", c->directory.text);

    char program[CLI_PROGRAM_MAX];
    const struct user_command test = {.words = {cli_program(TPM_CHECK_PROGRAM, program), "--test", documents.text}};
    if (user_run(&h->token_user, &test, &(struct err){0}) != 0)
        return err_set(err, ERR_CONFIG, "the test of " TPM_CHECK_PROGRAM " has failed on this host");
    return 0;
}

/* The node hands over its documents when the socket's date changes, and then asks tokend for its mode. */
static int touch_socket(void *check, struct err *err)
{
    const struct host_tpm_check *c = check;
    (void)err;
    (void)utimensat(AT_FDCWD, c->socket.text, NULL, AT_SYMLINK_NOFOLLOW);
    return 0;
}

int host_tpm_check_switch(const struct host_tpm_check *c, bool enforces, struct err *err)
{
    const struct path marker = marker_of(c->host);
    if (enforces)
        TRY(file_write(marker.text, bytes_str("See `enfilade node tpm-check --help`.\n"), 0644, err));
    else if (unlink(marker.text) == 0)
        TRY(file_sync_folder(marker.text, err));
    else if (errno != ENOENT)
        return file_fault(marker.text, errno, "deleted", err);

    return as_tokend(c, touch_socket, c, err);
}

/* ---- starting again */

struct restart {
    const struct host_tpm_check *check;
    bool keeps_floors;
};

static int remove_locked(const struct restart *r, struct err *err)
{
    const struct path list = path_in(r->check->directory.text, TPM_CHECK_LIST);
    const struct path floors = path_in(r->check->directory.text, TPM_CHECK_FLOORS);
    if (rename(list.text, floors.text) != 0 && errno != ENOENT)
        return file_fault(list.text, errno, "renamed", err);
    if (!r->keeps_floors && unlink(floors.text) != 0 && errno != ENOENT)
        return file_fault(floors.text, errno, "deleted", err);
    return file_sync_folder(list.text, err);
}

/* Without the lock, a handover that is under way would bring the old list's root back. */
static int remove_list(void *restart, struct err *err)
{
    const struct restart *r = restart;
    if (!path_is_directory(r->check->directory.text))
        return 0;

    int lock = -1;
    TRY(path_lock(r->check->directory.text, LOCK_EX, &lock, err));
    const int rc = remove_locked(r, err);
    (void)close(lock);
    return rc;
}

int host_tpm_check_restart_list(const struct host_tpm_check *c, bool keeps_floors, struct err *err)
{
    TRY(as_tokend(c, remove_list, &(struct restart){c, keeps_floors}, err));
    return as_tokend(c, touch_socket, c, err);
}

int host_tpm_check_reset(const struct host_tpm_check *c, struct err *err)
{
    struct err why = {0};
    if (host_tpm_check_enforces(c->host) && host_tpm_check_test(c, &why) != 0)
        return err_set(err, ERR_CONFIG,
                       "the list of the TPM check was not reset, because %s. tokend could not make a new one, and "
                       "would refuse everything. Correct that, and run this again",
                       why.text);
    return host_tpm_check_restart_list(c, false, err);
}

int host_tpm_check_delete(const struct host_tpm_check *c, struct err *err)
{
    TRY(host_tpm_check_restart_list(c, false, err));
    user_remove(&c->host->token_user, c->directory.text);
    return host_tpm_check_switch(c, false, err);
}

int host_tpm_check_begin(const struct host *h, struct err *err)
{
    if (!h->is_hsm)
        return 0;

    struct host_tpm_check c;
    struct err why = {0};
    TRY(host_tpm_check_locate(h, &c, err));
    TRY(host_tpm_check_delete(&c, err));
    if (host_tpm_check_test(&c, &why) != 0) {
        if (h->dev_network.text[0] == '\0')
            node_command_progress(h->command, "%s will not enforce the TPM check, because %s", h->name, why.text);
        return 0;
    }

    TRY(host_tpm_check_switch(&c, true, err));
    node_command_progress(h->command, "%s enforces the TPM check; `enfilade node tpm-check off` undoes that", h->name);
    return 0;
}

/* ---- reading */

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

static bool parse_list(struct host_tpm_list *l)
{
    struct bytes text;
    if (tpm_list_parse(buf_view(&l->file), &l->list) != 0 || note_text(l->list.root, &text, NULL) != 0)
        return false;
    return document_parse(text, "the list's root", &l->root, NULL) == 0 && l->root->type == DOCUMENT_ROOT;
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

bool host_tpm_check_has_used(const struct host_tpm_check *c, struct bytes policy)
{
    char name[sizeof(TPM_CHECK_USED) + TPM_LIST_NAME_LEN];
    (void)snprintf(name, sizeof(name), TPM_CHECK_USED "%.*s", PRINTF_BYTES(policy));

    CLEANUP(buf_done) struct buf text = {0};
    return name_ok(policy) && read_named(c, name, &text) == 0;
}

void host_tpm_check_disagreements(const struct host_tpm_check *c, uint64_t *ret_count, uint64_t *ret_last_ms)
{
    CLEANUP(buf_done) struct buf record = {0};
    (void)read_named(c, TPM_CHECK_DISAGREEMENTS, &record);

    struct cursor rest = {buf_view(&record)};
    if (cursor_u64be(&rest, ret_count) != 0 || cursor_u64be(&rest, ret_last_ms) != 0)
        *ret_count = *ret_last_ms = 0;
}
