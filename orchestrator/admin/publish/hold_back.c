/* hold_back: checks the draft, then the draft without the harmful policies, then without the new roster. */
#include "orchestrator/admin/publish/hold_back.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/guard/guard.h"
#include "orchestrator/admin/guard/guard_root.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/cli/cli.h"
#include <inttypes.h>
#include <string.h>

#define ENTRIES_MAX (SHELF_POLICIES_MAX + 3)

struct holding {
    struct guard_question change;
    struct guard_state after;
    const struct status *last;
    struct status *next;
    struct status_entry newest[ENTRIES_MAX]; /* the draft's original entries */
    bool can_wait[ENTRIES_MAX];              /* it is new, and the active version has not expired */
};

static void keep_previous(struct holding *h, size_t i)
{
    if (h->can_wait[i])
        h->next->documents[i] = *active_versions_entry(h->last, h->newest[i].type, h->newest[i].name);
}

static void find_new(struct holding *h, uint64_t issued_ms)
{
    for (size_t i = 0; i < h->next->document_count; i++) {
        const struct status_entry *is = &h->next->documents[i],
                                  *was = active_versions_entry(h->last, is->type, is->name);
        h->newest[i] = *is;
        const bool is_newer = was != NULL && was->version < is->version;
        const bool is_guarded = is->type == DOCUMENT_ROSTER || is->type == DOCUMENT_POLICY;
        if (!is_newer || !shelf_binds(h->change.documents->shelf, is->type) || !is_guarded)
            continue;

        CLEANUP_POINTER(document_unref) struct document *previous = active_versions_find(h->change.documents, was);
        h->can_wait[i] = previous == NULL || previous->expires_ms > issued_ms;
    }
}

/* Does the current draft have findings? If the check fails, all entries count as harmful. */
static bool has_findings(const struct holding *h, struct guard_report *ret)
{
    struct err why = {0};
    if (guard_check(&h->change, ret, &why) != 0)
        guard_report_set_unknown(ret, &why);
    return ret->count > 0;
}

static void hold_blamed_policies(struct holding *h, const struct guard_report *r)
{
    for (size_t i = 0; i < h->next->document_count; i++)
        if (r->blames[i] && h->newest[i].type == DOCUMENT_POLICY)
            keep_previous(h, i);
}

static void hold_roster_if_harmful(struct holding *h)
{
    size_t roster = 0;
    while (roster < h->next->document_count && h->newest[roster].type != DOCUMENT_ROSTER)
        roster++;
    if (roster == h->next->document_count || !h->can_wait[roster])
        return;

    struct guard_report r;
    bool is_harmful = has_findings(h, &r);
    guard_report_done(&r);
    if (!is_harmful)
        return;

    /* Start again from the draft's own entries, and check its policies under the previous roster. */
    memcpy(h->next->documents, h->newest, h->next->document_count * sizeof(*h->newest));
    keep_previous(h, roster);
    if (h->change.before.roster == NULL) /* policies are then compared under the only roster that is known */
        h->change.before.roster = h->after.roster;
    h->after.roster = h->change.before.roster;

    if (has_findings(h, &r))
        hold_blamed_policies(h, &r);
    guard_report_done(&r);
}

static void print_held_back(const struct holding *h, const struct guard_report *r)
{
    bool is_any_held = false;
    for (size_t i = 0; i < h->next->document_count; i++) {
        const struct status_entry *e = &h->newest[i];
        if (h->next->documents[i].version == e->version)
            continue;
        is_any_held = true;
        (void)fprintf(
            stderr, "enfilade: held back: %s%s%s, version %" PRIu64 "; the status still names version %" PRIu64 "%s\n",
            document_type_name(e->type), e->name[0] != '\0' ? " " : "", e->name, e->version,
            h->next->documents[i].version,
            e->type == DOCUMENT_ROSTER ? ". Do not copy it to a node or configuration server, which would "
                                         "use it at once; sign a higher version that corrects it"
                                       : "");
    }

    if (!is_any_held)
        (void)fputs("enfilade: warning: the previous versions are no longer valid, so the new ones become active:\n",
                    stderr);
    guard_report_print(r);
    if (is_any_held)
        (void)fputs("enfilade: to activate it anyway: `enfilade document status --" GUARD_OPTION "`\n", stderr);
}

static void hold_harmful(struct holding *h, const struct hold_back_options *o)
{
    CLEANUP(guard_report_done) struct guard_report r;
    bool is_harmful = has_findings(h, &r);
    if (!is_harmful || !o->allows_outage)
        guard_report_warn(&r);

    if (is_harmful && o->allows_outage) {
        for (size_t i = 0; i < h->next->document_count; i++)
            r.blames[i] = r.blames[i] && o->is_approved != NULL && !o->is_approved(o->approval, &h->newest[i]);
        hold_blamed_policies(h, &r);
        (void)!guard_report_refuse(&r, true, false, NULL);
    } else if (is_harmful) {
        hold_blamed_policies(h, &r);
        if (!o->is_roster_checked)
            hold_roster_if_harmful(h);
        print_held_back(h, &r);
    }
}

/* Nodes with the previous root may refuse what was signed under the new one, so all new documents wait with it. If the
 * status key has changed, no status can be signed under the previous root. */
static bool hold_root(const struct shelf *s, bool is_allowed, const struct document *last, struct document *next)
{
    struct document halted = *last; /* the last status with the halts of the next one */
    struct err why = {0};
    halted.status.halts = next->status.halts;
    halted.status.halt_count = next->status.halt_count;
    if (guard_root_check(s, &halted, false, &why) == 0)
        return false;

    if (is_allowed || shelf_status(s) == NULL || last->status.document_count > ENTRIES_MAX) {
        (void)fprintf(stderr, "enfilade: warning: %s\n", why.text);
        return false;
    }

    memcpy(next->status.documents, last->status.documents, last->status.document_count * sizeof(struct status_entry));
    next->status.document_count = last->status.document_count;
    (void)fprintf(stderr,
                  "enfilade: held back: the new root, and every other new document with it: %s\nenfilade: to activate "
                  "it anyway: `enfilade document status --" GUARD_OPTION "`\n",
                  why.text);
    return true;
}

void hold_back(const struct loader *l, const struct hold_back_options *o, const struct document *last,
               struct document *next)
{
    if (hold_root(l->shelf, o->allows_outage, last, next))
        return;

    const struct status_entry *roster = active_versions_entry(&next->status, DOCUMENT_ROSTER, "");
    CLEANUP_POINTER(document_unref) struct document *after = active_versions_find(l, roster);
    CLEANUP_POINTER(document_unref)
    struct document *before = active_versions_find(
        l, o->is_roster_checked ? roster : active_versions_entry(&last->status, DOCUMENT_ROSTER, ""));
    struct holding h = {
        .change = {.documents = l, .before = {.roster = before, .status = last}, .after = &h.after, .phase_count = 1},
        .after = {.roster = after, .status = next},
        .last = &last->status,
        .next = &next->status};

    find_new(&h, next->issued_ms);
    if (o->is_emergency) {
        for (size_t i = 0; i < h.next->document_count; i++)
            keep_previous(&h, i);
    } else {
        hold_harmful(&h, o);
    }
}
