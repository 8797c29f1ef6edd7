/* guard_nodes: asks each server once, and remembers the answers by roster entry. */
#include "orchestrator/admin/guard/guard_nodes.h"
#include "common/base/word_list.h"
#include "common/documents/roster_keys.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/node_probe.h"
#include "proto/status_get.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define ASK_MS 5000u /* well within the signer's lease */

struct guard_node {
    const struct roster_node *entry;
    bool works;
    struct message *audit; /* has its links; NULL if they are not known */
};

/* ---- comparing */

static bool is_same_server(const struct roster_node *a, const struct roster_node *b)
{
    return b != NULL && str_equal(a->name, b->name) &&
           bytes_equal(BYTES(a->identity.der, a->identity.len), BYTES(b->identity.der, b->identity.len)) &&
           str_equal(a->addresses[0], b->addresses[0]) && str_equal(a->gossip, b->gossip);
}

static bool is_same_node(const struct roster_node *a, const struct roster_node *b)
{
    return is_same_server(a, b) && a->roles == b->roles && a->profile == b->profile &&
           memcmp(a->seal, b->seal, EC_POINT_LEN) == 0 && str_equal(a->region, b->region) &&
           str_equal(a->operator_, b->operator_) && str_equal(a->vendor, b->vendor) &&
           str_equal(a->attestation.device, b->attestation.device) &&
           memcmp(a->mirror.public, b->mirror.public, ED25519_PUBLIC_LEN) == 0 &&
           (!roster_keys_has_next(b) || roster_keys_has_seal(a, roster_keys_newest_seal(b)));
}

bool guard_nodes_differ(const struct document *before, const struct document *after)
{
    if (after == NULL || before == NULL)
        return after != NULL;
    for (size_t i = 0; i < after->roster.count; i++)
        if (!is_same_node(&after->roster.nodes[i], roster_find(before, bytes_str(after->roster.nodes[i].name))))
            return true;
    return before->roster.count != after->roster.count;
}

/* ---- asking */

static void ask_voters(struct remote *r, const struct message *question, enum message_type expected, bool skips_silent)
{
    const struct message **questions = alloc_zeroed(r->count + 1, sizeof(void *));

    for (size_t i = 0; i < r->count; i++)
        questions[i] = r->nodes[i]->is_voter && (!skips_silent || r->nodes[i]->answer != NULL) ? question : NULL;
    (void)remote_ask_reachable(r, questions, expected, ASK_MS);
    free((void *)questions);
}

/* A key that is only invited may not ask for a node's status, but the refusal shows that the node runs. The rights
 * alone show nothing, because they are those of the last login, which may be long ago. */
static bool reports_working(const struct remote_node *n)
{
    if (!n->is_voter || n->answer == NULL)
        return n->is_voter && n->err.code == ERR_REFUSED && (n->rights & LOGIN_READ) == 0;
    return (n->roles & NODE_HSM) == 0 || bytes_is(n->answer->status.token, "ok");
}

/* Returns the remote's connection to this very server, or NULL. */
static struct remote_node *find_connection(const struct remote *r, const struct roster_node *entry)
{
    const struct document *roster = r != NULL ? shelf_roster(r->shelf) : NULL;
    if (roster == NULL || !is_same_server(entry, roster_find(roster, bytes_str(entry->name))))
        return NULL;
    return remote_find(r, entry->name);
}

static int ask_all(const struct guard_question *q, struct guard_nodes *nodes, struct node_probe *probes,
                   bool *ret_has_answer, struct err *err)
{
    const struct message question = {.type = MESSAGE_STATUS_GET, .status_get.without_secrets = STATUS_WITHOUT_POLICIES};
    struct remote *r = q->documents->remote;
    if (r != NULL)
        ask_voters(r, &question, MESSAGE_STATUS, false);

    /* Anybody can write a change, so the addresses of an untrusted one are never contacted. */
    for (size_t i = 0; i < nodes->count; i++) {
        const struct roster_node *entry = nodes->at[i].entry;
        const struct remote_node *connection = find_connection(r, entry);
        if (word_list_has(q->down, q->down_count, entry->name))
            continue;
        if (connection != NULL)
            nodes->at[i].works = reports_working(connection);
        else if (!q->is_untrusted && (entry->roles & NODE_HSM) != 0)
            probes[i].node = entry;
    }

    TRY(node_probe_run(q->documents->config, probes, nodes->count, ASK_MS, err));
    *ret_has_answer = r != NULL;
    for (size_t i = 0; i < nodes->count; i++) {
        nodes->at[i].works |= probes[i].has_answered;
        *ret_has_answer |= probes[i].has_answered;
    }
    return 0;
}

static void ask_for_links(struct remote *r, struct guard_nodes *nodes)
{
    ask_voters(r, &(struct message){.type = MESSAGE_AUDIT_GET}, MESSAGE_AUDIT, true);
    for (struct guard_node *n = nodes->at; n != NULL && n < nodes->at + nodes->count; n++) {
        struct remote_node *connection = n->works ? find_connection(r, n->entry) : NULL;
        if (connection != NULL) {
            n->audit = connection->answer;
            connection->answer = NULL;
        }
    }
}

int guard_nodes_ask(const struct guard_question *q, struct guard_nodes *ret, struct err *err)
{
    const struct document *last = q->phase_count > 0 ? q->after[q->phase_count - 1].roster : q->before.roster;
    const struct document *first = q->before.roster != NULL ? q->before.roster : last;
    assert(last != NULL);
    const size_t most = first->roster.count + last->roster.count + 1;
    bool has_answer = false;

    *ret = (struct guard_nodes){.at = alloc_zeroed(most, sizeof(*ret->at))};
    struct node_probe *probes = alloc_zeroed(most, sizeof(*probes));

    for (size_t i = 0; i < first->roster.count; i++)
        ret->at[ret->count++].entry = &first->roster.nodes[i];
    for (const struct roster_node *n = last->roster.nodes; n < last->roster.nodes + last->roster.count; n++)
        if (!q->is_untrusted && !is_same_server(n, roster_find(first, bytes_str(n->name))))
            ret->at[ret->count++].entry = n;

    int rc = ask_all(q, ret, probes, &has_answer, err);
    free(probes);
    if (rc == 0 && q->counts_failures && q->documents->remote != NULL)
        ask_for_links(q->documents->remote, ret);
    if (rc != 0 || has_answer)
        return rc;

    /* Without any answer, the current nodes are assumed to work, unless they are named as down or are being
     * replaced. */
    ret->count = first->roster.count;
    for (struct guard_node *n = ret->at; n < ret->at + ret->count; n++)
        n->works =
            !word_list_has(q->down, q->down_count, n->entry->name) && !bytes_is(bytes_str(q->replaced), n->entry->name);
    return 0;
}

void guard_nodes_done(struct guard_nodes *nodes)
{
    for (size_t i = 0; i < nodes->count; i++)
        message_free(nodes->at[i].audit);
    free(nodes->at);
    *nodes = (struct guard_nodes){.count = 0};
}

/* ---- during a change */

bool guard_nodes_serves(const struct guard_nodes *nodes, const struct document *before, const struct document *status,
                        const struct roster_node *node)
{
    const struct guard_node *known = NULL; /* the same server, or else the one that has its name now */
    for (size_t i = 0; i < status->status.halt_count; i++)
        if (str_equal(status->status.halts[i].node, node->name))
            return false;
    if (status_revokes(status, REVOKED_NODE, bytes_str(node->name)))
        return false;

    for (size_t i = 0; i < nodes->count; i++)
        if (known == NULL ? str_equal(nodes->at[i].entry->name, node->name) : is_same_server(node, nodes->at[i].entry))
            known = &nodes->at[i];
    if (known != NULL)
        return known->works;
    return before != NULL && roster_find(before, bytes_str(node->name)) != NULL;
}

struct impact_node *guard_nodes_during(const struct guard_nodes *nodes, const struct document *before,
                                       const struct document *roster, const struct document *status)
{
    struct impact_node *all = alloc_zeroed(roster->roster.count + 1, sizeof(*all));

    for (size_t i = 0; i < roster->roster.count; i++)
        all[i].serves = guard_nodes_serves(nodes, before, status, &roster->roster.nodes[i]);
    impact_count_mirrors(roster, all);
    return all;
}

static const struct guard_node *find_working(const struct guard_nodes *nodes, const struct roster_node *entry)
{
    for (const struct guard_node *n = nodes->at; n != NULL && n < nodes->at + nodes->count; n++)
        if (n->works && is_same_server(n->entry, entry))
            return n;
    return NULL;
}

/* A link to a node that does not work says nothing about the time after its return. */
static bool is_cut(const struct guard_nodes *nodes, const struct roster_node *from, const struct roster_node *to)
{
    const struct guard_node *n = find_working(nodes, from);
    if (n == NULL || n->audit == NULL || find_working(nodes, to) == NULL)
        return false;

    const struct msg_audit *a = &n->audit->audit;
    for (const struct msg_audit_peer *p = a->peers.at; p != NULL && p < a->peers.at + a->peers.count; p++)
        if (bytes_is(p->node, to->name))
            return !bytes_is(p->state, "connected") || p->no_cosign.len > 0;
    return false;
}

void guard_nodes_cut_links(const struct guard_nodes *nodes, const struct document *roster, struct impact_node *all)
{
    const struct roster_node *entries = roster->roster.nodes;
    for (size_t i = 0; i < roster->roster.count; i++)
        for (size_t k = all[i].have; k-- > 0;)
            if (is_cut(nodes, &entries[i], &entries[all[i].cosigners[k]]))
                all[i].cosigners[k] = all[i].cosigners[--all[i].have];
}
