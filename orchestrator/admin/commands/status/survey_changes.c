/* survey_changes: words the state of each change that the nodes hold. */
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/change/change_lost.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/status/findings.h"

void survey_changes_write_progress(const struct survey *s, const struct pending_change *p, struct buf *out)
{
    const struct pending_change *other = change_pending_conflict(&s->changes, p);
    if (p->progress.state == CHANGE_WAITING) {
        const struct description signers = change_pending_signers(p);
        buf_printf(out, "is signed by %s, and needs ", signers.text[0] != '\0' ? signers.text : "nobody");
        change_signatures_write_missing_names(&p->signatures, out);
    } else {
        buf_printf(out, "has all signatures, and %zu of %zu steps are applied", p->progress.phases_done,
                   p->change->phase_count);
    }

    if (other != NULL)
        buf_printf(out, "; it conflicts with %s", other->change->id);
    if (p->progress.state == CHANGE_WAITING)
        buf_printf(out, ". %s", change_pending_how_to_sign(p));
}

static void find_conflict(struct survey *s, const struct pending_change *p)
{
    for (const struct pending_change *other = s->changes.at; other < p; other++) {
        if (!change_pending_are_in_conflict(other, p) || other->progress.state == CHANGE_APPLYING)
            continue;

        findings_add(s, FINDING_CHANGE_CONFLICTING, NULL,
                     "the changes %s and %s conflict, so only the first that gets all its signatures is applied, and "
                     "the other must then be proposed again",
                     other->change->id, p->change->id);
        return;
    }
}

static void find_delay(struct survey *s, const struct pending_change *p)
{
    const struct description advice = change_waiting_advice(s->remote, p);
    const char *state = p->progress.state == CHANGE_APPLYING ? "it is half applied" : "it has all its signatures";
    const char *reason = p->result[0] != '\0' ? p->result : state;
    if (p->result[0] != '\0' || advice.text[0] != '\0')
        findings_add(s, FINDING_CHANGE_NOT_APPLIED, NULL, "change %s is not applied yet: %s%s%s", p->change->id, reason,
                     advice.text[0] != '\0' ? ". " : "", advice.text);
}

struct description survey_changes_unfinished_advice(const char *old, const char *successor)
{
    return printed_text(
        "To finish that replacement, run `enfilade repair --replace %s=%s`. Once that has succeeded, the "
        "administrators run `enfilade remove %s`. If %s will never take the shares, the administrators run "
        "`enfilade remove %s`",
        old, successor, old, successor, successor);
}

static void find_unfinished_replacements(struct survey *s)
{
    for (size_t i = 0; s->roster != NULL && i < s->roster->roster.successor_count; i++) {
        const char *old = s->roster->roster.successors[i].replaced;
        const char *successor = s->roster->roster.successors[i].successor;
        if (!change_waiting_is_unfinished(&s->changes, s->roster, &s->roster->roster.successors[i]))
            continue;

        findings_add(s, FINDING_REPLACEMENT_UNFINISHED, NULL,
                     "node %s is the successor of %s, but no change is about to remove %s. %s", successor, old, old,
                     survey_changes_unfinished_advice(old, successor).text);
    }
}

static void add_note(void *survey, const char *text)
{
    findings_add(survey, FINDING_CHANGE_LOST, NULL, "%s", text);
}

void survey_changes_find(struct survey *s)
{
    if (s->changes_error.code != 0 && s->sync_error.code == 0)
        findings_add_with(s, (struct finding){.name = FINDING_REPORT_INCOMPLETE, .state = SURVEY_WARNING},
                          "the pending changes could not be read: %s", s->changes_error.text);
    for (size_t i = 0; i < s->changes.count; i++) {
        if (!change_pending_is_open(&s->changes.at[i]))
            continue;
        find_conflict(s, &s->changes.at[i]);
        find_delay(s, &s->changes.at[i]);
    }

    if (s->waiting_record_count > 0)
        findings_add(
            s, FINDING_CHANGE_OF_SECRET_WAITING, NULL,
            "%zu %s for the policy role to restore or destroy versions of a secret; see `enfilade change list`",
            s->waiting_record_count, s->waiting_record_count == 1 ? "change waits" : "changes wait");
    if (s->changes_error.code == 0)
        find_unfinished_replacements(s);
    change_lost_each(s->remote, &s->changes, s->remote->shelf, add_note, s);
}
