/* remote_config: writes client.yaml. The pinned root has its version in its file name, so that one atomic write of
 * client.yaml changes both the file and the hash. */
#include "orchestrator/admin/remote/remote_config.h"
#include "common/base/file.h"
#include "common/base/normalize.h"
#include "common/documents/parts_files.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/remote/remote_cache.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define ROOT_NAME_MAX 64u
#define FIRST_ROOT_LINE "\n# first-root-hash: "

static struct path directory_of(const char *file)
{
    const struct bytes parent = parts_dir_of(file);
    struct path directory;
    (void)snprintf(directory.text, sizeof(directory.text), "%.*s", (int)parent.len, (const char *)parent.p);
    return directory;
}

static int write_root(const char *config, const struct document *root, char ret_name[ROOT_NAME_MAX], struct err *err)
{
    char hex[9];
    hex_encode(BYTES(root->hash, 4), hex);
    (void)snprintf(ret_name, ROOT_NAME_MAX, "root-%" PRIu64 "-%s.note", root->version, hex);
    return file_write(path_in(directory_of(config).text, ret_name).text, root->note, 0644, err);
}

static void put_pin(const char *root_name, const struct document *root, struct buf *out)
{
    buf_printf(out, "root: %s\nroot_hash: \"", root_name);
    buf_hex(out, BYTES_OF(root->hash));
    buf_str(out, "\"\n");
}

static int put_quoted(const char *key, const char *value, struct buf *out, struct err *err)
{
    buf_printf(out, "%s: \"", key);
    for (const char *c = value; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return err_set(err, ERR_USAGE, "the path for `%s` must not contain control characters", key);
        buf_printf(out, "%s%c", *c == '"' || *c == '\\' ? "\\" : "", *c);
    }
    buf_str(out, "\"\n");
    return 0;
}

static int write_text(const char *path, const struct buf *text, struct err *err)
{
    struct stat st;
    if (!buf_ok(text))
        return err_set(err, ERR_CONFIG, "%s would be too long", path);
    return file_write(path, buf_view(text), stat(path, &st) == 0 ? st.st_mode & 0777 : 0644, err);
}

static int fill_cache(const char *directory, const struct shelf *shelf, struct err *err)
{
    const struct remote_state state = {.shelf = (struct shelf *)(uintptr_t)shelf};
    int lock;
    TRY(path_make_directories(directory, 0700, err));
    TRY(path_lock(directory, LOCK_EX, &lock, err));
    int rc = remote_cache_write(directory, &state, err);
    (void)close(lock);
    return rc;
}

static int compose(const struct remote_config *c, const struct document *root, struct buf *out, struct err *err)
{
    const char *cache = c->cache != NULL ? c->cache : "cache";
    const struct path directory = directory_of(c->path), cache_path = path_in(directory.text, cache);
    char root_name[ROOT_NAME_MAX];
    TRY(path_make_directories(directory.text, 0700, err));
    TRY(write_root(c->path, root, root_name, err));
    TRY(fill_cache(cache_path.text, c->shelf, err));
    buf_printf(out, "enfilade: client/v1\nnetwork: %s\n", root->network);
    put_pin(root_name, root, out);
    buf_str(out, "connected: yes\n");
    TRY(put_quoted("documents", cache, out, err));
    if (c->key != NULL)
        TRY(put_quoted("key", c->key, out, err));
    buf_str(out, c->extra != NULL ? c->extra : "");
    return 0;
}

/* ---- changing a line */

static bool has_key(struct bytes line, const char *key)
{
    size_t len = strlen(key);
    return line.len > len && memcmp(line.p, key, len) == 0 && (line.p[len] == ':' || line.p[len] == ' ');
}

/* Replaces the top-level lines of these keys with `lines`, which go to the end if there were none. Returns how many
 * lines were replaced. */
static size_t replace_lines(struct bytes text, const char *key, const char *other_key, struct bytes lines,
                            struct buf *out)
{
    struct cursor rest = {text};
    size_t count = 0;
    bool is_replacing = false;
    while (rest.left.len > 0) {
        struct bytes line = rest.left;
        if (cursor_line(&rest, &line) != 0) /* the last line has no newline */
            rest.left = BYTES_NONE;
        if (is_replacing && line.len > 0 && line.p[0] == ' ') /* the value continues on this line */
            continue;
        is_replacing = has_key(line, key) || has_key(line, other_key);
        if (!is_replacing) {
            buf_put(out, line);
            buf_str(out, "\n");
        } else if (count++ == 0) {
            buf_put(out, lines);
        }
    }
    if (count == 0)
        buf_put(out, lines);
    return count;
}

static int edit(const char *path, const char *key, const char *other_key, const struct buf *lines, size_t expected,
                struct err *err)
{
    struct buf typed, text = {0}, edited;
    buf_init(&edited, CONFIG_FILE_MAX);
    int rc = file_read(path, CONFIG_FILE_MAX, &typed, err);
    if (rc == 0)
        rc = normalize_text(buf_view(&typed), &text, NULL, err);
    if (rc == 0 && replace_lines(buf_view(&text), key, other_key, buf_view(lines), &edited) != expected)
        rc = err_set(err, ERR_CONFIG, "%s cannot be edited automatically; change it so that it says:\n%.*s", path,
                     (int)lines->len - 1, (const char *)lines->p);
    if (rc == 0)
        rc = write_text(path, &edited, err);
    buf_done(&typed);
    buf_done(&text);
    buf_done(&edited);
    return rc;
}

int remote_config_pin(const char *path, const struct document *root, struct err *err)
{
    char root_name[ROOT_NAME_MAX];
    struct buf lines;
    TRY(write_root(path, root, root_name, err));
    buf_init(&lines, CONFIG_FILE_MAX);
    put_pin(root_name, root, &lines);
    int rc =
        buf_ok(&lines) ? edit(path, "root", "root_hash", &lines, 2, err) : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&lines);
    return rc;
}

bool remote_config_first_root(const char *path, uint8_t ret_hash[HASH_LEN])
{
    const size_t head_len = strlen(FIRST_ROOT_LINE), hex_len = (size_t)2 * HASH_LEN;
    struct buf text = {0};
    const uint8_t *line = NULL;
    if (file_read(path, CONFIG_FILE_MAX, &text, NULL) == 0 && text.len > 0)
        line = memmem(text.p, text.len, FIRST_ROOT_LINE, head_len);
    bool is_found = line != NULL && (size_t)(text.p + text.len - line) >= head_len + hex_len &&
                    hex_decode(BYTES(line + head_len, hex_len), ret_hash, HASH_LEN) == 0;
    buf_done(&text);
    return is_found;
}

int remote_config_keep_first_root(const char *path, const uint8_t hash[HASH_LEN], struct err *err)
{
    uint8_t kept[HASH_LEN];
    struct buf line;
    if (remote_config_first_root(path, kept))
        return 0;
    buf_init(&line, CONFIG_FILE_MAX);
    buf_str(&line, &FIRST_ROOT_LINE[1]);
    buf_hex(&line, BYTES(hash, HASH_LEN));
    buf_str(&line, "\n");
    int rc = buf_ok(&line) ? edit(path, "# first-root-hash", "# first-root-hash", &line, 0, err)
                           : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&line);
    return rc;
}

static int set_key(const char *path, const char *key, bool has_one, struct err *err)
{
    struct buf line;
    buf_init(&line, CONFIG_FILE_MAX);
    int rc = put_quoted("key", key, &line, err);
    if (rc == 0)
        rc = buf_ok(&line) ? edit(path, "key", "key", &line, has_one, err) : err_set(err, ERR_NOMEM, "out of memory");
    buf_done(&line);
    return rc;
}

static int update(const struct remote_config *c, const struct document *root, struct err *err)
{
    TRY(fill_cache(c->existing->documents, c->shelf, err));
    TRY(remote_config_pin(c->path, root, err));
    return c->key != NULL ? set_key(c->path, c->key, c->existing->key != NULL, err) : 0;
}

int remote_config_write(const struct remote_config *c, struct err *err)
{
    const struct document *root = shelf_find(c->shelf, DOCUMENT_ROOT, BYTES_NONE);
    struct buf text;
    if (root == NULL || shelf_find(c->shelf, DOCUMENT_ROSTER, BYTES_NONE) == NULL)
        return err_set(err, ERR_DOCUMENTS, "a connected configuration needs the root and the roster");
    if (c->existing != NULL)
        return update(c, root, err);
    buf_init(&text, CONFIG_FILE_MAX);
    int rc = compose(c, root, &text, err);
    if (rc == 0)
        rc = write_text(c->path, &text, err);
    buf_done(&text);
    return rc;
}
