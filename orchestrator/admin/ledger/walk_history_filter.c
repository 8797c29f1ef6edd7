/* walk_history_filter: compares names and times with a report's filter. */
#include "common/base/prefix.h"
#include "common/evidence/machine_name.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#define SUBJECTS_MAX_LEN 1024u /* of EntryDetails.subject */

bool walk_history_matches(const char *pattern, const char *name)
{
    return pattern == NULL || (name != NULL && fnmatch(pattern, name, 0) == 0);
}

/* A key's name is often a path, such as example.net/owner/frank. */
bool walk_history_matches_signer(const char *pattern, const char *name)
{
    const char *slash = name != NULL ? strrchr(name, '/') : NULL;
    return walk_history_matches(pattern, name) || (slash != NULL && walk_history_matches(pattern, slash + 1));
}

bool walk_history_matches_secret(const struct walk_history_filter *f, const char *name)
{
    if (f->prefix != NULL)
        return name != NULL && str_starts_with(name, f->prefix);
    return f->secret == NULL || (name != NULL && str_equal(name, f->secret));
}

bool walk_history_is_in_period(const struct walk_history_filter *f, uint64_t time_ms)
{
    return time_ms >= f->since_ms && time_ms < f->until_ms;
}

/* A node separates the subjects of several tokens with a comma and a space. */
static bool matches_any_part(const char *pattern, const char *subjects)
{
    char part[SUBJECTS_MAX_LEN + 1];
    for (const char *at = subjects; at != NULL;) {
        const char *comma = strstr(at, ", ");
        (void)snprintf(part, sizeof(part), "%.*s", (int)(comma != NULL ? (size_t)(comma - at) : strlen(at)), at);
        if (walk_history_matches(pattern, part))
            return true;
        at = comma != NULL ? comma + 2 : NULL;
    }
    return walk_history_matches(pattern, subjects);
}

bool walk_history_matches_subject(const char *pattern, const struct walk_record *p)
{
    for (const struct walk_statement *s = p->statements; s != NULL; s = s->next)
        if (s->kind == STATEMENT_SUBJECT && matches_any_part(pattern, s->text))
            return true;
    return matches_any_part(pattern, p->subject);
}

/* `revoke` takes a fleet's machine for a workload, but the nodes log its name as the subject. */
bool walk_history_matches_workload(const char *pattern, const struct walk_record *p)
{
    return walk_history_matches(pattern, p->device) ||
           (machine_name_is_valid(pattern) && walk_history_matches_subject(pattern, p));
}

static bool selects_by_names(const struct walk_history_filter *f)
{
    return f->device != NULL || f->subject != NULL || f->operation != NULL || f->use != NULL ||
           f->matches_input != NULL;
}

bool walk_history_selects_walks(const struct walk_history_filter *f)
{
    return selects_by_names(f) || f->outcome != OUTCOME_COUNT;
}

bool walk_history_needs_names(const struct walk_history_filter *f)
{
    return selects_by_names(f) || f->secret != NULL || f->prefix != NULL || f->has_only_changes;
}
