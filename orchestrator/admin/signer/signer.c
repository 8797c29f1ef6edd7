/* signer: `enfilade signer` is the service that signs the status of a connected network. */
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/minmax.h"
#include "common/base/notify.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/admin/publish/status_publish.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/signer/signer_changes.h"
#include "orchestrator/admin/signer/signer_lease.h"
#include "orchestrator/cli/warnings.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <inttypes.h>
#include <signal.h>
#include <time.h>

#define POLL_MS 1000u
#define IDLE_MS 60000u      /* pending items are read at least this often */
#define RESEND_MS 5000u     /* while the nodes have different items */
#define MERGE_MS 5000u      /* between two merges, because a node may go on reporting a status that cannot be merged */
#define RETRY_MS_MAX 30000u /* after a lasting failure */
#define REPEAT_LOG_MS 600000u  /* a failure is logged again after this time */
#define REWORDED_LOG_MS 60000u /* or after this, if its text has changed */
#define WAITING_LOG_MS 5000u   /* or after this, if a task now waits for something else */
#define STATUS_SPAN_MS_MIN 6000u
#define RENEWALS_PER_SPAN 6u
#define FEW_DOCUMENTS 11u /* in the status; loading them all costs less than selecting */
#define FAILURES_BEFORE_RELEASE 3u

enum task { TASK_RENEWAL, TASK_CHANGES, TASK_RESEND, TASK_CACHE, TASK_COUNT };

struct logged { /* the last message about one subject */
    char text[ERR_TEXT_MAX];
    int code;
    uint64_t at_ms; /* monotonic, like all times here */
};

struct task_state {
    uint64_t not_before_ms, due_ms;
    unsigned failure_count;
    struct logged failure;
};

struct signer {
    struct remote *remote;
    struct path key_file; /* "" if the key is not in a file */
    uint64_t status_span_ms;
    struct signer_lease lease;
    struct signer_changes changes;
    size_t resend_position;
    struct task_state tasks[TASK_COUNT];
    uint8_t seen[HASH_LEN];     /* a digest of the documents and items at the last poll */
    bool had_lease;             /* at the last poll */
    bool has_nothing_to_resend; /* until one of those changes */
    struct logged state;
};

/* ---- tasks. Each sets *ret_has_more if it must run again at the next poll. */

static bool is_status_due(const struct signer *s, const struct document *status)
{
    if (status == NULL || renew_is_behind(s->remote->shelf, status))
        return true;
    uint64_t lifetime_ms = status->expires_ms - status->issued_ms;
    uint64_t span_ms = min_u64(lifetime_ms, s->status_span_ms);
    return clock_system_now_ms() >= status->issued_ms + span_ms / RENEWALS_PER_SPAN;
}

static int renew(struct signer *s, bool *ret_has_more, struct err *err)
{
    static const struct renew_changes renewal = {.is_renewal = true};
    struct remote *r = s->remote;
    struct status_result result = {.status = NULL};
    bool merges = r->status_count > 1 || r->is_ahead;
    *ret_has_more = true;
    if (!merges && !is_status_due(s, shelf_status(r->shelf)))
        return 0;

    remote_policies_select_all(r); /* to notice those that expire, or that the nodes have lost */
    int rc =
        status_publish(r, &(struct status_request){.changes = &renewal, .span_ms = s->status_span_ms}, &result, err);
    if (rc == 0) {
        log_info("%s: version %" PRIu64 " is valid until %s",
                 merges ? "merged statuses that had diverged" : "renewed the status", result.status->version,
                 time_text(result.status->expires_ms).text);
    }
    document_unref(result.status);

    if (merges)
        s->tasks[TASK_RENEWAL].not_before_ms = clock_system_monotonic_ms() + MERGE_MS;
    if (rc != 0)
        return err_wrap(err, rc, "cannot renew the status");
    return 0;
}

static int apply(struct signer *s, bool *ret_has_more, struct err *err)
{
    return signer_changes_poll(&s->changes, s->remote, s->lease.is_held, ret_has_more, err);
}

/* The nodes may differ for weeks in items that are never copied, such as the first change, which only one node has. */
static int resend(struct signer *s, bool *ret_has_more, struct err *err)
{
    *ret_has_more = !s->has_nothing_to_resend && signer_items_differ(s->remote);
    if (!*ret_has_more)
        return 0;

    s->tasks[TASK_RESEND].not_before_ms = clock_system_monotonic_ms() + RESEND_MS;
    TRY(signer_items_resend(s->remote, &s->resend_position, ret_has_more, err));
    s->has_nothing_to_resend = !*ret_has_more;
    return 0;
}

static int write_cache(struct signer *s, bool *ret_has_more, struct err *err)
{
    *ret_has_more = false;
    return remote_cache_retry(s->remote, err);
}

static const struct {
    int (*run)(struct signer *s, bool *ret_has_more, struct err *err);
    bool needs_lease;
} tasks[TASK_COUNT] = {
    [TASK_RENEWAL] = {renew, true},
    [TASK_CHANGES] = {apply, false},
    [TASK_RESEND] = {resend, true},
    [TASK_CACHE] = {write_cache, false},
};

/* ---- one poll */

/* The text of a lasting error may change at each poll, for example if it has the time in it. */
static void log_news(struct logged *last, enum log_level level, int code, const char *text)
{
    uint64_t now_ms = clock_system_monotonic_ms();
    bool is_same = str_equal(last->text, text);
    uint64_t changed_ms = code == ERR_BUSY ? WAITING_LOG_MS : REWORDED_LOG_MS;
    bool is_early = now_ms < last->at_ms + (is_same ? REPEAT_LOG_MS : changed_ms);
    if (code == last->code && (code == 0 ? is_same : is_early))
        return;

    *last = (struct logged){.code = code, .at_ms = now_ms};
    words_copy(last->text, sizeof(last->text), text);
    log_line(level, "%s", text);
}

static void note_failure(struct task_state *t, const struct err *err, int rc)
{
    uint64_t now_ms = clock_system_monotonic_ms();
    bool is_waiting = rc == ERR_BUSY || rc == ERR_STALE;
    log_news(&t->failure, is_waiting ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, rc, err->text);
    if (is_waiting)
        return;

    t->due_ms = now_ms + min_u64((uint64_t)t->failure_count * POLL_MS, RETRY_MS_MAX);
    t->failure_count++;
}

static void run_task(struct signer *s, enum task task)
{
    struct task_state *t = &s->tasks[task];
    uint64_t now_ms = clock_system_monotonic_ms();
    struct err err = {.code = 0};
    bool has_more = false;
    if ((tasks[task].needs_lease && !s->lease.is_held) || now_ms < t->due_ms || now_ms < t->not_before_ms)
        return;

    int rc = tasks[task].run(s, &has_more, &err);
    if (rc != 0) {
        note_failure(t, &err, rc);
        return;
    }

    t->failure_count = 0;
    t->failure.code = 0;
    t->due_ms = has_more ? 0 : now_ms + IDLE_MS;
}

/* Makes all tasks due if the documents, the items or the lease have changed. */
static void notice_news(struct signer *s)
{
    uint8_t digest[HASH_LEN];
    remote_digest(s->remote, digest);
    if (hash_equal(digest, s->seen) && s->had_lease == s->lease.is_held)
        return;

    for (size_t i = 0; i < TASK_COUNT; i++)
        s->tasks[i].due_ms = 0;
    s->has_nothing_to_resend = false;
    s->had_lease = s->lease.is_held;
    memcpy(s->seen, digest, HASH_LEN);
}

static void set_state(struct signer *s, int code, const char *prefix, const char *text)
{
    char state[ERR_TEXT_MAX];
    (void)snprintf(state, sizeof(state), "%.40s%.700s", prefix, text);
    if (!str_equal(state, s->state.text))
        notify_status(state);
    log_news(&s->state, code != 0 ? LOG_LEVEL_WARN : LOG_LEVEL_INFO, code, state);
}

/* A status with wrong dates would be refused, or would expire early. */
static int check_clock(const struct remote *r, struct err *err)
{
    uint64_t now_ms = clock_system_now_ms();
    size_t other_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        uint64_t theirs_ms = r->nodes[i]->view != NULL ? r->nodes[i]->view->view.time_ms : now_ms;
        other_count += (theirs_ms > now_ms ? theirs_ms - now_ms : now_ms - theirs_ms) > CLOCK_SKEW_MS;
    }

    if (other_count < r->majority)
        return 0;
    return err_set(err, ERR_CLOCK, "the clock of this host differs from that of most nodes; correct it");
}

static void watch_clock(struct remote *r)
{
    clock_watch_look(&r->watch, clock_system_now_ms(), clock_system_monotonic_ms());
}

/* The watch begins when the nodes first agree, so that a clock which is set right after a boot counts at once. */
static int sync_by_trusted_clock(struct remote *r, struct err *err)
{
    if (r->watch.has_seen)
        watch_clock(r);
    TRY(status_publish_check_jump(r, err));

    TRY(remote_sync(r, err));
    TRY(check_clock(r, err));
    watch_clock(r);
    return status_publish_check_jump(r, err);
}

/* An idle signer holds no policy. A change selects those that it needs, and keeps them while it is tried again. */
static void select_policies(struct signer *s)
{
    struct remote *r = s->remote;
    const struct document *status = shelf_status(r->shelf);
    const struct task_state *changes = &s->tasks[TASK_CHANGES];
    if (changes->due_ms != 0 && changes->failure_count == 0)
        remote_policies_select_none(r);

    const bool has_few = status == NULL || status->status.document_count <= FEW_DOCUMENTS;
    const bool is_renewing =
        s->tasks[TASK_RENEWAL].failure_count > 0 || change_draft_renewal_is_due(r->shelf, clock_system_now_ms());
    if (has_few || is_renewing)
        remote_policies_select_all(r);
}

/* A failed renewal stops counting when somebody else has renewed the status. */
static void update_report(struct signer *s)
{
    const struct logged *renewal = &s->tasks[TASK_RENEWAL].failure;
    const bool has_failed = renewal->code != 0 && renewal->code != ERR_BUSY && renewal->code != ERR_STALE;
    const char *text = "ok";
    if (s->state.code == ERR_CLOCK)
        text = s->state.text;
    else if (has_failed && is_status_due(s, shelf_status(s->remote->shelf)))
        text = renewal->text;
    else if (s->tasks[TASK_CACHE].failure.code != 0)
        text = s->tasks[TASK_CACHE].failure.text;
    else if (s->key_file.text[0] != '\0' && !path_is_file(s->key_file.text))
        text = "its key file is gone, so it cannot start again; see emergencies/deleted-key.md in the manual";
    (void)snprintf(s->remote->signer_state, sizeof(s->remote->signer_state), "%.255s", text);
}

static void poll_once(struct signer *s)
{
    struct err err = {.code = 0};
    update_report(s);
    if (sync_by_trusted_clock(s->remote, &err) != 0) {
        s->lease.next_request_ms = 0;
        set_state(s, err.code, "not signing: ", err.text);
        return;
    }

    if (signer_lease_poll(&s->lease, s->remote, &err) != 0)
        set_state(s, err.code, "not signing: ", err.text);
    else if (s->lease.is_held)
        set_state(s, 0, "active as ", s->lease.name);
    else
        set_state(s, 0, s->lease.other[0] != '\0' ? "standby: the lease is with " : "standby", s->lease.other);

    notice_news(s);
    for (enum task task = 0; task < TASK_COUNT; task++)
        run_task(s, task);
    select_policies(s);

    if (s->lease.is_held && s->tasks[TASK_RENEWAL].failure_count >= FAILURES_BEFORE_RELEASE) {
        log_warn("giving up the lease, so that another signer can renew the status");
        s->tasks[TASK_RENEWAL].failure_count = 0;
        signer_lease_release(&s->lease, s->remote, SIGNER_LEASE_MS);
    }
}

/* ---- the command */

/* Signals are blocked during a poll, so a phase that has begun is finished. */
static void serve(struct signer *s)
{
    sigset_t stop;
    (void)sigemptyset(&stop);
    (void)sigaddset(&stop, SIGTERM);
    (void)sigaddset(&stop, SIGINT);
    (void)sigprocmask(SIG_BLOCK, &stop, NULL);

    notify_ready("starting");
    for (uint64_t wait_ms = 0;;) {
        const struct timespec span = {.tv_sec = (time_t)(wait_ms / 1000), .tv_nsec = (long)(wait_ms % 1000) * 1000000};
        if (sigtimedwait(&stop, NULL, &span) > 0)
            break;

        uint64_t start_ms = clock_system_monotonic_ms();
        poll_once(s);
        notify_alive();
        uint64_t spent_ms = clock_system_monotonic_ms() - start_ms;
        wait_ms = spent_ms < POLL_MS ? POLL_MS - spent_ms : 0;
    }

    notify_stopping();
    if (s->lease.is_held)
        signer_lease_release(&s->lease, s->remote, 0);
    log_info("stopped");
}

static int start(struct signer *s, const struct remote_source *source, const char *span, struct err *err)
{
    s->status_span_ms = STATUS_SPAN_MS;
    if (span != NULL)
        TRY(cli_span(span, "status", &s->status_span_ms, err));
    if (s->status_span_ms < STATUS_SPAN_MS_MIN)
        return err_set(err, ERR_USAGE, "--status must be at least %us", STATUS_SPAN_MS_MIN / 1000);
    s->changes.status_span_ms = s->status_span_ms;

    TRY(signer_lease_init(&s->lease, err));
    TRY(remote_login_open(source, &s->remote, err));
    remote_voters_include_revoked(s->remote, true);
    if (s->remote->key == NULL)
        return err_set(err, ERR_USAGE, "the signer needs a status key: give --key, or set `key` in %s", source->config);
    TRY(status_publish_check_key(s->remote, s->remote->key, err));

    const char *key = source->key != NULL ? source->key : s->remote->config->key;
    if (path_is_file(key))
        s->key_file = path_in(".", key);

    serve(s);
    return 0;
}

struct arguments {
    struct remote_source source;
    const char *span;
    bool json;
    struct signer signer;
};

static int run(void *arguments, struct operands, struct err *err)
{
    struct arguments *a = arguments;
    a->source.config = cli_config(a->source.config);
    a->source.is_quiet = true;
    a->source.signs_status = true;

    warnings_flush();
    log_setup("enfilade-signer", a->json, LOG_LEVEL_INFO);
    int rc = start(&a->signer, &a->source, a->span, err);
    remote_close(a->signer.remote);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, span, "status", "SPAN",
                "The lifetime of a new status (default: 3d). It is renewed after a sixth of that."),
    OPTION_TEXT(struct arguments, source.key, "key", "KEY", "A status key (default: the key in client.yaml)."),
    OPTION_CONFIG(struct arguments, source.config),
    OPTION_JSON(struct arguments, json),
};

static const char description[] =
    "The service also merges statuses that have diverged, and proposes the "
    "renewal of the root, roster and inventory 60 days before they expire, or at once if an earlier release gave them "
    "a date by default. It needs a connected configuration, and "
    "runs until SIGTERM or SIGINT.\n"
    "\n"
    "Several hosts may run it, each with its own status key. One of them is active, and another takes over about ten "
    "seconds after that one is lost. With a key that the root does not have yet, it waits for the change that adds "
    "it.\n"
    "\n"
    "`systemctl status enfilade-signer` shows \"active\", \"standby\", or why the service does not sign: it reaches no "
    "majority of the nodes, the root lacks its key, or its clock has jumped or is more than two minutes off. It "
    "listens on no port, and its key must work without a person.";

const struct command command_signer = {
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .notes = "With --json, the log consists of JSON lines too.\n\n" USER_KEY_HELP,
    .example = "enfilade signer --config signer.yaml --key status.pem",
    .locks_memory = true,
    .run = run,
};
