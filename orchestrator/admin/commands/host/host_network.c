/* host_network: saves fetched documents in a directory, which is then imported like one from --documents. */
#include "orchestrator/admin/commands/host/host_network.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/roster_attestation.h"
#include "orchestrator/admin/commands/host/older_roots.h"
#include "orchestrator/admin/host/host_config.h"
#include "orchestrator/admin/host/host_keys.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_request.h"
#include "orchestrator/client/remote/own_address.h"
#include "orchestrator/client/remote/remote_config.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

#define KEY_TEXT_MAX 512u

bool host_network_is_used(const struct host *h)
{
    return h->is_connected && h->command->documents == NULL;
}

int host_network_require(const struct host *h, struct err *err)
{
    if (h->is_connected)
        return 0;
    return err_set(err, ERR_USAGE,
                   "%s has not joined with an invitation, so it cannot ask for a new entry in the roster. Connect this "
                   "host, and run the command again (manual: guides/air-gapped.md, Switch to connected commands)",
                   h->name);
}

/* ---- fetching */

static int open_link(struct host *h, struct err *err)
{
    if (h->link.remote != NULL)
        return 0;

    struct invitation invitation;
    if (h->command->invitation != NULL)
        TRY(invitation_parse(h->command->invitation, &invitation, err));
    else
        TRY(invitation_from_shelf(h->loaded.shelf, &invitation, err));

    if (h->network[0] != '\0' && !str_equal(h->network, invitation.network))
        return err_set(err, ERR_USAGE, "the invitation is for network %s, but this node belongs to %s",
                       invitation.network, h->network);

    const struct roster_node *own = h->loaded.shelf != NULL ? roster_entry_current(h->loaded.shelf, h->name) : NULL;
    own_address_set_host(h->name, own != NULL ? own->addresses[0] : "", path_in(h->etc.text, "node.yaml"));
    return join_link_open(&invitation, &h->link, err);
}

struct saving {
    struct host *host;
    struct err *err;
    int rc;
};

/* The oldest root comes first. */
static void save_one(void *arg, struct document *d)
{
    struct saving *s = arg;
    if (s->rc != 0)
        return;

    if (d->type == DOCUMENT_ROOT && bytes_is_zero(BYTES_OF(s->host->root_hash)))
        memcpy(s->host->root_hash, d->hash, HASH_LEN);

    char name[2 * HASH_LEN + 8];
    hex_encode(BYTES_OF(d->hash), name);
    memcpy(name + strlen(name), ".note", sizeof(".note"));
    s->rc = file_write(path_in(s->host->given.text, name).text, d->note, 0644, s->err);
}

static int save_shelf(struct host *h, const struct shelf *shelf, struct err *err)
{
    if (h->given.text[0] == '\0') {
        h->given = path_in(h->etc.text, HOST_FETCHED);
        file_remove_tree(h->given.text); /* of an interrupted command */
    }

    TRY(file_make_folder(h->given.text, 0700, err));
    struct saving s = {h, err, 0};
    if (shelf != NULL)
        shelf_each(shelf, save_one, &s);
    return s.rc;
}

int host_network_fetch(struct host *h, struct err *err)
{
    if (h->command->invitation == NULL)
        TRY(host_read_documents(h, err));
    TRY(open_link(h, err));
    TRY(join_link_refresh(&h->link, err));

    struct shelf *older = older_roots_fetch(&h->link);
    int rc = save_shelf(h, older, err);
    shelf_free(older);
    TRY(rc);
    TRY(save_shelf(h, h->link.remote->shelf, err));

    TRY(host_read_documents(h, err));

    /* Nodes of another network may have the same names, so their root must follow from the pinned one. */
    const struct document *theirs = shelf_root(h->link.remote->shelf);
    if (shelf_find_hash(h->loaded.shelf, DOCUMENT_ROOT, theirs->hash) != NULL)
        return 0;
    return err_set(err, ERR_USAGE,
                   "the root of these nodes does not follow from the root that %s pins: it is another network",
                   h->name);
}

int host_network_read(struct host *h, struct err *err)
{
    if (host_network_is_used(h))
        return host_network_fetch(h, err);
    return host_read_documents(h, err);
}

/* ---- the end of a founding root */

/* operator.yaml names a link, because the signer may be rewriting that file at the same time. */
static int delete_founding_key(const struct host *h, struct err *err)
{
    if (!host_has(h, HOST_FOUNDING_KEY))
        return 0;

    const struct path key = path_in(h->etc.text, HOST_FOUNDING_KEY), link = path_in(h->etc.text, HOST_OPERATOR_KEY);
    const struct path next = path_in(h->etc.text, HOST_OPERATOR_KEY ".new");
    (void)unlink(next.text);
    if (symlink(HOST_STATUS_KEY, next.text) != 0 || rename(next.text, link.text) != 0)
        return file_fault(link.text, errno, "replaced", err);

    if (unlink(key.text) != 0)
        return file_fault(key.text, errno, "deleted", err);
    node_command_progress(h->command, "the first change is in force, and the founding key was deleted");
    return file_sync_folder(key.text, err);
}

/* node.yaml is written last, so that an interrupted run is repeated. */
static int pin_next_root(struct host *h, const struct document *next, struct err *err)
{
    const struct path founding = h->root;
    TRY(delete_founding_key(h, err));
    TRY(host_config_write_operator(h, err));
    TRY(remote_config_pin(path_in(h->etc.text, "operator.yaml").text, next, err));

    (void)unlink(path_in(h->documents.text, "inventory.note").text);
    (void)unlink(path_in(h->documents.text, "status.note").text);

    const char *path = loader_path_of(&h->loaded, next, h->documents.text);
    if (path == NULL)
        return err_set(err, ERR_IO, "%s lacks the root that was just written there", h->documents.text);
    WORDS_COPY(h->root.text, path);
    memcpy(h->root_hash, next->hash, HASH_LEN);

    if (host_has(h, "node.yaml"))
        TRY(host_config_write_pin(h, err));
    (void)unlink(founding.text);
    return host_read_documents(h, err);
}

int host_network_take(struct host *h, struct err *err)
{
    TRY(host_import_documents(h, err));
    h->given.text[0] = '\0';
    TRY(host_read_documents(h, err));

    const struct document *next = join_link_first_regular_root(h->loaded.shelf);
    if (h->loaded.pinned_root->root.is_founding && next != NULL)
        return pin_next_root(h, next, err);
    return 0;
}

/* A node must be able to start while all others are down. */
int host_network_import(struct host *h, struct err *err)
{
    if (!host_network_is_used(h))
        return host_import_documents(h, err);

    TRY(host_read_documents(h, err));
    struct err ignored = {0};
    if (open_link(h, &ignored) == 0) {
        (void)!join_link_refresh(&h->link, &ignored);
        join_link_posted(&h->link);
        TRY(save_shelf(h, h->link.remote->shelf, err));
    }
    return host_network_take(h, err);
}

bool host_network_poll(struct host *h)
{
    struct err ignored = {0};
    join_link_pause(&h->link);
    if (open_link(h, &ignored) != 0)
        return false;
    (void)!join_link_refresh(&h->link, &ignored);
    return join_link_is_post_due(&h->link);
}

/* ---- the entry */

int host_network_check_majority_without(const struct host *h, struct err *err)
{
    const struct remote *r = h->link.remote;
    size_t count = 0;
    if (r != NULL)
        for (size_t i = 0; i < r->count; i++)
            count += r->nodes[i]->err.code == 0 && !str_equal(r->nodes[i]->name, h->name);
    if (r != NULL && count >= r->majority)
        return 0;

    return err_set(err, ERR_UNAVAILABLE,
                   "nothing was changed, because a majority of the nodes must answer while %s is stopped: see "
                   "`enfilade network status`",
                   h->name);
}

static int post_attestation(const struct host *h, struct err *err)
{
    if (!roster_attestation_is_new(roster_entry_current(h->loaded.shelf, h->name), &h->me.node))
        return 0;

    CLEANUP(buf_done) struct buf text = {0};
    if (roster_attestation_load(h->documents.text, &h->me.node, &text, NULL) != 0)
        return 0;
    return join_items_put_request(h->link.remote, buf_view(&text), err);
}

int host_network_post_entry(struct host *h, struct err *err)
{
    TRY(open_link(h, err));
    TRY(post_attestation(h, err));

    CLEANUP(buf_done) struct buf body = {0};
    TRY(join_request_of_node(&h->me.node, h->network, &body, err));
    return join_items_put_request(h->link.remote, buf_view(&body), err);
}

int host_network_print_lines(const struct host *h, struct node_command_result result, const char *next, struct err *err)
{
    struct note_key key;
    bool has_key = host_has(h, HOST_STATUS_KEY);
    if (has_key)
        TRY(host_keys_status_key(h, &key, err));

    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    TRY(join_request_node_fingerprint(&h->me.node, h->network, fingerprint, err));

    CLEANUP(buf_done) struct buf key_text = {.max = KEY_TEXT_MAX};
    if (has_key) {
        note_key_text(&key, &key_text);
        result.status_key = buf_cstr(&key_text);
    }

    result.fingerprint = fingerprint;
    result.has_lines = true;
    return node_command_finish(h->command, result, err, "%s", next);
}
