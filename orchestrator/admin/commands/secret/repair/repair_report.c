/* repair_report: keeps one line for each slot that is not repaired. */
#include "orchestrator/admin/commands/secret/repair/repair_report.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/documents/policy_owners.h"
#include "common/documents/repair.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)1 << 29)
#define SHOWN_MAX 20u /* lines for an outcome that needs nothing from the owners */

static const struct {
    const char *key, *heading;
} outcomes[REPAIR_OUTCOMES] = {
    [REPAIR_DONE] = {"repaired", NULL},
    [REPAIR_WAITING] = {"waiting", "Waiting"},
    [REPAIR_FAILED] = {"failed", "Failed; run the command again"},
    [REPAIR_NEEDS_CONSENT] = {"needs_consent", NULL},
    [REPAIR_IMPOSSIBLE] = {"impossible", "Cannot be repaired"},
    [REPAIR_CLOSED] = {"closed", "Removed or withdrawn, and cannot be repaired"},
    [REPAIR_SET_ASIDE] = {"set_aside", "Set aside, and not repaired. No replacement waits for these versions"},
};

struct repair_leftover {
    struct repair_leftover *next;
    enum repair_outcome outcome;
    int code;
    enum version_state state;
    bool is_below_current, lacks_successor;
    uint8_t owner[ED25519_PUBLIC_LEN];
    uint64_t generation;
    const char *id, *secret, *owner_name, *stage, *node, *reason;
    const char *halt; /* the argument of --lift-halt, or NULL */
};

/* Returns a halt of the network or of the secret's policy, else that of a node, or NULL. */
static const char *name_halt(struct arena *memory, const struct repair_task *t)
{
    const struct envelope *e = &t->envelope->envelope;
    const struct status *status = &t->world.status->status;
    const struct halt *found = NULL;
    for (const struct halt *h = status->halts; h != NULL && h < status->halts + status->halt_count; h++) {
        const bool is_of_secret = h->network || str_equal(h->policy, e->policy_name);
        if (is_of_secret || (found == NULL && h->node[0] != '\0'))
            found = h;
    }
    if (found == NULL)
        return NULL;

    char name[NAME_MAX_LEN + 8];
    change_halt_name(found, name);
    return alloc_text(memory, name);
}

static bool lacks_successor(const struct chain_world *w, const struct envelope_member *m)
{
    return roster_find(w->roster, bytes_str(m->node)) != NULL && !repair_is_in_service(m, w->roster, w->status) &&
           !policy_first_is_being_replaced(&w->roster->roster, m->node);
}

void repair_report_add(struct repair_report *r, const struct repair_task *t, enum repair_outcome outcome,
                       const struct err *why)
{
    const struct envelope *e = &t->envelope->envelope;
    const struct envelope_stage *stage = &e->stages[t->stage];
    const struct note_key *owner = policy_owners_find(t->world.policy, e->owner);

    r->counts[outcome]++;
    const bool suggests_old_documents =
        why->code == ERR_STALE || why->code == ERR_DOCUMENTS || why->code == ERR_PROOF || why->code == ERR_CONFIG;
    if (outcome == REPAIR_FAILED && suggests_old_documents)
        r->may_be_outdated = true;
    if (outcomes[outcome].heading == NULL || r->listed_count == REPAIR_LISTED_MAX)
        return;

    struct repair_leftover *l = alloc_in(&r->memory, 1, sizeof(*l));
    l->id = alloc_text(&r->memory, t->envelope->name);
    l->secret = alloc_text(&r->memory, e->secret_name);
    l->owner_name = alloc_text(&r->memory, owner != NULL ? owner->name : "");
    l->stage = alloc_text(&r->memory, stage->name);
    l->node = alloc_text(&r->memory, holders_in_slot(stage, t->slot)->node);
    l->reason = alloc_text(&r->memory, why->text);
    l->halt = why->code == ERR_HALTED ? name_halt(&r->memory, t) : NULL;

    l->outcome = outcome;
    l->code = why->code;
    l->state = t->state;
    l->is_below_current = t->is_below_current;
    l->lacks_successor = why->code == ERR_CHAIN && lacks_successor(&t->world, holders_in_slot(stage, t->slot));
    l->generation = e->generation;
    memcpy(l->owner, e->owner, sizeof(l->owner));

    if (r->last != NULL)
        r->last->next = l;
    else
        r->first = l;
    r->last = l;
    r->listed_count++;
}

void repair_report_add_unnamed(struct repair_report *r, const char *replaced, const char *successor)
{
    for (size_t i = 0; i < r->unnamed_count; i++)
        if (str_equal(r->unnamed[i].replaced, replaced) && str_equal(r->unnamed[i].successor, successor))
            return;
    if (r->unnamed_count == REPAIR_UNNAMED_MAX)
        return;

    words_copy(r->unnamed[r->unnamed_count].replaced, sizeof(name_text), replaced);
    words_copy(r->unnamed[r->unnamed_count].successor, sizeof(name_text), successor);
    r->unnamed_count++;
}

void repair_report_clear(struct repair_report *r)
{
    const size_t repaired_count = r->counts[REPAIR_DONE];
    consent_list_done(&r->consents);
    arena_done(&r->memory);
    memset(r, 0, sizeof(*r));
    r->counts[REPAIR_DONE] = repaired_count;
}

/* ---- JSON */

static void put_consent(struct json *j, const struct wanted_consent *c)
{
    CLEANUP(buf_done) struct buf command;
    buf_init(&command, OUTPUT_MAX);
    consent_list_write_command(c, &command);

    json_open(j, NULL, '{');
    json_text(j, "node", c->node);
    json_text(j, "operator", c->operator_);
    json_text(j, "replaced", c->replaced);
    json_text(j, "successor", c->successor);
    json_bytes(j, "command", buf_view(&command));
    json_close(j, '}');
    j->out->failed |= !buf_ok(&command);
}

static void put_leftover(struct json *j, const struct repair_leftover *l)
{
    json_open(j, NULL, '{');
    json_text(j, "outcome", outcomes[l->outcome].key);
    json_text(j, "id", l->id);
    json_text(j, "secret", l->secret);
    json_number(j, "generation", l->generation);
    json_hex(j, "owner", BYTES_OF(l->owner));
    json_text(j, "owner_name", l->owner_name);
    json_text(j, "stage", l->stage);
    json_text(j, "node", l->node);
    json_text(j, "code", err_name(l->code));
    json_text(j, "reason", l->reason);
    json_close(j, '}');
}

static void put_leftovers(struct json *j, const char *key, const struct repair_report *r, enum repair_outcome first,
                          enum repair_outcome last)
{
    json_open(j, key, '[');
    for (const struct repair_leftover *l = r->first; l != NULL; l = l->next)
        if (l->outcome >= first && l->outcome <= last)
            put_leftover(j, l);
    json_close(j, ']');
}

static void write_json(const struct repair_report *r, bool is_dry_run, struct buf *out)
{
    struct json j = json_begin(out);
    json_flag(&j, "dry_run", is_dry_run);
    json_flag(&j, "needs_level", false);
    json_number(&j, "envelopes", r->envelope_count);
    for (size_t i = 0; i < REPAIR_OUTCOMES; i++)
        json_number(&j, outcomes[i].key, r->counts[i]);

    json_open(&j, "consents", '[');
    for (size_t i = 0; i < r->consents.count; i++)
        if (r->consents.at[i]->is_missing)
            put_consent(&j, r->consents.at[i]);
    json_close(&j, ']');

    put_leftovers(&j, "shares", r, REPAIR_DONE, REPAIR_IMPOSSIBLE);
    put_leftovers(&j, "closed_shares", r, REPAIR_CLOSED, REPAIR_CLOSED);
    put_leftovers(&j, "set_aside_shares", r, REPAIR_SET_ASIDE, REPAIR_SET_ASIDE);
    json_end(&j);
}

/* ---- text */

static void write_remedy(const struct repair_leftover *l, struct buf *out)
{
    if (l->halt != NULL)
        buf_printf(out,
                   ". Once the reason for the halt has ended, the administrators run `enfilade plan --lift-halt %s "
                   "--sign`. Then repeat the repair",
                   l->halt);
    if (l->lacks_successor)
        buf_printf(out, ". The administrators can give %s a successor with `enfilade add --replace`", l->node);
    if (l->secret[0] == '\0' || l->state == VERSION_CURRENT)
        return;

    if (l->state == VERSION_OLDER && !l->is_below_current)
        buf_str(out, ". It is later than the current version, so it can be withdrawn only after the next put");
    else if (l->state == VERSION_OLDER)
        buf_printf(out,
                   ". If the newer versions suffice, the owner runs `enfilade secret withdraw %s --before %" PRIu64 "`",
                   l->secret, l->generation + 1);
    else
        buf_str(out, ". This version is removed or withdrawn");

    /* That can be undone, so a working node still waits for the version. */
    if (l->halt != NULL)
        buf_printf(out, ". If nobody will restore it, the owner then runs `enfilade secret destroy %s`", l->secret);
}

static void write_leftovers(const struct repair_report *r, enum repair_outcome outcome, struct buf *out)
{
    if (r->counts[outcome] == 0)
        return;

    const bool is_for_owners = outcome == REPAIR_IMPOSSIBLE || outcome == REPAIR_SET_ASIDE;
    size_t shown = 0;
    buf_printf(out, "\n%s\n", outcomes[outcome].heading);
    for (const struct repair_leftover *l = r->first; l != NULL; l = l->next) {
        if (l->outcome != outcome || (!is_for_owners && shown == SHOWN_MAX))
            continue;

        shown++;
        buf_printf(out, "  %s (version %" PRIu64 ", owner ", l->secret[0] != '\0' ? l->secret : l->id, l->generation);
        if (l->owner_name[0] != '\0')
            buf_printable(out, bytes_str(l->owner_name));
        else
            buf_hex(out, BYTES_OF(l->owner));
        buf_printf(out, "), share of %s: ", l->node);
        buf_printable(out, bytes_str(l->reason));
        if (outcome == REPAIR_IMPOSSIBLE)
            write_remedy(l, out);
        buf_str(out, "\n");
    }

    if (shown < r->counts[outcome])
        buf_printf(out, "  and %zu more\n", r->counts[outcome] - shown);
}

/* The list has every member that could take part, so that an absent operator delays nothing. */
static void write_sufficient(const struct consent_list *consents, size_t first, struct buf *out)
{
    const char *replaced = consents->at[first]->replaced;
    unsigned need = 0, count = 0;
    bool has_holder = false, is_missing = false;
    for (size_t i = 0; i < consents->count; i++) {
        const struct wanted_consent *c = consents->at[i];
        if (!str_equal(c->replaced, replaced))
            continue;
        if (i < first)
            return;

        count++;
        need = c->need > need ? c->need : need;
        has_holder |= str_equal(c->node, replaced);
        is_missing |= c->is_missing;
    }
    if (!is_missing || count <= need)
        return;

    buf_printf(out, "  For the shares of %s, it is enough that %u node%s of each stage consent%s", replaced, need,
               need == 1 ? "" : "s", need == 1 ? "s" : "");
    if (has_holder)
        buf_printf(out, ", of which %s must be one", replaced);
    buf_str(out, ".\n");
}

static void write_consents(const struct consent_list *consents, struct buf *out)
{
    bool is_first = true;
    for (size_t i = 0; i < consents->count; i++) {
        const struct wanted_consent *c = consents->at[i];
        if (!c->is_missing)
            continue;

        if (is_first)
            buf_str(out, "\nConsent is missing\n"
                         "  Each operator first compares every key hash with the one that the operator of that\n"
                         "  node reads out from `enfilade node consent --show`.\n");
        is_first = false;

        buf_printf(out, "  Operator %s runs on the host of %s:\n    ", c->operator_, c->node);
        consent_list_write_command(c, out);
        buf_str(out, "\n");
    }

    for (size_t i = 0; i < consents->count; i++)
        write_sufficient(consents, i, out);
}

static size_t left_count(const struct repair_report *r)
{
    size_t count = 0;
    for (size_t i = REPAIR_DONE + 1; i < REPAIR_CLOSED; i++)
        count += r->counts[i];
    return count;
}

static void write_text(const struct repair_report *r, bool is_dry_run, struct buf *out)
{
    buf_printf(out, "Versions checked: %zu. Shares %s: %zu. Shares left: %zu", r->envelope_count,
               is_dry_run ? "that can be repaired now" : "repaired", r->counts[REPAIR_DONE], left_count(r));
    if (r->counts[REPAIR_NEEDS_CONSENT] > 0)
        buf_printf(out, ", of which %zu need consent", r->counts[REPAIR_NEEDS_CONSENT]);
    if (r->counts[REPAIR_CLOSED] > 0)
        buf_printf(out, ", and %zu of removed or withdrawn versions", r->counts[REPAIR_CLOSED]);
    if (r->counts[REPAIR_SET_ASIDE] > 0)
        buf_printf(out, ". Versions that are set aside have %zu further shares left", r->counts[REPAIR_SET_ASIDE]);
    buf_str(out, ".\n");

    write_consents(&r->consents, out);
    write_leftovers(r, REPAIR_WAITING, out);
    write_leftovers(r, REPAIR_FAILED, out);
    write_leftovers(r, REPAIR_IMPOSSIBLE, out);
    write_leftovers(r, REPAIR_CLOSED, out);
    write_leftovers(r, REPAIR_SET_ASIDE, out);
}

int repair_report_print(const struct repair_report *r, bool is_dry_run, bool json)
{
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    if (json)
        write_json(r, is_dry_run, &out);
    else
        write_text(r, is_dry_run, &out);

    int exit_code = cli_print(&out);
    if (exit_code != EXIT_DONE || left_count(r) == 0)
        return exit_code;
    return r->counts[REPAIR_FAILED] > 0 ? EXIT_UNAVAILABLE : EXIT_DENIED;
}
