/* edit_session: chooses a change, shows it, checks it, and only then signs it. */
#include "orchestrator/admin/commands/plan/edit/edit_session.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_names.h"
#include "orchestrator/admin/change/change_repair.h"
#include "orchestrator/admin/change/change_waiting.h"
#include "orchestrator/admin/commands/plan/change/late_signature.h"
#include "orchestrator/admin/commands/plan/edit/proposal.h"
#include "orchestrator/admin/commands/plan/returning_node.h"
#include "orchestrator/admin/describe/change_impact.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/shell_word.h"
#include <string.h>
#include <unistd.h>

#define UPPER_CASE "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

void edit_session_init(struct edit_session *e)
{
    network_edit_setup();
    e->names = json_object();
    e->access = (struct plan_access){.targets = json_object(),
                                     .entering = json_object(),
                                     .weaker = json_object(),
                                     .leaving = json_object(),
                                     .teams = json_object(),
                                     .fitted = json_object(),
                                     .approvers = json_array(),
                                     .kept = json_object(),
                                     .successors = json_object()};
}

const char *edit_session_prefix_fault(const char *word)
{
    if (strchr(word, '*') != NULL)
        return "A prefix has no star, as in shop/";
    if (word[0] == '/')
        return "A prefix does not begin with a slash, as in shop/";
    if (strchr(word, '/') == NULL && name_ok(bytes_str(word)))
        return "A prefix ends with a slash, as in shop/";
    if (strpbrk(word, UPPER_CASE " ") != NULL)
        return edit_session_name_fault(word);
    return "A prefix ends with a slash, and has only letters, digits, dots, dashes and underscores between its slashes";
}

const char *edit_session_name_fault(const char *word)
{
    if (word == NULL || word[0] == '\0')
        return "A name is missing";
    if (strchr(word, ' ') != NULL)
        return "Write the list without spaces";
    if (strpbrk(word, UPPER_CASE) != NULL)
        return "Prefixes and names are in lower case";
    if (strlen(word) > NAME_MAX_LEN)
        return "A name is too long";
    return "A name begins with a letter or digit, and may also have dots, dashes and underscores";
}

int edit_session_parse_prefixes(const char *option, const struct cli_list *given, bool takes_policies, json_t *set,
                                struct err *err)
{
    for (size_t i = 0; i < given->count; i++)
        for (const char *rest = given->at[i]; rest != NULL;) {
            const char *comma = strchr(rest, ',');
            char target[SECRET_NAME_MAX + 2];
            WORDS_COPY_BYTES(target, BYTES(rest, comma != NULL ? (size_t)(comma - rest) : strlen(rest)));
            if (!secret_name_is_prefix(target) && (!takes_policies || plan_target_policy(target) == NULL))
                return err_set(err, ERR_USAGE, "--%s %.80s: give PREFIX,...%s. %s", option, given->at[i],
                               takes_policies ? " or policy/NAME" : "", edit_session_prefix_fault(target));
            if (json_object_get(set, target) != NULL)
                return err_set(err, ERR_USAGE, "--%s names %s twice", option, target);

            (void)json_object_set_new(set, target, json_true());
            rest = comma != NULL ? comma + 1 : NULL;
        }
    return 0;
}

static int check_prefixes(const struct edit_session *e, json_t *targets, struct err *err)
{
    for (EACH_MEMBER(i, targets)) {
        const char *target = json_object_iter_key(i);
        if (plan_target_policy(target) == NULL && network_edit_find(e->file, "owners", target) == NULL)
            return err_set(
                err, ERR_NOT_FOUND,
                "the network has no prefix %s. Give one that `enfilade plan --export` lists, or add it with --team",
                target);
    }
    return 0;
}

int edit_session_check_targets(const struct edit_session *e, struct err *err)
{
    TRY(check_prefixes(e, e->access.targets, err));
    return check_prefixes(e, e->access.fitted, err);
}

int edit_session_open(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    s->is_compared = true;
    TRY(change_signing_check_options(&e->signing, err));

    int rc;
    if (e->path != NULL && access(e->path, F_OK) == 0)
        rc = change_session_open_file(s, e->path, false, err);
    else
        rc = change_session_open(s, false, err);
    if (rc == ERR_REFUSED && e->path != NULL && access(e->path, F_OK) == 0)
        return err_wrap(err, rc, "if you are new, sign that file with `enfilade change sign FILE`");
    if (rc == ERR_REFUSED)
        return err_wrap(err, rc,
                        "if you are new, an administrator or the founder's host goes first, and you follow once the "
                        "change is pending and needs your signature");
    TRY(rc);

    const struct shelf *live = s->loader.shelf;
    if (shelf_last_status(live) == NULL || shelf_roster(live) == NULL || shelf_inventory(live) == NULL)
        return err_set(err, ERR_DOCUMENTS,
                       "a change needs the network's roster, inventory and status. If the status keys were just "
                       "replaced, run `enfilade connect` with an invitation from before that, or with a new one from a "
                       "node's host");
    return 0;
}

/* ---- planning */

/* A node's line covers the operator that the node has named. */
static int check_operators(const struct edit_session *e, const struct document *roster, struct err *err)
{
    for (EACH_MEMBER(i, e->operators)) {
        const struct roster_node *n = roster_find(roster, bytes_str(json_object_iter_key(i)));
        const char *named = json_string_value(json_object_iter_value(i));
        if (n != NULL && !str_equal(n->operator_, named))
            return err_set(err, ERR_USAGE,
                           "node %s has asked to join with the operator %s, not %s; correct --nodes, or have its host "
                           "run `enfilade node reset` and join again",
                           n->name, n->operator_, named);
    }
    return 0;
}

/* `proposal` may be NULL. *ret is NULL if there is nothing to change. The caller frees it also after a failure. */
static int plan(struct edit_session *e, const struct change *proposal, struct change **ret, struct err *err)
{
    const struct loader *live = &e->session.loader;
    const struct plan_options options = {.path = "the planned network",
                                         .text = buf_view(&e->text),
                                         .access = &e->access,
                                         .now_ms = proposal != NULL ? proposal->created_ms : 0,
                                         .proposal = proposal,
                                         .pending = &e->session.pending,
                                         .in_policies = e->in_policies,
                                         .allows_removals = true,
                                         .not_applied = &e->not_applied,
                                         .requests = &e->requests};
    e->requests.len = 0;
    TRY(plan_make(live, &options, ret, err));
    if (!buf_ok(&e->requests))
        return err_nomem(err);
    if (*ret == NULL)
        return check_operators(e, shelf_roster(live->shelf), err);

    if (e->is_only_checked)
        return err_set(
            err, ERR_INTEGRITY,
            "nothing was signed. These arguments describe a whole network, but this one has had its first "
            "change, and differs from them; `enfilade plan --export` shows it. That is expected after a later change. "
            "Otherwise do not use the network. To extend it, add administrators and nodes in separate commands");
    TRY(check_operators(e, change_last_roster(*ret), err));
    if (e->is_forced)
        TRY(change_impact_list_closing(live, ret, err));
    return 0;
}

/* ---- choosing */

static int refuse(const struct edit_session *e, const struct change *proposal, const char *reason, struct err *err)
{
    if (e->path != NULL)
        return err_set(err, ERR_INTEGRITY,
                       "the change in %s was not signed, because %s. Compare your arguments and lines with its author. "
                       "If the file is left from an earlier attempt, delete it",
                       e->path, reason);
    return err_set(err, ERR_INTEGRITY,
                   "a pending change for the same workload, node, prefix or role was not signed, because %s. Compare "
                   "your arguments and lines with its author. If it is meant as another change, let it finish first. "
                   "If it is wrong, run `enfilade change cancel %s` and then this command again, or give --file",
                   reason, proposal->id);
}

/* A proposal does not say which release has drafted it. */
static void name_other_release(const char *change, struct err *err)
{
    const struct err refusal = *err;
    (void)err_set(err, refusal.code,
                  "%s. People who type the same command also need the same release. If its author has another, check "
                  "each key in the change with its holder, and sign with `enfilade change sign %s`",
                  refusal.text, shell_word(change).text);
}

static int compare(struct edit_session *e, const struct change *proposal, bool is_quiet, struct err *err)
{
    const struct loader *live = &e->session.loader;
    const char *reason = proposal_check_base(proposal, live->shelf, cli_now_s_ms());
    if (reason != NULL)
        return refuse(e, proposal, reason, err);

    struct change *own = NULL;
    const int rc = plan(e, proposal, &own, err);
    if (rc == 0)
        reason = own != NULL ? proposal_compare(proposal, own) : "your arguments and lines change nothing";

    const bool differs = reason != NULL && own != NULL;
    const struct description order = differs ? proposal_compare_order(proposal, own) : (struct description){""};
    if (order.text[0] != '\0')
        reason = order.text;
    else if (differs && !is_quiet)
        proposal_print_differences(proposal, own, live);
    change_free(own);

    if (reason == NULL)
        return rc;

    const int refusal = refuse(e, proposal, reason, err);
    if (differs && order.text[0] == '\0')
        name_other_release(e->path != NULL ? e->path : proposal->id, err);
    return refusal;
}

static bool is_rival(const struct pending_change *p, const struct change *own)
{
    return change_progress_is_unbegun(&p->progress) && !str_equal(p->change->id, own->id) &&
           change_names_overlap(own, p->change);
}

/* A differing proposal does not keep anybody from signing the right one. Of several right ones, this takes the oldest
 * that still lacks the user's signature, because two people may each have proposed their own. */
static int choose_pending(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    const struct ed25519_signer *key = NULL;
    TRY(change_session_key(s, &key, err));

    for (size_t i = 0; i < s->pending.count; i++) {
        struct pending_change *p = &s->pending.at[i];
        if (p->progress.state == CHANGE_APPLYING && e->is_only_checked)
            return change_waiting_refuse(s->loader.remote, p, err);
        if (!change_progress_is_unbegun(&p->progress) || !proposal_concerns(p->change, e->names))
            continue;

        p->is_as_typed = compare(e, p->change, true, &(struct err){0}) == 0;
        const bool is_better = s->chosen == NULL || (s->chosen->progress.state == CHANGE_WAITING &&
                                                     change_signatures_has(&s->chosen->signatures, key->public) &&
                                                     !change_signatures_has(&p->signatures, key->public));
        if (p->is_as_typed && is_better)
            s->chosen = p;
    }
    return 0;
}

/* A rival matches after all if the first comparison has failed for another reason, such as a node that was down. */
static int choose_rival(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    for (size_t i = 0; i < s->pending.count && s->chosen == NULL; i++) {
        struct pending_change *p = &s->pending.at[i];
        if (!is_rival(p, s->own.change))
            continue;

        if (change_repair_check_down(s->loader.remote, p->change, 0, p->change->phase_count, true, err) != 0)
            return err_wrap(err, ERR_INTEGRITY, "the pending change was not signed");
        TRY(compare(e, p->change, false, err));
        p->is_as_typed = true;
        s->chosen = p;
    }
    return 0;
}

/* A replacement that waits for its repair has already made its changes to people. */
static bool has_only_other_nodes_left(const struct edit_session *e, const struct pending_change *p)
{
    const struct document *root = shelf_root(e->session.loader.shelf);
    if (p->progress.state != CHANGE_APPLYING ||
        !change_progress_needs_only_roster(&p->signatures, p->progress.phases_done, root))
        return false;

    const struct document *roster = change_roster(p->change, p->progress.phases_done);
    for (EACH_MEMBER(i, e->names))
        if (roster_find(roster, bytes_str(json_object_iter_key(i))) != NULL)
            return false;
    return true;
}

/* The network has what the arguments name, but a pending change may be about to alter that. */
static int check_unchanged(const struct edit_session *e, struct err *err)
{
    const struct change_session *s = &e->session;
    for (size_t i = 0; i < s->pending.count; i++) {
        const struct pending_change *p = &s->pending.at[i];
        if (!change_pending_is_open(p) || !proposal_concerns(p->change, e->names) || has_only_other_nodes_left(e, p))
            continue;

        if (!proposal_alters(p->change, e->names))
            change_session_say(s, "Change %s is pending, and gives one of these people another role.", p->change->id);
        else if (p->progress.state == CHANGE_APPLYING)
            return change_waiting_refuse(s->loader.remote, p, err);
        else
            return refuse(e, p->change, "your arguments and lines change nothing", err);
    }
    return 0;
}

static int choose_own(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    TRY(plan(e, NULL, &s->own.change, err));
    if (s->own.change == NULL)
        return e->path == NULL ? check_unchanged(e, err) : 0;
    if (e->path == NULL)
        TRY(choose_rival(e, err));
    if (s->chosen != NULL)
        return 0;

    s->is_proposing = e->path == NULL;
    TRY(change_session_adopt(s, s->own.change, err));
    TRY(returning_node_check(s->own.change, s->loader.remote, e->is_forced, err));
    return change_session_check_new(s, err);
}

/* No change is chosen if there is nothing to do. */
static int choose(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    if (s->file != NULL) {
        if (!change_pending_is_open(s->chosen))
            return err_set(err, ERR_USAGE, "the change in %s is %s; give --file a new name", s->file,
                           change_state_name(s->chosen->progress.state));
        if (s->chosen->progress.state == CHANGE_APPLYING)
            return change_waiting_refuse(s->loader.remote, s->chosen, err);
        return compare(e, s->chosen->change, false, err);
    }

    if (e->path == NULL)
        TRY(choose_pending(e, err));
    if (s->chosen == NULL)
        TRY(choose_own(e, err));
    return 0;
}

/* ---- what nothing allows */

static int check_grants(const struct edit_session *e, struct err *err)
{
    const json_t *grants = e->session.words.grants;
    const char *workloads = NULL, *prefix = NULL, *policy = NULL;
    for (size_t i = 0; json_unpack(json_array_get(grants, i), "[sss]", &workloads, &prefix, &policy) == 0; i++) {
        json_auto_t *target = json_sprintf("policy/%s", policy);
        const bool is_named = json_object_get(e->access.targets, prefix) != NULL ||
                              json_object_get(e->access.targets, json_string_value(target)) != NULL ||
                              json_object_get(e->names, prefix) != NULL;
        if (is_named || mutant("UNNAMED_PREFIX"))
            continue;

        const bool adds = json_object_size(e->access.entering) > 0;
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because %.200s could also open secrets of %s* under policy %s, which your "
                       "arguments do not name. %s policy/%s%s. Otherwise separate the prefixes first (manual: Separate "
                       "two prefixes), or make that policy list only its own workloads, by their exact names",
                       workloads, prefix, policy, adds ? "If that is intended, add" : "If it is unused, also remove",
                       policy, adds ? " to --for" : "");
    }
    return 0;
}

/* ---- what only an option allows */

/* The nodes show no secrets to a newcomer, and the administrators must sign too. */
static bool sees_secrets(const struct change_session *s, const uint8_t *key)
{
    return s->chosen == &s->own || role_keys_include(&s->chosen->change->base_root->root.role[ROLE_ROOT], key);
}

static int check_harm(const struct edit_session *e, const uint8_t *key, struct err *err)
{
    const struct change_session *s = &e->session;
    const struct change *c = s->chosen->change;
    const struct role_keys *before = &c->base_root->root.role[ROLE_ROOT];
    const struct role_keys *after = &change_last_root(c)->root.role[ROLE_ROOT];
    if (after->count < before->count && after->count <= after->threshold)
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because the root role would have no spare key. Name a successor with "
                       "`enfilade add --replace OLD=NEW`. If the key is stolen, give --force");

    if ((s->words.is_unchecked || s->words.has_unlisted_versions) && sees_secrets(s, key))
        return err_set(err, ERR_UNAVAILABLE,
                       "nothing was signed, because the secrets could not be checked; try again, or give --force");

    const bool closes = s->words.outage_count > 0 && !s->words.is_unchecked;
    if (closes && change_has_edit(c, CHANGE_HALT_POLICY, NULL))
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because secrets would close. Have the owners put them under another policy "
                       "and withdraw the old versions, or remove them. --force accepts the loss");
    if (closes && change_guard_keeps_nodes(c))
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because secrets would close, as the description says. Make a change "
                       "that " GUARD_KEEP_READERS ". --force accepts the loss");
    if (closes)
        return err_set(
            err, ERR_USAGE,
            "nothing was signed, because secrets would close. If a node is down, start it. If one is halted, "
            "lift the halt or revoke the node. Otherwise give a node a successor with `enfilade add "
            "--replace OLD=NEW`, or have the owners put the secrets on other nodes or under another policy, "
            "and withdraw and destroy the old versions. --force accepts the loss");
    if (s->words.takes_names && e->adds_prefix && sees_secrets(s, key))
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because stored secrets would close for the workloads that learn the new "
                       "owner of their names. With --force, the new owner must put each of them again");
    if (s->words.takes_names && e->needs_owners)
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because secrets would lose their owner. First add another owner with "
                       "`enfilade add --team`, or remove the secrets. --force accepts the loss");

    TRY(change_signing_check_kept(s, err));
    if (s->words.keeps_other_versions && role_keys_include(before, key))
        return err_set(err, ERR_INTEGRITY,
                       "nothing was signed, because the proposal does not keep exactly what the leaver has signed, or "
                       "that could not be checked. Cancel it with `enfilade change cancel %s`, and run this command "
                       "again, or read the description and give --force",
                       c->id);
    return 0;
}

/* ---- signing */

/* Each of two people who propose at the same moment posts before reading, so at least one sees the other's change. */
static int check_alone(const struct edit_session *e, struct err *err)
{
    const struct change_session *s = &e->session;
    CLEANUP(change_pending_done) struct change_pending now = {0};
    if (change_pending_is_alone(s->loader.remote, s->own.change) ||
        change_pending_read(s->loader.remote, s->loader.shelf, &now, &(struct err){0}) != 0)
        return 0;

    for (size_t i = 0; i < now.count; i++)
        if (is_rival(&now.at[i], s->own.change))
            return err_set(err, ERR_BUSY,
                           "somebody else has proposed a change for these names at the same time. Run this command "
                           "again, which signs that change if it matches");
    return 0;
}

static void cancel_duplicates(struct change_session *s)
{
    const struct ed25519_signer *key = NULL;
    if (s->chosen->progress.state != CHANGE_APPLIED || change_session_key(s, &key, &(struct err){0}) != 0)
        return;

    for (size_t i = 0; i < s->pending.count; i++) {
        const struct pending_change *p = &s->pending.at[i];
        if (p != s->chosen && p->is_as_typed)
            (void)!change_pending_cancel(s->loader.remote, &p->signatures, key, &(struct err){0});
    }
}

static int pass_on(struct edit_session *e, struct bytes record, struct err *err)
{
    struct change_session *s = &e->session;
    if (e->path != NULL) {
        TRY(change_session_write_file(s, e->path, err));
        change_signing_say_missing(s);
        change_session_say(s, "Wrote %s.%s", e->path,
                           change_signatures_are_complete(&s->chosen->signatures)
                               ? ""
                               : " Each further signer runs the same command with that file.");
        change_signing_say_last_step(s, e->path);
        return 0;
    }

    if (s->chosen == &s->own)
        TRY(change_pending_post_requests(s->loader.remote, s->own.change, buf_view(&e->requests), err));
    TRY(change_session_post(s, record, err));
    if (s->chosen == &s->own) {
        if (!change_signatures_are_complete(&s->own.signatures))
            TRY(check_alone(e, err));
        change_session_say(s, "The change is proposed. The others who must sign run the same command.");
    }

    TRY(change_signing_await(s, &e->signing, err));
    cancel_duplicates(s);
    return late_signature_complete(s, err);
}

/* The administrators may have added a team before its owner has typed the same command. */
static int sign_first_policies(struct edit_session *e, struct err *err)
{
    for (EACH_MEMBER(i, e->access.teams))
        if (!e->is_dry_run)
            TRY(late_signature_offer(&e->session, &e->signing, json_object_iter_key(i), err));
    return 0;
}

static int print_unchanged(const struct change_session *s)
{
    struct diagnostics_output o;
    diagnostics_output_begin(&o, s->json);
    if (s->json) {
        json_text(o.json, "id", NULL);
        json_text(o.json, "state", s->has_changed ? "applied" : "unchanged");
        json_flag(o.json, "changed", s->has_changed);
    } else if (!s->has_changed) {
        buf_str(&o.out,
                "There is nothing to sign, because the network already has what your arguments name. The policies "
                "were not compared otherwise; `enfilade plan --export FILE` shows them.\n");
    }
    return diagnostics_output_print(&o);
}

int edit_session_run(struct edit_session *e, struct err *err)
{
    struct change_session *s = &e->session;
    buf_init(&e->requests, DIAGNOSTICS_OUTPUT_MAX);
    buf_init(&e->not_applied, DIAGNOSTICS_OUTPUT_MAX);
    TRY(network_edit_write(e->file, &e->text, err));
    TRY(choose(e, err));
    if (s->chosen == NULL) {
        TRY(sign_first_policies(e, err));
        return print_unchanged(s);
    }

    const struct ed25519_signer *key = NULL;
    TRY(change_session_key(s, &key, err));
    TRY(change_session_show(s, err));
    if (s->words.edits_unaccepted_policy)
        return err_set(err, ERR_INTEGRITY,
                       "nothing was signed, because this would also accept a version of the policy that is not in "
                       "force or lacks an owner's signature. Review it with `enfilade plan --export FILE`");
    TRY(check_grants(e, err));
    if (!e->is_forced)
        TRY(check_harm(e, key->public, err));
    if (sees_secrets(s, key->public))
        TRY(plan_leaving_keys_check(&s->words, e->in_policies, err));
    if (e->is_dry_run) {
        change_signing_say_missing(s);
        return 0;
    }

    struct bytes record = BYTES_NONE;
    if (change_signatures_find(&s->chosen->signatures, key->public) != NULL)
        TRY(change_signing_sign(s, &e->signing, true, &record, err));
    else
        change_session_say(s, "The change does not need your signature.");
    return pass_on(e, record, err);
}

int edit_session_finish(struct edit_session *e, int rc)
{
    json_decref(e->file);
    json_decref(e->names);
    json_decref(e->operators);
    json_decref(e->access.targets);
    json_decref(e->access.entering);
    json_decref(e->access.weaker);
    json_decref(e->access.leaving);
    json_decref(e->access.teams);
    json_decref(e->access.fitted);
    json_decref(e->access.approvers);
    json_decref(e->access.kept);
    json_decref(e->access.successors);
    buf_done(&e->text);
    buf_done(&e->requests);
    buf_done(&e->not_applied);
    return change_session_finish(&e->session, rc);
}
