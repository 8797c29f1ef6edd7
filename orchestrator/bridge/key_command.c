/* key_command: stores a new key by running `enfilade secret`, and never reads an existing one. */
#include "orchestrator/bridge/key_command.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/options.h"
#include "common/base/subprocess.h"
#include "orchestrator/bridge/wrapping_key.h"
#include <jansson.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define OUTPUT_MAX ((size_t)16 * 1024 * 1024)
#define WORDS_MAX 23

struct command {
    const char *name, *config, *owner_key, *policy, *operation, *weakest, *expires, *earlier;
    bool json, allows_outage, is_rotation;
    json_t *rows;  /* the current versions, and then the removed ones, newest first */
    json_t *rules; /* of `secret put --dry-run` */
    struct wrapping_key_id id;
    struct secret *value;
};

struct words {
    const char *at[WORDS_MAX];
    size_t count;
};

/* ---- running `enfilade` */

static bool is_given(const char *value)
{
    return value != NULL && value[0] != '\0';
}

static void add_option(struct words *w, const char *option, const char *value)
{
    if (!is_given(value))
        return;
    w->at[w->count++] = option;
    w->at[w->count++] = value;
}

/* Prefers the program that was installed with this one. */
static const char *find_enfilade(char room[PATH_MAX])
{
    char self[PATH_MAX] = "";
    if (readlink("/proc/self/exe", self, sizeof(self) - 1) > 0 &&
        snprintf(room, PATH_MAX, "%s/enfilade", dirname(self)) < PATH_MAX && access(room, X_OK) == 0)
        return room;
    return "enfilade";
}

/* Returns as key_command does. Without input, the program shares our stdin, so that it can ask a question. */
static int run(const struct command *c, struct words w, struct bytes input, struct buf *output, struct err *err)
{
    char room[PATH_MAX];
    int status = 0;
    w.at[0] = find_enfilade(room);
    add_option(&w, "--config", c->config);
    add_option(&w, "--key", c->owner_key);

    const struct subprocess_options options = {.words = w.at, .has_input_pipe = input.len > 0, .input = input};
    int rc = subprocess_capture(options, output, &status, err);

    if (rc != 0)
        return err_wrap(err, rc, "`enfilade`, which must be installed too");
    if (!WIFEXITED(status))
        return err_set(err, ERR_IO, "`enfilade secret %s` did not finish", w.at[2]);
    return WEXITSTATUS(status);
}

/* *ret stays NULL if the output is no JSON. */
static int run_for_json(const struct command *c, struct words w, json_t **ret, struct err *err)
{
    CLEANUP(buf_done) struct buf output = {.max = OUTPUT_MAX};
    TRY(run(c, w, BYTES_NONE, &output, err));
    if (output.len > 0)
        *ret = json_loadb((const char *)output.p, output.len, 0, NULL);
    return 0;
}

/* ---- the previous key */

static const char *text_of(const json_t *row, const char *member)
{
    const char *text = json_string_value(json_object_get(row, member));
    return text != NULL ? text : "";
}

/* Appends the rows of `secret list` to c->rows. */
static int list(struct command *c, bool is_of_removed, struct err *err)
{
    struct words w = {{"enfilade", "secret", "list", c->name, "--json"}, 5};
    if (is_of_removed)
        w.at[w.count++] = "--removed";

    json_auto_t *listing = NULL;
    TRY(run_for_json(c, w, &listing, err));
    if (json_array_extend(c->rows, json_object_get(listing, is_of_removed ? "removed" : "secrets")) != 0)
        return err_set(err, ERR_CONFIG, "`enfilade secret list` printed no list: install the same release of both");
    return 0;
}

static struct words put_words(const struct command *c, const char *name)
{
    struct words w = {{"enfilade", "secret", "put", name}, 4};
    add_option(&w, "--policy", c->policy);
    add_option(&w, "--operation", c->operation);
    add_option(&w, "--weakest", c->weakest);
    add_option(&w, "--expires", c->expires);
    add_option(&w, "--earlier", c->earlier);
    if (c->allows_outage)
        w.at[w.count++] = "--allow-outage";
    if (c->json)
        w.at[w.count++] = "--json";
    return w;
}

/* NAME/ID is a new secret and so inherits nothing, but it must not be easier to open than NAME. So `secret put` decides
 * which rules NAME may inherit, and both get those. */
static int inherit(struct command *c, struct err *err)
{
    struct words w = put_words(c, c->name);
    w.at[w.count++] = "--dry-run";
    TRY(run_for_json(c, w, &c->rules, err));

    c->policy = text_of(c->rules, "policy");
    c->operation = text_of(c->rules, "operation");
    c->weakest = text_of(c->rules, "weakest");
    if (!is_given(c->policy))
        return err_set(err, ERR_CONFIG, "`enfilade secret put` printed no rules: install the same release of both");
    return 0;
}

/* An owner usually cannot open the secret. So a key is recognised by its mark, or by its length together with a secret
 * NAME/ID. */
static int examine(struct command *c, struct err *err)
{
    const json_t *previous = NULL;
    struct wrapping_key_id id;
    bool has_copy = false, is_removed = false;

    TRY(list(c, false, err));
    const size_t current_count = json_array_size(c->rows);
    TRY(list(c, true, err));

    for (size_t i = 0; i < json_array_size(c->rows); i++) {
        const char *name = text_of(json_array_get(c->rows, i), "name");
        if (previous == NULL && str_equal(name, c->name)) {
            previous = json_array_get(c->rows, i);
            is_removed = i >= current_count;
        }
        has_copy = has_copy || wrapping_key_parse_full_name(bytes_str(name), c->name, &id) == 0;
    }

    if (previous == NULL)
        return 0;

    const uint64_t size = (uint64_t)json_integer_value(json_object_get(previous, "size"));
    c->is_rotation = text_of(previous, "bridge_key")[0] != '\0' || (has_copy && secret_kind_has_key_len(c->name, size));
    if (!c->is_rotation && !is_removed)
        return err_set(
            err, ERR_USAGE,
            "the secret '%s' exists and is not a key with a secret %s/ID, so nothing was stored. Choose "
            "another name. If a program has used it as a key, keep it, and see KEYS in `man enfilade-bridge`",
            c->name, c->name);
    return inherit(c, err);
}

/* ---- the new key */

static int put(const struct command *c, const char *name, struct err *err)
{
    CLEANUP(buf_done) struct buf output = {.max = OUTPUT_MAX};
    int rc = run(c, put_words(c, name), secret_borrow(c->value), &output, err);
    if (rc == 0 && !c->json && output.len > 0)
        (void)fwrite(output.p, 1, output.len, stdout);

    if (rc <= EXIT_INTEGRITY)
        return rc;

    /* The higher codes of `secret put` say that the value is stored, or may be. */
    if (!c->json && str_equal(name, c->name))
        (void)fprintf(stderr,
                      "enfilade-bridge: the new key may be current, so keep it. You can run this command again\n");
    return EXIT_UNAVAILABLE;
}

static int store(struct command *c, struct err *err)
{
    char full_name[SECRET_NAME_MAX + 1];
    TRY(examine(c, err));
    TRY(secret_setup(err));

    int rc = wrapping_key_generate(c->name, clock_system_now_ms(), &c->id, &c->value);
    if (rc != 0)
        return err_set(err, rc, "no key could be generated");

    wrapping_key_full_name(c->name, &c->id, full_name);
    TRY(put(c, full_name, err)); /* first, so that nothing is ever encrypted with a key that cannot be found again */
    TRY(put(c, c->name, err));

    if (c->json) /* names need no escaping */
        (void)printf("{\"name\":\"%s\",\"id\":\"%s\",\"secret\":\"%s\",\"rotated\":%s}\n", c->name, c->id.text,
                     full_name, c->is_rotation ? "true" : "false");
    else
        (void)printf("%s the key %s. Keep the secret %s as long as any data is encrypted with it.\n",
                     c->is_rotation ? "Rotated" : "Created", c->name, full_name);
    if (c->is_rotation && !c->json)
        (void)puts("Existing data still needs the earlier keys. \"Rotate a key\" in the manual's bridge.md has the "
                   "next steps.");
    if (fflush(stdout) != 0)
        return err_set(err, ERR_IO, "the key is stored, but stdout cannot be written");
    return 0;
}

int key_command(int argc, char **argv, struct err *err)
{
    struct command c = {.name = NULL};
    const struct cli_option table[] = {{"config", .value = &c.config},   {"key", .value = &c.owner_key},
                                       {"policy", .value = &c.policy},   {"operation", .value = &c.operation},
                                       {"weakest", .value = &c.weakest}, {"expires", .value = &c.expires},
                                       {"json", .flag = &c.json},        {"allow-outage", .flag = &c.allows_outage},
                                       {"earlier", .value = &c.earlier}};
    struct options parser = {
        .argc = argc, .argv = argv, .table = table, .count = COUNT_OF(table), .refuses_repeats = true};
    struct cli_list operands = {.count = 0};

    TRY(options_parse(&parser, &operands, err));
    if (operands.count != 1)
        return err_set(err, ERR_USAGE, "give the name of one key, such as shop/vault");
    if (c.earlier != NULL && !str_equal(c.earlier, "keep"))
        return err_set(err, ERR_USAGE,
                       "--earlier takes only keep here, because existing data needs the earlier keys. Once none does, "
                       "remove each with `enfilade secret rm NAME/ID`");
    c.name = operands.at[0];
    TRY(wrapping_key_check_name(c.name, err));

    c.rows = json_array();
    if (c.rows == NULL)
        return err_nomem(err);
    int rc = store(&c, err);

    secret_free(c.value);
    json_decref(c.rows);
    json_decref(c.rules);
    return rc;
}
