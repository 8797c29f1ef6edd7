/* build_list: `enfilade build list`, which prints the statements of the signers that current policies name. */
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "common/collateral/collateral_builds.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/remote/build_nodes.h"
#include "orchestrator/cli/json.h"
#include <inttypes.h>
#include <string.h>

#define OUTPUT_MAX ((size_t)256 * 1024 * 1024)

struct listing {
    struct remote *remote;
    struct remote_node *node;
    const char *name;       /* NULL: all */
    struct buf out, listed; /* listed: the names of the series so far */
    struct json *json;      /* NULL: text */
    struct err *err;
};

static void put_statement(void *arg, const struct build_statement *b, const struct note_key *signer)
{
    struct listing *l = arg;
    uint8_t hash[HASH_LEN];
    sha256(b->text, hash);

    if (l->json == NULL) {
        buf_printf(&l->out, "%s@%-6" PRIu64 " %-8s %-7s %s  ", b->name, b->version, b->format->name,
                   build_nodes_state(l->remote, b), time_text(b->issued_ms).text);
        buf_hex(&l->out, BYTES(hash, 8));
        buf_printf(&l->out, "  %s\n", signer->name);
        return;
    }

    json_open(l->json, NULL, '{');
    json_text(l->json, "name", b->name);
    json_number(l->json, "version", b->version);
    json_text(l->json, "format", b->format->name);
    json_text(l->json, "signer", signer->name);
    json_text(l->json, "state", build_nodes_state(l->remote, b));
    json_number(l->json, "issued_ms", b->issued_ms);
    if (b->expires_ms != BUILD_NEVER_MS)
        json_number(l->json, "expires_ms", b->expires_ms);
    json_hex(l->json, "hash", BYTES_OF(hash));
    json_bytes(l->json, "note", b->note);
    json_close(l->json, '}');
}

static void put_factor(void *arg, const struct reference *want)
{
    struct listing *l = arg;
    const struct build_terms *t = want->builds;
    for (size_t i = 0; i < t->signer_count && l->err->code == 0; i++) {
        name_text series;
        build_statement_series(t->name, want->format, t->signers[i].public, series);
        bool is_excluded = l->name != NULL && !str_equal(l->name, t->name);
        bool is_listed = l->listed.len > 0 && memmem(l->listed.p, l->listed.len, series, BUILD_SERIES_LEN) != NULL;
        if (is_excluded || is_listed)
            continue;

        buf_str(&l->listed, series);
        l->err->code = build_nodes_each(&(struct build_series){l->remote, l->node, series, &t->signers[i]},
                                        put_statement, l, l->err);
    }
}

static int list(struct listing *l, const char *config, const char *node)
{
    TRY(build_nodes_open(&(struct build_login){.config = config}, node, &l->remote, &l->node, l->err));
    collateral_builds_each(l->remote->shelf, put_factor, l);
    if (l->err->code == 0 && l->name != NULL && l->listed.len == 0)
        return err_set(l->err, ERR_NOT_FOUND, "no current policy has a build named '%.64s'", l->name);
    return l->err->code;
}

struct arguments {
    const char *config, *node;
    bool json;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    struct json j;
    struct listing l = {.name = operands.at[0], .json = a->json ? &j : NULL, .err = err, .out.max = OUTPUT_MAX};
    buf_init(&l.listed, OUTPUT_MAX);

    if (a->json) {
        json_start(&j, &l.out);
        json_open(&j, NULL, '[');
    }

    int result = list(&l, a->config, a->node);
    if (a->json) {
        json_close(&j, ']');
        buf_str(&l.out, "\n");
    } else if (l.out.len == 0) {
        buf_str(&l.out, "no builds\n");
    }
    if (result == 0)
        result = cli_print(&l.out);

    buf_done(&l.out);
    buf_done(&l.listed);
    remote_close(l.remote);
    return result;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, node, "node", "NAME", "The node to ask. Default: the first one that answers."),
    OPTION_CONFIG(struct arguments, config),
    OPTION_JSON(struct arguments, json),
};

const struct command command_build_list = {
    .operands = "[NAME]",
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "Lists the statements of the signers that current policies name, by signer and version. The state "
                   "is one of valid, revoked and expired. Whether a valid statement admits a workload also depends on "
                   "the policy's threshold and least version. The JSON includes the signed note of each statement. The "
                   "configuration must be connected.",
    .example = "enfilade build list web",
    .run = run,
};
