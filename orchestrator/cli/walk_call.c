/* walk_call: converts the options into a walk, and retries it until it succeeds or --wait runs out. */
#include "orchestrator/cli/walk_call.h"
#include "common/base/minmax.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/base/retry.h"
#include "orchestrator/cli/transfer_progress.h"
#include "orchestrator/cli/walk_report.h"
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define EXPLANATION_MAX (64u * 1024u)
#define BUSY_WAIT_MS 3600000u
#define REMINDER_MS 60000 /* repeat an unchanged waiting message this often */

/* The options override client.yaml. */
static int set_options(const struct walk_call *c, struct open_order *o, struct err *err)
{
    o->chain_path = c->chain;
    o->reason = c->reason;
    o->key_operation = c->key_operation;

    if (c->version != NULL)
        TRY(text_u64(c->version, "--version", 1, INT64_MAX, &o->wanted.generation, err));
    if (c->approval_wait != NULL && str_equal(c->approval_wait, "0"))
        o->approval_wait_ms = 0;
    else if (c->approval_wait != NULL)
        TRY(cli_span(c->approval_wait, "wait-for-approval", &o->approval_wait_ms, err));

    for (size_t i = 0; i < c->needs.count; i++)
        TRY(needs_parse(&o->needs, c->needs.at[i], err));
    return 0;
}

int walk_call_check(const struct walk_call *c, struct open_order *ret_order, uint64_t *ret_wait_ms, struct err *err)
{
    *ret_order = (struct open_order){0};
    TRY(set_options(c, ret_order, err));
    TRY(walk_report_check(c->report, err));

    *ret_wait_ms = c->wait != NULL ? RETRY_FOREVER : 0;
    if (c->wait == NULL || str_equal(c->wait, "forever"))
        return 0;
    return cli_span(c->wait, "wait", ret_wait_ms, err);
}

int walk_call_check_workload(const struct walk_call *c, struct err *err)
{
    const char *path = cli_workload_config(c->config);
    if (str_equal(cli_config(c->config), path) || access(path, F_OK) == 0 || errno != ENOENT)
        return 0;
    return err_set(
        err, ERR_CONFIG,
        "only workloads can read secrets, and this machine has no workload's %s: run the "
        "command on a workload that the secret's policy admits, or name its file with --config or $ENFILADE_CONFIG",
        path);
}

uint64_t walk_call_busy_wait_ms(const struct walk_call *c, const struct enf *e, uint64_t wait_ms)
{
    if (!c->waits_while_busy)
        return 0;
    return c->wait != NULL || e->config->has_deadline ? wait_ms : BUSY_WAIT_MS;
}

struct waiting {
    struct enf *e;
    uint64_t began_ms, wait_ms, busy_wait_ms;
};

static bool on_busy(void *arg, uint64_t ms, const char *name, const char *text)
{
    const struct waiting *w = arg;
    const struct enf_notice notice = {.severity = ENF_NOTE, .what = "waiting", .name = name, .text = text};
    notices_add(&w->e->notices, &notice);
    return loop_now_ms(w->e->loop) - w->began_ms + ms <= w->busy_wait_ms;
}

static uint64_t named_pause_ms(const struct walk_report *r, int code)
{
    uint64_t least = 0;
    for (size_t i = 0; i < r->count; i++) {
        uint64_t ms = r->visits[i].result == code ? r->visits[i].retry_after_ms : 0;
        if (ms > 0 && (least == 0 || ms < least))
            least = ms;
    }
    return least;
}

static int unseal(struct waiting w, const struct open_order *given, struct walk_report *r, struct err *err)
{
    struct enf *e = w.e;
    struct open_order order = *given;
    uint64_t printed_ms = 0;
    bool prints_progress = r->progress;
    int printed_rc = 0;
    if (w.wait_ms > 0 && w.wait_ms < order.deadline_ms)
        order.deadline_ms = w.wait_ms;
    if (w.busy_wait_ms > 0)
        order.busy_wait = (struct walk_busy_wait){on_busy, &w};

    for (;;) {
        e->was_server_busy = false;
        int rc = open_unseal(e, &order, err);
        uint64_t spent_ms = loop_now_ms(e->loop) - w.began_ms;
        uint64_t pause_ms = retry_pause_ms(spent_ms, named_pause_ms(r, rc), now_ms());
        uint64_t wait_ms = max_u64(w.wait_ms, open_was_busy(e, rc) ? w.busy_wait_ms : 0);
        order.deadline_ms = retry_try_ms(spent_ms + pause_ms, wait_ms, given->deadline_ms);
        if (!retry_is_transient(rc) || order.deadline_ms == 0) {
            if (rc != 0)
                walk_report_give_up(r);
            return rc;
        }

        if (prints_progress && (rc != printed_rc || spent_ms - printed_ms >= REMINDER_MS)) {
            fprintf(stderr, "enfilade: waiting (%s): %s\n", err_name(rc), err->text);
            printed_rc = rc;
            printed_ms = spent_ms;
        }

        walk_report_again(r);
        loop_pause(e->loop, (unsigned)pause_ms);
    }
}

/* Returns rc, or the error of writing a required report. */
static int write_reports(const struct walk_call *c, const struct walk_report *r, const char *name, int rc,
                         struct err *err)
{
    struct err why = {0};
    if (!c->json && r->explanation.len > 0)
        (void)fwrite(r->explanation.p, 1, r->explanation.len, stderr);
    if (c->table)
        walk_report_table(r);

    if (c->report == NULL || walk_report_write(r, r->e, name, err, c->report, &why) == 0)
        return rc;

    if (!c->needs_report)
        fprintf(stderr, "enfilade: %s\n", why.text);
    else if (rc == 0)
        *err = why;
    return c->needs_report ? err->code : rc;
}

/* The value of such a secret is only the public key, in DER. */
static void explain_token_key(const struct walk_call *c, const struct enf *e)
{
    const enum key_use use = e->envelope != NULL ? e->envelope->envelope.key.use : KEY_USE_NONE;
    if (use == KEY_USE_NONE || c->key_operation.use != KEY_USE_NONE || c->json)
        return;
    fprintf(stderr, "enfilade: note: this key stays in an HSM, and that was its public key in DER. Use `enfilade %s`\n",
            use == KEY_USE_SIGN ? "sign" : "decrypt");
}

int walk_call_run(struct walk_call *c, const char *name, open_begin begin, open_sink sink, void *arg)
{
    static struct walk_report report; /* large */
    struct err err = {0};
    struct enf *e = NULL;
    uint64_t wait_ms = 0;
    struct open_order order;
    if (walk_call_check(c, &order, &wait_ms, &err) != 0) /* before any file is read */
        return cli_usage("%s", err.text);

    if (c->allows_swap)
        secret_allow_swap();
    signal(SIGPIPE, SIG_IGN); /* a node may close a connection at any time */
    bool quiet = getenv("TSS2_LOG") == NULL && setenv("TSS2_LOG", "all+NONE", 0) == 0; /* our errors include its text */

    report.progress = !c->json;
    buf_init(&report.explanation, EXPLANATION_MAX);
    int rc = walk_call_check_workload(c, &err);
    if (rc == 0)
        rc = open_new(cli_workload_config(c->config), &e, &err);
    if (rc == 0) {
        walk_report_watch(&report, e);
        rc = open_order_init(e, name, &order, &err);

        order.explanation = c->explain ? &report.explanation : NULL;
        order.progress = c->json ? transfer_progress_ignore : transfer_progress_print;
        order.begin = begin;
        order.sink = sink;
        order.arg = arg;

        const struct waiting waiting = {e, loop_now_ms(e->loop), wait_ms, walk_call_busy_wait_ms(c, e, wait_ms)};
        if (rc == 0)
            rc = set_options(c, &order, &err);
        if (rc == 0)
            rc = unseal(waiting, &order, &report, &err);

        if (c->refused.code != 0)
            err = c->refused;
        const char *operation = e->envelope != NULL ? e->envelope->envelope.operation : order.wanted.name;
        rc = write_reports(c, &report, operation[0] != '\0' ? operation : name, rc, &err);
    }

    int exit_code = rc != 0 ? walk_report_fail(&report, &err, c->json) : EXIT_DONE;
    if (rc == 0) {
        explain_token_key(c, e);
        walk_report_pass(&report, c->json);
    }

    open_free(e);
    buf_done(&report.explanation);
    if (quiet)
        (void)unsetenv("TSS2_LOG"); /* `run` must not pass it on to its command */
    return exit_code;
}
