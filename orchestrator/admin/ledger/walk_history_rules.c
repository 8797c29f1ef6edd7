/* walk_history_rules: weighs what the logs and the nodes say about each document, so that no single node decides. */
#include "common/base/cleanup.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/documents/policy_owners.h"
#include "common/documents/restore_floor.h"
#include "common/documents/revoked.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/pcr_entries.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/describe/describe_policy.h"
#include "orchestrator/admin/describe/describe_published.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>

/* ---- statements */

static bool is_same(const struct status_entry *a, const struct status_entry *b)
{
    return a->type == b->type && a->version == b->version && str_equal(a->name, b->name);
}

static void add_holders(struct rule_statement *s, const char *holders)
{
    for (const char *at = holders; *at != '\0';) {
        const size_t len = strcspn(at, ",");
        char name[HOLDERS_MAX_LEN + 3], all[HOLDERS_MAX_LEN + 3];
        (void)snprintf(name, sizeof(name), ",%.*s,", (int)len, at);
        (void)snprintf(all, sizeof(all), ",%s,", s->holders);

        const size_t used = strlen(s->holders);
        if (strstr(all, name) == NULL && used + len < HOLDERS_MAX_LEN)
            (void)snprintf(s->holders + used, sizeof(s->holders) - used, "%s%.*s", used > 0 ? "," : "", (int)len, at);
        at += len + (at[len] == ',');
    }
}

static void add_statement(struct walk_history *c, struct walk_record *p, const struct msg_entry_details *d,
                          const char *holders)
{
    struct status_entry says = {.type = d->type.len > 0 ? document_type_from(d->type) : DOCUMENT_ENVELOPE};
    if (d->type.len > 0) {
        says.version = d->version;
        WORDS_COPY_BYTES(says.name, name_ok(d->name) ? d->name : BYTES_NONE);
    }

    struct rule_statement **at = &p->rule_statements;
    while (*at != NULL && !is_same(&(*at)->says, &says) && !mutant("RULES_STATEMENTS"))
        at = &(*at)->next;
    if (*at == NULL) {
        *at = alloc_in(&c->batch_memory, 1, sizeof(**at));
        **at = (struct rule_statement){.says = says};
    }
    add_holders(*at, holders);
}

void walk_history_rules_take_row(struct walk_history *c, const struct log_event *e, const struct found_row *found)
{
    for (size_t i = 0; i < found->version_count; i++)
        add_statement(c, e->walk_record, found->versions[i].details, found->versions[i].holders);

    /* Of the nodes that have passed a row on, only the last is certain. */
    const char *comma = strrchr(found->holders, ','), *last = comma != NULL ? comma + 1 : found->holders;
    if (found->version_count == 0)
        add_statement(c, e->walk_record, found->details, last[0] != '\0' ? last : walk_history_node(c, e));
}

/* One node that calls a document a rule is enough to look for it, so that none can hide it by another name. */
static const struct rule_statement *find_rule(const struct rule_statement *all)
{
    const struct rule_statement *found = NULL;
    for (const struct rule_statement *s = all; s != NULL; s = s->next)
        if (row_finder_is_rule(s->says.type) && (found == NULL || strlen(s->holders) > strlen(found->holders)))
            found = s;
    return found;
}

static void copy_entries(struct walk_history *c, const struct walk_record *p, struct rule_change *row)
{
    row->entries = alloc_in(&c->memory, c->coverage.keyed_count, sizeof(*row->entries));
    for (size_t i = 0; i < p->event_count; i++) {
        const struct log_event *e = p->events[i];
        const struct rule_entry entry = {&c->coverage.logs[e->node], e->time_ms, e->follows_start};
        size_t k = 0;
        while (k < row->entry_count && row->entries[k].log != entry.log)
            k++;
        if (k == row->entry_count)
            row->entries[row->entry_count++] = entry;
    }
}

void walk_history_rules_add(struct walk_history *c, const struct walk_record *p)
{
    const struct rule_statement *rule = find_rule(p->rule_statements);
    struct status_entry is = rule != NULL ? rule->says : (struct status_entry){DOCUMENT_NONE, .version = 0};
    memcpy(is.hash, p->events[0]->link_hash, HASH_LEN);

    /* The details may be erased or hidden from an owner, or only a liar may have shown any. */
    const struct rule_statement *s = p->rule_statements;
    const bool has_second_opinion = s != NULL && (s->next != NULL || strchr(s->holders, ',') != NULL);
    if (rule == NULL && !has_second_opinion)
        is.type = rule_documents_type_of(c, is.hash);

    struct rule_change *row = is.type != DOCUMENT_NONE ? rule_documents_append(&c->rules) : NULL;
    if (row == NULL)
        return;

    row->is = is;
    row->statements = p->rule_statements;
    for (struct rule_statement **at = &row->statements; *at != NULL; at = &(*at)->next)
        *at = memcpy(alloc_in(&c->memory, 1, sizeof(**at)), *at, sizeof(**at));
    copy_entries(c, p, row);
}

static void compare_statements(struct rule_change *row)
{
    const struct document *d = row->document;
    if (d != NULL) {
        row->is.type = d->type;
        row->is.version = d->version;
        WORDS_COPY(row->is.name, d->name);
    }

    for (const struct rule_statement *s = row->statements; s != NULL; s = s->next)
        row->is_disputed |= !is_same(&s->says, &row->is);
}

/* ---- dates */

static size_t count_serving(const struct coverage *c, uint64_t time_ms)
{
    size_t count = 0;
    for (const struct covered_log *log = c->logs; log < c->logs + c->keyed_count; log++)
        count += log->is_read && log->joined_ms < time_ms && log->left_ms > time_ms;
    return count;
}

/* A node that joins logs the current documents too. The signers choose a document's date, so that alone is no proof. */
static bool is_from_joining(const struct rule_change *row, const struct rule_entry *e)
{
    const uint64_t first_ms = row->entries[0].time_ms;
    const bool is_older = (row->document != NULL ? row->document->issued_ms : first_ms) <= e->log->joined_ms;
    return is_older && (e->follows_start || first_ms < e->log->joined_ms);
}

/* It takes the middle one of the entries, so that one of three nodes cannot move a change out of a period. */
static void date_by_entries(const struct walk_history *c, struct rule_change *row)
{
    uint64_t times[COVERAGE_LOGS_MAX];
    size_t count = 0;
    for (size_t i = 0; i < row->entry_count; i++)
        if (!is_from_joining(row, &row->entries[i]))
            times[count++] = row->entries[i].time_ms;
    row->logged_ms = row->time_ms = count > 0 ? times[(count - 1) / 2] : row->entries[0].time_ms;

    const size_t serving_count = count_serving(&c->coverage, row->logged_ms);
    row->is_confirmed = 2 * row->entry_count > serving_count;

    /* All nodes log the documents again after a restore, and a node that returns logs what it has missed. */
    const struct document *d = row->document;
    const bool is_restored = row->is.version < restore_floor(c->shelf->shelf);
    const bool is_copy = d != NULL && (is_restored || (count == 0 && serving_count > row->entry_count));
    const bool may_be_copy = d != NULL && 2 * count <= serving_count && d->issued_ms + DAY_MS < row->logged_ms;
    if (is_copy || may_be_copy)
        row->time_ms = d->issued_ms;

    const bool is_logged_in_period = !is_copy && walk_history_is_in_period(&c->filter, row->logged_ms);
    row->is_listed = is_logged_in_period || walk_history_is_in_period(&c->filter, row->time_ms);
}

/* No log has the roots and rosters from before the first HSM node, a restore or pruning. */
static bool is_before_logs(const struct walk_history *c, const struct document *d)
{
    const bool has_no_log = d->issued_ms <= c->pruned_ms || count_serving(&c->coverage, d->issued_ms) == 0;
    return (d->type == DOCUMENT_ROOT || d->type == DOCUMENT_ROSTER) && has_no_log;
}

static void add_if_before_logs(void *walks, struct document *d)
{
    struct walk_history *c = walks;
    if (!is_before_logs(c, d) || !walk_history_is_in_period(&c->filter, d->issued_ms))
        return;

    struct rule_change *row = rule_documents_append(&c->rules);
    if (row == NULL)
        return;
    row->is.type = d->type;
    memcpy(row->is.hash, d->hash, HASH_LEN);
    row->is_listed = true;
}

/* ---- the filter */

/* A secret can be put under every policy that lists its owner, and the nodes may have deleted that version since. */
static bool may_apply(const struct walk_history *c, const struct document *policy)
{
    const char *wanted = c->filter.secret != NULL ? c->filter.secret : c->filter.prefix;
    bool has_owner = false;
    for (size_t i = 0; wanted != NULL && i < shelf_roots_count(c->shelf->shelf); i++) {
        const struct root *root = &shelf_roots_at(c->shelf->shelf, i)->root;
        for (const struct root_owner *o = root->owners; o < root->owners + root->owner_count; o++) {
            const bool has_all = str_starts_with(wanted, o->prefix);
            if ((has_all || str_starts_with(o->prefix, wanted)) && policy_owners_find(policy, o->key.public) != NULL)
                return true;
            has_owner |= has_all;
        }
    }
    return !has_owner || rule_documents_is_used(c, policy->name);
}

static bool concerns_secret(const struct walk_history *c, const struct rule_change *row)
{
    if (row->document == NULL || row->is.type != DOCUMENT_POLICY || may_apply(c, row->document))
        return true;

    const struct document *before = rule_documents_before(c, row->document);
    return before != NULL && may_apply(c, before);
}

static bool matches_signer(const char *pattern, const struct rule_change *row)
{
    for (size_t i = 0; i < row->signers.count; i++)
        if (walk_history_matches_signer(pattern, row->signers.names[i]))
            return true;
    return pattern == NULL;
}

static bool has_matching_key(const char *pattern, const struct role_keys *role)
{
    for (size_t i = 0; i < role->count; i++)
        if (walk_history_matches_signer(pattern, role->keys[i].name))
            return true;
    return false;
}

/* The nodes soon forget who has signed a replaced inventory, but most people never had a role that could. */
static bool could_have_signed(const struct walk_history *c, const struct rule_change *row)
{
    const struct shelf *shelf = c->history.first_roots != NULL ? c->history.first_roots : c->shelf->shelf;
    if (row->is.type != DOCUMENT_INVENTORY || row->may_lack_signers || shelf_root(shelf) == NULL)
        return true;

    for (size_t i = 0; i < shelf_roots_count(shelf); i++) {
        const struct role_keys *roles = shelf_roots_at(shelf, i)->root.role;
        if (has_matching_key(c->filter.signer, &roles[ROLE_INVENTORY]) ||
            has_matching_key(c->filter.signer, &roles[ROLE_ROOT]))
            return true;
    }
    return false;
}

/* A period without a change of a policy must still show what that policy allowed. */
static bool is_last_before_period(const struct walk_history *c, const struct rule_change *row)
{
    const bool is_earlier = row->document != NULL && !row->is_listed && row->time_ms < c->filter.since_ms;
    if (!is_earlier || row->is.type != DOCUMENT_POLICY || !rule_documents_is_used(c, row->is.name))
        return false;

    for (const struct rule_change *other = c->rules.at; other < c->rules.at + c->rules.count; other++) {
        const bool is_newer = other->document != NULL && other->is.type == DOCUMENT_POLICY &&
                              other->is.version > row->is.version && str_equal(other->is.name, row->is.name);
        if (is_newer && !other->is_listed && other->time_ms < c->filter.since_ms)
            return false;
    }
    return true;
}

/* ---- sentences */

static void describe_revoked_approvers(const struct history *h, const struct policy *policy, struct change_words *w)
{
    for (size_t i = 0; h->status != NULL && i < policy->approver_set_count; i++) {
        const struct approver_set *set = &policy->approver_sets[i];
        for (const struct approver *a = set->people; a < set->people + set->count; a++)
            if (status_revokes(h->status, REVOKED_APPROVER, BYTES_OF(a->key.public)))
                change_words_add(
                    w, WORDS_CHANGES,
                    "Apart from this change, the key of %s in the group %s is now revoked. The feed says since when.",
                    a->key.name, set->name);
    }
}

/* The list has no statuses, so a reader could otherwise take an access for current that has ended. */
static void describe_ended(const struct history *h, const struct document *policy, struct change_words *w)
{
    if (h->status == NULL)
        return;
    if (prefix_policies_is_halted(h->status, policy->name))
        change_words_add(w, WORDS_CHANGES,
                         "Apart from this change, the policy is now halted or removed. The feed says since when.");

    json_auto_t *names = pcr_entries_names(policy);
    struct access_names revoked = {.count = 0};
    for (EACH_MEMBER(i, names))
        if (revoked_check_device(h->status, bytes_str(json_object_iter_key(i)), NULL) == ERR_REVOKED)
            access_names_add(&revoked, json_object_iter_key(i));
    if (revoked.count > 0)
        change_words_add(w, WORDS_CHANGES,
                         "Apart from this change, %s %s now revoked or removed. The feed says since when.",
                         access_names_describe(&revoked).text, revoked.count == 1 ? "is" : "are");
}

static void describe(struct walk_history *c, struct rule_change *row)
{
    struct document *d = row->document;
    const struct document *before = row->is_earlier ? NULL : rule_documents_before(c, d);
    CLEANUP(change_words_done) struct change_words w;
    change_words_init(&w);

    int rc = 0;
    struct err why = {0};
    const char *reason =
        row->is_earlier ? "it is the last version from before the period" : "no earlier version was found";
    if (before != NULL || (d->type == DOCUMENT_POLICY && d->version == 1 && !row->is_earlier))
        rc = describe_published(&(struct change_document){d, .before = before}, c->shelf->shelf, BYTES_NONE, NULL, &w,
                                &why);
    else if (d->type == DOCUMENT_POLICY)
        rc = describe_policy_in_full(d, reason, &w, &why);
    else if (d->version > 1)
        change_words_add(&w, WORDS_CHANGES, "No earlier version was found to compare it with.");
    if (rc != 0)
        change_words_add(&w, WORDS_CHANGES, "The report cannot tell all that has changed: %s.", why.text);

    /* The nodes keep every roster since the last restore, and a replacement that is given up skips numbers. */
    const bool is_next_roster = before != NULL && d->type == DOCUMENT_ROSTER &&
                                restore_floor_of(before->version) == restore_floor_of(d->version);
    row->is_combined = before != NULL && !is_next_roster && describe_published_gap(before, before->version, d, &w);
    if (d->type == DOCUMENT_POLICY) {
        describe_revoked_approvers(&c->history, &d->policy, &w);
        describe_ended(&c->history, d, &w);
    }

    const struct buf *lines = describe_published_join(&w);
    if (!buf_ok(lines))
        row->sentences = bytes_str("The differences are too many to list.\n");
    else if (lines->len > 0)
        row->sentences = BYTES(alloc_copy(&c->memory, buf_view(lines)), lines->len);
}

/* ---- the list */

/* A document's entries may be in several batches. The row with the most comes first. */
static int by_hash(const void *a, const void *b)
{
    const struct rule_change *x = a, *y = b;
    const int order = memcmp(x->is.hash, y->is.hash, HASH_LEN);
    return order != 0 ? order : (x->entry_count < y->entry_count) - (x->entry_count > y->entry_count);
}

static void drop_repeated(struct rule_changes *r)
{
    size_t kept = 0;
    if (r->count > 0)
        qsort(r->at, r->count, sizeof(*r->at), by_hash);
    for (size_t i = 0; i < r->count; i++)
        if (kept == 0 || !hash_equal(r->at[kept - 1].is.hash, r->at[i].is.hash))
            r->at[kept++] = r->at[i];
    r->count = kept;
}

static int listed_and_newest_first(const void *a, const void *b)
{
    const struct rule_change *x = a, *y = b;
    if (x->is_listed != y->is_listed)
        return y->is_listed - x->is_listed;
    if (x->time_ms != y->time_ms)
        return x->time_ms > y->time_ms ? -1 : 1;
    return x->is.version != y->is.version ? (x->is.version < y->is.version) - (x->is.version > y->is.version)
                                          : by_hash(a, b);
}

static void select_row(struct walk_history *c, struct rule_change *row)
{
    row->is_listed = (row->is_listed || row->is_earlier) && concerns_secret(c, row);
    c->stats.disputed_count += row->is_listed && row->is_disputed;

    const struct document *first = history_late_first_root(&c->history);
    const uint64_t signed_ms = row->document != NULL ? row->document->issued_ms : row->time_ms;
    row->may_lack_signers = first != NULL && signed_ms <= first->issued_ms;
    const bool is_undecided = row->signers.count == 0 || row->may_lack_signers;
    c->rules.unsigned_count +=
        row->is_listed && is_undecided && !matches_signer(c->filter.signer, row) && could_have_signed(c, row);

    /* Whatever the filter, the reader must see why the nodes differ. */
    row->is_listed &= row->is_disputed || matches_signer(c->filter.signer, row);
    c->rules.listed_count += row->is_listed;
    if (row->is_listed && row->document != NULL && row->is.type != DOCUMENT_INVENTORY)
        describe(c, row);
}

void walk_history_rules_finish(struct walk_history *c)
{
    struct rule_changes *r = &c->rules;
    if (!r->are_wanted)
        return;

    history_each_document(&c->history, add_if_before_logs, c);
    drop_repeated(r);
    rule_documents_fetch(c);
    for (size_t i = 0; i < r->count; i++) {
        struct rule_change *row = &r->at[i];
        compare_statements(row);
        if (row->entry_count > 0)
            date_by_entries(c, row);
        else if (row->document != NULL)
            row->time_ms = row->logged_ms = row->document->issued_ms;
    }

    for (size_t i = 0; i < r->count; i++)
        r->at[i].is_earlier = is_last_before_period(c, &r->at[i]);
    for (size_t i = 0; i < r->count; i++)
        select_row(c, &r->at[i]);
    if (r->count > 0)
        qsort(r->at, r->count, sizeof(*r->at), listed_and_newest_first);
}

void walk_history_rules_done(struct rule_changes *r)
{
    for (size_t i = 0; i < r->count; i++)
        document_unref(r->at[i].document);
    free(r->at);
    free(r->policies);
}
