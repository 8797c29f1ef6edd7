/* updater_watch: takes snapshots of the directory and compares them. */
#include "node/documents/updater_watch.h"
#include "common/documents/folder.h"
#include "common/documents/parts.h"
#include <dirent.h>
#include <string.h>
#include <sys/stat.h>

/* The result does not depend on the order of the files. */
static void add_file(struct directory_snapshot *v, const char *name, const struct stat *st)
{
    uint64_t facts[] = {(uint64_t)st->st_size,         (uint64_t)st->st_ino,         (uint64_t)st->st_mtim.tv_sec,
                        (uint64_t)st->st_mtim.tv_nsec, (uint64_t)st->st_ctim.tv_sec, (uint64_t)st->st_ctim.tv_nsec};
    uint8_t text[256 + sizeof(facts)] = {0}, one[HASH_LEN];
    size_t len = strnlen(name, 256);
    memcpy(text, name, len);
    memcpy(text + len, facts, sizeof(facts));
    sha256(BYTES(text, len + sizeof(facts)), one);

    for (size_t i = 0; i < HASH_LEN; i++)
        v->hash[i] ^= one[i];
}

void updater_watch_snapshot(const char *path, struct directory_snapshot *ret)
{
    struct stat st;
    DIR *dir = opendir(path);
    *ret = (struct directory_snapshot){{0}};
    if (dir == NULL)
        return;

    for (struct dirent *e = readdir(dir); e != NULL; e = readdir(dir))
        if ((folder_is_document_name(e->d_name) || str_equal(e->d_name, PARTS_DIR)) &&
            fstatat(dirfd(dir), e->d_name, &st, 0) == 0)
            add_file(ret, e->d_name, &st);
    (void)closedir(dir);
}

bool updater_watch_is_due(struct updater_watch *w, const struct directory_snapshot *now, uint64_t now_ms)
{
    bool is_stable = hash_equal(w->seen.hash, now->hash);
    w->seen = *now;

    if (w->is_loaded && hash_equal(w->loaded.hash, now->hash)) {
        w->changed_ms = 0;
        if (!w->was_refused || now_ms - w->loaded_ms < UPDATER_WATCH_RETRY_MS)
            return false;
    } else {
        if (w->changed_ms == 0)
            w->changed_ms = now_ms;
        if (!is_stable && now_ms - w->changed_ms < UPDATER_WATCH_UNSTABLE_MS)
            return false;
    }

    w->is_loaded = true;
    w->was_refused = false;
    w->loaded = *now;
    w->loaded_ms = now_ms;
    w->changed_ms = 0;
    return true;
}
