/* startup_wait: checks that paths exist, and reads unverified documents only to detect a clock that is behind. */
#include "node/startup_wait.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/crypto/note.h"
#include "node/documents/notes.h"
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool is_missing(const char *path)
{
    return access(path, F_OK) != 0 && errno == ENOENT;
}

static bool is_empty(const char *folder)
{
    DIR *stream = opendir(folder);
    unsigned count = 0;
    if (stream == NULL)
        return false;

    while (count < 3 && readdir(stream) != NULL)
        count++;
    (void)closedir(stream);
    return count < 3; /* "." and ".." */
}

static bool wait_for(const char *field, const char *path, struct err *ret_what)
{
    (void)err_set(ret_what, ERR_NOT_FOUND,
                  "waiting for %s (field %s): its directory is missing or empty; is it mounted?", path, field);
    return true;
}

/* Returns true if the absolute path is missing because its directory is missing, or optionally empty. */
static bool is_unmounted(const char *path, bool or_empty)
{
    char folder[PATH_MAX];
    WORDS_COPY_BYTES(folder, BYTES(path, (size_t)(strrchr(path, '/') - path)));
    return is_missing(path) && (is_missing(folder) || (or_empty && is_empty(folder)));
}

static bool is_from_the_future(struct bytes note, uint64_t now_ms)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct bytes text;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "", &d, NULL) != 0)
        return false; /* the start reports malformed documents */

    return d->issued_ms > now_ms + CLOCK_SKEW_MS;
}

static bool is_clock_behind(const struct node_config *c, bool is_first_start, uint64_t now_ms)
{
    struct buf root;
    bool is_root_newer = file_read(c->root, NOTE_MAX, &root, NULL) == 0 && is_from_the_future(buf_view(&root), now_ms);
    buf_done(&root);
    if (is_root_newer)
        return true;
    if (!is_first_start || c->documents == NULL)
        return false;

    CLEANUP(notes_done) struct notes notes = {.count = 0};
    struct err ignored = {.code = 0};
    if (notes_read_folder(&notes, c->documents, &ignored) != 0)
        return false;

    notes_sort(&notes, &ignored);
    for (size_t i = 0; i < notes.count; i++)
        if (notes.at[i].claim.type == DOCUMENT_ROSTER && is_from_the_future(notes.at[i].text, now_ms))
            return true;
    return false;
}

bool startup_wait_is_needed(const struct node_config *c, uint64_t now_ms, struct err *ret_what)
{
    const struct {
        const char *field, *path;
    } files[] = {{"root", c->root}, {"identity", c->identity}, {"identity_key", c->identity_key}};
    char store[PATH_MAX];

    for (size_t i = 0; i < COUNT_OF(files); i++)
        if (files[i].path != NULL && is_unmounted(files[i].path, true))
            return wait_for(files[i].field, files[i].path, ret_what);
    if (is_unmounted(c->state, false))
        return wait_for("state", c->state, ret_what);

    (void)snprintf(store, sizeof(store), "%s/store", c->state);
    bool is_first_start = is_missing(store);
    if (c->documents != NULL && (is_unmounted(c->documents, true) || (is_first_start && is_empty(c->documents))))
        return wait_for("documents", c->documents, ret_what);

    if (!is_clock_behind(c, is_first_start, now_ms))
        return false;

    (void)err_set(ret_what, ERR_CLOCK,
                  "waiting for the system clock, which reads %s: the network's documents were issued later",
                  time_text(now_ms).text);
    return true;
}
