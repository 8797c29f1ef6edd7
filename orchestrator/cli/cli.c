/* cli: the default configuration, errors and output for all commands. */
#include "orchestrator/cli/cli.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/cli/json.h"
#include "orchestrator/cli/warnings.h"
#include <limits.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define NODE_HOST_CONFIG "/etc/enfilade/operator.yaml"

const struct cli_keys cli_first_of_each_key = {.first_counts = true}, cli_last_of_each_key = {.first_counts = false};

int cli_usage(const char *format, ...)
{
    va_list args;
    va_start(args, format);
    fputs("enfilade: ", stderr);
    vfprintf(stderr, format, args);
    fputs(" (see --help)\n", stderr);
    va_end(args);
    return EXIT_USAGE;
}

int cli_fail(const struct err *err, bool json)
{
    static const struct err unexplained = {.code = ERR_INTERNAL, .text = "the command failed without saying why"};
    if (err->code == 0) /* a failure never exits with 0 */
        err = &unexplained;
    return cli_fail_with(err->code, err->text, json);
}

int cli_fail_with(int code, const char *message, bool json)
{
    if (!json) {
        fprintf(stderr, "enfilade: %s\n", message);
        return (int)err_exit(code);
    }
    struct buf b = {.max = 8192 + 6 * strlen(message) + WARNINGS_JSON_MAX};

    struct json j = json_begin(&b);
    json_text(&j, "error", err_name(code));
    json_text(&j, "text", message);
    json_number(&j, "exit_code", (uint64_t)err_exit(code));
    warnings_take(&j);
    json_end_on_stderr(&j);
    return (int)err_exit(code);
}

int cli_print(struct buf *b)
{
    int rc = EXIT_DONE;
    if (!buf_ok(b)) {
        fputs("enfilade: the output is too long, or not UTF-8\n", stderr);
        rc = EXIT_INTERNAL;
    } else if ((b->len > 0 && fwrite(b->p, 1, b->len, stdout) != b->len) || fflush(stdout) != 0) {
        rc = EXIT_INTERNAL; /* main says so */
    }
    buf_done(b);
    return rc;
}

const char *cli_named_config(const char *given)
{
    const char *env = getenv("ENFILADE_CONFIG");
    if (given != NULL)
        return given;
    return env != NULL && env[0] != '\0' ? env : NULL;
}

const char *cli_workload_config(const char *given)
{
    const char *named = cli_named_config(given);
    return named != NULL ? named : WORKLOAD_FILES_CONFIG;
}

const char *cli_user_config(void)
{
    static char path[PATH_MAX];
    const char *base = getenv("XDG_CONFIG_HOME"), *below = "";
    if (base == NULL || base[0] != '/') { /* the XDG specification says to ignore a relative path */
        base = getenv("HOME");
        below = "/.config";
    }
    if (base == NULL || base[0] == '\0')
        return NULL;
    int len = snprintf(path, sizeof(path), "%s%s/enfilade/client.yaml", base, below);
    return len > 0 && (size_t)len < sizeof(path) ? path : NULL;
}

const char *cli_config(const char *given)
{
    const char *named = cli_named_config(given);
    const char *const defaults[] = {cli_user_config(), WORKLOAD_FILES_CONFIG, NODE_HOST_CONFIG};
    for (size_t i = 0; named == NULL && i < sizeof(defaults) / sizeof(defaults[0]); i++)
        if (defaults[i] != NULL && access(defaults[i], F_OK) == 0)
            return defaults[i];
    return cli_workload_config(given);
}

int cli_value(int rc, struct err *err)
{
    if (rc != ERR_FORMAT)
        return rc;
    err->code = ERR_USAGE;
    return ERR_USAGE;
}

int cli_span(const char *text, const char *option, uint64_t *ret_ms, struct err *err)
{
    uint64_t ms = 0;
    if (duration_parse(text, &ms) != 0 || ms == 0)
        return err_set(err, ERR_USAGE, "--%s: '%s' is not a duration such as 20s, 30min, 1h30m, 30d, 1w, 6mo or 1y",
                       option, text);
    *ret_ms = ms;
    return 0;
}

uint64_t cli_now_s_ms(void)
{
    return now_ms() / 1000 * 1000;
}
