/* renew_envelopes: processes one envelope at a time, without putting it on the shelf. */
#include "orchestrator/admin/publish/renew_envelopes.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/expiry.h"
#include "common/documents/lifetime.h"
#include "common/documents/repair_record.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/client/path.h"
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#define BATCH_MAX 128u
#define NAMED_MAX 10u /* failures */

struct renewing {
    const struct shelf *shelf;
    const struct keyring *keys;
    uint64_t now_ms;
    bool keeps_dates;
    struct renew_envelopes_counts counts;
    size_t failed_count;

    struct remote *remote; /* if set, renewed envelopes are published in batches, and no file is written */
    publication_check check;
    struct buf batch[BATCH_MAX];
    size_t batch_count;
};

bool renew_envelopes_skip_expired(const struct document *d, uint64_t now_ms)
{
    if (d->type != DOCUMENT_ENVELOPE || d->expires_ms > now_ms)
        return false;
    (void)fprintf(stderr, "enfilade: secret %s has expired, and stays closed: %s\n", printed_secret(d),
                  expiry_advice(d).text);
    return true;
}

void renew_envelopes_print(const struct document *d)
{
    (void)fprintf(stderr, "enfilade: renewed envelope %s, version %" PRIu64 ", until %s\n", printed_secret(d),
                  d->version, time_text(d->expires_ms).text);
}

static void print_note(struct bytes note)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (document_parse_note(note, "the renewal", &d, NULL) == 0)
        renew_envelopes_print(d);
}

static void discard_batch(struct renewing *r)
{
    while (r->batch_count > 0)
        buf_done(&r->batch[--r->batch_count]);
}

static int publish_batch(struct renewing *r, struct err *err)
{
    struct bytes notes[BATCH_MAX];
    for (size_t i = 0; i < r->batch_count; i++)
        notes[i] = buf_view(&r->batch[i]);

    if (r->check != NULL && r->batch_count > 0)
        (void)r->check(r->remote, notes, r->batch_count, true, &(struct err){0});

    const struct remote_batch batch = {.notes = notes, .count = r->batch_count};
    int rc = batch.count > 0 ? remote_publish(r->remote, &batch, NULL, err) : 0;
    for (size_t i = 0; rc == 0 && i < batch.count; i++)
        print_note(notes[i]);
    discard_batch(r);
    if (rc != 0)
        return err_wrap(err, rc, "a batch of renewed envelopes");
    return 0;
}

static bool is_due(void *arg, const struct envelope_header *c)
{
    const struct renewing *r = arg;
    const struct document dates = {.type = DOCUMENT_ENVELOPE, .issued_ms = c->issued_ms, .expires_ms = c->expires_ms};
    if (r->remote != NULL && lifetime_is_old_default(&dates))
        return true;
    return !r->keeps_dates && next_version_is_due(&dates, r->now_ms);
}

/* The envelope's own signer is preferred, because the text then changes only in its dates. */
static int choose_holder(const struct renewing *r, const struct document *d, struct buf *text,
                         struct required_signers *who, struct err *err)
{
    const struct document *root = shelf_root(r->shelf);
    const uint8_t *holder = NULL;
    for (size_t i = 0; i < r->keys->count; i++) {
        const uint8_t *key = r->keys->keys[i].signer.public;
        if (!team_is_holder(root, d->envelope.owner, d->envelope.secret_name, key))
            continue;
        if (signing_name_of(who, key) != NULL)
            return 0;
        holder = key;
    }

    if (holder == NULL)
        return 0;
    return next_version_for_holder(r->shelf, d, holder, text, who, err);
}

static int write_next(struct renewing *r, const struct indexed_envelope *e, struct err *err)
{
    struct required_signers who;
    CLEANUP(buf_done) struct buf note = {0};
    TRY(next_version_signers(r->shelf, e->document, &who, err));
    TRY(next_version_text(r->shelf, e->document, r->now_ms, r->remote != NULL ? lifetime_renewed(e->document) : 0,
                          &note, err));

    TRY(choose_holder(r, e->document, &note, &who, err));
    if (who.keys == &e->document->signed_by.key && e->document->signed_by.role == TEAM_WRITER)
        return err_set(err, ERR_UNAVAILABLE, "a writer has put it: run `enfilade renew` with the key of a holder");

    const size_t unsigned_len = note.len;
    TRY(keyring_sign(r->keys, &who, &note, err));
    if (note.len == unsigned_len)
        return err_set(err, ERR_UNAVAILABLE, "it needs the signature of %s: run `enfilade renew` with that key",
                       who.keys->name);

    if (r->remote != NULL) { /* nodes carry the records over themselves */
        r->batch[r->batch_count++] = note;
        note = (struct buf){0};
        return 0;
    }

    TRY(repair_record_copy_lines(e->document->note, &note, err));
    TRY(file_write(e->path, buf_view(&note), 0644, err));
    print_note(buf_view(&note));
    return 0;
}

static int renew_one(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct renewing *r = arg;
    struct err why = {.code = 0};
    if (e->path == NULL) /* the caller renews those on the shelf */
        return 0;
    if (!r->keeps_dates && renew_envelopes_skip_expired(e->document, r->now_ms))
        return 0;

    int rc = write_next(r, e, &why);
    if (rc == 0) {
        r->counts.renewed++;
        return r->batch_count == BATCH_MAX ? publish_batch(r, err) : 0;
    }

    r->failed_count++;
    if (r->failed_count <= NAMED_MAX)
        (void)fprintf(stderr, "enfilade: %s expires at %s and cannot be renewed: %s\n", e->path,
                      time_text(e->document->expires_ms).text, why.text);
    if (expiry_step(e->document->issued_ms, e->document->expires_ms, r->now_ms) != EXPIRY_FAR) {
        r->counts.urgent++;
        r->counts.urgent_code = rc;
    }
    return 0;
}

bool renew_envelopes_exist(const struct loader *l)
{
    return l->remote != NULL || path_exists(l->directory, "envelopes");
}

int renew_envelopes(const struct loader *l, const struct keyring *keys, publication_check check, bool keeps_dates,
                    uint64_t now_ms, struct renew_envelopes_counts *ret, struct err *err)
{
    struct renewing r = {.shelf = l->shelf,
                         .keys = keys,
                         .now_ms = now_ms,
                         .remote = l->remote,
                         .check = check,
                         .keeps_dates = keeps_dates};
    const struct path directory = path_in(l->directory, "envelopes");
    int lock = -1;
    if (l->remote != NULL)
        TRY(file_make_folder(directory.text, 0700, err));
    TRY(path_lock(directory.text, LOCK_EX, &lock, err));

    int rc = envelope_index_each_of(l, is_due, renew_one, &r, err);
    if (rc == 0)
        rc = publish_batch(&r, err);
    discard_batch(&r);
    (void)close(lock);
    TRY(rc);

    if (r.counts.renewed + r.failed_count > 0)
        (void)fprintf(stderr, "enfilade: %s: %zu renewed, %zu due but not renewed\n", directory.text, r.counts.renewed,
                      r.failed_count);
    *ret = r.counts;
    return 0;
}
