/* change_apply_verb: `enfilade change apply` applies a change by hand, where no signer service does it. */
#include "common/base/clock.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/remote/remote.h"
#include "orchestrator/base/words.h"
#include "orchestrator/cli/cli.h"
#include <unistd.h>

static const char help[] =
    "enfilade change apply [ID]: publish a change that has all its signatures, together with the next status\n"
    "\n"
    "  --config FILE   a connected client.yaml\n"
    "  --key KEY       a status key; the default is the configuration's key\n"
    "  --wait SPAN     how long to wait for new nodes to start, or for another signer; default 2m\n"
    "  --skip-repair   remove a replaced node even though its shares have not moved; secrets may close\n"
    "  --" GUARD_OPTION "  go on even though versions would close that the change does not list\n"
    "  --json          print the result as JSON\n"
    "\n"
    "The signer service normally does this. Without an ID, the command applies the change that the service would "
    "apply\n"
    "next. It is safe to run it while the service is active, and to run it again after an interruption.\n"
    "\n" USER_KEY_HELP;

#define WAIT_MS 120000u
#define RETRY_US 300000u

/* A revocation, a halt or a new key does not wait behind a change that the guard may hold back. */
static const struct pending_change *find_next(const struct change_pending *pending)
{
    const struct pending_change *next = change_pending_next(pending);
    if (next == NULL || !change_guard_applies(next->change, next->progress.phases_done))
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
    for (size_t i = 0; id != NULL && i < pending->count; i++)
        if (strcmp(pending->at[i].change->id, id) == 0)
            p = &pending->at[i];
    if (p == NULL)
        return err_set(err, ERR_NOT_FOUND, "%s; see `enfilade change list`",
                       id != NULL ? "the nodes have no change with this id" : "no change is ready to be applied");
    if (p->progress.state == CHANGE_CANCELLED && p != claimed)
        return err_set(err, ERR_USAGE, "change %s was cancelled", p->change->id);
    *ret = p;
    *ret_is_claimed = p == claimed;
    if (change_signatures_are_complete(&p->signatures))
        return 0;
    struct buf missing;
    buf_init(&missing, ERR_TEXT_MAX);
    change_signatures_write_missing(&p->signatures, &missing);
    (void)err_set(err, ERR_USAGE, "change %s still needs the signatures of %.*s", p->change->id, (int)missing.len,
                  (const char *)missing.p);
    buf_done(&missing);
    return ERR_USAGE;
}

struct applying {
    const struct pending_change *chosen;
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
        TRY(change_apply(r, s, 0, is_claimed ? a->skips | CHANGE_SKIP_GUARD : a->skips, err));
        fprintf(stderr, "enfilade: published step %zu of %zu\n", p.phases_done + 1, s->change->phase_count);
        TRY(remote_sync(r, err));
        if (change_progress_of(s, r->shelf).phases_done == p.phases_done)
            return err_set(err, ERR_INTERNAL, "step %zu has not taken effect", p.phases_done + 1);
    }
    return change_apply_is_stored(r) ? 0 : err_set(err, ERR_BUSY, "waiting for the nodes to store the last step");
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
        if (strcmp(shown, err->text) != 0)
            fprintf(stderr, "enfilade: %s\n", err->text);
        words_copy(shown, sizeof(shown), err->text);
        (void)usleep(RETRY_US);
    }
}

static int run(struct remote *r, const char *id, uint64_t wait_ms, unsigned skips, bool json, struct err *err)
{
    struct change_pending pending = {.count = 0};
    struct applying a = {.skips = skips};
    TRY(remote_sync(r, err));
    int rc = change_pending_read(r, r->shelf, &pending, err);
    if (rc == 0)
        rc = find_change(r, &pending, id, &a.chosen, &a.is_claimed, err);
    if (rc == 0)
        rc = apply_and_wait(r, &a, wait_ms, err);
    if (rc == 0)
        printf(json ? "{\"id\":\"%s\",\"state\":\"applied\"}\n" : "change %s is applied\n", a.chosen->change->id);
    change_pending_done(&pending);
    return rc;
}

int change_apply_verb(int argc, char **argv)
{
    struct remote_source source = {.config = NULL};
    const char *wait = NULL;
    bool json = false, skips_repair = false, allows_outage = false;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        {"config", .value = &source.config},    {"key", .value = &source.key},          {"wait", .value = &wait},
        {"skip-repair", .flag = &skips_repair}, {GUARD_OPTION, .flag = &allows_outage}, {"json", .flag = &json}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count > 1)
        return cli_usage("change apply: give at most one ID");
    struct err err = {.code = 0};
    struct remote *r = NULL;
    uint64_t wait_ms = WAIT_MS;
    const unsigned skips = (skips_repair ? CHANGE_SKIP_REPAIR : 0u) | (allows_outage ? CHANGE_SKIP_GUARD : 0u);
    source.config = cli_config(source.config);
    int rc = secret_setup(&err);
    if (rc == 0 && wait != NULL)
        rc = cli_span(wait, "wait", &wait_ms, &err);
    if (rc == 0)
        rc = remote_open(&source, &r, &err);
    if (rc == 0)
        rc = run(r, words.count == 1 ? words.at[0] : NULL, wait_ms, skips, json, &err);
    remote_close(r);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, json);
}
