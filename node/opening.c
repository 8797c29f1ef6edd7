/* opening: from the token to open doors: keys, ledger, leaf, gossip, listeners, in this order; each step waits for the
 * last. */
#include "common/base/cleanup.h"
#include "common/base/log.h"
#include "common/base/notify.h"
#include "common/documents/roster_keys.h"
#include "common/net/address.h"
#include "node/approvals/approval_state.h"
#include "node/base/leaf.h"
#include "node/base/signing_keys.h"
#include "node/documents/papers.h"
#include "node/server_inside.h"
#include <stdio.h>
#include <string.h>

#define KEYS_DEADLINE_MS 5000u

/* ---- listening */

static void on_connection(uv_stream_t *listener, int status)
{
    struct server *s = listener->data;
    if (status != 0)
        return;
    session_accept(&s->host, listener, leaf_context(s->leaf));
}

/* ERR_UNAVAILABLE: no interface has this address yet. */
static int listen_on(struct server *s, size_t i, struct err *err)
{
    const char *address = s->node.config->listen[i];
    struct sockaddr_storage to;
    if (address_parse(address, &to) != 0)
        return err_set(err, ERR_CONFIG, "field listen: '%s' is not a numeric address with a port", address);
    uv_tcp_t *l = &s->listener[i];
    int rc = uv_tcp_bind(l, (struct sockaddr *)&to, 0);
    if (rc == UV_EADDRNOTAVAIL)
        return ERR_UNAVAILABLE;
    if (rc == 0)
        rc = uv_listen((uv_stream_t *)l, 512, on_connection);
    if (rc == UV_EADDRINUSE)
        return err_set(err, ERR_CONFIG, "field listen: %s is in use by another program; stop it or choose another port",
                       address);
    if (rc != 0)
        return err_set(err, ERR_CONFIG, "field listen: %s: %s", address, uv_strerror(rc));
    return 0;
}

static void begin_listeners(struct server *s)
{
    for (; s->listener_count < s->node.config->listen_count; s->listener_count++) {
        uv_tcp_t *l = &s->listener[s->listener_count];
        (void)uv_tcp_init(&s->loop, l);
        l->data = s;
    }
}

void opening_report_ready(struct server *s)
{
    char text[ERR_TEXT_MAX];
    if (s->is_ready || !s->listening || s->stopping || sync_is_starting(s->node.sync))
        return;
    s->is_ready = true;
    log_info("ready: %s", s->serving);
    (void)snprintf(s->told, sizeof(s->told), "%s", s->serving);
    notify_ready(s->serving);
    if (!sync_holds_back_workloads(s->node.sync))
        return;
    sync_describe(s->node.sync, text);
    log_info("serves no workload yet: %s", text);
    state_report_notify(s, text);
}

static void serves(struct server *s, size_t i)
{
    const struct node_config *c = s->node.config;
    s->serves[i] = true;
    if (s->listening) {
        log_info("%s/%s serves on %s", c->network, c->name, c->listen[i]);
        return;
    }
    s->listening = true;
    (void)snprintf(s->serving, sizeof(s->serving), "%s/%s serves on %s", c->network, c->name, c->listen[i]);
    opening_report_ready(s);
}

/* Once for each number of them. */
static void report_missing_addresses(struct server *s, const struct buf *late, size_t count)
{
    char text[ERR_TEXT_MAX];
    if (count != s->missing_address_count && count > 0) {
        (void)snprintf(text, sizeof(text), "waiting for%.*s (field listen): no interface has this address yet",
                       (int)late->len, (const char *)late->p);
        log_warn("%s", text);
        state_report_notify(s, text);
    }
    s->missing_address_count = count;
}

/* On those addresses that are there; the others are tried again with each tick. */
void opening_listen(struct server *s)
{
    struct err err = {.code = 0};
    CLEANUP(buf_done) struct buf late;
    size_t count = 0;
    buf_init(&late, ERR_TEXT_MAX);
    for (size_t i = 0; i < s->listener_count && err.code == 0; i++) {
        int rc = s->serves[i] ? ERR_BUSY : listen_on(s, i, &err);
        if (rc == 0)
            serves(s, i);
        if (rc == ERR_UNAVAILABLE) {
            buf_printf(&late, " %s", s->node.config->listen[i]);
            count++;
        }
    }
    if (err.code != 0)
        stopping_fail(s, &err);
    else
        report_missing_addresses(s, &late, count);
}

static void start_listening(struct server *s)
{
    begin_listeners(s);
    opening_listen(s);
}

/* ---- gossip: from the first leaf on; the log is opened, and work begins, when the others have been asked */

static void on_start_entry(struct log_append *a, const struct err *err)
{
    struct server *s = a->arg;
    if (err != NULL && err->code != ERR_TOKEN)
        stopping_fail(s, err);
}

/* A log that has forked keeps the node from working, and the proof stays to be seen: it goes on answering gossip and
 * the control socket. */
static void on_mesh_ready(void *arg, const struct err *err)
{
    struct server *s = arg;
    if (s->stopping || (err != NULL && err->code == ERR_EQUIVOCATION))
        return;
    if (err != NULL) {
        stopping_fail(s, err);
        return;
    }
    node_log_open(s->node.log);
    s->opened = true;
    node_watch(&s->node); /* not with the next tick: the clock may be set before that */
    s->start_entry = (struct log_append){.entry = {.type = ENTRY_START}, .done = on_start_entry, .arg = s};
    s->start_entry.entry.release = bytes_str(ENFILADE_VERSION);
    int rc = node_log_append(s->node.log, &s->start_entry);
    if (rc != 0) {
        struct err mine = {.code = 0};
        (void)err_set(&mine, rc, "cannot write the START entry to the ledger: %s", err_advice_text(rc));
        stopping_fail(s, &mine);
        return;
    }
    papers_flush(&s->papers);
    start_listening(s);
}

static void start_mesh(struct server *s)
{
    struct err err = {.code = 0};
    if (mesh_start(&s->node, s->leaf, &s->loop, on_mesh_ready, s, &s->visits.mesh, &err) != 0)
        stopping_fail(s, &err);
    else if (s->visits.approvals != NULL)
        mesh_watch_copies(s->visits.mesh, approval_state_on_copied, s->visits.approvals);
}

static void on_leaf_changed(void *arg, const struct err *err)
{
    struct server *s = arg;
    if (err != NULL)
        state_report_warning(s, err->text);
    else if (s->stopping)
        return;
    else if (s->visits.mesh != NULL)
        mesh_leaf_changed(s->visits.mesh);
    else if (s->node.config->hsm)
        start_mesh(s);
    else if (!s->listening)
        start_listening(s);
}

void opening_leaf(struct server *s)
{
    struct err err = {.code = 0};
    if (leaf_new(&s->node, on_leaf_changed, s, &s->leaf, &err) != 0) {
        stopping_fail(s, &err);
        return;
    }
    leaf_tick(s->leaf);
}

/* ---- ledger */

static void on_log_gone(void *arg)
{
    struct server *s = arg;
    s->node.log = NULL;
    s->log_restarting = s->log_started = false; /* the next tick asks tokend and begins again */
}

static void on_log_ready(void *arg, const struct err *err)
{
    struct server *s = arg;
    if (s->stopping)
        return;
    if (err != NULL && err->code == ERR_TOKEN) { /* tokend went away meanwhile: that is no reason to give up */
        state_report_warning(s, err->text);
        s->log_restarting = true;
        node_log_stop(s->node.log, on_log_gone, s);
        return;
    }
    if (err != NULL) {
        stopping_fail(s, err);
        return;
    }
    opening_leaf(s);
}

static void on_head(void *arg, uint64_t size, const uint8_t root[HASH_LEN])
{
    struct server *s = arg;
    if (s->visits.mesh != NULL)
        mesh_own_head(s->visits.mesh, size, root);
}

static void on_entry(void *arg, uint64_t index, uint64_t since_ms)
{
    struct server *s = arg;
    if (s->visits.mesh != NULL)
        mesh_own_entry(s->visits.mesh, index, since_ms);
}

static void on_signed(void *arg, uint64_t size, const uint8_t root[HASH_LEN], struct bytes note)
{
    struct server *s = arg;
    if (s->visits.mesh != NULL)
        mesh_own_signed(s->visits.mesh, size, root, note);
}

static int stamp(void *arg, uint64_t *ret_ms, struct err *err)
{
    return node_stamp(arg, ret_ms, err);
}

static void start_log(struct server *s)
{
    struct node *n = &s->node;
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const struct roster_node *me = roster_find(roster, bytes_str(n->config->name));
    struct node_log_settings settings = {.store = n->store,
                                         .store_thread = n->store_thread,
                                         .token = n->token,
                                         .clock = n->clock,
                                         .network = n->config->network,
                                         .node = n->config->name,
                                         .key = me->log,
                                         .on_head = on_head,
                                         .on_entry = on_entry,
                                         .on_signed = on_signed,
                                         .head_arg = s,
                                         .stamp = stamp,
                                         .stamp_arg = n,
                                         .closed = true};
    struct err err = {.code = 0};
    if (node_log_start(&settings, on_log_ready, s, &n->log, &err) != 0)
        stopping_fail(s, &err);
}

/* ---- token */

/* At start, and again when the token is there: the roster may have changed meanwhile. */
int opening_check_me(const struct node *n, struct err *err)
{
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    if (roster == NULL)
        return err_set(err, ERR_CONFIG, "no roster: put the network's roster into the documents directory");
    const struct roster_node *me = roster_find(roster, bytes_str(n->config->name));
    unsigned role = n->config->hsm ? NODE_HSM : NODE_CONFIG;
    if (me == NULL || (me->roles & role) == 0)
        return err_set(err, ERR_CONFIG, "field name: the roster has no node %s with role %s", n->config->name,
                       n->config->hsm ? "hsm" : "config");
    return 0;
}

static bool holds_next(const struct msg_token_public *p, struct key_set keys)
{
    return bytes_equal(p->next_keys, BYTES(&keys, sizeof(keys)));
}

/* Returns the name of a key of this set that the token lacks, or NULL. */
static const char *missing_key(const struct msg_token_public *p, struct key_set keys)
{
    if (holds_next(p, keys))
        return NULL;
    return !bytes_equal(p->kem, BYTES_OF(keys.kem))     ? "kem"
           : !bytes_equal(p->seal, BYTES_OF(keys.seal)) ? "seal"
           : !bytes_equal(p->peer, BYTES_OF(keys.peer)) ? "peer"
                                                        : NULL;
}

/* The token must be the one that the roster promises to everyone. */
static int check_keys(struct server *s, const struct msg_token_public *p, struct err *err)
{
    struct node *n = &s->node;
    const struct document *roster = shelf_find(n->shelf, DOCUMENT_ROSTER, BYTES_NONE);
    const struct roster_node *me = roster_find(roster, bytes_str(n->config->name));
    const char *missing = missing_key(p, roster_keys_current(me));
    if (p->kem.len != EC_POINT_LEN || p->seal.len != EC_POINT_LEN || p->peer.len != EC_POINT_LEN)
        return err_set(err, ERR_FORMAT, "tokend sent a public key of the wrong length");
    const char *wrong = missing != NULL                                        ? missing
                        : missing_key(p, roster_keys_newest(me)) != NULL       ? "next set of keys"
                        : !bytes_equal(p->log, BYTES_OF(me->log.public))       ? "log"
                        : !bytes_equal(p->mirror, BYTES_OF(me->mirror.public)) ? "mirror"
                        : p->profile != me->profile                            ? "profile"
                                                                               : NULL;
    if (wrong != NULL)
        return err_set(err, ERR_KEYS,
                       "the token's %s does not match the roster's entry for %s: this is the wrong token, or the "
                       "roster is out of date",
                       wrong, n->config->name);
    uint64_t tags = shelf_find(n->shelf, DOCUMENT_ROOT, BYTES_NONE)->root.tag_profile;
    if ((p->tag_profile != 0 ? p->tag_profile : p->profile) != tags)
        return err_set(err, ERR_KEYS,
                       "the root has tag_profile: %u, and tokend.yaml must have it too; run enfilade-tokend probe "
                       "--tag-profile %u for instructions",
                       (unsigned)tags, (unsigned)tags);
    memcpy(n->keys.kem, p->kem.p, EC_POINT_LEN);
    memcpy(n->keys.seal, p->seal.p, EC_POINT_LEN);
    memcpy(n->keys.peer, p->peer.p, EC_POINT_LEN);
    n->keys.profile = me->profile;
    return 0;
}

static void on_keys(void *arg, const struct message *reply, const struct err *err)
{
    struct server *s = arg;
    s->asking_keys = false;
    if (s->stopping)
        return;
    if (reply == NULL) {
        char text[ERR_TEXT_MAX];
        (void)snprintf(text, sizeof(text), "waiting for tokend at %s: %.300s", s->node.config->socket, err->text);
        state_report_warning(s, text);
        return; /* the next tick asks again */
    }
    struct err mine = {.code = 0};
    if (opening_check_me(&s->node, &mine) != 0 || check_keys(s, &reply->token_public, &mine) != 0) {
        stopping_fail(s, &mine);
        return;
    }
    signing_keys_tick(&s->node);
    s->log_started = true;
    start_log(s);
}

void opening_keys(struct server *s)
{
    struct message m = {.type = MESSAGE_TOKEN_PUBLIC_GET};
    int rc = s->node.token->ask(s->node.token, &m, KEYS_DEADLINE_MS, on_keys, s);
    s->asking_keys = rc == 0; /* else the next tick asks again */
    if (rc != ERR_TOKEN)
        return;
    const struct node_config *c = s->node.config;
    char text[ERR_TEXT_MAX];
    (void)snprintf(text, sizeof(text), "waiting for tokend at %s: no connection; is enfilade-tokend running as uid %u?",
                   c->socket, c->token_uid);
    state_report_warning(s, text);
}
