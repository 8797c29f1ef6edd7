/* stages: finds templates, classes and sharings by name. */
#include "common/documents/stages.h"
#include <string.h>

const struct policy_template *policy_template(const struct policy *p, const char *name)
{
    for (size_t i = 0; i < p->template_count; i++)
        if (str_equal(p->templates[i].name, name))
            return &p->templates[i];
    return NULL;
}

const struct policy_class *policy_class(const struct policy *p, const char *name)
{
    for (size_t i = 0; i < p->class_count; i++)
        if (str_equal(p->classes[i].name, name))
            return &p->classes[i];
    return NULL;
}

const struct envelope_sharing *envelope_sharing(const struct envelope *e, const char *template)
{
    for (size_t i = 0; i < e->sharing_count; i++)
        if (str_equal(e->sharings[i].template, template))
            return &e->sharings[i];
    return NULL;
}

bool envelope_has_member(const struct envelope *e, const char *node)
{
    for (size_t s = 0; s < e->stage_count; s++)
        for (size_t m = 0; m < e->stages[s].count; m++)
            if (str_equal(e->stages[s].members[m].node, node))
                return true;
    return false;
}

const struct envelope_stage *envelope_stage_of(const struct envelope *e, const struct chain *c, uint64_t stage)
{
    return &envelope_sharing(e, c->template)->stages[stage - 1];
}

const char *envelope_template_of(const struct envelope *e, size_t stage)
{
    for (size_t i = 0; i < e->sharing_count; i++) {
        if (stage < e->sharings[i].stage_count)
            return e->sharings[i].template;
        stage -= e->sharings[i].stage_count;
    }
    return "";
}

struct bytes envelope_pin_hash(const struct envelope_stage *s)
{
    return s->pin.count > 0 ? BYTES_OF(s->pin.hash) : BYTES_NONE;
}

const char *trait_name(enum trait trait)
{
    static const char *const names[TRAIT_COUNT] = {
        [TRAIT_REGION] = "region", [TRAIT_OPERATOR] = "operator", [TRAIT_VENDOR] = "vendor"};
    return names[trait];
}
