/* enrollee_config: tries the workload's certificate at a node, and writes the client.yaml that uses it. */
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/dial/want_hints.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/net/identity.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/cli/enroll/enrollee.h"
#include "orchestrator/client/config_edit.h"
#include "orchestrator/client/terminal.h"
#include "orchestrator/documents/depot.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define INSTALLED_STATE "/var/lib/enfilade-agent" /* the only directory to which the agent's unit may write */
#define FETCH_MS 5000u
#define SERVERS_MIN 5u

/* Each root has its own file, so an existing client.yaml stays valid until it is replaced. */
static int save_root(const struct enrollee *e, const struct document *root, struct path *ret, struct err *err)
{
    char name[64], mark[9];
    hex_encode(BYTES(root->hash, 4), mark);
    (void)snprintf(name, sizeof(name), "root-%" PRIu64 "-%s.note", root->version, mark);
    *ret = path_in(e->documents.text, name);
    TRY(file_make_folder(e->documents.text, 0755, err));

    CLEANUP(buf_done) struct buf saved;
    const bool is_saved =
        file_read(ret->text, NOTE_MAX, &saved, NULL) == 0 && bytes_equal(buf_view(&saved), root->note);
    if (is_saved)
        return 0;
    return file_write(ret->text, root->note, 0644, err);
}

/* ---- is it enrolled? */

static bool is_named_by(const struct document *status, const struct document *d)
{
    for (size_t i = 0; i < status->status.document_count; i++)
        if (status_entry_names(&status->status.documents[i], d))
            return true;
    return false;
}

static int check_listed(struct enrollee *e, const struct shelf *s, struct err *err)
{
    const struct document *inventory = shelf_inventory(s);
    const struct document *status = shelf_status(s);
    struct device listed;
    if (revoked_check_device(status, bytes_str(e->row.id), err) == ERR_REVOKED) /* such a device gets no inventory */
        return ERR_REVOKED;

    if (inventory != NULL) /* nor does one that it does not list */
        TRY(shelf_fresh(s, now_ms(), err));
    if (inventory == NULL || !is_named_by(status, inventory) ||
        devices_by_key(inventory, e->row.key_hash, &listed, err) != 0 || !str_equal(listed.id, e->row.id))
        return err_set(err, ERR_DEVICE, "the network does not list it yet");

    e->listed = listed;
    e->is_listed = true;
    if (e->asks_for_tpm && !enrollee_lists_tpm(e))
        return err_set(err, ERR_DEVICE, "the network does not list this TPM yet");
    return 0;
}

/* client.yaml is written from what `r` holds, which was fetched earlier. The change that enrols the workload may have
 * brought a new root or roster since then. */
static int check_up_to_date(const struct remote *r, const struct shelf *s, struct err *err)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER};
    for (size_t i = 0; i < COUNT_OF(types); i++)
        if (shelf_find(s, types[i], BYTES_NONE)->version > shelf_find(r->shelf, types[i], BYTES_NONE)->version)
            return err_set(err, ERR_DEVICE, "the network's documents have just changed");
    return 0;
}

struct question {
    struct fetch_want wants[6 + ENROLLEE_KEPT_MAX];
    size_t count;
};

static void add_held(struct question *q, const struct document *d)
{
    q->wants[q->count] = (struct fetch_want){.hint = WANT_HELD, .by_hash = true};
    want_hints_digest(d, q->wants[q->count++].hash);
}

/* Gives the depot what an earlier check has fetched, so that a waiting command downloads each document once. */
static void reuse_documents(const struct enrollee *e, struct depot *d, struct question *q)
{
    add_held(q, shelf_root(depot_shelf(d)));
    add_held(q, shelf_roster(depot_shelf(d)));
    for (size_t i = 0; i < ENROLLEE_KEPT_MAX; i++) {
        if (e->kept[i] == NULL)
            continue;
        shelf_preload_parts(depot_shelf(d), e->kept[i]->parts);
        if (depot_offer(d, e->kept[i]->note, "an earlier answer", NULL) == 0)
            add_held(q, e->kept[i]);
    }
}

static void keep_documents(struct enrollee *e, const struct shelf *s)
{
    struct document *now[ENROLLEE_KEPT_MAX] = {shelf_baseline(s, DOCUMENT_INVENTORY), shelf_inventory(s),
                                               shelf_baseline(s, DOCUMENT_STATUS), shelf_status(s)};
    for (size_t i = 0; i < ENROLLEE_KEPT_MAX; i++) {
        document_unref(e->kept[i]);
        e->kept[i] = now[i] != NULL ? document_ref(now[i]) : NULL;
    }
    e->keeps_documents = !e->was_refused;
}

/* The first node that answers decides. */
static int ask_nodes(struct enrollee *e, const struct remote *r, struct depot *d, uv_loop_t *loop, struct err *err)
{
    struct question q = {
        {{.type = DOCUMENT_ROOT}, {.type = DOCUMENT_ROSTER}, {.type = DOCUMENT_INVENTORY}, {.type = DOCUMENT_STATUS}},
        4};
    int rc = err_set(err, ERR_UNAVAILABLE, "no node answers");
    (void)depot_need_inventory(d);
    TRY(depot_offer(d, shelf_roster(r->shelf)->note, "the roster", err));
    if (e->keeps_documents)
        reuse_documents(e, d, &q);

    for (size_t i = 0; rc != 0 && rc != ERR_REVOKED && i < r->count; i++) {
        struct client_server at = {.address = ""};
        if (r->nodes[i]->err.code != 0)
            continue;

        WORDS_COPY(at.node, r->nodes[i]->name);
        rc = depot_fetch_now(d, q.wants, q.count, &at, loop_now_ms(loop) + FETCH_MS, LOOP_FOR_EVER, err);
        if (rc == ERR_DEVICE)
            (void)err_set(err, rc, "the network does not list it yet");
        if (rc == 0)
            rc = check_listed(e, depot_shelf(d), err);
        if (rc == 0)
            rc = check_up_to_date(r, depot_shelf(d), err);
        if (rc == ERR_DEVICE)
            break;
    }
    return rc;
}

int enrollee_check_enrolled(struct enrollee *e, const struct remote *r, struct err *err)
{
    const struct document *root = shelf_root(r->shelf);
    struct path root_file;
    struct client_config c = {.root = root_file.text,
                              .device_certificate =
                                  e->self_signed.text[0] != '\0' ? e->self_signed.text : e->certificate.text,
                              .device_key = e->key.text,
                              .proxy = r->proxy};
    struct depot *d = NULL;
    uv_loop_t *loop = NULL;
    WORDS_COPY(c.network, r->network);
    memcpy(c.root_hash, root->hash, HASH_LEN);

    TRY(save_root(e, root, &root_file, err));
    if (loop_new(&loop) != 0)
        return err_nomem(err);

    int rc = depot_open_workload(&c, loop, NULL, &d, err);
    if (rc == 0)
        rc = ask_nodes(e, r, d, loop, err);
    if (rc == ERR_REVOKED && e->keeps_documents) {
        e->was_refused = true;
        rc = err_set(err, ERR_DEVICE, "the network does not list it yet"); /* the next check reads the status */
    }
    if (rc == ERR_DEVICE)
        keep_documents(e, depot_shelf(d));
    depot_close(d);
    loop_free(loop, FETCH_MS);
    return rc;
}

/* ---- owners that change */

/* Returns whether the workload stops trusting an owner for this prefix. */
static bool report_owner(const struct client_config *c, const struct root *root, const char *prefix)
{
    const struct root_owner *was = secret_name_owner(c->owners, c->owner_count, prefix);
    const struct root_owner *is = secret_name_owner(root->owners, root->owner_count, prefix);
    if (was != NULL && is != NULL && memcmp(was->key.public, is->key.public, ED25519_PUBLIC_LEN) == 0)
        return false;

    CLEANUP(buf_done) struct buf text = {.max = CONFIG_EDIT_MAX};
    const struct root_owner *both[] = {was, is};
    for (size_t i = 0; i < COUNT_OF(both); i++) {
        buf_str(&text, i == 0 ? "from " : " to ");
        if (both[i] != NULL)
            note_key_text(&both[i]->key, &text);
        else
            buf_str(&text, "nobody");
    }

    (void)fprintf(stderr, "enfilade: the owner of the names %s* changes %.*s\n", prefix, PRINTF_BYTES(buf_view(&text)));
    return was != NULL;
}

/* Only the pinned owners keep the root role from supplying values, so none of them changes in silence. */
static int confirm_owners(const struct client_config *c, const struct root *root, struct err *err)
{
    bool replaces_owner = false;
    for (size_t i = 0; i < root->owner_count; i++)
        replaces_owner |= report_owner(c, root, root->owners[i].prefix);
    for (size_t i = 0; i < c->owner_count; i++) {
        const struct root_owner *is = secret_name_owner(root->owners, root->owner_count, c->owners[i].prefix);
        if (is == NULL || !str_equal(is->prefix, c->owners[i].prefix))
            replaces_owner |= report_owner(c, root, c->owners[i].prefix);
    }
    if (!replaces_owner)
        return 0;

    (void)fprintf(stderr, "enfilade: for those names, this workload will open only what the new owner has put\n");
    if (terminal_is_there() && !terminal_confirm("Have you compared the new key with its holder, and trust it? [y/N] "))
        return err_set(err, ERR_USAGE, "client.yaml was not changed, so this workload keeps its owners");
    return 0;
}

/* ---- client.yaml */

static void set_owners(const struct root *root, struct buf *text)
{
    config_edit_drop(text, "owners");
    if (root->owner_count > 0)
        buf_str(text, "owners:\n");
    for (size_t i = 0; i < root->owner_count; i++) {
        buf_str(text, "  - {");
        if (root->owners[i].prefix[0] != '\0')
            buf_printf(text, "prefix: \"%s\", ", root->owners[i].prefix);
        buf_str(text, "owner: \"");
        note_key_text(&root->owners[i].key, text);
        buf_str(text, "\"}\n");
    }
}

/* Every node has all documents, so a few HSM nodes follow the configuration servers in case those are lost. */
static void set_servers(const struct roster *roster, struct buf *text)
{
    size_t count = 0;
    config_edit_drop(text, "config_servers");
    buf_str(text, "config_servers:\n");
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < roster->count && count < (pass == 0 ? CONFIG_SERVERS_MAX : SERVERS_MIN); i++) {
            const struct roster_node *n = &roster->nodes[i];
            if (((n->roles & NODE_CONFIG) != 0) != (pass == 0))
                continue;
            buf_printf(text, "  - {node: %s, address: \"%s\"}\n", n->name, n->addresses[0]);
            count++;
        }
    }
}

static void set_pins(const struct shelf *s, const char *root_path, struct buf *text)
{
    const struct document *root = shelf_root(s);

    config_edit_set(text, "root", "\"%s\"", root_path);
    config_edit_set(text, "root_hash", "%s", hex_text(BYTES_OF(root->hash)).text);
    set_owners(&root->root, text);
    set_servers(&shelf_roster(s)->roster, text);
}

static void set_device(const struct enrollee *e, struct buf *text)
{
    const struct client_config *c = e->config;
    if (c == NULL || c->documents == NULL)
        config_edit_set(text, "documents", "%s", path_from(e->directory.text, &e->documents));
    if (c == NULL)
        config_edit_set(text, "state", "%s", e->options->dir != NULL ? "client-state" : INSTALLED_STATE);
    if (c == NULL || c->device_key == NULL)
        config_edit_set(text, "device", "{certificate: device.pem, key: device.key}");
}

static void set_host(const struct enrollee *e, struct buf *text)
{
    config_edit_set(text, "host", "\"%s\"", e->options->for_image);
    if (e->config == NULL)
        config_edit_set(text, "state", INSTALLED_STATE);
}

static void set_attester(const struct enrollee *e, struct buf *text)
{
    const struct tpm_proof_options *tpm = &e->options->tpm;
    if (e->config != NULL && e->config->attester_count > 0)
        return;
    if (e->options->is_guest)
        config_edit_set(text, "attester", "{kind: auto}");
    else if (tpm->tcti != NULL && (e->options->for_image != NULL || enrollee_lists_tpm(e)))
        config_edit_set(text, "attester", "{kind: tpm2, device: \"%s\"%s%s}", tpm->tcti,
                        tpm->ak != NULL ? ", key: " : "", tpm->ak != NULL ? tpm->ak : "");
}

/* The roots lead from the one that an image pins to the one that verifies the roster. */
static int save_documents(const struct enrollee *e, const struct shelf *s, struct err *err)
{
    const bool has_image = e->config != NULL && e->config->host != NULL;
    struct path file;
    if (has_image)
        for (size_t i = 0; i < shelf_roots_count(s); i++)
            TRY(save_root(e, shelf_roots_at(s, i), &file, err));
    TRY(file_write(path_in(e->documents.text, TPM_PROOF_ENROLLED_FILE).text, BYTES_OF(e->listed.ak_hash), 0644, err));
    file = path_in(e->documents.text, "roster.note");
    return file_write(file.text, shelf_roster(s)->note, 0644, err);
}

static int keep_self_signed(const struct enrollee *e, struct err *err)
{
    if (e->self_signed.text[0] == '\0')
        return 0;

    CLEANUP(buf_done) struct buf pem;
    TRY(file_read(e->self_signed.text, IDENTITY_FILE_MAX, &pem, err));
    return file_write(e->certificate.text, buf_view(&pem), 0644, err);
}

int enrollee_write_config(const struct enrollee *e, const struct remote *r, struct err *err)
{
    const bool is_for_image = e->options->for_image != NULL;
    const struct document *root = shelf_root(r->shelf);
    struct path root_file;
    struct buf text;

    TRY(keep_self_signed(e, err));
    TRY(save_root(e, root, &root_file, err));
    if (!is_for_image && !e->options->is_guest)
        TRY(save_documents(e, r->shelf, err));
    if (!is_for_image && e->config != NULL && e->config->host != NULL)
        return 0;

    if (e->config != NULL) {
        TRY(confirm_owners(e->config, &root->root, err));
        TRY(config_edit_read(e->config_path.text, &text, err));
    } else {
        buf_init(&text, CONFIG_EDIT_MAX);
        buf_printf(&text,
                   "# `enfilade enroll` wrote this file. Run it again to update root, owners and config_servers.\n"
                   "enfilade: client/v1\nnetwork: %s\n",
                   r->network);
    }

    if (is_for_image)
        set_host(e, &text);
    else if (!e->options->is_guest)
        set_device(e, &text);
    set_attester(e, &text);

    set_pins(r->shelf, path_from(e->directory.text, &root_file), &text);
    return config_edit_write(e->config_path.text, &text, err);
}

/* ---- the same as a ConfigMap */

static void put_block(const char *key, struct bytes text, struct buf *out)
{
    struct cursor c = {text};
    struct bytes line;
    buf_printf(out, "  %s: |\n", key);
    while (cursor_line(&c, &line) == 0)
        buf_printf(out, "    %.*s\n", PRINTF_BYTES(line));
}

int enrollee_write_configmap(const struct shelf *s, const char *network, struct buf *out, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = CONFIG_EDIT_MAX};
    buf_printf(&text, "enfilade: client/v1\nnetwork: %s\n", network);
    buf_str(&text, "attester: {kind: command, command: [enfilade-jwt, kubernetes]}\n");
    set_pins(s, "root.note", &text);
    if (!buf_ok(&text))
        return err_nomem(err);

    buf_str(out, "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: enfilade}\ndata:\n");
    put_block("client.yaml", buf_view(&text), out);

    /* In base64, no character of the signed text can change on its way or be taken for YAML. */
    buf_str(out, "binaryData:\n  root.note: ");
    buf_base64(out, shelf_root(s)->note);
    buf_str(out, "\n");
    return 0;
}
