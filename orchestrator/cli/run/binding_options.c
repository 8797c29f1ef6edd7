/* binding_options: no message repeats what follows a '=', because a user may have written a value there. */
#include "orchestrator/cli/run/binding_options.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include <string.h>

struct context {
    struct bindings *all;
    struct sources *sources;
    struct err *err;
    bool only_writes;
};

static bool parse_name(const struct context *c, struct bytes text, variable_name ret)
{
    if (c->only_writes)
        return variable_name_of_file(text, ret);
    return variable_name_join(BYTES_NONE, text, ret);
}

/* `variable` is a valid name, or a prefix. */
static int add(const struct context *c, enum binding_kind kind, const char *option, const variable_name variable,
               struct binding **ret)
{
    if (c->all->count == BINDINGS_COUNT_MAX)
        return err_set(c->err, ERR_USAGE, "there are more than %d variables", BINDINGS_COUNT_MAX);
    if (kind != BINDING_FIELDS)
        for (size_t i = 0; i < c->all->count; i++)
            if (c->all->at[i].kind != BINDING_FIELDS && str_equal(c->all->at[i].variable, variable))
                return err_set(c->err, ERR_USAGE, "the variable %s is given twice", variable);

    *ret = &c->all->at[c->all->count++];
    (*ret)->kind = kind;
    (*ret)->option = option;
    memcpy((*ret)->variable, variable, strlen(variable));
    return 0;
}

static int read_reference(const struct context *c, struct binding *b, struct bytes text)
{
    TRY(secret_template_reference(text, &b->reference, c->err));
    return sources_add(c->sources, b->reference.name, "", c->err);
}

static int add_source_from_file(const struct context *c, const char *variable,
                                const struct secret_template_piece *reference, const char *path)
{
    char label[SOURCES_LABEL_MAX + 1];
    (void)snprintf(label, sizeof(label), "%s (line %zu of %s)", variable, reference->line, path);
    return sources_add(c->sources, reference->name, label, c->err);
}

/* ---- --env, --file and --template */

static int read_template(const struct context *c, struct binding *b, const char *path)
{
    struct secret_template_piece piece;
    size_t references = 0;
    b->path = path;
    if (file_read(path, (size_t)SECRET_MAX, &b->template, c->err) != 0)
        return c->err->code = ERR_USAGE;

    struct bytes text = buf_view(&b->template);
    for (struct secret_template_position at = {0}; at.offset < text.len;) {
        if (secret_template_next(text, &at, &piece, c->err) != 0)
            return err_wrap(c->err, ERR_USAGE, "%s", path);
        if (piece.name[0] != '\0')
            TRY(add_source_from_file(c, b->variable, &piece, path));
        references += piece.name[0] != '\0';
    }

    if (references == 0)
        return err_set(c->err, ERR_USAGE, "%s names no secret: write {{ NAME }} in it, and save it as UTF-8", path);
    return 0;
}

static int read_list(const struct context *c, enum binding_kind kind, const char *option,
                     const struct cli_long_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        const char *text = list->at[i], *equals = strchr(text, '=');
        struct binding *b = NULL;
        variable_name variable;
        const char *source = kind == BINDING_TEMPLATE ? "FILE" : "SECRET";
        const bool has_name = equals != NULL && parse_name(c, BYTES(text, (size_t)(equals - text)), variable);
        if (!has_name && c->only_writes)
            return err_set(c->err, ERR_USAGE, "%s: write NAME=%s; " VARIABLE_NAME_FILE_RULE, option, source);
        if (!has_name)
            return err_set(c->err, ERR_USAGE,
                           "%s: write VARIABLE=%s, with letters, digits and _ in the variable's name", option, source);

        TRY(add(c, kind, option, variable, &b));
        int rc;
        if (kind == BINDING_TEMPLATE)
            rc = read_template(c, b, equals + 1);
        else
            rc = read_reference(c, b, bytes_str(equals + 1));
        if (rc != 0)
            return err_wrap(c->err, rc, "%s %s", option, variable);
    }
    return 0;
}

/* ---- --env-from */

static int read_listed_fields(const struct context *c, struct bytes prefix, struct bytes name, const char *list)
{
    for (;; list++) {
        struct bytes field = BYTES(list, strcspn(list, ","));
        struct binding *b = NULL;
        variable_name variable;
        if (!variable_name_join(prefix, field, variable))
            return err_set(c->err, ERR_USAGE,
                           "separate the fields with commas; " VARIABLE_NAME_RULE "; for another field, use --env");

        TRY(add(c, BINDING_ENV, "--env-from", variable, &b));
        TRY(read_reference(c, b, name));
        memcpy(b->reference.field, field.p, field.len);
        list += field.len;
        if (*list == '\0')
            return 0;
    }
}

/* [PREFIX=]NAME[#FIELD,...] */
static int read_env_from(const struct context *c, const char *text)
{
    size_t len = strcspn(text, "=#");
    struct bytes prefix = BYTES(text, text[len] == '=' ? len : 0);
    const char *name = text[len] == '=' ? text + len + 1 : text, *mark = strchr(name, '#');
    if (mark != NULL)
        return read_listed_fields(c, prefix, BYTES(name, (size_t)(mark - name)), mark + 1);

    struct binding *b = NULL;
    variable_name variable;
    if (!variable_name_join(BYTES_NONE, prefix, variable))
        return err_set(c->err, ERR_USAGE,
                       "give a prefix, as in APP_=NAME, or list the fields, as in NAME#DB_USER,DB_PASSWORD. Otherwise "
                       "whoever stores the secret could set variables such as LD_PRELOAD");

    TRY(variable_name_check_prefix(variable, c->err));
    TRY(add(c, BINDING_FIELDS, "--env-from", variable, &b));
    return read_reference(c, b, bytes_str(name));
}

/* ---- --env-file */

static void append(void *arg, struct bytes piece)
{
    buf_put(arg, piece);
}

/* A value on a line of its own looks like a variable if it ends with the padding of base64. */
static bool may_be_base64(const struct field *line)
{
    return line->raw.len == 0 || line->raw.p[0] == '=';
}

/* Without the quotes, the name may have been forgotten. */
static bool is_empty_variable(const struct field *line)
{
    return bytes_is(line->raw, "\"\"") || bytes_is(line->raw, "''");
}

static int read_line(const struct context *c, const struct field *line, const char *path)
{
    struct binding *b = NULL;
    variable_name variable;
    if (!parse_name(c, bytes_str(line->key), variable))
        return err_set(c->err, ERR_USAGE, "%s", c->only_writes ? VARIABLE_NAME_FILE_RULE : VARIABLE_NAME_RULE);

    const enum binding_kind kind = c->only_writes ? BINDING_FILE : BINDING_ENV;
    if (is_empty_variable(line))
        return add(c, kind, "--env-file", variable, &b);

    struct secret_template_piece reference;
    CLEANUP(buf_done) struct buf text = {.max = (size_t)SECRET_MAX};
    bool is_valid = field_write(line, append, &text, NULL) == 0 && buf_ok(&text) &&
                    secret_template_reference(buf_view(&text), &reference, NULL) == 0;
    if (!is_valid)
        return err_set(c->err, ERR_USAGE,
                       "write %s=NAME, or NAME#FIELD for a field, where NAME is a secret's name and not its value "
                       "(`enfilade secret import` stores a file of values); " SECRET_NAME_RULE,
                       may_be_base64(line) ? "VARIABLE" : variable);

    TRY(add(c, kind, "--env-file", variable, &b));
    b->path = path;
    b->reference = reference;
    b->reference.line = line->line;
    return add_source_from_file(c, variable, &b->reference, path);
}

static int read_lines(const struct context *c, struct bytes text, const char *path)
{
    struct fields lines;
    struct field line;
    size_t count = 0;
    TRY(fields_init(&lines, text, c->err));
    while (fields_next(&lines, &line)) {
        if (read_line(c, &line, path) != 0)
            return err_wrap(c->err, ERR_USAGE, "line %zu", line.line);
        count += !is_empty_variable(&line);
    }
    if (count == 0)
        return err_set(c->err, ERR_USAGE, "it names no secret: write lines such as PASSWORD=shop/db");
    return 0;
}

static int read_env_file(const struct context *c, const char *path)
{
    CLEANUP(buf_done) struct buf text;
    if (file_read(path, (size_t)SECRET_MAX, &text, c->err) != 0)
        return err_wrap(c->err, ERR_USAGE, "--env-file");
    if (read_lines(c, buf_view(&text), path) != 0)
        return err_wrap(c->err, ERR_USAGE, "--env-file %s", path);
    return 0;
}

bool binding_options_are_empty(const struct binding_options *o)
{
    return o->env.count + o->file.count + o->template.count + o->env_from.count + o->env_file.count == 0;
}

int binding_options_read(const struct binding_options *o, bool only_writes, struct bindings *all,
                         struct sources *sources, struct err *err)
{
    const struct context c = {all, sources, err, only_writes};
    TRY(read_list(&c, BINDING_ENV, "--env", &o->env));
    TRY(read_list(&c, BINDING_FILE, "--file", &o->file));
    TRY(read_list(&c, BINDING_TEMPLATE, "--template", &o->template));

    for (size_t i = 0; i < o->env_from.count; i++)
        if (read_env_from(&c, o->env_from.at[i]) != 0)
            return err_wrap(err, ERR_USAGE, "--env-from");
    for (size_t i = 0; i < o->env_file.count; i++)
        TRY(read_env_file(&c, o->env_file.at[i]));
    return 0;
}
