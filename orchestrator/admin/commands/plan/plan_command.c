/* plan_command: `enfilade plan` makes a change, shows it, and posts it or writes it to a file. */
#include "common/base/cleanup.h"
#include "common/documents/policy_end.h"
#include "common/documents/revoked.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/backup_check.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/restore_losses.h"
#include "orchestrator/admin/change/restore_plan.h"
#include "orchestrator/admin/commands/plan/change/change_signing.h"
#include "orchestrator/admin/commands/plan/edit/network_edit.h"
#include "orchestrator/admin/commands/plan/export.h"
#include "orchestrator/admin/commands/plan/plan.h"
#include "orchestrator/admin/commands/plan/plan_drop.h"
#include "orchestrator/admin/commands/plan/plan_leaving_keys.h"
#include "orchestrator/admin/commands/plan/plan_record.h"
#include "orchestrator/admin/commands/plan/returning_node.h"
#include "orchestrator/admin/describe/change_impact.h"
#include "orchestrator/admin/guard/guard_report.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/capacity.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct invocation {
    struct change_session session;
    struct change_signing signing;
    struct plan_options plan;
    struct restore_plan_options restore;
    struct cli_list lifts, returning, reopened, dropped, weaker;
    struct buf not_applied, requests;
    const char *out, *expires;
    bool checks, signs, allows_outage, exports, may_lose_log, is_offline, resets_clock, has_default_file;
    bool admits_without_file;
};

/* ---- making the change */

/* A change does not carry the parts of a status. */
static int name_withdrawal(const struct document *status, const char *name, struct change_edit *edit, struct err *err)
{
    const struct withdrawal *w = change_find_withdrawal(status, name);
    const char *advice =
        status->parts != NULL ? "; for one in its parts, use `enfilade document status --lift-withdrawal`" : "";
    if (w == NULL)
        return err_set(err, ERR_NOT_FOUND, "the status lists no withdrawal of '%s'%s", name, advice);
    hex_encode(BYTES_OF(w->envelope), edit->name);
    return 0;
}

/* The status stores a member's revocation like a workload's. */
static int name_member(const struct shelf *s, const char *name, struct change_edit *edit, struct err *err)
{
    edit->kind = CHANGE_LIFT_DEVICE;
    TRY(members_find_id(shelf_root(s), name, edit->name, err));
    if (revoked_check_device(shelf_last_status(s), bytes_str(edit->name), NULL) == 0)
        return err_set(err, ERR_NOT_FOUND, "the member '%.70s' is not revoked", name);
    return 0;
}

/* A plain name that has both meanings is the node's, as it was before workloads could be lifted. */
static int name_revocation(const struct shelf *s, const char *what, struct change_edit *edit, struct err *err)
{
    const struct document *status = shelf_last_status(s);
    const char *slash = strchr(what, '/');
    const struct bytes kind = BYTES(what, slash != NULL ? (size_t)(slash - what) : 0);
    if (bytes_is(kind, "member"))
        return name_member(s, slash + 1, edit, err);
    if (slash != NULL && !bytes_is(kind, "node") && !bytes_is(kind, "workload"))
        return err_set(err, ERR_USAGE, "--lift-revocation: give NAME, node/NAME, workload/NAME or member/NAME");
    if (slash != NULL)
        WORDS_COPY(edit->name, slash + 1);

    const bool is_node = slash != NULL ? bytes_is(kind, "node") : status_revokes(status, REVOKED_NODE, bytes_str(what));
    if (is_node)
        return 0;

    name_text id;
    if (slash != NULL || status_revokes(status, REVOKED_DEVICE, bytes_str(what)))
        edit->kind = CHANGE_LIFT_DEVICE;
    else if (members_find_id(shelf_root(s), what, id, NULL) != ERR_NOT_FOUND)
        return name_member(s, what, edit, err);
    return 0;
}

static int add_lifts(const struct cli_list *lifts, enum change_edit_kind kind, struct change_draft *d, struct err *err)
{
    const struct document *status = shelf_last_status(d->base);
    struct change_edit edits[CLI_LIST_MAX];
    struct halt halt;
    if (status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network's status document is missing");

    size_t returning_count = 0; /* of removed policies */
    for (size_t i = 0; i < lifts->count; i++) {
        if (kind == CHANGE_LIFT_HALT && !change_halt_parse(lifts->at[i], &halt))
            return err_set(err, ERR_USAGE, "--lift-halt: give network, node/NAME or policy/NAME");
        returning_count += kind == CHANGE_LIFT_HALT && revoked_is_removed_policy(status, bytes_str(halt.policy));
        edits[i] = (struct change_edit){.kind = kind};
        WORDS_COPY(edits[i].name, lifts->at[i]);
        if (kind == CHANGE_LIFT_REVOCATION)
            TRY(name_revocation(d->base, lifts->at[i], &edits[i], err));
        if (kind == CHANGE_LIFT_WITHDRAWAL)
            TRY(name_withdrawal(status, lifts->at[i], &edits[i], err));
    }

    TRY(capacity_check_policies(d->base, returning_count, err));
    return change_draft_lifts(d, edits, lifts->count, err);
}

/* Nobody signs a removed policy again when the policy role gets other keys. */
static int warn_of_lost_policies(struct remote *r, const struct cli_list *lifts, struct err *err)
{
    for (size_t i = 0; r != NULL && i < lifts->count; i++) {
        struct halt h;
        if (!change_halt_parse(lifts->at[i], &h) ||
            !revoked_is_removed_policy(shelf_last_status(r->shelf), bytes_str(h.policy)))
            continue;

        CLEANUP_POINTER(document_unref) struct document *policy = NULL;
        TRY(remote_policies_fetch(r, h.policy, &policy, err));
        if (policy == NULL)
            (void)fprintf(stderr,
                          "enfilade: warning: the present policy role has not signed policy %s, so this only frees its "
                          "name. Afterwards, plan its file again, and have its owners sign\n",
                          h.policy);
    }
    return 0;
}

static int check_clocks(const struct remote *r, struct err *err)
{
    const uint64_t now_ms = clock_system_now_ms();
    for (size_t i = 0; i < r->count; i++) {
        const struct message *view = r->nodes[i]->view;
        const int code = r->nodes[i]->err.code; /* of a certificate or a login with other dates */
        const bool differs = view != NULL ? llabs((int64_t)(view->view.time_ms - now_ms)) > CLOCK_SKEW_MS
                                          : code == ERR_CLOCK || code == ERR_EXPIRED;
        if (differs)
            return err_set(err, ERR_CLOCK,
                           "the clocks of %s and of this machine differ; correct the wrong one, and wait five minutes. "
                           "`enfilade network status` names it",
                           r->nodes[i]->name);
    }
    return 0;
}

/* A node whose clock is still ahead would use the reset up, and then date its log ahead again. */
static int add_clock_reset(const struct remote *r, struct change_draft *d, struct err *err)
{
    if (r != NULL)
        TRY(check_clocks(r, err));

    const struct document *status = shelf_last_status(d->base);
    if (status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network's status document is missing");

    CLEANUP(buf_done) struct buf root = {0};
    TRY(change_resetting_root(shelf_root(d->base), status, cli_now_s_ms(), &root, err));
    change_draft_document(d, buf_view(&root));

    const struct change_edit edit = change_next_clock_reset(status);
    return change_draft_lifts(d, &edit, 1, err);
}

static bool has_lifts(const struct invocation *o)
{
    return o->lifts.count + o->returning.count + o->reopened.count + o->dropped.count > 0;
}

/* The lift replaces every status, also one that nobody has seen. */
static void warn_of_silent_nodes(const struct remote *r)
{
    for (size_t i = 0; r != NULL && i < r->count; i++)
        if (r->nodes[i]->is_voter && r->nodes[i]->view == NULL)
            (void)fprintf(stderr,
                          "enfilade: warning: %s did not answer. If a revocation or a halt has reached only that node, "
                          "this change lifts it too, so repeat any `revoke` or `halt` that has failed\n",
                          r->nodes[i]->name);
}

static int admit_without_file(struct invocation *o, struct change **ret, struct err *err)
{
    o->admits_without_file = true;
    network_edit_setup();

    json_auto_t *file = NULL;
    CLEANUP(buf_done) struct buf text = {0};
    TRY(network_edit_export(o->session.loader.shelf, &file, err));
    TRY(network_edit_write(file, &text, err));

    struct plan_options options = o->plan;
    options.path = "the network";
    options.text = buf_view(&text);
    return plan_make(&o->session.loader, &options, ret, err);
}

/* Would the file be refused even without --admit? */
static bool is_file_unusable(const struct invocation *o)
{
    struct plan_options options = o->plan;
    options.admits = NULL;
    options.is_dry_run = true;

    struct change *c = NULL;
    const int rc = plan_make(&o->session.loader, &options, &c, &(struct err){0});
    change_free(c);
    return rc == ERR_CONFIG;
}

/* Without FILE, `--admit` edits the files of a network.yaml that is there. That may be an old copy from before the last
 * `enfilade add`, which nobody has asked to use. */
static int admit_with_default_file(struct invocation *o, struct change **ret, struct err *err)
{
    if (access(o->plan.path, F_OK) != 0)
        return admit_without_file(o, ret, err);

    o->plan.must_be_current = true;
    const int rc = plan_make(&o->session.loader, &o->plan, ret, err);
    if (rc == 0 || !is_file_unusable(o))
        return rc;

    (void)fputs("enfilade: warning: network.yaml is outdated or invalid, so it is neither used nor edited; `enfilade "
                "plan --check` says why, and `enfilade plan --export FILE` writes a current file\n",
                stderr);
    o->not_applied.len = 0;
    o->requests.len = 0;
    return admit_without_file(o, ret, err);
}

static int make_change(struct invocation *o, struct change **ret, struct err *err)
{
    if (o->plan.admits != NULL && o->has_default_file)
        return admit_with_default_file(o, ret, err);
    if (!has_lifts(o) && !o->resets_clock)
        return plan_make(&o->session.loader, &o->plan, ret, err);
    TRY(warn_of_lost_policies(o->session.loader.remote, &o->lifts, err));
    warn_of_silent_nodes(o->session.loader.remote);

    CLEANUP(change_draft_done) struct change_draft draft;
    change_draft_init(&draft, o->session.loader.shelf);
    if (o->resets_clock)
        TRY(add_clock_reset(o->session.loader.remote, &draft, err));
    else if (o->dropped.count > 0)
        TRY(plan_drop(&o->dropped, &draft, err));
    else if (o->lifts.count > 0)
        TRY(add_lifts(&o->lifts, CHANGE_LIFT_HALT, &draft, err));
    else if (o->returning.count > 0)
        TRY(add_lifts(&o->returning, CHANGE_LIFT_REVOCATION, &draft, err));
    else
        TRY(add_lifts(&o->reopened, CHANGE_LIFT_WITHDRAWAL, &draft, err));

    return change_draft_finish(&draft, cli_now_s_ms(), ret, err);
}

/* ---- planning twice proposes nothing new */

static bool is_same_phase(const struct change_phase *a, const struct change_phase *b)
{
    bool is_same = a->document_count == b->document_count && a->edit_count == b->edit_count;
    for (size_t i = 0; is_same && i < a->document_count; i++) {
        const struct document *x = a->documents[i].next, *y = b->documents[i].next;
        const bool has_same_span = lifetime_of(x) == lifetime_of(y);
        const bool has_same_end = policy_end_ms(x) == policy_end_ms(y);
        const bool has_same_dates = has_same_end && (has_same_span || policy_end_ms(x) != 0);
        is_same = bytes_equal(x->text, y->text) || (succession_renews(x, y) && has_same_dates);
    }

    for (size_t i = 0; is_same && i < a->edit_count; i++)
        is_same = a->edits[i].kind == b->edits[i].kind && str_equal(a->edits[i].name, b->edits[i].name);
    return is_same;
}

static struct pending_change *find_same(const struct change_pending *pending, const struct change *c)
{
    for (struct pending_change *p = pending->at; p != NULL && p < pending->at + pending->count; p++) {
        bool is_same = change_pending_is_open(p) && p->change->phase_count == c->phase_count &&
                       (c->may_close.len == 0 || bytes_equal(p->change->may_close, c->may_close));
        for (size_t i = 0; is_same && i < c->phase_count; i++)
            is_same = is_same_phase(&p->change->phases[i], &c->phases[i]);
        if (is_same)
            return p;
    }
    return NULL;
}

/* ---- delivering it */

static int check_deliverable(const struct invocation *o, struct err *err)
{
    const struct change_session *s = &o->session;
    TRY(change_session_check_new(s, err));
    TRY(plan_leaving_keys_check(&s->words, o->plan.in_policies, err));
    if (o->allows_outage || s->chosen != &s->own)
        return 0;
    if (s->words.is_unchecked)
        return err_set(err, ERR_UNAVAILABLE,
                       "nothing was proposed, because the secrets could not be checked; --dry-run says why, and "
                       "--" GUARD_OPTION " proposes the change anyway");

    /* A change that also takes a key out may remove a stolen one, whose names must get a new owner. */
    const struct change *c = s->chosen->change;
    const bool drops_key = change_guard_root_drops_key(&c->base_root->root, &c->phases[0].root->root);
    if (s->words.takes_names && !drops_key && s->loader.remote != NULL)
        return err_set(err, ERR_USAGE,
                       "nothing was proposed, because stored secrets would close for the workloads that learn the new "
                       "owner of their names; --dry-run names them. With --" GUARD_OPTION
                       ", the new owner must put each of them again");
    if (s->words.outage_count > 0 && change_guard_keeps_nodes(c))
        return err_set(err, ERR_USAGE,
                       "nothing was proposed, because secrets would close; --dry-run names them, and says why. Plan a "
                       "change that " GUARD_KEEP_READERS ". If a policy's stages change, publish them under a new name "
                       "first. --" GUARD_OPTION " proposes the change anyway");
    if (s->words.outage_count > 0)
        return err_set(
            err, ERR_USAGE,
            "nothing was proposed, because secrets would close; --dry-run names them. Have their owners store them on "
            "other nodes (`secret put`, or `reseal --replace NODE`), and withdraw and destroy the old versions. If a "
            "policy's "
            "stages change, publish them under a new name first, and put the secrets with --policy. --" GUARD_OPTION
            " proposes the change anyway");
    return 0;
}

static int deliver(struct invocation *o, struct err *err)
{
    struct change_session *s = &o->session;
    const struct change *c = s->chosen->change;
    struct bytes record = BYTES_NONE;
    TRY(check_deliverable(o, err));

    if (o->signs) {
        const int rc = change_signing_sign(s, &o->signing, true, &record, err);
        if (rc != 0 && s->chosen == &s->own)
            return err_wrap(err, rc, "nothing was proposed; to propose the change unsigned, leave out --sign");
        TRY(rc);
    }

    if (o->out != NULL) {
        TRY(change_session_write_file(s, o->out, err));
        change_signing_say_missing(s);
        change_session_say(s, "Wrote %s. Those who must sign run `enfilade change sign %s`.", o->out,
                           shell_word(o->out).text);
        change_signing_say_last_step(s, o->out);
        return 0;
    }

    TRY(change_pending_post_requests(s->loader.remote, c, buf_view(&o->requests), err));
    TRY(change_session_post(s, record, err));

    change_session_say(s, "%s Those who must sign run `enfilade change sign %s`.",
                       s->chosen == &s->own ? "The change is posted." : "This change was pending already.", c->id);
    return change_signing_await(s, &o->signing, err);
}

static int open_session(struct invocation *o, struct err *err)
{
    struct change_session *s = &o->session;
    const bool posts = !o->exports && !o->plan.is_dry_run && o->out == NULL;
    TRY(change_signing_check_options(&o->signing, err));
    if (posts && o->is_offline)
        return err_set(err, ERR_USAGE,
                       "--" LOADER_OFFLINE_OPTION " cannot post a change; give --out FILE or --dry-run");

    s->accepts_unconnected = !posts;
    return change_session_open(s, o->is_offline, err);
}

static int plan(struct invocation *o, struct err *err)
{
    struct change_session *s = &o->session;
    struct change *c = NULL;
    TRY(open_session(o, err));
    if (o->exports) {
        TRY(export_network(s->loader.shelf, o->plan.path, err));
        plan_record_export(&s->loader, o->plan.path);
        return 0;
    }

    o->plan.pending = &s->pending;
    TRY(make_change(o, &c, err));
    if (!buf_ok(&o->not_applied) || !buf_ok(&o->requests))
        return err_nomem(err);
    if (c == NULL)
        return 0;

    if (o->allows_outage)
        TRY(change_impact_list_closing(&s->loader, &c, err));
    TRY(change_session_adopt(s, c, err));
    TRY(returning_node_check(c, s->loader.remote, o->may_lose_log, err));

    struct pending_change *same = find_same(&s->pending, c);
    if (same != NULL)
        s->chosen = same;

    const struct ed25519_signer *key = NULL;
    if (o->signs)
        TRY(change_session_key(s, &key, err)); /* the description depends on what this key has signed */
    TRY(change_session_show(s, err));
    return o->plan.is_dry_run ? 0 : deliver(o, err);
}

static int print_json(const struct invocation *o, bool matches)
{
    const struct change_session *s = &o->session;
    struct diagnostics_output output;
    struct bytes line;
    diagnostics_output_begin(&output, true);
    if (s->chosen != NULL) {
        change_session_write_json(s, s->chosen, output.json);
        change_words_write_json(&s->words, output.json);
    } else {
        json_text(output.json, "id", NULL);
        json_text(output.json, "state", "unchanged");
    }

    json_flag(output.json, "changed", s->has_changed);
    json_flag(output.json, "matches", matches);
    json_open(output.json, "not_applied", '[');
    for (struct cursor c = {buf_view(&o->not_applied)}; cursor_line(&c, &line) == 0;)
        json_bytes(output.json, NULL, line);
    json_close(output.json, ']');
    return diagnostics_output_print(&output);
}

/* Returns the exit code. */
static int print_result(struct invocation *o)
{
    struct change_session *s = &o->session;
    const bool matches = s->chosen == NULL && o->not_applied.len == 0;
    const int code = s->json ? print_json(o, matches) : EXIT_DONE;

    if (s->chosen == NULL && o->admits_without_file)
        change_session_say(s, "no changes: the policies admit those values already");
    else if (matches)
        change_session_say(s, "no changes: the network matches the file%s",
                           s->loader.remote == NULL ? ", as far as the documents on this machine show" : "");
    else if (s->chosen == NULL)
        change_session_say(s, "nothing to propose, but the network does not match the file");
    else if (o->checks)
        change_session_say(s, "The network does not match the file.");

    s->chosen = NULL; /* it has been printed */
    return code == EXIT_DONE && o->checks && !matches ? EXIT_DENIED : code;
}

/* No node runs, so the change is in a file from the start. */
static int plan_restore(struct invocation *o, struct err *err)
{
    struct change_session *s = &o->session;
    struct bytes record = BYTES_NONE;
    struct path file;
    o->restore.config = cli_config(s->config);
    TRY(restore_plan(&o->restore, &file, err));
    TRY(change_session_open_file(s, file.text, true, err));
    TRY(change_session_show(s, err));

    if (o->signs) {
        TRY(change_signing_sign(s, &o->signing, true, &record, err));
        TRY(change_session_write_file(s, file.text, err));
    }

    change_signing_say_missing(s);
    change_session_say(s, "Holders run `enfilade change sign %s`, one after the other.", shell_word(file.text).text);
    if (!restore_losses_include_signer(s->chosen->change))
        return 0;

    (void)fprintf(stderr,
                  "enfilade: warning: no restored host has a status key, so the hosts will wait until somebody runs "
                  "`enfilade signer --key KEY` with one%s\n",
                  o->restore.status_key != NULL
                      ? ""
                      : ". Such a key must also sign this change. If none is left, create one with `enfilade document "
                        "key`, and plan again with --status-key before anybody signs");
    return 0;
}

static const char *misuse(const struct invocation *o)
{
    const struct change_signing *g = &o->signing;
    const bool has_signing_options = g->yes || g->allows_absent || g->skips_tpm_proof ||
                                     g->devices.ek_roots.count > 0 || g->devices.ca_certificate != NULL ||
                                     g->devices.ca_key != NULL;
    const bool has_file_or_renews = o->plan.path != NULL || o->plan.renews;
    const bool signs_or_writes = o->signs || o->out != NULL;
    const bool restores = o->restore.backups != NULL;
    if (o->checks && (o->plan.renews || o->exports || signs_or_writes || restores || has_lifts(o)))
        return "--check only compares FILE with the network, so it cannot renew, export, restore, lift, sign or write";
    if (o->exports && (o->plan.renews || o->lifts.count > 0 || signs_or_writes || o->plan.is_dry_run ||
                       o->allows_outage || o->session.json))
        return "--export makes no change, so it takes only FILE, --config, --key and --" LOADER_OFFLINE_OPTION;

    if (o->lifts.count > 0 && has_file_or_renews)
        return "--lift-halt is a change of its own, without FILE and --renew";
    if (o->returning.count > 0 && (has_file_or_renews || o->exports || o->lifts.count > 0))
        return "--lift-revocation is a change of its own, without FILE, --renew, --export and --lift-halt";
    if (restores && (has_file_or_renews || o->exports || o->out != NULL || o->plan.is_dry_run || has_lifts(o)))
        return "--restore is a change of its own, and takes only --without, --status-key, --allow-incomplete and "
               "--sign";
    if (!restores && (o->restore.without.count > 0 || o->restore.status_key != NULL))
        return "--without and --status-key need --restore";
    if (!restores && o->restore.allows_incomplete)
        return "--" BACKUP_CHECK_OPTION " needs --restore";
    if (o->reopened.count > 0 && (has_file_or_renews || o->exports || o->lifts.count + o->returning.count > 0))
        return "--lift-withdrawal is a change of its own, without FILE, --renew, --export and other lifts";
    const size_t lift_count = o->lifts.count + o->returning.count + o->reopened.count;
    if (o->dropped.count > 0 && (has_file_or_renews || o->exports || lift_count > 0))
        return "--drop-revoked is a change of its own, without FILE, --renew, --export and lifts";
    const bool has_other_subject = has_file_or_renews || o->exports || o->checks || restores || has_lifts(o);
    if (o->resets_clock && has_other_subject)
        return "--reset-clock is a change of its own, without FILE, --renew, --export, --check, --restore and lifts";
    const bool has_no_edits = o->plan.renews || o->exports || o->checks || o->resets_clock || restores || has_lifts(o);
    if (o->plan.admits != NULL && has_no_edits)
        return "--admit cannot be combined with --renew, --export, --check, --reset-clock, --restore or lifts";

    if (o->plan.is_dry_run && signs_or_writes)
        return "--dry-run neither signs nor writes a change";
    if (o->plan.skips_policies && !o->plan.renews)
        return "--skip-policies needs --renew";
    if (o->expires != NULL && !o->plan.renews)
        return "--expires needs --renew";
    return has_signing_options && !o->signs ? "the options for signing need --sign" : NULL;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct invocation *o = arguments;
    o->plan.path = operands.at[0];
    if (misuse(o) != NULL)
        return err_set(err, ERR_USAGE, "plan: %s", misuse(o));
    if (o->restore.backups != NULL)
        return change_session_finish(&o->session, plan_restore(o, err));

    if (o->expires != NULL)
        TRY(lifetimes_parse(o->expires, &o->plan.lifetime_ms, err));
    if (o->expires != NULL && o->plan.lifetime_ms < DAY_MS)
        return err_set(err, ERR_USAGE, "--expires: give at least 1d, because nothing opens once the documents expire");

    o->has_default_file = o->plan.path == NULL && !o->exports && !o->plan.renews;
    if (o->has_default_file)
        o->plan.path = "network.yaml";
    o->plan.is_dry_run |= o->checks;
    o->plan.weaker = &o->weaker;
    o->plan.not_applied = &o->not_applied;
    buf_init(&o->not_applied, DIAGNOSTICS_OUTPUT_MAX);
    o->plan.requests = &o->requests;
    buf_init(&o->requests, DIAGNOSTICS_OUTPUT_MAX);

    int rc = plan(o, err);
    if (rc == 0 && !o->exports)
        rc = print_result(o);
    buf_done(&o->not_applied);
    buf_done(&o->requests);
    return change_session_finish(&o->session, rc);
}

static const struct command_option options[] = {
    OPTION_FLAG(struct invocation, plan.is_dry_run, "dry-run", "Only show the change."),
    CHANGE_SESSION_FULL_ROW(struct invocation, session),
    OPTION_FLAG(struct invocation, checks, "check",
                "Like --dry-run, but exit with code 3 unless the network matches FILE."),
    OPTION_FLAG(struct invocation, plan.allows_removals, "allow-removals",
                "Remove whatever FILE lacks, even if its key `removed` does not list it."),
    OPTION_FLAG(struct invocation, plan.allows_undo, "allow-undo",
                "Change a document even though others have changed it since FILE was last exported or planned, as "
                "FILE.record shows."),
    OPTION_LIST(struct invocation, weaker, "weaker-evidence", "NAME,...",
                "Let an owner's first policy admit these workloads, although they have enrolled without a TPM."),
    OPTION_TEXT(struct invocation, out, "out", "FILE",
                "Write the change to FILE instead of posting it, for holders without a network."),
    OPTION_FLAG(struct invocation, allows_outage, GUARD_OPTION,
                "Propose the change even though secrets would close. It then lists them."),
    PLAN_LEAVING_KEYS_ROW(struct invocation, plan.in_policies),
    OPTION_TEXT(struct invocation, plan.admits, "admit", "PATTERN",
                "Edit the policies that have refused these workloads, such as web-1 or 'web-*', in the last 24 hours, "
                "and their other policies that have the same values and need no further signer. "
                "It admits the largest group that differs only in PCRs 8 and 9, and lists the others. Nodes of two "
                "operators must report each workload's values."),
    OPTION_FLAG(struct invocation, plan.renews, "renew",
                "Give new dates to the root, the roster and the inventory, and to policies that expire or are dated "
                "ahead. It removes the dates that an earlier release gave them by default. It needs no FILE."),
    OPTION_TEXT(struct invocation, expires, "expires", "SPAN",
                "With --renew, give those documents and all policies without an end date this lifetime, such as 400d "
                "or never. Later changes keep it."),
    OPTION_FLAG(struct invocation, plan.skips_policies, "skip-policies",
                "With --renew, leave the policies as they are, because an owner cannot sign."),
    OPTION_LIST(struct invocation, lifts, "lift-halt", "WHAT",
                "Lift the halt of network, node/NAME or policy/NAME, without a FILE. Can be repeated."),
    OPTION_LIST(struct invocation, returning, "lift-revocation", "NAME",
                "Let a removed or revoked node or workload come back, or a revoked member of a team, without a FILE. "
                "NAME may be written as node/NAME, workload/NAME or member/NAME. Can be repeated."),
    OPTION_FLAG(struct invocation, may_lose_log, "lose-log",
                "Let a node come back even though its log may start over or fork."),
    OPTION_LIST(struct invocation, reopened, "lift-withdrawal", "NAME",
                "Let the versions of a secret that the status withdraws open again. Can be repeated."),
    OPTION_LIST(struct invocation, dropped, "drop-revoked", "NAME",
                "Drop a revoked workload and its revocation, without a FILE. Its key stays refused, and its name and "
                "TPM become free. '*' means all. Can be repeated."),
    OPTION_FLAG(struct invocation, resets_clock, "reset-clock",
                "Let the nodes serve again after a clock that was ahead has been corrected, without a FILE."),
    OPTION_TEXT(struct invocation, restore.backups, "restore", "DIR",
                "Write the change for the hosts that wait in `enfilade network restore DIR`, without a FILE."),
    OPTION_LIST(struct invocation, restore.without, "without", "NODE",
                "With --restore, remove and revoke a node that does not come back. Can be repeated."),
    OPTION_FLAG(struct invocation, restore.allows_incomplete, BACKUP_CHECK_OPTION,
                "With --restore, accept backups that lack files. The secrets that it names may get an older value."),
    OPTION_TEXT(struct invocation, restore.status_key, "status-key", "VKEY",
                "With --restore, give the status role to this public key, because the old keys are lost."),
    OPTION_FLAG(struct invocation, exports, "export",
                "Write FILE and a directory of policies for the network as it is. Without FILE, print it."),
    LOADER_OFFLINE_ROW(struct invocation, is_offline),
    OPTION_FLAG(struct invocation, signs, "sign",
                "Also sign the change with your key. The next seven options need this one."),
    CHANGE_SIGNING_ROWS(struct invocation, signing),
    CHANGE_SESSION_ROWS(struct invocation, session),
};

static const char description[] =
    "The command says what changes, what becomes weaker, which secrets close or lose redundancy, and who must sign. It "
    "then posts the change, and the holders run `enfilade change sign`. The default FILE is network.yaml.\n\n"
    "What the network has and FILE lacks is removed only if FILE lists it under `removed`. A FILE that has neither "
    "that key nor `administrators` only gets a warning. Other differences are named as \"not applied\". If FILE states "
    "something that no plan can apply, such as a `for` that contradicts the policies, nothing is proposed. A halt or "
    "an expired document does not stop a plan.";

const struct command command_plan = {
    .operands = "[FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct invocation, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade plan network.yaml --dry-run\n"
               "enfilade plan network.yaml --check --json\n"
               "enfilade plan --renew --sign",
    .exit_codes = "0 done, 1 internal, 2 usage or a file that is refused, 3 --check found a difference or the nodes do "
                  "not know your key, 4 too few nodes answer, 5 integrity.",
    .locks_memory = true,
    .run = run,
};
