/* backup_save: reads each service's files with the rights of that service's user. */
#include "orchestrator/admin/commands/host/backup_save.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/backup_keys.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/data_save.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_dev.h"
#include "orchestrator/admin/host/host_keys.h"
#include "proto/counts_state.h"
#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <sys/file.h>

#define UNFINISHED "unfinished" /* marks the directory as this command's, and is renamed to BACKUP_SUMS */

static const char *const files[] = {"node.yaml",      "identity.pem",   "identity.key", "tokend.yaml",   "pin",
                                    "log-pin",        "softhsm2.conf",  "tokens.tar",   "documents.tar", BACKUP_STORE,
                                    "status.pem",     BACKUP_CONNECTED, BACKUP_KEYS,    "counts.tar",    BACKUP_PLACES,
                                    HOST_LOCAL_NAMES, BACKUP_STREAMED};
#define FILE_COUNT COUNT_OF(files)

int backup_save_begin(const char *to, struct err *err)
{
    TRY(file_make_folder(to, 0700, err));
    if (!path_is_empty_directory(to) && !path_exists(to, UNFINISHED))
        return err_set(err, ERR_USAGE, "%s %s: name a new directory", to,
                       path_exists(to, BACKUP_SUMS) ? "holds a finished backup" : "is not empty");

    for (size_t i = 0; i < FILE_COUNT; i++)
        (void)remove(path_in(to, files[i]).text);

    if (path_exists(to, UNFINISHED))
        return 0;
    return file_write_private(path_in(to, UNFINISHED).text, bytes_str("\n"), err);
}

/* A program that writes to its standard output cannot name the place that is full. */
static int run_writing(const struct user *u, const struct user_command *c, const char *place, struct err *err)
{
    const int rc = user_run(u, c, err);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s was not written", place);
}

int backup_save_finish(const char *to, struct err *err)
{
    const struct path sums = path_in(to, UNFINISHED);
    struct user_command sum = {.words = {"sha256sum"}, .directory = to, .out = sums.text};
    struct user_command sync = {.words = {"sync", UNFINISHED}, .directory = to};
    for (size_t i = 0, count = 0; i < FILE_COUNT; i++) {
        if (!path_exists(to, files[i]))
            continue;
        sum.words[1 + count] = sync.words[2 + count] = files[i];
        count++;
    }

    TRY(run_writing(USER_SELF, &sum, to, err));
    TRY(run_writing(USER_SELF, &sync, to, err));

    /* The backup counts as complete from this rename on, so all files are on the disk before it. */
    if (rename(sums.text, path_in(to, BACKUP_SUMS).text) != 0)
        return file_fault(sums.text, errno, "renamed", err);
    return file_sync_folder(sums.text, err);
}

static int pack(const struct user *u, const char *directory, const char *what, struct path to, struct err *err)
{
    const struct user_command c = {.words = {"tar", "--create", "--file=-", "--sparse", "--dereference", what},
                                   .directory = directory,
                                   .out = to.text};
    return run_writing(u, &c, to.text, err);
}

/* Saves softhsm2.conf without the line that names the token directory. */
static int save_softhsm_conf(const struct host *h, const char *path, const char *to, struct path *ret_tokens,
                             struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    ret_tokens->text[0] = '\0';
    TRY(user_read(&h->token_user, path, &text, err));

    CLEANUP(buf_done) struct buf rest = {.max = text.len + 1};
    for (char *left = buf_cstr(&text); left != NULL;) {
        const char *line = strsep(&left, "\r\n");
        const bool names_tokens = sscanf(line, " directories.tokendir = %4095[^#]", ret_tokens->text) == 1;
        if (!names_tokens && line[0] != '\0')
            buf_printf(&rest, "%s\n", line);
    }

    for (size_t len = strlen(ret_tokens->text); len > 0 && ret_tokens->text[len - 1] == ' ';)
        ret_tokens->text[--len] = '\0';

    if (ret_tokens->text[0] == '\0' || !buf_ok(&rest))
        return err_set(err, ERR_CONFIG, "%s names no directories.tokendir", path);
    return file_write(path_in(to, "softhsm2.conf").text, buf_view(&rest), 0600, err);
}

static int save_pins(const struct host *h, const struct host_token *t, const char *to, struct err *err)
{
    char next[PATH_MAX + 4];
    (void)snprintf(next, sizeof(next), "%s.new", t->pin.text);
    if (host_has(h, next))
        return err_set(err, ERR_USAGE, "a change of the PIN was interrupted: `enfilade node rotate pin` finishes it");

    if (t->log_pin.text[0] != '\0')
        TRY(user_copy_secret(&h->token_user, t->log_pin.text, USER_SELF, path_in(to, "log-pin").text, err));
    return user_copy_secret(&h->token_user, t->pin.text, USER_SELF, path_in(to, "pin").text, err);
}

static int save_token(const struct host *h, struct bytes places, const char *to, struct err *err)
{
    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));
    TRY(path_copy(path_in(h->etc.text, "tokend.yaml").text, path_in(to, "tokend.yaml").text, err));
    TRY(file_write(path_in(to, BACKUP_PLACES).text, places, 0600, err));
    if (token.softhsm.text[0] == '\0')
        return save_pins(h, &token, to, err);

    struct path tokens;
    TRY(save_softhsm_conf(h, token.softhsm.text, to, &tokens, err));
    tokens = host_dev_from_config(h, tokens);

    CLEANUP(descriptor_close) int lock = -1; /* enfilade-tokend's lock, so that the PIN and the tokens match */
    TRY(path_lock(tokens.text, LOCK_SH | LOCK_NB, &lock, err));
    TRY(save_pins(h, &token, to, err));
    return pack(&h->token_user, tokens.text, ".", path_in(to, "tokens.tar"), err);
}

/* The keys are worth saving even if the documents or the store are damaged, so the caller goes on after an error. */
static int save_data(struct host *h, const char *config, const char *to, struct err *err)
{
    struct data_saved saved;
    const struct path data = path_in(to, BACKUP_DATA);
    TRY(host_read_documents(h, err));
    TRY(data_save(h, config, data.text, &saved, err));
    *err = saved.incomplete;
    return err->code;
}

/* During a rotation, the token has keys that the roster does not list yet. A node that no roster lists has no entry. */
static int save_public_keys(struct host *h, const char *to, struct err *err)
{
    if (h->loaded.shelf == NULL || host_read_entry(h, &(struct err){0}) != 0)
        return 0;
    host_keys_add_next(h);

    CLEANUP(buf_done) struct buf text = {.max = BACKUP_KEYS_MAX};
    backup_keys_write(&h->me.node, &text);
    return file_write(path_in(to, BACKUP_KEYS).text, buf_view(&text), 0600, err);
}

int backup_save_node(struct host *h, const char *config, struct bytes places, const char *to, const char *large,
                     struct err *ret_missing, struct err *err)
{
    TRY(path_copy(path_in(h->etc.text, config).text, path_in(to, "node.yaml").text, err));
    TRY(path_copy(h->identity.text, path_in(to, "identity.pem").text, err));
    TRY(pack(USER_SELF, h->documents.text, ".", path_in(to, "documents.tar"), err));
    if (save_data(h, config, large, ret_missing) != 0)
        (void)err_wrap(ret_missing, ERR_UNAVAILABLE, "it may lack secrets");
    TRY(save_public_keys(h, to, err));

    if (host_has(h, HOST_LOCAL_NAMES))
        TRY(file_write(path_in(to, HOST_LOCAL_NAMES).text, bytes_str(""), 0600, err));
    if (h->is_connected)
        TRY(file_write(path_in(to, BACKUP_CONNECTED).text, bytes_str(""), 0600, err));
    if (h->is_connected && host_has(h, HOST_STATUS_KEY))
        TRY(user_copy_secret(USER_SELF, path_in(h->etc.text, HOST_STATUS_KEY).text, USER_SELF,
                             path_in(to, "status.pem").text, err));

    if (h->is_hsm)
        return save_token(h, places, to, err);
    return user_copy_secret(&h->node_user, h->identity_key.text, USER_SELF, path_in(to, "identity.key").text, err);
}

static int save_counts(const struct host *h, const char *to, struct err *err)
{
    struct host_token token;
    TRY(host_config_read_token(h, h->etc.text, &token, err));

    const char *directory = dirname(token.identity.text);
    if (!path_exists(directory, COUNTS_FILE))
        return 0;
    return pack(&h->token_user, directory, COUNTS_FILE, path_in(to, "counts.tar"), err);
}

int backup_save_store(const struct host *h, const char *to, const char *large, struct err *err)
{
    if (path_exists(h->state.text, "store"))
        TRY(pack(&h->node_user, h->state.text, "store", path_in(large, BACKUP_STORE), err));
    return h->is_hsm ? save_counts(h, to, err) : 0;
}
