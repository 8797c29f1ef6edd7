/* ceremony: manages the keys, signatures and directories of a test network. */
#include "orchestrator/admin/commands/files/ceremony.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/status_order.h"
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

    TRY(ed25519_key_new(&key, err));
    int rc = ed25519_key_save(key, path, err);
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
    CLEANUP(buf_done) struct buf missing = {0};
    TRY(ceremony_open_keys(c, err));
    TRY(issuing_sign(&c->documents, &c->ring, text, &missing, err));
    if (missing.len > 0)
        return err_set(err, ERR_NOT_FOUND, "%s/keys lacks the key of %.*s", c->folder, PRINTF_BYTES(missing));

    const struct document *held;
    return issuing_publish(&c->documents, NULL, buf_view(text), &held, err);
}

/* The signer of `enfilade dev` publishes only to the nodes. */
static const char *find_dev_node_ahead(const struct loader *l, uint64_t version)
{
    const struct document *roster = shelf_roster(l->shelf);
    if (roster == NULL || !path_exists(l->network, "../" CEREMONY_DEV_SIGNER))
        return NULL;

    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++) {
        const struct path directory = path_in(path_in(l->network, "nodes").text, n->name);
        if (control_status_version(path_in(directory.text, "state/control").text) > version)
            return n->name;
    }
    return NULL;
}

static const char *find_own_node_ahead(const struct client_config *config, uint64_t version)
{
    for (const struct client_node *n = config->nodes; n < config->nodes + config->node_count; n++)
        if (n->control != NULL && control_status_version(n->control) > version)
            return n->node;
    return NULL;
}

int ceremony_check_nodes_are_not_ahead(const struct loader *l, const char *command, struct err *err)
{
    /* After the status key is replaced, the numbering starts again, so a thief's higher version is no obstacle. */
    const struct document *last = shelf_last_status(l->shelf);
    if (last == NULL || status_order_lost_at(l->shelf, last) != 0)
        return 0;

    const bool is_test = l->network != NULL;
    const char *node = is_test ? find_dev_node_ahead(l, last->version) : find_own_node_ahead(l->config, last->version);
    if (node == NULL)
        return 0;

    if (is_test)
        return err_set(err, ERR_USAGE,
                       "%s has a newer status than %s, so the nodes would ignore one that is signed there. Use "
                       "`enfilade %s --config %s/../" CEREMONY_DEV_SIGNER "` in place of --network",
                       node, l->network, command, l->network);
    return err_set(err, ERR_USAGE,
                   "%s has a newer status than this host's directory, so the nodes would ignore one that is signed "
                   "here. Use a connected configuration, or run this on the host that signed the newest",
                   node);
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
    return ceremony_check_nodes_are_not_ahead(&c->documents, "document status", err);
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
    CLEANUP(buf_done) struct buf text = {0};
    if (old == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s/config has no inventory: copy the newest one there", c->folder);

    TRY(next_inventory(old, &changes, now_ms(), INVENTORY_SPAN_MS, &text, &parts, err));
    shelf_preload_parts(c->shelf, parts);
    parts_unref(parts);

    TRY(ceremony_issue(c, &text, err));
    return ceremony_status(c, &after, STATUS_SPAN_MS, err);
}
