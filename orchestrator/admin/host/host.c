/* host: locates a node's files, in the layout of deploy/systemd or in one directory, and imports documents. */
#include "orchestrator/admin/host/host.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/admin/guard/guard_root.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/document_files.h"
#include <errno.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_TRIES 100u
#define LOCK_PAUSE_US 100000u

static int find_installed(struct host *h, struct err *err)
{
    if (getuid() != 0)
        return err_set(err, ERR_USAGE, "run this as root, or name a plain directory with --dir");
    h->vault = (struct path){"/var/lib/enfilade-tokend"};
    h->state = (struct path){"/var/lib/enfilade-node"};
    h->run = (struct path){"/run/enfilade"};
    TRY(user_find("enfilade-node", &h->node_user, err));
    return user_find("enfilade-tokend", &h->token_user, err);
}

/* Another user's mark is ignored, because that user would control the pid files. */
static void find_dev_network(struct host *h)
{
    struct stat mark;
    struct path network;
    if (lstat(path_in(h->etc.text, "../../../" HOST_DEV_MARK).text, &mark) != 0 || mark.st_uid != geteuid())
        return;
    if (realpath(path_in(h->etc.text, "../..").text, network.text) == NULL)
        return;

    h->dev_network = network;
    h->node_user.directory = h->dev_network.text;
    h->token_user.directory = h->dev_network.text;
}

static bool has_connected_config(const struct host *h)
{
    CLEANUP_POINTER(config_free) struct client_config *c = NULL;
    return config_load(path_in(h->etc.text, "operator.yaml").text, &c, &(struct err){0}) == 0 && c->is_connected;
}

/* On a connected host, `node wait` runs in the background and takes the lock whenever the documents change. */
static int take_lock(struct host *h, bool waits, struct err *err)
{
    const unsigned tries = !waits && has_connected_config(h) ? LOCK_TRIES : 0;
    for (unsigned i = 0; i < tries; i++) {
        if (path_lock(h->etc.text, LOCK_EX | LOCK_NB, &h->lock, &(struct err){0}) == 0)
            return 0;
        (void)usleep(LOCK_PAUSE_US);
    }
    return path_lock(h->etc.text, waits ? LOCK_EX : LOCK_EX | LOCK_NB, &h->lock, err);
}

int host_locate(const struct node_command *o, const char *directory, bool is_new, struct host *ret, struct err *err)
{
    const char *etc = directory != NULL ? directory : "/etc/enfilade";
    *ret = (struct host){.command = o, .is_installed = directory == NULL, .lock = -1, .store_lock = -1};
    if (ret->is_installed)
        TRY(find_installed(ret, err));

    if (is_new)
        TRY(user_make_directory(USER_SELF, etc, ret->is_installed ? 0755 : 0700, err));
    if (realpath(etc, ret->etc.text) == NULL)
        return file_fault(etc, errno, "opened", err);

    if (!ret->is_installed) {
        ret->vault = ret->etc;
        ret->run = ret->etc;
        ret->state = path_in(ret->etc.text, "state");
        find_dev_network(ret);
    }

    ret->documents = path_in(ret->etc.text, "documents");
    ret->root = path_in(ret->documents.text, "root.note");
    ret->identity = path_in(ret->etc.text, "identity.pem");
    ret->identity_key = path_in(ret->is_installed ? ret->state.text : ret->etc.text, "identity.key");
    if (o->documents != NULL)
        WORDS_COPY(ret->given.text, o->documents);
    return 0;
}

int host_open(const struct node_command *o, struct host *ret, struct err *err)
{
    TRY(host_locate(o, o->dir, o->access == HOST_CREATE, ret, err));
    TRY(take_lock(ret, o->access == HOST_WAIT, err));
    ret->is_connected = has_connected_config(ret);
    return 0;
}

void host_close(struct host *h)
{
    loader_close(&h->loaded);
    join_link_close(&h->link);
    if (h->lock >= 0 && h->is_connected)
        file_remove_tree(path_in(h->etc.text, HOST_FETCHED).text);
    if (h->store_lock >= 0)
        (void)close(h->store_lock);
    if (h->lock >= 0)
        (void)close(h->lock);
}

bool host_has(const struct host *h, const char *file)
{
    return path_exists(h->etc.text, file);
}

int host_read_documents(struct host *h, struct err *err)
{
    const char *given = h->given.text[0] != '\0' ? h->given.text : NULL;
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .directory = given != NULL ? given : h->documents.text,
                                         .extra_directory =
                                             given != NULL && host_has(h, h->documents.text) ? h->documents.text : NULL,
                                         .root = host_has(h, h->root.text) ? h->root.text : NULL,
                                         .root_hash = h->root_hash,
                                         .requires_pinned_root = true};

    loader_close(&h->loaded);
    TRY(loader_open(&source, &h->loaded, err));
    WORDS_COPY(h->network, h->loaded.pinned_root->network);
    return 0;
}

/* A new root must come with successors for the documents that it invalidates. The status is imported in any case,
 * because it may revoke something. */
static int check_root(const struct host *h, struct err *err)
{
    const struct shelf *s = h->loaded.shelf;
    const struct document *root = shelf_root(s);
    const struct document *status = shelf_status(s);
    struct err why = {0};
    if (h->command->allow_outage || loader_path_of(&h->loaded, root, h->documents.text) != NULL)
        return 0;
    if (guard_root_check(s, shelf_last_status(s), true, &why) == 0)
        return 0;

    if (status != NULL)
        TRY(document_files_add(&h->loaded, status, h->documents.text, err));
    return err_set(err, why.code, "the new root was not imported: %s; --" GUARD_OPTION " imports it anyway", why.text);
}

/* A roster that the status names was checked when that status was signed. A newer one would become active here
 * unchecked. If it is refused, the other documents are still imported. */
static int check_roster(const struct host *h, struct err *err)
{
    const struct shelf *s = h->loaded.shelf;
    const struct document *roster = shelf_roster(s);
    const struct document *status = shelf_last_status(s);
    const struct status_entry *named =
        status != NULL ? active_versions_entry(&status->status, DOCUMENT_ROSTER, "") : NULL;
    bool is_newer = roster != NULL && named != NULL && roster->version > named->version;
    if (!is_newer || loader_path_of(&h->loaded, roster, h->documents.text) != NULL)
        return 0;

    CLEANUP_POINTER(document_unref) struct document *before = active_versions_find(&h->loaded, named);
    const struct guard_question change = {.documents = &h->loaded,
                                          .before = {.roster = before, .status = status},
                                          .after = &(struct guard_state){.roster = roster, .status = status},
                                          .phase_count = 1,
                                          .is_quiet = h->command->json};
    CLEANUP(guard_report_done) struct guard_report r;

    int rc = guard_check(&change, &r, err);
    if (rc == 0)
        rc = guard_report_refuse(&r, h->command->allow_outage, h->command->json, err);
    if (rc == ERR_USAGE && document_files_add_all(&h->loaded, roster, h->documents.text, err) == 0)
        (void)err_set(err, rc,
                      "the new roster was not imported, because %s. The other documents were; --" GUARD_OPTION
                      " imports it anyway",
                      r.first);

    return rc;
}

static int import_locked(struct host *h, struct err *err)
{
    bool is_copied = h->command->documents != NULL || !h->is_connected; /* otherwise it is in force already */
    TRY(host_read_documents(h, err));
    if (is_copied) {
        TRY(check_root(h, err));
        TRY(check_roster(h, err));
    }

    TRY(document_files_add_all(&h->loaded, NULL, h->documents.text, err));
    if (!host_has(h, h->root.text)) /* a backup may have the pinned root under another name */
        TRY(file_write(h->root.text, h->loaded.pinned_root->note, 0644, err));
    return 0;
}

int host_import_documents(struct host *h, struct err *err)
{
    CLEANUP(descriptor_close) int lock = -1; /* `enfilade renew` may write there too */
    TRY(user_make_directory(USER_SELF, h->documents.text, 0755, err));
    TRY(path_lock(h->documents.text, LOCK_EX, &lock, err));
    return import_locked(h, err);
}

int host_new_entry(struct host *h, struct err *err)
{
    struct roster_node *n = &h->me.node;
    roster_entry_init(&h->me, NULL);
    WORDS_COPY(n->name, h->name);
    WORDS_COPY(n->vendor, h->is_hsm ? "softhsm" : "software");
    n->roles = h->is_hsm ? NODE_HSM | NODE_MIRROR : NODE_CONFIG;
    return roster_entry_apply_options(&h->me, h->command, err);
}

int host_read_entry(struct host *h, struct err *err)
{
    if (host_has(h, HOST_PENDING))
        return roster_entry_read(path_in(h->etc.text, HOST_PENDING).text, h->network, &h->me, err);

    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    if (listed == NULL)
        return err_set(err, ERR_NOT_FOUND,
                       "the roster has no node %s. A node that was removed must join under a new name", h->name);
    roster_entry_init(&h->me, listed);
    return 0;
}

int host_save_entry(struct host *h, struct err *err)
{
    const struct roster_node *listed = roster_entry_current(h->loaded.shelf, h->name);
    TRY(roster_entry_check_name(h->loaded.shelf, &h->me.node, err));

    if (roster_entry_is_listed(listed, &h->me.node) && !host_has(h, HOST_PENDING))
        return 0;
    return roster_entry_write(&h->me, h->network, path_in(h->etc.text, HOST_PENDING).text, err);
}

static void keep_attestation_of(const struct roster_node *earlier, struct roster_node *n)
{
    if (earlier == NULL || roster_attestation_exists(n))
        return;
    n->attestation = earlier->attestation;
    if (roster_attestation_is_new(earlier, n))
        memset(&n->attestation, 0, sizeof(n->attestation));
}

void host_keep_attestation(struct host *h)
{
    struct roster_entry pending;
    if (host_has(h, HOST_PENDING) &&
        roster_entry_read(path_in(h->etc.text, HOST_PENDING).text, h->network, &pending, &(struct err){0}) == 0) {
        keep_attestation_of(&pending.node, &h->me.node);
        roster_entry_keep_mlkem(&h->me, &pending.node);
    }

    roster_entry_keep_mlkem(&h->me, roster_entry_current(h->loaded.shelf, h->name));
    keep_attestation_of(roster_entry_current(h->loaded.shelf, h->name), &h->me.node);
}
