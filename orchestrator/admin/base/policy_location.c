/* policy_location: maps a policy's structs back to the YAML keys that they were read from. */
#include "orchestrator/admin/base/policy_location.h"
#include "common/documents/draft.h"
#include "common/factors/leaves.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static bool contains(const struct factor *tree, const struct factor *f)
{
    bool is_inside = tree == f;
    for (size_t i = 0; i < tree->child_count && !is_inside; i++)
        is_inside = contains(&tree->children[i], f);
    return is_inside;
}

__attribute__((format(printf, 2, 3))) static void append(char path[POLICY_LOCATION_PATH_MAX], const char *format, ...)
{
    size_t used = strlen(path);
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(path + used, POLICY_LOCATION_PATH_MAX - used, format, ap);
    va_end(ap);
}

/* Descends from the root of the stage's tree to the factor. */
static void append_factor(const struct policy_location *at, char ret[POLICY_LOCATION_PATH_MAX])
{
    static const char *const keys[] = {[FACTOR_ALL] = "all", [FACTOR_ANY] = "any", [FACTOR_AT_LEAST] = "at_least.of"};
    for (const struct factor *f = &at->stage->factors; f != at->factor;) {
        size_t i = 0;
        while (!contains(&f->children[i], at->factor))
            i++;
        append(ret, ".%s[%zu]", keys[f->kind], i);
        f = &f->children[i];
    }
}

void policy_location_path(const struct policy_location *at, const char *key, char ret[POLICY_LOCATION_PATH_MAX])
{
    const struct policy *p = &at->policy->policy;
    const struct policy_template *t = p->templates;
    while (at->stage >= t->stages + t->stage_count)
        t++;

    ret[0] = '\0';
    if (t->name[0] != '\0')
        append(ret, "templates[%td].", t - p->templates);
    append(ret, "stages[%td]%s", at->stage - t->stages, at->factor != NULL ? ".factors" : "");

    if (at->factor != NULL)
        append_factor(at, ret);
    if (key != NULL)
        append(ret, ".%s", key);
}

int policy_location_fail(const struct policy_location *at, const char *key, struct err *err, const char *format, ...)
{
    char path[POLICY_LOCATION_PATH_MAX], what[ERR_TEXT_MAX];
    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(what, sizeof(what), format, ap);
    va_end(ap);

    policy_location_path(at, key, path);
    (void)err_set(err, ERR_CONFIG, "%s: line %u: %s: policy %s: stage %s: %s", at->source,
                  yaml_line(at->policy->text, path), path, at->policy->name, at->stage->name, what);
    if (err != NULL)
        yaml_add_column(at->policy->text, err);
    draft_locate(at->policy->draft_positions, err);
    return ERR_CONFIG;
}

int policy_location_each_leaf(const struct document *policy, const char *source, policy_location_visit visit, void *arg,
                              struct err *err)
{
    for (size_t s = 0; s < policy->policy.stage_count; s++) {
        const struct policy_stage *stage = &policy->policy.stages[s];
        const struct factor *leaves[FACTOR_LEAVES_MAX];
        size_t count = factors_leaves(&stage->factors, leaves);
        for (size_t i = 0; i < count; i++)
            TRY(visit(arg, &(struct policy_location){policy, source, stage, leaves[i]}, err));
    }
    return 0;
}
