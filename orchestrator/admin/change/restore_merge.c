/* restore_merge: treats all files as candidates, as a command treats the documents in its cache. */
#include "orchestrator/admin/change/restore_merge.h"
#include "common/base/file.h"
#include "common/documents/folder.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/remote/remote_cache.h"
#include <stdio.h>

struct merging {
    const struct restore_merge *request;
    struct remote_candidates candidates;
    uint64_t since_ms;
};

static int add_note(void *arg, const char *path, const char *name, struct err *err)
{
    struct merging *m = arg;
    struct buf note = {0};
    if (folder_is_document_name(name + (name[0] == '.')) && file_read(path, NOTE_MAX, &note, NULL) == 0)
        (void)remote_candidates_add(&m->candidates, buf_view(&note), false);
    buf_done(&note);
    if (m->candidates.count == REMOTE_CANDIDATES_MAX)
        return err_set(err, ERR_FULL, "%s has too many documents: move old backups away", m->request->backups);
    return 0;
}

/* The copy is named by its own hash, so a damaged part cannot replace an intact one. */
static int add_part(void *arg, const char *path, const char *name, struct err *err)
{
    const struct merging *m = arg;
    struct buf text;
    uint8_t hash[HASH_LEN];
    char hex[2 * HASH_LEN + 1], copy[sizeof(hex) + 16];
    int rc = 0;
    (void)name;
    if (file_read(path, NOTE_MAX, &text, NULL) == 0 && parts_is_text(buf_view(&text))) {
        sha256(buf_view(&text), hash);
        hex_encode(BYTES_OF(hash), hex);
        (void)snprintf(copy, sizeof(copy), PARTS_DIR "/%s.part", hex);
        if (!path_exists(m->request->out, copy))
            rc = file_write(path_in(m->request->out, copy).text, buf_view(&text), 0644, err);
    }
    buf_done(&text);
    return rc;
}

static int add_backup(void *arg, const char *backup, const char *name, struct err *err)
{
    struct merging *m = arg;
    const uint64_t as_of_ms = backup_directory_read_time(path_in(backup, BACKUP_AS_OF).text);
    (void)name;
    m->since_ms = as_of_ms > m->since_ms ? as_of_ms : m->since_ms;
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
