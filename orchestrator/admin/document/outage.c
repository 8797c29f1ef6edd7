/* outage: gathers documents, envelopes and the nodes' answers, and formats the findings. */
#include "orchestrator/admin/document/outage.h"
#include "common/admission/impact.h"
#include "common/admission/tolerance.h"
#include "common/documents/audit_levels.h"
#include "common/documents/revoked.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/admin/remote/node_probe.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define FINDING_LINE_MAX ((size_t)2 * ERR_TEXT_MAX)
#define PROBE_MS 5000u
#define ENTRIES_MAX (SHELF_POLICIES_MAX + 3)

struct policy_change { /* of one entry of the status after */
    bool is_compared, is_new;
    struct document *before, *after; /* referenced; NULL if not available */
    bool *has_envelope;              /* if it is new: for each owner of `after` */
};

struct checking {
    const struct outage_change *change;
    struct outage_report *report;
    struct impact_state before, after;
    struct impact_node *nodes; /* of both states */
    bool has_new_nodes, has_new_policy;
    struct policy_change policies[ENTRIES_MAX];
};

static void add_finding(struct outage_report *r, const char *line)
{
    if (r->count == 0)
        (void)snprintf(r->first, sizeof(r->first), "%.*s", (int)sizeof(r->first) - 1, line);
    if (r->count++ < OUTAGE_NAMED_MAX)
        buf_printf(&r->lines, "enfilade:   %s\n", line);
}

/* ---- which nodes serve */

static bool is_same_server(const struct roster_node *a, const struct roster_node *b)
{
    return bytes_equal(BYTES(a->identity.der, a->identity.len), BYTES(b->identity.der, b->identity.len)) &&
           strcmp(a->addresses[0], b->addresses[0]) == 0 && strcmp(a->gossip, b->gossip) == 0;
}

static bool is_same_node(const struct roster_node *a, const struct roster_node *b)
{
    return b != NULL && is_same_server(a, b) && a->roles == b->roles && a->profile == b->profile &&
           memcmp(a->seal, b->seal, EC_POINT_LEN) == 0 && strcmp(a->region, b->region) == 0 &&
           strcmp(a->operator_, b->operator_) == 0 && strcmp(a->vendor, b->vendor) == 0 &&
           strcmp(a->attestation.device, b->attestation.device) == 0 &&
           memcmp(a->mirror.public, b->mirror.public, ED25519_PUBLIC_LEN) == 0;
}

static bool has_new_nodes(const struct document *before, const struct document *after)
{
    if (after == NULL || before == NULL)
        return after != NULL;
    for (size_t i = 0; i < after->roster.count; i++)
        if (!is_same_node(&after->roster.nodes[i], roster_find(before, bytes_str(after->roster.nodes[i].name))))
            return true;
    return before->roster.count != after->roster.count;
}

static bool is_out_of_service(const struct outage_change *c, const char *name)
{
    const struct status *s = &c->status_after->status;
    for (size_t i = 0; c->down != NULL && i < c->down->count; i++)
        if (strcmp(c->down->at[i], name) == 0)
            return true;
    for (size_t i = 0; i < s->halt_count; i++)
        if (strcmp(s->halts[i].node, name) == 0)
            return true;
    return status_revokes(c->status_after, REVOKED_NODE, bytes_str(name));
}

/* `asked` and k->nodes list the old roster's nodes and then the new roster's. A node in both is asked once. */
static int ask_nodes(struct checking *k, struct node_probe *asked, size_t old_count, struct err *err)
{
    const struct document *before = k->before.roster;
    const struct roster *after = &k->after.roster->roster;
    bool any_answers = false;
    for (size_t i = 0; i < old_count + after->count; i++) {
        const struct roster_node *n = i < old_count ? &before->roster.nodes[i] : &after->nodes[i - old_count];
        const struct roster_node *old =
            i >= old_count && before != NULL ? roster_find(before, bytes_str(n->name)) : NULL;
        if ((n->roles & NODE_HSM) != 0 && !is_out_of_service(k->change, n->name) &&
            (old == NULL || !is_same_server(n, old)))
            asked[i].node = n;
    }
    TRY(node_probe_run(k->change->documents->config, asked, old_count + after->count, PROBE_MS, err));
    for (size_t i = 0; i < old_count + after->count; i++)
        any_answers = any_answers || asked[i].level > 0;
    for (size_t i = 0; i < old_count; i++)
        k->nodes[i].serves =
            any_answers ? asked[i].level > 0
                        : asked[i].node != NULL && !bytes_is(bytes_str(k->change->replaced), asked[i].node->name);
    for (size_t i = 0; i < after->count; i++) {
        const struct roster_node *old = before != NULL ? roster_find(before, bytes_str(after->nodes[i].name)) : NULL;
        const struct node_probe *own = &asked[old_count + i];
        if (old != NULL && (own->node == NULL || !any_answers))
            k->nodes[old_count + i].serves = k->nodes[old - before->roster.nodes].serves;
        else
            k->nodes[old_count + i].serves = own->level > 0 || (!any_answers && before == NULL && own->node != NULL);
    }
    return 0;
}

static int find_serving(struct checking *k, struct err *err)
{
    size_t old_count = k->before.roster != NULL ? k->before.roster->roster.count : 0;
    size_t count = old_count + k->after.roster->roster.count;
    struct node_probe *asked = calloc(count + 1, sizeof(*asked));
    k->nodes = calloc(count + 1, sizeof(*k->nodes));
    if (asked == NULL || k->nodes == NULL) {
        free(asked);
        return err_set(err, ERR_NOMEM, "out of memory");
    }
    int rc = ask_nodes(k, asked, old_count, err);
    free(asked);
    TRY(rc);
    if (k->before.roster != NULL)
        impact_count_mirrors(k->before.roster, k->nodes);
    impact_count_mirrors(k->after.roster, k->nodes + old_count);
    k->before.nodes = k->nodes;
    k->after.nodes = k->nodes + old_count;
    return 0;
}

/* ---- quorums */

static unsigned audit_levels_after(const struct checking *k)
{
    unsigned levels = 0;
    for (const struct policy_change *p = k->policies; p < k->policies + ENTRIES_MAX; p++)
        if (p->is_compared)
            levels |= audit_levels_of_policy(p->after);
    return levels;
}

static void check_quorums(struct checking *k)
{
    const struct roster *r = &k->after.roster->roster;
    unsigned levels = audit_levels_after(k);
    struct buf silent;
    buf_init(&silent, ERR_TEXT_MAX / 4);
    for (size_t i = 0; i < r->count; i++)
        if ((r->nodes[i].roles & NODE_MIRROR) != 0 && !k->after.nodes[i].serves)
            buf_printf(&silent, " %s", r->nodes[i].name);
    for (size_t i = 0; i < r->count; i++) {
        unsigned need = impact_broken_quorum(&k->before, &k->after, i, levels);
        if (need == 0)
            continue;
        k->report->quorum_count++;
        char line[FINDING_LINE_MAX];
        (void)snprintf(line, sizeof(line), "the log of %s would need %u mirrors and have %u%s%.*s", r->nodes[i].name,
                       need, k->after.nodes[i].have, silent.len > 0 ? "; not serving:" : "", (int)silent.len,
                       silent.len > 0 ? (const char *)silent.p : "");
        add_finding(k->report, line);
    }
    buf_done(&silent);
}

/* ---- policies */

static int find_policies(struct checking *k, struct err *err)
{
    const struct outage_change *c = k->change;
    const struct status *after = &c->status_after->status;
    for (size_t i = 0; i < after->document_count && i < ENTRIES_MAX; i++) {
        const struct status_entry *is = &after->documents[i];
        const struct status_entry *was = active_versions_entry(&c->status_before->status, is->type, is->name);
        struct policy_change *p = &k->policies[i];
        if (is->type != DOCUMENT_POLICY || was == NULL)
            continue;
        p->is_compared = true;
        p->after = active_versions_find(c->documents, is);
        p->is_new = p->after != NULL && memcmp(was->hash, is->hash, HASH_LEN) != 0;
        p->before = active_versions_find(c->documents, was);
        k->has_new_policy = k->has_new_policy || p->is_new;
        p->has_envelope = p->is_new ? calloc(p->after->policy.owner_count + 1, sizeof(bool)) : NULL;
        if (p->is_new && p->has_envelope == NULL)
            return err_set(err, ERR_NOMEM, "out of memory");
    }
    return 0;
}

/* Envelopes may be distributed without passing through this directory. An owner who has none here is assumed to have
 * some if that owner signed the active version, or if the directory has no envelope of the policy at all. */
static void check_absent_owners(struct checking *k, size_t entry)
{
    const struct policy_change *p = &k->policies[entry];
    const struct policy *after = &p->after->policy;
    bool has_any = false;
    for (size_t i = 0; i < after->owner_count; i++)
        has_any = has_any || p->has_envelope[i];
    for (size_t i = 0; i < after->owner_count; i++) {
        const struct note_key *was = impact_owner(p->before, after->owners[i].public);
        bool had_signed =
            p->before != NULL && was != NULL && p->before->policy.owner_signed[was - p->before->policy.owners];
        if (after->owner_signed[i] || p->has_envelope[i] ||
            !(p->before == NULL || had_signed || (was != NULL && !has_any)))
            continue;
        k->report->blames[entry] = true;
        char line[FINDING_LINE_MAX];
        (void)snprintf(line, sizeof(line),
                       "owner %s has not signed version %" PRIu64 " of policy %s, which closes every secret that this "
                       "owner sealed under an earlier one; have the owner sign it (`enfilade document sign`)",
                       after->owners[i].name, p->after->version, after->name);
        add_finding(k->report, line);
    }
}

/* ---- secrets */

/* Returns the change of the envelope's policy, or NULL unless both statuses name that policy. */
static struct policy_change *find_change(struct checking *k, const struct envelope *e)
{
    const struct status *after = &k->change->status_after->status;
    const struct status_entry *entry = active_versions_entry(after, DOCUMENT_POLICY, e->policy_name);
    size_t i = entry != NULL ? (size_t)(entry - after->documents) : ENTRIES_MAX;
    return i < ENTRIES_MAX && k->policies[i].is_compared ? &k->policies[i] : NULL;
}

static const struct note_key *find_owner(struct checking *k, const struct envelope *e)
{
    const struct policy_change *p = find_change(k, e);
    const struct note_key *owner =
        impact_owner(shelf_find(k->change->documents->shelf, DOCUMENT_POLICY, bytes_str(e->policy_name)), e->owner);
    if (owner == NULL && p != NULL)
        owner = impact_owner(p->before, e->owner);
    return owner;
}

/* The shelf cannot do this, because it refuses the envelopes of an owner whom the new policy removes. */
static int verify_envelope(void *arg, const struct indexed_envelope *e, struct err *err)
{
    const struct policy_change *p = find_change(arg, &e->document->envelope);
    const struct note_key *owner = find_owner(arg, &e->document->envelope);
    struct bytes text;
    bool is_signed = false;
    if (owner == NULL && p != NULL && p->before == NULL)
        return 0; /* the active version may list this owner */
    if (owner != NULL && note_verify(e->note, owner, 1, &is_signed, &text, NULL) == 0 && is_signed)
        return 0;
    return err_set(err, ERR_SIGNATURE, "%s: no owner of its policy has signed it", e->path);
}

static bool is_in_use(const struct outage_change *c, const struct document *d)
{
    return !revoked_is_withdrawn(c->status_before, d->envelope.owner, d->envelope.id, d->version) &&
           !revoked_is_withdrawn(c->status_after, d->envelope.owner, d->envelope.id, d->version);
}

/* An expired envelope can be renewed, so it must not lose its members. It does not hold back a policy. */
static int check_secret(void *arg, const struct indexed_envelope *e, struct err *err)
{
    struct checking *k = arg;
    const struct document *d = e->document;
    struct policy_change *p = d->expires_ms > now_ms() ? find_change(k, &d->envelope) : NULL;
    const bool has_new_policy = p != NULL && p->is_new;
    const struct note_key *owner = has_new_policy ? impact_owner(p->after, d->envelope.owner) : NULL;
    struct err why = {0};
    char key[2 * ED25519_PUBLIC_LEN + 1];
    (void)err;
    if (owner != NULL)
        p->has_envelope[owner - p->after->policy.owners] = true;
    if (!(has_new_policy || k->has_new_nodes) || !is_in_use(k->change, d))
        return 0;
    const struct impact_policies policies = {p != NULL ? p->before : NULL, p != NULL ? p->after : NULL};
    enum impact_effect effect = impact_on_secret(&k->before, &k->after, policies, d, &why);
    if (effect == IMPACT_NONE)
        return 0;
    owner = find_owner(k, &d->envelope);
    hex_encode(BYTES_OF(d->envelope.owner), key);
    k->report->closed_count += effect == IMPACT_CLOSED || effect == IMPACT_UNVERIFIED;
    if (has_new_policy)
        k->report->blames[p - k->policies] = true;
    char line[FINDING_LINE_MAX];
    (void)snprintf(line, sizeof(line), "secret %s (envelope %s) of owner %s %s close: %s", d->envelope.operation,
                   d->name, owner != NULL ? owner->name : key, effect == IMPACT_UNVERIFIED ? "may" : "would", why.text);
    add_finding(k->report, line);
    return 0;
}

static int check_secrets(struct checking *k, struct err *err)
{
    const struct outage_change *c = k->change;
    struct envelope_index envelopes = {.is_quiet = c->is_quiet, .verify = verify_envelope};
    int rc = envelope_index_add(&envelopes, c->documents, ENVELOPE_INDEX_SHELF | ENVELOPE_INDEX_DIRECTORY, err);
    if (rc == 0)
        rc = envelope_index_each(&envelopes, NULL, NULL, check_secret, k, err);
    envelope_index_done(&envelopes);
    return rc;
}

/* ---- the whole check */

static int run(struct checking *k, struct err *err)
{
    TRY(find_policies(k, err));
    if (k->has_new_nodes)
        TRY(find_serving(k, err));
    if (k->has_new_nodes || k->has_new_policy)
        TRY(check_secrets(k, err));
    for (size_t i = 0; i < ENTRIES_MAX; i++)
        if (k->policies[i].is_new)
            check_absent_owners(k, i);
    if (k->has_new_nodes)
        check_quorums(k);
    return 0;
}

int outage_check(const struct outage_change *c, struct outage_report *ret, struct err *err)
{
    struct checking k = {.change = c,
                         .report = ret,
                         .before = {.roster = c->roster_before, .status = c->status_after},
                         .after = {.roster = c->roster_after, .status = c->status_after},
                         .has_new_nodes = has_new_nodes(c->roster_before, c->roster_after)};
    *ret = (struct outage_report){.count = 0};
    buf_init(&ret->lines, (size_t)OUTAGE_NAMED_MAX * 3 * ERR_TEXT_MAX);
    int rc = run(&k, err);
    for (struct policy_change *p = k.policies; p < k.policies + ENTRIES_MAX; p++) {
        document_unref(p->before);
        document_unref(p->after);
        free(p->has_envelope);
    }
    free(k.nodes);
    return rc;
}

void outage_done(struct outage_report *r)
{
    buf_done(&r->lines);
}

void outage_print(const struct outage_report *r)
{
    if (r->lines.len > 0)
        (void)fwrite(r->lines.p, 1, r->lines.len, stderr);
    if (r->count > OUTAGE_NAMED_MAX)
        (void)fprintf(stderr, "enfilade:   and %zu more\n", r->count - OUTAGE_NAMED_MAX);
}

int outage_refuse(const struct outage_report *r, bool is_allowed, bool is_quiet, struct err *err)
{
    if (r->count == 0)
        return 0;
    if (!is_quiet && (is_allowed || r->count > 1)) {
        (void)fprintf(stderr, "enfilade: %s:\n", is_allowed ? "warning: this outage was allowed" : "with this change");
        outage_print(r);
    }
    if (is_allowed)
        return 0;
    return err_set(err, ERR_USAGE, "nothing was published, because %s. %s; --" OUTAGE_OPTION " publishes it anyway",
                   r->first,
                   r->closed_count > 0 ? "Have the owners sign or run `enfilade reseal` first"
                                       : "First start or remove (`enfilade node remove`) the nodes that are down; only "
                                         "adding a third HSM node always causes a short outage");
}

/* ---- roots */

static int lacks_successor(const char *type, const char *name, struct err *err)
{
    return err_set(err, ERR_DOCUMENTS,
                   "the %s%s%s would become invalid: the new root gives its role to other keys. Sign the next %s with "
                   "them and publish both in one command",
                   type, name[0] != '\0' ? " " : "", name, type);
}

int outage_check_root(const struct shelf *s, const struct document *status, bool with_status, struct err *err)
{
    const struct document *root = shelf_find(s, DOCUMENT_ROOT, BYTES_NONE);
    const struct status_entry *named =
        status != NULL ? active_versions_entry(&status->status, DOCUMENT_ROOT, "") : NULL;
    if (root == NULL || named == NULL || named->version >= root->version)
        return 0;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        bool is_halted = e->type == DOCUMENT_POLICY && status_halts(status, BYTES_NONE, bytes_str(e->name));
        if (!is_halted && !shelf_binds(s, e->type) && shelf_find(s, e->type, bytes_str(e->name)) == NULL)
            return lacks_successor(document_type_name(e->type), e->name, err);
    }
    return with_status && shelf_find(s, DOCUMENT_STATUS, BYTES_NONE) == NULL ? lacks_successor("status", "", err) : 0;
}

/* Read backwards, a status that revokes, halts or withdraws more takes something back. */
bool outage_stops_more(const struct shelf *s, const struct document *before, const struct document *after)
{
    const struct root *root = &shelf_find(s, DOCUMENT_ROOT, BYTES_NONE)->root;
    struct document lists = *after;
    lists.status.document_count = 0;
    return succession_status(&lists, before, root, root, NULL) == ERR_THRESHOLD;
}
