/* describe: goes through the phases, and compares rosters, inventories and dates. */
#include "orchestrator/admin/describe/describe.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "common/documents/former_nodes.h"
#include "common/documents/lifetime.h"
#include "common/documents/revoked.h"
#include "common/documents/roster_keys.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/change/change_devices.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/join/roster_entry.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_request.h"
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOKUPS_MAX 16u       /* for more workloads, one listing of all requests saves round trips */
#define FINGERPRINTS_SHOWN 4u /* a workload posts another request when its measurements change */

/* ---- nodes */

static int add_node(const char *verb, const struct document *roster, const struct roster_node *n,
                    struct change_words *w, struct err *err)
{
    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    TRY(join_request_node_fingerprint(n, roster->network, fingerprint, err));

    CLEANUP(buf_done) struct buf addresses = {.max = 1024};
    for (size_t i = 0; i < n->address_count; i++)
        buf_printf(&addresses, " %s", n->addresses[i]);

    char succeeds[sizeof(name_text) + 32] = "";
    for (size_t i = 0; i < roster->roster.successor_count; i++)
        if (str_equal(roster->roster.successors[i].successor, n->name))
            (void)snprintf(succeeds, sizeof(succeeds), " It is the successor of %s.",
                           roster->roster.successors[i].replaced);

    change_words_add(w, WORDS_CHANGES, "%s node %s (fingerprint %s) at%.*s:%s%s%s region %s, operator %s, vendor %s.%s",
                     verb, n->name, fingerprint, PRINTF_BYTES(addresses), (n->roles & NODE_HSM) != 0 ? " HSM," : "",
                     (n->roles & NODE_MIRROR) != 0 ? " mirror," : "",
                     (n->roles & NODE_CONFIG) != 0 ? " configuration server," : "", n->region, n->operator_, n->vendor,
                     succeeds);

    if ((n->roles & NODE_HSM) != 0 && !roster_shares_in_token(n))
        change_words_add(w, WORDS_WEAKER, "Node %s has profile %" PRIu64 ", so its shares pass through host memory.",
                         n->name, n->profile);
    return 0;
}

static void collect_new_hsms(const struct change_document *d, json_t *nodes, struct change_words *w)
{
    const struct roster *next = &d->next->roster;
    for (const struct roster_node *n = next->nodes; n < next->nodes + next->count; n++) {
        const struct roster_node *old = roster_find(d->before, bytes_str(n->name));
        if ((n->roles & NODE_HSM) == 0 || (old != NULL && (old->roles & NODE_HSM) != 0))
            continue;

        json_auto_t *part = json_pack("{s++b}", n->name, " of operator ", n->operator_, true);
        w->lines[WORDS_ACCESS].failed |= json_object_update(nodes, part) != 0;
        w->gives_access = true;
    }
}

static void describe_new_hsms(const struct change_document *documents, size_t count, struct change_words *w)
{
    json_auto_t *nodes = json_object();
    for (size_t i = 0; i < count; i++)
        if (documents[i].next->type == DOCUMENT_ROSTER)
            collect_new_hsms(&documents[i], nodes, w);

    if (w->is_grouped && json_object_size(nodes) > 1) {
        json_auto_t *list = change_words_list(nodes, " and ");
        change_words_add(w, WORDS_WEAKER, "Nodes %s can receive shares of secrets from now on.",
                         list != NULL ? json_string_value(list) : "that this change adds");
        return;
    }
    for (EACH_MEMBER(i, nodes))
        change_words_add(w, WORDS_WEAKER, "Node %s can receive shares of secrets from now on.",
                         json_object_iter_key(i));
}

static int describe_node(const struct change_document *d, const struct roster_node *n, struct change_words *w,
                         struct err *err)
{
    const struct roster_node *old = roster_find(d->before, bytes_str(n->name));
    if (old == NULL)
        return add_node("Add", d->next, n, w, err);
    char fields[ROSTER_ENTRY_CHANGES_MAX];
    if (!roster_entry_differs(old, n, fields))
        return 0;

    TRY(add_node("Update", d->next, n, w, err));
    change_words_add(w, WORDS_CHANGES, "These fields of node %s differ:%s.", n->name, fields);
    if (!roster_keys_lists(old, roster_keys_newest(n)))
        change_words_add(
            w, WORDS_CHANGES,
            "Secrets will be sealed to a new key of node %s. Compare its fingerprint with the node's operator.",
            n->name);
    if (!roster_keys_lists(n, roster_keys_current(old)) || !roster_keys_lists(n, roster_keys_newest(old)))
        change_words_add(w, WORDS_CHANGES, "Node %s no longer opens the shares under one of its seal keys.", n->name);

    if (!str_equal(old->region, n->region) || !str_equal(old->operator_, n->operator_) ||
        !str_equal(old->vendor, n->vendor))
        change_words_add(w, WORDS_WEAKER, "Policies no longer count node %s as region %s, operator %s, vendor %s.",
                         n->name, old->region, old->operator_, old->vendor);
    return 0;
}

static void describe_retention(uint64_t before_days, uint64_t next_days, struct change_words *w)
{
    if (next_days == before_days)
        return;
    if (next_days == 0)
        change_words_add(w, WORDS_CHANGES, "Log entries are no longer pruned by age.");
    else
        change_words_add(w, before_days == 0 || next_days < before_days ? WORDS_WEAKER : WORDS_CHANGES,
                         "Log entries are pruned after %" PRIu64 " days.", next_days);
}

int describe_roster(const struct change *c, const struct change_document *d, struct change_words *w, struct err *err)
{
    assert(d->before != NULL); /* the base of a change has a roster */
    const struct roster *before = &d->before->roster, *next = &d->next->roster;
    for (size_t i = 0; i < before->count; i++) {
        const struct roster_node *n = &before->nodes[i];
        const bool keeps_key = former_nodes_has_log_key(next, n->name, n->log.public);
        if (roster_find(d->next, bytes_str(n->name)) != NULL)
            continue;

        change_words_add(w, WORDS_CHANGES, "Remove node %s.%s", n->name,
                         keeps_key && !w->is_short ? " (The roster keeps its log key, as that of a former node.)" : "");
        if (!w->is_short)
            change_words_add(w, WORDS_CHANGES,
                             "Once no secret needs %s, destroy its keys and their backups, because older rosters still "
                             "list them.",
                             n->name);
    }

    if (c == NULL) /* a change has one sentence for all of its steps */
        describe_new_hsms(d, 1, w);
    for (size_t i = 0; i < next->count; i++) {
        const struct roster_node *n = &next->nodes[i];
        TRY(describe_node(d, n, w, err));
        TRY(describe_attestation(c, roster_find(d->before, bytes_str(n->name)), n, w, err));
    }

    if (c != NULL && c->restore_since_ms == 0 && d->next->version > d->before->version + 1)
        change_words_add(w, WORDS_CHANGES,
                         "The roster skips to version %" PRIu64
                         ", so that nodes refuse those that were signed in advance.",
                         d->next->version);
    describe_former(before, next, w);
    describe_retention(before->retention_days, next->retention_days, w);

    /* The rule concerns one step, and a reader of published rosters may have missed those in between. */
    struct err why = {0};
    const bool is_one_step = c != NULL || d->next->version == d->before->version + 1;
    if (is_one_step && succession_roster(d->before, d->next, &why) != 0)
        change_words_add(w, WORDS_WEAKER, "The roster %s.", why.text);
    return 0;
}

int describe_roster_in_force(const struct document *roster, struct change_words *w, struct err *err)
{
    for (size_t i = 0; i < roster->roster.count; i++)
        TRY(add_node("The network has", roster, &roster->roster.nodes[i], w, err));
    describe_retention(0, roster->roster.retention_days, w);
    return 0;
}

/* ---- workloads */

struct workloads {
    const char *network;
    struct remote *remote; /* NULL without a connection, and once all requests are listed */
    size_t lookup_count;
    struct remote_items requests;
    struct change_words *words;
};

static void list_requests(struct workloads *k, struct join_topic topic)
{
    const bool lists_all = k->lookup_count++ == LOOKUPS_MAX;
    remote_items_done(&k->requests);
    (void)!remote_items_list(k->remote, lists_all ? "request/" : topic.text, true, &k->requests, &(struct err){0});
    if (lists_all)
        k->remote = NULL;
}

/* A change does not carry the requests, and anybody can post one. So a fingerprint is shown only if its request has the
 * name and all keys of the row. Whoever finds it equal to the one that `enroll` printed has compared all of those. */
static void add_fingerprints(struct workloads *k, const struct device *d, struct description *to)
{
    const struct join_topic topic = join_items_topic(d->key_hash, "keys");
    if (k->remote != NULL)
        list_requests(k, topic);

    size_t count = 0;
    for (size_t i = 0; i < k->requests.count && count < FINGERPRINTS_SHOWN; i++) {
        const struct remote_item *item = &k->requests.at[i];
        if (!str_equal(item->topic, topic.text))
            continue;

        CLEANUP(join_request_done) struct join_request q = {0};
        if (join_request_parse(item->body, k->network, JOIN_WORKLOAD, &q, NULL) != 0)
            continue;
        if (!str_equal(q.device.id, d->id) || !change_devices_have_same_keys(&q.device, d))
            continue;

        char fingerprint[JOIN_FINGERPRINT_LEN + 1];
        join_request_fingerprint(item->body, fingerprint);
        description_add(to, " or ", "fingerprint %s", fingerprint);
        count++;
    }

    if (count == FINGERPRINTS_SHOWN)
        *to = (struct description){""}; /* the right one may be missing, so the keys are shown */
}

static void add_hash(const char *what, struct bytes value, struct description *to)
{
    char hex[2 * sizeof((struct device){0}.chip_id) + 1]; /* the longest of the values */
    hex_encode(value, hex);
    if (!bytes_is_zero(value))
        description_add(to, ", ", "%s %s", what, hex);
}

static void add_workload(const char *verb, struct workloads *k, const struct device *next)
{
    struct change_words *w = k->words;
    struct description keys = {""};
    add_fingerprints(k, next, &keys);
    if (keys.text[0] == '\0' || !w->is_brief) {
        add_hash("key", BYTES_OF(next->key_hash), &keys);
        add_hash("attestation key", BYTES_OF(next->ak_hash), &keys);
        add_hash("endorsement key", BYTES_OF(next->ek_hash), &keys);
        add_hash("chip", BYTES(next->chip_id, next->chip_id_len), &keys);
    }

    const char *hardware = !bytes_is_zero(BYTES_OF(next->ak_hash)) ? "with a TPM"
                           : next->chip_id_len > 0                 ? "bound to a chip"
                                                                   : "without a TPM";
    change_words_add(w, WORDS_CHANGES, "%s workload %s, %s (%s).", verb, next->id, hardware, keys.text);
}

void describe_workload_in_force(const struct device *d, struct change_words *w)
{
    add_workload("The inventory has", &(struct workloads){.words = w}, d);
}

static int describe_device(void *arg, const struct device *before, const struct device *next)
{
    struct workloads *k = arg;
    struct change_words *w = k->words;
    if (next == NULL) {
        change_words_add(w, WORDS_WEAKER, "Workload %s leaves the inventory, so its name can be used again.",
                         before->id);
        return 0;
    }

    add_workload(before == NULL ? "Add" : "Update", k, next);
    if (before != NULL)
        change_words_add(w, WORDS_WEAKER, "Workload %s has new keys.", next->id);
    return 0;
}

int describe_inventory(struct remote *r, const struct change_document *d, struct change_words *w, struct err *err)
{
    struct workloads k = {.network = d->next->network, .remote = r, .words = w};
    const int rc = change_devices_each(d, describe_device, &k, err);
    remote_items_done(&k.requests);
    return rc;
}

/* ---- phases */

static void describe_version(const struct change_document *d, struct change_words *w)
{
    const struct document *next = d->next;
    const char *what = next->type == DOCUMENT_POLICY ? "policy " : "the ";
    const char *name = next->type == DOCUMENT_POLICY ? next->name : document_type_name(next->type);

    const bool is_endless = next->expires_ms == LIFETIME_ENDLESS;
    change_words_add(w, WORDS_CHANGES, "Publish version %" PRIu64 " of %s%s, which %s%.10s.", next->version, what, name,
                     is_endless ? "does not expire" : "expires on ",
                     is_endless ? "" : time_text(next->expires_ms).text);

    /* A policy's lifetime is compared with its rules. lifetimes_parse may have added a second. */
    if (next->type == DOCUMENT_POLICY || d->before == NULL || lifetime_of(next) <= lifetime_of(d->before) + 1000)
        return;

    const uint64_t before_days = lifetime_of(d->before) / DAY_MS;
    if (is_endless)
        change_words_add(w, WORDS_WEAKER, "The %s no longer expires after %" PRIu64 " days.", name, before_days);
    else
        change_words_add(w, WORDS_WEAKER, "The %s is valid for %" PRIu64 " days instead of %" PRIu64 ".", name,
                         lifetime_of(next) / DAY_MS, before_days);
}

static int describe_document(const struct change *c, const struct shelf *live, struct remote *r,
                             const struct change_document *d, struct change_words *w, struct err *err)
{
    if (d == change_kept_baseline(c)) {
        change_words_add(
            w, WORDS_CHANGES,
            "The administrators sign their last status again, for workloads and nodes that have missed it.");
        return 0;
    }
    if (d->next->type == DOCUMENT_STATUS) {
        const struct status *s = &d->next->status;
        change_words_add(w, WORDS_CHANGES,
                         "The administrators sign a status with %zu revocation%s, %zu halt%s and %zu withdrawal%s%s.",
                         s->revocation_count, description_plural(s->revocation_count), s->halt_count,
                         description_plural(s->halt_count), s->withdrawal_count,
                         description_plural(s->withdrawal_count), d->next->parts != NULL ? ", and more in parts" : "");
        return 0;
    }
    if (d->before != NULL && bytes_equal(d->before->text, d->next->text)) {
        change_words_add(w, WORDS_CHANGES, "The policy role signs the unchanged policy %s again.", d->next->name);
        return describe_policy(c, d, w, err); /* a stolen key may have published it */
    }

    if (d->next->type == DOCUMENT_REMOVAL) /* it is described with the root that names it */
        return 0;

    const bool is_obvious = c->base_root->root.is_founding && d->next->expires_ms == LIFETIME_ENDLESS &&
                            (d->before == NULL || d->before->expires_ms == LIFETIME_ENDLESS);
    if (!w->is_grouped || !is_obvious)
        describe_version(d, w);
    switch (d->next->type) {
    case DOCUMENT_ROOT:
        describe_returning_keys(d->before, d->next, live, w);
        describe_root(d->before, d->next, r, w);
        describe_leaving_keys(c, d, live, w);
        describe_teams(c, d, r, w);
        return 0;
    case DOCUMENT_ROSTER:
        return describe_roster(c, d, w, err);
    case DOCUMENT_INVENTORY:
        if (c->drop != NULL) /* it is described with the edit */
            return 0;
        return describe_inventory(r, d, w, err);
    case DOCUMENT_POLICY:
        return describe_policy(c, d, w, err);
    case DOCUMENT_STATUS:
    case DOCUMENT_ENVELOPE:
    case DOCUMENT_CHAIN:
    case DOCUMENT_RECORD:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return err_set(err, ERR_FORMAT, "a change may not contain this type of document");
}

/* A change has only the id. That is a hash of the name, so a node cannot make up another name. */
static void describe_lifted_withdrawal(const struct change *c, struct remote *r, const char *id, struct change_words *w)
{
    const struct withdrawal *row = change_find_withdrawal(c->base_status, id);
    CLEANUP(remote_secret_done) struct remote_secret held = {.count = 0};
    const char *kind = "envelope", *name = id;
    const bool is_held = r != NULL && row != NULL &&
                         remote_secret_get_latest(r, row->owner, row->envelope, &held, NULL, &(struct err){0}) == 0 &&
                         held.count > 0;
    if (is_held && revoked_names_withdrawal(c->network, held.envelopes[0]->envelope.secret_name, row)) {
        kind = "secret";
        name = held.envelopes[0]->envelope.secret_name;
    }

    change_words_add(w, WORDS_CHANGES, "Lift the withdrawal of %s %s in the status.", kind, name);
    change_words_add(w, WORDS_WEAKER, "All versions of %s %s that only the status withdraws can be opened again.", kind,
                     name);
}

static void describe_drop(const struct change_drop *drop, struct change_words *w)
{
    struct bytes left = buf_view(&drop->rows);
    for (const struct part_row *row; (row = part_row_next(PART_DEVICES, &left)) != NULL;) {
        const struct bytes id = part_row_value(row, DEVICE_ID);
        change_words_add(w, WORDS_CHANGES, "Drop workload %.*s and its revocation. Its key stays refused.",
                         PRINTF_BYTES(id));
    }
    change_words_add(w, WORDS_WEAKER,
                     "The inventory role can enrol their names and TPMs again, with new keys. `enfilade add` then "
                     "takes those names out of the other policies, but a network file does not.");
}

static void describe_edit(const struct change *c, struct remote *r, const struct change_edit *e, struct change_words *w)
{
    if (e->kind == CHANGE_REVOKE_NODE)
        change_words_add(w, WORDS_CHANGES, "Revoke node %s. Its name cannot be used again.", e->name);
    if (e->kind == CHANGE_REVOKE_DEVICE)
        change_words_add(w, WORDS_CHANGES, "Revoke workload %s. Its name and TPM stay taken until it is dropped.",
                         e->name);
    if (e->kind == CHANGE_REVOKE_KEY)
        change_words_add(
            w, WORDS_ACCESS,
            "The present key of %s is revoked in all policies. It can no longer approve, and any standing "
            "approvals, vouchers, builds and issuer keys that it has signed are void. That cannot be undone.",
            describe_key(c->base_root, e->key).text);
    if (e->kind == CHANGE_HALT_POLICY)
        change_words_add(w, WORDS_CHANGES, "Halt policy %s. Only the administrators can lift a halt.", e->name);

    if (e->kind == CHANGE_LIFT_REVOCATION) {
        change_words_add(w, WORDS_CHANGES, "Lift the revocation of node %s. All other revocations stay.", e->name);
        change_words_add(w, WORDS_WEAKER,
                         "Whoever has the keys of %s can use its shares again while a roster lists it.", e->name);
    }
    if (e->kind == CHANGE_LIFT_DEVICE && revoked_is_member_id(e->name)) {
        const char *name = members_name_of(c->base_root, e->name);
        change_words_add(w, WORDS_CHANGES, "Lift the revocation of member %s. All other revocations stay.", name);
        change_words_add(
            w, WORDS_WEAKER,
            "Whoever has the key of %s can publish versions again, even those that were refused meanwhile.", name);
    } else if (e->kind == CHANGE_LIFT_DEVICE) {
        change_words_add(w, WORDS_CHANGES, "Lift the revocation of workload %s. All other revocations stay.", e->name);
        change_words_add(w, WORDS_WEAKER, "Whoever has the keys of workload %s can open its secrets again.", e->name);
    }
    if (e->kind == CHANGE_DROP_DEVICES)
        describe_drop(e->drop, w);
    if (e->kind == CHANGE_LIFT_WITHDRAWAL)
        describe_lifted_withdrawal(c, r, e->name, w);

    const struct value_text issued = time_text(c->base_status->issued_ms);
    if (e->kind == CHANGE_RESET_CLOCK) {
        change_words_add(w, WORDS_CHANGES,
                         "Reset the clock: void status %" PRIu64 " of %s and all earlier ones, and let each log "
                         "continue at the present time.",
                         c->base_status->version, issued.text);
        change_words_add(w, WORDS_WEAKER,
                         "Each node trusts its own clock once, even if that was set back. Whatever has expired since "
                         "the time that it shows is valid again.");
        change_words_add(w, WORDS_WEAKER, "Quotas that have already been used may start again at zero.");
    }
    if (e->kind == CHANGE_LIFT_HALT) {
        change_words_add(w, WORDS_CHANGES, "Lift the halt of %s, as listed in status %" PRIu64 " of %s.", e->name,
                         c->base_status->version, issued.text);
        change_words_add(w, WORDS_WEAKER, "Secrets that the halt of %s has stopped can be opened again.", e->name);
    }
}

/* The role that signs such an edit cannot take it back. */
static void describe_lasting(const struct change *c, enum change_edit_kind kind, const char *what,
                             struct change_words *w)
{
    struct access_names names = {.count = 0};
    for (size_t j = 0; j < c->phase_count; j++)
        for (size_t i = 0; i < c->phases[j].edit_count; i++)
            if (c->phases[j].edits[i].kind == kind)
                access_names_add(&names, c->phases[j].edits[i].name);

    if (names.count > 0)
        change_words_add(w, WORDS_WEAKER, "Only the administrators can undo the %s %s.", what,
                         access_names_describe(&names).text);
}

static void describe_restore(const struct change *c, struct change_words *w)
{
    const struct value_text since = time_text(c->restore_since_ms);

    change_words_add(w, WORDS_CHANGES, "Restore the network from backups. New versions start at %" PRIu64 ".",
                     c->documents[CHANGE_RESTORE_ROOT].next->version);

    change_words_add(
        w, WORDS_WEAKER,
        "Revocations, halts, changes and removals of secrets since %s may be missing. Find out which there "
        "were, and repeat them as soon as the nodes serve.",
        since.text);
    change_words_add(w, WORDS_WEAKER,
                     "Every log continues after a gap, without its earlier entries. Quotas start again at zero.");
    change_words_add(w, WORDS_SECRETS, "Versions that were stored since %s may be missing.", since.text);
}

static bool can_be_short(const struct change *c)
{
    for (const struct change_document *d = c->documents; d < c->documents + c->document_count; d++)
        if (d->next->type == DOCUMENT_POLICY && describe_policy_needs_conditions(c, d))
            return false;
    return true;
}

int describe_change(const struct change *c, const struct shelf *live, struct remote *r, struct change_words *w,
                    struct err *err)
{
    w->is_short &= can_be_short(c);
    if (c->restore_since_ms != 0)
        describe_restore(c, w);
    if (!c->base_root->root.is_founding)
        describe_new_hsms(c->documents, c->document_count, w);

    for (const struct change_phase *phase = c->phases; phase < c->phases + c->phase_count; phase++) {
        if (c->phase_count > 1)
            change_words_add(w, WORDS_CHANGES, "Step %td of %zu:", phase - c->phases + 1, c->phase_count);
        for (size_t i = 0; i < phase->document_count; i++)
            TRY(describe_document(c, live, r, &phase->documents[i], w, err));
        for (size_t i = 0; i < phase->edit_count; i++)
            describe_edit(c, r, &phase->edits[i], w);
    }

    describe_lasting(c, CHANGE_REVOKE_DEVICE, "revocation of workload", w);
    describe_lasting(c, CHANGE_REVOKE_NODE, "revocation of node", w);
    describe_lasting(c, CHANGE_HALT_POLICY, "halt of policy", w);
    describe_quotas(c, live, w);
    describe_moved_keys(c, live, w);
    describe_signers(c, w);
    describe_hardware(c, w);
    TRY(describe_access(c, live, r, w, err));
    if (w->has_many_removals)
        change_words_fold(w);
    return 0;
}
