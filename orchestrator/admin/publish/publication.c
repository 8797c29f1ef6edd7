/* publication: offers the notes to the loader's shelf as a node would, checks for an outage, and publishes. */
#include "orchestrator/admin/publish/publication.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/policy_owners.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/admin/guard/guard_root.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/cli/cli.h"
#include <inttypes.h>
#include <stdlib.h>

#define NAMED_MAX 10u /* documents in the report; the others are counted */

struct sending {
    struct loader *documents;
    const struct publication_note *notes;
    size_t count;
    const struct publication_options *options;
    struct document *root, *roster, *status; /* those before; referenced, or NULL */
};

static struct document *hold(const struct shelf *s, enum document_type type)
{
    struct document *d = shelf_find(s, type, BYTES_NONE);
    return d != NULL ? document_ref(d) : NULL;
}

/* ---- checking */

/* The shelf has room for only a thousand envelopes, so they are verified apart from it. */
static int verify_envelope(const struct shelf *s, const struct publication_note *n, const struct document_claim *claim,
                           struct err *err)
{
    const struct document_trust trust = {.root = shelf_root(s),
                                         .policy = shelf_find(s, DOCUMENT_POLICY, bytes_str(claim->policy))};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (trust.policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s: the network has no policy %s; publish it first, or in the same command",
                       n->source, claim->policy);
    return document_open(n->note, trust, n->source, &d, err);
}

int publication_offer(struct shelf *s, const struct publication_note *n, const struct document **ret_held,
                      struct err *err)
{
    enum shelf_outcome outcome;
    if (loader_has_type(n->note, DOCUMENT_INVENTORY) || loader_has_type(n->note, DOCUMENT_STATUS))
        shelf_search_parts_near(s, n->source);
    TRY(shelf_offer(s, n->note, n->source, now_ms(), &outcome, ret_held, err));

    const struct document *d = *ret_held;
    int rc;
    if (d->type == DOCUMENT_INVENTORY)
        rc = devices_check_distinct(d, NULL, err);
    else
        rc = parts_load_all(d->parts, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s", n->source);
    return 0;
}

static int offer_all(const struct sending *p, struct err *err)
{
    for (enum document_type type = DOCUMENT_ROOT; type != DOCUMENT_NONE; type = document_type_next(type))
        for (size_t i = 0; i < p->count; i++) {
            const struct publication_note *n = &p->notes[i];
            const struct document *held = NULL;
            struct document_claim claim;
            if (type != DOCUMENT_ROOT && !loader_has_type(n->note, type))
                continue;

            int rc = document_peek(n->note, &claim, err);
            if (rc != 0)
                return err_wrap(err, rc, "%s", n->source);
            const struct document_type_info *info = document_type_info(claim.type);
            if (!info->is_of_network && !info->is_of_secret)
                return err_set(err, ERR_USAGE, "%s: a %s cannot be published to the nodes", n->source,
                               document_type_name(claim.type));

            if (claim.type != type)
                continue;
            if (type == DOCUMENT_ENVELOPE)
                TRY(verify_envelope(p->documents->shelf, n, &claim, err));
            else
                TRY(publication_offer(p->documents->shelf, n, &held, err));
        }
    return 0;
}

/* The same status a second time is an attempt to complete its publication, so it must reach every node too. */
static bool must_reach_all(const struct sending *p)
{
    const struct document *status = shelf_last_status(p->documents->shelf);
    bool has_status = false;
    for (size_t i = 0; i < p->count; i++)
        has_status = has_status || loader_has_type(p->notes[i].note, DOCUMENT_STATUS);
    return has_status && p->status != NULL &&
           (status == p->status || guard_root_stops_more(p->documents->shelf, p->status, status));
}

static int check_outage(const struct sending *p, struct err *err)
{
    const struct shelf *s = p->documents->shelf;
    const struct guard_question change = {
        .documents = p->documents,
        .before = {.roster = p->roster, .status = p->status, .root = p->root},
        .after = &(struct guard_state){.roster = shelf_roster(s), .status = shelf_last_status(s)},
        .phase_count = 1};

    if (p->status == NULL)
        return 0;

    if (shelf_root(s) != p->root && !p->options->allows_outage &&
        guard_root_check(s, change.after->status, true, err) != 0)
        return err_wrap(err, ERR_USAGE,
                        "nothing was published; give the new root and the documents that it replaces to one `enfilade "
                        "network publish`");

    if (change.after->status == p->status && change.after->roster == p->roster && shelf_root(s) == p->root)
        return 0;

    /* A status that revokes or halts something is published even if the guard objects, unless the roster changes
     * too. */
    bool is_urgent = change.after->roster == p->roster && must_reach_all(p);
    CLEANUP(guard_report_done) struct guard_report r;
    int rc = guard_check(&change, &r, err);
    if (rc == 0)
        rc = guard_report_refuse(&r, p->options->allows_outage || is_urgent, false, err);
    return is_urgent ? 0 : rc;
}

/* ---- sending */

static void report_policy(const struct shelf *s, const struct document_claim *claim)
{
    const struct document *d = shelf_find(s, DOCUMENT_POLICY, bytes_str(claim->name));
    if (d == NULL)
        return;

    for (size_t i = 0; i < d->policy.owner_count; i++)
        if (!policy_owners_has_signed(d, d->policy.owners[i].public, NULL))
            (void)fprintf(stderr, "enfilade: owner %s has not signed policy %s yet\n", d->policy.owners[i].name,
                          d->name);
    if (d != shelf_policy_in_force(s, bytes_str(claim->name)))
        (void)fprintf(stderr, "enfilade: policy %s becomes active when a status names this version\n", d->name);
}

static void report(const struct sending *p, const struct remote_outcome *o)
{
    for (size_t i = 0; i < p->count && i < NAMED_MAX; i++) {
        struct document_claim claim;
        if (document_peek(p->notes[i].note, &claim, NULL) != 0)
            continue;
        (void)fprintf(stderr, "enfilade: published %s%s%s, %s %" PRIu64 "; %zu of %zu nodes have it\n",
                      document_type_name(claim.type), claim.name[0] != '\0' ? " " : "", claim.name,
                      claim.type == DOCUMENT_ENVELOPE ? "generation" : "version", claim.version, o->stored_count,
                      o->voter_count);
        if (claim.type == DOCUMENT_POLICY)
            report_policy(p->documents->shelf, &claim);
    }
    if (p->count > NAMED_MAX)
        (void)fprintf(stderr, "enfilade: published %zu more\n", p->count - NAMED_MAX);
}

static int check_and_send(const struct sending *p, struct bytes *texts, struct err *err)
{
    struct remote_outcome outcome;
    int rc = offer_all(p, err);
    if (rc == ERR_THRESHOLD && p->options->ret_lacks_signatures != NULL)
        *p->options->ret_lacks_signatures = true;
    TRY(rc);
    TRY(check_outage(p, err));

    for (size_t i = 0; i < p->count; i++)
        texts[i] = p->notes[i].note;
    if (p->options->check != NULL)
        TRY(p->options->check(p->documents->remote, texts, p->count, p->options->allows_outage, err));

    const struct remote_batch batch = {.notes = texts,
                                       .count = p->count,
                                       .parts_shelf = p->documents->shelf,
                                       .wait = must_reach_all(p) ? REMOTE_WAIT_ALL : REMOTE_WAIT_MAJORITY};
    TRY(remote_publish(p->documents->remote, &batch, &outcome, err));
    report(p, &outcome);
    return 0;
}

int publication_send(struct loader *l, const struct publication_note *notes, size_t count,
                     const struct publication_options *options, struct err *err)
{
    struct sending p = {.documents = l, .notes = notes, .count = count, .options = options};
    struct bytes *texts = alloc_zeroed(count + 1, sizeof(*texts));

    p.root = hold(l->shelf, DOCUMENT_ROOT);
    p.roster = hold(l->shelf, DOCUMENT_ROSTER);
    p.status = hold(l->shelf, DOCUMENT_STATUS);
    int rc = check_and_send(&p, texts, err);

    document_unref(p.root);
    document_unref(p.roster);
    document_unref(p.status);
    free(texts);
    return rc;
}

/* ---- files */

static int send_loaded(const struct loader_source *source, const struct folder *files,
                       const struct publication_options *options, struct err *err)
{
    if (files->count == 0)
        return err_set(err, ERR_USAGE, "there is no document to publish in what you named");

    CLEANUP(loader_close) struct loader documents = {0};
    TRY(loader_open(source, &documents, err));

    struct publication_note *notes = alloc_zeroed(files->count, sizeof(*notes));
    for (size_t i = 0; i < files->count; i++)
        notes[i] = (struct publication_note){buf_view(&files->at[i]->note), files->at[i]->path};

    int rc = publication_send(&documents, notes, files->count, options, err);
    free(notes);
    return rc;
}

/* Nothing is signed here, so a minority is enough to start. A revocation then reaches the nodes that are left. */
int publication_send_files(const char *config, const char *key, const char *const *paths, size_t count,
                           const struct publication_options *options, struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = config,
                                         .key = key,
                                         .accepts_minority = true,
                                         .skips_bad_envelopes = true};
    const struct loader_source named = {
        .mode = LOADER_UNVERIFIED, .paths = paths, .path_count = count, .keeps_envelopes = true};

    CLEANUP(loader_close) struct loader files = {0};
    TRY(loader_open(&named, &files, err));
    folder_sort(&files.files);
    return send_loaded(&source, &files.files, options, err);
}
