/* node_command: prints progress and results as text or JSON. */
#include "orchestrator/admin/join/node_command.h"
#include "common/base/macros.h"
#include "orchestrator/cli/json.h"
#include <ctype.h>
#include <stdarg.h>

#define NEXT_MAX 16384u
#define RESULT_MAX ((size_t)1024 * 1024)

void node_command_progress(const struct node_command *o, const char *format, ...)
{
    va_list args;
    if (o->json)
        return;

    va_start(args, format);
    fputs("enfilade: ", stderr);
    vfprintf(stderr, format, args);
    fputs("\n", stderr);
    va_end(args);
}

/* The fingerprint and the key appear only in the lines, which people pass on. */
static void write_lines(const struct node_command_result *result, const char *next, struct buf *out)
{
    buf_printf(out, "Node %s is %s. %c%s.\n", result->node, result->state, toupper((unsigned char)next[0]), next + 1);
    if (result->invitation != NULL)
        buf_printf(out, "invitation   %s\n", result->invitation);

    buf_str(out, "\n");
    if (result->status_key != NULL)
        buf_printf(out, "holders:\n  - {name: %s, key: %s}\n", result->node, result->status_key);
    buf_printf(out, "nodes:\n  - {name: %s, fingerprint: %s}\n", result->node, result->fingerprint);
}

int node_command_finish(const struct node_command *o, struct node_command_result result, struct err *err,
                        const char *format, ...)
{
    char next[NEXT_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(next, sizeof(next), format, args);
    va_end(args);

    const char *const rows[][2] = {{"node", result.node},
                                   {"state", result.state},
                                   {"file", result.file},
                                   {"fingerprint", result.fingerprint},
                                   {"invitation", result.invitation},
                                   {"status_key", result.status_key},
                                   {"next", next}};

    struct buf out = {.max = RESULT_MAX};

    if (o->json) {
        struct json j = json_begin(&out);
        for (size_t i = 0; i < COUNT_OF(rows); i++)
            if (rows[i][1] != NULL)
                json_text(&j, rows[i][0], rows[i][1]);
        if (result.change != NODE_CHANGE_UNKNOWN)
            json_flag(&j, "changed", result.change == NODE_CHANGED);
        if (result.add_json != NULL)
            result.add_json(result.arg, &j);
        json_end(&j);
    } else if (result.has_lines) {
        write_lines(&result, next, &out);
    } else {
        for (size_t i = 0; i < COUNT_OF(rows); i++)
            if (rows[i][1] != NULL)
                buf_printf(&out, "%-12s %s\n", rows[i][0], rows[i][1]);
    }

    if (cli_print(&out) != EXIT_DONE)
        return err_set(err, ERR_IO, "the command succeeded, but its result could not be printed");
    return 0;
}
