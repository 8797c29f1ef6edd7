/* change_apply_command: `enfilade change apply` applies a change by hand, where no signer service does it. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_lost.h"
#include "orchestrator/admin/commands/plan/change/change_session.h"
#include "orchestrator/admin/describe/change_impact.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/remote/remote.h"
#include <unistd.h>

#define WAIT_MS 120000u
#define RETRY_US 300000u

/* A revocation, a halt or a new key does not wait behind a change that the guard may hold back. */
static const struct pending_change *find_next(const struct change_pending *pending)
{
    const struct pending_change *next = change_pending_next(pending);
    if (next == NULL || !change_guard_must_check(next->change, next->progress.phases_done))
        return next;

    for (const struct pending_change *p = pending->at; p < pending->at + pending->count; p++)
        if (p->progress.state == CHANGE_READY && change_guard_is_urgent(p->change))
            return p;
    return next;
}

static int find_change(struct remote *r, const struct change_pending *pending, const char *id,
                       const struct pending_change **ret, bool *ret_is_claimed, struct err *err)
{
    const struct pending_change *claimed = NULL, *p = NULL;
    TRY(change_claim_find(r, pending, &claimed, err));

    if (id == NULL)
        p = claimed != NULL ? claimed : find_next(pending);
    else
        p = change_pending_find(pending, id);

    if (p == NULL)
        return err_set(err, ERR_NOT_FOUND, "%s; see `enfilade change list`",
                       id != NULL ? "the nodes have no change with this id" : "no change is ready to be applied");
    if (p != claimed && (p->progress.state == CHANGE_CANCELLED || change_pending_ending(p) == ENDING_APPLIED))
        TRY(change_pending_check_state(p, err));

    *ret = p;
    *ret_is_claimed = p == claimed;
    return 0;
}

static int check_signatures(const struct pending_change *p, struct err *err)
{
    if (change_signatures_are_complete(&p->signatures))
        return 0;

    CLEANUP(buf_done) struct buf missing = {.max = ERR_TEXT_MAX};
    change_signatures_write_missing(&p->signatures, &missing);
    return err_set(err, ERR_USAGE, "change %s still needs the signatures of %.*s", p->change->id,
                   PRINTF_BYTES(missing));
}

static int print_cost_of_skipping(const struct change_session *s, const struct pending_change *p, struct err *err)
{
    CLEANUP(change_words_done) struct change_words words;
    change_words_init(&words);
    words.skips_repair = true;
    TRY(change_impact(p->change, p->progress.phases_done, &s->loader, &words, NULL, err));

    (void)fputs(
        "enfilade: warning: --skip-repair removes and revokes the old nodes, with the shares that have not moved\n",
        stderr);
    struct bytes line;
    for (struct cursor c = {buf_view(&words.lines[WORDS_SECRETS])}; cursor_line(&c, &line) == 0;)
        (void)fprintf(stderr, "  %.*s\n", PRINTF_BYTES(line));
    return 0;
}

struct applying {
    const struct pending_change *chosen;
    const struct user_key *key;
    bool is_claimed; /* its next phase, when it was chosen */
    unsigned skips;
};

/* Applies the remaining phases, until a majority has the last one. */
static int apply_phases(struct remote *r, const struct applying *a, struct err *err)
{
    const struct change_signatures *s = &a->chosen->signatures;
    TRY(remote_sync(r, err));
    for (struct change_progress p; (p = change_progress_of(s, r->shelf)).state != CHANGE_APPLIED;) {
        const bool is_claimed = a->is_claimed && p.phases_done == a->chosen->progress.phases_done;
        TRY(change_apply(r, a->key, s, 0, is_claimed ? a->skips | CHANGE_SKIP_GUARD : a->skips, err));
        fprintf(stderr, "enfilade: published step %zu of %zu\n", p.phases_done + 1, s->change->phase_count);

        TRY(remote_sync(r, err));
        if (change_progress_of(s, r->shelf).phases_done == p.phases_done)
            return err_set(err, ERR_INTERNAL, "step %zu has not taken effect", p.phases_done + 1);
    }

    if (!change_apply_is_stored(r))
        return err_set(err, ERR_BUSY, "waiting for the nodes to store the last step");
    return 0;
}

static int apply_and_wait(struct remote *r, const struct applying *a, uint64_t wait_ms, struct err *err)
{
    const struct change_signatures *s = &a->chosen->signatures;
    uint64_t deadline_ms = clock_system_monotonic_ms() + wait_ms;
    char shown[ERR_TEXT_MAX] = "";

    for (;;) {
        *err = (struct err){.code = 0};
        int rc = apply_phases(r, a, err);
        if (rc == 0)
            return 0;
        if (rc != ERR_BUSY && rc != ERR_STALE && rc != ERR_UNAVAILABLE)
            return err_wrap(err, rc, "change %s", s->change->id);
        if (clock_system_monotonic_ms() >= deadline_ms)
            return err_wrap(err, ERR_UNAVAILABLE, "change %s is not finished; run the command again", s->change->id);

        if (!str_equal(shown, err->text))
            fprintf(stderr, "enfilade: %s\n", err->text);
        WORDS_COPY(shown, err->text);
        (void)usleep(RETRY_US);
    }
}

struct arguments {
    struct change_session session;
    const char *wait;
    bool skips_repair, allows_outage, json;
    struct user_key key; /* that of --key, if it is open */
};

/* The nodes refuse a new status key until they have its root, so the configuration's key publishes that. */
static int open_file(struct change_session *s, const char *path, struct user_key *ret_key, struct err *err)
{
    if (s->key != NULL)
        TRY(user_key_open_shared(s->key, ret_key, err));

    const int rc = change_session_open_file(s, path, false, err);
    if (rc != ERR_REFUSED || !change_apply_replaces_status_keys(s->own.change))
        return rc;
    if (s->key == NULL)
        return err_wrap(err, rc, "use an administrator's configuration, and give the new status key with --key");
    if (!role_keys_include(&s->own.change->phases[0].root->root.role[ROLE_STATUS], ret_key->signer.public))
        return err_wrap(err, rc, "the change in %s does not make the key of --key a status key", path);

    loader_close(&s->loader);
    s->key = NULL;
    *err = (struct err){0};
    return change_session_open_file(s, path, false, err);
}

static int explain_failure(const struct remote *r, const struct change *c, int rc, struct err *err)
{
    const bool has_root = hash_equal(shelf_root(r->shelf)->hash, c->phases[0].root->hash);
    if (has_root && change_apply_replaces_status_keys(c) && shelf_status(r->shelf) == NULL)
        return err_wrap(err, rc, "the new root is published, and no secret opens until this command succeeds");
    return rc;
}

static int apply(struct change_session *s, const char *operand, uint64_t wait_ms, struct arguments *given,
                 struct err *err)
{
    struct applying a = {.skips = (given->skips_repair ? CHANGE_SKIP_REPAIR : 0u) |
                                  (given->allows_outage ? CHANGE_SKIP_GUARD : 0u)};
    if (operand != NULL && !change_session_is_id(operand) && access(operand, F_OK) == 0) {
        TRY(open_file(s, operand, &given->key, err));
        a.chosen = s->chosen;
        a.skips |= CHANGE_SKIP_OLD_KEYS;
    } else {
        s->accepts_unconnected = true;
        TRY(change_session_open(s, false, err));
        if (s->loader.remote == NULL)
            return err_set(err, ERR_CONFIG, "%s is not connected to a network: run `enfilade connect INVITATION`",
                           s->config);
        if (operand != NULL && change_pending_find(&s->pending, operand) == NULL)
            TRY(change_pending_read_all(s->loader.remote, s->loader.shelf, &s->pending, err));
        TRY(find_change(s->loader.remote, &s->pending, operand, &a.chosen, &a.is_claimed, err));
    }

    TRY(check_signatures(a.chosen, err));
    if (given->skips_repair && change_pending_is_open(a.chosen))
        TRY(print_cost_of_skipping(s, a.chosen, err));

    a.key = given->key.signer.holder != NULL ? &given->key : s->loader.remote->key;
    const int rc = apply_and_wait(s->loader.remote, &a, wait_ms, err);
    if (rc != 0)
        return explain_failure(s->loader.remote, a.chosen->change, rc, err);

    CLEANUP(change_pending_done) struct change_pending now = {.count = 0};
    if (change_pending_read(s->loader.remote, s->loader.remote->shelf, &now, &(struct err){0}) == 0)
        change_lost_record_and_mark(s->loader.remote, &now);

    printf(given->json ? "{\"id\":\"%s\",\"state\":\"applied\"}\n" : "change %s is applied\n", a.chosen->change->id);
    return 0;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    uint64_t wait_ms = WAIT_MS;
    if (a->wait != NULL)
        TRY(cli_span(a->wait, "wait", &wait_ms, err));

    const int rc = change_session_finish(&a->session, apply(&a->session, operands.at[0], wait_ms, a, err));
    user_key_close(&a->key);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, wait, "wait", "SPAN",
                "How long to wait for new nodes to start, or for another signer (default: 2m)."),
    OPTION_FLAG(struct arguments, skips_repair, "skip-repair",
                "Remove a replaced node even though its shares have not moved, and print what that costs. Secrets may "
                "close. To keep that node instead, use `enfilade remove` for the new one."),
    OPTION_FLAG(struct arguments, allows_outage, GUARD_OPTION,
                "Go on even though versions would close that the change does not list."),
    OPTION_TEXT(struct arguments, session.key, "key", "KEY", "A status key (default: the key in client.yaml)."),
    OPTION_CONFIG(struct arguments, session.config),
    OPTION_JSON(struct arguments, json),
};

static const char description[] =
    "The change is published together with the next status. The signer service normally does this. Without an ID, the "
    "command applies the change that the service would apply next. It is safe to run it while the service is active, "
    "and to run it again after an interruption.\n\n"
    "A FILE is from `enfilade add --file` or `enfilade plan --out`. If that change replaces all status keys, the new "
    "key signs a trial text. The root is then published first, so that a thief of the old keys cannot obstruct it. "
    "Nothing opens until the new status follows. If the nodes do not know the key of --key yet, the key in client.yaml "
    "publishes that root.";

const struct command command_change_apply = {
    .operands = "[ID|FILE]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "enfilade change apply --key status.pem",
    .locks_memory = true,
    .run = run,
};
