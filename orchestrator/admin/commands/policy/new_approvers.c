/* new_approvers: looks names up in the root. */
#include "orchestrator/admin/commands/policy/new_approvers.h"
#include "orchestrator/admin/analysis/policy_approvers.h"

int new_approvers_resolve(const struct document *root, const json_t *words, struct buf *out, struct err *err)
{
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        const struct note_key *key = NULL;
        buf_str(out, i > 0 ? " " : "");
        if (!name_ok(bytes_str(word))) {
            buf_str(out, word);
            continue;
        }

        if (root == NULL)
            return err_set(err, ERR_USAGE, "give the key of %s, because only a connected machine knows names", word);
        TRY(policy_approvers_resolve(root, word, &key, err));
        note_key_text(key, out);
    }
    return 0;
}
