/* survey_command: opens the connections, takes a survey once or repeatedly, and writes it. */
#include "orchestrator/admin/commands/status/survey_command.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/status/network_watch.h"
#include "orchestrator/admin/commands/status/survey_json.h"
#include "orchestrator/admin/commands/status/survey_page.h"
#include "orchestrator/admin/commands/status/survey_signer.h"
#include "orchestrator/admin/commands/status/survey_take.h"
#include "orchestrator/admin/commands/status/survey_text.h"
#include "orchestrator/admin/key/hardware_key.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/survey/survey_secrets.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_config.h"
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define OUTPUT_MAX ((size_t)1 << 30) /* the JSON has about 500 bytes for each secret */
#define WATCH_SECRETS 10u

/* ---- a configuration that is not connected */

/* The temporary configuration reaches each control socket through a link, so no path has to be quoted in YAML. */
static void link_sockets(const struct client_config *c, const char *directory, struct buf *ret_yaml)
{
    for (size_t i = 0; i < c->node_count; i++) {
        char real[PATH_MAX], name[32];
        (void)snprintf(name, sizeof(name), "control-%zu", i);
        if (c->nodes[i].control == NULL || realpath(c->nodes[i].control, real) == NULL ||
            symlink(real, path_in(directory, name).text) != 0)
            continue;
        buf_printf(ret_yaml, "%s  - {node: \"%s\", control: %s}\n", ret_yaml->len == 0 ? "nodes:\n" : "",
                   c->nodes[i].node, name);
    }
}

/* The user's own documents directory must not become a cache, so the remote gets a temporary one. */
static int write_temporary(const struct survey_options *o, const char *directory, struct err *err)
{
    CLEANUP(loader_close) struct loader l = {0};
    TRY(loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .config = o->config}, &l, err));

    CLEANUP(buf_done) struct buf yaml = {.max = CONFIG_FILE_MAX};
    link_sockets(l.config, directory, &yaml);

    const struct path path = path_in(directory, "client.yaml");
    if (yaml.len == 0 && o->key == NULL)
        return err_set(err, ERR_UNAVAILABLE,
                       "%s is not connected, and none of its nodes runs on this host; run `enfilade connect`, or give "
                       "--key",
                       o->config);
    return remote_config_write(&(struct remote_config){.path = path.text, .shelf = l.shelf, .extra = buf_cstr(&yaml)},
                               err);
}

static int make_temporary(const struct survey_options *o, struct path *ret_directory, struct err *err)
{
    const char *parent = getenv("TMPDIR");
    struct path directory = path_in(parent != NULL && parent[0] != '\0' ? parent : "/tmp", "enfilade-XXXXXX");
    if (mkdtemp(directory.text) == NULL)
        return file_fault(directory.text, errno, "made", err);
    alloc_remove_on_exit(directory.text);

    *ret_directory = directory;
    return write_temporary(o, directory.text, err);
}

/* ---- output */

static int write_page(const struct survey *s, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf page = {.max = OUTPUT_MAX};
    survey_page_write(s, &page);
    if (!buf_ok(&page))
        return err_nomem(err);
    return file_write(path, buf_view(&page), 0600, err); /* it names secrets and people */
}

static int print_secrets(const struct survey *s, bool json, struct err *err)
{
    if (s->secrets_error.code != 0 && s->secret_count == 0)
        return err_set(err, s->secrets_error.code, "%s", s->secrets_error.text);

    struct buf out = {.max = OUTPUT_MAX};
    if (json)
        survey_json_write_secrets(s, &out);
    else
        survey_text_write_secrets(s, &out);
    int exit_code = cli_print(&out);

    if (s->secrets_error.code != 0)
        (void)fprintf(stderr, "enfilade: the list may be incomplete: %s\n", s->secrets_error.text);
    if (s->withdrawn_count > 0)
        (void)fprintf(stderr, "enfilade: this list leaves out %zu secret%s that a status has withdrawn\n",
                      s->withdrawn_count, description_plural(s->withdrawn_count));

    char loss[SURVEY_TEXT_MAX];
    if (survey_signer_describe_loss(s, loss))
        (void)fprintf(stderr, "enfilade: warning: %s\n", loss);

    bool is_failure = s->secrets_error.code != 0 || (s->secret_count > 0 && survey_secrets_is_closed(&s->secrets[0]));
    return exit_code == EXIT_DONE && is_failure ? EXIT_UNAVAILABLE : exit_code;
}

static int print_report(const struct survey *s, const struct survey_options *o)
{
    struct buf out = {.max = OUTPUT_MAX};
    buf_str(&out, o->watch && isatty(STDOUT_FILENO) ? CLEAR_SCREEN : "");
    if (o->json)
        survey_json_write(s, &out);
    else
        survey_text_write(s, o->full, o->watch ? WATCH_SECRETS : SIZE_MAX, &out);
    buf_str(&out, o->watch ? "\n" : "");

    int exit_code = cli_print(&out);
    return exit_code == EXIT_DONE && s->state >= SURVEY_DEGRADED ? EXIT_UNAVAILABLE : exit_code;
}

static int report(struct remote *r, const struct survey_options *o, struct err *err)
{
    CLEANUP(survey_take_done) struct survey s = {.remote = r};
    TRY(survey_take(r, &o->without, &s, err));
    if (o->html != NULL)
        TRY(write_page(&s, o->html, err));

    if (o->envelopes)
        return print_secrets(&s, o->json, err);
    return print_report(&s, o);
}

/* A watch outlasts an unavailable network, so it prints that error itself. */
static int watch(struct remote *r, const struct survey_options *o)
{
    if (r->key != NULL)
        hardware_key_warn_unattended(&r->key->signer, "twice every hour");

    for (;; (void)sleep(WATCH_PAUSE_S)) {
        struct err err = {0};
        int result = report(r, o, &err);
        if (result < 0)
            result = cli_fail(&err, false);
        if (result != EXIT_DONE && result != EXIT_UNAVAILABLE)
            return result;
    }
}

static int survey(const char *config, const struct survey_options *o, struct err *err)
{
    CLEANUP_POINTER(remote_close) struct remote *r = NULL;
    TRY(remote_login_open(&(struct remote_source){.config = config, .key = o->key, .is_quiet = true}, &r, err));
    if (o->watch)
        return watch(r, o);
    return report(r, o, err);
}

int survey_command_run(const struct client_config *c, const struct survey_options *o, struct err *err)
{
    TRY(secret_setup(err));
    if (c->is_connected)
        return survey(o->config, o, err);

    struct path temporary = {""};
    int result = make_temporary(o, &temporary, err);
    if (result == 0)
        result = survey(path_in(temporary.text, "client.yaml").text, o, err);
    if (temporary.text[0] != '\0')
        file_remove_tree(temporary.text);
    return result;
}
