/* folder: a folder of documents: every *.note and *.chain in it, none of them judged.
 *
 * Errors name the file or the folder, and what to do. The only file of this room that reads files. */
#ifndef ENFILADE_DOCUMENTS_FOLDER_H
#define ENFILADE_DOCUMENTS_FOLDER_H

#include "common/documents/document.h"
#include <limits.h>

#define FOLDER_FILES_MAX 4096u

bool folder_takes(const char *file_name); /* *.note and *.chain, not hidden */
/* One file: its text, at most NOTE_MAX bytes and valid during the call, or why it cannot be read (text is empty). What
 * is not 0 ends the reading. */
typedef int (*folder_visit)(void *arg, const char *path, struct bytes text, const struct err *unread);
/* Shows each file, in no order. Returns what visit returned, without words in err, or ERR_NOT_FOUND, ERR_CONFIG,
 * ERR_IO: the folder cannot be read. */
MUST_CHECK int folder_each(const char *path, folder_visit visit, void *arg, struct err *err);

/* ---- a list of them */

typedef void (*folder_skip)(const struct err *why);

struct folder_file {
    char path[PATH_MAX];
    struct document_claim claim; /* what it says that it is */
    struct buf note;
};
/* Roots first and by version, then what leans on them: the order of enum document_type. */
struct folder {
    struct folder_file **at;
    size_t count;
    bool (*leaves_out)(struct bytes text); /* NULL, or set before folder_read: asked before a text is looked into */
    bool (*knows)(void *arg, const char *path, struct bytes text); /* likewise: for what its reader has already */
    void *arg;
    folder_skip skips_envelope; /* NULL, or told of a malformed envelope, which is then no error */
};
/* Stops at the first file that cannot be read, or is no document. ret is empty before (= {0}), or has what other
 * folders had; folder_done after a failure too. ERR_NOT_FOUND: no such folder. ERR_IO, ERR_CONFIG, ERR_FULL,
 * ERR_TOO_LONG, document_peek's. */
MUST_CHECK int folder_read(const char *path, struct folder *ret, struct err *err);
/* One file more, at the end; folder_sort puts it where it belongs. */
MUST_CHECK int folder_add(struct folder *f, const char *path, struct err *err);
void folder_sort(struct folder *f);
void folder_done(struct folder *f);

#endif
