/* survey_access: asks the analysis about each policy in force, and about each secret. */
#include "orchestrator/admin/commands/status/survey_access.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/analysis/prefix_policies.h"
#include "orchestrator/admin/base/html_text.h"
#include "orchestrator/admin/commands/status/findings.h"
#include "orchestrator/admin/commands/status/html_format.h"
#include <string.h>

#define FORMER_OPERATORS "the former operators" /* no operator has this name, because it has spaces */

static bool operates_node(const struct roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->count; i++)
        if (str_equal(roster->nodes[i].operator_, name))
            return true;
    return false;
}

/* Gives the shares of all who no longer operate a node to one person. That person has no key, so only shares count. */
static bool opens_for_former_operators(struct access *a, const struct envelope *examined)
{
    struct access_former_share *shares = (void *)a->former.p;
    for (size_t i = 0; i < a->former.len / sizeof(*shares); i++)
        if (!operates_node(a->network->roster, shares[i].operator_))
            WORDS_COPY(shares[i].operator_, FORMER_OPERATORS);

    struct access_entry entry = {.name = FORMER_OPERATORS};
    const struct access_group group = {.people = &(struct access_people){.at = &entry, .count = 1}, .count = 1};
    const struct access_question q = {.access = a, .envelope = examined, .group = &group};
    return access_ways_has_member(a, examined, &group) && access_ways_find(&q, ACCESS_READS) != NULL;
}

static int take_policy(struct survey *s, const struct document *policy, struct err *err)
{
    CLEANUP(access_close) struct access a;
    TRY(access_open(&s->network, policy, &a, err));

    if (!prefix_policies_is_halted(s->status, policy->name)) /* nothing can be stored or opened under it */
        access_findings_add_policy(&s->access, &a);
    for (size_t i = 0; i < s->secret_count; i++) {
        struct survey_secret *secret = &s->secrets[i];
        if (secret->policy != policy)
            continue;
        if (secret->first_alike != secret) {
            secret->opens_for_former_operators = secret->first_alike->opens_for_former_operators;
            continue;
        }

        TRY(access_findings_add_secret(&s->access, &a, secret->envelope, &secret->envelope->envelope, err));
        secret->opens_for_former_operators = opens_for_former_operators(&a, &secret->envelope->envelope);
    }
    return 0;
}

static int take_policies(struct survey *s, struct err *err)
{
    for (size_t i = 0; s->status != NULL && i < s->status->status.document_count; i++) {
        const struct status_entry *e = &s->status->status.documents[i];
        const struct document *policy = shelf_policy_in_force(s->remote->shelf, bytes_str(e->name));
        if (e->type == DOCUMENT_POLICY && policy != NULL)
            TRY(take_policy(s, policy, err));
    }
    return 0;
}

int survey_access_take(struct survey *s, struct err *err)
{
    const struct shelf *shelf = s->remote->shelf;
    s->network = (struct access_network){.root = shelf_root(shelf),
                                         .inventory = shelf_inventory(shelf),
                                         .status = s->status,
                                         .roster = &s->roster->roster};
    access_network_open(&s->network);

    CLEANUP(access_history_done) struct access_history history;
    access_history_fetch(s->remote, &history);
    s->network.history = &history;
    const int rc = take_policies(s, err);
    s->network.history = NULL;
    return rc;
}

static bool is_complete(const struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        if (s->secrets[i].policy == NULL)
            return false;
    return s->secrets_error.code == 0;
}

static bool has_earlier_versions(const struct survey *s)
{
    for (size_t i = 0; i < s->secret_count; i++)
        if (s->secrets[i].envelope->version > 1)
            return true;
    return false;
}

static bool is_first_of_person(const struct access_findings *all, size_t index)
{
    for (size_t i = 0; i < index; i++)
        if (str_equal(all->at[i].who, all->at[index].who))
            return false;
    return true;
}

static const struct access_finding *first_unintended(const struct access_findings *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (!access_ways_is_intended(all->at[i].way))
            return &all->at[i];
    return all->has_more ? &all->at[0] : NULL; /* one that did not fit may be unintended */
}

static bool can_anybody_read(const struct access_findings *all)
{
    for (size_t i = 0; i < all->count; i++)
        if (all->at[i].way->effect != ACCESS_DESTROYS)
            return true;
    return false;
}

static struct description who_can(const struct survey *s)
{
    struct description names = {""}, text = {""};
    for (size_t i = 0; i < s->access.count; i++)
        if (is_first_of_person(&s->access, i))
            description_add(&names, ", ", "%s", s->access.at[i].who);

    const char *scope = is_complete(s) ? "" : ", among those that were examined";
    if (first_unintended(&s->access) != NULL)
        description_add(&text, "", "A single person can read or destroy another's secret: %s%s.", names.text,
                        s->access.has_more ? " and others" : "");
    else if (can_anybody_read(&s->access))
        description_add(&text, "",
                        "A single person can read or destroy another's secret, as the policies intend: %s%s.",
                        names.text, scope);
    else if (s->access.count > 0)
        description_add(&text, "", "No single person can read another's secret%s, but %s can destroy one.", scope,
                        names.text);
    else if (s->status == NULL)
        description_add(&text, "", "Without a valid status, it is not known who can read or destroy secrets.");
    else
        description_add(&text, "", ACCESS_NOBODY "%s.", scope);
    return text;
}

static struct description summary_of(const struct survey *s)
{
    struct description text = who_can(s);
    if (has_earlier_versions(s))
        description_add(&text, " ", "Earlier versions of secrets were not examined.");
    if (s->network.root != NULL && s->network.root->root.team_line_count > 0)
        description_add(&text, " ", ACCESS_WITHIN_TEAM);
    return text;
}

static struct description unknown_operators_of(const struct survey *s)
{
    if (s->network.root == NULL)
        return (struct description){""};
    return access_findings_unknown_operators(&s->network.root->root, s->network.roster, NULL);
}

/* Names everybody but `named` who alone can read, as a sentence that follows another. */
static struct description name_other_readers(const struct access_findings *all, const char *named)
{
    struct description names = {""}, text = {""};
    for (size_t i = 0; i < all->count; i++)
        if (access_findings_is_new_reader(all, i) && !str_equal(all->at[i].who, named))
            description_add(&names, ", ", "%s", all->at[i].who);

    if (names.text[0] != '\0')
        description_add(&text, "", ". Others who alone can read a secret: %s", names.text);
    return text;
}

void survey_access_find(struct survey *s)
{
    const struct access_finding *f = first_unintended(&s->access);
    if (f == NULL || s->is_development)
        return;

    const char *fix = f->fix;
    if (s->hsm_count == 1 && str_equal(f->way->code, "shares"))
        fix = "Put only trial values into a network with one HSM node (manual: setup.md builds a real one)";
    findings_add(s, FINDING_ACCESS_SINGLE_PERSON, NULL, "%s%s. %s%s", access_findings_describe(f).text,
                 name_other_readers(&s->access, f->who).text, fix,
                 s->access.count > 1 ? ". There are more such ways, which --full lists" : "");
}

/* Does the finding say that this person can read, and is there nobody else? */
static bool has_finding_said_all(const struct access_findings *all)
{
    const struct access_finding *f = first_unintended(all);
    for (size_t i = 1; i < all->count; i++)
        if (is_first_of_person(all, i))
            return false;
    return f != NULL && f->way->effect == ACCESS_READS && !all->has_more;
}

void survey_access_write(const struct survey *s, bool is_full, struct buf *out)
{
    if (s->is_development) {
        buf_printf(out, "%sThis is a development network. Whoever can read its directory can read every secret.\n",
                   is_full ? "\n" : "");
        return;
    }

    if (is_full) {
        buf_printf(out, "\n%s\n", summary_of(s).text);
        for (const struct access_finding *f = s->access.at; f < s->access.at + s->access.count; f++)
            buf_printf(out, "  %s. %s.\n", access_findings_describe(f).text, f->fix);
    } else if (s->access.count > 0 && !has_finding_said_all(&s->access)) {
        buf_printf(out, "%s\n", who_can(s).text);
    }

    const struct description unknown = unknown_operators_of(s);
    if (unknown.text[0] != '\0')
        buf_printf(out, "%s\n", unknown.text);
}

void survey_access_write_html(const struct survey *s, struct buf *out)
{
    const bool is_safe = s->access.count == 0 && s->status != NULL;
    const bool is_intended = s->status != NULL && first_unintended(&s->access) == NULL;
    buf_printf(out, "<div class=\"verdict %s\"><p><b>%s</b> ", is_intended ? "good" : "warn",
               is_safe ? "&check; Access" : "Access");
    html_format(out, "%s %s", summary_of(s).text, unknown_operators_of(s).text);
    buf_str(out, s->access.count > 0 ? "</p><ul>\n" : "</p>");
    for (const struct access_finding *f = s->access.at; f < s->access.at + s->access.count; f++) {
        html_format(out, "<li><span>%s. <span class=\"dim\">%s.</span></span></li>\n", access_findings_describe(f).text,
                    f->fix);
    }
    buf_str(out, s->access.count > 0 ? "</ul></div>\n" : "</div>\n");
}

void survey_access_write_json(const struct survey *s, struct json *j)
{
    json_open(j, "access", '{');
    json_text(j, "summary", summary_of(s).text);
    json_flag(j, "complete", is_complete(s) && !s->access.has_more);
    json_text(j, "unknown_operators", unknown_operators_of(s).text);
    json_open(j, "alone", '[');
    for (const struct access_finding *f = s->access.at; f < s->access.at + s->access.count; f++) {
        json_open(j, NULL, '{');
        json_text(j, "who", f->who);
        json_text(j, "can", access_ways_effect_name(f->way->effect));
        json_text(j, "way", f->way->code);
        json_flag(j, "intended", access_ways_is_intended(f->way));
        json_text(j, "policy", f->first_policy);
        json_number(j, "policy_count", f->policy_count);
        json_text(j, "text", access_findings_describe(f).text);
        json_text(j, "fix", f->fix);
        json_close(j, '}');
    }
    json_close(j, ']');
    json_close(j, '}');
}
