/* survey_picture: builds the pictures from boxes, so that they wrap on a narrow screen. Colour is never the only sign.
 */
#include "orchestrator/admin/commands/status/survey_picture.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/html_text.h"
#include "orchestrator/admin/commands/status/html_format.h"
#include "orchestrator/admin/commands/status/survey_text.h"
#include "orchestrator/admin/survey/survey_nodes.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include "orchestrator/cli/description.h"
#include <stdlib.h>
#include <string.h>

#define POLICIES_SHOWN 64u
#define NAMES_SHOWN 4u
#define LINKS_NODES_MAX 24u

const char *survey_picture_margin_class(int margin)
{
    if (margin < 0)
        return "bad";
    return margin == 0 ? "warn" : "good";
}

/* ---- stages */

static bool is_same_group(const struct survey_secret *a, const struct survey_secret *b)
{
    if (a->margin != b->margin || a->sharing->stage_count != b->sharing->stage_count)
        return false;

    for (size_t i = 0; i < a->sharing->stage_count; i++) {
        const struct envelope_stage *x = &a->sharing->stages[i], *y = &b->sharing->stages[i];
        if (!str_equal(x->name, y->name) || x->need != y->need || x->count != y->count)
            return false;
        for (size_t k = 0; k < x->count; k++)
            if (!members_include(y, x->members[k].node))
                return false;
    }
    return true;
}

static void put_member(const struct survey *s, const char *node, const char *fault, struct buf *out)
{
    const struct survey_node *n = survey_nodes_find(s, node);
    buf_printf(out, "<li class=\"%s\"><b>%s ", fault != NULL ? "bad" : "good", fault != NULL ? "&#10005;" : "&check;");
    html_format(out, "%s</b><small>%s</small></li>", node, fault != NULL ? fault : n->entry->region);
}

static void put_factor(const struct factor *f, struct buf *out)
{
    while (f->child_count == 1)
        f = &f->children[0];

    struct description text = {""};
    if (f->kind == FACTOR_LEAF)
        description_add_factor(&text, "", f);
    else if (f->kind == FACTOR_AT_LEAST)
        description_add(&text, "", "at least %u of", f->at_least);
    else
        description_add(&text, "", "%s of", f->kind == FACTOR_ALL ? "all" : "any");

    html_format(out, "<div class=\"%s\">%s", f->kind == FACTOR_LEAF ? "factor" : "factors", text.text);
    for (size_t i = 0; i < f->child_count; i++)
        put_factor(&f->children[i], out);
    buf_str(out, "</div>");
}

static void put_stage(const struct survey *s, const struct survey_secret *secret, size_t index, struct buf *out)
{
    const struct envelope_stage *stage = &secret->sharing->stages[index];
    const struct survey_stage state = survey_secrets_stage(s, secret, index);
    html_format(out, "<div class=\"stage %s\"><p><b>%s", survey_picture_margin_class(state.margin), stage->name);
    buf_printf(out, "</b> <small>needs %u of %zu</small></p>", stage->need, stage->count);

    const struct policy_stage *rules = survey_secrets_rules(secret, index);
    if (rules != NULL)
        put_factor(&rules->factors, out);

    buf_str(out, "<ul>");
    for (size_t i = 0; i < stage->count; i++)
        put_member(s, stage->members[i].node, state.fault[i], out);

    const char *what = state.is_limited_by_mirrors ? "mirror" : "member";
    if (state.margin < 0)
        buf_printf(out, "</ul><em>%d member%s missing</em></div>\n", -state.margin, state.margin == -1 ? "" : "s");
    else if (state.margin == 0)
        buf_printf(out, "</ul><em>no spare %s</em></div>\n", what);
    else
        buf_printf(out, "</ul><em>%d spare %s%s</em></div>\n", state.margin, what, state.margin == 1 ? "" : "s");
}

static void put_workloads(const struct survey *s, const struct survey_secret *secret, struct buf *out)
{
    const struct envelope *e = &secret->envelope->envelope;
    struct access_names names = {.count = 0};
    bool has_others = false;
    if (secret->policy != NULL) {
        const struct policy *p = &secret->policy->policy;
        const struct admission_question q = access_workloads_question(&s->network, p, e);
        has_others =
            !access_workloads_each(&s->network, p, e, access_names_add, &names) || readers_include_unenrolled(&q);
    }

    html_format(out, "<div class=\"start\">%s", access_names_describe(&names).text);
    if (has_others)
        buf_str(out, names.count > 0 ? ", and other workloads" : "workloads");
    else if (names.count == 0)
        buf_str(out, "no workload");
    buf_str(out, "</div>\n");
}

/* Without this, a template with approvers would look like the only way to open the secret. */
static void put_other_templates(const struct survey *s, const struct survey_secret *secret, struct buf *out)
{
    const struct envelope *e = &secret->envelope->envelope;
    for (const struct envelope_sharing *other = e->sharings; other < e->sharings + e->sharing_count; other++) {
        if (other == secret->sharing)
            continue;

        struct survey_secret alternative = *secret;
        alternative.sharing = other;
        html_format(out, "<p class=\"dim\">Or template <b>%s</b></p><div class=\"walk\">", other->template);
        for (size_t i = 0; i < other->stage_count; i++)
            put_stage(s, &alternative, i, out);
        buf_str(out, "</div>");
    }
}

static bool has_same_rules(const struct survey_secret *a, const struct survey_secret *b)
{
    const struct envelope *x = &a->envelope->envelope, *y = &b->envelope->envelope;
    if (!str_equal(x->policy_name, y->policy_name) || x->sharing_count != y->sharing_count)
        return false;

    for (size_t i = 0; i < x->sharing_count; i++)
        if (!str_equal(x->sharings[i].template, y->sharings[i].template))
            return false;
    return true;
}

/* Draws the worst secret with these rules, which is the first, and marks all of them as drawn. */
static void put_policy(const struct survey *s, size_t first, bool *is_drawn, struct buf *out)
{
    const struct survey_secret *secret = &s->secrets[first];
    const char *class = survey_picture_margin_class(secret->margin);

    html_format(out, "<figure><figcaption><span>Policy <b>%s", secret->envelope->envelope.policy_name);
    buf_str(out, secret->sharing->template[0] != '\0' ? "</b>, template <b>" : "");
    html_format(out, "%s</b></span><span class=\"badge %s\">", secret->sharing->template, class);
    survey_text_margin(secret->margin, out);

    buf_str(out, "</span></figcaption>\n<div class=\"walk\">");
    put_workloads(s, secret, out);
    for (size_t i = 0; i < secret->sharing->stage_count; i++)
        put_stage(s, secret, i, out);

    buf_printf(out, "<div class=\"end %s\">", class);
    size_t count = 0, other_count = 0;
    for (size_t i = first; i < s->secret_count; i++) {
        if (!has_same_rules(secret, &s->secrets[i]))
            continue;

        is_drawn[i] = true;
        const bool is_same = is_same_group(secret, &s->secrets[i]);
        other_count += !is_same;
        count += is_same;
        if (!is_same || count > NAMES_SHOWN)
            continue;

        html_format(out, "<code>%s</code>", s->secrets[i].name);
    }

    if (count > NAMES_SHOWN)
        buf_printf(out, "<small>and %zu more</small>", count - NAMES_SHOWN);
    buf_str(out, "</div></div>");
    put_other_templates(s, secret, out);
    if (other_count > 0)
        buf_printf(out, "<p class=\"dim\">Secrets of this policy with other members or another margin: %zu.</p>",
                   other_count);
    buf_str(out, "</figure>\n");
}

void survey_picture_stages(const struct survey *s, struct buf *out)
{
    bool *is_drawn = alloc_zeroed(s->secret_count + 1, sizeof(*is_drawn));
    size_t policy_count = 0, omitted = 0;
    for (size_t i = 0; i < s->secret_count; i++) {
        if (!is_drawn[i] && policy_count++ < POLICIES_SHOWN)
            put_policy(s, i, is_drawn, out);
        omitted += !is_drawn[i];
    }
    free(is_drawn);

    if (omitted > 0)
        buf_printf(out, "<p class=\"dim\">%zu more secrets have other policies, and no smaller margin.</p>\n", omitted);
}

/* ---- nodes */

static const char *node_class(const struct survey_node *n)
{
    if (n->state == SURVEY_REFUSING || n->state == SURVEY_UNREACHABLE)
        return "bad";
    return n->state != SURVEY_SERVING || n->documents != SURVEY_CURRENT ? "warn" : "good";
}

static void put_card(const struct survey *s, size_t index, struct buf *out)
{
    const struct survey_node *n = &s->nodes[index];
    const bool is_hsm = (n->entry->roles & NODE_HSM) != 0;
    html_format(out, "<div class=\"node %s\"><p><b>%s", node_class(n), n->entry->name);
    buf_printf(out, "</b><span class=\"badge\">%s</span></p><small>%s &middot; ", survey_nodes_state_name(n->state),
               is_hsm ? "HSM" : "configuration");
    html_format(out, "%s &middot; %s</small><small>%s</small>", n->entry->region, n->entry->operator_,
                n->entry->addresses[0]);

    if (n->documents != SURVEY_NOT_REPORTED)
        buf_printf(out, "<small%s>documents %s</small>", n->documents != SURVEY_CURRENT ? " class=\"bad\"" : "",
                   survey_nodes_documents_name(n->documents));
    if (n->audit != NULL && n->mirror_count > 0)
        buf_printf(out, "<small%s>%u of %u mirrors, needs %u</small>",
                   s->impact[index].have < n->mirrors_needed ? " class=\"bad\"" : "", s->impact[index].have,
                   n->mirror_count, n->mirrors_needed);

    if (n->status != NULL) {
        buf_str(out, "<small>release ");
        html_bytes(out, n->status->status.version);
        if (is_hsm) {
            buf_str(out, " &middot; ");
            html_number(out, n->status->status.tree_size);
            buf_str(out, " log entries");
        }
        buf_str(out, "</small>");
    }
    buf_str(out, "</div>\n");
}

static bool is_mirror(const struct survey_node *n)
{
    return (n->entry->roles & NODE_MIRROR) != 0;
}

static void put_link(const struct survey_node *from, const struct survey_node *to, struct buf *out)
{
    struct bytes link = survey_nodes_link(from, to);
    if (from == to) {
        buf_str(out, "<td></td>");
    } else if (link.len == 0) {
        buf_str(out, "<td class=\"dim\" title=\"not reported\">?</td>");
    } else {
        buf_printf(out, "<td class=\"%s\" title=\"", bytes_is(link, "connected") ? "good" : "bad");
        html_bytes(out, link);
        buf_printf(out, "\">%s</td>", bytes_is(link, "connected") ? "&check;" : "&#10005;");
    }
}

static void put_links(const struct survey *s, struct buf *out)
{
    const struct survey_node *end = s->nodes + s->node_count;
    buf_str(out, "<div class=\"links\"><table><caption>Connections between nodes, as each row's node reports them"
                 "</caption>\n<tr><th></th>");

    for (const struct survey_node *to = s->nodes; to < end; to++) {
        if (!is_mirror(to))
            continue;
        html_format(out, "<th>%s</th>", to->entry->name);
    }

    for (const struct survey_node *from = s->nodes; from < end; from++) {
        if (!is_mirror(from))
            continue;
        html_format(out, "</tr>\n<tr><th>%s</th>", from->entry->name);
        for (const struct survey_node *to = s->nodes; to < end; to++)
            if (is_mirror(to))
                put_link(from, to, out);
    }
    buf_str(out, "</tr></table></div>\n");
}

void survey_picture_nodes(const struct survey *s, struct buf *out)
{
    size_t mirror_count = 0;
    buf_str(out, "<div class=\"hosts\"><div class=\"nodes\">\n");
    for (size_t i = 0; i < s->node_count; i++) {
        put_card(s, i, out);
        mirror_count += is_mirror(&s->nodes[i]);
    }
    buf_str(out, "</div>\n");

    if (mirror_count > 1 && mirror_count <= LINKS_NODES_MAX)
        put_links(s, out);
    buf_str(out, "</div>\n");
}
