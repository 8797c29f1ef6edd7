/* survey_members: says what each revoked member can still do. */
#include "orchestrator/admin/commands/status/survey_members.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/cli/shell_word.h"

void survey_members_find(struct survey *s)
{
    const struct note_key *key;
    for (size_t at = 0; (key = members_next_revoked(shelf_root(s->remote->shelf), s->status, &at)) != NULL;) {
        const char *name = change_key_name(s->remote->network, key);
        findings_add(
            s, FINDING_MEMBER_REVOKED, NULL,
            "the member %s is revoked and cannot put or remove secrets, but its stored versions, logins and "
            "other signatures still count. The administrators take all of its roles away with `enfilade remove "
            "person/%s`, or give them to a newly connected key with `enfilade add --replace %s=SUCCESSOR`. If the "
            "revocation was wrong, the administrators run `enfilade plan --lift-revocation member/%s --sign`",
            key->name, shell_word(name).text, shell_word(name).text, shell_word(name).text);

        /* Nodes copy whatever another node has stored. */
        for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++)
            if (n->state != SURVEY_REVOKED && members_has_name(key, n->entry->operator_))
                findings_add(s, FINDING_NODE_OPERATOR_REVOKED, NULL,
                             "the revoked member %s operates %s, and can still store versions through that node; "
                             "revoke it too, unless only the key was stolen",
                             key->name, n->entry->name);
    }
}
