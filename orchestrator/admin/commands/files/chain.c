/* chain: `enfilade chain`, which shows, generates and checks chains. */
#include "common/admission/generate.h"
#include "common/admission/preference.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/loader/loader.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/cli/warnings.h"
#include <stdlib.h>
#include <string.h>

/* Release *ret also after an error. */
static int load_chain(const char *path, struct document **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(cli_read_typed(path, &text, ret, err));
    if ((*ret)->type != DOCUMENT_CHAIN)
        return err_set(err, ERR_USAGE, "%s is not a chain", path);
    return 0;
}

static void print_chain(const struct document *d)
{
    const struct chain *c = &d->chain;
    printf("chain for %s in %s, until %s\nhash %s\n", c->operation, d->network, time_text(d->expires_ms).text,
           hex_text(BYTES_OF(d->hash)).text);

    if (c->template[0] != '\0')
        printf("template %s%s%s\n", c->template, c->class[0] != '\0' ? ", class " : "", c->class);
    if (c->lineup == LINEUP_JUDGED)
        puts("not all of these nodes may be combined: each node checks the ones that were used");
    if (preference_allows_any_order(d))
        puts("workloads that get it from a configuration server ask the members of a stage in any order");

    for (size_t i = 0; i < c->stage_count; i++) {
        printf("stage %zu %s: %u of", i + 1, c->stages[i].name, c->stages[i].need);
        for (size_t j = 0; j < c->stages[i].count; j++)
            printf(" %s(slot %u)%s", c->stages[i].members[j].node, c->stages[i].members[j].slot,
                   j + 1 == c->stages[i].need && j + 1 < c->stages[i].count ? ", else" : "");
        putchar('\n');
    }
}

static int chain_show(void *, struct operands operands, struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(load_chain(operands.at[0], &d, err));
    print_chain(d);
    return 0;
}

const struct command command_chain_show = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    .description =
        "For each stage, the command prints the nodes that a workload visits, and how many of them it needs.",
    .example = "enfilade chain show unlock.chain",
    .run = chain_show,
};

static struct chain_world world(const struct shelf *s, struct document *policy, struct document *envelope)
{
    return (struct chain_world){
        .policy = policy, .envelope = envelope, .roster = shelf_roster(s), .status = shelf_status(s)};
}

static int load_documents(const char *config, const struct cli_list *files, struct loader *ret, struct err *err)
{
    const struct loader_source source = {
        .config = cli_config(config), .accepts_minority = true, .paths = files->at, .path_count = files->count};
    return loader_open(&source, ret, err);
}

struct request {
    const char *config, *operation, *lifetime, *out;
    struct cli_list files, avoid, needs;
    bool offline, explain;
    struct buf explanation;
};

static int check_offline(const struct request *r, const struct document *d, struct err *err)
{
    CLEANUP(loader_close) struct loader loader = {0};
    TRY(load_documents(r->config, &r->files, &loader, err));

    const struct shelf *s = loader.shelf;
    struct chain_world w = world(s, shelf_find_hash(s, DOCUMENT_POLICY, d->chain.policy_hash),
                                 shelf_find_hash(s, DOCUMENT_ENVELOPE, d->chain.envelope_hash));
    if (w.policy == NULL || w.envelope == NULL || w.roster == NULL || w.status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the policy, envelope, roster or status for this chain is missing");
    return chain_check(&w, d, now_ms(), err);
}

/* Servers find an envelope by its secret's name, which a chain has only as a comment. */
static struct bytes secret_of(const struct document *chain)
{
    struct cursor c = {chain->text};
    struct bytes line;
    while (cursor_line(&c, &line) == 0)
        if (bytes_take_prefix(&line, SECRET_NAME_LINE))
            return line;
    return bytes_str(chain->chain.operation);
}

static int check_online(const struct request *r, const struct document *d, const char *path, struct err *err)
{
    struct enf *e = NULL;
    struct gather_result p = {0};
    char name[SECRET_NAME_MAX + 1];
    WORDS_COPY_BYTES(name, secret_of(d));
    TRY(open_new(cli_config(r->config), &e, err));

    int rc = open_gather_documents(e, name, path, &p, err);
    if (rc == ERR_NOT_FOUND)
        rc = err_wrap(err, ERR_DOCUMENTS, "cannot find the secret of %s, which a line `%sNAME` must name", path,
                      SECRET_NAME_LINE);

    gather_result_done(&p);
    open_free(e);
    return rc;
}

static int chain_judge(void *arguments, struct operands operands, struct err *err)
{
    const struct request *r = arguments;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(load_chain(operands.at[0], &d, err));

    int rc = check_offline(r, d, err);
    if (rc == ERR_DOCUMENTS && r->files.count == 0)
        rc = check_online(r, d, operands.at[0], err);
    if (rc == 0)
        puts("admissible");
    return rc;
}

static const struct command_option check_options[] = {
    OPTION_LIST(struct request, files, "documents", "FILE", "An additional policy or envelope. Can be repeated."),
    OPTION_CONFIG(struct request, config),
};

const struct command command_chain_check = {
    .operands = "FILE",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct request, check_options),
    .description = "The command checks that the current documents allow the chain. The exit code is 3 if they do not. "
                   "Unless you give --documents, it fetches those that this machine lacks.",
    .example = "enfilade chain check unlock.chain --config client.yaml",
    .run = chain_judge,
};

/* The envelope that the configuration expects for the operation; any one for it without a configuration. */
struct search {
    const char *operation;
    const struct client_operation *expected; /* NULL: whichever is the newest */
    struct document *found;
};

static void on_document(void *arg, struct document *d)
{
    struct search *s = arg;
    const struct client_operation *e = s->expected;
    if (d->type != DOCUMENT_ENVELOPE || !str_equal(d->envelope.operation, s->operation))
        return;

    bool is_expected = e == NULL || (memcmp(d->envelope.id, e->envelope, ENVELOPE_ID_LEN) == 0 &&
                                     memcmp(d->envelope.owner, e->owner.public, ED25519_PUBLIC_LEN) == 0);
    if (is_expected && (s->found == NULL || d->version > s->found->version))
        s->found = d;
}

/* Takes the needs from client.yaml, and applies the options to them. */
static int take_needs(const struct request *r, const struct client_operation *known, struct needs *ret, struct err *err)
{
    *ret = known != NULL ? known->needs : (struct needs){.latency_ms = 0};
    for (size_t i = 0; i < r->needs.count; i++)
        TRY(needs_parse(ret, r->needs.at[i], err));
    return 0;
}

/* Names the secret for `chain check`, and allows any order of the members. Otherwise all workloads that get this chain
 * from a configuration server would ask its first members. */
static int finish_text(const struct client_config *config, const struct client_operation *secret,
                       const struct chain_request *wish, struct buf *text)
{
    if (secret != NULL && secret->is_derived)
        buf_printf(text, SECRET_NAME_LINE "%s\n", secret->alias);
    if (preference_is_none(wish) && (config == NULL || !config->keeps_order))
        buf_put(text, bytes_str(PREFERENCE_SPREAD_LINE));
    return buf_ok(text) ? 0 : ERR_NOMEM;
}

static void on_unknown_region(void *arg, const char *region, const char *text)
{
    (void)arg, (void)region;
    warnings_add("%s", text);
}

/* With a mistyped name, the chain could have the very node that was to be avoided. */
static int check_avoided(const struct cli_list *avoid, const struct document *roster, struct err *err)
{
    for (size_t i = 0; i < avoid->count; i++)
        if (roster_find(roster, bytes_str(avoid->at[i])) == NULL)
            return err_set(err, ERR_USAGE, "--avoid: the roster has no node '%.80s'; correct the name or leave it out",
                           avoid->at[i]);
    return 0;
}

/* Generates a chain for the envelope that the search has found. */
static int generate(const struct shelf *shelf, const struct client_config *config, const struct search *search,
                    struct request *r, struct buf *text, struct err *err)
{
    struct chain_hint hints[CLI_LIST_MAX] = {0};
    const struct cli_list *avoid = &r->avoid;
    struct needs needs;
    struct chain_request wish = {.operation = search->operation,
                                 .now_ms = now_ms(),
                                 .needs = &needs,
                                 .hints = hints,
                                 .hint_count = avoid->count,
                                 .explanation = &r->explanation};

    TRY(cli_span(r->lifetime != NULL ? r->lifetime : "1h", "lifetime", &wish.lifetime_ms, err));
    TRY(take_needs(r, search->expected, &needs, err));
    for (size_t i = 0; i < avoid->count; i++) {
        TRY(cli_value(text_name(avoid->at[i], "--avoid", err), err));
        snprintf(hints[i].node, sizeof(hints[i].node), "%s", avoid->at[i]);
        hints[i].down = true;
    }

    if (search->found == NULL)
        return err_set(err, ERR_DOCUMENTS, "no envelope for operation '%s' was found", search->operation);

    const char *policy = search->found->envelope.policy_name;
    struct chain_world w = world(shelf, shelf_policy_in_force(shelf, bytes_str(policy)), search->found);
    if (w.roster == NULL || w.status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the roster or the status is missing");
    if (w.policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "policy %s is not active, or the version that the status names is missing",
                       policy);

    TRY(check_avoided(avoid, w.roster, err));
    needs_report_unknown_regions(&needs, &w.roster->roster, on_unknown_region, NULL);
    TRY(chain_choose(&w, &wish, text, err));
    return finish_text(config, search->expected, &wish, text);
}

static int generate_offline(struct request *r, struct buf *text, struct err *err)
{
    CLEANUP(loader_close) struct loader loader = {0};
    TRY(load_documents(r->config, &r->files, &loader, err));

    const struct client_operation *known = loader.config != NULL ? config_secret(loader.config, r->operation) : NULL;
    struct search search = {.operation = known != NULL ? known->name : r->operation, .expected = known};
    shelf_each(loader.shelf, on_document, &search);
    return generate(loader.shelf, loader.config, &search, r, text, err);
}

/* Is the chain to differ from the one that a workload with this configuration would get? */
static bool is_customised(const struct request *r)
{
    return r->lifetime != NULL || r->avoid.count > 0;
}

static int generate_online(struct request *r, struct buf *text, struct err *err)
{
    struct enf *e = NULL;
    struct gather_result p = {0};
    struct open_order order;
    struct node_hints health = {.count = 0};
    TRY(open_new(cli_config(r->config), &e, err));
    notices_observe(&e->notices, warnings_on_notice, NULL);

    int rc = open_order_init(e, r->operation, &order, err);
    if (rc == 0)
        rc = take_needs(r, &order.wanted, &order.needs, err);
    if (rc == 0) {
        const struct gather_request s = {.config = e->config,
                                         .depot = e->depot,
                                         .loop = e->loop,
                                         .notices = &e->notices,
                                         .until_ms = loop_now_ms(e->loop) + order.deadline_ms,
                                         .wanted = &order.wanted,
                                         .needs = is_customised(r) ? NULL : &order.needs, /* `generate` applies them */
                                         .health = &health,
                                         .explanation = &r->explanation};
        rc = gather_documents(&s, order.wanted.name, NULL, &p, err);
    }

    if (rc == 0 && is_customised(r)) {
        const struct search search = {p.envelope->envelope.operation, &order.wanted, p.envelope};
        r->explanation.len = 0;
        rc = generate(depot_shelf(e->depot), e->config, &search, r, text, err);
    } else if (rc == 0) {
        buf_put(text, p.chain->text);
        if (p.is_generated)
            rc = finish_text(e->config, &order.wanted, &(struct chain_request){.needs = &order.needs}, text);
    }

    gather_result_done(&p);
    open_free(e);
    return rc;
}

static int chain_make(void *arguments, struct operands, struct err *err)
{
    struct request *r = arguments;
    if (r->operation == NULL)
        return cli_usage("chain generate: --operation is needed");

    struct buf text = {.max = CHAIN_MAX};
    buf_init(&r->explanation, CHAIN_MAX);

    /* A customised chain comes from the local documents if they are enough, so that it needs no server. */
    const bool may_fetch = !r->offline && r->files.count == 0;
    int rc = ERR_DOCUMENTS;
    if (!may_fetch || is_customised(r))
        rc = generate_offline(r, &text, err);
    if (may_fetch && rc == ERR_DOCUMENTS)
        rc = generate_online(r, &text, err);

    if (r->explain && r->explanation.len > 0)
        fprintf(stderr, "%.*s", PRINTF_BYTES(r->explanation));
    buf_done(&r->explanation);

    if (rc == 0 && r->out == NULL)
        return cli_print(&text);
    if (rc == 0)
        rc = file_write(r->out, buf_view(&text), 0644, err);
    buf_done(&text);
    return rc;
}

static const struct command_option generate_options[] = {
    OPTION_TEXT(struct request, operation, "operation", "NAME",
                "The secret, or the operation of client.yaml, that the chain is for."),
    OPTION_TEXT(struct request, lifetime, "lifetime", "SPAN", "Default: 1h. The policy limits it."),
    OPTION_LIST(struct request, avoid, "avoid", "NODE", "Rank this node last. Can be repeated."),
    OPTION_LIST(struct request, needs, "need", "KEY=VALUE",
                "A requirement of the workload, as for `enfilade open`. Can be repeated.",
                .keys = &cli_last_of_each_key),
    OPTION_FLAG(struct request, explain, "explain", "Explain on stderr why this chain was chosen, or why none was."),
    OPTION_TEXT(struct request, out, "out", "FILE", "Write the chain to this file."),
    OPTION_FLAG(struct request, offline, "offline", "Do not ask a configuration server."),
    OPTION_LIST(struct request, files, "documents", "FILE", "An additional policy or envelope. Can be repeated."),
    OPTION_CONFIG(struct request, config),
};

const struct command command_chain_generate = {
    .operands = "--operation NAME",
    COMMAND_OPTIONS(struct request, generate_options),
    .description = "The command prints a chain that the policy allows, using the documents, state and configuration "
                   "servers that client.yaml names.",
    .example = "enfilade chain generate --operation unlock --avoid n3 --out unlock.chain",
    .run = chain_make,
};
