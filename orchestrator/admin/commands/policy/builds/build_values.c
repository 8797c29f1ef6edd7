/* build_values: checks each value as a line of a statement, and then sorts the lines. */
#include "orchestrator/admin/commands/policy/builds/build_values.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/evidence/boot_pcrs.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/commands/policy/evidence/expectation.h"
#include "orchestrator/cli/cli.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define LINES_MAX 96u /* the longest lines still fit into a statement */
#define LINE_SIZE 192u

struct lines {
    const struct evidence_format *format;
    char at[LINES_MAX][LINE_SIZE];
    size_t count;
};

static int add_line(struct lines *l, struct bytes key, const char *hex, struct err *err)
{
    char line[LINE_SIZE];
    if (snprintf(line, sizeof(line), "%.*s: %s", PRINTF_BYTES(key), hex) >= (int)sizeof(line))
        return err_set(err, ERR_FORMAT, "the value is too long");

    for (char *c = line; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    TRY(build_statement_check_value(l->format, bytes_str(line), err));

    for (size_t i = 0; i < l->count; i++)
        if (str_equal(l->at[i], line))
            return 0;
    if (l->count == LINES_MAX)
        return err_set(err, ERR_USAGE, "a statement may list %u values", LINES_MAX);
    memcpy(l->at[l->count++], line, sizeof(line));
    return 0;
}

static int add_argument(struct lines *l, const char *text, struct err *err)
{
    const char *equals = strchr(text, '=');
    if (equals == NULL)
        return err_set(err, ERR_FORMAT, "write KEY=HEX, such as measurement=HEX or pcrs.4=HEX");
    const char *hex = equals + 1 + (strncmp(equals + 1, "0x", 2) == 0 ? 2 : 0);
    return add_line(l, BYTES(text, (size_t)(equals - text)), hex, err);
}

static int add_rule(struct lines *l, const struct claim_rule *rule, const struct rule_value *t, struct err *err)
{
    for (size_t i = 0; i < t->count; i++) {
        char key[64];
        if (rule->kind == RULE_REGISTERS)
            (void)snprintf(key, sizeof(key), "%s.%u", rule->key, t->lists[i].index);
        else
            WORDS_COPY(key, rule->key);
        for (size_t v = 0; v < t->lists[i].count; v++) {
            TRY(add_line(l, bytes_str(key), t->lists[i].texts[v], err));
            if (t->lists[i].index == 4 && boot_pcrs_is_constant(t->lists[i].decoded[v]))
                (void)fputs("enfilade: warning: PCR 4 holds only the firmware's constant events, so a policy admits "
                            "any boot program unless it reads PCR 2 too\n",
                            stderr);
        }
    }
    return 0;
}

/* Returns NULL unless exactly one factor has the format. Without a format, every factor counts. */
static const struct reference *choose_factor(const struct expectation *w, const struct evidence_format *format)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const struct reference *chosen = NULL;
    size_t count = factors_leaves(&w->all, leaves), found = 0;
    for (size_t i = 0; i < count; i++) {
        if (format != NULL && evidence_of(leaves[i]) != format)
            continue;
        chosen = leaves[i]->terms;
        found++;
    }
    return found == 1 ? chosen : NULL;
}

/* Keys such as `allow` and `ak_roots` are left out, because only the policy decides on them. */
static int add_factor(struct lines *l, const struct expectation *w, struct err *err)
{
    const struct reference *want = choose_factor(w, l->format);
    if (want == NULL && l->format == NULL)
        return err_set(err, ERR_USAGE, "it has several factors: choose one with --format");
    if (want == NULL)
        return err_set(err, ERR_USAGE, "it must have exactly one factor of the format %s", l->format->name);

    l->format = want->known;
    for (size_t i = 0; l->format->rules[i].key != NULL; i++)
        if (build_measure_is_possible(&l->format->rules[i]))
            TRY(add_rule(l, &l->format->rules[i], &want->terms[i], err));
    return 0;
}

static int add_reference(struct lines *l, const char *path, struct bytes file, struct err *err)
{
    if (file.len > NOTE_MAX || boot_image_is_binary(file))
        return err_set(err, ERR_USAGE,
                       "%s: neither a unified kernel image nor the output of `enfilade policy reference`; if it is "
                       "text, save it as UTF-8",
                       path);

    CLEANUP(buf_done) struct buf text = {0};
    TRY(normalize_text(file, &text, NULL, err));
    if (text.len > 0 && memmem(text.p, text.len, "enfilade: ", 10) != NULL)
        return err_set(err, ERR_USAGE, "%s: this is a whole policy; give the output of `enfilade policy reference`",
                       path);

    CLEANUP(expectation_done) struct expectation w = {.policy = NULL};
    TRY(expectation_parse(&w, buf_view(&text), path, err));
    if (add_factor(l, &w, err) != 0)
        return err_wrap(err, cli_value(err->code, err), "%s", path);
    return 0;
}

/* If the boot program is in PCR 2, the value of PCR 4 is not signed. Otherwise a host's log could make a policy that
 * reads only PCR 4 admit any program. */
static int add_boot(struct lines *l, const struct boot_values *values, struct err *err)
{
    for (size_t i = 0; i < values->count; i++) {
        char key[64], hex[2 * HASH512_LEN + 1];
        (void)snprintf(key, sizeof(key), "%s.%u", boot_image_rule(l->format)->key, values->at[i].index);
        hex_encode(BYTES(values->at[i].value, values->digest_len), hex);
        if (values->at[i].index == 4 && values->boot_pcr != 4)
            (void)fprintf(
                stderr,
                "enfilade: the policy must have pcrs.2 in `measures`, and list PCR 4 in `pcrs` with the value %s\n",
                hex);
        else
            TRY(add_line(l, bytes_str(key), hex, err));
    }
    return 0;
}

/* The file is read only once, because it may be a pipe. */
static int add_file(struct lines *l, const char *path, const struct boot_image_options *boot, struct err *err)
{
    CLEANUP(buf_done) struct buf file = {0};
    TRY(file_read(path, BOOT_IMAGE_MAX, &file, err));

    struct boot_values values;
    TRY(boot_image_values(path, buf_view(&file), l->format, boot, &values, err));
    if (values.count > 0)
        return add_boot(l, &values, err);
    return add_reference(l, path, buf_view(&file), err);
}

static int compare_lines(const void *a, const void *b)
{
    return strcmp(a, b);
}

int build_values_collect(const struct cli_list *values, const struct cli_list *files,
                         const struct boot_image_options *boot, const struct evidence_format **format, struct buf *out,
                         struct err *err)
{
    struct lines l = {.format = *format};
    if (files->count == 0 && boot_image_has_options(boot))
        return err_set(err, ERR_USAGE, "--event-log, --needed-in and --loader require an image in --from");

    for (size_t i = 0; i < files->count; i++)
        TRY(add_file(&l, files->at[i], boot, err));
    if (l.format == NULL)
        return err_set(err, ERR_USAGE, "give the measurements with --from FILE, or with --format and --value");

    for (size_t i = 0; i < values->count; i++)
        if (add_argument(&l, values->at[i], err) != 0)
            return err_wrap(err, cli_value(err->code, err), "--value");
    if (l.count == 0)
        return err_set(err, ERR_USAGE, "there is no measurement to sign: give --value KEY=HEX");

    qsort(l.at, l.count, sizeof(l.at[0]), compare_lines);
    for (size_t i = 0; i < l.count; i++)
        buf_printf(out, "%s\n", l.at[i]);
    *format = l.format;
    if (!buf_ok(out))
        return err_set(err, ERR_USAGE, "the values do not fit into one statement");
    return 0;
}
