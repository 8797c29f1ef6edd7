/* ceremony: manages the keys, signatures and directories of a test network. */
#include "orchestrator/admin/commands/files/ceremony.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/publish/issuing.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/path.h"
#include "orchestrator/documents/depot.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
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
    if (n < 0 || n >= PATH_MAX - head)
        return err_set(err, ERR_USAGE, "the directory's path is too long");
    return 0;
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
    memcpy(ret->network, shelf_root(ret->shelf)->network, sizeof(ret->network));
    return 0;
}

void ceremony_close(struct ceremony *c)
{
    keyring_close(&c->ring);
    loader_close(&c->documents);
    c->shelf = NULL;
    ceremony_unlock(c);
}

int ceremony_open_keys(struct ceremony *c, struct err *err)
{
    if (c->ring.count > 0)
        return 0;
    return keyring_open(path_in(c->folder, "keys").text, &c->ring, err);
}

int ceremony_issue(struct ceremony *c, struct buf *text, struct err *err)
{
    struct buf missing;
    TRY(ceremony_open_keys(c, err));
    TRY(issuing_sign(&c->documents, &c->ring, text, &missing, err));

    const struct document *held;
    int rc;
    if (missing.len == 0)
        rc = issuing_publish(&c->documents, NULL, buf_view(text), &held, err);
    else
        rc = err_set(err, ERR_NOT_FOUND, "%s/keys lacks the key of %.*s", c->folder, PRINTF_BYTES(missing));
    buf_done(&missing);
    return rc;
}

static uint64_t status_version_at(const struct ceremony *c, const char *node)
{
    char socket[PATH_MAX];
    struct err ignored = {0};
    return ceremony_path(c, socket, &ignored, "nodes/%s/state/control", node) == 0 ? control_status_version(socket) : 0;
}

/* The signer of `enfilade dev` publishes only to the nodes. They would ignore a status that follows an older one. */
static int check_nodes_are_not_ahead(const struct ceremony *c, struct err *err)
{
    const struct document *roster = shelf_roster(c->shelf), *last = shelf_last_status(c->shelf);
    if (roster == NULL || last == NULL || !path_exists(c->folder, "../" CEREMONY_DEV_SIGNER))
        return 0;

    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++)
        if (status_version_at(c, n->name) > last->version)
            return err_set(err, ERR_USAGE,
                           "%s has a newer status than %s, so the nodes would ignore one that is signed there. Use "
                           "`enfilade document status --config %s/../" CEREMONY_DEV_SIGNER "` in place of --network",
                           n->name, c->folder, c->folder);
    return 0;
}

/* DIR/config may have lost the newest status, or be older than what the nodes were given. */
static int recall_status(struct ceremony *c, bool first, struct err *err)
{
    TRY(loader_add_statuses(&c->documents, NULL, err));
    if (!first && shelf_last_status(c->shelf) == NULL)
        return err_set(err, ERR_USAGE,
                       "%s has no status: copy the newest one into %s/config. --first starts over and forgets all "
                       "revocations and halts",
                       c->folder, c->folder);
    return check_nodes_are_not_ahead(c, err);
}

int ceremony_status(struct ceremony *c, const struct renew_changes *changes, uint64_t span_ms, struct err *err)
{
    struct buf text;
    TRY(recall_status(c, changes->first, err));
    TRY(renew_status(&c->documents, changes, now_ms(), span_ms, &text, err));

    int rc = ceremony_issue(c, &text, err);
    buf_done(&text);
    TRY(rc);
    return issuing_serve_active(&c->documents, err);
}

int ceremony_inventory(struct ceremony *c, struct device_changes changes, struct err *err)
{
    const struct renew_changes after = {.compacts = changes.leaves != NULL};
    const struct document *old = shelf_inventory(c->shelf);
    struct parts *parts = NULL;
    struct buf text;
    if (old == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s/config has no inventory: copy the newest one there", c->folder);

    TRY(next_inventory(old, &changes, now_ms(), INVENTORY_SPAN_MS, &text, &parts, err));
    shelf_preload_parts(c->shelf, parts);
    parts_unref(parts);

    int rc = ceremony_issue(c, &text, err);
    buf_done(&text);
    TRY(rc);
    return ceremony_status(c, &after, STATUS_SPAN_MS, err);
}
