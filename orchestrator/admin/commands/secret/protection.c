/* protection: counts a member as enforcing only if it has just reported that. */
#include "orchestrator/admin/commands/secret/protection.h"
#include "common/admission/key_ids.h"
#include "common/admission/tpm_policy.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "proto/tpm_check.h"

static bool enforces(const struct survey *s, const char *node)
{
    const struct survey_node *n = survey_nodes_find(s, node);
    return n != NULL && n->health != NULL && n->health->health.tpm_check == TPM_CHECK_ENFORCES;
}

static bool is_stage_protected(const struct survey *s, const struct envelope_stage *stage)
{
    unsigned other_count = 0;
    for (size_t i = 0; i < stage->count; i++)
        other_count += !enforces(s, stage->members[i].node);
    return other_count < stage->need;
}

static bool are_shares_protected(const struct survey *s, const struct envelope *e)
{
    for (const struct envelope_sharing *t = e->sharings; t < e->sharings + e->sharing_count; t++) {
        bool is_protected = false;
        for (size_t i = 0; i < t->stage_count; i++)
            is_protected |= is_stage_protected(s, &t->stages[i]);
        if (!is_protected)
            return false;
    }
    return true;
}

static bool is_member(const struct envelope *e, const char *node)
{
    for (const struct envelope_stage *stage = e->stages; stage < e->stages + e->stage_count; stage++)
        for (size_t i = 0; i < stage->count; i++)
            if (str_equal(stage->members[i].node, node))
                return true;
    return false;
}

/* A node keeps a key in its HSM after it has stopped being a member. */
static bool has_key(const struct survey_node *n, const struct document *envelope)
{
    return key_ids_is_due(envelope, n->entry->name) ||
           (n->health != NULL && key_ids_include(n->health->health.signing_keys, envelope));
}

static bool is_key(const struct document *envelope)
{
    return envelope->envelope.key.use != KEY_USE_NONE;
}

/* Visits the nodes of the roster that have a share or the key, and do not enforce. */
static void each_unprotected(const struct survey *s, const struct document *envelope, access_workloads_visit visit,
                             void *arg)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        const char *name = n->entry->name;
        if (!enforces(s, name) && (is_key(envelope) ? has_key(n, envelope) : is_member(&envelope->envelope, name)))
            visit(arg, name);
    }
}

static bool is_checked(const struct survey *s, const struct policy *p)
{
    return tpm_policy_is_checked(p, shelf_inventory(s->remote->shelf), s->status);
}

static bool is_protected(const struct survey *s, const struct document *envelope, const struct policy *p)
{
    struct access_names others = {.count = 0};
    each_unprotected(s, envelope, access_names_add, &others);
    return is_checked(s, p) && are_shares_protected(s, &envelope->envelope) && (!is_key(envelope) || others.count == 0);
}

void protection_write(const struct survey *s, const struct document *envelope, const struct policy *p, struct buf *out)
{
    struct access_names others = {.count = 0};
    each_unprotected(s, envelope, access_names_add, &others);

    buf_str(out, "\nIf enfilade-node is taken over on every node\n");
    if (is_protected(s, envelope, p))
        buf_str(
            out,
            "  The TPM check protects it, unless its value was ever under a policy that did not demand an enrolled "
            "TPM, or had shares on further nodes that do not enforce the check. The nodes report this themselves.\n");
    else if (!is_checked(s, p))
        buf_printf(out, "  It is not protected, because a stage of policy %s can be passed without an enrolled TPM.\n",
                   p->name);
    else if (others.count > 0)
        buf_printf(out, "  It is not protected, because %s %s not report that %s the TPM check.\n",
                   access_names_describe(&others).text, others.count == 1 ? "does" : "do",
                   others.count == 1 ? "it enforces" : "they enforce");
    else
        buf_str(out, "  It is not protected, because too many of its members have been removed.\n");
}

static void write_name_json(void *j, const char *name)
{
    json_text(j, NULL, name);
}

void protection_write_json(const struct survey *s, const struct document *envelope, const struct policy *p,
                           struct json *j)
{
    json_open(j, "tpm_check", '{');
    json_flag(j, "protected", is_protected(s, envelope, p));
    json_flag(j, "policy_checked", is_checked(s, p));
    json_open(j, "not_enforcing", '[');
    each_unprotected(s, envelope, write_name_json, j);
    json_close(j, ']');
    json_close(j, '}');
}
