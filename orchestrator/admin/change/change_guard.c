/* change_guard: turns the phases of a change into the guard's states, and compares its findings with the change's list.
 */
#include "orchestrator/admin/change/change_guard.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/roster_keys.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_lines.h"
#include "orchestrator/admin/change/change_rows.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/guard/guard_root.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINE_LEN ((size_t)2 * ED25519_PUBLIC_LEN + 1 + (size_t)2 * ENVELOPE_ID_LEN + 1 + 20 + 1)
#define LISTED_MAX 10000u /* versions; a third of the longest change */
#define EARLIER "earlier\n"
#define LAST_LINE "end: change\n"
#define WRITTEN_LISTS 4u /* a stored change whose base status says less has no list, whatever it closes */

_Static_assert(CHANGE_PHASES_MAX <= GUARD_PHASES_MAX, "the guard takes the phases of a change");

/* ---- the question */

struct states {
    struct guard_state after[CHANGE_PHASES_MAX];
    /* Shallow copies of the live status, with the edits of the phases so far. */
    struct document statuses[CHANGE_PHASES_MAX];
    const struct document *policies[CHANGE_DOCUMENTS_MAX];
};

static void make_room_for_edits(struct arena *memory, struct status *s)
{
    const size_t most = (size_t)CHANGE_PHASES_MAX * CHANGE_EDITS_MAX + SHELF_POLICIES_MAX;
    struct revocation *revocations = alloc_in(memory, s->revocation_count + most, sizeof(*revocations));
    struct halt *halts = alloc_in(memory, s->halt_count + most, sizeof(*halts));

    for (size_t i = 0; i < s->revocation_count; i++)
        revocations[i] = s->revocations[i];
    for (size_t i = 0; i < s->halt_count; i++)
        halts[i] = s->halts[i];
    s->revocations = revocations;
    s->halts = halts;
}

static void add_edits(const struct change_phase *phase, struct status *s)
{
    for (const struct change_edit *e = phase->edits; e < phase->edits + phase->edit_count; e++) {
        if (e->kind == CHANGE_HALT_POLICY)
            words_copy(s->halts[s->halt_count++].policy, sizeof(name_text), e->name);
        if (e->kind != CHANGE_REVOKE_NODE)
            continue;
        s->revocations[s->revocation_count].kind = REVOKED_NODE;
        words_copy(s->revocations[s->revocation_count++].id, sizeof(name_text), e->name);
    }
}

/* Returns whether there are any. */
static bool add_revocations(const struct change *c, size_t first, size_t end, enum change_edit_kind kind,
                            struct status *s)
{
    const size_t count = s->revocation_count;
    for (const struct change_phase *phase = c->phases + first; phase < c->phases + end; phase++)
        for (const struct change_edit *e = phase->edits; e < phase->edits + phase->edit_count; e++) {
            if (e->kind != kind)
                continue;

            struct revocation *row = &s->revocations[s->revocation_count++];
            row->kind = kind == CHANGE_REVOKE_KEY ? REVOKED_APPROVER : REVOKED_DEVICE;
            if (kind == CHANGE_REVOKE_KEY)
                memcpy(row->hash, e->key->public, sizeof(row->hash));
            else
                WORDS_COPY(row->id, e->name);
        }
    return s->revocation_count > count;
}

/* Other changes may have replaced the root or the inventory of the base, so the guard takes the live ones unless this
 * change has its own. Without all parts of its inventory, a reader is assumed to be in a missing one. */
static void add_callers(const struct change *c, const struct change_document *d, const struct shelf *live,
                        struct guard_state *state)
{
    if (d->next->type == DOCUMENT_ROOT)
        state->root = d->next;
    if (d->next->type != DOCUMENT_INVENTORY)
        return;

    if (d->rows != NULL)
        (void)!change_rows_verify(c, live, &(struct err){});
    shelf_share_parts(live, d->next->parts);
    state->inventory = d->next;
}

/* If `signatures` is NULL, all owners are expected to sign. */
static int ask(const struct change *c, const struct change_signatures *signatures, size_t first, size_t end,
               const struct guard_question *q, struct guard_report *ret, struct err *err)
{
    struct document live = *shelf_last_status(q->documents->shelf);
    CLEANUP(arena_done) struct arena memory = {0};
    struct states *s = alloc_in(&memory, 1, sizeof(*s));
    *ret = (struct guard_report){.count = 0};

    /* key_impact names what the revocation of a person's key closes, so here it counts as given. */
    make_room_for_edits(&memory, &live.status);
    (void)add_revocations(c, first, end, CHANGE_REVOKE_KEY, &live.status);
    struct document status = live, revoking = live;
    make_room_for_edits(&memory, &status.status);
    make_room_for_edits(&memory, &revoking.status);

    struct guard_question whole = *q;
    if (add_revocations(c, first, end, CHANGE_REVOKE_DEVICE, &revoking.status))
        whole.revoking = &revoking;

    struct guard_state state = {.policies = s->policies};
    for (size_t i = 0; i < end - first; i++) {
        const struct change_phase *phase = &c->phases[first + i];
        for (const struct change_document *d = phase->documents; d < phase->documents + phase->document_count; d++) {
            add_callers(c, d, q->documents->shelf, &state);
            if (d->next->type != DOCUMENT_POLICY)
                continue;
            s->policies[state.policy_count++] =
                signatures != NULL ? change_signatures_policy(signatures, &phase->root->root, d, &memory) : d->next;
        }

        if (q->counts_stops)
            add_edits(phase, &status.status);
        s->statuses[i] = status;
        state.roster = change_roster(c, first + i + 1);
        state.status = &s->statuses[i];
        s->after[i] = state;
    }

    whole.before = (struct guard_state){.roster = change_roster(c, first), .status = &live};
    whole.after = s->after;
    whole.phase_count = end - first;
    whole.is_untrusted = true;
    whole.keeps_removed = true;
    return guard_check(&whole, ret, err);
}

int change_guard_ask(const struct change *c, size_t first, size_t end, const struct guard_question *q,
                     struct guard_report *ret, struct err *err)
{
    return ask(c, NULL, first, end, q, ret, err);
}

/* ---- the list */

static void write_line(const struct document *d, char ret[LINE_LEN + 1])
{
    char owner[2 * ED25519_PUBLIC_LEN + 1], id[2 * ENVELOPE_ID_LEN + 1];
    hex_encode(BYTES_OF(d->envelope.owner), owner);
    hex_encode(BYTES_OF(d->envelope.id), id);
    (void)snprintf(ret, LINE_LEN + 1, "%s %s %020" PRIu64 "\n", owner, id, d->version);
}

static int compare_lines(const void *a, const void *b)
{
    return memcmp(a, b, LINE_LEN);
}

void change_guard_list_init(struct buf *list)
{
    buf_init(list, LISTED_MAX * LINE_LEN);
}

void change_guard_list_add(struct buf *list, const struct document *envelope)
{
    char line[LINE_LEN + 1];
    write_line(envelope, line);
    buf_str(list, line);
}

int change_guard_list_attach(const struct change *c, struct buf *list, struct change **ret, struct err *err)
{
    const struct bytes lines = buf_ok(list) ? buf_view(list) : bytes_str(EARLIER);
    qsort(list->p, list->len / LINE_LEN, LINE_LEN, compare_lines);

    CLEANUP(buf_done) struct buf text = {.max = CHANGE_MAX};
    buf_put(&text, BYTES(c->text.p, c->text.len - strlen(LAST_LINE)));
    change_lines_write_block("may-close", lines, &text);
    buf_str(&text, LAST_LINE);

    if (!buf_ok(&text))
        return err_set(err, ERR_FULL, "a change may have at most %u bytes; make several", CHANGE_MAX);
    return change_parse(buf_view(&text), "the new change", ret, NULL, err);
}

size_t change_guard_list_count(const struct change *c)
{
    return c->may_close.len / LINE_LEN;
}

bool change_guard_allows_earlier(const struct change *c)
{
    if (c->may_close.len == 0)
        return c->base_status->status.written_level < WRITTEN_LISTS;
    return bytes_is(c->may_close, EARLIER);
}

bool change_guard_lists(const struct change *c, const struct document *envelope)
{
    const size_t count = change_guard_list_count(c);
    char line[LINE_LEN + 1];
    write_line(envelope, line);
    return count > 0 && bsearch(line, c->may_close.p, count, LINE_LEN, compare_lines) != NULL;
}

/* An owner who is being removed must not be able to delay that by storing more. */
bool change_guard_allows(const struct change *c, const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    if (change_has_edit(c, CHANGE_HALT_POLICY, e->policy_name))
        return true;

    const struct document *policy = change_find(c, c->phase_count, DOCUMENT_POLICY, e->policy_name);
    if (policy != change_find(c, 0, DOCUMENT_POLICY, e->policy_name) && policy_owners_find(policy, e->owner) == NULL)
        return true;

    return change_guard_allows_earlier(c) ? envelope->issued_ms < c->created_ms : change_guard_lists(c, envelope);
}

/* ---- what never waits */

bool change_guard_has_policies(const struct document *status)
{
    for (size_t i = 0; i < status->status.document_count; i++)
        if (status->status.documents[i].type == DOCUMENT_POLICY)
            return true;
    return false;
}

bool change_guard_root_drops_key(const struct root *before, const struct root *next)
{
    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (change_keys_lack_any(before->role[role].keys, before->role[role].count, next->role[role].keys,
                                 next->role[role].count))
            return true;

    for (size_t i = 0; i < before->owner_count; i++)
        if (!root_owner_has_key(root_find_prefix(next, before->owners[i].prefix), before->owners[i].key.public))
            return true;

    return change_team_removes(before, next, NULL) ||
           change_keys_lack_any(before->auditors, before->auditor_count, next->auditors, next->auditor_count);
}

static bool replaces_keys(const struct change *c)
{
    const struct document *before = change_roster(c, 0);
    const struct roster *after = &change_last_roster(c)->roster;
    for (const struct roster_node *n = after->nodes; n < after->nodes + after->count; n++) {
        const struct roster_node *was = roster_find(before, bytes_str(n->name));
        if (was != NULL && (!hash_equal(was->identity_key, n->identity_key) ||
                            !roster_keys_equal(roster_keys_newest(was), roster_keys_newest(n))))
            return true;
    }

    return change_guard_root_drops_key(&c->base_root->root, &change_last_root(c)->root);
}

static bool stops_something(const struct change_phase *phase)
{
    return change_phase_has_edit(phase, CHANGE_REVOKE_DEVICE, NULL) ||
           change_phase_has_edit(phase, CHANGE_HALT_POLICY, NULL);
}

bool change_guard_is_urgent(const struct change *c)
{
    return stops_something(&c->phases[0]) || replaces_keys(c);
}

static bool may_close_secrets(const struct change_document *d)
{
    if (d->next->type == DOCUMENT_ROOT)
        return d->before != NULL && guard_root_admits_less(&d->before->root, &d->next->root);
    return d->next->type == DOCUMENT_ROSTER || d->next->type == DOCUMENT_POLICY;
}

bool change_guard_keeps_nodes(const struct change *c)
{
    return change_last_roster(c) == change_roster(c, 0) && !change_has_edit(c, CHANGE_HALT_POLICY, NULL);
}

bool change_guard_concerns_secrets(const struct change *c)
{
    for (size_t i = 0; i < c->document_count; i++)
        if (may_close_secrets(&c->documents[i]))
            return true;
    return change_has_edit(c, CHANGE_REVOKE_NODE, NULL) || change_has_edit(c, CHANGE_HALT_POLICY, NULL) ||
           change_has_edit(c, CHANGE_REVOKE_DEVICE, NULL);
}

bool change_guard_must_check(const struct change *c, size_t phase)
{
    const struct change_phase *s = &c->phases[phase];
    if (stops_something(s) ||
        change_guard_root_drops_key(&change_find(c, phase, DOCUMENT_ROOT, "")->root, &s->root->root))
        return false;

    for (size_t i = 0; i < s->document_count; i++)
        if (may_close_secrets(&s->documents[i]))
            return true;
    return false;
}

/* ---- holding a phase back */

struct holding {
    const struct change *change;
    size_t count;
    char first[ERR_TEXT_MAX / 2];
    bool is_outage;    /* the first one closes only while nodes are down */
    bool lacks_reader; /* the first one closes because its readers are locked out */
};

static void hold_if_not_allowed(void *arg, const struct guard_version *v)
{
    struct holding *h = arg;
    const struct document *d = v->envelope;
    if (v->effect == IMPACT_NONE || v->may_close || change_guard_allows(h->change, d))
        return;

    h->count++;
    if (h->count > 1)
        return;
    h->is_outage = v->effect == IMPACT_OUTAGE;
    h->lacks_reader = v->readers == READERS_LOCKED_OUT;
    (void)snprintf(h->first, sizeof(h->first), "version %" PRIu64 " of secret %.100s (%.200s)", d->version,
                   printed_secret(d),
                   v->is_removed ? "it can be restored until its owner runs `enfilade secret destroy`" : v->why.text);
}

static bool locks_out_all(const struct change *c, size_t phase)
{
    const struct root *before = &change_find(c, phase, DOCUMENT_ROOT, "")->root, *next = &c->phases[phase].root->root;
    return before->admits_enrolled_keys && !next->admits_enrolled_keys && next->device_ca_count == 0;
}

static const char *advice_for(const struct change_signatures *s, const struct holding *h)
{
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++)
        if (n->threshold == 0)
            return "Have their holder sign the change too, or have";
    return h->is_outage ? "Bring back the nodes that are down, or have" : "Have";
}

int change_guard_check_phase(struct remote *r, const struct change_signatures *s, size_t phase, struct err *err)
{
    const struct change *c = s->change;
    if (locks_out_all(c, phase))
        return err_set(err, ERR_BUSY,
                       "waiting, because no workload could connect without `admit_enrolled_keys` or a device CA. Plan "
                       "again with one of them, or run `enfilade change apply --" GUARD_OPTION "`");
    if (!change_guard_must_check(c, phase))
        return 0;

    CLEANUP(loader_close) struct loader live = {0};
    TRY(loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .remote = r, .skips_bad_envelopes = true},
                    &live, err));

    CLEANUP(guard_report_done) struct guard_report report;
    struct holding h = {.change = c};
    struct guard_question q = {
        .documents = &live, .skips_removals = true, .is_quiet = true, .on_version = hold_if_not_allowed, .arg = &h};
    TRY(ask(c, s, phase, phase + 1, &q, &report, err));

    if (report.unknown.code != 0)
        return err_set(
            err, ERR_BUSY,
            "waiting, because the secrets could not be checked: %.400s. `enfilade change apply --" GUARD_OPTION
            "` applies the change anyway",
            report.unknown.text);
    if (h.count > 0)
        return err_set(
            err, ERR_BUSY,
            "waiting, because step %zu would close versions that the change does not list: %zu, such as %s. %s"
            " the owners store those secrets %s and withdraw the older versions. To accept the loss, run "
            "`enfilade change apply --" GUARD_OPTION "`",
            phase + 1, h.count, h.first, advice_for(s, &h), h.lacks_reader ? "under another name or policy," : "again");
    return 0;
}
