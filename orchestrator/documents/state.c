/* state: writes one file for each document. */
#include "orchestrator/documents/state.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/documents/rosters.h"
#include <dirent.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

bool state_is_newest(const struct shelf *s, const struct document *doc)
{
    const struct envelope *e = &doc->envelope;
    return doc == (doc->type == DOCUMENT_ENVELOPE ? shelf_find_envelope(s, e->owner, e->id)
                                                  : shelf_find(s, doc->type, bytes_str(doc->name)));
}

/* The names are "roster.note", "policy-db-policy.note", "root-2.note" and "envelope-ID-OWNER.note". Each root has its
 * own file, because it verifies the next. Envelope names include the owner, because two owners may use one id. */
static int path_of(const char *directory, const struct document *doc, char ret[PATH_MAX], struct err *err)
{
    char more[2 * ED25519_PUBLIC_LEN + 2] = "";
    if (doc->type == DOCUMENT_ROOT)
        snprintf(more, sizeof(more), "-%llu", (unsigned long long)doc->version);
    if (doc->type == DOCUMENT_ENVELOPE) {
        more[0] = '-';
        hex_encode(BYTES_OF(doc->envelope.owner), more + 1);
    }

    int n = snprintf(ret, PATH_MAX, "%s/%s%s%s%s.note", directory, document_type_name(doc->type),
                     doc->name[0] != '\0' ? "-" : "", doc->name, more);
    return n > 0 && n < PATH_MAX ? 0 : err_set(err, ERR_TOO_LONG, "state: path too long");
}

static bool is_saved(const char *path, struct bytes note)
{
    CLEANUP(buf_done) struct buf there = {0};
    return file_read(path, NOTE_MAX, &there, NULL) == 0 && bytes_equal(buf_view(&there), note);
}

static bool is_on_shelf(const struct shelf *shelf, uint64_t version)
{
    return shelf_root_before(shelf, version + 1)->version == version;
}

/* Deletes the roots that the shelf has dropped. Older and newer ones may belong to another process. */
static void delete_dropped_roots(const char *directory, const struct shelf *shelf)
{
    const uint64_t first = shelf_roots_at(shelf, 0)->version;
    const uint64_t newest = shelf_root(shelf)->version;
    const bool has_whole_chain = shelf_roots_count(shelf) < SHELF_ROOTS_MAX - 1;
    if (!has_whole_chain)
        return;

    DIR *dir = opendir(directory);
    if (dir == NULL)
        return;

    for (const struct dirent *e; (e = readdir(dir)) != NULL;) {
        char *suffix = NULL;
        if (strncmp(e->d_name, "root-", strlen("root-")) != 0)
            continue;
        const uint64_t version = strtoull(e->d_name + strlen("root-"), &suffix, 10);
        if (str_equal(suffix, ".note") && version > first && version < newest && !is_on_shelf(shelf, version))
            (void)unlinkat(dirfd(dir), e->d_name, 0);
    }
    (void)closedir(dir);
}

int state_save(const char *directory, const struct shelf *shelf, const struct document *doc, struct err *err)
{
    char path[PATH_MAX];
    if (!document_type_info(doc->type)->is_cached || !state_is_newest(shelf, doc))
        return 0;

    TRY(path_of(directory, doc, path, err));
    if (is_saved(path, doc->note))
        return 0;

    if (doc->type == DOCUMENT_ROSTER)
        TRY(rosters_keep(directory, err));
    TRY(file_write(path, doc->note, 0644, err));

    /* The previous status may have kept the root that it names. */
    if ((doc->type == DOCUMENT_ROOT || doc->type == DOCUMENT_STATUS) && shelf_roots_are_pruned(shelf))
        delete_dropped_roots(directory, shelf);
    return 0;
}
