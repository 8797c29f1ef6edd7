/* survey_command: opens the connections, takes a survey once or repeatedly, and writes it. */
#include "orchestrator/admin/commands/status/survey_command.h"
#include "common/base/file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/commands/status/survey_json.h"
#include "orchestrator/admin/commands/status/survey_page.h"
#include "orchestrator/admin/commands/status/survey_take.h"
#include "orchestrator/admin/commands/status/survey_text.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/admin/remote/remote_config.h"
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define OUTPUT_MAX ((size_t)64 * 1024 * 1024)
#define WATCH_PAUSE_S 2
#define WATCH_SECRETS 10u
#define CLEAR_SCREEN "\033[H\033[J"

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
    struct loader l;
    struct buf yaml;
    const struct path path = path_in(directory, "client.yaml");
    TRY(loader_open(&(struct loader_source){.mode = LOADER_WITH_EXPIRED, .config = o->config}, &l, err));
    buf_init(&yaml, CONFIG_FILE_MAX);
    link_sockets(l.config, directory, &yaml);
    int rc = 0;
    if (yaml.len == 0 && o->key == NULL)
        rc = err_set(err, ERR_UNAVAILABLE,
                     "%s is not connected, and none of its nodes runs on this host; run `enfilade connect`, or give "
                     "--key",
                     o->config);
    else
        rc = remote_config_write(&(struct remote_config){.path = path.text, .shelf = l.shelf, .extra = buf_cstr(&yaml)},
                                 err);
    buf_done(&yaml);
    loader_close(&l);
    return rc;
}

static int make_temporary(const struct survey_options *o, struct path *ret_directory, struct err *err)
{
    const char *parent = getenv("TMPDIR");
    struct path directory = path_in(parent != NULL && parent[0] != '\0' ? parent : "/tmp", "enfilade-XXXXXX");
    if (mkdtemp(directory.text) == NULL)
        return file_fault(directory.text, errno, "made", err);
    *ret_directory = directory;
    return write_temporary(o, directory.text, err);
}

/* ---- output */

static int write_page(const struct survey *s, const char *path, struct err *err)
{
    struct buf page;
    buf_init(&page, OUTPUT_MAX);
    survey_page_write(s, &page);
    int rc = buf_ok(&page) ? file_write(path, buf_view(&page), 0600, err) /* it names secrets and people */
                           : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&page);
    return rc;
}

static int print_secrets(const struct survey *s, bool json)
{
    struct buf out;
    if (s->secrets_error.code != 0 && s->secret_count == 0)
        return cli_fail(&s->secrets_error, json);
    buf_init(&out, OUTPUT_MAX);
    (json ? survey_json_write_secrets : survey_text_write_secrets)(s, &out);
    int exit_code = cli_print(&out);
    if (s->secrets_error.code != 0)
        (void)fprintf(stderr, "enfilade: the list may be incomplete: %s\n", s->secrets_error.text);
    if (s->secret_total > s->secret_count)
        (void)fprintf(stderr, "enfilade: these are the %zu worst of %zu secrets\n", s->secret_count, s->secret_total);
    bool is_failure = s->secrets_error.code != 0 || (s->secret_count > 0 && s->secrets[0].bears < 0);
    return exit_code == EXIT_DONE && is_failure ? EXIT_UNAVAILABLE : exit_code;
}

static int print_report(const struct survey *s, const struct survey_options *o)
{
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    buf_str(&out, o->watch && isatty(STDOUT_FILENO) ? CLEAR_SCREEN : "");
    if (o->json)
        survey_json_write(s, &out);
    else
        survey_text_write(s, o->watch ? WATCH_SECRETS : SIZE_MAX, &out);
    buf_str(&out, o->watch ? "\n" : "");
    int exit_code = cli_print(&out);
    return exit_code == EXIT_DONE && s->state >= SURVEY_DEGRADED ? EXIT_UNAVAILABLE : exit_code;
}

static int report(struct remote *r, const struct survey_options *o)
{
    struct survey s;
    struct err err = {0};
    int rc = survey_take(r, &o->without, &s, &err);
    if (rc == 0 && o->html != NULL)
        rc = write_page(&s, o->html, &err);
    int exit_code = EXIT_DONE;
    if (rc != 0)
        exit_code = cli_fail(&err, o->json);
    else
        exit_code = o->envelopes ? print_secrets(&s, o->json) : print_report(&s, o);
    survey_take_done(&s);
    return exit_code;
}

int survey_command_run(const struct client_config *c, const struct survey_options *o)
{
    struct path temporary = {""};
    struct remote *r = NULL;
    struct err err = {0};
    int rc = secret_setup(&err);
    if (rc == 0 && !c->is_connected)
        rc = make_temporary(o, &temporary, &err);
    const struct path other = path_in(temporary.text, "client.yaml");
    const struct remote_source source = {c->is_connected ? o->config : other.text, .key = o->key, .is_quiet = true};
    if (rc == 0)
        rc = remote_open(&source, &r, &err);
    int exit_code = rc == 0 ? report(r, o) : cli_fail(&err, o->json);
    while (rc == 0 && o->watch && (exit_code == EXIT_DONE || exit_code == EXIT_UNAVAILABLE) && fflush(stdout) == 0) {
        (void)sleep(WATCH_PAUSE_S);
        exit_code = report(r, o);
    }
    remote_close(r);
    if (temporary.text[0] != '\0')
        cli_remove_folder(temporary.text);
    return exit_code;
}
