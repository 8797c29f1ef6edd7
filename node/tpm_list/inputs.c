/* inputs: reads the last list, or else the directory of documents with its parts. */
#include "node/tpm_list/inputs.h"
#include "common/base/file.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/folder.h"
#include "common/documents/parts.h"
#include "common/documents/shelf_bundle.h"
#include "common/walk/tpm_list.h"
#include "proto/tpm_check.h"
#include <dirent.h>
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static struct buf list, request, first_root, bundle;
static bool shares_user;

/* A file that does not exist is left empty. */
static int read_optional(const char *directory, const char *name, size_t max, struct buf *ret, bool *ret_exists,
                         struct err *err)
{
    char path[PATH_MAX];
    TRY(file_join(directory, name, path, sizeof(path), err));

    *ret_exists = lstat(path, &(struct stat){0}) == 0 || errno != ENOENT;
    return *ret_exists ? file_read(path, max, ret, err) : 0;
}

static int check_owner(const char *path, struct err *err)
{
    struct stat s;
    if (stat(path, &s) != 0)
        return err_set(err, ERR_CONFIG, "a new list starts from the host's documents, but %s cannot be read: %s", path,
                       strerror(errno));

    const bool is_protected = (s.st_uid == 0 || s.st_uid == geteuid()) && (s.st_mode & (S_IWGRP | S_IWOTH)) == 0;
    if (is_protected || shares_user || mutant("TPM_LIST_DIRECTORY"))
        return 0;
    return err_set(err, ERR_CONFIG, "%s must belong to root, and nobody else may be able to write it", path);
}

/* The directory may hold thousands of envelopes and chains. */
static bool is_needed(struct bytes text)
{
    return !bytes_start_with(text, "enfilade: envelope/") && !bytes_start_with(text, "enfilade: chain/");
}

/* An unreadable file could be the newest root. */
static int add_note(void *arg, const char *path, struct bytes text, const struct err *unread)
{
    struct err *err = arg;
    if (unread != NULL)
        return err_set(err, unread->code, "%s", unread->text);
    if (text.len == 0 || !is_needed(text))
        return 0;

    TRY(check_owner(path, err));
    shelf_bundle_add(text, &bundle);
    return 0;
}

/* A signed document has the hash of each of its parts, so it does not matter who has written these. */
static void add_parts(const char *documents)
{
    char directory[PATH_MAX], path[PATH_MAX];
    DIR *d = file_join(documents, PARTS_DIR, directory, sizeof(directory), NULL) == 0 ? opendir(directory) : NULL;
    if (d == NULL)
        return;

    for (const struct dirent *e; (e = readdir(d)) != NULL;) {
        CLEANUP(buf_done) struct buf text = {0};
        const bool has_path = e->d_name[0] != '.' && file_join(directory, e->d_name, path, sizeof(path), NULL) == 0;
        if (has_path && file_read(path, DOCUMENT_MAX, &text, NULL) == 0 && parts_is_text(buf_view(&text)))
            shelf_bundle_add(buf_view(&text), &bundle);
    }
    (void)closedir(d);
}

int inputs_read_documents(const char *documents, struct err *err)
{
    buf_init(&bundle, SHELF_BUNDLE_MAX);
    TRY(check_owner(documents, err));
    TRY(folder_each(documents, add_note, err, err));
    add_parts(documents);
    if (!buf_ok(&bundle))
        return err_set(err, ERR_FULL, "%s has too many documents", documents);

    return read_optional(documents, "root.note", NOTE_MAX, &first_root, &(bool){false}, err);
}

int inputs_read(const char *directory, const char *documents, bool is_user_shared, struct list_inputs *ret,
                struct err *err)
{
    shares_user = is_user_shared;
    TRY(read_optional(directory, TPM_CHECK_REQUEST, 1 + ERR_TEXT_MAX, &request, &(bool){false}, err));
    const int wanted = request.len > 0 ? request.p[0] : TPM_REQUEST_UPDATE;

    bool exists = false;
    if (wanted != TPM_REQUEST_RESTORE)
        TRY(read_optional(directory, TPM_CHECK_LIST, TPM_LIST_FILE_MAX, &list, &exists, err));

    ret->has_list = exists && wanted != TPM_REQUEST_RESET;
    if (!ret->has_list)
        TRY(inputs_read_documents(documents, err));

    ret->list = ret->floors = buf_view(&list);
    ret->first_root = buf_view(&first_root);
    ret->documents = buf_view(&bundle);
    return 0;
}
