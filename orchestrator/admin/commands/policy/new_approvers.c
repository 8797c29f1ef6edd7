/* new_approvers: looks names up in the root, and copies TPM factors from the owner's present policy. */
#include "orchestrator/admin/commands/policy/new_approvers.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/analysis/policy_approvers.h"
#include "orchestrator/admin/analysis/policy_body.h"
#include "orchestrator/admin/analysis/policy_draft.h"
#include <fnmatch.h>
#include <string.h>

static json_t *split_list(const char *list)
{
    json_t *words = json_array();
    for (list += strspn(list, ", "); *list != '\0'; list += strspn(list, ", ")) {
        (void)json_array_append_new(words, json_stringn_nocheck(list, strcspn(list, ", ")));
        list += strcspn(list, ", ");
    }
    return words;
}

int new_approvers_resolve(const struct document *root, const char *list, struct buf *out, struct err *err)
{
    json_auto_t *words = split_list(list);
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

/* ---- TPM checks */

/* Returns the words that the factor is for, and those of its names that a word matches. Adds each such word to `used`.
 */
static json_t *select_patterns(const struct pcr_factor *f, const json_t *words, json_t *used)
{
    json_t *patterns = json_array();
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *word = json_string_value(json_array_get(words, i));
        const size_t count = json_array_size(patterns);
        const bool is_covered = pcr_factors_is_for(f, word);
        if (is_covered)
            (void)json_array_append(patterns, json_array_get(words, i));

        for (size_t k = 0; !is_covered && k < json_array_size(f->names); k++)
            if (fnmatch(word, json_string_value(json_array_get(f->names, k)), 0) == 0)
                (void)json_array_append(patterns, json_array_get(f->names, k));
        if (json_array_size(patterns) > count)
            (void)json_object_set_new(used, word, json_true());
    }
    return patterns;
}

json_t *new_approvers_find_checks(const struct document *model, const char *list)
{
    json_auto_t *rules = model != NULL ? policy_draft_tree(model) : NULL;
    json_auto_t *stages = pcr_factors_stages(rules);
    struct pcr_factors all = {.count = 0};
    for (size_t i = 0; i < json_array_size(stages) && all.count == 0; i++)
        pcr_factors_list(json_array_get(stages, i), &all);

    json_auto_t *words = split_list(list != NULL ? list : "*");
    json_auto_t *used = json_object(), *checks = json_array(), *others = json_array();
    for (const struct pcr_factor *f = all.at; f < all.at + all.count; f++) {
        json_auto_t *patterns = select_patterns(f, words, used);
        if (json_array_size(patterns) > 0)
            (void)json_array_append_new(checks, json_pack("{sOsO}", "patterns", patterns, "evidence", f->evidence));
    }
    if (json_array_size(checks) == 0)
        return NULL;

    for (size_t i = 0; i < json_array_size(words); i++)
        if (json_object_get(used, json_string_value(json_array_get(words, i))) == NULL)
            (void)json_array_append(others, json_array_get(words, i));
    if (json_array_size(others) > 0)
        (void)json_array_append_new(checks, json_pack("{sO}", "patterns", others));
    return json_incref(checks);
}

void new_approvers_write_checks(const json_t *checks, struct buf *out)
{
    buf_str(out, "        - any:\n");
    for (size_t i = 0; i < json_array_size(checks); i++) {
        const json_t *evidence = json_object_get(json_array_get(checks, i), "evidence");
        buf_str(out, "            - all:\n                - device_name: {patterns: ");
        policy_body_dump(json_object_get(json_array_get(checks, i), "patterns"), 0, out);
        buf_str(out, "}\n");
        if (evidence == NULL)
            continue;

        buf_str(out, "                - evidence: ");
        policy_body_dump(evidence, 0, out);
        buf_str(out, "\n");
    }
}
