/* follow_changes: compares the network's documents with those that the feed saw last.
 *
 * Nodes keep no old statuses or inventories, so the feed saves its own copies, each after its event is written. It
 * cannot use the cache for that, because any other command may update the cache. */
#include "common/base/file.h"
#include "common/base/mutant.h"
#include "common/documents/parts_files.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/describe/describe_published.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <inttypes.h>
#include <unistd.h>

/* ---- the documents that were seen last */

/* Returns the document's place. If there is none, that is the NULL at the end of the list. */
static struct document **find_seen(struct follow *f, enum document_type type, const char *name)
{
    struct document **at = f->seen;
    while (*at != NULL && ((*at)->type != type || !str_equal((*at)->name, name)))
        at++;
    return at;
}

static struct path path_of(const struct follow *f, const struct document *d)
{
    const struct description name =
        printed_text("%s%s%s.note", document_type_name(d->type), d->name[0] != '\0' ? "-" : "", d->name);
    return path_in(f->directory, name.text);
}

static void remember(struct follow *f, struct document *d)
{
    struct document **at = find_seen(f, d->type, d->name), *old = *at;
    if (at < f->seen + FOLLOW_SEEN_MAX)
        *at = document_ref(d);
    document_unref(old);

    if (d->type == DOCUMENT_POLICY)
        follow_remember_policy(f, d->hash, d->name);
}

/* If a part is missing, the next comparison says so. */
static int save(struct follow *f, struct document *d, struct err *err)
{
    remember(f, d);
    if (f->directory[0] == '\0') {
        (void)!parts_load_all(d->parts, NULL);
        return 0;
    }

    TRY(follow_flush(f, err));
    (void)!parts_save(d->parts, f->directory, cli_now_s_ms(), NULL);
    return file_write(path_of(f, d).text, d->note, 0600, err);
}

static void forget_removed_policies(struct follow *f, const struct status *status)
{
    struct document **kept = f->seen;
    for (struct document **at = f->seen; *at != NULL; at++) {
        struct document *d = *at;
        *at = NULL;
        if (d->type != DOCUMENT_POLICY || status_find_entry(status, d->type, bytes_str(d->name)) != NULL) {
            *kept++ = d;
            continue;
        }

        if (f->directory[0] != '\0')
            (void)unlink(path_of(f, d).text);
        document_unref(d);
    }
}

static int read_saved(struct follow *f, struct err *err)
{
    const char *directory = f->directory;
    CLEANUP(loader_close) struct loader saved = {0};
    TRY(loader_open(&(struct loader_source){.mode = LOADER_UNVERIFIED, .paths = &directory, .path_count = 1}, &saved,
                    err));

    for (size_t i = 0; i < saved.files.count; i++) {
        const struct folder_file *file = saved.files.at[i];
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        TRY(document_parse_note(buf_view(&file->note), file->path, &d, err));
        parts_search_near(d->parts, file->path);
        remember(f, d);
    }
    return 0;
}

int follow_changes_open(struct follow *f, const char *cursor, struct err *err)
{
    (void)snprintf(f->directory, sizeof(f->directory), "%s.seen", cursor);
    TRY(file_make_folder(f->directory, 0700, err));
    if (read_saved(f, err) != 0)
        return err_wrap(err, ERR_CONFIG, "delete %s, because a document in it cannot be read", f->directory);
    return 0;
}

static bool has_seen(struct follow *f, const struct status_entry *e)
{
    const struct document *d = *find_seen(f, e->type, e->name);
    return d != NULL && status_entry_names(e, d);
}

void follow_select_policies(struct follow *f, struct remote *r)
{
    remote_policies_select_none(r);
    for (size_t i = 0; r->status_count > 0 && i < r->statuses[0]->status.document_count; i++) {
        const struct status_entry *e = &r->statuses[0]->status.documents[i];
        if (e->type != DOCUMENT_POLICY)
            continue;
        if (!has_seen(f, e) || policy_owners_lacks_signature(*find_seen(f, e->type, e->name)))
            remote_policies_select(r, e->name);
    }
}

/* ---- comparing */

/* The other versions that a status names have events of their own. */
static void describe_unseen(struct follow *f, const struct follow_change *c, struct change_words *w)
{
    const struct status *s = &c->next->status;
    for (const struct status_entry *e = s->documents; e < s->documents + s->document_count; e++) {
        const struct status_entry *old = status_find_entry(&c->before->status, e->type, bytes_str(e->name));
        if (old != NULL && !hash_equal(old->hash, e->hash) && !has_seen(f, e))
            change_words_add(w, WORDS_CHANGES, "The status names version %" PRIu64 " of %s, which was not compared.",
                             e->version, e->type == DOCUMENT_POLICY ? e->name : document_type_name(e->type));
    }
}

/* An owner's signature makes a policy apply to that owner's secrets, and does not change its hash. */
static bool has_more_signers(const struct follow *f, const struct document *than, const struct document *policy)
{
    if (policy->type != DOCUMENT_POLICY || bytes_equal(than->note, policy->note))
        return false;

    struct signers signers = {.count = 0};
    key_names_add_signers(f->shelf.shelf, than, than->note, &signers);
    const size_t count = signers.count;
    key_names_add_signers(f->shelf.shelf, policy, policy->note, &signers);
    return signers.count > count;
}

static void print_change(struct follow *f, const struct shelf *s, const struct document *before, struct document *next)
{
    CLEANUP(change_words_done) struct change_words w;
    change_words_init(&w);
    struct follow_change c = {.before = before, .next = next};
    buf_init(&c.removed_policies, SHELF_POLICIES_MAX * sizeof(name_text));
    uint64_t last = before != NULL ? before->version : 0;

    /* To lift something, the root role signs a status that skips versions and never becomes current. */
    if (next->type == DOCUMENT_STATUS && before != NULL) {
        const struct document *lift = shelf_baseline(s, DOCUMENT_STATUS);
        if (lift != NULL && lift->version > last && lift->version < next->version)
            c.lift = lift;
        if (c.lift != NULL && c.lift->version <= last + CHANGE_LIFT_GAP)
            last = c.lift->version;
        describe_unseen(f, &c, &w);
        follow_add_requesters(f, &c);
    }

    if (before != NULL && (has_more_signers(f, before, next) || has_more_signers(f, next, before)))
        change_words_add(&w, WORDS_CHANGES, "Other keys have signed this policy than before.");

    struct err why = {0};
    if (describe_published(&(struct change_document){.next = next, .before = before}, s, buf_view(&c.removed_policies),
                           f->shelf.remote, &w, &why) != 0)
        change_words_add(&w, WORDS_CHANGES, "The feed cannot tell all that has changed: %s.", why.text);
    buf_done(&c.removed_policies);

    c.is_combined = !mutant("FOLLOW_MISSED") && describe_published_gap(before, last, next, &w);
    const struct buf *sentences = describe_published_join(&w);
    f->has_output_failed |= !buf_ok(sentences);
    follow_print_change(f, &c, buf_view(sentences));
}

static int compare(struct follow *f, const struct shelf *s, struct document *next, struct err *err)
{
    if (next == NULL)
        return 0;

    const struct document *before = *find_seen(f, next->type, next->name);
    if (before != NULL && hash_equal(before->hash, next->hash) && !has_more_signers(f, before, next)) {
        if (next->type == DOCUMENT_POLICY && bytes_equal(before->note, next->note))
            remember(f, next); /* unlike the saved copy, it knows which owners have signed */
        return 0;
    }

    /* The first documents are no change. If the feed begins in the past, one event says that it cannot compare. */
    const bool is_first = before == NULL && *find_seen(f, DOCUMENT_STATUS, "") == NULL;
    const bool is_wanted = !is_first || (f->begins_earlier && next->type == DOCUMENT_STATUS);
    if (is_wanted && next->issued_ms < f->hidden_from_ms)
        print_change(f, s, before, next);
    return save(f, next, err);
}

int follow_changes(struct follow *f, const struct remote *r, struct err *err)
{
    const struct shelf *s = r->shelf;
    if (r->status_count == 0)
        return 0;

    for (size_t i = 0; i < shelf_roots_count(s); i++) {
        const struct document *seen = *find_seen(f, DOCUMENT_ROOT, "");
        if (seen != NULL && shelf_roots_at(s, i)->version > seen->version)
            TRY(compare(f, s, shelf_roots_at(s, i), err));
    }
    TRY(compare(f, s, shelf_root(s), err));
    TRY(compare(f, s, shelf_roster(s), err));
    TRY(compare(f, s, shelf_inventory(s), err));

    const struct status *status = &r->statuses[0]->status;
    forget_removed_policies(f, status);
    for (size_t i = 0; i < status->document_count; i++)
        TRY(compare(f, s, shelf_find_hash(s, DOCUMENT_POLICY, status->documents[i].hash), err));
    return compare(f, s, r->statuses[0], err);
}
