/* restore_merge: treats all files as candidates, as a command treats the documents in its cache. */
#include "orchestrator/admin/change/restore_merge.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/documents/folder.h"
#include "common/documents/restore_floor.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/client/remote/remote_cache.h"
#include <stdio.h>
#include <string.h>

struct merging {
    const struct restore_merge *request;
    struct remote_candidates candidates;
    uint64_t since_ms;
    struct { /* a document of the latest restore that any backup has been through */
        uint64_t floor, issued_ms;
        struct path path;
    } restore;
};

/* Returns 0 if the note is damaged or belongs to another network. */
static uint64_t issued_ms(const struct merging *m, const struct remote_candidate *c)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (!str_equal(c->claim.network, m->request->network) || document_parse_note(c->note, "a backup", &d, NULL) != 0)
        return 0;

    return d->issued_ms;
}

static void notice_restore(struct merging *m, const struct remote_candidate *c, const char *path)
{
    const uint64_t version = c->claim.version;
    const bool starts_at_floor = c->claim.type == DOCUMENT_ROOT || c->claim.type == DOCUMENT_ROSTER;
    const bool is_later = starts_at_floor && version == restore_floor_of(version) && version > m->restore.floor;
    const uint64_t time_ms = is_later ? issued_ms(m, c) : 0;
    if (time_ms == 0)
        return;

    m->restore.floor = version;
    m->restore.issued_ms = time_ms;
    WORDS_COPY(m->restore.path.text, path);
}

/* A lost network signs no status. If the network has signed one after a restore without going through it, only a copy
 * was restored. A status that is dated in the future shows nothing but a wrong clock. */
static int check_one_history(const struct merging *m, struct err *err)
{
    for (size_t i = 0; i < m->candidates.count; i++) {
        const struct remote_candidate *c = &m->candidates.at[i];
        if (c->claim.type != DOCUMENT_STATUS || c->claim.version / RESTORE_STATUS_FACTOR >= m->restore.floor)
            continue;

        const uint64_t time_ms = issued_ms(m, c);
        if (time_ms <= m->restore.issued_ms + CLOCK_SKEW_MS || time_ms > now_ms() + CLOCK_SKEW_MS)
            continue;

        return err_set(err, ERR_CONFIG,
                       "%.500s comes from a copy of the network that was restored at %s, while the original still ran "
                       "at %s. Move away the backups and caches of the one that you do not want",
                       m->restore.path.text, time_text(m->restore.issued_ms).text, time_text(time_ms).text);
    }
    return 0;
}

static int add_note(void *arg, const char *path, const char *name, struct err *err)
{
    struct merging *m = arg;
    CLEANUP(buf_done) struct buf note = {0};
    const struct remote_candidate *added = NULL;
    if (folder_is_document_name(name + (name[0] == '.')) && file_read(path, NOTE_MAX, &note, NULL) == 0)
        added = remote_candidates_add(&m->candidates, buf_view(&note), false);

    if (added != NULL)
        notice_restore(m, added, path);
    if (m->candidates.count == REMOTE_CANDIDATES_MAX)
        return err_set(err, ERR_FULL, "%s has too many documents: move old backups away", m->request->backups);
    return 0;
}

/* The copy is named by its own hash, so a damaged part cannot replace an intact one. */
static int add_part(void *arg, const char *path, const char *, struct err *err)
{
    const struct merging *m = arg;
    CLEANUP(buf_done) struct buf text = {0};
    if (file_read(path, NOTE_MAX, &text, NULL) != 0 || !parts_is_text(buf_view(&text)))
        return 0;

    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1], copy[sizeof(hex) + 16];
    sha256(buf_view(&text), hash);
    hex_encode(BYTES_OF(hash), hex);
    (void)snprintf(copy, sizeof(copy), PARTS_DIR "/%s.part", hex);

    if (path_exists(m->request->out, copy))
        return 0;
    return file_write(path_in(m->request->out, copy).text, buf_view(&text), 0644, err);
}

static int add_backup(void *arg, const char *backup, const char *, struct err *err)
{
    struct merging *m = arg;
    const uint64_t as_of_ms = backup_directory_read_time(path_in(backup, BACKUP_AS_OF).text);
    m->since_ms = max_u64(m->since_ms, as_of_ms);

    TRY(backup_directory_each_file(backup, add_note, m, err));
    return backup_directory_each_file(path_in(backup, PARTS_DIR).text, add_part, m, err);
}

static int build(struct merging *m, struct remote_state *ret, struct err *err)
{
    const struct restore_merge *q = m->request;
    const struct remote_state_rules rules = {.network = q->network, .root_hash = q->root_hash, .cache = q->out};
    TRY(file_make_folder(path_in(q->out, PARTS_DIR).text, 0755, err));
    TRY(backup_directory_each_backup(q->backups, add_backup, m, err));
    TRY(add_backup(m, q->own, "", err));
    TRY(check_one_history(m, err));

    int rc = remote_state_build(&m->candidates, &rules, ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "the backups in %s are incomplete", q->backups);
    return remote_cache_write(q->out, ret, err);
}

int restore_merge(const struct restore_merge *request, struct restore_merged *ret, struct err *err)
{
    struct merging m = {.request = request};
    *ret = (struct restore_merged){.since_ms = 0};
    int rc = build(&m, &ret->state, err);
    ret->candidates = m.candidates;
    TRY(rc);

    /* Anybody who can write a backup can put a later time into it. Backups of release 0.3 have none. */
    const uint64_t status_ms = ret->state.status_count > 0 ? ret->state.statuses[0]->issued_ms : 0;
    ret->since_ms = m.since_ms > 0 && m.since_ms < status_ms ? m.since_ms : status_ms;
    return 0;
}

void restore_merge_done(struct restore_merged *m)
{
    remote_state_done(&m->state);
    remote_candidates_done(&m->candidates);
}
