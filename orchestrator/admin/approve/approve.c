/* approve: enfilade approve: what an approver lists, answers and watches. */
#include "common/base/unicode_line.h"
#include "orchestrator/admin/admin.h"
#include "orchestrator/admin/approve/answer.h"
#include "orchestrator/admin/approve/display.h"
#include "orchestrator/admin/approve/standing.h"
#include "orchestrator/admin/approve/terminal.h"
#include "orchestrator/base/loop.h"
#include <stdlib.h>
#include <string.h>

#define CLOSE_MS 500u
#define JSON_MAX ((size_t)16 * 1024 * 1024)

static const char help[] =
    "enfilade approve [--watch]               what waits for you, and the standing approvals. --watch stays and shows\n"
    "                                         each as it comes; on a terminal it asks you about it\n"
    "enfilade approve yes ID                  approves a request, or adds your signature to a standing approval\n"
    "enfilade approve no ID --comment TEXT    refuses a request: its walk ends at once, with your words\n"
    "enfilade approve show ID                 the very text that a yes signs\n"
    "enfilade approve standing --operation OP --uses N --until TIME --comment TEXT\n"
    "                                         signs a standing approval; TIME: 2027-01-08T17:00:00Z, or a span like "
    "4d\n"
    "enfilade approve withdraw ID             ends a standing approval\n"
    "enfilade approve key --name NAME         your key as a policy's `approvers` takes it\n"
    "\n"
    "  --key FILE               an Ed25519 key: PEM, or OpenSSH's, with or without a passphrase; for a .pub file\n"
    "                           your ssh-agent signs. Default: $ENFILADE_APPROVER_KEY\n"
    "  --module FILE            instead: the library of a PKCS#11 token; --token LABEL and --key-label LABEL where it\n"
    "                           has several. The PIN is asked for, or read from --pin-file FILE\n"
    "  --config FILE            a client.yaml; it needs no device and no operations\n"
    "  --comment TEXT           your words, in any language, signed with the answer\n"
    "  --json                   with --watch one object for each line\n"
    "of standing:\n"
    "  --device ID              only for this device; several times\n"
    "  --secret ID, --stage NAME   where the operation has several\n"
    "  --node NAME              the members that count its uses; several times\n"
    "\n"
    "On a terminal you see what you sign and confirm it, and the beginning of an ID will do. Elsewhere the whole ID "
    "is\n"
    "needed: it is a hash of session, device and reason.\n";

struct approve_run { /* one run */
    const char *config_path, *name, *id;
    bool as_json, watches;
    struct user_key_source key_source;
    struct standing_options options; /* its comment is that of every answer */
    approval_string comment;         /* as it is signed */
    struct user_key user_key;
    struct client_config *config;
    struct board_client client;
    struct inbox inbox;
};

static bool asks_first(const struct approve_run *d)
{
    return terminal_is_there() && !d->as_json;
}

/* ---- looking */

static int look(struct approve_run *d, bool respects_backoff, struct err *err)
{
    TRY(board_client_update(&d->client, respects_backoff, err));
    return inbox_fill(&d->inbox, &d->client, err);
}

/* What is not shown, though it may be there. */
static void write_gaps(const struct approve_run *d, struct buf *out)
{
    for (size_t i = 0; i < d->client.count; i++)
        if (d->client.nodes[i]->board == NULL)
            buf_printf(out, "enfilade: %s: %s\n", d->client.nodes[i]->node, d->client.nodes[i]->why.text);
    if (d->inbox.skipped.code != 0)
        buf_printf(out, "enfilade: %s\n", d->inbox.skipped.text);
}

static void say_gaps(const struct approve_run *d)
{
    struct buf gaps;
    buf_init(&gaps, JSON_MAX);
    write_gaps(d, &gaps);
    if (gaps.len > 0)
        (void)fwrite(gaps.p, 1, gaps.len, stderr);
    buf_done(&gaps);
}

static void print_json(struct inbox_item *const *items, size_t count, bool as_list)
{
    struct buf out;
    struct json j;
    buf_init(&out, JSON_MAX);
    json_start(&j, &out);
    if (as_list)
        json_open(&j, NULL, '[');
    for (size_t i = 0; i < count; i++)
        display_json(items[i], &j);
    if (as_list)
        json_close(&j, ']');
    buf_str(&out, "\n");
    (void)cli_print(&out);
}

static int do_list(struct approve_run *d, struct err *err)
{
    size_t mine = 0;
    (void)err;
    say_gaps(d);
    if (d->as_json) {
        print_json(d->inbox.items, d->inbox.count, true);
        return 0;
    }
    for (size_t i = 0; i < d->inbox.count; i++) {
        display_print(d->inbox.items[i]);
        (void)puts("");
        mine += d->inbox.items[i]->obstacle == NULL;
    }
    (void)puts(mine == 0 ? "Nothing waits for you."
                         : "Answer with `enfilade approve yes ID`, or `enfilade approve no ID --comment TEXT`.");
    return 0;
}

/* A comment below the signed text, for a value that is encoded there. */
static void put_reading(const char *key, const char *words, struct buf *out)
{
    unicode_line_text text;
    if (strcmp(unicode_line_show(words, text), words) != 0)
        buf_printf(out, "# the %s reads: %s\n", key, text);
}

static int do_show(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    struct approval a;
    struct buf text;
    char hash[2 * HASH_LEN + 1];
    TRY(inbox_find(&d->inbox, d->id, &m, err));
    if (d->as_json) {
        print_json(&m, 1, false);
        return 0;
    }
    answer_draft(m, true, d->options.comment, &a);
    buf_init(&text, (size_t)2 * APPROVAL_MAX);
    approval_text(&a, &text);
    hex_encode(BYTES_OF(a.subject), hash);
    if (inbox_item_is_standing(m))
        buf_printf(&text, "\n# hash %s\n", hash);
    put_reading("text", a.text, &text);
    put_reading("reason", a.reason, &text);
    put_reading("comment", a.comment, &text);
    (void)cli_print(&text);
    return 0;
}

/* ---- answering */

static int give(struct approve_run *d, const struct inbox_item *m, bool is_yes, struct err *err)
{
    char line[16];
    if (asks_first(d)) {
        display_print(m);
        const char *question = is_yes                      ? "Approve it? [y/N] "
                               : inbox_item_is_standing(m) ? "Withdraw it? [y/N] "
                                                           : "Refuse it? [y/N] ";
        if (!terminal_ask(question, line, sizeof(line)) || (strcmp(line, "y") != 0 && strcmp(line, "yes") != 0))
            return err_set(err, ERR_CANCELLED, "nothing was signed");
    }
    return answer_submit(&d->client, m, is_yes, d->options.comment, d->as_json, err);
}

static int find_mine(struct approve_run *d, struct inbox_item **ret, struct err *err)
{
    if (!asks_first(d) && strlen(d->id) != APPROVAL_SHORT_ID_LEN)
        return err_set(err, ERR_USAGE, "without a terminal the whole id is needed, %u characters",
                       APPROVAL_SHORT_ID_LEN);
    int rc = inbox_find(&d->inbox, d->id, ret, err);
    if (rc != 0 && !d->as_json)
        say_gaps(d);
    TRY(rc);
    return (*ret)->me != NULL ? 0 : err_set(err, ERR_APPROVALS, "%s: %s", (*ret)->id, (*ret)->obstacle);
}

static bool has_signed(const struct inbox_item *m)
{
    for (size_t i = 0; i < m->tally.count; i++)
        if (strcmp(m->tally.yes[i]->signer.name, m->me->key.name) == 0)
            return true;
    return false;
}

/* A yes may be given again, for a member that missed it. */
static int do_yes(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    TRY(find_mine(d, &m, err));
    if (m->obstacle != NULL && (m->tally.no != NULL || !has_signed(m)))
        return err_set(err, m->tally.no != NULL ? ERR_REFUSED : ERR_APPROVALS, "%s: %s", m->id, m->obstacle);
    return give(d, m, true, err);
}

static int do_no(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    TRY(find_mine(d, &m, err));
    return give(d, m, false, err);
}

static int do_withdraw(struct approve_run *d, struct err *err)
{
    struct inbox_item *m = NULL;
    TRY(find_mine(d, &m, err));
    if (!inbox_item_is_standing(m))
        return err_set(err, ERR_USAGE, "%s is a request: refuse it with `enfilade approve no`", m->id);
    return give(d, m, false, err);
}

static int do_standing(struct approve_run *d, struct err *err)
{
    struct inbox_item m;
    TRY(standing_draft(&d->options, &d->client, &m, err));
    TRY(give(d, &m, true, err));
    if (m.c.terms->count > 1 && !d->as_json)
        (void)printf("It holds once %u more of %s have run `enfilade approve yes %s`.\n", m.c.terms->count - 1,
                     m.c.terms->of, m.id);
    return 0;
}

/* ---- watching */

struct seen { /* ids that were shown; the oldest makes room */
    char id[2 * INBOX_MAX][APPROVAL_SHORT_ID_LEN + 1];
    size_t count;
    uint8_t gaps[HASH_LEN]; /* of what was last said on stderr */
};

static struct inbox_item *next_unseen(const struct inbox *inbox, struct seen *seen)
{
    const size_t max = sizeof(seen->id) / sizeof(seen->id[0]);
    for (size_t i = 0; i < inbox->count; i++) {
        struct inbox_item *m = inbox->items[i];
        bool is_new = m->obstacle == NULL && m->is_awaited;
        for (size_t k = 0; is_new && k < seen->count && k < max; k++)
            is_new = strcmp(seen->id[k], m->id) != 0;
        if (is_new) {
            memcpy(seen->id[seen->count++ % max], m->id, sizeof(m->id));
            return m;
        }
    }
    return NULL;
}

/* False: the input has ended. */
static bool ask_why_not(approval_string ret)
{
    unicode_line_text typed;
    while (terminal_ask("Why not? One line, which the requester will read: ", typed, sizeof(typed))) {
        struct err err = {0};
        if (unicode_line_encode(bytes_str(typed), ret, &err) != 0)
            (void)cli_fail(&err, false);
        else if (ret[0] != '\0')
            return true;
    }
    return false;
}

/* False: the input has ended. */
static bool ask_about(struct approve_run *d, const struct inbox_item *m)
{
    struct err err = {0};
    char line[16];
    approval_string words = "";
    if (!terminal_ask("Approve it? [y]es, [n]o, Enter to leave it to others: ", line, sizeof(line)))
        return false;
    bool is_yes = strcmp(line, "y") == 0 || strcmp(line, "yes") == 0;
    if (!is_yes && strcmp(line, "n") != 0 && strcmp(line, "no") != 0)
        return true;
    if (!is_yes && !ask_why_not(words))
        return false;
    if (m->until_ms <= now_ms())
        err_set(&err, ERR_EXPIRED, "its time was up before you answered");
    if (err.code != 0 || answer_submit(&d->client, m, is_yes, is_yes ? d->options.comment : words, false, &err) != 0)
        (void)cli_fail(&err, false);
    return true;
}

static void say_new_gaps(const struct approve_run *d, const struct err *trouble, struct seen *seen)
{
    struct buf gaps;
    uint8_t hash[HASH_LEN];
    buf_init(&gaps, JSON_MAX);
    write_gaps(d, &gaps);
    if (trouble->code != 0)
        buf_printf(&gaps, "enfilade: %s; still trying\n", trouble->text);
    sha256(buf_view(&gaps), hash);
    if (gaps.len > 0 && memcmp(hash, seen->gaps, HASH_LEN) != 0)
        (void)fwrite(gaps.p, 1, gaps.len, stderr);
    memcpy(seen->gaps, hash, HASH_LEN);
    buf_done(&gaps);
}

/* False: nobody reads or answers any more. */
static bool present(struct approve_run *d, struct inbox_item *m)
{
    if (d->as_json) {
        print_json(&m, 1, false);
    } else {
        (void)printf("%s\n", asks_first(d) ? "\a" : "");
        display_print(m);
    }
    return fflush(stdout) == 0 && ferror(stdout) == 0 && (!asks_first(d) || ask_about(d, m));
}

/* Nodes that are away are dialled again; it ends when all turn the key away. */
static int do_watch(struct approve_run *d, struct err *err)
{
    static struct seen seen;
    struct err trouble = {0};
    (void)fputs("enfilade: watching for requests; ^C ends it\n", stderr);
    while (trouble.code != ERR_APPROVALS && trouble.code != ERR_REVOKED && err_exit(trouble.code) != EXIT_USAGE) {
        struct inbox_item *m = trouble.code == 0 ? next_unseen(&d->inbox, &seen) : NULL;
        say_new_gaps(d, &trouble, &seen);
        if (m == NULL)
            board_client_wait(&d->client);
        else if (!present(d, m))
            return 0;
        trouble = (struct err){0};
        (void)!look(d, m == NULL, &trouble);
    }
    return err_set(err, trouble.code, "%s", trouble.text);
}

/* ---- the command */

static int do_key(struct approve_run *d, struct err *err)
{
    struct note_key key;
    struct buf out;
    if (strlen(d->name) > NAME_MAX_LEN || note_key_make(d->name, d->user_key.public, &key) != 0)
        return err_set(err, ERR_USAGE, "--name: at most %d ASCII characters, without spaces and '+'", NAME_MAX_LEN);
    buf_init(&out, APPROVAL_MAX);
    note_key_text(&key, &out);
    buf_str(&out, "\n");
    (void)cli_print(&out);
    return 0;
}

typedef int (*deed)(struct approve_run *d, struct err *err);

static int run(struct approve_run *d, deed act, struct err *err)
{
    struct board_client *r = &d->client;
    TRY(secret_setup(err));
    if (act != do_key)
        TRY(config_load(cli_config(d->config_path), &d->config, err));
    TRY(user_key_open(&d->key_source, &d->user_key, err));
    if (act == do_key)
        return act(d, err);
    r->config = d->config;
    r->user_key = &d->user_key;
    if (loop_new(&r->loop) != 0)
        return err_set(err, ERR_NOMEM, "no event loop");
    TRY(depot_open(d->config, r->loop, true, &r->depot, err));
    depot_save_no_envelopes(r->depot);
    TRY(look(d, false, err));
    return act(d, err);
}

/* NULL: wrong use, and *ret_why says what is right. */
static deed choose(struct approve_run *d, const struct cli_list *words, const char **ret_why)
{
    const struct standing_options *w = &d->options;
    const struct {
        const char *word, *usage;
        deed act;
        size_t count;
        bool is_complete;
    } deeds[] = {
        {"yes", "yes ID", do_yes, 2, true},
        {"no", "no ID --comment TEXT", do_no, 2, w->comment != NULL},
        {"show", "show ID", do_show, 2, true},
        {"withdraw", "withdraw ID", do_withdraw, 2, true},
        {"key", "key --name NAME", do_key, 1, d->name != NULL},
        {"standing", "standing --operation OP --uses N --until TIME --comment TEXT", do_standing, 1,
         w->operation != NULL && w->uses != NULL && w->until != NULL && w->comment != NULL},
    };
    if (words->count == 0)
        return d->watches ? do_watch : do_list;
    *ret_why = "[yes | no | show | standing | withdraw | key]";
    for (size_t i = 0; i < sizeof(deeds) / sizeof(deeds[0]); i++) {
        if (strcmp(words->at[0], deeds[i].word) != 0)
            continue;
        *ret_why = deeds[i].usage;
        d->id = words->at[words->count - 1];
        return words->count == deeds[i].count && deeds[i].is_complete && !d->watches ? deeds[i].act : NULL;
    }
    return NULL;
}

static int parse_and_run(struct approve_run *d, int argc, char **argv)
{
    struct standing_options *w = &d->options;
    struct cli_list words = {.count = 0};
    struct err err = {0};
    const char *usage = "";
    const struct cli_option options[] = {{"config", .value = &d->config_path},
                                         {"key", .value = &d->key_source.key},
                                         {"module", .value = &d->key_source.module},
                                         {"token", .value = &d->key_source.token},
                                         {"key-label", .value = &d->key_source.label},
                                         {"pin-file", .value = &d->key_source.pin_file},
                                         {"name", .value = &d->name},
                                         {"comment", .value = &w->comment},
                                         {"operation", .value = &w->operation},
                                         {"secret", .value = &w->secret},
                                         {"stage", .value = &w->stage},
                                         {"uses", .value = &w->uses},
                                         {"until", .value = &w->until},
                                         {"device", .list = &w->devices},
                                         {"node", .list = &w->nodes},
                                         {"watch", .flag = &d->watches},
                                         {"json", .flag = &d->as_json}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    deed act = choose(d, &words, &usage);
    if (act == NULL)
        return cli_usage("it is `enfilade approve %s`", usage);
    if (act != do_standing && (w->operation != NULL || w->secret != NULL || w->stage != NULL || w->uses != NULL ||
                               w->until != NULL || w->devices.count + w->nodes.count > 0))
        return cli_usage(
            "--operation, --secret, --stage, --uses, --until, --device and --node go with `approve standing` alone");
    if (unicode_line_encode(bytes_str(w->comment), d->comment, &err) != 0)
        return cli_usage("--comment: %s", err.text);
    w->comment = w->comment != NULL ? d->comment : NULL;
    if (d->key_source.key == NULL && d->key_source.module == NULL)
        d->key_source.key = getenv("ENFILADE_APPROVER_KEY");
    return run(d, act, &err) == 0 ? EXIT_DONE : cli_fail(&err, d->as_json);
}

int verb_approve(int argc, char **argv)
{
    static struct approve_run d;
    int exit_code = parse_and_run(&d, argc, argv);
    inbox_done(&d.inbox);
    board_client_close(&d.client);
    if (d.client.depot != NULL)
        depot_close(d.client.depot);
    loop_free(d.client.loop, CLOSE_MS);
    config_free(d.config);
    user_key_close(&d.user_key);
    return exit_code;
}
