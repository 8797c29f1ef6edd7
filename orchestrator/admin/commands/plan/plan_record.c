/* plan_record: compares documents by a digest that a renewal does not change.
 *
 *   network example.net
 *   roster 0 DIGEST    the file describes this roster, whatever its version number is
 *   roster 7 DIGEST    version 7 may also have this digest, because a planned change may be pending or half applied
 *
 * What a change replaces is known only up to that change's version. If it comes back later, somebody has reverted the
 * change. The record is thus right whether or not the change is ever posted or applied. */
#include "orchestrator/admin/commands/plan/plan_record.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/documents/team.h"
#include "common/documents/team_lines.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RECORD_MAX (16u << 20)
#define KEPT_MAX 64u /* lines of earlier plans, for one document */
#define ANY_VERSION 0u

struct entry {
    char name[80], digest[2 * HASH_LEN + 1];
    uint64_t version;
};

struct record {
    char path[PATH_MAX + 8];
    struct buf old, entries, next; /* the text that was read, its lines as an array, and the text to write */
    bool exists, is_damaged;
    struct description conflicts; /* the names of documents */
};

static void record_init(struct record *r, const struct shelf *s, const char *file)
{
    *r = (struct record){.exists = false};
    (void)snprintf(r->path, sizeof(r->path), "%s.record", file);
    buf_init(&r->entries, RECORD_MAX);
    buf_init(&r->next, RECORD_MAX);
    buf_printf(&r->next, "network %s\n", shelf_root(s)->network);
}

static void record_done(struct record *r)
{
    buf_done(&r->old);
    buf_done(&r->entries);
    buf_done(&r->next);
}

/* ---- reading and writing */

static bool read_entry(struct record *r, struct bytes line)
{
    struct entry e;
    char text[2 * sizeof(e)], version[21];
    WORDS_COPY_BYTES(text, line);
    if (sscanf(text, "%79s %20[0-9] %64[0-9a-f]", e.name, version, e.digest) != 3)
        return line.len == 0;

    e.version = strtoull(version, NULL, 10);
    buf_put(&r->entries, BYTES(&e, sizeof(e)));
    return true;
}

/* The record of another network counts as none. A damaged one knows no document. */
static void read_record(struct record *r, const char *network)
{
    CLEANUP(buf_done) struct buf file;
    int rc = file_read(r->path, RECORD_MAX, &file, NULL);
    if (rc == ERR_NOT_FOUND)
        return;
    if (rc == 0)
        rc = normalize_text(buf_view(&file), &r->old, NULL, NULL);

    struct cursor c = {buf_view(&r->old)};
    struct bytes line = BYTES_NONE;
    char head[NAME_MAX_LEN + 16];
    (void)snprintf(head, sizeof(head), "network %s", network);
    r->is_damaged = rc != 0 || cursor_line(&c, &line) != 0 || !bytes_start_with(line, "network ") || c.left.len == 0;
    r->exists = r->is_damaged || bytes_is(line, head);

    while (cursor_line(&c, &line) == 0)
        r->is_damaged |= !read_entry(r, line);
    if (r->is_damaged || !r->exists)
        r->entries.len = 0;
}

static void write_entry(struct record *r, struct entry e, uint64_t version)
{
    char line[2 * sizeof(e)];
    (void)snprintf(line, sizeof(line), "%s %" PRIu64 " %s\n", e.name, version, e.digest);
    if (buf_ok(&r->next) && !bytes_contain(buf_view(&r->next), line))
        buf_str(&r->next, line);
}

static void save(const struct record *r)
{
    if (bytes_equal(buf_view(&r->old), buf_view(&r->next)))
        return;

    struct err why = {.text = "out of memory"};
    if (!buf_ok(&r->next) || file_write(r->path, buf_view(&r->next), 0644, &why) != 0)
        (void)fprintf(stderr,
                      "enfilade: warning: the file's record was not saved, so a later plan cannot tell your changes "
                      "from other people's: %s\n",
                      why.text);
}

/* ---- one document */

/* A renewal moves these lines, and adds the grants that were among the root's signatures. */
static void write_teams(const struct root *root, struct buf *out)
{
    for (size_t i = 0; i < root->team_line_count; i++) {
        const struct team_line *line = &root->team_lines[i];
        buf_printf(out, "%s %s\n", line->prefix, team_role_name(line->role));
        buf_put(out, BYTES_OF(line->team));
        buf_put(out, BYTES_OF(line->key.public));
    }
}

static struct entry entry_of(struct record *r, const struct document *d)
{
    CLEANUP(buf_done) struct buf body = {.max = DOCUMENT_MAX};
    if (d->type == DOCUMENT_POLICY) {
        policy_draft_write(d, &body);
    } else {
        struct bytes line;
        for (struct cursor c = {d->text}; cursor_line(&c, &line) == 0;) {
            const bool is_date = bytes_start_with(line, "issued:") || bytes_start_with(line, "expires:");
            const bool is_count = bytes_start_with(line, "version:") || bytes_start_with(line, "# clock-resets:");
            if (!is_date && !is_count && !bytes_start_with(line, TEAM_LINE))
                buf_put(&body, BYTES(line.p, line.len + 1));
        }
    }
    if (d->type == DOCUMENT_ROOT)
        write_teams(&d->root, &body);
    r->next.failed |= !buf_ok(&body);

    struct entry e = {.version = d->version};
    uint8_t hash[HASH_LEN];
    sha256(buf_view(&body), hash);
    hex_encode(BYTES_OF(hash), e.digest);
    (void)snprintf(e.name, sizeof(e.name), "%s%s%s", document_type_name(d->type), d->name[0] != '\0' ? "/" : "",
                   d->name);
    return e;
}

static bool is_known(const struct record *r, const struct entry *e)
{
    const struct entry *old = (const void *)r->entries.p;
    for (size_t i = 0; i < r->entries.len / sizeof(*old); i++)
        if (str_equal(old[i].digest, e->digest) && (old[i].version == ANY_VERSION || old[i].version == e->version))
            return true;
    return !r->exists;
}

static void keep_entries(struct record *r, const char *name, uint64_t first_version)
{
    const struct entry *old = (const void *)r->entries.p;
    for (size_t i = 0, count = 0; i < r->entries.len / sizeof(*old) && count < KEPT_MAX; i++) {
        if (str_equal(old[i].name, name) && old[i].version >= first_version) {
            write_entry(r, old[i], old[i].version);
            count++;
        }
    }
}

/* Returns whether the change edits this document, which is more than renewing it. */
static bool write_planned(struct record *r, const struct document *d, const struct change *c)
{
    const struct entry current = entry_of(r, d);
    struct entry last = current;
    for (size_t i = 0; c != NULL && i < c->document_count; i++) {
        const struct document *next = c->documents[i].next;
        if (next->type == d->type && str_equal(next->name, d->name)) {
            last = entry_of(r, next);
            write_entry(r, last, last.version);
        }
    }

    write_entry(r, last, ANY_VERSION);
    return !str_equal(last.digest, current.digest);
}

/* A file does not replace the inventory or the set of policies. It takes something from those only by these edits. */
static bool takes_away(const struct planning *p, const struct document *d)
{
    if (d->type == DOCUMENT_INVENTORY)
        return p->replaces_keys || (p->options->allows_removals && p->revocation_count > 0);

    const bool is_dropped = d->type == DOCUMENT_POLICY && p->policies != NULL && plan_find_policy(p, d->name) == NULL;
    return is_dropped && p->options->allows_removals && !plan_is_halted(p, "policy", d->name);
}

/* A plan says nothing about a document that the file leaves out. */
static void write_left_out(struct record *r, const struct entry *e)
{
    if (!r->exists)
        write_entry(r, *e, ANY_VERSION);
    keep_entries(r, e->name, ANY_VERSION);
}

static void compare(struct record *r, const struct planning *p, const struct change *c, const struct document *d,
                    bool is_described)
{
    const struct entry current = entry_of(r, d);
    bool may_undo = takes_away(p, d), is_edited = false;
    if (is_described)
        is_edited = write_planned(r, d, c);
    else
        write_left_out(r, &current);
    may_undo |= is_edited && d->type != DOCUMENT_INVENTORY;

    /* The document stays unknown after an override, because that change may never be applied. */
    if (may_undo && !is_known(r, &current)) {
        description_add(&r->conflicts, ", ", "%s", current.name);
    } else if (is_edited) {
        write_entry(r, current, current.version);
        write_entry(r, current, current.version + 1); /* a renewal may overtake the change */
    }
    keep_entries(r, current.name, current.version + 1);
}

/* ---- all documents */

static void compare_all(struct record *r, const struct planning *p, const struct change *c)
{
    const struct document *inventory = plan_current(p, DOCUMENT_INVENTORY);
    compare(r, p, c, plan_current(p, DOCUMENT_ROOT), true);
    compare(r, p, c, plan_current(p, DOCUMENT_ROSTER), true);
    compare(r, p, c, inventory, p->file->has_workloads && (p->inventory.len > 0 || p->revocation_count == 0));

    for (size_t i = 0; i < p->status->status.document_count; i++) {
        const struct document *policy = change_draft_policy(p->live->shelf, &p->status->status.documents[i]);
        if (policy != NULL && plan_find_policy(p, policy->name) == NULL)
            compare(r, p, c, policy, false);
    }

    for (size_t i = 0; i < p->policy_count; i++) {
        const struct document *draft = p->policies[i].document;
        const struct document *held = shelf_find(p->live->shelf, DOCUMENT_POLICY, bytes_str(draft->name));
        compare(r, p, c, held != NULL ? held : draft, true);
        if (held == NULL)
            keep_entries(r, entry_of(r, draft).name, draft->version);
    }
}

static int refuse(const struct planning *p, const struct record *r, struct err *err)
{
    char text[ERR_TEXT_MAX];
    (void)snprintf(text, sizeof(text),
                   "%.150s may undo other people's work on: %.150s. %s. Get the newest files, or run `enfilade plan "
                   "--export network.yaml` in an empty directory, and repeat your edits there. If your files have that "
                   "work already, or you mean to undo it, give --allow-undo",
                   p->options->path, r->conflicts.text,
                   r->is_damaged ? "The record beside the file is damaged or unreadable"
                                 : "The network has changed that since the file was last exported or planned");

    return plan_refuse_file(p, text, err);
}

int plan_record_update(const struct planning *p, const struct change *c, struct err *err)
{
    const char *path = p->options->path;
    if (p->file == NULL || !plan_has_files(p) || !path_is_file(path) || str_equal(path, "/dev/stdin"))
        return 0;

    CLEANUP(record_done) struct record r;
    record_init(&r, p->live->shelf, path);
    if (!plan_current(p, DOCUMENT_ROOT)->root.is_founding) /* a record may be left from an earlier attempt */
        read_record(&r, p->file->network);

    compare_all(&r, p, c);
    if (!buf_ok(&r.next))
        return err_nomem(err);
    if (r.conflicts.text[0] != '\0' && !p->options->allows_undo)
        return refuse(p, &r, err);

    if (!p->options->is_dry_run)
        save(&r);
    return 0;
}

void plan_record_export(const struct loader *live, const char *path)
{
    const struct shelf *s = live->shelf;
    char output[PATH_MAX];
    if (path == NULL && realpath("/proc/self/fd/1", output) == NULL)
        return;

    CLEANUP(record_done) struct record r;
    record_init(&r, s, path != NULL ? path : output);
    if (path == NULL)
        read_record(&r, shelf_root(s)->network);

    /* An export is like the plan of a file that matches and has no drafts. */
    const struct planning p = {.live = live,
                               .options = &(struct plan_options){0},
                               .file = &(struct network_file){.has_workloads = true},
                               .status = shelf_last_status(s)};
    compare_all(&r, &p, NULL);
    if (path != NULL || r.exists)
        save(&r);
}
