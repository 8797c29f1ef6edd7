/* survey_changes: words the state of each change that the nodes hold. */
#include "orchestrator/admin/commands/status/survey_changes.h"
#include "orchestrator/admin/commands/status/findings.h"

void survey_changes_write_progress(const struct survey *s, const struct pending_change *p, struct buf *out)
{
    const struct pending_change *other = change_pending_conflict(&s->changes, p);
    if (p->progress.state == CHANGE_WAITING) {
        buf_str(out, "needs ");
        change_signatures_write_missing_names(&p->signatures, out);
    } else {
        buf_printf(out, "has all signatures, and %zu of %zu steps are applied", p->progress.phases_done,
                   p->change->phase_count);
    }

    if (other != NULL)
        buf_printf(out, "; it conflicts with %s", other->change->id);
    if (p->result[0] != '\0')
        buf_printf(out, "; the signer reports: %s", p->result);
}

void survey_changes_find(struct survey *s)
{
    if (s->changes_error.code != 0 && s->sync_error.code == 0)
        findings_add(s, SURVEY_WARNING, NULL, "the pending changes could not be read: %s", s->changes_error.text);
    for (const struct pending_change *p = s->changes.at; p != NULL && p < s->changes.at + s->changes.count; p++) {
        if (!change_pending_is_open(p))
            continue;

        const struct pending_change *other = change_pending_conflict(&s->changes, p);
        if (other != NULL && other < p)
            findings_add(s, SURVEY_WARNING, NULL, "the changes %s and %s conflict; cancel one of them",
                         other->change->id, p->change->id);
        if (p->result[0] != '\0')
            findings_add(s, SURVEY_WARNING, NULL, "change %s is not applied yet: %s", p->change->id, p->result);
    }
}
