/* emergency: publishes a status that stops something, and says what to do if that fails. */
#include "orchestrator/admin/commands/emergency/emergency.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/admin/analysis/pcr_factors.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/emergency/closed_secrets.h"
#include "orchestrator/admin/commands/emergency/halted_prefix.h"
#include "orchestrator/admin/commands/emergency/machines.h"
#include "orchestrator/admin/publish/signing.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "orchestrator/cli/diagnostics.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/remote/remote_clock.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <inttypes.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)1 << 20)
#define LIFTS_MAX 800 /* bytes of the options that lift several halts at once */

struct job {
    const struct emergency *command;
    struct loader documents;
    struct renew_changes changes;
    struct emergency_targets targets;
    struct buf holders;    /* the names of the status role's keys, each after a space */
    struct buf equivalent; /* the options of `document status` that have the same effect, each after a space */
    json_t *unhalted;      /* {POLICY: why it stays open although its prefix is halted} */
    struct status_result result;
};

int emergency_add_target(struct emergency_targets *targets, const struct emergency_target *t, struct err *err)
{
    if (targets->count == COUNT_OF(targets->at))
        return err_set(err, ERR_USAGE, "the names have more than %d meanings; give fewer at once", RENEW_CHANGES_MAX);
    targets->at[targets->count++] = *t;
    return 0;
}

static int resolve_all(struct job *j, struct operands operands, struct err *err)
{
    for (size_t i = 0; i < operands.count; i++)
        TRY(j->command->resolve(j->command->arg, j->documents.shelf, operands.at[i], &j->changes, &j->targets, err));

    for (const struct emergency_target *t = j->targets.at; t < j->targets.at + j->targets.count; t++) {
        buf_printf(&j->equivalent, " --%s", t->option);
        if (t->name != NULL)
            buf_printf(&j->equivalent, " %s", shell_word(t->name).text);
    }
    return 0;
}

/* Workloads, nodes and halts need no policy. For anything else, all policies are searched. */
static int resolve_with_policies(struct job *j, struct operands operands, struct err *err)
{
    struct err why = {0};
    if (remote_policies_are_partial(j->documents.shelf)) {
        if (resolve_all(j, operands, &why) == 0 && j->changes.revoke_hash_count == 0)
            return 0;

        j->changes = (struct renew_changes){.is_emergency = true};
        j->targets.count = 0;
        j->equivalent.len = 0;
        remote_policies_select_all(j->documents.remote);
        TRY(loader_refresh(&j->documents, true, err));
    }
    return resolve_all(j, operands, err);
}

/* Whoever copies the first line's command must not leave the prefix's other policies halted. */
static void replace_lifts(struct emergency_targets *targets, const char *lifts)
{
    for (struct emergency_target *t = targets->at; t < targets->at + targets->count; t++) {
        char *options = strstr(t->undo, "--lift-halt policy/");
        if (options != NULL)
            (void)snprintf(options, sizeof(t->undo) - (size_t)(options - t->undo), "%s --sign`.", lifts);
    }
}

/* Another prefix's programs must not stop on a guess. */
static void halt_other_policy(void *job, const struct prefix_list *l, const struct prefix_entry *e)
{
    struct job *j = job;
    const char *name = e->policy->name;
    if (json_object_size(e->others) > 0 || j->targets.count == RENEW_CHANGES_MAX) {
        struct description why = prefix_list_describe(l, e);
        if (json_object_size(e->others) > 0)
            description_add(&why, ", ", "because it also protects %s*",
                            json_object_iter_key(json_object_iter(e->others)));
        else
            description_add(&why, ", ", "because one command halts at most %d policies", RENEW_CHANGES_MAX);
        (void)json_object_set_new(j->unhalted, name, json_string(why.text));
        return;
    }

    j->changes.halt_policies[j->changes.halt_policy_count++] = name;
    struct description lifts = {};
    for (size_t i = 0; i < j->changes.halt_policy_count; i++)
        description_add(&lifts, " ", "--lift-halt policy/%s", j->changes.halt_policies[i]);

    if (strlen(lifts.text) <= LIFTS_MAX)
        replace_lifts(&j->targets, lifts.text);

    struct emergency_target *t = &j->targets.at[j->targets.count++];
    *t = (struct emergency_target){.kind = "policy", .name = name, .option = "halt-policy"};
    if (strlen(lifts.text) > LIFTS_MAX)
        lifts = printed_text("--lift-halt policy/%s", name);
    (void)snprintf(t->undo, sizeof(t->undo),
                   "It is %s policy of %.130s*. The administrators can undo this with `enfilade plan %.*s --sign`.",
                   e->kind == PREFIX_OLD ? "an old" : "another", l->prefix->prefix, LIFTS_MAX, lifts.text);
    buf_printf(&j->equivalent, " --%s %s", t->option, name);
}

static int check_signer(struct job *j, struct err *err)
{
    const struct role_keys *role = &shelf_root(j->documents.shelf)->root.role[ROLE_STATUS];
    const struct user_key *key = j->documents.remote->key;
    for (size_t i = 0; i < role->count; i++)
        buf_printf(&j->holders, " %s", role->keys[i].name);

    if (role->threshold > 1)
        return err_set(err, ERR_USAGE,
                       "nothing was %s, because %u of these must sign:%.*s. One runs `enfilade document status%.*s "
                       "--out FILE`, and the others `enfilade document sign FILE`",
                       j->command->verb, role->threshold, PRINTF_BYTES(j->holders), PRINTF_BYTES(j->equivalent));

    if (key != NULL && signing_find_name(role->keys, role->count, key->signer.public) != NULL)
        return 0;
    return err_set(err, ERR_USAGE,
                   "nothing was %s, because your key is not a status key. One of these must run this command:%.*s. "
                   "On a host that runs the signer, run it as root. Elsewhere, give the status key with --key",
                   j->command->verb, PRINTF_BYTES(j->holders));
}

/* Only a majority can reserve the status's version. Signing without that is the user's decision. */
static int check_majority(const struct job *j, struct err *err)
{
    const struct err *why = &j->documents.sync_error;
    if (why->code == 0)
        return 0;
    if (why->code != ERR_UNAVAILABLE && why->code != ERR_STALE)
        return err_set(err, why->code, "nothing was %s: %s", j->command->verb, why->text);
    return err_set(err, why->code,
                   "nothing was %s, because no majority of the nodes is available. To reach the others now, run "
                   "`enfilade document status --offline%.*s --out urgent.note` and `enfilade network publish "
                   "urgent.note`. Run this command again when a majority is back",
                   j->command->verb, PRINTF_BYTES(j->equivalent));
}

static int publish(struct job *j, struct err *err)
{
    const struct status_request request = {.changes = &j->changes, .wait = REMOTE_WAIT_ALL};
    struct err why = {0};
    int rc = status_publish(j->documents.remote, &request, &j->result, &why);
    if (rc != 0 && j->result.status == NULL)
        return err_set(err, rc, "%s", why.text);

    machines_warn(j->documents.shelf, &j->changes);
    if (rc == 0)
        return 0;
    return err_set(err, rc,
                   "%.600s. The nodes that have this status already enforce it. Run this command again until it "
                   "succeeds. If a node will not come back, revoke it with `enfilade revoke NODE`",
                   why.text);
}

/* Reading the stored versions can take seconds, so the halts that the documents justify do not wait for it. */
static int halt_by_versions(struct job *j, struct err *ret_unlisted, struct err *err)
{
    const size_t count = j->targets.count;
    (void)!halted_prefix_each(j->documents.shelf, j->documents.remote, &j->changes, halt_other_policy, j, ret_unlisted);
    if (j->targets.count == count)
        return 0;

    document_unref(j->result.status);
    j->result.status = NULL;
    if (publish(j, err) != 0)
        return err_wrap(err, err->code, "the prefix's own policy is halted, but policy %s may not be",
                        j->targets.at[count].name);
    return 0;
}

static int name_unhalted(const struct job *j, const struct err *unlisted, struct err *err)
{
    struct description operands = {};
    for (EACH_MEMBER(i, j->unhalted)) {
        (void)fprintf(stderr, "enfilade: not halted: %s. `enfilade halt policy/%s` halts it\n",
                      json_string_value(json_object_iter_value(i)), json_object_iter_key(i));
        description_add(&operands, " ", "policy/%s", json_object_iter_key(i));
    }

    if (operands.text[0] != '\0')
        return err_set(err, ERR_USAGE,
                       "some secrets of that prefix still open. To stop them too, run `enfilade halt %.600s`",
                       operands.text);
    if (unlisted->code != 0)
        return err_set(err, ERR_UNAVAILABLE,
                       "it is unknown whether other policies have secrets of that prefix, so run this command again: "
                       "%.500s",
                       unlisted->text);
    return 0;
}

static void put_json(const struct job *j, struct json *json)
{

    json_open(json, j->command->verb, '[');
    for (const struct emergency_target *t = j->targets.at; t < j->targets.at + j->targets.count; t++) {
        json_open(json, NULL, '{');
        json_text(json, "kind", t->kind);
        if (t->name != NULL)
            json_text(json, "name", t->name);
        json_text(json, "undo", t->undo);
        json_close(json, '}');
    }
    json_close(json, ']');

    json_number(json, "status", j->result.status->version);
    json_number(json, "nodes", j->result.outcome.stored_count);
}

static void put_text(const struct job *j, struct buf *out)
{
    for (const struct emergency_target *t = j->targets.at; t < j->targets.at + j->targets.count; t++)
        buf_printf(out, "The %s%s%s is %s. %s\n", t->kind, t->name != NULL ? " " : "", t->name != NULL ? t->name : "",
                   j->command->verb, t->undo);
    buf_printf(out, "%zu of %zu nodes have status %" PRIu64 ". `enfilade network status` shows what still opens.\n",
               j->result.outcome.stored_count, j->result.outcome.voter_count, j->result.status->version);
}

/* The first sync checks the nodes' certificates as usual, so that the second can compare them with a recent status. */
static int tolerate_clock(struct job *j, struct err *err)
{
    const bool was_hindered = remote_clock_tolerate(j->documents.remote);
    if (!was_hindered)
        return 0;

    (void)fputs("enfilade: the clocks differ; trying again without relying on this host's clock\n", stderr);
    return loader_refresh(&j->documents, true, err);
}

static int run(struct job *j, bool json, struct operands operands, struct err *err)
{
    TRY(tolerate_clock(j, err));
    TRY(resolve_with_policies(j, operands, err));
    TRY(halted_prefix_load(&j->documents, &j->changes, err));
    TRY(halted_prefix_each(j->documents.shelf, NULL, &j->changes, halt_other_policy, j, err));
    TRY(check_signer(j, err));
    TRY(check_majority(j, err));
    CLEANUP_POINTER(document_unref)
    struct document *before = document_ref((struct document *)shelf_last_status(j->documents.shelf));

    /* If one node is down, publishing fails although the others enforce the status. */
    struct err unlisted = {}, partial = {};
    if (publish(j, &partial) != 0 && j->result.status == NULL)
        return err_set(err, partial.code, "%s", partial.text);
    TRY(halt_by_versions(j, &unlisted, err));
    if (partial.code != 0) {
        (void)name_unhalted(j, &unlisted, &(struct err){});
        return err_set(err, partial.code, "%s", partial.text);
    }

    struct diagnostics_output o;
    diagnostics_output_begin(&o, json);
    if (json)
        put_json(j, o.json);
    else
        put_text(j, &o.out);
    const int exit_code = diagnostics_output_print(&o);
    closed_secrets_warn(&j->documents, &j->changes, before, j->result.status);
    TRY(name_unhalted(j, &unlisted, err));
    TRY(halted_prefix_check_old(j->documents.shelf, &j->changes, err));
    return exit_code;
}

int emergency_run(const struct emergency *e, const struct emergency_options *o, struct operands operands,
                  struct err *err)
{
    const struct loader_source source = {.mode = LOADER_WITH_EXPIRED,
                                         .config = cli_config(o->config),
                                         .key = o->key,
                                         .is_selective = operands.count == 1 && !e->needs_all_policies,
                                         .key_name = operands.at[0], /* it may have a second meaning */
                                         .signs_status = true,
                                         .accepts_minority = true, /* check_majority explains it */
                                         .skips_bad_envelopes = true};
    json_auto_t *unhalted = json_object();
    struct job j = {.command = e, .changes = {.is_emergency = true}, .unhalted = unhalted};
    if (!loader_is_connected(source.config, NULL))
        return err_set(err, ERR_USAGE,
                       "%s cannot be read, or is not connected. Run this command as root on a host that runs the "
                       "signer, or after `enfilade connect`. In a network that is not connected yet, use `enfilade "
                       "document status` with %s",
                       source.config, e->by_file);

    TRY(loader_open(&source, &j.documents, err));
    buf_init(&j.holders, ERR_TEXT_MAX / 2);
    buf_init(&j.equivalent, OUTPUT_MAX);
    int result = run(&j, o->json, operands, err);
    if (j.documents.remote != NULL && j.documents.remote->cache_error.code != 0)
        warnings_add("this command worked without its cache, because %s", j.documents.remote->cache_error.text);

    document_unref(j.result.status);
    buf_done(&j.holders);
    buf_done(&j.equivalent);
    loader_close(&j.documents);
    return result;
}
