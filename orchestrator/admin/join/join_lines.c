/* join_lines: deletes every character that no line needs, and then reads what is between braces. */
#include "orchestrator/admin/join/join_lines.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "orchestrator/client/join/join_request.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define PUNCTUATION "{}:,+/=._-"
#define VALUE_SIZE 400
#define MARK ",hardware:"

struct label {
    char text[NAME_MAX_LEN + 32];
};

static struct label label_of(const char *field, const char *name)
{
    struct label label;
    (void)snprintf(label.text, sizeof(label.text), "%.11s of %.64s", field, name);
    return label;
}

static bool is_valid(const char *field, const char *value)
{
    struct note_key key;
    uint8_t hash[JOIN_FINGERPRINT_LEN / 2];
    if (str_equal(field, "key"))
        return note_key_parse(value, &key, NULL) == 0;
    return str_equal(field, "fingerprint") && hex_decode(bytes_str(value), hash, sizeof(hash)) == 0;
}

static int add_value(const char *field, const char *name, const char *value, json_t *lines, struct err *err)
{
    const struct label label = label_of(field, name);
    const char *earlier = json_string_value(json_object_get(lines, label.text));
    if (earlier != NULL && !str_equal(earlier, value))
        return err_set(err, ERR_USAGE, "two lines differ in the %s; ask its sender which one is right%s", label.text,
                       str_equal(field, "fingerprint")
                           ? ". A workload on a node's host needs a name of its own, from `enfilade enroll --name`"
                           : "");
    return json_object_set_new(lines, label.text, json_string(value)) == 0 ? 0 : err_nomem(err);
}

static int add_line(const char *line, json_t *lines, struct err *err)
{
    char name[NAME_MAX_LEN + 2] = "", field[12] = "", value[VALUE_SIZE] = "", end = '\0';
    (void)sscanf(line, "{name:%64[^,],%11[^:]:%399[^{}]%c", name, field, value, &end);

    char *mark = str_equal(field, "key") ? strstr(value, MARK) : NULL;
    const char *kind = mark != NULL ? mark + strlen(MARK) : NULL;
    if (mark != NULL)
        *mark = '\0';

    const bool is_kind_valid = kind == NULL || hardware_kind_from(bytes_str(kind)) != HARDWARE_NONE;
    if (end != '}' || !name_ok(bytes_str(name)) || !is_valid(field, value) || !is_kind_valid)
        return err_set(err, ERR_USAGE, "the line that begins with `%.30s` is damaged; copy it again from its sender",
                       line);

    TRY(add_value(field, name, value, lines, err));
    return kind != NULL ? add_value("hardware", name, kind, lines, err) : 0;
}

int join_lines_parse(struct bytes text, json_t *lines, struct err *err)
{
    CLEANUP(buf_done) struct buf plain = {0};
    if (normalize_text(text, &plain, NULL, err) != 0)
        return err_wrap(err, ERR_USAGE, "the lines");

    CLEANUP(buf_done) struct buf kept = {.max = plain.len + 1};
    for (size_t i = 0; i < plain.len; i++)
        if (isalnum(plain.p[i]) || memchr(PUNCTUATION, plain.p[i], strlen(PUNCTUATION)) != NULL)
            buf_u8(&kept, plain.p[i]);
    const char *at = buf_cstr(&kept);
    if (at == NULL)
        return err_nomem(err);

    if (strstr(at, "{fingerprint:") != NULL)
        return err_set(err, ERR_USAGE, "one line is that of a device CA, which only `enfilade plan` can add");
    for (at = strstr(at, "{name:"); at != NULL; at = strstr(at + 1, "{name:"))
        TRY(add_line(at, lines, err));
    return 0;
}

const json_t *join_lines_find(const json_t *lines, const char *field, const char *name)
{
    return json_object_get(lines, label_of(field, name).text);
}

json_t *join_lines_take(json_t *lines, const char *field, const char *name)
{
    const struct label label = label_of(field, name);
    json_t *value = json_incref(json_object_get(lines, label.text));
    (void)json_object_del(lines, label.text);
    return value;
}
