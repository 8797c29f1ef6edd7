/* walk_history_names: resolves devices, secrets, approvers and the reasons for denials from the nodes' salts and
 * records. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/unicode_line.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "common/evidence/machine_name.h"
#include "common/ledger/entry.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/denials.h"
#include "orchestrator/admin/ledger/candidates.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/progress.h"
#include "orchestrator/admin/ledger/row_parts.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

#define MESSAGE_MAX_LEN 2048u

struct naming { /* for one log */
    struct walk_history *walks;
    struct log_event **events; /* its events that need resolving, sorted by index */
    size_t count;
};

/* ---- approvers */

const char *walk_history_answer(const struct walk_approver *a)
{
    if (a->has_refused)
        return "refused";
    return a->scope == SCOPE_STANDING ? "approved in advance" : "approved";
}

const char *walk_history_lateness(const struct walk_record *p, const struct walk_approver *a)
{
    if (!a->has_refused)
        return "";
    if (p->outcome == OUTCOME_GRANTED)
        return p->last_ms > p->ended_ms ? " after the release" : "";
    return p->has_late_refusal && p->ending != REQUEST_REFUSED ? " after the request had ended" : "";
}

const char *walk_history_revocation(const struct walk_approver *a)
{
    return a->is_revoked ? ", whose key is now revoked" : "";
}

/* An approval may have come after enough others, or its key may have been revoked while the request waited. */
bool walk_history_is_uncounted(const struct walk_record *p, const struct walk_approver *a)
{
    if (p->outcome != OUTCOME_GRANTED || a->has_refused || a->is_in_grant)
        return false;

    for (const struct walk_approver *other = p->approvers; other != NULL; other = other->next)
        if (other->is_in_grant)
            return true;
    return false;
}

/* Members may have counted different approvals of one person, so each scope is listed. So is each key, because the
 * replacement of a stolen key keeps its name. */
static bool is_same_answer(const struct walk_approver *a, const struct msg_approver *named, bool has_refused,
                           enum approval_scope scope)
{
    const bool has_other_scope = a->scope != scope && a->scope != SCOPE_UNKNOWN && scope != SCOPE_UNKNOWN;
    const bool is_same_signer = bytes_is(named->name, a->name) && bytes_equal(named->key, a->key);
    return is_same_signer && a->has_refused == has_refused && !has_other_scope;
}

static struct walk_approver *approver_of(struct walk_history *c, struct walk_record *p,
                                         const struct msg_approver *named, bool has_refused, enum approval_scope scope)
{
    struct walk_approver **at = &p->approvers;
    while (*at != NULL && !is_same_answer(*at, named, has_refused, scope))
        at = &(*at)->next;

    if (*at == NULL) {
        *at = alloc_in(&c->batch_memory, 1, sizeof(**at));
        **at = (struct walk_approver){.name = walk_history_batch_text(c, named->name), .has_refused = has_refused};
        (*at)->key = BYTES(alloc_copy(&c->batch_memory, named->key), named->key.len);
    }
    if (scope != SCOPE_UNKNOWN)
        (*at)->scope = scope;
    return *at;
}

static bool is_approver(const struct policy *policy, const struct msg_approver *named)
{
    if (named->key.len != ED25519_PUBLIC_LEN)
        return false;

    for (size_t i = 0; i < policy->approver_set_count; i++) {
        const struct approver *person = approver_by_key(&policy->approver_sets[i], named->key.p);
        if (person != NULL && bytes_is(named->name, person->key.name))
            return true;
    }
    return false;
}

static void add_build(struct walk_history *c, struct walk_record *p, const struct msg_document_version *b)
{
    struct walk_build **at = &p->builds;
    while (*at != NULL && !bytes_equal(b->hash, BYTES_OF((*at)->hash)))
        at = &(*at)->next;
    if (*at != NULL)
        return;

    *at = alloc_in(&c->batch_memory, 1, sizeof(**at));

    **at = (struct walk_build){.version = b->version};
    memcpy((*at)->hash, b->hash.p, HASH_LEN);
    if (b->name.len > 0)
        memcpy((*at)->name, b->name.p, b->name.len);
}

/* The denial of an approved request names no policy. Another entry of the walk may, and so does the signed text. */
static bool is_known_approver(struct walk_history *c, const struct log_event *e, const struct msg_approver *named,
                              const struct row_answer *a)
{
    const struct log_event *source = e->has_policy ? e : e->walk_record->events[0];
    const struct document *policy = source->policy;
    if (policy == NULL && source->has_policy)
        policy = history_past_policy(&c->history, source->policy_hash);
    if (policy == NULL && !e->has_policy) {
        history_fetch_policy(&c->history, a->policy, BYTES_NONE);
        policy = shelf_policy_in_force(c->shelf->shelf, bytes_str(a->policy));
    }
    return policy != NULL && is_approver(&policy->policy, named);
}

/* `notes` holds what the approvers signed, and may be empty. */
static void name_approvers(struct walk_history *c, const struct log_event *e, const struct msg_entry *entry,
                           struct bytes notes)
{
    for (size_t i = 0; i < entry->builds.count; i++)
        add_build(c, e->walk_record, &entry->builds.at[i]);

    for (size_t i = 0; i < entry->approvers.count; i++) {
        const struct msg_approver *named = &entry->approvers.at[i];
        if (named->name.len == 0)
            continue;

        const struct row_answer a = row_parts_answer(entry, notes, i);
        struct walk_approver *who = approver_of(c, e->walk_record, named, entry->type == ENTRY_DENY, a.scope);
        who->is_in_grant |= e->type != ENTRY_DENY;
        who->is_revoked |= c->history.status != NULL && status_revokes(c->history.status, REVOKED_APPROVER, named->key);

        /* A node could name anybody, so the approver must be in the policy and must have signed. */
        if ((e->policy != NULL && !is_approver(&e->policy->policy, named)) ||
            (notes.len > 0 && a.scope == SCOPE_UNKNOWN))
            who->is_invalid = true;

        if (who->is_invalid || notes.len == 0)
            continue;

        who->signed_ms = a.signed_ms;
        WORDS_COPY(who->id, a.id);
        who->is_checked = who->is_checked || is_known_approver(c, e, named, &a);
        if (who->comment == NULL)
            who->comment = walk_history_batch_text(c, bytes_str(a.comment));
        if (a.reason[0] != '\0' && (e->walk_record->reason == NULL || !who->has_refused))
            e->walk_record->reason = walk_history_batch_text(c, bytes_str(a.reason));
    }
}

/* ---- how a request for approval has ended */

const char *walk_history_ending(const struct walk_record *p)
{
    return p->outcome != OUTCOME_GRANTED && p->ending != REQUEST_PENDING ? walk_end_request_name(p->ending) : NULL;
}

/* The row keeps the cause from the entry with which that member had logged the ending. */
static void pass_over_late_refusal(struct walk_record *p, const struct log_event *late)
{
    p->has_late_refusal = true;

    for (size_t i = 0; p->denial == late && p->events[i] != late; i++) {
        if (p->events[i]->type != ENTRY_DENY || p->events[i]->node != late->node)
            continue;
        p->denial = p->events[i];
        p->denial_code = p->denial->code;
    }
}

static void take_ending(struct walk_history *c, const struct log_event *e, const struct msg_entry *entry,
                        const struct msg_request_ending *ending)
{
    struct walk_record *p = e->walk_record;
    const struct msg_entry approvals = entry_row_approvals_of(entry, ending);
    name_approvers(c, e, &approvals, ending->notes);

    unicode_line_text reason;
    if (p->reason == NULL)
        p->reason = walk_history_batch_text(c, bytes_str(row_parts_reason(ending, reason)));

    /* Whether it was granted follows from the grants, and not from what a denial says about them. */
    const unsigned weight = ending->ending != REQUEST_GRANTED ? walk_end_weight(ending->ending, e->follows_start) : 0;
    if (entry->approvers.count > 0 && weight > 0 && ending->ending != REQUEST_REFUSED)
        pass_over_late_refusal(p, e);

    if (ending->ending == p->ending)
        p->ending_ms = min_u64(p->ending_ms, e->time_ms);
    if (weight <= p->ending_weight)
        return;

    p->ending_ms = ending->ending == p->ending ? p->ending_ms : e->time_ms;
    p->ending = (enum request_ending)ending->ending;
    p->ending_weight = weight;

    /* The members that the workload did not return to log later, and do not know the cause. */
    if (p->denial->code == err_wire(ERR_APPROVALS) && e->code != p->denial->code) {
        p->denial = e;
        p->denial_code = e->code;
        p->message = NULL;
    }
}

/* ---- one log's rows and records */

static int by_index(const void *key, const void *event)
{
    uint64_t index = *(const uint64_t *)key, other = (*(struct log_event *const *)event)->index;
    return index < other ? -1 : index > other;
}

static struct log_event *event_at(const struct naming *n, uint64_t index)
{
    struct log_event **e =
        (struct log_event **)bsearch(&index, (void *)n->events, n->count, sizeof(struct log_event *), by_index);
    return e != NULL ? *e : NULL;
}

static int take_input(struct walk_history *c, struct walk_record *p, const struct entry_row *row, struct err *err)
{
    p->has_false_input |= (row->false_parts & ROW_INPUT) != 0;
    if (row->views.input.len == 0 || p->has_input)
        return 0;

    struct arena *memory = c->filter.matches_input != NULL ? &c->batch_memory : NULL;
    const int rc = row_parts_input(row->views.input, memory, &p->input, &(struct err){0});
    p->has_input = rc == 0;
    p->has_false_input |= rc != 0;
    return rc == ERR_NOMEM ? err_nomem(err) : 0;
}

/* The logs of release 0.3 and earlier have no details, so every known secret and workload is tried with the salt. */
static void try_candidates(const struct naming *n, const struct log_event *e, const struct msg_salt *salt)
{
    struct walk_record *p = e->walk_record;
    const struct candidate *secret = candidates_secret(n->walks->candidates, salt->salt, e->secret);
    if (secret == NULL && n->walks->filter.secret != NULL)
        return;

    const struct candidate *device = candidates_device(n->walks->candidates, salt->salt, e->subject);
    p->is_opened = device != NULL || secret != NULL; /* otherwise this salt may be wrong, so another node's is tried */
    if (device != NULL)
        p->device = device->name;
    if (secret != NULL) {
        p->operation = secret->name;
        p->envelope =
            candidates_envelope(n->walks->candidates, walk_history_node(n->walks, e), secret->a.p, secret->b.p);
        p->secret = n->walks->filter.secret;
        if (p->envelope != NULL) {
            p->operation = p->envelope->envelope.operation;
            if (p->envelope->envelope.secret_name[0] != '\0')
                p->secret = p->envelope->envelope.secret_name;
        }
    }
}

static bool lacks_input(const struct walk_history *c, const struct walk_record *p)
{
    const bool needs_use = c->filter.use != NULL || c->filter.matches_input != NULL;
    const bool may_have_key = p->envelope != NULL ? p->envelope->envelope.key.use != KEY_USE_NONE : needs_use;
    return may_have_key && !p->has_input;
}

static int take_names(const struct naming *n, const struct log_event *e, const struct found_row *found, struct err *err)
{
    struct walk_history *c = n->walks;
    struct walk_record *p = e->walk_record;
    const bool has_corrected_approvals = (found->row.false_parts & found->row.parts & ROW_APPROVALS) != 0;
    if ((found->row.false_parts & (ROW_DETAILS | ROW_ENDING)) != 0 || has_corrected_approvals) {
        p->has_false_details = true;
        c->false_holder = c->false_holder != NULL ? c->false_holder : found->false_holder;
    }

    const bool has_salt = (found->row.parts & ROW_SALT) != 0;
    p->is_hidden |= found->is_hidden;
    p->has_row |= (found->row.parts & ROW_DETAILS) != 0;
    p->has_salt |= e->type == ENTRY_GRANT && (has_salt || found->is_hidden);
    if (found->details != NULL)
        walk_history_take_details(c, e, found);
    if (!p->is_opened && has_salt)
        try_candidates(n, e, &found->row.views);
    return take_input(c, p, &found->row, err);
}

static int name_entry(const struct naming *n, struct row_finder *rows, const struct log_event *e,
                      const struct msg_entry *entry, struct err *err)
{
    struct walk_history *c = n->walks;
    struct walk_record *p = e->walk_record;
    unsigned needed = entry_row_expected(entry);
    if (e->type == ENTRY_DENY)
        needed |= ROW_ENDING;
    if (!p->wants_names)
        needed &= ROW_APPROVALS;

    struct found_row found;
    row_finder_find(rows, entry, needed, &found);
    name_approvers(c, e, entry, found.notes);
    if (found.ending != NULL)
        take_ending(c, e, entry, found.ending);
    if (!p->wants_names)
        return 0;

    TRY(take_names(n, e, &found, err));
    if (p->is_only_counted && p->has_details && p->device != NULL && p->secret != NULL) {
        p->wants_names = false; /* both are proven, so its other entries would add nothing to the totals */
        return 0;
    }

    if (e->type != ENTRY_GRANT || found.is_hidden || !lacks_input(c, p))
        return 0;
    row_finder_find(rows, entry, ROW_INPUT, &found);
    return take_input(c, p, &found.row, err);
}

/* The whole entry was kept only if it names approvers or builds. */
static int name_event(const struct naming *n, struct row_finder *rows, const struct log_event *e, struct err *err)
{
    const struct msg_entry plain = {.type = e->type,
                                    .index = e->index,
                                    .time_ms = e->time_ms,
                                    .walk_id = BYTES_OF(e->walk_id),
                                    .subject = BYTES_OF(e->subject),
                                    .secret = BYTES_OF(e->secret),
                                    .link_hash = BYTES_OF(e->link_hash)};
    uint8_t whole[ENTRY_MAX];
    if (e->entry_len == 0 || e->entry_len > sizeof(whole))
        return name_entry(n, rows, e, &plain, err);

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(temp_file_read(&n->walks->entries, e->entry_at, whole, e->entry_len, err));
    TRY(entry_parse(BYTES(whole, e->entry_len), &m, err));
    return name_entry(n, rows, e, &m->entry, err);
}

static int read_rows(const struct naming *n, size_t node, struct err *err)
{
    const struct walk_history *c = n->walks;
    CLEANUP(row_finder_done) struct row_finder rows;
    row_finder_init(&rows, &c->history, c->coverage.logs[node].name);
    rows.compares_all = c->filter.subject != NULL;
    rows.compares_rules = c->rules.are_wanted;

    uint8_t own_id[ENVELOPE_ID_LEN];
    const struct document *root = shelf_root(c->shelf->shelf);
    const char *name = c->filter.secret;
    const bool has_one_id = name != NULL && team_find_former(root, name) == NULL;
    if (has_one_id && node_access_owner() != NULL) {
        secret_name_id(c->shelf->config->network, team_of_key(root, name, node_access_owner()), name, own_id);
        rows.question.secret_id = BYTES_OF(own_id);
    }

    /* All logs have each removal, but a row that calls it another document is not compared. So the logs of former
     * nodes get their rows from different holders. */
    rows.first_holder = node;

    for (size_t i = 0; i < n->count; i++) {
        TRY(name_event(n, &rows, n->events[i], err));
        progress_report_slow("finding names in the log of", rows.author, n->events[i]->index, c->source[node].size);
    }
    return 0;
}

static void write_unmet_factors(const struct msg_explain *x, struct buf *out)
{
    for (const struct msg_factor_result *f = x->factors.at; f < x->factors.at + x->factors.count; f++)
        if (f->met == 0)
            buf_printf(out, "%s%.*s: expected %.*s, got %.*s", out->len > 0 ? "; " : "", PRINTF_BYTES(f->name),
                       PRINTF_BYTES(f->expected), PRINTF_BYTES(f->actual));
}

static const char *message_of(struct walk_history *c, const struct msg_explain *x)
{
    CLEANUP(buf_done) struct buf message;
    buf_init(&message, MESSAGE_MAX_LEN);
    unicode_line_message(x->text, false, &message);
    if (x->text.len == 0)
        write_unmet_factors(x, &message);

    return walk_history_batch_text(c, buf_view(&message));
}

static void take_record(void *naming, const struct msg_explain *x)
{
    struct naming *n = naming;
    const struct log_event *e = event_at(n, x->entry_index);
    if (e == NULL || e != e->walk_record->denial || e->code != x->code || e->walk_record->message != NULL)
        return;

    struct walk_record *p = e->walk_record;
    p->message = message_of(n->walks, x);
    if (p->address == NULL)
        p->address = walk_history_batch_text(n->walks, x->address);

    /* A fleet's machine is not enrolled, and is the walk's subject. */
    const char *device = p->device == NULL ? walk_history_batch_text(n->walks, x->device) : NULL;
    if (device != NULL && !machine_name_is_valid(device))
        p->device = device;
}

struct denials_source {
    const struct client_node *node;
    uint64_t until_ms;
};

/* Ends the reading at until_ms. A denial's id begins with 48 bits of time. */
static int ask_denials(const void *source, const struct message *question, struct message **ret, struct err *err)
{
    const struct denials_source *s = source;
    uint64_t after_ms = 0;
    for (size_t i = 0; i < 6; i++)
        after_ms = after_ms << 8 | question->denials_get.after.p[i];
    return after_ms > s->until_ms ? ERR_NOT_FOUND : node_access_ask_denials(s->node, question, ret, err);
}

static int ask_node(struct naming *n, size_t node, struct err *err)
{
    struct walk_history *c = n->walks;
    const struct client_node *own = node_access_find(c->shelf->config, c->coverage.logs[node].name);
    const bool has_author = own != NULL && node_access_exists(own);
    if (has_author && !c->source[node].is_asked && c->filter.secret == NULL && !c->history.is_lazy)
        candidates_ask(c->candidates, own);
    c->source[node].is_asked = true;

    TRY(read_rows(n, node, err));
    if (!has_author)
        return 0; /* the explanations of denials are not copied */

    struct denials_source source = {.node = own};
    uint64_t first_denial_ms = UINT64_MAX;
    for (size_t i = 0; i < n->count; i++)
        if (n->events[i]->type == ENTRY_DENY && n->events[i]->walk_record->wants_names) {
            first_denial_ms = min_u64(first_denial_ms, n->events[i]->time_ms);
            source.until_ms = max_u64(source.until_ms, n->events[i]->time_ms + WALK_TRAIL_MS);
        }

    const uint64_t start_ms = min_u64(c->filter.since_ms, first_denial_ms);
    const uint64_t since_ms = start_ms - min_u64(c->lead_ms, start_ms);
    if (first_denial_ms != UINT64_MAX)
        (void)!denials_each(&(struct denials_reader){ask_denials, &source, take_record, n}, since_ms, NULL);
    return 0;
}

static int by_node(const void *a, const void *b)
{
    const struct log_event *x = *(struct log_event *const *)a, *y = *(struct log_event *const *)b;
    if (x->node != y->node)
        return x->node < y->node ? -1 : 1;
    return by_index(&x->index, b);
}

int walk_history_resolve_names(struct walk_history *c, struct err *err)
{
    struct log_event **all = alloc_in(&c->batch_memory, c->event_count + 1, sizeof(struct log_event *));
    size_t count = 0;
    if (c->candidates == NULL)
        c->candidates = candidates_new(&c->history, NULL);

    for (struct log_event *e = c->events; e < c->events + c->event_count; e++)
        if (e->walk_record->wants_names || (e->walk_record->is_wanted && e->entry_len > 0))
            all[count++] = e;
    qsort((void *)all, count, sizeof(struct log_event *), by_node);

    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && all[end]->node == all[first]->node)
            end++;
        TRY(ask_node(&(struct naming){c, all + first, end - first}, all[first]->node, err));
    }
    return 0;
}
