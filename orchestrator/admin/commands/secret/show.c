/* show: writes the members of a secret, the workloads that can open it, and the groups of people who could. */
#include "orchestrator/admin/commands/secret/show.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/payload_holders.h"
#include "common/documents/secret_name.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/analysis/access_subjects.h"
#include "orchestrator/admin/analysis/approver_shortage.h"
#include "orchestrator/admin/analysis/policy_label.h"
#include "orchestrator/admin/analysis/secret_tolerance.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/commands/secret/closed.h"
#include "orchestrator/admin/commands/secret/protection.h"
#include "orchestrator/admin/commands/secret/weaker.h"
#include "orchestrator/admin/survey/survey_payloads.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include "orchestrator/admin/versions/versions_rules.h"
#include "orchestrator/cli/cli.h"
#include <inttypes.h>
#include <stdio.h>

#define WORKLOADS_LISTED 4096u /* in JSON */
#define BUILDS_MAX 16u
#define NUMBERS_LISTED 20u /* of weaker versions, in one line of text */

struct showing {
    const struct document *envelope, *roster, *policy;
    const struct survey *survey;
    struct closed closed;
    struct access access;
    struct approver_shortage shortage;
    struct secret_tolerance tolerance;
    const struct build_terms *builds[BUILDS_MAX];
    size_t build_count;
    const struct access_way *unnamed; /* NULL, or how somebody whom no document names could read it */
    struct access_groups groups[ACCESS_EFFECTS];
};

static void add_build(void *arg, const struct reference *want)
{
    struct showing *s = arg;
    for (size_t i = 0; i < s->build_count; i++)
        if (build_terms_exceed(want->builds, s->builds[i]) == NULL)
            return;
    if (want->builds->signer_count > 0 && s->build_count < BUILDS_MAX)
        s->builds[s->build_count++] = want->builds;
}

static struct admission_question question_of(const struct showing *s)
{
    return access_workloads_question(s->access.network, s->access.policy, &s->envelope->envelope);
}

static const char *name_of(const struct access_group *g, size_t index)
{
    return g->people->at[g->persons[index]].name;
}

static bool is_of_team(const struct showing *s)
{
    const struct root *root = &s->access.network->root->root;
    const struct root_owner *o = root_owner_of(root, s->envelope->envelope.secret_name);
    return o != NULL && change_team_has_lines(root, s->envelope->envelope.owner, o->prefix);
}

/* ---- text */

static void write_key_faults(const struct showing *s, struct buf *out)
{
    for (const struct survey_node *n = s->survey->nodes; n < s->survey->nodes + s->survey->node_count; n++) {
        const enum survey_key key = survey_secrets_key(n, s->envelope);
        if (key == SURVEY_KEY_MISSING)
            buf_printf(out, "  The HSM of %s lacks the key.\n", n->entry->name);
        else if (key == SURVEY_KEY_UNKNOWN)
            buf_printf(out, "  It is unknown whether %s has the key, because it has not listed its keys.\n",
                       n->entry->name);
    }
}

static void write_members(const struct showing *s, struct buf *out)
{
    const struct envelope *e = &s->envelope->envelope;
    buf_printf(out, "\nMembers of version %" PRIu64 "\n", s->envelope->version);
    for (size_t i = 0; i < e->stage_count; i++) {
        const struct envelope_stage *stage = &e->stages[i];
        const char *template = envelope_template_of(e, i);
        buf_printf(out, "  %s%s%s needs %u of", template, template[0] != '\0' ? "/" : "", stage->name, stage->need);
        for (size_t k = 0; k < stage->count; k++) {
            const struct roster_node *n = roster_find(s->roster, bytes_str(stage->members[k].node));
            buf_printf(out, "%s %s ", k > 0 ? "," : "", stage->members[k].node);
            if (n != NULL)
                buf_printf(out, "(%s, %s)", n->operator_, n->region);
            else
                buf_str(out, "(removed)");
        }
        buf_str(out, "\n");
    }

    write_key_faults(s, out);

    const struct access_former_share *former = (const void *)s->access.former.p;
    const size_t former_count = s->access.former.len / sizeof(*former);
    for (size_t i = 0; i < former_count; i++) {
        const struct access_former_share *f = &former[i];
        const bool is_member =
            str_equal(f->node, f->member->node) && roster_find(s->roster, bytes_str(f->node)) != NULL;
        buf_printf(out, "%s %s %s (%s)",
                   i == 0                 ? "  The former"
                   : i + 1 < former_count ? ","
                                          : " and",
                   is_member ? "operator of" : "member", f->node, f->operator_);
    }
    if (former_count > 0)
        buf_str(out, former_count == 1 ? " still has a valid share.\n" : " still have valid shares.\n");

    if (s->tolerance.nodes.margin < 0) /* write_text has said why */
        return;

    buf_str(out, "\n");
    secret_tolerance_write(&s->tolerance, out);
}

static void write_builds(const struct showing *s, struct buf *out)
{
    for (size_t i = 0; i < s->build_count; i++) {
        const struct build_terms *t = s->builds[i];
        buf_printf(out, "  Build %s from version %" PRIu64 ", signed by %u of", t->name, t->least_version,
                   t->threshold);
        for (size_t k = 0; k < t->signer_count; k++) {
            buf_str(out, k > 0 ? ", " : " ");
            buf_printable(out, bytes_str(t->signers[k].name));
        }
        buf_str(out, "\n");
    }
}

static void write_other_reader(void *out, const struct requester *who, enum admitted)
{
    if (who->kind == REQUESTER_ENROLLED)
        return;

    const struct description reader = access_subjects_describe(who);
    const size_t len = strlen(reader.text);
    buf_printf(out, "  %.*s\n", (int)(len - (reader.text[len - 1] == ',')), reader.text);
}

static void write_refusal(void *out, const struct requester *who, enum admitted)
{
    if (who->kind == REQUESTER_ENROLLED)
        buf_printf(out, "%s.\n", access_subjects_explain_refusal(who).text);
}

struct enrolled {
    const struct admission_question *question;
    struct access_names alone, with_token;
};

static void add_enrolled(void *enrolled, const struct requester *who, enum admitted)
{
    struct enrolled *e = enrolled;
    access_names_add(admission_needs_token(e->question, who->device) ? &e->with_token : &e->alone, who->device->id);
}

static void write_workloads(const struct showing *s, struct buf *out)
{
    const struct admission_question q = question_of(s);
    struct enrolled e = {.question = &q};
    const bool is_complete = readers_each_workload(&q, s->access.network->inventory, add_enrolled, &e);

    buf_printf(out, "Workloads that can open it, if they meet the conditions of %s\n",
               policy_label_on(s->survey->remote->shelf, q.policy->name).text);
    if (e.alone.count > 0)
        buf_printf(out, "  %s\n", access_names_describe(&e.alone).text);
    if (e.with_token.count > 0)
        buf_printf(out, "  %s, but only with a token that the policy accepts\n",
                   access_names_describe(&e.with_token).text);
    if (e.alone.count + e.with_token.count == 0 && !readers_include_unenrolled(&q))
        buf_str(out, "  No enrolled workload\n");
    buf_str(out, is_complete ? "" : "  This machine lacks a part of the inventory, so workloads may be missing.\n");
    readers_each_other(&q, write_other_reader, out);
    write_builds(s, out);

    const struct document *root = s->access.network->root;
    if (s->shortage.requesters.count > 0)
        buf_printf(out, "  But %s.\n", approver_shortage_describe(root, s->policy, &s->shortage).text);
    readers_each_other(&q, write_refusal, out);
    if (readers_exception(&q)[0] != '\0')
        buf_printf(out, "%s.\n", readers_exception(&q));
}

static void write_groups(const struct access_groups *all, struct buf *out)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct access_group *g = &all->at[i].group;
        for (size_t k = 0; k < g->count; k++) {
            const char *between = k + 1 == g->count ? " and " : ", ";
            buf_str(out, k == 0 ? "  " : between);
            buf_printable(out, bytes_str(name_of(g, k)));
        }
        buf_printf(out, "%s, %s\n", g->count == 1 ? " alone" : "", all->at[i].way->how);
    }

    if (all->total > all->count)
        buf_printf(out, "  and %zu more groups of that size\n", all->total - all->count);
    if (all->total == 0)
        buf_printf(out, "  No group of up to %zu people\n", all->searched);
}

static bool is_key(const struct showing *s)
{
    return s->envelope->envelope.key.use != KEY_USE_NONE;
}

static void write_groups_for(const struct showing *s, enum access_effect effect, struct buf *out)
{
    static const char *const headings[ACCESS_EFFECTS] = {"read it", "read the versions that are stored later",
                                                         "destroy it", "halt it"};
    buf_printf(out, "\nThe smallest groups of people who could %s\n",
               effect == ACCESS_READS && is_key(s) ? "use it" : headings[effect]);
    if (effect == ACCESS_READS && s->unnamed != NULL)
        buf_printf(out, "  %s, %s\n", s->unnamed->holder, s->unnamed->how);
    write_groups(&s->groups[effect], out);
}

/* Anybody who alone can read is always named. */
static void write_readers(const struct showing *s, struct buf *out)
{
    const struct access_groups *readers = &s->groups[ACCESS_READS];
    const size_t least = readers->count > 0 ? readers->at[0].group.count : readers->searched + 1;
    if (s->unnamed != NULL || least == 1)
        write_groups_for(s, ACCESS_READS, out);
    else
        buf_printf(out, "Without a workload, it takes at least %zu people to %s it. --full lists the groups.\n", least,
                   is_key(s) ? "use" : "read");
}

static void write_text(const struct showing *s, bool is_full, struct buf *out)
{
    if (s->closed.why[0] != '\0') {
        buf_str(out, "No workload can open it now, because ");
        buf_printable(out, bytes_str(s->closed.why));
        buf_str(out, ". See `enfilade network status`. The rest applies once that is resolved.\n\n");
    }

    write_workloads(s, out);
    if (!is_full)
        write_readers(s, out);
    if (s->envelope->envelope.key.is_imported)
        buf_str(out, "\nIts operator says that this key was imported, so copies may exist outside the HSMs.\n");

    write_members(s, out);
    protection_write(s->survey, s->envelope, s->access.policy, is_full, out);
    for (enum access_effect effect = 0; is_full && effect < ACCESS_EFFECTS; effect++)
        write_groups_for(s, effect, out);
    buf_str(out, "\n");
}

/* ---- JSON */

void show_write_stages(const struct envelope *e, struct json *j)
{
    json_open(j, "stages", '[');
    for (size_t i = 0; i < e->stage_count; i++) {
        json_open(j, NULL, '{');
        json_text(j, "template", envelope_template_of(e, i));
        json_text(j, "name", e->stages[i].name);
        json_number(j, "need", e->stages[i].need);
        json_open(j, "members", '[');
        for (size_t k = 0; k < e->stages[i].count; k++)
            json_text(j, NULL, e->stages[i].members[k].node);
        json_close(j, ']');
        json_close(j, '}');
    }
    json_close(j, ']');
}

struct workload_list {
    struct json *json;
    size_t count;
};

static void write_workload_json(void *arg, const char *name)
{
    struct workload_list *list = arg;
    if (list->count++ < WORKLOADS_LISTED)
        json_text(list->json, NULL, name);
}

static void write_subject_json(void *j, const struct requester *who, enum admitted)
{
    if (who->subject != NULL && who->kind != REQUESTER_ENROLLED)
        json_text(j, NULL, access_subjects_name(who).text);
}

static void write_workloads_json(const struct showing *s, struct json *j)
{
    const struct admission_question q = question_of(s);
    struct workload_list list = {j, 0};
    json_open(j, "workloads", '[');
    const bool is_complete =
        access_workloads_each(s->access.network, s->access.policy, &s->envelope->envelope, write_workload_json, &list);
    json_close(j, ']');
    json_number(j, "workload_count", list.count);
    json_flag(j, "workloads_complete", is_complete && list.count <= WORKLOADS_LISTED);
    json_flag(j, "admits_unenrolled", readers_include_unenrolled(&q));
    if (s->shortage.requesters.count > 0)
        json_text(j, "too_few_approvers",
                  approver_shortage_describe(s->access.network->root, s->policy, &s->shortage).text);

    json_open(j, "subjects", '[');
    readers_each_other(&q, write_subject_json, j);
    json_close(j, ']');

    json_open(j, "builds", '[');
    for (size_t i = 0; i < s->build_count; i++) {
        json_open(j, NULL, '{');
        json_text(j, "name", s->builds[i]->name);
        json_number(j, "least_version", s->builds[i]->least_version);
        json_number(j, "threshold", s->builds[i]->threshold);
        json_open(j, "signers", '[');
        for (size_t k = 0; k < s->builds[i]->signer_count; k++)
            json_text(j, NULL, s->builds[i]->signers[k].name);
        json_close(j, ']');
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void write_group_json(const struct access_group *g, const struct access_way *way, struct json *j)
{
    json_open(j, NULL, '{');
    json_open(j, "people", '[');
    if (g == NULL)
        json_text(j, NULL, way->holder);
    else
        for (size_t i = 0; i < g->count; i++)
            json_text(j, NULL, name_of(g, i));
    json_close(j, ']');
    json_text(j, "way", way->code);
    json_close(j, '}');
}

static void write_access_json(const struct showing *s, struct json *j)
{
    write_workloads_json(s, j);
    protection_write_json(s->survey, s->envelope, s->access.policy, j);

    json_open(j, "groups", '{');
    for (enum access_effect effect = 0; effect < ACCESS_EFFECTS; effect++) {
        json_open(j, access_ways_effect_name(effect), '[');
        if (effect == ACCESS_READS && s->unnamed != NULL)
            write_group_json(NULL, s->unnamed, j);
        for (size_t i = 0; i < s->groups[effect].count; i++)
            write_group_json(&s->groups[effect].at[i].group, s->groups[effect].at[i].way, j);
        json_close(j, ']');
    }
    json_close(j, '}');
}

static void write_json(const struct showing *s, struct json *j)
{
    json_number(j, "version", s->envelope->version);
    json_text(j, "policy", s->access.policy->name);
    if (s->closed.why[0] != '\0')
        json_text(j, "closed", s->closed.why);

    if (s->envelope->envelope.key.is_imported)
        json_flag(j, "imported", true);
    if (is_of_team(s))
        json_text(j, "within_team", ACCESS_WITHIN_TEAM);

    show_write_stages(&s->envelope->envelope, j);
    secret_tolerance_write_json(&s->tolerance, j);
    write_access_json(s, j);
}

/* ---- the analysis */

static int analyse(struct showing *s, const struct access_network *n, const struct document *policy, struct err *err)
{
    const struct envelope *e = &s->envelope->envelope;
    const struct secret_tolerance_question question = {
        .policy = policy, .roster = s->roster, .envelope = s->envelope, .surveyed = s->survey->impact};
    TRY(access_open(n, policy, &s->access, err));
    TRY(access_examine(&s->access, s->envelope, e, err));
    secret_tolerance_count(&question, &s->tolerance);
    s->tolerance.nodes = s->closed.now;
    s->shortage = approver_shortage_find(&(struct approver_question){n->inventory, n->status, policy, e, NULL, 0});

    for (size_t i = 0; i < policy->policy.stage_count; i++)
        evidence_each_with_builds(&policy->policy.stages[i].factors, add_build, s);
    const struct access_group nobody = {.people = &s->access.people};
    s->unnamed = access_ways_find(&(struct access_question){.access = &s->access, .envelope = e, .group = &nobody},
                                  ACCESS_READS);
    for (enum access_effect effect = 0; effect < ACCESS_EFFECTS; effect++)
        access_findings_smallest(&s->access, e, effect, &s->groups[effect]);
    return 0;
}

/* ---- the other versions that open */

struct others {
    const struct showing *current;
    const struct access_network *network;
    struct weaker_versions weaker;
};

/* Returns how many versions from `first` on are alike. They are analysed once. */
static size_t count_alike(const struct others *o, const struct weaker_version *first)
{
    const struct weaker_version *end = first + 1;
    while (end < o->weaker.at + o->weaker.count && weaker_is_alike(first, end))
        end++;
    return (size_t)(end - first);
}

static void write_numbers(const struct weaker_version *first, size_t count, struct buf *out)
{
    buf_printf(out, "Version%s", description_plural(count));
    for (size_t i = 0; i < count && i < NUMBERS_LISTED; i++)
        buf_printf(out, "%s %" PRIu64, i > 0 ? "," : "", first[i].envelope->version);
    if (count > NUMBERS_LISTED)
        buf_printf(out, " and %zu more", count - NUMBERS_LISTED);
    buf_printf(out, " still open%s", count == 1 ? "s" : "");
}

static void write_weaker_text(const struct showing *s, const struct weaker_version *first, size_t count,
                              struct buf *out)
{
    write_numbers(first, count, out);
    if (first->differences != 0)
        buf_printf(out, ", with %s.\n", versions_rules_describe(first->envelope, first->differences).text);
    else
        buf_str(out, ", with fewer checks of the hosts.\n");

    if (first->differences != VERSIONS_LATER_END || first->has_weaker_checks) {
        write_workloads(s, out);
        write_readers(s, out);
        protection_write(s->survey, s->envelope, s->access.policy, false, out);
    }
    buf_str(out, "\n");
}

static void write_weaker_json(const struct showing *s, const struct weaker_version *first, size_t count, struct json *j)
{
    static const char *const names[] = {"policy", "operation", "weakest", "expires"}; /* of versions_difference */
    json_open(j, NULL, '{');
    json_open(j, "versions", '[');
    for (size_t i = 0; i < count; i++)
        json_number(j, NULL, first[i].envelope->version);
    json_close(j, ']');

    json_open(j, "differences", '[');
    for (size_t i = 0; i < COUNT_OF(names); i++)
        if ((first->differences >> i & 1) != 0)
            json_text(j, NULL, names[i]);
    if (first->has_weaker_checks)
        json_text(j, NULL, "checks");
    json_close(j, ']');

    json_text(j, "policy", first->policy->name);
    write_access_json(s, j);
    json_close(j, '}');
}

static int write_weaker(const struct others *o, struct json *j, struct buf *out, struct err *err)
{
    for (const struct weaker_version *v = o->weaker.at; v < o->weaker.at + o->weaker.count;) {
        const size_t count = count_alike(o, v);
        struct showing s = {
            .envelope = v->envelope, .roster = o->current->roster, .policy = v->policy, .survey = o->current->survey};
        const int rc = analyse(&s, o->network, v->policy, err);
        if (rc == 0 && j != NULL)
            write_weaker_json(&s, v, count, j);
        else if (rc == 0)
            write_weaker_text(&s, v, count, out);

        access_close(&s.access);
        TRY(rc);
        v += count;
    }
    return 0;
}

static int write_all_json(const struct others *o, struct json *j, struct err *err)
{
    write_json(o->current, j);
    json_open(j, "weaker_versions", '[');
    const int rc = write_weaker(o, j, NULL, err);
    json_close(j, ']');
    return rc;
}

static int write_all_text(const struct others *o, bool is_full, struct buf *out, struct err *err)
{
    const struct document *current = o->current->envelope;
    const char *name = current->envelope.secret_name;
    if (o->weaker.count == 0) {
        write_text(o->current, is_full, out);
        return 0;
    }

    write_numbers(o->weaker.at, o->weaker.count, out);
    buf_printf(out, ", and can be weaker than the current version %" PRIu64 ", which is described first. ",
               current->version);
    if (o->weaker.at[0].envelope->version < current->version)
        buf_printf(out, "`enfilade secret withdraw %s --before %" PRIu64 "` closes all earlier versions.\n\n", name,
                   current->version);
    else /* after a rollback */
        buf_str(out, "A put with --earlier withdraw closes all of these versions.\n\n");

    write_text(o->current, is_full, out);
    return write_weaker(o, NULL, out, err);
}

int show_write(struct remote *r, const struct remote_secret *secret, bool is_full, struct json *j, struct buf *out,
               struct err *err)
{
    struct document *envelope = secret->current;
    CLEANUP(closed_release_survey) struct survey survey = {.remote = r};
    TRY(survey_nodes_take(&survey, &(struct cli_list){.count = 0}, err));
    if (payload_is_on_nodes(&envelope->envelope))
        survey_payloads_take(&survey);

    const char *name = envelope->envelope.policy_name;
    const struct document *policy = shelf_policy_in_force(r->shelf, bytes_str(name));
    struct showing s = {.envelope = envelope, .roster = survey.roster, .policy = policy, .survey = &survey};
    if (policy == NULL)
        return err_set(err, ERR_DOCUMENTS,
                       "no workload can open it, because its policy %s is not in force; `enfilade secret history` "
                       "lists its versions",
                       name);
    closed_check(&survey, envelope, &s.closed);

    CLEANUP(access_history_done) struct access_history history;
    access_history_fetch(r, &history);

    CLEANUP(access_network_close)
    struct access_network n = {.root = shelf_root(r->shelf),
                               .inventory = shelf_inventory(r->shelf),
                               .status = shelf_last_status(r->shelf),
                               .roster = &s.roster->roster,
                               .history = &history};
    access_network_open(&n);
    struct others others = {&s, &n, weaker_find(&survey, secret)};
    int rc = analyse(&s, &n, policy, err);
    if (rc == 0 && j != NULL)
        rc = write_all_json(&others, j, err);
    else if (rc == 0)
        rc = write_all_text(&others, is_full, out, err);

    weaker_done(&others.weaker);
    access_close(&s.access);
    return rc;
}
