/* describe_in_force: uses the sentences that describe a change, and moves them into a section of their own. */
#include "orchestrator/admin/describe/describe_in_force.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/describe/describe_inside.h"

struct listing {
    const struct in_force_request *request;
    const struct document *status_document; /* may be NULL */
    const struct status *status;
    struct change_words words;
    struct access_names workloads, revoked;
    bool is_shortened;
};

static const struct document *find_policy(const struct in_force_request *q, const struct status_entry *e)
{
    const struct document *policy = change_draft_policy(q->base, e);
    return policy != NULL ? policy : shelf_find_hash(q->live, DOCUMENT_POLICY, e->hash);
}

/* ---- who needs the list */

static bool has_signed(const struct note_key *key, const struct document *d)
{
    bool is_signed = false;
    struct bytes text;
    return key != NULL && d != NULL &&
           note_verify_forms(SIGNATURE_ANY_FORM, d->note, key, 1, &is_signed, &text, NULL) == 0 && is_signed;
}

static bool is_needed(const struct in_force_request *q, const struct status *status)
{
    const bool knows_root = has_signed(q->signer, shelf_root(q->base));
    const bool knows_roster = has_signed(q->signer, shelf_roster(q->base));
    const bool knows_inventory = has_signed(q->signer, shelf_inventory(q->base));
    if (q->next_root != NULL)
        return !(knows_root && knows_roster && knows_inventory);

    bool knows_any = knows_root || knows_roster || knows_inventory;
    for (size_t i = 0; i < status->document_count && !knows_any; i++)
        knows_any = has_signed(q->signer, find_policy(q, &status->documents[i]));
    return q->signer != NULL && !knows_any;
}

/* ---- the list */

static void list_members(struct listing *k, const struct document *root, const struct root_owner *o,
                         enum team_role role)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(&root->root, o, role, members);
    for (size_t i = 0; i < count; i++)
        change_words_add(&k->words, WORDS_CHANGES, "The names %s* have the %s %s.", o->prefix,
                         role == TEAM_HOLDER ? "owner" : "writer", describe_key(root, members[i]).text);
}

static void list_owners(struct listing *k, const struct document *root)
{
    if (!k->request->is_full && root->root.owner_count > ACCESS_NAMES_SHOWN) {
        change_words_add(&k->words, WORDS_CHANGES, "%zu prefixes have owners, which --full shows.",
                         root->root.owner_count);
        return;
    }

    for (size_t i = 0; i < root->root.owner_count; i++) {
        list_members(k, root, &root->root.owners[i], TEAM_HOLDER);
        list_members(k, root, &root->root.owners[i], TEAM_WRITER);
    }
}

static int list_workload(void *arg, const struct device *d)
{
    struct listing *k = arg;
    const bool is_revoked =
        k->status_document != NULL && status_revokes(k->status_document, REVOKED_DEVICE, bytes_str(d->id));
    if (is_revoked)
        access_names_add(&k->revoked, d->id);

    if (k->request->is_full)
        describe_workload_in_force(d, &k->words);
    else if (!is_revoked || !k->is_shortened)
        access_names_add(&k->workloads, d->id);
    return 0;
}

static void list_workloads(struct listing *k, const struct document *inventory)
{
    shelf_share_parts(k->request->live, inventory->parts);
    const int rc = devices_each(inventory, list_workload, k, &(struct err){0});
    if (k->workloads.count > 0)
        change_words_add(&k->words, WORDS_CHANGES, "Workloads: %s. --full shows their keys.",
                         access_names_describe(&k->workloads).text);
    if (k->revoked.count > 0)
        change_words_add(&k->words, WORDS_CHANGES, "Removed or revoked workloads: %s.",
                         access_names_describe(&k->revoked).text);
    if (rc != 0)
        change_words_add(&k->words, WORDS_CHANGES, "The inventory has further workloads, which this machine lacks.");
}

static int list_policies(struct listing *k, struct err *err)
{
    struct access_names names = {.count = 0};
    for (size_t i = 0; i < k->status->document_count; i++) {
        const struct status_entry *e = &k->status->documents[i];
        const struct document *policy = k->request->is_full ? find_policy(k->request, e) : NULL;
        if (policy != NULL)
            TRY(describe_all_conditions(policy, "it is in force", &k->words, err));
        else if (e->type == DOCUMENT_POLICY)
            access_names_add(&names, e->name);
    }

    if (names.count > 0)
        change_words_add(&k->words, WORDS_CHANGES, "Policies: %s. %s", access_names_describe(&names).text,
                         k->request->is_full ? "Their text is not loaded; `enfilade plan --export FILE` writes it."
                                             : "--full shows their rules.");
    return 0;
}

static int list_all(struct listing *k, struct err *err)
{
    const struct shelf *base = k->request->base;
    const struct document *root = shelf_root(base), *roster = shelf_roster(base), *inventory = shelf_inventory(base);
    const bool knows_nodes_and_keys =
        k->is_shortened && has_signed(k->request->signer, root) && has_signed(k->request->signer, roster);
    if (roster != NULL && !knows_nodes_and_keys)
        TRY(describe_roster_in_force(roster, &k->words, err));
    if (root != NULL && !knows_nodes_and_keys) {
        describe_root_in_force(root, k->request->next_root, &k->words);
        list_owners(k, root);
    }
    if (inventory != NULL)
        list_workloads(k, inventory);
    return list_policies(k, err);
}

int describe_in_force(const struct in_force_request *q, struct change_words *w, struct err *err)
{
    static const struct status no_status;
    const struct document *status = q->status != NULL ? q->status : shelf_last_status(q->base);
    struct listing k = {.request = q,
                        .status_document = status,
                        .status = status != NULL ? &status->status : &no_status,
                        .is_shortened = w->is_grouped};
    if (!is_needed(q, k.status) || mutant("SHOWS_IN_FORCE"))
        return 0;

    change_words_init(&k.words);
    const int rc = list_all(&k, err);
    for (size_t i = 0; i < WORDS_SECTIONS; i++) {
        buf_put(&w->lines[WORDS_IN_FORCE], buf_view(&k.words.lines[i]));
        w->lines[WORDS_IN_FORCE].failed |= !buf_ok(&k.words.lines[i]);
    }
    change_words_done(&k.words);
    return rc;
}
