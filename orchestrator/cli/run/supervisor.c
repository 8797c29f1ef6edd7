/* supervisor: one poll loop over the job and the requests for the secrets. */
#include "orchestrator/cli/run/supervisor.h"
#include "orchestrator/cli/run/memory_directory.h"
#include "orchestrator/cli/run/program.h"
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define CHECK_MS 60000
#define TICK_MS 1000 /* while a request cannot be started */

struct supervisor {
    const struct supervisor_options *options;
    bool json, restarts;
    int change_signal; /* 0 without --on-change */
    struct run_user user, owner;
    struct sources sources;
    struct bindings bindings;
    struct memory_directory directory;
    struct program program;
    struct job job;
    bool has_values; /* all secrets have been delivered once */
};

/* ---- options */

static int read_on_change(struct supervisor *s, const char *text, struct err *err)
{
    const char *name = strncasecmp(text, "SIG", 3) == 0 ? text + 3 : text;
    s->restarts = str_equal(text, "restart");
    s->change_signal = s->restarts ? SIGTERM : job_signal_number(name);
    if (s->change_signal == 0)
        return err_set(err, ERR_USAGE, "--on-change: give restart, or one of HUP, INT, QUIT, TERM, USR1, USR2, WINCH");

    bool ends_command = s->change_signal == SIGTERM || s->change_signal == SIGINT;
    if (bindings_count_files(&s->bindings) < s->bindings.count && !ends_command)
        return err_set(err, ERR_USAGE,
                       "--on-change %s: a running command cannot get a new value in --env: use --file, or "
                       "--on-change restart",
                       text);
    return 0;
}

static bool is_watched(const struct supervisor_options *o)
{
    return o->on_change != NULL || o->follows;
}

static int check_combination(const struct supervisor_options *o, const struct bindings *bindings, struct err *err)
{
    size_t files = bindings_count_files(bindings);
    if (o->write_to != NULL && files < bindings->count)
        return err_set(err, ERR_USAGE, "--write-to writes only files: use --file, --template or --env-file");
    if (o->write_to != NULL && (o->exec || o->on_change != NULL || o->user != NULL || o->directory != NULL))
        return err_set(err, ERR_USAGE, "--write-to runs no command: omit --exec, --on-change, --user and --dir");
    if (o->exec && (files > 0 || o->on_change != NULL))
        return err_set(err, ERR_USAGE, "--exec works only with --env: files and --on-change need a process that stays");
    if (files == 0 && (o->directory != NULL || o->file_owner != NULL))
        return err_set(err, ERR_USAGE, "--dir and --file-owner need --file or --template");
    if (o->is_group_readable && o->file_owner != NULL)
        return err_set(err, ERR_USAGE, "give either --group-readable or --file-owner");
    if (o->check_every != NULL && !is_watched(o))
        return err_set(err, ERR_USAGE, "--check-every needs --on-change or --follow");
    return 0;
}

static int find_user(const char *text, const char *option, struct run_user *ret, struct err *err)
{
    TRY(run_user_find(text, option, ret, err));
    if (geteuid() != 0 && ret->uid != geteuid())
        return err_set(err, ERR_USAGE, "%s: only root can name another user", option);
    return 0;
}

static int read_options(struct supervisor *s, uint64_t *ret_check_ms, struct err *err)
{
    const struct supervisor_options *o = s->options;
    TRY(binding_options_read(&o->bindings, o->write_to != NULL, &s->bindings, &s->sources, err));
    TRY(check_combination(o, &s->bindings, err));

    if (o->user != NULL)
        TRY(find_user(o->user, "--user", &s->user, err));
    if (o->file_owner != NULL)
        TRY(find_user(o->file_owner, "--file-owner", &s->owner, err));

    if (o->on_change != NULL)
        TRY(read_on_change(s, o->on_change, err));
    *ret_check_ms = is_watched(o) ? CHECK_MS : 0;
    return o->check_every != NULL ? cli_span(o->check_every, "check-every", ret_check_ms, err) : 0;
}

/* ---- delivering values */

static void warn(const struct supervisor *s, struct err *err)
{
    if (s->job.state == JOB_ENDED) /* that has interrupted the computation */
        return;

    (void)err_wrap(err, err->code, "warning: the %s keeps the values that it has",
                   s->options->follows ? "directory" : "command");
    (void)cli_fail(err, s->json);
}

static int deliver_computed(struct supervisor *s, bool *ret_is_changed, struct err *err)
{
    if (s->directory.is_open)
        TRY(memory_directory_update(&s->directory, err));

    *ret_is_changed = false;
    for (size_t i = 0; i < s->bindings.count; i++) {
        struct binding *b = &s->bindings.at[i];
        *ret_is_changed = *ret_is_changed || bindings_is_changed(b);
        memcpy(b->delivered_hash, b->hash, HASH_LEN);
    }
    return 0;
}

static int deliver(struct supervisor *s, bool *ret_is_changed, struct err *err)
{
    TRY(bindings_compute(&s->bindings, &s->sources, &s->job, err));
    return deliver_computed(s, ret_is_changed, err);
}

/* Unless new versions are expected, this process keeps no secret and no connection. */
static int start_command(struct supervisor *s, struct err *err)
{
    bool is_changed;
    TRY(deliver(s, &is_changed, err));
    s->has_values = true;

    if (s->change_signal == 0)
        sources_close(&s->sources);
    TRY(program_start(&s->program, &s->bindings, s->directory.path, &s->job, err));
    bindings_wipe(&s->bindings);
    return 0;
}

/* A sidecar that exits takes its pod out of service. So once the files exist, a failure is only a warning. */
static int fail_unless_delivered(const struct supervisor *s, struct err *why, struct err *err)
{
    if (!s->has_values && !s->directory.was_ready)
        return err_set(err, why->code, "%s", why->text);
    warn(s, why);
    return 0;
}

static int write_first_files(struct supervisor *s, struct err *err)
{
    bool is_changed;
    int rc = deliver(s, &is_changed, err);
    s->has_values = rc == 0;
    bindings_wipe(&s->bindings);
    return rc;
}

/* An earlier run has left all files. A secret that cannot be used now must not keep the other files at their values. */
static void replace_earlier_files(struct supervisor *s)
{
    struct err why = {0};
    bool is_changed;
    const bool is_usable = bindings_compute_each_file(&s->bindings, &s->sources, &s->job, &why) == 0;
    if (!is_usable)
        warn(s, &why);

    if (deliver_computed(s, &is_changed, &why) != 0)
        warn(s, &why);
    else
        s->has_values = is_usable && sources_are_open(&s->sources);
    bindings_wipe(&s->bindings);
}

/* ---- new versions */

struct changes {
    bool has_new_value;
    size_t count; /* of the secrets that have a new version */
    const struct source *last;
};

static void report_changes(const struct supervisor *s, const struct changes *c, const char *action)
{
    if (!s->json && c->count == 1)
        fprintf(stderr, "enfilade: secret '%s' has changed (version %llu): %s\n", c->last->name,
                (unsigned long long)enf_secret_generation(c->last->secret), action);
    else if (!s->json)
        fprintf(stderr, "enfilade: %zu secrets have changed: %s\n", c->count, action);
}

static void notify_command(struct supervisor *s, const struct changes *c)
{
    if (!job_takes_changes(&s->job, s->restarts))
        return;

    report_changes(s, c, s->restarts ? "restarting the command" : "signalling the command");
    if (s->restarts)
        job_restart(&s->job);
    else
        job_notify(&s->job, s->change_signal);
}

/* Returns how many of the sources have a fresh version. */
static size_t swap_versions(struct source *first, size_t count)
{
    size_t swapped = 0;
    for (struct source *source = first; source < first + count; source++) {
        struct enf_secret *fresh = source->fresh;
        if (fresh == NULL)
            continue;
        source->fresh = source->secret;
        source->secret = fresh;
        swapped++;
    }
    return swapped;
}

static void drop_fresh(struct source *source)
{
    enf_secret_free(source->fresh);
    source->fresh = NULL;
}

/* Delivers the fresh versions of these sources in one step. After an error, they are still fresh. */
static int take_versions(struct supervisor *s, struct source *first, size_t count, struct changes *c, struct err *err)
{
    bool is_changed = false;
    if (swap_versions(first, count) == 0)
        return 0;

    int rc = deliver(s, &is_changed, err);
    bindings_wipe(&s->bindings);
    if (rc != 0) {
        (void)swap_versions(first, count);
        return rc;
    }

    c->has_new_value = c->has_new_value || is_changed;
    for (struct source *source = first; source < first + count; source++) {
        if (source->fresh == NULL)
            continue;
        drop_fresh(source);
        c->count++;
        c->last = source;
    }
    return 0;
}

/* A version that cannot be used is dropped, so that it does not hold back other secrets. */
static void take_changes(struct supervisor *s)
{
    struct sources *all = &s->sources;
    struct changes c = {.count = 0};
    const bool has_taken_all = take_versions(s, all->at, all->count, &c, &(struct err){0}) == 0;

    if (!has_taken_all) {
        for (size_t i = 0; i < all->count; i++) {
            struct err why = {0};
            if (take_versions(s, &all->at[i], 1, &c, &why) != 0)
                warn(s, &why);
            drop_fresh(&all->at[i]);
        }
    }

    if (c.has_new_value && s->options->follows)
        report_changes(s, &c, "the files were replaced");
    else if (c.has_new_value)
        notify_command(s, &c);
}

static int step_sources(struct supervisor *s, struct err *err)
{
    struct err why = {0};
    if (sources_step(&s->sources, &why) != 0)
        TRY(fail_unless_delivered(s, &why, err));
    if (s->has_values) {
        take_changes(s);
        return 0;
    }

    const bool has_news = swap_versions(s->sources.at, s->sources.count) > 0;
    for (size_t i = 0; i < s->sources.count; i++)
        drop_fresh(&s->sources.at[i]);
    if (has_news && s->directory.was_ready)
        replace_earlier_files(s);
    else if (has_news && s->options->write_to != NULL && sources_are_open(&s->sources))
        return write_first_files(s, err);
    return 0;
}

/* ---- the loop */

static int run_round(struct supervisor *s, struct err *err)
{
    struct pollfd fds[JOB_FDS + SOURCES_FDS];
    struct err why = {0};
    int timeout_ms = job_prepare(&s->job, fds);
    if (sources_prepare(&s->sources, fds + JOB_FDS, &timeout_ms, &why) != 0) {
        if (!s->has_values)
            return err_set(err, why.code, "%s", why.text);
        if (timeout_ms < 0 || timeout_ms > TICK_MS)
            timeout_ms = TICK_MS; /* out of memory or descriptors, which must not end the command */
    }

    (void)poll(fds, JOB_FDS + SOURCES_FDS, timeout_ms);
    job_step(&s->job);
    if (s->job.state != JOB_ENDED)
        TRY(step_sources(s, err));

    if (s->options->write_to == NULL && s->job.state == JOB_WAITING && sources_are_open(&s->sources))
        return start_command(s, err);
    return 0;
}

static int supervise(struct supervisor *s, const struct walk_call *call, char **command, struct err *err)
{
    const struct supervisor_options *o = s->options;
    const struct run_user *user = o->user != NULL ? &s->user : NULL;
    bool only_writes = o->write_to != NULL;
    uint64_t check_ms = 0;

    program_init(&s->program, command, user, o->exec);
    TRY(read_options(s, &check_ms, err));

    s->job = (struct job){.stop_ms = o->stop_ms, .is_watched = check_ms > 0, .is_quiet = s->json};
    TRY(job_open(&s->job, err));

    s->directory = (struct memory_directory){.bindings = &s->bindings,
                                             .owner = o->file_owner != NULL ? &s->owner : user,
                                             .stays = only_writes,
                                             .is_group_readable = o->is_group_readable,
                                             .marks_ready = o->follows};
    if (bindings_count_files(&s->bindings) > 0)
        TRY(memory_directory_open(&s->directory, only_writes ? o->write_to : o->directory, err));
    s->sources.are_independent = s->directory.was_ready;
    TRY(sources_open(&s->sources, call, check_ms, err));

    const bool writes_once = only_writes && !o->follows;
    while (s->job.state != JOB_ENDED && !(writes_once && s->has_values)) {
        const int rc = run_round(s, err);
        if (rc != 0 && s->job.state != JOB_ENDED)
            return rc;
    }

    /* SIGTERM is the regular end of a sidecar. */
    const bool has_files = s->has_values || s->directory.was_ready;
    if (o->follows && has_files && s->job.exit_code == EXIT_SIGNAL + SIGTERM)
        s->job.exit_code = EXIT_DONE;
    return 0;
}

int supervisor_run(const struct supervisor_options *o, const struct walk_call *call, char **command)
{
    static struct supervisor s; /* large */
    struct err err = {0};
    s.options = o;
    s.json = call->json;
    int rc = supervise(&s, call, command, &err);

    memory_directory_close(&s.directory);
    sources_close(&s.sources);
    bindings_done(&s.bindings);
    job_close(&s.job);

    int exit_code = s.job.exit_code;
    if (rc != 0 && s.sources.missing_text != NULL)
        exit_code = cli_fail_with(rc, s.sources.missing_text, call->json);
    else if (rc != 0)
        exit_code = cli_fail(&err, call->json);
    free(s.sources.missing_text);
    return exit_code;
}
