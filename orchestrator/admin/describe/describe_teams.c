/* describe_teams: says who joins and leaves a team, what a leaver has done lately, and what of it stays valid. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/documents/policy_owners.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_team.h"
#include "common/documents/team.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_leaver.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/change/change_team.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/admin/remote/remote_actions.h"
#include "orchestrator/cli/description.h"
#include <string.h>

#define RECENT_DAYS 30u
#define DETAILED_REMOVALS_MAX 3u
#define NAMES_MAX ((size_t)256 << 20) /* bytes */

struct leaver {
    const struct change *change;
    const struct document *root, *list;
    const struct team_line *line;
    const char *name;
    struct leaver_teams *teams;
    struct change_words *words;
};

struct names { /* zeroed, it is empty */
    struct buf text;
    char last[SECRET_NAME_MAX + 1];
    size_t count;
};

/* A name that is repeated at once counts once. */
static void names_add(struct names *n, const char *name)
{
    if (str_equal(n->last, name))
        return;

    if (n->count == 0)
        buf_init(&n->text, NAMES_MAX);
    WORDS_COPY(n->last, name);
    buf_printf(&n->text, "%s%s", n->count++ > 0 ? ", " : "", name);
}

static const char *names_text(struct names *n)
{
    const char *text = n->count > 0 ? buf_cstr(&n->text) : "";
    return text != NULL ? text : "more than can be listed";
}

static void names_done(struct names *n)
{
    buf_done(&n->text);
}

/* ---- what the leaver has done */

static const struct {
    const char *action, *verb;
} verbs[] = {{"destroy", "destroyed"},    {"remove", "removed"},   {"withdraw", "withdrawn versions of"},
             {"rollback", "rolled back"}, {"restore", "restored"}, {"put", "put"},
             {"reseal", "resealed"},      {"renew", "renewed"}};

static void add_action(void *arg, const struct remote_action *a)
{
    struct names *names = arg;
    for (size_t i = 0; i < COUNT_OF(verbs); i++)
        if (str_equal(verbs[i].action, a->action))
            names_add(&names[i], a->secret);
}

/* The logs do not tell the prefixes of one first key apart. */
static bool has_left_team_before(const struct leaver *k)
{
    const struct root *root = &k->root->root;
    for (const struct team_line *line = &root->team_lines[k->change->base_root->root.team_line_count]; line < k->line;
         line++)
        if (line->role == TEAM_REMOVED && change_keys_include(&line->key, 1, k->line->key.public) &&
            memcmp(line->team, k->line->team, sizeof(line->team)) == 0)
            return true;
    return false;
}

static void describe_actions(const struct leaver *k, struct remote *r)
{
    const bool is_first_key = change_keys_include(&k->line->key, 1, k->line->team);
    const struct remote_actions_question q = {k->line->team, is_first_key ? "" : k->line->key.name,
                                              clock_system_now_ms() - RECENT_DAYS * DAY_MS};
    struct names names[COUNT_OF(verbs)] = {0};
    struct err why = {.code = 0};
    if (remote_actions_each(r, &q, add_action, names, &why) != 0) {
        change_words_add(k->words, WORDS_SECRETS,
                         "Administrators and owners also see in `enfilade change show` what the logs have about %s "
                         "(here, %s).",
                         k->name, why.text);
        return;
    }

    size_t count = 0;
    for (size_t i = 0; i < COUNT_OF(verbs); i++) {
        count += names[i].count;
        if (names[i].count > 0)
            change_words_add(k->words, WORDS_SECRETS, "In the last %u days, %s has %s %s.", RECENT_DAYS, k->name,
                             verbs[i].verb, names_text(&names[i]));
        names_done(&names[i]);
    }
    if (count == 0)
        change_words_add(k->words, WORDS_SECRETS, "In the last %u days, %s has changed no secret.", RECENT_DAYS,
                         k->name);
}

/* ---- what stays valid */

struct comparison {
    struct names policies, records, on_one_node, omitted;
    size_t kept_count, version_count;
};

static void comparison_done(struct comparison *c)
{
    names_done(&c->policies);
    names_done(&c->records);
    names_done(&c->on_one_node);
    names_done(&c->omitted);
}

static void describe_omitted(const struct leaver *k, const char *names)
{
    change_words_add(k->words, WORDS_SECRETS,
                     "The change does not keep what %s has signed for %s. Such a secret goes back to its previous "
                     "version, or closes if it has none. A holder can adopt the value.",
                     k->name, names);
}

static void compare(const struct leaver *k, const struct leaver_document *d, struct comparison *c)
{
    if (!shelf_team_is_kept(k->list, d->hash)) {
        if (!change_leaver_should_keep(d) || d->kind == LEAVER_OTHER_POLICY)
            return;

        if (k->words->has_many_removals && !str_equal(c->omitted.last, d->name))
            describe_omitted(k, d->name);
        names_add(&c->omitted, d->name);
        WORDS_COPY(k->words->leaver_set_aside, k->name);
        return;
    }

    k->words->keeps_other_versions |= !change_leaver_should_keep(d);
    if (!change_leaver_should_keep(d))
        change_words_add(k->words, WORDS_WARNINGS,
                         "The change keeps the shorter lifetime that %s has given to %s. Plan it again to undo that.",
                         k->name, d->name);

    c->kept_count++;
    if (d->kind == LEAVER_POLICY || d->kind == LEAVER_OTHER_POLICY)
        names_add(&c->policies, d->name);
    else if (d->kind == LEAVER_RECORD)
        names_add(&c->records, d->name);
    else
        c->version_count++;

    if (d->is_on_one_node)
        names_add(&c->on_one_node, d->name);
}

static void describe_exceptions(const struct leaver *k, struct comparison *c)
{
    struct description versions = {""};
    if (c->version_count > 0)
        description_add(&versions, "", "%zu version%s of secrets", c->version_count,
                        description_plural(c->version_count));

    const bool has_policies = c->policies.count > 0, has_records = c->records.count > 0;
    change_words_add(k->words, WORDS_SECRETS,
                     "Nodes refuse whatever %s has signed or will sign for %s*%s%s%s%s%s%s%s%s.", k->name,
                     k->line->prefix, c->kept_count > 0 ? ", except: " : "", versions.text,
                     has_policies && c->version_count > 0 ? "; " : "", has_policies ? "the signature on policy " : "",
                     names_text(&c->policies), has_records && (has_policies || c->version_count > 0) ? "; " : "",
                     has_records ? "the last removal, restore or rollback of " : "", names_text(&c->records));
    if (c->omitted.count > 0)
        describe_omitted(k, names_text(&c->omitted));
}

static void describe_comparison(const struct leaver *k, struct comparison *c)
{
    if (k->words->has_many_removals) /* describe_short has its own line for each prefix */
        change_words_add(k->words, WORDS_CHANGES, "Remove %s%s from the names %s*. Versions that stay valid: %zu.",
                         change_hardware_has_moved(k->change, &k->line->key) ? "the old key of " : "", k->name,
                         k->line->prefix, c->version_count);
    else
        describe_exceptions(k, c);

    if (c->on_one_node.count > 0)
        change_words_add(k->words, WORDS_WEAKER, "The change keeps versions by %s that only one node has, of %s.",
                         k->name, names_text(&c->on_one_node));
    if (c->kept_count < k->list->removal.count)
        change_words_add(k->words, WORDS_WEAKER,
                         "The change keeps %zu document%s that no node has now, and that %s could publish later.",
                         k->list->removal.count - c->kept_count,
                         description_plural(k->list->removal.count - c->kept_count), k->name);
}

static void describe_kept(const struct leaver *k, struct remote *r)
{
    CLEANUP(change_leaver_done) struct leaver_documents found = {0};
    struct err why = {.code = 0};
    int rc = err_set(&why, ERR_USAGE, "there is no connection");
    if (r != NULL)
        rc = change_leaver_find(r, k->teams, k->root, k->line, &found, &why);
    if (rc != 0) {
        k->words->keeps_other_versions = true;
        change_words_add(k->words, WORDS_WEAKER,
                         "The change keeps %zu document%s by %s, which could not be checked: %s.",
                         k->list->removal.count, description_plural(k->list->removal.count), k->name, why.text);
        return;
    }

    if (!k->words->has_many_removals)
        describe_leaver(&found, k->name, k->words);

    CLEANUP(comparison_done) struct comparison c = {.kept_count = 0};
    for (size_t i = 0; i < found.count; i++)
        if (i == 0 || !hash_equal(found.at[i].hash, found.at[i - 1].hash))
            compare(k, &found.at[i], &c);
    describe_comparison(k, &c);
    k->words->keeps_other_versions |= c.kept_count < k->list->removal.count;

    /* What the leaver signs after the plan is omitted too, but he must not be able to hold his removal back. */
    if (k->list->removal.count == REMOVAL_KEPT_MAX)
        k->words->outage_count += c.omitted.count;
}

/* ---- members */

static void describe_granted(const struct leaver *k)
{
    const struct root *root = &k->root->root;
    CLEANUP(names_done) struct names granted = {.count = 0};
    for (const struct team_line *line = root->team_lines; line < k->line; line++) {
        const bool is_by_leaver = line->has_grant && change_keys_include(&k->line->key, 1, line->granter);
        if (is_by_leaver && team_line_is_of(line, k->line->team, k->line->prefix) &&
            team_find_removal(k->root, line->team, line->prefix, line->key.public) == NULL)
            names_add(&granted, change_key_name(k->root->network, &line->key));
    }

    if (granted.count > 0)
        change_words_add(k->words, WORDS_ACCESS,
                         "The members whom %s has added to %s* stay: %s. Remove those whom you distrust too.", k->name,
                         k->line->prefix, names_text(&granted));
}

static void describe_removal(struct leaver *k, struct remote *r)
{
    change_words_add(k->words, WORDS_ACCESS,
                     "The present key of %s can no longer sign for the names %s*. That cannot be undone.",
                     describe_key(k->root, &k->line->key).text, k->line->prefix);
    describe_granted(k);
    if (r != NULL && !k->words->has_many_removals && !has_left_team_before(k))
        describe_actions(k, r);
    describe_kept(k, r);
}

/* ---- all members */

static size_t count_removals(const struct change *c)
{
    size_t count = 0;
    for (size_t i = 0; i < c->document_count; i++)
        count += c->documents[i].next->type == DOCUMENT_REMOVAL;
    return count;
}

/* A move to a hardware key is no sign of distrust, unless the old key was revoked. */
static bool is_moving(const struct change *c, const struct note_key *key)
{
    return change_hardware_has_moved(c, key) && revoked_check_member(c->base_status, key->public) == 0;
}

static bool only_moves(const struct change *c, const struct change_document *root)
{
    const struct root *next = &root->next->root;
    for (size_t i = root->before->root.team_line_count; i < next->team_line_count; i++)
        if (next->team_lines[i].role == TEAM_REMOVED && !is_moving(c, &next->team_lines[i].key))
            return false;
    return count_removals(c) > 0;
}

/* The short description of the first change lists all teams already. */
static void describe_member(const struct change_document *root, const char *prefix, const struct note_key *key,
                            enum team_role role, struct change_words *w)
{
    w->gives_access = true;
    if (!w->is_short || !root->before->root.is_founding)
        change_words_add(w, WORDS_ACCESS, "%s becomes %s of the names %s*, and can %s.",
                         describe_key(root->next, key).text, role == TEAM_HOLDER ? "an owner" : "a writer", prefix,
                         role == TEAM_HOLDER ? "put and remove secrets and sign their policies" : "put new values");
}

void describe_teams(const struct change *c, const struct change_document *root, struct remote *r,
                    struct change_words *w)
{
    const struct root *next = &root->next->root;
    CLEANUP(change_leaver_teams_done) struct leaver_teams teams = {NULL};
    w->has_many_removals = w->is_brief && (count_removals(c) > DETAILED_REMOVALS_MAX || only_moves(c, root));
    if (w->has_many_removals)
        change_words_add(w, WORDS_SECRETS,
                         "The change keeps the versions and removals that a leaver had signed when it was proposed. If "
                         "you distrust those, `enfilade change show %s --full` lists them with the commands that undo "
                         "them.",
                         c->id);

    /* A prefix's first owner has no line in its team. */
    for (const struct root_owner *o = next->owners; o != NULL && o < next->owners + next->owner_count; o++)
        if (!root_owner_has_key(root_find_prefix(&root->before->root, o->prefix), o->key.public))
            describe_member(root, o->prefix, &o->key, TEAM_HOLDER, w);

    for (size_t i = root->before->root.team_line_count; i < next->team_line_count; i++) {
        const struct team_line *line = &next->team_lines[i];
        struct leaver leaver = {c,
                                root->next,
                                change_find_list(c->documents, c->document_count, line),
                                line,
                                change_key_name(c->network, &line->key),
                                &teams,
                                w};
        if (line->role == TEAM_REMOVED)
            describe_removal(&leaver, r);
        else
            describe_member(root, line->prefix, &line->key, line->role, w);
    }
}
