/* renew_due: builds, signs and publishes the next version of each document that is due. */
#include "orchestrator/admin/publish/renew_due.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/documents/expiry.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/network_precheck.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/issuing.h"
#include "orchestrator/admin/publish/renew_envelopes.h"
#include "orchestrator/admin/publish/status_publish.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

void renew_due_print(const char *what, const struct document *d)
{
    fprintf(stderr, "enfilade: %s %s%s%s, version %" PRIu64 ", until %s\n", what, document_type_name(d->type),
            d->name[0] != '\0' ? " " : "", d->name, d->version, time_text(d->expires_ms).text);
}

/* ---- one document */

static void report_failure(struct renewal *r, const struct document *d, int code, const char *why)
{
    fprintf(stderr, "enfilade: %s%s%s, version %" PRIu64 ", expires at %s, and %s\n", document_type_name(d->type),
            d->name[0] != '\0' ? " " : "", d->name, d->version, time_text(d->expires_ms).text, why);

    if (expiry_step(d->issued_ms, d->expires_ms, now_ms()) == EXPIRY_FAR)
        return;
    r->urgent_code = code;
    r->urgent_count++;
}

/* Signs `text` in place with the available keys, and publishes it if no signature is missing. A missing key is reported
 * in every round, and becomes an error when the document expires soon. */
static int sign_and_publish(struct renewal *r, const struct document *old, struct buf *text, struct err *err)
{
    struct loader *l = r->documents;
    const struct document *next = NULL;
    CLEANUP(buf_done) struct buf missing = {0};
    struct err why = {0};

    TRY(issuing_sign(l, r->ring, text, &missing, err));
    if (missing.len > 0)
        err_set(&why, ERR_UNAVAILABLE, "renewing it needs the signature of %.*s: run %s", PRINTF_BYTES(missing),
                l->remote != NULL && old->type <= DOCUMENT_POLICY ? "`enfilade plan --renew`"
                                                                  : "`enfilade document renew` with that key");

    if (l->network == NULL) /* nodes may have filled the directory */
        TRY(next_version_check_consent(l->shelf, old, buf_view(text), err));
    if (why.code != 0 && !l->is_test_network) { /* there the shelf decides whether the signatures suffice */
        report_failure(r, old, why.code, why.text);
        return 0;
    }

    TRY(issuing_publish(l, old, buf_view(text), &next, err));
    r->renewed_count++;
    if (next->type == DOCUMENT_ENVELOPE)
        renew_envelopes_print(next);
    else
        renew_due_print("renewed", next);
    return 0;
}

/* ---- the documents on the shelf */

struct due {
    struct document **at;
    size_t count, max;
};

static void count_due(void *arg, struct document *d)
{
    struct due *due = arg;
    if (due->at != NULL && due->count < due->max)
        due->at[due->count] = document_ref(d);
    due->count++;
}

static int renew_one(struct renewal *r, const struct document *d, uint64_t now, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    struct err warning = {0};
    if (renew_envelopes_skip_expired(d, now))
        return 0;
    TRY(next_version_text(r->documents->shelf, d, now, 0, &text, err));

    const int rc = network_precheck_text(buf_view(&text), now, r->documents->is_test_network ? err : &warning);
    if (warning.code != 0) /* letting a real network's document expire would stop every secret */
        fprintf(stderr, "enfilade: warning: %s\n", warning.text);
    else
        TRY(rc);
    return sign_and_publish(r, d, &text, err);
}

int renew_due_documents(struct renewal *r, struct err *err)
{
    struct due due = {.at = NULL};
    uint64_t now = now_ms();
    active_versions_save(r->documents, shelf_last_status(r->documents->shelf)); /* before their files are overwritten */

    /* The first pass counts, and the second takes references, because publishing changes the shelf. */
    next_version_each_due(r->documents->shelf, now, count_due, &due);
    due = (struct due){.max = due.count, .at = alloc_zeroed(due.count + 1, sizeof(*due.at))};
    next_version_each_due(r->documents->shelf, now, count_due, &due);

    int rc = 0;
    for (size_t i = 0; i < due.count; i++) {
        struct err why = {0};
        const int code = rc == 0 ? renew_one(r, due.at[i], now, &why) : 0;
        if (code != 0 && r->documents->is_test_network) {
            rc = err_set(err, code, "%s", why.text);
        } else if (code != 0) {
            err_wrap(&why, code, "cannot be renewed");
            report_failure(r, due.at[i], code, why.text);
        }
        document_unref(due.at[i]);
    }
    free(due.at);
    return rc;
}

/* ---- the status */

/* Does the text of the next status name another document than the last one does? */
static bool names_other_documents(const struct document *last, struct bytes text)
{
    CLEANUP_POINTER(document_unref) struct document *next = NULL;
    bool differs = document_parse(text, "the next status", &next, NULL) != 0;
    for (size_t i = 0; !differs && i < next->status.document_count; i++) {
        const struct status_entry *is = &next->status.documents[i];
        const struct status_entry *was = active_versions_entry(&last->status, is->type, is->name);
        differs = was == NULL || !hash_equal(was->hash, is->hash);
    }
    return differs;
}

/* While its successor is held back, the active version still approaches its expiry. */
static void check_held_back(struct renewal *r)
{
    const struct status *status = &shelf_last_status(r->documents->shelf)->status;
    for (const struct status_entry *e = status->documents; e < status->documents + status->document_count; e++) {
        const struct document *newest = shelf_find(r->documents->shelf, e->type, bytes_str(e->name));
        CLEANUP_POINTER(document_unref)
        struct document *d =
            newest != NULL && newest->version > e->version ? active_versions_find(r->documents, e) : NULL;
        if (d != NULL)
            report_failure(r, d, ERR_UNAVAILABLE, "its next version is not active");
    }
}

/* The timer fires every 11 to 13 hours, and the status is due each time. More than two of its three days are always
 * left. */
static bool status_is_due(const struct shelf *s, const struct document *last, uint64_t now)
{
    return renew_is_behind(s, last) || now >= last->issued_ms + (last->expires_ms - last->issued_ms) / 8;
}

static int publish_status(struct renewal *r, uint64_t span_ms, struct err *err)
{
    struct status_result result;
    int rc = status_publish(r->documents->remote, &(struct status_request){.span_ms = span_ms}, &result, err);
    if (rc == 0) {
        r->renewed_count++;
        renew_due_print("renewed", result.status);
    }
    document_unref(result.status);
    return rc;
}

/* A status is published only under a reserved version, so without the status key `text` merely shows who is missing. */
static int renew_status_now(struct renewal *r, const struct document *last, struct buf *text, uint64_t span_ms,
                            struct err *err)
{
    if (r->documents->remote == NULL || !keyring_has_role(r->ring, r->documents->shelf, ROLE_STATUS))
        return sign_and_publish(r, last, text, err);
    TRY(publish_status(r, span_ms, err));
    return loader_refresh(r->documents, false, err);
}

int renew_due_status(struct renewal *r, uint64_t span_ms, struct err *err)
{
    const struct renew_changes changes = {.is_renewal = true};
    struct document *last = shelf_status(r->documents->shelf);
    CLEANUP(buf_done) struct buf text = {0};
    if (last == NULL)
        return err_set(err, ERR_STATUS, "%s has no status to renew: `enfilade document status` signs the first one",
                       r->documents->directory);

    TRY(renew_status(r->documents, &changes, now_ms(), span_ms, &text, err));
    (void)document_ref(last);

    const struct remote *remote = r->documents->remote;
    bool nodes_disagree = remote != NULL && (remote->status_count > 1 || remote->is_ahead);
    int rc = 0;
    if (status_is_due(r->documents->shelf, last, now_ms()) || names_other_documents(last, buf_view(&text)) ||
        nodes_disagree)
        rc = renew_status_now(r, last, &text, span_ms, err);
    document_unref(last);

    if (rc != 0 && remote != NULL) /* the documents may not be loaded any more */
        return rc;
    if (remote == NULL)
        active_versions_serve(r->documents, r->documents->directory);
    check_held_back(r);
    return rc;
}

/* ---- the directory `envelopes` */

int renew_due_envelopes(struct renewal *r, struct err *err)
{
    struct renew_envelopes_counts counts = {0};
    loader_unlock(r->documents);
    if (renew_envelopes_exist(r->documents))
        TRY(renew_envelopes(r->documents, r->ring, r->check, r->keeps_dates, now_ms(), &counts, err));

    r->renewed_count += counts.renewed;
    r->urgent_count += counts.urgent;
    if (counts.urgent > 0)
        r->urgent_code = counts.urgent_code;

    if (r->urgent_count == 0)
        return 0;
    return err_set(err, r->urgent_code, "documents that expire soon and could not be renewed here: %zu; see above",
                   r->urgent_count);
}
