/* versions_incomplete: examines the layouts, and remembers in a file when all were complete. */
#include "orchestrator/admin/versions/versions_incomplete.h"
#include "common/admission/tolerance.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/remote/remote_files.h"

#define MARK_FILE "complete"
#define MARK_MAX 4096u /* two hashes, and a byte for each node */

const struct envelope_member *versions_incomplete_find(const struct document *envelope, const struct document *roster,
                                                       const struct document *status)
{
    const struct envelope *e = &envelope->envelope;
    struct tolerance_members members;
    (void)tolerance_of_envelope(&(struct tolerance_question){{roster, status, NULL}, .envelope = envelope}, &members);

    for (size_t s = 0; s < e->stage_count; s++)
        if (members.must_move[s] != 0)
            return &e->stages[s].members[__builtin_ctz(members.must_move[s])];
    return NULL;
}

bool versions_incomplete_is_lost(const struct shelf *shelf, const struct document *envelope)
{
    const struct tolerance_question q = {
        {shelf_roster(shelf), shelf_last_status(shelf), NULL}, .envelope = envelope, .ignores_mirrors = true};
    return tolerance_of_envelope(&q, NULL).margin < 0;
}

struct search {
    const struct shelf *shelf;
    void (*visit)(void *arg, const struct document *sample);
    void *arg;
    bool has_found;
};

static int visit_if_incomplete(void *search, struct document *sample, struct err *)
{
    struct search *s = search;
    if (versions_incomplete_find(sample, shelf_roster(s->shelf), shelf_last_status(s->shelf)) == NULL)
        return 0;

    s->has_found = true;
    s->visit(s->arg, sample);
    return 0;
}

/* Returns false if no node has left or is revoked. */
static bool write_nodes(const struct shelf *shelf, struct buf *out)
{
    const struct roster *roster = &shelf_roster(shelf)->roster;
    bool has_lost_node = roster->former_count > 0;
    buf_put(out, BYTES_OF(shelf_roster(shelf)->hash));

    for (size_t i = 0; i < roster->count; i++) {
        const bool is_revoked =
            status_revokes(shelf_last_status(shelf), REVOKED_NODE, bytes_str(roster->nodes[i].name));
        buf_u8(out, is_revoked);
        has_lost_node |= is_revoked;
    }
    return has_lost_node;
}

void versions_incomplete_each(struct remote *r, const uint8_t current_digest[HASH_LEN],
                              void (*visit)(void *arg, const struct document *sample), void *arg)
{
    CLEANUP(buf_done) struct buf mark = {0}, saved = {0};
    buf_init(&mark, MARK_MAX);
    buf_put(&mark, BYTES(current_digest, HASH_LEN));
    if (!write_nodes(r->shelf, &mark) ||
        bytes_equal(remote_files_read(r, MARK_FILE, MARK_MAX, &saved), buf_view(&mark)))
        return;

    struct search s = {r->shelf, visit, arg, false};
    const struct versions_query q = {.remote = r, .is_best_effort = true, .arg = &s};
    if (versions_each_layout(&q, visit_if_incomplete, &(struct err){0}) == 0 && !s.has_found)
        remote_files_write(r, MARK_FILE, buf_view(&mark));
}
