/* survey_keys: compares each node's list of keys with the envelopes. */
#include "orchestrator/admin/commands/status/survey_keys.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/survey/survey_secrets.h"

static struct access_names list_keys(const struct survey *s, const struct survey_node *n, enum survey_key state)
{
    struct access_names names = {.count = 0};
    for (size_t i = 0; i < s->secret_count; i++)
        if (!s->secrets[i].has_expired && survey_secrets_key(n, s->secrets[i].envelope) == state)
            access_names_add(&names, s->secrets[i].name);
    return names;
}

bool survey_keys_are_missing(const struct survey *s, const struct survey_node *n)
{
    return list_keys(s, n, SURVEY_KEY_MISSING).count > 0;
}

void survey_keys_find(struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        const struct access_names missing = list_keys(s, n, SURVEY_KEY_MISSING);
        if (missing.count > 0)
            findings_add(s, FINDING_TOKEN_KEY_MISSING, n,
                         "the HSM of %s lacks the key of %s. Make a further key backup that replaces none, because a "
                         "restore removes newer keys. Then import the key again, or restore the node from a backup "
                         "that has it. If no copy is left, the owner removes the name with `enfilade "
                         "secret rm` (manual: Restore or move a node)",
                         n->entry->name, access_names_describe(&missing).text);

        const struct access_names unknown = list_keys(s, n, SURVEY_KEY_UNKNOWN);
        if (unknown.count > 0)
            findings_add(
                s, FINDING_TOKEN_KEY_UNKNOWN, n,
                "it is unknown whether the HSM of %s has the key of %s, because that node has not listed its keys",
                n->entry->name, access_names_describe(&unknown).text);
    }
}
