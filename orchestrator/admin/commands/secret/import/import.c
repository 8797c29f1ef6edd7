/* import: `enfilade secret import`, which reads its options and the file, and reports what was stored. */
#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/secret.h"
#include "orchestrator/admin/commands/secret/import/env_file.h"
#include "orchestrator/admin/commands/secret/import/import_store.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/publish/lifetimes.h"
#include "orchestrator/cli/export_format.h"
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define TEXT_FIRST ((size_t)64 * 1024)
#define TEXT_MAX ((size_t)16 * 1024 * 1024)
#define OUTPUT_MAX ((size_t)64 * 1024 * 1024)

enum { EXIT_INCOMPLETE = 6 };

static_assert(TEXT_MAX == EXPORT_TEXT_MAX && ENTRIES_MAX == EXPORT_COUNT_MAX, "every export can be imported");

struct import_command {
    struct named_options options;
    const char *expires, *env_file;
    bool is_dry_run;
    char prefix[SECRET_NAME_MAX + 1];
    struct secret *text;
    size_t text_len;
    struct entries entries;
    struct import import;
};

/* ---- reading */

static int read_text(struct import_command *c, int fd, struct err *err)
{
    for (size_t size = TEXT_FIRST; size <= TEXT_MAX; size *= 2) {
        struct secret *larger = NULL;
        if (secret_new_long(size, &larger) != 0)
            return err_wrap(err, secret_fault(size, err), "it may need to be split");
        if (c->text != NULL)
            memcpy(secret_write(larger), secret_borrow(c->text).p, c->text_len);
        secret_free(c->text);
        c->text = larger;

        size_t len = 0;
        if (io_read_full(fd, secret_write(larger) + c->text_len, size - c->text_len, &len) != 0)
            return err_set(err, errno == EISDIR ? ERR_USAGE : ERR_IO, "it cannot be read: %s", strerror(errno));
        c->text_len += len;
        if (c->text_len < size)
            return c->text_len > 0 ? 0 : err_set(err, ERR_USAGE, "it is empty");
    }
    return err_set(err, ERR_TOO_LONG, "it has 16 MiB or more: split it");
}

static int read_entries(struct import_command *c, const char *path, struct err *err)
{
    const bool is_stdin = str_equal(path, "-");
    if (is_stdin && isatty(STDIN_FILENO) == 1)
        return err_set(err, ERR_USAGE, "secret import: name a file after the prefix, or pipe its text in");

    const int fd = is_stdin ? STDIN_FILENO : open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 && strpbrk(path, "=:{\n") != NULL)
        return err_set(err, ERR_CONFIG, "what follows the prefix is no file that can be read: pipe a text in instead");
    if (fd < 0)
        return file_fault(path, errno, "read", err);

    const struct entries_rules rules = {.prefix = c->prefix, .value_max = VALUE_INLINE_MAX};
    int rc = read_text(c, fd, err);
    if (!is_stdin)
        (void)close(fd);
    if (rc == 0)
        rc = entries_read(BYTES(secret_borrow(c->text).p, c->text_len), rules, &c->entries, err);

    if (rc == ERR_TOO_LONG)
        rc = ERR_CONFIG;
    if (rc != 0)
        return err_wrap(err, rc, "%s", is_stdin ? "stdin" : path);
    return 0;
}

static int read_prefix(struct import_command *c, const char *text, struct err *err)
{
    const size_t len = strlen(text);
    (void)snprintf(c->prefix, sizeof(c->prefix), "%.*s%s", SECRET_NAME_MAX - 1, text,
                   len > 0 && text[len - 1] != '/' ? "/" : "");
    if (len < SECRET_NAME_MAX && secret_name_is_prefix(c->prefix))
        return 0;
    return err_set(err, ERR_USAGE, "the prefix is not valid: %s", secret_name_fault(text).text);
}

/* ---- the result */

static const struct action_words {
    const char *planned, *done;
} action_words[] = {[IMPORT_CREATE] = {"create", "created"},
                    [IMPORT_REPLACE] = {"replace", "replaced"},
                    [IMPORT_KEEP] = {"keep", "kept"},
                    [IMPORT_SKIP] = {"skip", "skipped"}};

static size_t count_of(const struct import *im, enum import_action action)
{
    size_t count = 0;
    for (size_t i = 0; i < im->entries->count; i++)
        count += im->items[i].action == action;
    return count;
}

static void write_json(const struct import_command *c, struct buf *out)
{
    const struct import *im = &c->import;
    struct json j = json_begin(out);
    json_flag(&j, "dry_run", c->is_dry_run);
    json_text(&j, "format", c->entries.format);
    json_text(&j, "source", c->entries.source);
    json_number(&j, "stored", im->stored_count);
    if (im->stored_count > 0)
        secret_tolerance_write_json(&im->tolerance, &j);

    json_open(&j, "secrets", '[');
    for (const struct import_item *item = im->items; item < im->items + c->entries.count; item++) {
        json_open(&j, NULL, '{');
        json_text(&j, "name", item->entry->name);
        if (item->action != IMPORT_SKIP)
            json_text(&j, "key", item->entry->key);
        json_number(&j, "line", item->entry->line);
        json_text(&j, "action", action_words[item->action].planned);
        if (item->version > 0)
            json_number(&j, "version", item->version);
        json_close(&j, '}');
    }
    json_close(&j, ']');
    json_end(&j);
}

static void write_item(const struct import_command *c, const struct import_item *item, struct buf *out)
{
    const struct action_words *words = &action_words[item->action];
    buf_printf(out, "%-8s  ", c->is_dry_run ? words->planned : words->done);

    /* Outside JSON, a key without a value may itself be a value, unless it is in capitals like a variable. */
    const bool may_be_value =
        !str_equal(c->entries.format, "json") && strpbrk(item->entry->key, "abcdefghijklmnopqrstuvwxyz") != NULL;
    if (item->action == IMPORT_SKIP && may_be_value)
        buf_printf(out, "line %zu", item->entry->line);
    else
        buf_str(out, item->entry->name);

    if (item->version > 0)
        buf_printf(out, ", version %" PRIu64, item->version);
    buf_str(out, item->action == IMPORT_SKIP ? ", which is empty\n" : "\n");
}

static void write_text(const struct import_command *c, struct buf *out)
{
    const struct import *im = &c->import;
    const size_t count = c->entries.count;
    for (const struct import_item *item = im->items; item < im->items + count; item++)
        write_item(c, item, out);

    if (c->is_dry_run)
        buf_printf(out, "This was a dry run. %zu of %zu entries would be stored.",
                   count_of(im, IMPORT_CREATE) + count_of(im, IMPORT_REPLACE), count);
    else
        buf_printf(out, "Stored %zu of %zu entries.", im->stored_count, count);

    const int failures = im->tolerance.nodes.margin;
    if (im->stored_count > 0 && failures >= 0)
        buf_printf(out, " The weakest tolerates %d node failure%s.", failures, description_plural((size_t)failures));
    if (earlier_is_withdrawn(im->settings.choices.earlier) && count_of(im, IMPORT_REPLACE) > 0)
        buf_printf(out, " The earlier versions of the replaced secrets %s withdrawn.",
                   c->is_dry_run ? "would be" : "are");
    buf_str(out, "\n");

    sole_readers_write(&im->readers, "read some or all of them", out);
    if (c->env_file != NULL && !c->is_dry_run)
        buf_printf(out, "Wrote %s for `enfilade run --env-file`.\n", c->env_file);
}

static int print_result(const struct import_command *c)
{
    const struct import *im = &c->import;
    struct buf out;
    buf_init(&out, OUTPUT_MAX);
    if (c->options.json)
        write_json(c, &out);
    else
        write_text(c, &out);

    if (im->is_weakened && im->tolerance.nodes.margin == 0)
        (void)fprintf(stderr,
                      "enfilade: warning: the failure of one node can close these secrets: %s. `enfilade network "
                      "status` shows which nodes or links are unavailable\n",
                      im->tolerance.nodes.why);
    if (im->stored_count > 0 && im->tolerance.nodes.margin < 0)
        (void)fprintf(
            stderr,
            "enfilade: warning: no workload can open these secrets now, because %s. See `enfilade network status`\n",
            im->tolerance.nodes.why);

    const int exit_code = cli_print(&out);
    if (str_equal(c->entries.source, "vault"))
        (void)fputs(
            "enfilade: note: each field becomes a secret of its own. Vault's clients expect one secret with all "
            "fields, so for enfilade-bridge run `vault kv get -format=json -field=data PATH | enfilade secret "
            "put NAME` instead\n",
            stderr);
    return exit_code != EXIT_DONE && im->may_have_stored ? EXIT_INCOMPLETE : exit_code;
}

static int fail(const struct import_command *c, struct err *err)
{
    const struct import *im = &c->import;
    if (!im->may_have_stored) {
        (void)err_wrap(err, err->code, "nothing was stored");
        return named_fail(err, c->options.json, (int)err_exit(err->code), "stored", "no");
    }

    (void)err_wrap(err, err->code,
                   "the import stopped after %zu of %zu entries, and running it again with %s stores the rest",
                   im->stored_count, c->entries.count, im->replaces ? "--replace" : "--if-absent");
    return named_fail(err, c->options.json, EXIT_INCOMPLETE, "stored", "some");
}

/* ---- the command */

static int import_file(struct import_command *c, struct operands operands, struct err *err)
{
    struct import *im = &c->import;
    im->prefix = c->prefix;
    im->entries = &c->entries;
    im->settings.is_quiet = c->options.json;

    if (im->replaces && im->keeps)
        return err_set(err, ERR_USAGE, "secret import: give either --replace or --if-absent");
    TRY(read_prefix(c, operands.at[0], err));
    TRY(lifetimes_parse(c->expires != NULL ? c->expires : "never", &im->settings.lifetime_ms, err));
    TRY(read_entries(c, operands.count > 1 ? operands.at[1] : "-", err));

    if (c->env_file != NULL && env_file_check(c->env_file, &c->entries, im->skips_empty, err) != 0)
        return err_wrap(err, err->code, "--write-env-file");

    TRY(named_open(&c->options, &im->settings.remote, err));
    TRY(import_store_check(im, err));
    if (c->is_dry_run)
        return 0;

    TRY(import_store_all(im, err));
    if (c->env_file != NULL && env_file_write(c->env_file, &c->entries, im->skips_empty, err) != 0)
        return err_wrap(err, err->code, "--write-env-file");
    return 0;
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct import_command *c = arguments;
    const int exit_code = import_file(c, operands, err) == 0 ? print_result(c) : fail(c, err);

    import_store_done(&c->import);
    remote_close(c->import.settings.remote);
    entries_done(&c->entries);
    secret_free(c->text);
    return exit_code;
}

static const struct command_option options[] = {
    OPTION_FLAG(struct import_command, is_dry_run, "dry-run",
                "Check everything and show the names, but store nothing."),
    OPTION_FLAG(struct import_command, import.replaces, "replace",
                "Store a new version of each secret that exists or was removed. A key of enfilade-bridge that the "
                "network already has is kept."),
    OPTION_FLAG(
        struct import_command, import.keeps, "if-absent",
        "Keep each secret that exists, even if the file has another value. This finishes an interrupted import."),
    OPTION_FLAG(
        struct import_command, import.skips_empty, "skip-empty",
        "Ignore the entries that are empty or null: keep any secrets and variables of those names, and add none."),
    OPTION_TEXT(struct import_command, env_file, "write-env-file", "FILE",
                "Write the file with which `enfilade run --env-file` gives a program the entries as variables, under "
                "their original names. If this option has written the file before, its other variables stay. Any other "
                "file is refused."),
    OPTION_TEXT(struct import_command, import.settings.choices.policy, "policy", "NAME",
                "The policy that protects the secrets (default: that of each name's prefix). It is needed if you also "
                "have a policy that belongs to no prefix."),
    OPTION_TEXT(struct import_command, import.settings.choices.operation, "operation", "NAME",
                "The policy's operation that opens the secrets (default: its first)."),
    OPTION_TEXT(struct import_command, import.settings.choices.weakest, "weakest", "TEMPLATE",
                "Only this template of the policy and the stronger ones open them (default: all)."),
    EARLIER_ROW(struct import_command, import.settings.choices.earlier),
    OPTION_TEXT(struct import_command, expires, "expires", "SPAN",
                "How long the versions can be opened, such as 90d (default: they never expire)."),
    NAMED_OUTAGE_ROW(struct import_command, import.settings.choices.allows_outage),
    NAMED_ROWS(struct import_command, options),
};

static const char description[] =
    "Stores each entry of a dotenv, JSON or YAML file as the secret PREFIX/KEY, with the key in lower case and without "
    "a leading dot, underscore or hyphen. Without FILE, or with -, it reads stdin. Nested keys and the indexes of "
    "lists are joined with slashes. Numbers keep their digits, and variables are not expanded. It shows names, and "
    "never values. It refuses a dotenv file from which Docker Compose, python-dotenv or npm's dotenv would give a "
    "program other values, and says how to write them.\n"
    "\n"
    "Of the output of `vault kv get -format=json` and `kubectl get secret -o json`, it stores only the data, and "
    "decodes that of Kubernetes from base64. A list of Kubernetes Secrets becomes PREFIX/SECRET/KEY. It refuses the "
    "ciphertexts and references of other tools, such as SOPS, dotenvx, Ansible Vault and 1Password, and names the "
    "command that resolves them.\n"
    "\n"
    "A bad entry or two equal names stop the command before it stores anything. So does a secret that exists, unless "
    "you give --replace or --if-absent. With --if-absent, it must have the --policy, --operation and --weakest that "
    "you give. An entry that is empty or null is skipped, and is an empty variable for --write-env-file. It is refused "
    "if a secret of that name exists.\n"
    "\n"
    "The JSON has dry_run, format, source, stored (a count) and secrets. Each of those has name, line, action (create, "
    "replace, keep or skip) and, if there is one, version. Unless it is skipped, it also has key, which is its "
    "innermost key as the file spells it. In an error, stored is `no` or `some`.";
static const char exit_codes[] =
    "0 every entry is stored, kept or skipped. Nothing was stored: 1 internal, 2 usage or a bad entry, 3 a name or the "
    "policy is not yours, your key is being removed, or a secret exists, was removed, is set aside or has other rules, "
    "4 too few nodes answer, 5 integrity. 6 it stopped after it may have stored some entries.";

const struct command command_secret_import = {
    .operands = "PREFIX [FILE]",
    .operands_min = 1,
    .operands_max = 2,
    COMMAND_OPTIONS(struct import_command, options),
    .description = description,
    .notes = USER_KEY_HELP,
    .example = "sops -d --output-type json secrets.yaml | enfilade secret import shop/",
    .exit_codes = exit_codes,
    .locks_memory = true,
    .run = run,
};
