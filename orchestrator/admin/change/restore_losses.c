/* restore_losses: lists all envelopes and records of the backups, and goes through that list secret by secret. */
#include "orchestrator/admin/change/restore_losses.h"
#include "common/admission/impact.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/documents/parts_files.h"
#include "common/documents/payload_holders.h"
#include "common/documents/restore_floor.h"
#include "common/documents/roster_keys.h"
#include "common/documents/secret_state.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define ROWS_LEN_MAX ((size_t)2 << 30)

struct row { /* one file */
    uint8_t secret[ED25519_PUBLIC_LEN + ENVELOPE_ID_LEN];
    struct secret_version version; /* zero for a record */
    struct secret_state state;     /* zero for an envelope */
    bool destroys;                 /* the record; its closed versions are meant to be lost */
    bool is_set_aside;
    const char *name;
    const char *loss; /* why this copy would not open, or NULL */
};

struct listing {
    const struct shelf *policies;
    struct path backups;
    struct impact_state before, after;
    struct buf rows;
    struct arena memory;
    bool has_token_key;
};

/* ---- reading */

/* A result of 1 ends the search. */
static int find_payload(void *envelope, const char *backup, const char *, struct err *)
{
    return backup_directory_has_payload(backup, envelope);
}

static const char *find_loss(struct listing *l, struct document *d)
{
    struct err why = {0};
    if (payload_is_on_nodes(&d->envelope) &&
        backup_directory_each_backup(l->backups.text, find_payload, &d->envelope, &why) != 1)
        return "no backup has its large value";

    const struct document *policy = shelf_find(l->policies, DOCUMENT_POLICY, bytes_str(d->envelope.policy_name));
    if (impact_on_secret(&l->before, &l->after, (struct impact_policies){policy, policy}, d, &why) == IMPACT_CLOSED)
        return alloc_text(&l->memory, why.text);
    return NULL;
}

static void add_row(struct listing *l, struct document *d)
{
    const bool is_record = d->type == DOCUMENT_RECORD;
    const uint8_t *owner = is_record ? d->record.owner : d->envelope.owner;
    const uint8_t *id = is_record ? d->record.id : d->envelope.id;
    const char *name = is_record ? d->record.secret_name : d->envelope.secret_name;

    struct row row = {.name = alloc_text(&l->memory, name[0] != '\0' ? name : d->name)};
    row.is_set_aside = shelf_team_check(l->policies, d, NULL) == ERR_REVOKED;
    if (is_record && row.is_set_aside)
        return;

    memcpy(row.secret, owner, ED25519_PUBLIC_LEN);
    memcpy(row.secret + ED25519_PUBLIC_LEN, id, ENVELOPE_ID_LEN);
    if (is_record) {
        row.destroys = d->record.destroys;
        (void)!secret_state_read(NULL, d, row.secret, row.secret + ED25519_PUBLIC_LEN, &row.state, NULL);
    } else {
        row.version = secret_version_of(d);
        row.loss = find_loss(l, d);
        l->has_token_key |= d->envelope.key.use != KEY_USE_NONE;
    }
    buf_put(&l->rows, BYTES_OF_VALUE(row));
}

static int add_file(void *listing, const char *path, const char *, struct err *)
{
    CLEANUP(buf_done) struct buf note = {0};
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    const bool is_parsed =
        file_read(path, NOTE_MAX, &note, NULL) == 0 && document_parse_note(buf_view(&note), path, &d, NULL) == 0;
    if (is_parsed && document_type_info(d->type)->is_of_secret)
        add_row(listing, d);
    return 0;
}

static int add_backup(void *listing, const char *backup, const char *, struct err *err)
{
    static const char *const directories[] = {BACKUP_RECORDS, BACKUP_ENVELOPES, BACKUP_ASIDE};
    for (size_t i = 0; i < COUNT_OF(directories); i++)
        TRY(backup_directory_each_file(path_in(backup, directories[i]).text, add_file, listing, err));
    return 0;
}

/* ---- describing */

/* A secret's newest record comes first, and then its versions from the newest down. The first copy of a version is one
 * that opens, if there is any, and else one that is not set aside. */
static int compare_rows(const void *x, const void *y)
{
    const struct row *a = x, *b = y;
    const int order = memcmp(a->secret, b->secret, sizeof(a->secret));
    if (order != 0)
        return order;
    if (a->state.number != b->state.number)
        return a->state.number > b->state.number ? -1 : 1;
    if (a->version.generation != b->version.generation)
        return a->version.generation > b->version.generation ? -1 : 1;
    if ((a->loss == NULL) != (b->loss == NULL))
        return a->loss == NULL ? -1 : 1;
    return a->is_set_aside - b->is_set_aside;
}

static bool is_version(const struct row *rows, size_t i)
{
    const uint64_t generation = rows[i].version.generation;
    const bool is_copy = i > 0 && rows[i - 1].version.generation == generation;
    return generation != 0 && !is_copy;
}

static void describe_secret(const struct row *rows, size_t count, struct change_words *w)
{
    const struct secret_state *state = &rows[0].state;
    struct secret_version current = {0};
    uint64_t newest_intact = 0;
    for (size_t i = count; i-- > 0;) {
        if (!is_version(rows, i) || rows[i].is_set_aside || secret_state_is_closed(state, rows[i].version))
            continue;
        if (secret_state_prefers(state, rows[i].version, current))
            current = rows[i].version;
        if (rows[i].loss == NULL)
            newest_intact = rows[i].version.generation;
    }

    for (size_t i = 0; i < count; i++) {
        const struct row *r = &rows[i];
        const bool is_closed = secret_state_is_closed(state, r->version);
        if (!is_version(rows, i) || r->loss == NULL || (is_closed && rows[0].destroys))
            continue;

        const bool is_current = r->version.generation == current.generation;
        const char *other = is_closed ? "removed or withdrawn" : "other";
        if (r->is_set_aside)
            other = "set-aside";
        change_words_add(w, WORDS_SECRETS, "Secret %s loses its %s version %" PRIu64 ": %s.", r->name,
                         is_current ? "current" : other, r->version.generation, r->loss);
        if (is_current && newest_intact != 0)
            change_words_add(w, WORDS_SECRETS, "Its owner can roll %s back to version %" PRIu64 ".", r->name,
                             newest_intact);
    }
}

static void describe_secrets(struct listing *l, struct change_words *w)
{
    struct row *rows = (struct row *)(void *)l->rows.p;
    const size_t count = l->rows.len / sizeof(*rows);
    if (count == 0) {
        change_words_add(w, WORDS_SECRETS, "No backup in %s has a secret, so none could be checked.", l->backups.text);
        return;
    }

    qsort(rows, count, sizeof(*rows), compare_rows);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && memcmp(rows[first].secret, rows[end].secret, sizeof(rows->secret)) == 0)
            end++;
        describe_secret(rows + first, end - first, w);
    }
}

static void describe_old_keys(const struct listing *l, struct change_words *w)
{
    const struct roster *after = &l->after.roster->roster;
    for (const struct roster_node *n = after->nodes; n < after->nodes + after->count; n++) {
        const struct roster_node *was = roster_find(l->before.roster, bytes_str(n->name));
        if (was != NULL && (n->roles & NODE_HSM) != 0 && !roster_keys_has_seal(n, roster_keys_newest_seal(was)))
            change_words_add(w, WORDS_WARNINGS,
                             "The key backup of %s is older than its last `rotate keys`. Look for a newer one. If that "
                             "turns up later, `enfilade node restore` with it brings back the node's shares.",
                             n->name);
    }
}

/* Without a later status of the original, only people can tell a restored copy from the network itself. */
static void describe_earlier_restores(const struct change *c, struct change_words *w)
{
    for (size_t i = 0; i < c->base_note_count; i++) {
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        if (document_parse_note(c->base_notes[i], "the change", &d, NULL) != 0)
            continue;

        if (d->type == DOCUMENT_ROOT && d->version == restore_floor_of(d->version))
            change_words_add(
                w, WORDS_WARNINGS,
                "The backups have been through a restore at %s. If that restored only a copy of the network, "
                "do not sign, because the copy's values would replace the real ones.",
                time_text(d->issued_ms).text);
    }
}

bool restore_losses_include_signer(const struct change *c)
{
    const struct role_keys *role = &c->documents[CHANGE_RESTORE_ROOT].next->root.role[ROLE_STATUS];
    for (size_t i = 0; i < role->count; i++) {
        const char *host = change_key_name(c->network, &role->keys[i]);
        if (roster_find(c->documents[CHANGE_RESTORE_ROSTER].next, bytes_str(host)) != NULL)
            return false;
    }
    return true;
}

int restore_losses_describe(const struct change *c, const char *file, const struct shelf *policies,
                            struct change_words *w, struct err *err)
{
    const struct change_document *roster = &c->documents[CHANGE_RESTORE_ROSTER];
    const struct bytes directory = parts_dir_of(file);
    struct listing l = {.policies = policies,
                        .before = {.roster = roster->before, .status = c->base_status},
                        .after = {.roster = roster->next, .status = c->documents[CHANGE_RESTORE_STATUS].next}};
    WORDS_COPY_BYTES(l.backups.text, directory);
    describe_old_keys(&l, w);
    describe_earlier_restores(c, w);

    buf_init(&l.rows, ROWS_LEN_MAX);
    int rc = backup_directory_each_backup(l.backups.text, add_backup, &l, err);
    if (rc == 0 && !buf_ok(&l.rows))
        rc = err_nomem(err);
    if (rc == 0)
        describe_secrets(&l, w);
    if (l.has_token_key)
        change_words_add(
            w, WORDS_WARNINGS,
            "A signing key that is newer than its node's key backup is lost, which this description cannot "
            "show. Keep all key backups until `enfilade network status` names no missing key.");

    buf_done(&l.rows);
    arena_done(&l.memory);
    return rc;
}
