/* backup_drill: checks the files and keys of a key backup here, and leaves all data to change/backup_check. */
#include "orchestrator/admin/commands/host/backup_drill.h"
#include "common/admission/key_ids.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/documents/backup_keys.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/commands/host/backup_marks.h"
#include "orchestrator/admin/commands/host/backup_names.h"
#include "orchestrator/admin/commands/host/backup_places.h"
#include "orchestrator/admin/commands/host/backup_storage.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/admin/host/host_tokens.h"
#include "orchestrator/admin/loader/backup_directory.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/cli/json.h"
#include <string.h>
#include <unistd.h>

/* The node may have lost a signing key that only this backup has. */
#define MAKE_NEW "make a new one, and keep this one until the new one passes this check\n"

/* ---- the keys */

static bool is_key_backup(const char *directory)
{
    return path_exists(directory, BACKUP_SUMS) || path_exists(directory, "node.yaml") ||
           path_exists(directory, "documents.tar") || path_exists(directory, "identity.pem");
}

static bool is_same_node(const struct host *a, const struct host *b)
{
    return str_equal(a->network, b->network) && str_equal(a->name, b->name);
}

/* Only the node's own host knows of keys that are not admitted yet. */
static int read_entry_on_host(const struct host *saved, struct host *h, struct err *err)
{
    TRY(host_locate(saved->command, saved->command->dir, false, h, err));
    TRY(host_config_read(h, "node.yaml", err));
    if (!is_same_node(h, saved))
        return ERR_NOT_FOUND;

    TRY(host_read_documents(h, err));
    TRY(host_read_entry(h, err));
    host_keys_add_next(h);
    return 0;
}

static const struct roster_node *find_cached_entry(const struct host *saved, struct loader *cache)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED, .config = cli_config(NULL), .is_offline = true};
    if (loader_open(&source, cache, &(struct err){0}) != 0)
        return NULL;

    const struct document *roster = shelf_roster(cache->shelf);
    const bool is_same_network = roster != NULL && str_equal(roster->network, saved->network);
    return is_same_network ? roster_find(roster, bytes_str(saved->name)) : NULL;
}

/* SoftHSM's saved tokens still have the saved PIN, whereas another HSM has only the present one. */
static void compare_pin(const struct host *here, const char *directory, bool needs_hsm, struct backup_damage *d)
{
    struct host_token token;
    if (!here->is_hsm || host_config_read_token(here, here->etc.text, &token, &(struct err){0}) != 0)
        return;

    const struct path saved = path_in(directory, "pin");
    const struct user_command cmp = {.words = {"cmp", "--silent", "-", token.pin.text}, .in = saved.text};
    if (user_run(&here->token_user, &cmp, NULL) == 0)
        return;

    if (needs_hsm)
        buf_str(&d->faults, "the backup has an earlier PIN, which the HSM no longer accepts: " MAKE_NEW);
    else
        buf_str(&d->notices, "the backup has an earlier PIN, which a restore would bring back: " MAKE_NEW);
}

static void compare_status_key(const struct host *here, const char *directory, struct backup_damage *d)
{
    const struct path saved = path_in(directory, "status.pem"), present = path_in(here->etc.text, HOST_STATUS_KEY);
    const struct user_command cmp = {.words = {"cmp", "--silent", "-", present.text}, .in = saved.text};
    if (host_has(here, HOST_STATUS_KEY) && user_run(USER_SELF, &cmp, NULL) != 0)
        buf_printf(&d->faults, "the backup lacks the status key that %s has now: " MAKE_NEW, here->name);
}

/* The roster does not list the keys of `node key`. An older backup has no list of its labels, and only root gets the
 * token's. A hardware HSM's new key is no fault, because the vendor's backup may be newer than this one. */
static bool lacks_token_key(const struct host *here, const char *directory, struct bytes saved_places,
                            struct buf *notices)
{
    CLEANUP(buf_done) struct buf places = {0};
    if (!here->is_hsm)
        return false;
    if (!path_exists(directory, BACKUP_PLACES) || host_tokens_list(here, &places, NULL) != 0) {
        buf_printf(notices, "the backup could not be compared with the keys in the token of %s\n", here->name);
        return false;
    }

    if (backup_places_has_new(buf_view(&places), KEY_PLACE_CONFIGURED, saved_places))
        return true;

    const bool has_new_key = backup_places_has(saved_places, KEY_PLACES_WITH_FINGERPRINTS) &&
                             backup_places_has_new(buf_view(&places), KEY_PLACES_FINGERPRINT, saved_places);
    if (!has_new_key || !backup_places_has(saved_places, KEY_PLACE_HSM))
        return has_new_key;

    buf_printf(notices,
               "the HSM of %s has keys that are newer than this backup: make sure that a vendor's backup has them\n",
               here->name);
    return false;
}

static bool has_passed(const struct backup_check *c)
{
    return c->damage.faults.len == 0 && c->lost_count == 0;
}

/* The copy of a stream has come back for this check, so its place says nothing. */
static void mark_if_safe(const struct host *here, const char *source, const char *directory, struct bytes places)
{
    const bool is_stream = path_exists(directory, BACKUP_STREAMED);
    const char *loss = is_stream ? NULL : backup_storage_find_loss(here, BACKUP_OF_KEYS, source);
    if (loss == NULL)
        backup_marks_set_keys(here, directory, places);
    else
        (void)fprintf(
            stderr,
            "enfilade: warning: this check does not make status count %s, because it would be lost %s. Check a "
            "copy on other storage, or a backup that ssh has carried away (manual: Back up)\n",
            source, loss);
}

/* This is the last check. Each of its notices means that the backup may be outdated, so status does not count it then.
 */
static void compare_keys(const struct host *saved, const char *source, const char *directory, struct bytes keys,
                         struct bytes places, struct backup_check *c)
{
    struct backup_damage *d = &c->damage;
    const size_t notices_len = d->notices.len;

    struct host here;
    CLEANUP(loader_close) struct loader cache = {.shelf = NULL};
    const struct roster_node *present = &here.me.node;
    const bool is_on_host = read_entry_on_host(saved, &here, &(struct err){0}) == 0;
    if (!is_on_host) {
        present = find_cached_entry(saved, &cache);
        buf_printf(&d->notices, "this is not the host of %s, so its keys were %s\n", saved->name,
                   present != NULL ? "compared with the roster that this machine fetched last"
                                   : "not compared with the present ones");
    } else {
        compare_pin(&here, directory, backup_places_has(places, KEY_PLACE_HSM), d);
        compare_status_key(&here, directory, d);
    }

    const bool lacks_node_key = present != NULL && !backup_keys_cover(keys, present);
    if (lacks_node_key || (is_on_host && lacks_token_key(&here, directory, places, &d->notices)))
        buf_printf(&d->faults, "the backup lacks keys that %s has now: " MAKE_NEW, saved->name);

    if (is_on_host && has_passed(c) && d->notices.len == notices_len)
        mark_if_safe(&here, source, directory, places);
    host_close(&here);
}

static void name_absent_keys(struct bytes places, struct backup_damage *d)
{
    struct bytes label;
    for (struct cursor rest = {places}; backup_places_next(&rest, KEY_PLACE_HSM, &label);) {
        buf_str(&d->notices, "only the HSM vendor's backup, which was not checked, can have the key ");
        buf_printable(&d->notices, label);
        buf_str(&d->notices, "\n");
    }

    if (backup_places_has(places, KEY_PLACE_SOFTHSM))
        buf_str(&d->faults, "the backup lacks the node's keys that are in SoftHSM, so a restore would fail: " MAKE_NEW);
}

static void check_keys(struct host *saved, const char *source, const char *directory, struct backup_check *c)
{
    struct backup_damage *d = &c->damage;
    const struct user_command sums = {.words = {"sha256sum", "--check", "--strict", "--status", BACKUP_SUMS},
                                      .directory = directory};
    const bool is_intact = path_exists(directory, BACKUP_SUMS) && user_run(USER_SELF, &sums, NULL) == 0 &&
                           host_config_identify(saved, path_in(directory, "node.yaml").text, &(struct err){0}) == 0;
    if (!is_intact) {
        buf_str(&d->faults, "the keys cannot be restored: `sha256sum --check " BACKUP_SUMS
                            "` in the backup names the file that is missing or damaged\n");
        return;
    }

    CLEANUP(buf_done) struct buf places = {0};
    struct err why = {0};
    if (saved->is_hsm && backup_places_read(saved, directory, &places, &why) != 0)
        buf_printf(&d->faults, "the keys cannot be restored: %s\n", why.text);
    name_absent_keys(buf_view(&places), d);

    struct buf keys;
    if (file_read(path_in(directory, BACKUP_KEYS).text, BACKUP_KEYS_MAX, &keys, NULL) == 0)
        compare_keys(saved, source, directory, buf_view(&keys), buf_view(&places), c);
    else
        buf_str(&d->notices, "the backup does not say which keys it holds, so they may be outdated\n");
    buf_done(&keys);
}

static int notice_key_backup(void *notices, const char *path, [[maybe_unused]] const char *name, struct err *)
{
    if (is_key_backup(path))
        buf_printf(notices, "%s is a key backup, and was not checked: give that directory to --check\n", path);
    return 0;
}

/* ---- the owners' keys */

struct saved_keys {
    struct host node;
    struct buf places;
    struct buf present;         /* a hardware HSM's places, if this is its host */
    struct buf faults, notices; /* a line for each key */
};

static void list_present_keys(struct saved_keys *k)
{
    struct host here;
    if (read_entry_on_host(&k->node, &here, &(struct err){0}) != 0 || host_tokens_list(&here, &k->present, NULL) != 0)
        buf_done(&k->present);
    host_close(&here);
}

/* If the HSM has the key again, so may a vendor's backup that is newer than this one. */
static bool is_key_saved(struct saved_keys *k, const struct document *d)
{
    const struct bytes places = buf_view(&k->places), present = buf_view(&k->present);
    const char *name = d->envelope.secret_name[0] != '\0' ? d->envelope.secret_name : d->name;
    if (backup_places_has_token_key(places, d)) {
        if (!backup_places_has(places, KEY_PLACES_WITH_FINGERPRINTS))
            buf_printf(&k->notices,
                       "only the name of the key of %s was compared, because an earlier release made this backup: keep "
                       "it, and make a further one once the host is upgraded\n",
                       name);
        return true;
    }

    if (!backup_places_has(places, KEY_PLACE_HSM)) {
        buf_printf(&k->faults, "the backup lacks the key of %s, which %s should have: keep any backup that has it\n",
                   name, k->node.name);
        return false;
    }

    const bool is_back =
        backup_places_has(present, KEY_PLACES_WITH_FINGERPRINTS) && backup_places_has_token_key(present, d);
    buf_printf(is_back ? &k->notices : &k->faults,
               "the HSM of %s lacked the key of %s when this backup was made: keep the vendor's earlier backups, "
               "because one may have the only copy\n",
               k->node.name, name);
    return is_back;
}

/* A key that another node holds too may come back from that node's backup. That of an older version is no fault
 * of the backup, because the node may have lost it long ago. */
static bool is_key_lost(void *saved_keys, const struct document *d, bool is_current)
{
    struct saved_keys *k = saved_keys;
    const struct envelope *e = &d->envelope;
    if (!key_ids_is_due(d, k->node.name))
        return false;

    const bool is_saved = is_current ? is_key_saved(k, d) : backup_places_has_token_key(buf_view(&k->places), d);
    return !is_saved && e->stages[e->stage_count - 1].count == 1;
}

/* Messages name the place where the data is, and not the link in memory that leads there. */
static struct path find_data(const char *directory)
{
    const struct path data = path_in(directory, BACKUP_DATA);
    struct path target = {};
    return readlink(data.text, target.text, sizeof(target.text) - 1) > 0 ? path_in(directory, target.text) : data;
}

/* An older backup has no list of its keys. A hardware HSM's list without fingerprints may be only a guess. */
static int check_data_with_keys(const struct node_command *o, const char *directory, struct backup_check *ret,
                                struct err *err)
{
    struct saved_keys k = {.node.command = o};
    const bool has_list = host_config_identify(&k.node, path_in(directory, "node.yaml").text, &(struct err){0}) == 0 &&
                          file_read(path_in(directory, BACKUP_PLACES).text, KEY_PLACES_MAX, &k.places, NULL) == 0;
    const bool is_hardware = backup_places_has(buf_view(&k.places), KEY_PLACE_HSM);
    const bool can_compare =
        has_list && (!is_hardware || backup_places_has(buf_view(&k.places), KEY_PLACES_WITH_FINGERPRINTS));
    if (can_compare && is_hardware && o->checks)
        list_present_keys(&k);

    buf_init(&k.faults, BACKUP_LIST_MAX);
    buf_init(&k.notices, BACKUP_LIST_MAX);
    const struct backup_token_keys keys = {is_key_lost, &k};
    const int rc = backup_check(find_data(directory).text, can_compare ? &keys : NULL, ret, err);
    if (rc == 0) {
        buf_put(&ret->damage.faults, buf_view(&k.faults));
        buf_put(&ret->damage.notices, buf_view(&k.notices));
    }

    buf_done(&k.notices);
    buf_done(&k.faults);
    buf_done(&k.present);
    buf_done(&k.places);
    return rc;
}

bool backup_drill_print_faults(const struct node_command *o, const char *directory)
{
    CLEANUP(backup_check_done) struct backup_check c = {.secret_count = 0};
    struct err why = {0};
    if (check_data_with_keys(o, directory, &c, &why) != 0) {
        (void)fprintf(stderr, "enfilade: the backup has no data that can be checked: %s\n", why.text);
        return true;
    }

    if (c.damage.faults.len > 0)
        backup_check_print(&c);
    return c.damage.faults.len > 0;
}

/* ---- the date */

/* Nothing updates the data in a key backup, so that may be old. */
static void check_date(struct backup_damage *d, bool has_keys)
{
    if (d->saved_ms > now_ms() + CLOCK_SKEW_MS) {
        buf_str(&d->notices, "a backup is dated in the future, so its age is unknown: this machine's clock is wrong, "
                             "or its host's clock was\n");
        d->saved_ms = 0;
    } else if (!has_keys && d->saved_ms > 0 && d->saved_ms + DAY_MS < now_ms()) {
        buf_str(&d->notices, "the newest data backup is older than a day: check enfilade-backup.timer\n");
    }
}

/* ---- the result */

static void add_lines(struct json *j, const char *key, const struct buf *lines)
{
    json_open(j, key, '[');
    struct cursor rest = {buf_view(lines)};
    for (struct bytes line; cursor_line(&rest, &line) == 0;) {
        char text[ERR_TEXT_MAX];
        WORDS_COPY_BYTES(text, line);
        json_text(j, NULL, text);
    }
    json_close(j, ']');
}

static void write_json(const struct backup_check *c, const char *state, struct buf *out)
{
    struct json j = json_begin(out);
    json_text(&j, "state", state);
    json_number(&j, "saved_ms", c->damage.saved_ms);
    json_number(&j, "secrets", c->secret_count);
    add_lines(&j, "lost", &c->lost);
    add_lines(&j, "faults", &c->damage.faults);
    add_lines(&j, "notices", &c->damage.notices);
    json_end(&j);
}

static void write_text(const struct backup_check *c, const char *state, struct buf *out)
{
    buf_printf(out, "%s: %zu of %zu secrets would come back", state, c->secret_count, c->secret_count + c->lost_count);
    if (c->damage.saved_ms > 0)
        buf_printf(out, ", as they were at %s", time_text(c->damage.saved_ms).text);
    buf_str(out, "\n");
}

static int report(const struct backup_check *c, bool as_json)
{
    const bool is_complete = has_passed(c);
    const char *state = is_complete ? "ok" : "incomplete";

    struct buf out = {.max = BACKUP_LIST_MAX};
    if (as_json) {
        write_json(c, state, &out);
    } else {
        backup_check_print(c);
        write_text(c, state, &out);
    }

    const int code = cli_print(&out);
    return code == EXIT_DONE && !is_complete ? EXIT_INTEGRITY : code;
}

int backup_drill(const struct node_command *o, const char *source, const char *directory, struct err *err)
{
    const bool has_keys = is_key_backup(directory);
    const struct path data = path_in(directory, BACKUP_DATA);

    CLEANUP(backup_check_done) struct backup_check c = {.secret_count = 0};

    if (!has_keys) {
        TRY(backup_check(directory, NULL, &c, err));
        TRY(backup_directory_each_backup(directory, notice_key_backup, &c.damage.notices, err));
    } else if (path_is_directory(data.text)) {
        TRY(check_data_with_keys(o, directory, &c, err));
    } else {
        buf_init(&c.damage.faults, BACKUP_LIST_MAX);
        buf_init(&c.damage.notices, BACKUP_LIST_MAX);
        if (path_exists(directory, BACKUP_KEYS))
            buf_str(&c.damage.faults, "the backup has no data: its directory " BACKUP_DATA " is missing\n");
        else /* a backup of release 0.3 has none */
            buf_str(&c.damage.notices, "the backup has only keys, and no data\n");
    }

    if (has_keys)
        check_keys(&(struct host){.command = o}, source, directory, &c);
    check_date(&c.damage, has_keys);
    return report(&c, o->json);
}
