/* remote_open: opens a remote from a configuration or an invitation, and closes it. */
#include "common/net/identity.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/client/remote/remote_busy.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_connection.h"
#include "orchestrator/client/remote/remote_early.h"
#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CLOSE_MS 200u

static void free_nodes(struct remote *r)
{
    if (r->nodes != NULL)
        for (size_t i = 0; i < r->count; i++)
            remote_node_free(r->nodes[i]);
    free(r->nodes);
    r->nodes = NULL;
    r->count = 0;
}

/* ---- from an invitation */

/* Anybody may answer at an invitation's address, so one whose documents are useless is left out of the next round. */
static int take_introductions(struct remote *r, struct err *err)
{
    struct err why = {0};
    if (remote_cache_take_introductions(r, &why) == 0)
        return 0;

    for (size_t i = 0; i < r->count; i++)
        r->nodes[i]->is_voter = r->nodes[i]->is_voter && r->nodes[i]->answer == NULL;
    return err_set(err, ERR_SIGNATURE, "the nodes at the invitation's addresses do not match it: %s", why.text);
}

static int introduce(struct remote *r, const char *first_address, struct err *err)
{
    const struct message question = {.type = MESSAGE_INTRODUCE, .introduce = {BYTES_OF(r->private->root_hash)}};
    const struct remote_round round = {.question = &question, .expected = MESSAGE_DOCUMENTS, .need = 1};
    struct err mismatch = {0};
    while (remote_round_run(r, &round) > 0)
        if (take_introductions(r, &mismatch) == 0)
            return 0;

    if (mismatch.code != 0)
        return err_set(err, mismatch.code, "%s", mismatch.text);

    const int rc = remote_explain(r, "no node accepts the invitation", err);
    if (rc == ERR_UNAVAILABLE && remote_was_busy(r, REMOTE_ANSWER_MS)) /* although other addresses are down */
        return err_wrap(err, ERR_BUSY, "a node is busy");
    if (rc != ERR_UNAVAILABLE || err == NULL)
        return rc;

    const struct err why = *err;
    return err_set(
        err, rc,
        "%.600s. Check that the address is right, that its node runs, and that the firewalls let TCP port %s "
        "through. If the nodes have moved or left, get a new invitation with `enfilade invite` on a "
        "connected machine",
        why.text, strrchr(first_address, ':') + 1);
}

static int open_invitation(struct remote *r, struct invitation invitation, struct err *err)
{
    struct roster_node entries[INVITATION_ADDRESSES_MAX];
    memcpy(r->network, invitation.network, sizeof(r->network));
    memcpy(r->private->root_hash, invitation.root_hash, HASH_LEN);

    r->nodes = calloc(INVITATION_ADDRESSES_MAX, sizeof(*r->nodes));
    if (r->nodes != NULL) {
        for (size_t i = 0; i < invitation.address_count; i++) {
            entries[i] = (struct roster_node){.addresses = &invitation.addresses[i], .address_count = 1};
            memcpy(entries[i].name, invitation.addresses[i], sizeof(invitation.addresses[i]));
            r->nodes[r->count] = remote_node_new(r, &entries[i]);
            r->count += r->nodes[r->count] != NULL;
        }
    }
    r->voter_count = r->count;
    r->majority = 1;

    int rc;
    if (r->count == invitation.address_count)
        rc = introduce(r, invitation.addresses[0], err);
    else
        rc = err_nomem(err);
    if (rc != 0)
        free_nodes(r); /* they point to `entries`; on success the roster's nodes have replaced them */
    return rc;
}

/* ---- from a configuration */

static int open_key(struct remote *r, const struct remote_source *source, struct err *err)
{
    const char *key = source->key != NULL ? source->key : r->config->key;
    r->key = source->opened_key;
    if (r->key != NULL || key == NULL || source->skips_key)
        return 0;

    const int rc = r->private->backends->open(key, &r->private->own_key, err);
    if (rc == ERR_NOT_FOUND && source->signs_status && source->key == NULL)
        return err_set(err, rc,
                       "the key %s is missing. Run this command as root on another signer's host, or give a status key "
                       "with --key. To get a host's key back, see emergencies/deleted-key.md in the manual",
                       key);
    TRY(rc);

    r->key = &r->private->own_key;
    r->private->may_borrow_login = source->key == NULL && !source->signs_status;
    return 0;
}

static int open_config(struct remote *r, const struct remote_source *source, struct err *err)
{
    TRY(config_load(source->config, &r->config, err));
    r->proxy = r->config->proxy;
    if (!r->config->is_connected && r->config->device_key != NULL)
        return err_set(err, ERR_CONFIG,
                       "%s is a workload's configuration, which only opens secrets: run this on the machine of a "
                       "person who has run `enfilade connect INVITATION`",
                       source->config);
    if (!r->config->is_connected)
        return err_set(err, ERR_CONFIG, "%s is not connected to a network: run `enfilade connect INVITATION`",
                       source->config);

    r->config_path = strdup(source->config);
    if (r->config_path == NULL)
        return err_nomem(err);
    memcpy(r->network, r->config->network, sizeof(r->network));
    memcpy(r->private->root_hash, r->config->root_hash, HASH_LEN);

    struct err why = {0};
    int rc = remote_cache_load(r, &why);
    const bool is_host = r->config->node_count > 0 && r->config->nodes[0].control != NULL;
    if (rc == ERR_DOCUMENTS)
        return err_set(err, ERR_CONFIG, "%s: %s; run `enfilade %s` again", r->config->documents, why.text,
                       is_host ? "node start" : "connect INVITATION");
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return open_key(r, source, err);
}

static int open_any(struct remote *r, const struct remote_source *source, struct err *err)
{
    struct remote_private *p = r->private;
    p->is_quiet = source->is_quiet;
    p->signs_status = source->signs_status;
    p->selection.is_selective = source->is_selective;
    if (source->key_name != NULL && name_ok(bytes_str(source->key_name))) /* a key is written as NAME+HASH+KEY */
        (void)snprintf(p->selection.containing, sizeof(p->selection.containing), "%s+", source->key_name);

    TRY(secret_setup(err));
    if (loop_new(&p->loop) != 0 || identity_key_new(&p->tls_key) != 0)
        return err_nomem(err);
    TRY(identity_guest(p->tls_key, &p->tls_leaf, err));
    (void)signal(SIGPIPE, SIG_IGN); /* a node may close a connection at any time */

    if (source->config != NULL)
        return open_config(r, source, err);

    TRY(http_proxy_new(NULL, &r->proxy, err));
    TRY(open_invitation(r, *source->invitation, err));
    if (source->opened_key != NULL)
        (void)!remote_sync(r, NULL); /* the first node to answer may be out of date */
    r->key = source->opened_key;
    return 0;
}

int remote_open(const struct remote_source *source, const struct remote_key_backends *backends, struct remote **ret,
                struct err *err)
{
    assert(backends != NULL || (source->config == NULL && source->opened_key == NULL));

    struct remote *r = calloc(1, sizeof(*r));
    if (r != NULL)
        r->private = calloc(1, sizeof(*r->private));
    if (r == NULL || r->private == NULL) {
        free(r);
        return err_nomem(err);
    }

    r->private->backends = backends;
    int rc = open_any(r, source, err);
    if (rc != 0) {
        remote_close(r);
        return rc;
    }

    remote_connection_tell_root(r);
    *ret = r;
    return 0;
}

void remote_close(struct remote *r)
{
    if (r == NULL)
        return;

    struct remote_private *p = r->private;
    struct remote_state state = remote_cache_state(r);
    remote_early_forget(r);
    free_nodes(r);
    loop_free(p->loop, CLOSE_MS);

    remote_state_done(&state);
    document_unref(p->roster);
    message_free(p->node_login);
    if (p->backends != NULL)
        p->backends->close(&p->own_key);
    buf_done(&p->tls_leaf);
    identity_key_free(p->tls_key);
    if (r->config == NULL)
        http_proxy_free(r->proxy);
    config_free(r->config);
    free(r->config_path);
    free(p);
    free(r);
}
