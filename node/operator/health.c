/* health: works from the current documents and the current gossip connections. */
#include "node/operator/health.h"
#include "common/documents/audit_levels.h"
#include "common/documents/shelf_team.h"
#include "node/base/signing_keys.h"
#include "node/base/tpm_feed.h"
#include "node/documents/closures.h"
#include "node/operator/margins.h"
#include "node/sync/sync.h"

int health_store_fault(const struct node *n, const struct err *disk, struct err *err)
{
    TRY(store_damage(n->store, err));
    const struct err *broken = n->log != NULL ? node_log_broken(n->log) : NULL;
    if (broken == NULL)
        broken = disk;
    if (broken->code != 0)
        return err_set(err, broken->code, "%s", broken->text);
    return 0;
}

/* ERR_TOKEN would keep the alert for a node that refuses from firing, although the token's own alert stays quiet. */
static int check_list(const struct node *n, struct err *err)
{
    const struct tpm_feed_report r = tpm_feed_report(n->tpm_feed);
    if (!r.lacks_list)
        return 0;
    return err_set(err, r.fault == TPM_FAULT_DISK ? ERR_STORAGE : ERR_UNAVAILABLE,
                   "tokend has no usable list of whom the policies admit: %s", r.reason);
}

int health_refusal(const struct node *n, const struct mesh *mesh, const struct err *disk, struct err *err)
{
    if (!n->config->hsm)
        return health_store_fault(n, disk, err);

    uint64_t now_ms;
    TRY(node_now(n, &now_ms, err));
    if (sync_holds_back_workloads(n->sync)) {
        char text[ERR_TEXT_MAX];
        sync_describe(n->sync, text);
        return err_set(err, ERR_BUSY, "%s", text);
    }

    TRY(shelf_fresh(n->shelf, now_ms, err));
    const struct document *status = shelf_status(n->shelf);
    if (status_halts(status, BYTES_NONE, BYTES_NONE))
        return err_set(err, ERR_HALTED, "the network is halted by the status document");
    if (status_halts(status, bytes_str(n->config->name), BYTES_NONE))
        return err_set(err, ERR_HALTED, "this node is halted by the status document");
    if (status_revokes(status, REVOKED_NODE, bytes_str(n->config->name)))
        return err_set(err, ERR_REVOKED, "this node is revoked by the status document");

    TRY(health_store_fault(n, disk, err));
    TRY(check_list(n, err));

    enum audit_level weakest = audit_levels_weakest(mesh != NULL ? mesh_audit_levels(mesh) : 0);
    if (weakest == AUDIT_LOCAL)
        return 0;
    return mesh_would_confirm(mesh, weakest, err);
}

static void fill_losses(const struct node *n, const struct mesh *mesh, struct health *h)
{
    size_t able = 0, mirrors = mesh_cosigners(mesh, &able);
    enum audit_level strongest = audit_levels_strongest(mesh_audit_levels(mesh));
    if (strongest != AUDIT_LOCAL) {
        tolerance_add_mirrors(&h->losses, strongest, mirrors, able);
        (void)!mesh_would_confirm(mesh, strongest, &h->unconfirmed);
    }
    margins_limit(n, mesh, &h->losses);

    h->message.health.bears = h->losses.margin > 0 ? (uint64_t)h->losses.margin : 0;
    h->message.health.lacks = h->losses.margin < 0 ? (uint64_t)-h->losses.margin : 0;
    h->message.health.bears_why = bytes_str(h->losses.why);
    h->message.health.unconfirmed = bytes_str(h->unconfirmed.text);
}

static void add_skipped(const struct skipped *l, struct msg_health *m)
{
    m->left_out_count += l->count;
    for (size_t i = 0; i < l->count && i < SKIPPED_LISTED; i++)
        m->left_out.at[m->left_out.count++].text = bytes_str(l->messages[i]);
}

static void add_missing_list(const struct shelf *shelf, struct health *h)
{
    struct msg_health *m = &h->message.health;
    const struct team_line *removal = shelf_team_next_missing(shelf, &(size_t){0});
    if (removal == NULL)
        return;

    (void)err_set(&h->missing_list, ERR_DOCUMENTS,
                  "the list of the removal of %s is missing, so this node releases nothing that this key has signed; "
                  "copy that document into its documents directory",
                  removal->key.name);
    m->left_out.at[m->left_out.count++].text = bytes_str(h->missing_list.text);
    m->left_out_count++;
}

static void add_set_aside(const struct node *n, struct health *h)
{
    struct msg_health *m = &h->message.health;
    struct store_txn *t = NULL;
    if (n->store == NULL || store_begin(n->store, false, &t, NULL) != 0)
        return;
    set_aside_report_names(t, shelf_root(n->shelf), &h->names);
    store_abort(t);

    m->set_aside_count = h->names.count;
    m->set_aside.at = h->set_aside;
    for (size_t i = 0; i < h->names.count && i < SET_ASIDE_NAMES_MAX; i++)
        h->set_aside[m->set_aside.count++].text = bytes_str(h->names.at[i]);
}

static void add_in_host(const struct document *roster, struct msg_health *m)
{
    for (size_t i = 0; roster != NULL && i < roster->roster.count && i < HEALTH_PEERS_MAX; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        if ((n->roles & NODE_HSM) != 0 && !roster_shares_in_token(n))
            m->in_host.at[m->in_host.count++].text = bytes_str(n->name);
    }
}

void health_fill(const struct papers *p, const struct mesh *mesh, const struct caller *who, struct health *ret)
{
    struct msg_health *m = &ret->message.health;
    ret->message.type = MESSAGE_HEALTH;

    /* No rule depends on either number, but the manual of release 0.11 lists both in the JSON of status. */
    const unsigned written = shelf_written_level(p->node->shelf);
    *m = (struct msg_health){.level = written >= STATUS_LEVEL_SSHSIG ? STATUS_LEVEL_SSHSIG : STATUS_LEVEL,
                             .network_level = written,
                             .peers.at = ret->peers,
                             .left_out.at = ret->left_out,
                             .in_host.at = ret->in_host};

    add_in_host(shelf_roster(p->node->shelf), m);
    add_missing_list(p->node->shelf, ret);
    add_skipped(&p->of_store, m);
    add_skipped(&p->of_folder, m);
    add_skipped(&p->of_peers, m);
    add_set_aside(p->node, ret);

    const struct closure_list closures = closures_current(p->node);
    m->closures.at = (struct msg_closure *)closures.at;
    m->closures.count = closures.count;

    refusals_report(p->node, who, &ret->refusals);
    m->refusals.at = ret->refusals.at;
    m->refusals.count = ret->refusals.count;

    if (mesh == NULL)
        return;

    m->no_cosign = bytes_str(mesh_fault(mesh)->text);
    m->peers.count = mesh_levels(mesh, ret->peers, HEALTH_PEERS_MAX);
    fill_losses(p->node, mesh, ret);

    m->copies.at = ret->copies;
    if (who == NULL)
        return;
    m->copies.count = mesh_copies(mesh, ret->copies, LOG_COPIES_MAX);
    m->lists_signing_keys = signing_keys_list(p->node, &m->signing_keys);

    const struct tpm_feed_report tpm = tpm_feed_report(p->node->tpm_feed);
    m->tpm_check = tpm.mode;
    m->has_stale_tpm_list = tpm.is_stale ? tpm.fault : TPM_FAULT_NONE;
    m->verifies_approvals = tpm.mode == TPM_CHECK_ENFORCES && tpm.fault == TPM_FAULT_NONE;
}
