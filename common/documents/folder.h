/* folder: reads the *.note and *.chain files of a directory, without verifying them.
 *
 * Error messages name the file or directory and say what to do. */
#ifndef ENFILADE_DOCUMENTS_FOLDER_H
#define ENFILADE_DOCUMENTS_FOLDER_H

#include "common/documents/document.h"
#include <limits.h>

#define FOLDER_FILES_MAX 4096u

bool folder_is_document_name(const char *file_name); /* true for *.note and *.chain, unless hidden */
/* Called for each file, with its text (at most NOTE_MAX bytes, valid only during the call). If the file cannot be read,
 * the text is empty and `unread` says why. A result other than 0 stops the iteration. */
typedef int (*folder_visit)(void *arg, const char *path, struct bytes text, const struct err *unread);
/* Visits the files in no particular order. Returns the result of `visit` (without setting err), or ERR_NOT_FOUND,
 * ERR_CONFIG or ERR_IO if the directory cannot be read. */
MUST_CHECK int folder_each(const char *path, folder_visit visit, void *arg, struct err *err);

/* ---- reading all files into a list */

typedef void (*folder_skip)(const struct err *why);

struct folder_file {
    char path[PATH_MAX];
    struct document_claim claim; /* what the file claims to be */
    struct buf note;
};
/* The files are sorted by type, in the order of enum document_type, and then by version. So every document comes after
 * those that verify it. The callbacks are optional, and are set before folder_read. */
struct folder {
    struct folder_file **at;
    size_t count;
    bool (*omits_text)(struct bytes text); /* returns true to skip a file before it is parsed */
    bool (*omits_file)(void *arg, const char *path, struct bytes text); /* the same, with path and arg */
    bool (*omits_name)(void *arg, const char *file_name);               /* the same, before the file is read */
    void *arg;
    folder_skip skips_envelope; /* if set, a malformed envelope is reported here and is not an error */
};
/* Adds the directory's files to ret, which is zeroed or holds the files of other directories. It stops at the first
 * file that cannot be read or is not a document. Call folder_done after a failure too. Errors: ERR_NOT_FOUND if the
 * directory does not exist; ERR_IO, ERR_CONFIG, ERR_FULL, ERR_TOO_LONG, and those of document_peek. */
MUST_CHECK int folder_read(const char *path, struct folder *ret, struct err *err);
/* Appends one file. Call folder_sort afterwards. */
MUST_CHECK int folder_add(struct folder *f, const char *path, struct err *err);
/* The same for a text that the caller has. Messages call it `name`. */
MUST_CHECK int folder_add_text(struct folder *f, const char *name, struct bytes text, struct err *err);
void folder_sort(struct folder *f);
void folder_done(struct folder *f);

#endif
