/* ceremony: keys, signatures and folders of a test network. */
#include "orchestrator/admin/commands/files/ceremony.h"
#include "common/base/file.h"
#include "common/documents/parts_files.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/base/words.h"
#include "orchestrator/documents/depot.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

int ceremony_path(const struct ceremony *c, char ret[PATH_MAX], struct err *err, const char *format, ...)
{
    va_list args;
    int head = snprintf(ret, PATH_MAX, "%s/", c->folder);
    if (head < 0 || head >= PATH_MAX)
        return err_set(err, ERR_USAGE, "the directory's path is too long");
    va_start(args, format);
    int n = vsnprintf(ret + head, (size_t)(PATH_MAX - head), format, args);
    va_end(args);
    return n >= 0 && n < PATH_MAX - head ? 0 : err_set(err, ERR_USAGE, "the directory's path is too long");
}

int ceremony_folder(const struct ceremony *c, const char *name, struct err *err)
{
    char path[PATH_MAX];
    TRY(ceremony_path(c, path, err, "%s", name));
    return file_make_folder(path, 0700, err);
}

/* ---- keys */

static void key_name(const struct ceremony *c, const char *role, char ret[NOTE_NAME_MAX + 1])
{
    snprintf(ret, NOTE_NAME_MAX + 1, "%s/%s", c->network, role);
    char *dash = strchr(ret + strlen(c->network) + 1, '-');
    if (dash != NULL)
        *dash = '/';
}

bool ceremony_role(const struct ceremony *c, const struct note_key *key, char ret[NOTE_NAME_MAX + 1])
{
    char path[PATH_MAX], name[NOTE_NAME_MAX + 1];
    struct stat st;
    size_t head = strlen(c->network) + 1;
    if (strlen(key->name) <= head)
        return false;
    words_copy(ret, NOTE_NAME_MAX + 1, key->name + head);
    char *slash = strchr(ret, '/');
    if (slash != NULL)
        *slash = '-';
    key_name(c, ret, name);
    return strcmp(name, key->name) == 0 && strchr(ret, '/') == NULL &&
           ceremony_path(c, path, NULL, "keys/%s.pem", ret) == 0 && stat(path, &st) == 0;
}

int ceremony_key_new(const struct ceremony *c, const char *role, struct note_key *ret_vkey, struct err *err)
{
    char path[PATH_MAX], name[NOTE_NAME_MAX + 1];
    uint8_t public[ED25519_PUBLIC_LEN];
    struct ed25519_key *key = NULL;
    TRY(ceremony_path(c, path, err, "keys/%s.pem", role));
    int rc = ed25519_key_new(&key);
    if (rc != 0)
        return err_set(err, rc, "cannot generate a key");
    rc = ed25519_key_save(key, path, err);
    ed25519_key_public(key, public);
    ed25519_key_free(key);
    key_name(c, role, name);
    if (rc == 0 && note_key_make(name, public, ret_vkey) != 0)
        rc = err_set(err, ERR_FORMAT, "'%s' cannot be the name of a key", name);
    return rc;
}

static int sign_once(const struct ceremony *c, struct bytes from, const char *role, struct buf *ret, struct err *err)
{
    char path[PATH_MAX], name[NOTE_NAME_MAX + 1];
    struct ed25519_key *key = NULL;
    TRY(ceremony_path(c, path, err, "keys/%s.pem", role));
    TRY(ed25519_key_load(path, &key, err));
    key_name(c, role, name);
    int rc = note_sign(from, name, key, ret, err);
    ed25519_key_free(key);
    return rc;
}

int ceremony_sign(const struct ceremony *c, struct bytes text, const char *const *roles, size_t role_count,
                  struct buf *ret_note, struct err *err)
{
    struct buf now;
    buf_init(&now, NOTE_MAX);
    buf_put(&now, text);
    int rc = buf_ok(&now) ? 0 : err_set(err, ERR_TOO_LONG, "the text is too long");
    for (size_t i = 0; rc == 0 && i < role_count; i++) {
        struct buf next;
        buf_init(&next, NOTE_MAX);
        rc = sign_once(c, buf_view(&now), roles[i], &next, err);
        buf_done(&now);
        now = next;
    }
    *ret_note = now;
    if (rc != 0)
        buf_done(ret_note);
    return rc;
}

/* ---- publishing */

/* root.note is the first one, whose hash everybody's configuration pins: later ones stand beside it. */
static int file_name(struct bytes note, char ret[NAME_MAX_LEN * 2 + 16], struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(note, &claim, err));
    if (claim.type == DOCUMENT_ROOT && claim.version > 1) {
        snprintf(ret, NAME_MAX_LEN * 2 + 16, "root-%llu.note", (unsigned long long)claim.version);
        return 0;
    }
    snprintf(ret, NAME_MAX_LEN * 2 + 16, "%s%s%s.%s", document_type_name(claim.type), claim.name[0] != '\0' ? "-" : "",
             claim.name, claim.type == DOCUMENT_CHAIN ? "chain" : "note");
    return 0;
}

struct publishing {
    struct bytes note;
    struct parts *parts;
    char name[NAME_MAX_LEN * 2 + 16];
};

static int publish_to(void *arg, const char *folder, struct err *err)
{
    const struct publishing *p = arg;
    char path[PATH_MAX];
    int n = snprintf(path, sizeof(path), "%s/%s", folder, p->name);
    TRY(parts_save(p->parts, folder, now_ms(), err));
    return n > 0 && n < PATH_MAX ? file_write(path, p->note, 0644, err)
                                 : err_set(err, ERR_USAGE, "the directory's path is too long");
}

int ceremony_publish(const struct ceremony *c, struct bytes note, struct err *err)
{
    struct publishing p = {.note = note};
    TRY(file_name(note, p.name, err));
    TRY(parts_from_text(note, p.name, &p.parts, err));
    if (c->shelf != NULL)
        shelf_share_parts(c->shelf, p.parts);
    int rc = loader_each_directory(c->folder, publish_to, &p, err);
    parts_unref(p.parts);
    return rc;
}

static int serve_named_in(void *documents, const char *folder, struct err *err)
{
    (void)err;
    active_versions_serve(documents, folder);
    return 0;
}

int ceremony_serve_named(struct ceremony *c, struct err *err)
{
    return loader_each_directory(c->folder, serve_named_in, &c->documents, err);
}

int ceremony_offer(struct ceremony *c, struct bytes note, const struct document **ret_held, struct err *err)
{
    enum shelf_outcome outcome;
    return shelf_offer(c->shelf, note, "new document", now_ms(), &outcome, ret_held, err);
}

/* ---- an existing network */

int ceremony_lock(struct ceremony *c, struct err *err)
{
    TRY(path_lock(c->folder, LOCK_EX, &c->lock, err));
    c->is_locked = true;
    return 0;
}

void ceremony_unlock(struct ceremony *c)
{
    if (c->is_locked)
        (void)close(c->lock);
    c->is_locked = false;
}

int ceremony_begin(struct ceremony *c, struct err *err)
{
    TRY(loader_open_empty(c->folder, c->network, &c->documents, err));
    c->shelf = c->documents.shelf;
    return 0;
}

int ceremony_open(const char *folder, struct ceremony *ret, struct err *err)
{
    *ret = (struct ceremony){.folder = folder};
    int rc = ceremony_lock(ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "%s is not a network made by `enfilade network init`", folder);
    rc = loader_open(&(struct loader_source){.mode = LOADER_STRICT, .network = folder}, &ret->documents, err);
    if (rc != 0) {
        ceremony_close(ret);
        return rc;
    }
    ret->shelf = ret->documents.shelf;
    memcpy(ret->network, shelf_find(ret->shelf, DOCUMENT_ROOT, BYTES_NONE)->network, sizeof(ret->network));
    return 0;
}

void ceremony_close(struct ceremony *c)
{
    loader_close(&c->documents);
    c->shelf = NULL;
    ceremony_unlock(c);
}

int ceremony_issue(struct ceremony *c, struct bytes text, const char *const *roles, size_t count, struct err *err)
{
    struct buf note;
    const struct document *held;
    TRY(ceremony_sign(c, text, roles, count, &note, err));
    int rc = ceremony_offer(c, buf_view(&note), &held, err);
    if (rc == 0)
        rc = ceremony_publish(c, held->note, err);
    buf_done(&note);
    return rc;
}

/* DIR/config may have lost the newest status, or be older than what the nodes were given. */
static int recall_status(struct ceremony *c, bool first, struct err *err)
{
    int rc = loader_add_statuses(&c->documents, NULL, err);
    if (rc == 0 && !first && shelf_last_status(c->shelf) == NULL)
        rc = err_set(err, ERR_USAGE,
                     "%s has no status: copy the newest one into %s/config. --first starts over and forgets all "
                     "revocations and halts",
                     c->folder, c->folder);
    return rc;
}

int ceremony_status(struct ceremony *c, const struct renew_changes *changes, uint64_t span_ms, struct err *err)
{
    /* Who has missed the lifting of a halt takes no status that the root role did not sign. */
    static const char *const roles[] = {"status", "root-a", "root-b"};
    struct buf text;
    TRY(recall_status(c, changes->first, err));
    TRY(renew_status(&c->documents, changes, now_ms(), span_ms, &text, err));
    int rc = ceremony_issue(c, buf_view(&text), roles, 1 + CEREMONY_ROOT_THRESHOLD, err);
    buf_done(&text);
    return rc == 0 ? ceremony_serve_named(c, err) : rc;
}

int ceremony_inventory(struct ceremony *c, struct device_changes changes, struct err *err)
{
    static const char *const roles[] = {"inventory", "root-a", "root-b"};
    const struct renew_changes after = {.compacts = changes.leaves != NULL};
    const struct document *old = shelf_find(c->shelf, DOCUMENT_INVENTORY, BYTES_NONE);
    struct parts *parts = NULL;
    struct buf text;
    if (old == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s/config has no inventory: copy the newest one there", c->folder);
    changes.level = shelf_level(c->shelf);
    TRY(next_inventory(old, &changes, now_ms(), INVENTORY_SPAN_MS, &text, &parts, err));
    shelf_preload_parts(c->shelf, parts);
    parts_unref(parts);
    int rc = ceremony_issue(c, buf_view(&text), roles, 1 + CEREMONY_ROOT_THRESHOLD, err);
    buf_done(&text);
    return rc == 0 ? ceremony_status(c, &after, STATUS_SPAN_MS, err) : rc;
}
