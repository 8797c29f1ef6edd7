/* describe_in_force: uses the sentences that describe a change, and moves them into a section of their own. */
#include "orchestrator/admin/describe/describe_in_force.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/shelf_parts.h"
#include "common/documents/shelf_roots.h"
#include "common/documents/team.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/describe/describe_policy.h"
#include "orchestrator/admin/remote/remote_rosters.h"

struct listing {
    const struct in_force_request *request;
    const struct document *status_document; /* may be NULL */
    const struct status *status;
    struct change_words words;
    struct access_names workloads, revoked;
    bool is_grouped;
    const struct note_key *reader; /* what this key has signed is left out; NULL for the whole list */
};

/* ---- who needs the list */

static bool is_signed_by(const struct note_key *key, struct bytes note)
{
    bool is_signed = false;
    struct bytes text;
    return note_verify_forms(SIGNATURE_ANY_FORM, note, key, 1, &is_signed, &text, NULL) == 0 && is_signed;
}

static bool has_signed(const struct note_key *key, const struct document *d)
{
    return key != NULL && d != NULL && is_signed_by(key, d->note);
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
        knows_any = has_signed(q->signer, describe_find_policy(q->base, q->live, &status->documents[i]));
    return q->signer != NULL && !knows_any;
}

/* Whoever signs a roster counts as knowing it afterwards, so they must first read the versions that they have missed.
 */
static bool needs_roster(const struct in_force_request *q)
{
    return q->replaces_roster && q->signer != NULL && !has_signed(q->signer, shelf_roster(q->base)) &&
           role_keys_include(&shelf_root(q->base)->root.role[ROLE_ROSTER], q->signer->public);
}

/* ---- what the reader has missed */

static const struct document *find_known_root(const struct listing *k, const struct document *root)
{
    for (size_t i = shelf_roots_count(k->request->live); i-- > 0;) {
        const struct document *earlier = shelf_roots_at(k->request->live, i);
        if (earlier->version < root->version && has_signed(k->reader, earlier))
            return earlier;
    }
    return NULL;
}

struct roster_search {
    const struct note_key *reader;
    const struct document *current;
    struct document *known; /* a reference, or NULL */
};

/* A node cannot forge the reader's signature. If it leaves a roster out, the reader gets a longer list. */
static bool consider_roster(void *search, struct bytes note)
{
    struct roster_search *s = search;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    struct bytes text;
    if (!is_signed_by(s->reader, note) || note_text(note, &text, NULL) != 0 ||
        document_parse(text, "a past roster", &d, NULL) != 0)
        return true;

    const bool is_earlier_roster =
        d->type == DOCUMENT_ROSTER && str_equal(d->network, s->current->network) && d->version < s->current->version;
    if (is_earlier_roster && (s->known == NULL || d->version > s->known->version)) {
        document_unref(s->known);
        s->known = document_ref(d);
    }
    return true;
}

static struct document *fetch_known_roster(const struct listing *k, const struct document *roster)
{
    CLEANUP(remote_rosters_done) struct remote_rosters rosters = {0};
    struct roster_search search = {.reader = k->reader, .current = roster};
    const struct past_nodes *past = remote_rosters_past(&rosters, k->request->remote);
    if (past != NULL && k->reader != NULL)
        (void)!past->each_roster(past->source, consider_roster, &search);
    return search.known;
}

static void list_member(const struct document *root, const char *prefix, enum team_role role,
                        const struct note_key *key, struct change_words *w)
{
    change_words_add(w, WORDS_CHANGES, "The names %s* have the %s %s.", prefix,
                     role == TEAM_HOLDER ? "owner" : "writer", describe_key(root, key).text);
}

/* A change only appends lines, but a root that was written by hand can also replace them. */
static void list_new_members(const struct document *known, const struct document *root, struct change_words *w)
{
    for (size_t i = 0; i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (i < known->root.team_line_count && team_lines_are_same(line, &known->root.team_lines[i]))
            continue;

        if (line->role == TEAM_REMOVED)
            change_words_add(w, WORDS_CHANGES, "Remove %s from the names %s*.", describe_key(root, &line->key).text,
                             line->prefix);
        else
            list_member(root, line->prefix, line->role, &line->key, w);
    }
}

static void add_lines(struct listing *k, const char *label, const struct buf *lines)
{
    struct bytes line;
    for (struct cursor c = {buf_view(lines)}; cursor_line(&c, &line) == 0;)
        change_words_add(&k->words, WORDS_CHANGES, "  %s%.*s", label, PRINTF_BYTES(line));
    k->words.lines[WORDS_CHANGES].failed |= !buf_ok(lines);
}

/* The other sections advise those who are about to make such a change. */
static int list_missed(struct listing *k, const struct document *known, const struct document *current, struct err *err)
{
    CLEANUP(change_words_done) struct change_words w;
    change_words_init(&w);
    w.is_brief = w.is_grouped = w.is_short = true;
    if (current->type == DOCUMENT_ROSTER) {
        TRY(describe_roster(NULL, &(struct change_document){.before = known, .next = (struct document *)current}, &w,
                            err));
    } else {
        describe_root(known, current, NULL, &w);
        list_new_members(known, current, &w);
    }

    if (w.lines[WORDS_CHANGES].len + w.lines[WORDS_ACCESS].len + w.lines[WORDS_WEAKER].len > 0)
        change_words_add(&k->words, WORDS_CHANGES, "Since you last signed a change of the %s, others have signed this:",
                         current->type == DOCUMENT_ROSTER ? "nodes" : "keys");
    add_lines(k, "", &w.lines[WORDS_CHANGES]);
    add_lines(k, "", &w.lines[WORDS_ACCESS]);
    add_lines(k, "Weaker: ", &w.lines[WORDS_WEAKER]);
    return 0;
}

/* ---- the list */

static void list_members(struct listing *k, const struct document *root, const struct root_owner *o,
                         enum team_role role)
{
    const struct note_key *members[TEAM_MEMBERS_MAX];
    const size_t count = team_members(&root->root, o, role, members);
    for (size_t i = 0; i < count; i++)
        list_member(root, o->prefix, role, members[i], &k->words);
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
    else if (!is_revoked || !k->is_grouped)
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
        const struct document *policy = describe_find_policy(k->request->base, k->request->live, e);
        if (policy != NULL && k->request->is_full)
            TRY(describe_policy_in_full(policy, "it is in force", &k->words, err));
        else if (e->type == DOCUMENT_POLICY && !has_signed(k->reader, policy))
            access_names_add(&names, e->name);
    }

    if (names.count > 0)
        change_words_add(&k->words, WORDS_CHANGES, "Policies: %s. %s", access_names_describe(&names).text,
                         k->request->is_full ? "Their text is not loaded; `enfilade plan --export FILE` writes it."
                                             : "--full shows their rules.");
    return 0;
}

static int list_roster(struct listing *k, struct err *err)
{
    const struct document *roster = shelf_roster(k->request->base);
    if (roster == NULL || has_signed(k->reader, roster))
        return 0;

    CLEANUP_POINTER(document_unref) struct document *known = fetch_known_roster(k, roster);
    if (known != NULL)
        return list_missed(k, known, roster, err);
    return describe_roster_in_force(roster, &k->words, err);
}

static int list_root(struct listing *k, struct err *err)
{
    const struct document *root = shelf_root(k->request->base);
    if (root == NULL || has_signed(k->reader, root))
        return 0;

    const struct document *known = find_known_root(k, root);
    if (known != NULL)
        return list_missed(k, known, root, err);

    describe_root_in_force(root, k->request->next_root, &k->words);
    list_owners(k, root);
    return 0;
}

/* The nodes keep no earlier inventories, so a reader who has missed one gets all names. */
static int list_all(struct listing *k, struct err *err)
{
    TRY(list_roster(k, err));
    TRY(list_root(k, err));

    const struct document *inventory = shelf_inventory(k->request->base);
    if (inventory != NULL && !has_signed(k->reader, inventory))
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
                        .is_grouped = w->is_grouped,
                        .reader = w->is_grouped ? q->signer : NULL};
    const bool needs_all = is_needed(q, k.status);
    if ((!needs_all && !needs_roster(q)) || mutant("SHOWS_IN_FORCE"))
        return 0;

    change_words_init(&k.words);
    const int rc = needs_all ? list_all(&k, err) : list_roster(&k, err);
    for (size_t i = 0; i < WORDS_SECTIONS; i++) {
        buf_put(&w->lines[WORDS_IN_FORCE], buf_view(&k.words.lines[i]));
        w->lines[WORDS_IN_FORCE].failed |= !buf_ok(&k.words.lines[i]);
    }
    change_words_done(&k.words);
    return rc;
}
