/* build_list: `enfilade build list`, which prints the statements of the signers that current policies name. */
#include "common/base/clock.h"
#include "common/collateral/collateral_builds.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/commands/policy/builds/build_nodes.h"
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

static const char *state_of(const struct listing *l, const struct build_statement *b)
{
    const struct document *status = shelf_last_status(l->remote->shelf);
    uint8_t id[HASH_LEN];
    build_statement_id(b->name, b->version, id);
    if (status_revokes(status, REVOKED_BUILD, BYTES_OF(id)) ||
        status_revokes(status, REVOKED_APPROVER, BYTES_OF(b->signer.public)))
        return "revoked";
    return b->expires_ms <= cli_now_s_ms() ? "expired" : "valid";
}

static void put_statement(struct listing *l, const struct build_statement *b, const struct note_key *signer)
{
    char issued[CLOCK_TEXT_LEN + 1];
    uint8_t hash[HASH_LEN];
    sha256(b->text, hash);
    if (l->json == NULL) {
        clock_text(b->issued_ms, issued);
        buf_printf(&l->out, "%s@%-6" PRIu64 " %-8s %-7s %s  ", b->name, b->version, b->format->name, state_of(l, b),
                   issued);
        buf_hex(&l->out, BYTES(hash, 8));
        buf_printf(&l->out, "  %s\n", signer->name);
        return;
    }
    json_open(l->json, NULL, '{');
    json_text(l->json, "name", b->name);
    json_number(l->json, "version", b->version);
    json_text(l->json, "format", b->format->name);
    json_text(l->json, "signer", signer->name);
    json_text(l->json, "state", state_of(l, b));
    json_number(l->json, "issued_ms", b->issued_ms);
    if (b->expires_ms != BUILD_NEVER_MS)
        json_number(l->json, "expires_ms", b->expires_ms);
    json_hex(l->json, "hash", BYTES_OF(hash));
    json_bytes(l->json, "note", b->note);
    json_close(l->json, '}');
}

static int put_batch(struct listing *l, struct msg_collateral_name *names, size_t count, const struct note_key *signer)
{
    const struct message question = {.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{names, count}}};
    struct message *answer = NULL;
    struct build_statement b;
    TRY(remote_ask(l->remote, l->node, &question, MESSAGE_COLLATERAL, &answer, l->err));
    for (size_t i = 0; i < answer->collateral.items.count; i++)
        if (build_nodes_read(l->remote, &answer->collateral.items.at[i], &b) &&
            memcmp(b.signer.public, signer->public, ED25519_PUBLIC_LEN) == 0)
            put_statement(l, &b, signer);
    message_free(answer);
    return 0;
}

/* One page of labels is longer than a series. */
static int put_series(struct listing *l, const char *series, const struct note_key *signer)
{
    const struct message question = {.type = MESSAGE_COLLATERAL_LIST_GET,
                                     .collateral_list_get = {.after = bytes_str(series)}};
    struct msg_collateral_name names[BUILD_SERIES_MAX];
    struct message *page = NULL;
    size_t count = 0;
    int rc = 0;
    TRY(remote_ask(l->remote, l->node, &question, MESSAGE_COLLATERAL_LIST, &page, l->err));
    for (size_t i = 0; i < page->collateral_list.labels.count && count < BUILD_SERIES_MAX; i++) {
        struct bytes name = page->collateral_list.labels.at[i].name;
        if (name.len > BUILD_SERIES_LEN && memcmp(name.p, series, BUILD_SERIES_LEN) == 0)
            names[count++].name = name;
    }
    for (size_t i = 0; i < count && rc == 0; i += COLLATERAL_BATCH_MAX)
        rc = put_batch(l, names + i, count - i < COLLATERAL_BATCH_MAX ? count - i : COLLATERAL_BATCH_MAX, signer);
    message_free(page);
    return rc;
}

static void put_factor(void *arg, const struct reference *want)
{
    struct listing *l = arg;
    const struct build_terms *t = want->builds;
    for (size_t i = 0; i < t->signer_count && l->err->code == 0; i++) {
        name_text series;
        build_statement_series(t->name, want->format, t->signers[i].public, series);
        if ((l->name != NULL && strcmp(l->name, t->name) != 0) ||
            (l->listed.len > 0 && memmem(l->listed.p, l->listed.len, series, BUILD_SERIES_LEN) != NULL))
            continue;
        buf_str(&l->listed, series);
        l->err->code = put_series(l, series, &t->signers[i]);
    }
}

static int list(struct listing *l, const char *config, const char *node)
{
    TRY(remote_open(&(struct remote_source){.config = config}, &l->remote, l->err));
    TRY(remote_sync(l->remote, l->err));
    for (size_t i = 0; i < l->remote->count && l->node == NULL; i++)
        if (node != NULL ? strcmp(node, l->remote->nodes[i]->name) == 0 : l->remote->nodes[i]->view != NULL)
            l->node = l->remote->nodes[i];
    if (l->node == NULL)
        return err_set(l->err, ERR_USAGE, "--node: the roster has no such node");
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
    struct listing l = {.name = operands.at[0], .json = a->json ? &j : NULL, .err = err};
    buf_init(&l.out, OUTPUT_MAX);
    buf_init(&l.listed, OUTPUT_MAX);
    if (a->json) {
        json_start(&j, &l.out);
        json_open(&j, NULL, '[');
    }
    int result = list(&l, cli_config(a->config), a->node);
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
