/* depot: folders and offered documents in, one shelf of documents out. */
#include "orchestrator/documents/depot.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/folder.h"
#include "common/documents/payload_holders.h"
#include "common/documents/restore_floor.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/net/identity.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/documents/change_stamp.h"
#include "orchestrator/documents/depot_inside.h"
#include "orchestrator/documents/depot_teams.h"
#include "orchestrator/documents/state.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#define UNTIMELY_MS 60000 /* on the wall clock, until documents that were not valid are tried again */

uint64_t now_ms(void)
{
    struct clock c = clock_system();
    return c.now_ms(c.arg);
}

/* ---- what is offered */

/* Its signatures were right, so somebody's clock showed this time. */
static void see_time(struct depot *d, const struct document *doc)
{
    if (doc->issued_ms <= d->signed_ms)
        return;
    d->signed_ms = doc->issued_ms;
    snprintf(d->signed_name, sizeof(d->signed_name), "%s%s%s", document_type_name(doc->type),
             doc->name[0] != '\0' ? " " : "", doc->name);
}

/* Documents that a wrong clock has dated stay in use after a reset, so only a status then says what time has passed. */
static bool was_clock_reset(const struct depot *d)
{
    const struct document *status = shelf_last_status(d->shelf);
    return status != NULL && status->status.clock_resets > 0;
}

static void see_refused(struct depot *d, struct bytes note, const char *source)
{
    CLEANUP_POINTER(document_unref) struct document *doc = NULL;
    struct bytes text;
    if (note_text(note, &text, NULL) == 0 && document_parse(text, source, &doc, NULL) == 0)
        see_time(d, doc);
}

static int load_deferred(void *arg, const struct folder_file *f, bool state, struct err *err);

/* A workload may open any number of secrets by name, and the nodes have them all. So their envelopes are not saved,
 * and a full shelf evicts them. */
static bool is_fetched_on_demand(void *arg, const struct document *doc)
{
    const struct client_config *c = ((const struct depot *)arg)->config;
    if (doc->type != DOCUMENT_ENVELOPE || doc->envelope.secret_name[0] == '\0')
        return false;
    for (size_t i = 0; i < c->operation_count; i++)
        if (memcmp(c->operations[i].envelope, doc->envelope.id, ENVELOPE_ID_LEN) == 0)
            return false;
    return true;
}

static void recall_nothing(void *arg, enum document_type type, struct bytes name, const uint8_t *hash)
{
    (void)arg, (void)type, (void)name, (void)hash;
}

/* Returns false if another depot has a newer version. */
static bool share(const struct depot *d, const struct document *doc)
{
    if (d->shared.notes == NULL || !document_type_info(doc->type)->is_cached ||
        (doc->type != DOCUMENT_ROOT && !state_is_newest(d->shelf, doc)))
        return true;
    return shared_notes_put(&d->shared, d->shelf, doc);
}

/* A restore from backups may have lost the newest large values. Their envelopes would hide those that the nodes have.
 */
static void forget_large_values(struct depot *d)
{
    shelf_drop_large_envelopes(d->shelf);
    d->envelope.len = 0;
    d->fetched = (struct secret_version){0};
}

bool depot_roster_has_address(const struct document *roster, const char *address)
{
    for (size_t i = 0; i < roster->roster.count; i++)
        for (size_t k = 0; k < roster->roster.nodes[i].address_count; k++)
            if (str_equal(roster->roster.nodes[i].addresses[k], address))
                return true;
    return false;
}

/* An outdated roster counts too, although it is never verified. At worst, a signed address replaces client.yaml's.
 * `accepted` is NULL if the shelf has refused the note. */
static void note_listed_servers(struct depot *d, struct bytes note, const struct document *accepted)
{
    CLEANUP_POINTER(document_unref) struct document *parsed = NULL;
    struct bytes text;
    if (!bytes_start_with(note, "enfilade: roster/"))
        return;
    if (accepted == NULL && (note_text(note, &text, NULL) != 0 || document_parse(text, "a roster", &parsed, NULL) != 0))
        return;

    for (size_t i = 0; i < d->config->server_count; i++)
        d->was_listed[i] |=
            depot_roster_has_address(accepted != NULL ? accepted : parsed, d->config->servers[i].address);
}

/* A document counts, whether it can be saved or not. */
static int accept_note(struct depot *d, struct bytes note, const char *source, uint64_t at_ms, bool save,
                       struct err *err)
{
    enum shelf_outcome outcome;
    const struct document *doc = NULL;
    TRY(deferred_policies_load(&d->deferred, note, load_deferred, d, err));

    const struct document *root = shelf_root(d->shelf);
    const uint64_t floor = root != NULL ? restore_floor_of(root->version) : 0;
    int rc = shelf_offer(d->shelf, note, source, at_ms, &outcome, &doc, err);
    note_listed_servers(d, note, rc == 0 ? doc : NULL);
    if (rc == ERR_STALE)
        return 0;
    if (rc == ERR_EXPIRED)
        see_refused(d, note, source);
    if (rc != 0)
        return rc;

    d->accepted_count += outcome == SHELF_ACCEPTED;
    if (doc->type == DOCUMENT_ROOT && restore_floor_of(doc->version) > floor)
        forget_large_values(d);
    if (doc->type == DOCUMENT_REMOVAL && outcome == SHELF_ACCEPTED)
        depot_teams_save_list(d, doc);
    if (doc->type == DOCUMENT_RECORD) /* not saved, because it is fetched with each envelope */
        return 0;

    if (outcome == SHELF_ACCEPTED && doc->type == DOCUMENT_STATUS && doc->status.clock_resets > 0)
        d->signed_ms = 0; /* an earlier status may have been dated by a wrong clock */
    if (doc->type == DOCUMENT_STATUS || !was_clock_reset(d))
        see_time(d, doc);

    struct err why = {0};
    if (outcome == SHELF_ACCEPTED)
        save = share(d, doc) && save;
    save = save && !(d->saves_no_envelopes && doc->type == DOCUMENT_ENVELOPE) && !is_fetched_on_demand(d, doc);
    if (outcome != SHELF_ACCEPTED || !save || !d->keeps)
        return 0;

    if (state_save(d->config->state, d->shelf, doc, &why) != 0 && d->unsaved.code == 0)
        d->unsaved = why;
    return 0;
}

static void take_shared(void *arg, enum document_type type, const uint8_t *hash, struct bytes note);

static int offer(struct depot *d, struct bytes note, const char *source, uint64_t at_ms, bool save, struct err *err)
{
    if (d->shared.notes == NULL)
        return accept_note(d, note, source, at_ms, save, err);

    shared_notes_lock(&d->shared);
    if (d->shared.lock_count == 1)
        shared_notes_read(&d->shared, NULL, NULL, take_shared, d);
    int rc = accept_note(d, note, source, at_ms, save, err);
    shared_notes_unlock(&d->shared);
    return rc;
}

int depot_offer(struct depot *d, struct bytes note, const char *source, struct err *err)
{
    return offer(d, note, source, now_ms(), true, err);
}

/* ---- folders */

static int keep_chain(struct depot *d, const struct folder_file *f, struct err *err)
{
    if (d->chain_count == SHELF_CHAINS_MAX)
        return err_set(err, ERR_FULL, "more than %d chains", SHELF_CHAINS_MAX);
    TRY(document_parse(buf_view(&f->note), f->path, &d->chains[d->chain_count], err));
    d->chain_count++;
    return 0;
}

/* A document that was accepted once is accepted again at any time, so that no older version can take its place.
 * shelf_fresh checks its age. Only a document that is not valid now is parsed for its dates. */
static int offer_timeless(struct depot *d, struct bytes note, const char *source, bool save, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *doc = NULL;
    struct bytes text;
    uint64_t now = now_ms();
    int rc = offer(d, note, source, now, save, err);
    if (rc != ERR_EXPIRED || note_text(note, &text, NULL) != 0 || document_parse(text, source, &doc, NULL) != 0)
        return rc;

    uint64_t at = now < doc->expires_ms ? now : doc->expires_ms - 1;
    if (at < doc->issued_ms)
        at = doc->issued_ms;
    if (err != NULL)
        *err = (struct err){0};
    return offer(d, note, source, at, save, err);
}

/* An envelope counts as undamaged unless it has a wrong signature of an owner that the policy lists now. */
static bool is_whole(const struct document *policy, struct bytes envelope)
{
    if (policy == NULL)
        return true;

    struct bytes text;
    bool signed_;
    for (size_t i = 0; i < policy->policy.owner_count; i++)
        if (note_verify(envelope, &policy->policy.owners[i], 1, &signed_, &text, NULL) != 0)
            return false;
    return true;
}

/* Returns true for a refused document that was valid once: its signers have lost their role, or its policy is gone.
 * Such a document must not prevent the use of the others. One that is damaged, or was never valid, is an error. */
static bool is_outlived(const struct depot *d, const struct folder_file *f, bool state, int rc)
{
    const struct bytes note = buf_view(&f->note);
    const bool depends_on_team = document_type_info(f->claim.type)->is_of_secret || f->claim.type == DOCUMENT_REMOVAL;
    if (depends_on_team && (rc == ERR_DOCUMENTS || rc == ERR_REVOKED))
        return true;
    if (f->claim.type == DOCUMENT_ENVELOPE)
        return rc == ERR_SIGNATURE && is_whole(shelf_find(d->shelf, DOCUMENT_POLICY, bytes_str(f->claim.policy)), note);
    if (f->claim.type == DOCUMENT_ROOT || rc != ERR_THRESHOLD)
        return false;

    if (state) /* this client has accepted everything in the state directory before */
        return true;
    const bool may_lack_its_root = shelf_root(d->shelf)->version > SHELF_ROOTS_UNPAGED;
    return may_lack_its_root || shelf_verifies_under_any_root(d->shelf, note);
}

/* An expired roster in a workload's image still says where to ask for the next one, as it does in the state folder.
 * shelf_fresh lets no walk start from it. */
static bool is_last_known_roster(const struct depot *d, const struct folder_file *f)
{
    CLEANUP_POINTER(document_unref) struct document *doc = NULL;
    struct bytes text;
    const struct document *held = shelf_roster(d->shelf);
    if (d->pool == NULL || f->claim.type != DOCUMENT_ROSTER || (held != NULL && held->expires_ms > now_ms()))
        return false;
    if (note_text(buf_view(&f->note), &text, NULL) != 0 || document_parse(text, f->path, &doc, NULL) != 0)
        return false;

    return doc->expires_ms <= now_ms();
}

static int load_one(struct depot *d, const struct folder_file *f, bool state, struct err *err)
{
    struct err why = {0};
    if (f->claim.type == DOCUMENT_CHAIN)
        return keep_chain(d, f, err);

    shelf_search_parts_near(d->shelf, f->path);
    int rc;
    if (state)
        rc = offer_timeless(d, buf_view(&f->note), f->path, false, &why);
    else
        rc = depot_offer(d, buf_view(&f->note), f->path, &why);
    d->has_untimely = d->has_untimely || rc == ERR_EXPIRED;
    if (rc == ERR_EXPIRED && is_last_known_roster(d, f))
        (void)offer_timeless(d, buf_view(&f->note), f->path, false, NULL);
    if (rc == 0 || rc == ERR_EXPIRED)
        return 0;

    if (why.code == 0)
        err_set(&why, rc, "%s: %s", f->path, err_advice_text(rc));
    if (f->claim.type == DOCUMENT_ENVELOPE && d->skips_envelope != NULL && !is_outlived(d, f, state, rc)) {
        d->skips_envelope(&why);
        return 0;
    }
    if ((d->strict && f->claim.type != DOCUMENT_ENVELOPE) || !is_outlived(d, f, state, rc))
        return err_set(err, rc, "%s", why.text);

    d->passed_over = why;
    if (f->claim.type == DOCUMENT_STATUS) { /* what it revoked stays revoked */
        enum shelf_outcome outcome;
        const struct document *none = NULL;
        (void)!shelf_restore(d->shelf, buf_view(&f->note), f->path, &outcome, &none, NULL);
    }
    return 0;
}

static int load_deferred(void *arg, const struct folder_file *f, bool state, struct err *err)
{
    return load_one(arg, f, state, err);
}

static int check_folder(const char *field, const char *path, struct err *err)
{
    struct stat st;
    if (stat(path, &st) != 0 || S_ISDIR(st.st_mode))
        return 0;
    return err_set(err, ERR_CONFIG, "%s: %s is a file, not a directory", field, path);
}

static bool is_long_inventory(struct bytes text)
{
    static const char first[] = "enfilade: inventory/v1\n";
    return text.len > INVENTORY_SHORT_MAX && memcmp(text.p, first, strlen(first)) == 0;
}

struct looking {
    struct bytes note;
    bool found;
};

static void compare_with(void *arg, struct document *held)
{
    struct looking *l = arg;
    if (held->type != DOCUMENT_CHAIN && held->note.len == l->note.len &&
        memcmp(held->note.p, l->note.p, l->note.len) == 0)
        l->found = true;
}

/* A workload's folders mostly hold the same notes. Parts may lie beside either copy. */
static bool is_on_shelf(void *shelf, const char *path, struct bytes note)
{
    struct looking l = {.note = note};
    shelf_each(shelf, compare_with, &l);
    if (l.found)
        shelf_search_parts_near(shelf, path);
    return l.found;
}

/* state: our own folder, whose documents count whatever their age is. */
static int load_folder(struct depot *d, const char *path, bool state, struct err *err)
{
    CLEANUP(folder_done)
    struct folder folder = {.omits_text = d->postpones_inventory ? is_long_inventory : NULL,
                            .omits_file = d->pool != NULL ? is_on_shelf : NULL,
                            .arg = d->shelf,
                            .skips_envelope = d->skips_envelope};
    int rc = folder_read(path, &folder, err);
    if (rc == 0 && d->pool != NULL)
        deferred_policies_take(&d->deferred, state, &folder, d->shelf);

    while (rc == 0 && !state && d->chain_count > 0) /* of an earlier reading */
        document_unref(d->chains[--d->chain_count]);
    for (size_t i = 0; rc == 0 && i < folder.count; i++)
        rc = load_one(d, folder.at[i], state, err);
    return rc;
}

int depot_load(struct shelf *shelf, const char *folder, struct err *err)
{
    struct client_config config = {.state = NULL};
    struct depot d = {.config = &config, .shelf = shelf, .strict = true};
    int rc = load_folder(&d, folder, true, err);
    for (size_t i = 0; i < d.chain_count; i++)
        document_unref(d.chains[i]);
    return rc;
}

bool depot_is_guest(const struct depot *d)
{
    return d->config->device_certificate == NULL && d->leaf_key != NULL;
}

static int become_guest(struct depot *d, struct err *err)
{
    shelf_ignore_inventory(d->shelf);
    if (identity_key_new(&d->leaf_key) != 0)
        return err_set(err, ERR_INTERNAL, "cannot generate a key for this workload");
    return identity_guest(d->leaf_key, &d->leaf, err);
}

static int read_device(const struct client_config *c, struct buf *leaf, void **key, struct certificate_summary *device,
                       struct err *err)
{
    TRY(identity_cert_load(c->device_certificate, leaf, err));
    TRY(workload_files_load_key(c->device_key, key, err));
    if (certificate_summarize(buf_view(leaf), *key, device) != 0)
        return err_set(err, ERR_CONFIG, "%s is not the key of %s; name the two files that were enrolled together",
                       c->device_key, c->device_certificate);
    return 0;
}

static uint64_t stamp_device(const struct client_config *c)
{
    return change_stamp_file(c->device_certificate) + change_stamp_file(c->device_key);
}

static int load_device(struct depot *d, struct err *err)
{
    struct buf leaf = {0};
    void *key = NULL;
    struct certificate_summary device;
    if (d->config->device_certificate == NULL)
        return become_guest(d, err);

    d->device_stamp = stamp_device(d->config);
    int rc = read_device(d->config, &leaf, &key, &device, err);
    if (rc != 0) {
        buf_done(&leaf);
        identity_key_free(key);
        return rc;
    }

    buf_done(&d->leaf);
    identity_key_free(d->leaf_key);
    d->leaf = leaf;
    d->leaf_key = key;
    d->device = device;
    memcpy(d->parts.device_key, device.key_hash, HASH_LEN);
    tls_context_unref(d->tls);
    d->tls = NULL;
    return 0;
}

static int load_documents(struct depot *d, struct err *err)
{
    d->documents_stamp = change_stamp_directory(d->config->documents);
    d->has_untimely = false;
    d->read_ms = now_ms();
    if (d->config->host == NULL)
        return load_folder(d, d->config->documents, false, err);
    /* Outside the image they are only a cache, whose loss or damage must not stop a boot. */
    (void)load_folder(d, d->config->documents, false, NULL);
    return 0;
}

static int load_all(struct depot *d, bool device, struct err *err)
{
    const struct client_config *c = d->config;
    if (device && c->device_key != NULL) /* its remedy also opens the other files */
        TRY(workload_files_check_access(c->device_key, err));
    if (c->state != NULL)
        TRY(check_folder("state", c->state, err));
    if (c->documents != NULL && c->host == NULL)
        TRY(check_folder("documents", c->documents, err));

    CLEANUP(buf_done) struct buf root = {.max = NOTE_MAX};
    const bool has_state = c->state != NULL && !workload_files_is_roots_state(c);
    d->keeps = has_state && (mkdir(c->state, 0700) == 0 || errno == EEXIST);
    if (has_state && !d->keeps)
        err_set(&d->unsaved, ERR_IO, "%s: cannot be created: %s", c->state, strerror(errno));

    int rc = file_read(c->root, NOTE_MAX, &root, err);
    if (rc == 0)
        rc = offer_timeless(d, buf_view(&root), c->root, true, err);
    if (rc == ERR_DOCUMENTS) /* not the one that root_hash pins: a mistake in client.yaml */
        rc = ERR_CONFIG;
    if (rc != 0)
        return err_wrap(err, rc, "root");

    if (d->keeps)
        TRY(load_folder(d, c->state, true, err));
    if (c->documents != NULL)
        TRY(load_documents(d, err));
    return device ? load_device(d, err) : 0;
}

static int open_depot(const struct client_config *config, uv_loop_t *loop, bool device, bool postpones,
                      folder_skip skip, struct shared_notes *notes, struct depot **ret, struct err *err)
{
    struct depot *d = calloc(1, sizeof(*d));
    if (d == NULL)
        return err_nomem(err);

    d->config = config;
    d->loop = loop;
    d->skips_envelope = skip;
    d->shared.notes = notes;
    buf_init(&d->leaf, CONFIG_FILE_MAX);
    buf_init(&d->chain, CHAIN_MAX);
    buf_init(&d->envelope, NOTE_MAX);

    int rc = shelf_new(postpones ? SHELF_WORKLOAD : SHELF_DEPOT, config->network, config->root_hash, &d->shelf);
    if (rc == 0 && postpones)
        rc = dial_pool_new(config->proxy, &d->pool);
    if (rc == 0 && postpones && config->owner_count > 0)
        shelf_set_archive(d->shelf,
                          &(struct shelf_archive){.holds = is_fetched_on_demand, .recall = recall_nothing, .arg = d});
    if (rc != 0)
        err_plain(err, rc);
    else {
        d->postpones_inventory = postpones;
        shelf_postpone_inventory(d->shelf, postpones);
        rc = load_all(d, device, err);
    }

    if (rc != 0) {
        depot_close(d);
        return rc;
    }
    *ret = d;
    return 0;
}

int depot_open(const struct client_config *config, uv_loop_t *loop, bool device, struct depot **ret, struct err *err)
{
    return open_depot(config, loop, device, false, NULL, NULL, ret, err);
}

int depot_open_offline(const struct client_config *config, folder_skip skip, struct depot **ret, struct err *err)
{
    return open_depot(config, NULL, false, false, skip, NULL, ret, err);
}

int depot_open_workload(const struct client_config *config, uv_loop_t *loop, struct shared_notes *notes,
                        struct depot **ret, struct err *err)
{
    return open_depot(config, loop, true, true, NULL, notes, ret, err);
}

void depot_close(struct depot *d)
{
    if (d == NULL)
        return;
    fetch_free(d->request.fetch);
    fetch_free(d->beside.fetch);
    served_chains_done(&d->served_chains);
    dial_pool_free(d->pool);
    for (size_t i = 0; i < d->chain_count; i++)
        document_unref(d->chains[i]);
    tls_context_unref(d->tls);
    identity_key_free(d->leaf_key);
    buf_done(&d->leaf);
    buf_done(&d->chain);
    buf_done(&d->envelope);
    deferred_policies_done(&d->deferred);
    shelf_free(d->shelf);
    free(d);
}

/* ---- the inventory */

static bool is_no_long_inventory(struct bytes text)
{
    return !is_long_inventory(text);
}

/* Errors are ignored, because a missing inventory is fetched from the nodes. */
static void load_long_inventories(struct depot *d, const char *path, bool state)
{
    CLEANUP(folder_done) struct folder folder = {.omits_text = is_no_long_inventory};
    (void)!folder_read(path, &folder, NULL);
    for (size_t i = 0; i < folder.count; i++)
        if (folder.at[i]->claim.type == DOCUMENT_INVENTORY)
            (void)load_one(d, folder.at[i], state, NULL);
}

void depot_read_inventory(struct depot *d)
{
    if (d->keeps && shelf_missing_inventory(d->shelf) != NULL)
        load_long_inventories(d, d->config->state, true);
    if (d->config->documents != NULL && shelf_missing_inventory(d->shelf) != NULL)
        load_long_inventories(d, d->config->documents, false);
}

bool depot_need_inventory(struct depot *d)
{
    if (!d->postpones_inventory || depot_is_guest(d))
        return false;

    d->postpones_inventory = false;
    d->parts.needs_device = true;
    shelf_postpone_inventory(d->shelf, false);
    depot_read_inventory(d);
    return true;
}

struct fetch_want depot_inventory_want(const struct depot *d)
{
    return d->postpones_inventory ? (struct fetch_want){.type = DOCUMENT_INVENTORY, .name = INVENTORY_SHORT}
                                  : (struct fetch_want){.type = DOCUMENT_INVENTORY};
}

int depot_require_parts(struct depot *d, const uint8_t envelope[ENVELOPE_ID_LEN], struct err *err)
{
    depot_parts_add_envelope(&d->parts, envelope);
    if (depot_teams_lacks_list(d))
        return err_set(err, ERR_DOCUMENTS, "a signer has left the team, and no server has sent that removal's list");
    return depot_parts_check(&d->parts, d->shelf, envelope, err);
}

bool depot_follows_inventory(const struct depot *d)
{
    const struct document *held = shelf_inventory(d->shelf);
    return !d->postpones_inventory ||
           (held != NULL && held->note.len <= INVENTORY_SHORT_MAX && shelf_missing_inventory(d->shelf) == NULL);
}

bool depot_other_source(const struct depot *d, const char *node, unsigned turn, struct client_server *ret)
{
    const struct document *roster = shelf_roster(d->shelf);
    for (size_t i = 0; i < d->config->server_count; i++) {
        if (str_equal(d->config->servers[i].node, node))
            continue;
        if (turn == 0) {
            *ret = d->config->servers[i];
            return true;
        }
        turn--;
    }

    if (roster == NULL)
        return false;

    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) == 0 || str_equal(n->name, node))
            continue;
        if (turn == 0) {
            *ret = (struct client_server){.address = ""};
            memcpy(ret->node, n->name, sizeof(ret->node));
            return true;
        }
        turn--;
    }
    return false;
}

/* ---- while it is open */

/* A document that was not valid may be valid now, because the clock has been set or has reached its date. */
static bool is_time_to_read(const struct depot *d)
{
    uint64_t now = now_ms();
    return d->has_untimely && (now < d->read_ms || now - d->read_ms >= UNTIMELY_MS);
}

int depot_refresh(struct depot *d, struct err *err)
{
    const struct client_config *c = d->config;
    int rc = 0;
    if (c->device_certificate != NULL && stamp_device(c) != d->device_stamp)
        rc = load_device(d, err);
    if (c->documents != NULL && (change_stamp_directory(c->documents) != d->documents_stamp || is_time_to_read(d)))
        TRY(load_documents(d, err));
    return rc;
}

static void take_shared(void *arg, enum document_type type, const uint8_t *hash, struct bytes note)
{
    struct depot *d = arg;
    const bool is_new_envelope = type == DOCUMENT_ENVELOPE && shelf_find_hash(d->shelf, type, hash) == NULL;
    if (is_new_envelope && depot_teams_check(d, note, NULL, NULL) != 0)
        return;

    const struct document *held = shelf_find_hash(d->shelf, type, hash);
    if (held == NULL || !bytes_equal(held->note, note))
        (void)offer_timeless(d, note, "another thread of this handle", false, NULL);

    held = type == DOCUMENT_ENVELOPE ? shelf_find_hash(d->shelf, type, hash) : NULL;
    if (held != NULL && held->version < restore_floor(d->shelf) && payload_is_on_nodes(&held->envelope))
        forget_large_values(d);
}

static void share_held(void *arg, struct document *doc)
{
    (void)share(arg, doc);
}

void depot_share(struct depot *d, struct shared_notes *notes)
{
    d->shared.notes = notes;
    shared_notes_lock(&d->shared);
    shelf_each(d->shelf, share_held, d);
    shared_notes_unlock(&d->shared);
}

void depot_catch_up(struct depot *d, const struct client_operation *secret)
{
    if (d->shared.notes == NULL)
        return;
    shared_notes_lock(&d->shared);
    shared_notes_read(&d->shared, secret->owner.public, secret->envelope, take_shared, d);
    shared_notes_unlock(&d->shared);
}

/* Each depot of a guest has a certificate of its own, which never changes. */
void depot_device_hash(const struct depot *d, uint8_t ret[HASH_LEN])
{
    sha256(depot_is_guest(d) ? BYTES_NONE : buf_view(&d->leaf), ret);
}

void depot_save_no_envelopes(struct depot *d)
{
    d->saves_no_envelopes = true;
}

struct http_proxy *depot_proxy(const struct depot *d)
{
    return d->config->proxy;
}

struct shelf *depot_shelf(struct depot *d)
{
    return d->shelf;
}

const struct err *depot_refusal(const struct depot *d)
{
    return &d->why;
}

uint64_t depot_retry_after_ms(const struct depot *d)
{
    uint64_t now = loop_now_ms(d->loop);
    return d->again_ms > now ? d->again_ms - now : 0;
}

void depot_refusal_forget(struct depot *d)
{
    d->why = (struct err){0};
}

const struct err *depot_passed_over(const struct depot *d)
{
    return &d->passed_over;
}

const struct err *depot_unsaved(const struct depot *d)
{
    return &d->unsaved;
}

const struct certificate_summary *depot_device(const struct depot *d)
{
    return d->device.name[0] != '\0' ? &d->device : NULL;
}

int depot_clock(const struct depot *d, uint64_t at_ms, struct err *err)
{
    if (d->signed_ms <= at_ms + CLOCK_SKEW_MS)
        return 0;

    return err_set(
        err, ERR_CLOCK,
        "this host's clock is behind, or a signer's was ahead: it says %s here, but the %s was signed at %s; "
        "set the clock, or if it is right, run `enfilade network status`",
        time_text(at_ms).text, d->signed_name, time_text(d->signed_ms).text);
}

struct bytes depot_envelope(const struct depot *d)
{
    return buf_view(&d->envelope);
}

/* ---- chains */

static struct bytes fetched_chain(const struct depot *d, const char *operation)
{
    struct document_claim fetched;
    bool is_for_it = d->chain.len > 0 && document_peek(buf_view(&d->chain), &fetched, NULL) == 0 &&
                     str_equal(fetched.name, operation);
    return is_for_it ? buf_view(&d->chain) : BYTES_NONE;
}

struct bytes depot_chain(const struct depot *d, const char *operation)
{
    struct bytes fetched = fetched_chain(d, operation);
    if (fetched.len > 0)
        return fetched;
    for (size_t i = 0; i < d->chain_count; i++) {
        if (str_equal(d->chains[i]->name, operation) && d->chains[i]->expires_ms > now_ms())
            return d->chains[i]->text;
    }
    return BYTES_NONE;
}

bool depot_remember_chain(struct depot *d, const char *operation)
{
    const char *state = d->keeps ? d->config->state : NULL;
    struct bytes known, text = fetched_chain(d, operation);
    if (served_chains_get(&d->served_chains, state, operation, &known) && bytes_equal(known, text))
        return false;

    served_chains_put(&d->served_chains, state, operation, text);
    return true;
}

bool depot_recall_chain(struct depot *d, const char *operation)
{
    struct bytes text;
    if (!served_chains_get(&d->served_chains, d->keeps ? d->config->state : NULL, operation, &text))
        return false;

    depot_forget_chain(d);
    buf_put(&d->chain, text);
    return buf_ok(&d->chain);
}

void depot_forget_chain(struct depot *d)
{
    buf_done(&d->chain);
    buf_init(&d->chain, CHAIN_MAX);
}
