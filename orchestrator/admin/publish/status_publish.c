/* status_publish: repeats "sync, reserve, sign, publish" until the nodes have a status with the changes.
 *
 * Two signers at once get different numbers, and each status lacks the other's changes. A node refuses whichever comes
 * second, so that signer starts again, and then merges both. */
#include "orchestrator/admin/publish/status_publish.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_clock.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <stdlib.h>
#include <string.h>

#define ATTEMPTS_MAX 8u
#define SOURCE "the next status"

struct attempt {
    struct remote *remote;
    const struct status_request *request;
    struct status_result *result;
    struct loader documents;
    struct buf note;
    uint64_t issued_ms, span_ms; /* of the status */
    bool may_repeat;             /* it failed because somebody else has published something */
};

/* ---- the documents that the status names */

static void add_parts(const struct attempt *a, struct parts *parts)
{
    for (unsigned pass = 0; pass < 2; pass++) /* twice, because the index may come after its parts */
        for (size_t i = 0; i < a->request->note_count; i++)
            if (parts_is_text(a->request->notes[i]))
                (void)!parts_add(parts, a->request->notes[i], "a new part", NULL);
}

static int preload_parts(const struct attempt *a, struct bytes note, struct err *err)
{
    CLEANUP_POINTER(parts_unref) struct parts *parts = NULL;
    TRY(parts_from_text(note, "a new document", &parts, err));
    if (parts != NULL)
        add_parts(a, parts);

    shelf_preload_parts(a->documents.shelf, parts);
    return 0;
}

static int offer_notes(const struct attempt *a, struct err *err)
{
    for (enum document_type type = DOCUMENT_ROOT; type != DOCUMENT_STATUS; type = document_type_next(type))
        for (size_t i = 0; i < a->request->note_count; i++) {
            const struct bytes note = a->request->notes[i];
            const struct document *d = NULL;
            enum shelf_outcome outcome;
            if (!loader_has_type(note, type))
                continue;
            TRY(preload_parts(a, note, err));
            TRY(shelf_offer(a->documents.shelf, note, document_type_name(type), now_ms(), &outcome, &d, err));
        }
    return 0;
}

static int offer_baseline(const struct attempt *a, struct err *err)
{
    const struct document *d = NULL;
    enum shelf_outcome outcome;
    struct err why = {0};
    int rc =
        shelf_offer(a->documents.shelf, a->request->baseline, "the root role's status", now_ms(), &outcome, &d, &why);
    if (rc != 0 && rc != ERR_EXPIRED)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

static bool is_lacking_somewhere(const struct remote *r, const struct document *d, bool is_baseline)
{
    if (d == NULL)
        return false;

    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        const struct msg_document_version *held = remote_view_entry(n, d->type);
        if (n->view != NULL &&
            (is_baseline ? held != NULL && held->version < d->version : !remote_view_lists(n, d->hash)))
            return true;
    }
    return false;
}

struct repair {
    const struct remote *remote;
    struct bytes notes[SHELF_VERSIONS_MAX + 4];
    size_t count;
};

static void add_if_lacking(void *arg, struct document *d)
{
    struct repair *p = arg;
    bool is_named = d->type == DOCUMENT_ROSTER || d->type == DOCUMENT_INVENTORY || d->type == DOCUMENT_POLICY;
    const bool is_newest = is_named && d == shelf_find(p->remote->shelf, d->type, bytes_str(d->name));
    if (is_newest && d->expires_ms > now_ms() && is_lacking_somewhere(p->remote, d, false))
        p->notes[p->count++] = d->note;
}

/* A node that was restored from a backup may lack a document that the status names, or the baseline that it follows. A
 * failure here shows when the status itself is published, or is repaired by replication. */
static void repair_nodes(struct remote *r)
{
    static const enum document_type with_baselines[] = {DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    struct repair p = {.remote = r};
    for (size_t i = 0; i < COUNT_OF(with_baselines); i++)
        if (is_lacking_somewhere(r, shelf_baseline(r->shelf, with_baselines[i]), true))
            p.notes[p.count++] = shelf_baseline(r->shelf, with_baselines[i])->note;
    shelf_each(r->shelf, add_if_lacking, &p);

    if (p.count > 0)
        (void)!remote_publish(r, &(struct remote_batch){.notes = p.notes, .count = p.count}, NULL, NULL);
}

/* ---- signing */

int status_publish_check_key(const struct remote *r, const struct user_key *key, struct err *err)
{
    const struct document *last = shelf_last_status(r->shelf);
    if (hardware_key_signs_plain(hardware_key_kind(&key->signer), last != NULL ? last->text.len : 1))
        return 0;
    return err_set(err, ERR_USAGE,
                   "your key is a hardware key, which cannot sign the status. Give a status key in a file with --key. "
                   "If the network has no such key, `enfilade network status` says how to add one");
}

static int find_name(const struct attempt *a, const struct document *root, const char **ret, struct err *err)
{
    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    const struct user_key *key = a->remote->key;
    if (key == NULL)
        return err_set(err, ERR_USAGE, "signing a status needs a status key: give --key");

    *ret = signing_find_name(role->keys, role->count, key->signer.public);
    if (*ret != NULL)
        return status_publish_check_key(a->remote, key, err);
    return err_set(err, ERR_USAGE, "your key is not a status key; the root lists %s%s", role->keys[0].name,
                   role->count > 1 ? " and others" : "");
}

static uint64_t highest_version(const struct attempt *a, const struct document *root)
{
    const struct document_trust trust = {.root = root};
    const struct document *current = shelf_status(a->documents.shelf);
    const struct document *baseline = shelf_baseline(a->documents.shelf, DOCUMENT_STATUS);
    uint64_t highest = max_u64(current != NULL ? current->version : 0, a->request->version_floor);
    if (baseline != NULL && baseline->version > highest)
        highest = baseline->version;

    for (size_t i = 0; i < a->remote->status_count; i++) {
        const struct document *d = a->remote->statuses[i];
        /* The versions of a key that has lost the role do not count. */
        CLEANUP_POINTER(document_unref) struct document *verified = NULL;
        if (d->version > highest && document_open(d->note, trust, SOURCE, &verified, NULL) == 0)
            highest = d->version;
    }
    return highest;
}

int status_publish_check_jump(const struct remote *r, struct err *err)
{
    if (!clock_watch_has_jumped(&r->watch, clock_system_now_ms(), clock_system_monotonic_ms()))
        return 0;
    return err_set(err, ERR_CLOCK,
                   "the clock of this host has jumped; correct it, or wait until it has been stable for %u minutes",
                   CLOCK_SETTLE_MS / 60000u);
}

static int sign(struct attempt *a, const char *name, const struct document *root, struct err *err)
{
    static const struct cli_list none;
    const struct status_request *q = a->request;
    const struct role_keys *role = &root->root.role[ROLE_ROOT];
    TRY(signing_add_by(&a->note, &a->remote->key->signer, name, err));
    return signing_add_all(&a->note, q->root_keys != NULL ? q->root_keys : &none,
                           q->root_names != NULL ? q->root_names : &none,
                           &(struct required_signers){.keys = role->keys, .count = role->count}, err);
}

/* A revocation cannot wait until it is known whose clock is wrong. The dates in force need no clock. */
static void choose_dates(struct attempt *a, bool is_emergency)
{
    const struct document *last = shelf_last_status(a->remote->shelf);
    if (is_emergency && last != NULL && remote_clock_differs(a->remote, CLOCK_SKEW_MS)) {
        a->issued_ms = last->issued_ms;
        a->span_ms = last->expires_ms - last->issued_ms;
        return;
    }

    a->issued_ms = now_ms();
    a->span_ms = a->request->span_ms != 0 ? a->request->span_ms : STATUS_SPAN_MS;
}

static int write_and_sign(struct attempt *a, struct err *err)
{
    const struct status_request *q = a->request;
    const struct document *root = shelf_root(a->documents.shelf);
    struct renew_changes changes = q->changes != NULL ? *q->changes : (struct renew_changes){.is_renewal = true};
    const char *name = NULL;
    TRY(find_name(a, root, &name, err));

    int rc = remote_reserve_status(a->remote, root->version, highest_version(a, root) + 1, &changes.version, err);
    a->may_repeat = rc == ERR_STALE;
    TRY(rc);

    changes.merged = a->remote->statuses;
    changes.merged_count = a->remote->status_count;
    choose_dates(a, changes.is_emergency);
    TRY(renew_status(&a->documents, &changes, a->issued_ms, a->span_ms, &a->note, err));

    if (q->before_signing != NULL)
        TRY(q->before_signing(q->arg, changes.version, err));
    TRY(status_publish_check_jump(a->remote, err)); /* only now, because the text has its dates */
    return sign(a, name, root, err);
}

/* ---- publishing */

static bool was_overtaken(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++) {
        int code = r->nodes[i]->err.code;
        if (code == ERR_STALE || code == ERR_THRESHOLD || code == ERR_EQUIVOCATION)
            return true;
    }
    return false;
}

static int publish(struct attempt *a, struct document *status, struct err *err)
{
    const struct status_request *q = a->request;
    struct bytes *notes = alloc_zeroed(q->note_count + 2, sizeof(*notes));

    for (size_t i = 0; i < q->note_count; i++)
        notes[i] = q->notes[i];
    size_t count = q->note_count;
    if (q->baseline.len > 0)
        notes[count++] = q->baseline;
    notes[count++] = status->note;

    const struct remote_batch batch = {
        .notes = notes, .count = count, .parts_shelf = a->documents.shelf, .wait = q->wait};
    int rc = remote_publish(a->remote, &batch, &a->result->outcome, err);
    free(notes);

    a->may_repeat = rc != 0 && was_overtaken(a->remote);
    if (a->result->outcome.stored_count > 0) {
        document_unref(a->result->status);
        a->result->status = document_ref(status);
    }
    if (rc != 0)
        return err_wrap(err, rc, "status %llu", (unsigned long long)status->version);
    return 0;
}

static int run(struct attempt *a, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED, .remote = a->remote, .skips_bad_envelopes = true};
    const struct document *status = NULL;
    enum shelf_outcome outcome;
    struct err why = {0};
    TRY(loader_open(&source, &a->documents, err));
    TRY(offer_notes(a, err));
    if (a->request->baseline.len > 0)
        TRY(offer_baseline(a, err));

    TRY(write_and_sign(a, err));

    int rc = shelf_offer(a->documents.shelf, buf_view(&a->note), SOURCE, a->issued_ms, &outcome, &status, &why);
    if (rc == ERR_THRESHOLD && a->request->on_incomplete != NULL)
        return a->request->on_incomplete(a->request->arg, &a->documents, buf_view(&a->note), err);
    if (rc != 0)
        return err_set(err, ERR_USAGE, "%s; this status was not published", why.text);
    return publish(a, shelf_status(a->documents.shelf), err);
}

static bool is_active(const struct shelf *s, const struct document *d)
{
    const struct document *status = shelf_status(s);
    return status != NULL && status_entry_names(status_find_entry(&status->status, d->type, BYTES_NONE), d);
}

/* A new root or roster concerns every policy. */
static int sync_for_status(struct remote *r, struct err *err)
{
    TRY(remote_sync(r, err));
    if (!is_active(r->shelf, shelf_root(r->shelf)) || !is_active(r->shelf, shelf_roster(r->shelf)))
        remote_policies_select_all(r);
    return remote_policies_sync(r, err);
}

int status_publish(struct remote *r, const struct status_request *request, struct status_result *ret, struct err *err)
{
    struct status_result result = {.status = NULL};
    struct err why = {0};
    int rc = sync_for_status(r, &why);
    for (unsigned count = 1; rc == 0; count++) {
        struct attempt a = {.remote = r, .request = request, .result = &result};
        repair_nodes(r);
        rc = run(&a, &why);
        loader_close(&a.documents);
        buf_done(&a.note);
        if (rc == 0 || !a.may_repeat || count == ATTEMPTS_MAX)
            break;

        /* Another attempt is useless unless the nodes show what the refusal was about. */
        const uint64_t change_count = r->change_count;
        if (sync_for_status(r, NULL) != 0 || (r->change_count == change_count && r->status_count < 2))
            break;
        rc = 0;
    }

    if (ret != NULL)
        *ret = result;
    else
        document_unref(result.status);
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}
