/* key_dependents: asks the guard about the current roster without one seal key. */
#include "orchestrator/admin/commands/host/key_dependents.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/value_text.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/client/control.h"
#include "orchestrator/client/remote/remote_config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define LISTED_MAX 1024u
#define CONNECTION_DIRECTORY "key-check" /* in `etc`, while the command runs */

struct key_dependent {
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    name_text operation;
    char name[SECRET_NAME_MAX + 1]; /* "" if the secret has none */
    uint64_t generation;
    bool closes, is_removed;
    unsigned margin;
};

static int check_current(const struct host *h, const char *socket, struct err *err)
{
    const uint64_t version = shelf_roster(h->loaded.shelf)->version;
    struct message *m = control_get(socket, MESSAGE_VIEW_GET, MESSAGE_VIEW, NULL);
    if (m == NULL)
        return err_set(err, ERR_UNAVAILABLE, "%s must be running to list what depends on its old keys: start it",
                       h->name);

    bool has_roster = false, has_status = false;
    for (size_t i = 0; i < m->view.documents.count; i++) {
        const struct msg_document_version *v = &m->view.documents.at[i];
        has_roster |= bytes_is(v->type, "roster") && v->version == version;
        has_status |= bytes_is(v->type, "status");
    }
    bool is_catching_up = m->view.is_catching_up != 0;
    message_free(m);

    if (is_catching_up)
        return err_set(err, ERR_UNAVAILABLE, "%s is still catching up, and may lack envelopes: try again in a moment",
                       h->name);
    if (has_roster && has_status)
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "%s and its host do not both have roster version %" PRIu64
                   " and a status: run `enfilade node start` with the newest documents, and try again",
                   h->name, version);
}

/* ---- asking the guard */

/* Returns a free entry. In a full list, a version that closes takes the place of one that does not. */
static struct key_dependent *find_room(struct key_dependents *all, bool closes)
{
    if (all->count < LISTED_MAX)
        return &all->at[all->count++];

    all->omitted_count++;
    if (!closes)
        return NULL;

    for (size_t i = 0; i < all->count; i++)
        if (!all->at[i].closes)
            return &all->at[i];
    return NULL;
}

static void add_version(void *arg, const struct guard_version *v)
{
    struct key_dependents *all = arg;
    const struct envelope *e = &v->envelope->envelope;
    const bool closes = v->effect != IMPACT_NONE;
    all->closing_count += closes;
    if (!closes && v->is_removed)
        return;

    struct key_dependent *d = find_room(all, closes);
    if (d == NULL)
        return;

    *d = (struct key_dependent){.generation = v->envelope->version,
                                .closes = closes,
                                .is_removed = v->is_removed,
                                .margin = v->failures.after > 0 ? (unsigned)v->failures.after : 0};
    memcpy(d->id, e->id, sizeof(d->id));
    memcpy(d->owner, e->owner, sizeof(d->owner));
    memcpy(d->operation, e->operation, sizeof(d->operation));
    memcpy(d->name, e->secret_name, sizeof(d->name));
}

/* The roster before is left open, because other nodes may have retired their old keys too and can still undo that. */
static int ask_guard(const struct host *h, const struct loader *live, const uint8_t seal[EC_POINT_LEN],
                     struct key_dependents *ret, struct err *err)
{
    const struct document *status = shelf_last_status(live->shelf);
    const struct document *current = shelf_roster(live->shelf);
    if (status == NULL || current == NULL)
        return err_set(err, ERR_DOCUMENTS, "the nodes have no valid roster and status");

    /* Copy the roster, and give this node only its newest keys. */
    struct document roster = *current;
    roster.roster.nodes = alloc_zeroed(roster.roster.count + 1, sizeof(*roster.roster.nodes));

    for (size_t i = 0; i < roster.roster.count; i++) {
        struct roster_node *n = &roster.roster.nodes[i];
        *n = current->roster.nodes[i];
        if (str_equal(n->name, h->name))
            roster_keys_set(n, roster_keys_newest(&current->roster.nodes[i]), NULL);
    }

    const struct guard_question q = {.documents = live,
                                     .before.status = status,
                                     .after = &(struct guard_state){.roster = &roster, .status = status},
                                     .phase_count = 1,
                                     .is_quiet = true,
                                     .counts_failures = true,
                                     .seal = seal,
                                     .on_version = add_version,
                                     .arg = ret};

    CLEANUP(guard_report_done) struct guard_report report;
    int rc = guard_check(&q, &report, err);
    if (rc == 0 && report.unknown.code != 0)
        rc = err_set(err, report.unknown.code, "%s", report.unknown.text);

    free(roster.roster.nodes);
    return rc;
}

/* The host's own configuration need not be connected, so this writes one that is. */
static int connect_and_ask(const struct host *h, const char *socket, const uint8_t seal[EC_POINT_LEN],
                           struct key_dependents *ret, struct err *err)
{
    const struct path directory = path_in(h->etc.text, CONNECTION_DIRECTORY);
    const struct path config = path_in(directory.text, "client.yaml");
    char nodes[PATH_MAX + 256];
    (void)snprintf(nodes, sizeof(nodes), "nodes: [{node: %s, control: \"%s\"}]\n", h->name, socket);
    file_remove_tree(directory.text); /* of an interrupted command */

    struct loader live = {.shelf = NULL};
    int rc = remote_config_write(&(struct remote_config){.path = config.text, .shelf = h->loaded.shelf, .extra = nodes},
                                 err);
    if (rc == 0)
        rc = loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .config = config.text}, &live, err);
    if (rc == 0)
        rc = ask_guard(h, &live, seal, ret, err);

    loader_close(&live);
    file_remove_tree(directory.text);
    return rc;
}

/* ---- printing */

static void print_one(const struct key_dependent *d)
{
    printf("envelope %s (%s, version %" PRIu64 ", owner %.16s) ", hex_text(BYTES_OF(d->id)).text,
           d->name[0] != '\0' ? d->name : d->operation, d->generation, hex_text(BYTES_OF(d->owner)).text);

    if (d->is_removed)
        printf("is removed, and could no longer be restored\n");
    else if (d->closes)
        printf("would close\n");
    else
        printf("would lose this member, and tolerate %u more node failure%s\n", d->margin, d->margin == 1 ? "" : "s");
}

static void print_all(const struct key_dependents *all)
{
    for (size_t i = 0; i < all->count; i++)
        print_one(&all->at[i]);
    if (all->count == 0 && all->unknown.code == 0)
        printf("No readable version has a share under the old key.\n");
    if (all->omitted_count > 0)
        printf("%zu more are not listed.\n", all->omitted_count);
    printf("Envelopes that were never published cannot be known here. They lose this member too.\n\n");
}

int key_dependents_list(const struct host *h, const uint8_t seal[EC_POINT_LEN], struct key_dependents *ret,
                        struct err *err)
{
    const struct path socket = path_in(h->state.text, "control");
    TRY(check_current(h, socket.text, err));
    ret->at = alloc_zeroed(LISTED_MAX, sizeof(*ret->at));

    struct err why = {0};
    why.code = connect_and_ask(h, socket.text, seal, ret, &why);
    if (why.code != 0) {
        ret->unknown = why;
        (void)fprintf(stderr, "enfilade: warning: the secrets could not be checked: %s\n", why.text);
    }

    if (!h->command->json)
        print_all(ret);
    return 0;
}

static void write_list(const struct key_dependents *all, const char *key, bool of_removed, struct json *j)
{
    json_open(j, key, '[');
    for (size_t i = 0; i < all->count; i++) {
        const struct key_dependent *d = &all->at[i];
        if (d->is_removed != of_removed)
            continue;
        json_open(j, NULL, '{');
        json_hex(j, "id", BYTES_OF(d->id));
        json_hex(j, "owner", BYTES_OF(d->owner));
        json_text(j, "operation", d->operation);
        json_number(j, "generation", d->generation);
        json_flag(j, "closes", d->closes);
        json_number(j, "tolerates", d->margin);
        json_close(j, '}');
    }
    json_close(j, ']');
}

void key_dependents_json(const void *dependents, struct json *j)
{
    write_list(dependents, "envelopes", false, j);
    write_list(dependents, "removed", true, j);
}

void key_dependents_done(struct key_dependents *all)
{
    free(all->at);
}
