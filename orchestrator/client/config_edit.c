/* config_edit: works line by line, because a YAML library would drop the comments. */
#include "orchestrator/client/config_edit.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/normalize.h"
#include "common/base/yaml.h"
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int config_edit_read(const char *path, struct buf *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf typed;
    buf_init(ret, CONFIG_EDIT_MAX);
    TRY(file_read(path, CONFIG_EDIT_MAX, &typed, err));

    int rc = normalize_text(buf_view(&typed), ret, NULL, err);
    if (rc != 0)
        buf_done(ret);
    return rc;
}

/* Puts `lines` in place of the key's lines, or at the end. */
static void replace(struct buf *text, const char *key, const char *lines)
{
    struct cursor c = {buf_view(text)};
    size_t len = strlen(key);
    bool is_inside = false;
    struct buf kept = {.max = CONFIG_EDIT_MAX};
    kept.failed = text->failed;

    while (c.left.len > 0) {
        struct bytes line = c.left;
        if (cursor_line(&c, &line) != 0)
            c.left = BYTES_NONE;

        bool is_comment = line.len == 0 || line.p[0] == '#';
        bool starts_key = !is_comment && strchr(" -]}", line.p[0]) == NULL;
        if (starts_key)
            is_inside = line.len > len && memcmp(line.p, key, len) == 0 && strchr(": ", line.p[len]) != NULL;

        if (is_comment || !is_inside) {
            buf_printf(&kept, "%.*s\n", PRINTF_BYTES(line));
        } else {
            buf_str(&kept, lines);
            lines = "";
        }
    }

    buf_str(&kept, lines);
    buf_done(text);
    *text = kept;
}

void config_edit_drop(struct buf *text, const char *key)
{
    replace(text, key, "");
}

void config_edit_set(struct buf *text, const char *key, const char *format, ...)
{
    char value[2 * PATH_MAX], lines[3 * PATH_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(value, sizeof(value), format, args);
    va_end(args);

    (void)snprintf(lines, sizeof(lines), "%.64s:%s%s\n", key, value[0] == '\n' ? "" : " ", value);
    replace(text, key, lines);
}

/* If `replace` did not understand the layout, a key appears twice, and the scan detects that. */
int config_edit_write(const char *path, struct buf *text, struct err *err)
{
    struct stat st;
    const unsigned mode = stat(path, &st) == 0 ? st.st_mode & 0777 : 0644;

    int rc = 0;
    if (!buf_ok(text))
        rc = err_set(err, ERR_CONFIG, "%s would be longer than %u bytes", path, CONFIG_EDIT_MAX);
    else if (yaml_scan(buf_view(text), true, NULL) != 0)
        rc = err_set(err, ERR_CONFIG, "%s cannot be edited: start each key on its own line", path);
    else
        rc = file_write(path, buf_view(text), mode, err);

    buf_done(text);
    return rc;
}

static void hash_file(const char *path, uint8_t ret[HASH_LEN])
{
    CLEANUP(buf_done) struct buf text = {0};
    if (file_read(path, CONFIG_EDIT_MAX, &text, NULL) == 0)
        sha256(buf_view(&text), ret);
}

void config_edit_state(const char *config, const char *other, const char *key, uint8_t ret[HASH_LEN])
{
    uint8_t state[2 * HASH_LEN + 1] = {access(key, F_OK) == 0};
    hash_file(config, state + 1);
    hash_file(other, state + 1 + HASH_LEN);
    sha256(BYTES_OF(state), ret);
}
