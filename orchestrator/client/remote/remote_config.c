/* remote_config: writes client.yaml. The pinned root has its version in its file name, so that one atomic write of
 * client.yaml changes both the file and the hash. */
#include "orchestrator/client/remote/remote_config.h"
#include "common/base/cleanup.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/parts_files.h"
#include "orchestrator/client/config_edit.h"
#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote_cache.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define ROOT_NAME_MAX 64u
#define FIRST_ROOT_KEY "# first-root-hash"
#define EARLIER_KEY_KEY "# earlier-key"
#define FIRST_ROOT_LINE "\n" FIRST_ROOT_KEY ": "

static struct path directory_of(const char *file)
{
    const struct bytes parent = parts_dir_of(file);
    struct path directory;
    WORDS_COPY_BYTES(directory.text, parent);
    return directory;
}

static int write_root(const char *config, const struct document *root, char ret_name[ROOT_NAME_MAX], struct err *err)
{
    char hex[9];
    hex_encode(BYTES(root->hash, 4), hex);
    (void)snprintf(ret_name, ROOT_NAME_MAX, "root-%" PRIu64 "-%s.note", root->version, hex);
    return file_write(path_in(directory_of(config).text, ret_name).text, root->note, 0644, err);
}

static void set_pin(const char *root_name, const struct document *root, struct buf *text)
{
    config_edit_set(text, "root", "%s", root_name);
    config_edit_set(text, "root_hash", "\"%s\"", hex_text(BYTES_OF(root->hash)).text);
}

static int set_quoted(const char *key, const char *value, struct buf *text, struct err *err)
{
    char escaped[PATH_MAX + 2];
    size_t len = 0;
    for (const char *c = value; *c != '\0'; c++) {
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return err_set(err, ERR_USAGE, "the path for `%s` must not contain control characters", key);
        if (len >= PATH_MAX)
            return err_set(err, ERR_USAGE, "the path for `%s` is too long", key);
        if (*c == '"' || *c == '\\')
            escaped[len++] = '\\';
        escaped[len++] = *c;
    }

    config_edit_set(text, key, "\"%.*s\"", (int)len, escaped);
    return 0;
}

static int fill_cache(const char *directory, const struct shelf *shelf, struct err *err)
{
    const struct remote_state state = {.shelf = (struct shelf *)(uintptr_t)shelf};
    CLEANUP(descriptor_close) int lock = -1;
    TRY(path_make_directories(directory, 0700, err));
    TRY(path_lock(directory, LOCK_EX, &lock, err));
    return remote_cache_write(directory, &state, err);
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
    set_pin(root_name, root, out);
    buf_str(out, "connected: yes\n");
    TRY(set_quoted("documents", cache, out, err));
    if (c->key != NULL)
        TRY(set_quoted("key", c->key, out, err));
    buf_str(out, c->extra != NULL ? c->extra : "");
    return 0;
}

/* ---- changing a line */

int remote_config_pin(const char *path, const struct document *root, struct err *err)
{
    char root_name[ROOT_NAME_MAX];
    struct buf text;
    TRY(write_root(path, root, root_name, err));
    TRY(config_edit_read(path, &text, err));
    set_pin(root_name, root, &text);
    return config_edit_write(path, &text, err);
}

bool remote_config_first_root(const char *path, uint8_t ret_hash[HASH_LEN])
{
    const size_t head_len = strlen(FIRST_ROOT_LINE), hex_len = (size_t)2 * HASH_LEN;
    CLEANUP(buf_done) struct buf text = {0};
    const uint8_t *line = NULL;
    if (file_read(path, CONFIG_FILE_MAX, &text, NULL) == 0 && text.len > 0)
        line = memmem(text.p, text.len, FIRST_ROOT_LINE, head_len);

    return line != NULL && (size_t)(text.p + text.len - line) >= head_len + hex_len &&
           hex_decode(BYTES(line + head_len, hex_len), ret_hash, HASH_LEN) == 0;
}

int remote_config_keep_first_root(const char *path, const uint8_t hash[HASH_LEN], struct err *err)
{
    uint8_t kept[HASH_LEN];
    struct buf text;
    if (remote_config_first_root(path, kept))
        return 0;

    TRY(config_edit_read(path, &text, err));
    config_edit_set(&text, FIRST_ROOT_KEY, "%s", hex_text(BYTES(hash, HASH_LEN)).text);
    return config_edit_write(path, &text, err);
}

/* Undoes set_quoted. */
static struct path unquote(struct bytes quoted)
{
    struct path path = {""};
    size_t len = 0;
    for (size_t i = 1; i + 1 < quoted.len && len + 1 < sizeof(path.text); i++) {
        i += quoted.p[i] == '\\';
        path.text[len++] = (char)quoted.p[i];
    }
    return path;
}

bool remote_config_earlier_key(const char *path, struct path *ret)
{
    CLEANUP(buf_done) struct buf text = {0};
    struct bytes line;
    if (file_read(path, CONFIG_FILE_MAX, &text, NULL) != 0)
        return false;

    for (struct cursor c = {buf_view(&text)}; cursor_line(&c, &line) == 0;)
        if (bytes_take_prefix(&line, EARLIER_KEY_KEY ": ")) {
            *ret = unquote(line);
            return true;
        }
    return false;
}

static int set_key(const struct remote_config *c, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(config_edit_read(c->path, &text, err));

    TRY(set_quoted("key", c->key, &text, err));
    if (c->earlier_key != NULL)
        TRY(set_quoted(EARLIER_KEY_KEY, c->earlier_key, &text, err));
    return config_edit_write(c->path, &text, err);
}

static int update(const struct remote_config *c, const struct document *root, struct err *err)
{
    TRY(fill_cache(c->existing->documents, c->shelf, err));
    TRY(remote_config_pin(c->path, root, err));
    if (c->key != NULL)
        TRY(set_key(c, err));
    return 0;
}

int remote_config_write(const struct remote_config *c, struct err *err)
{
    const struct document *root = c->root != NULL ? c->root : shelf_root(c->shelf);
    if (root == NULL || shelf_roster(c->shelf) == NULL)
        return err_set(err, ERR_DOCUMENTS, "a connected configuration needs the root and the roster");
    if (c->existing != NULL)
        return update(c, root, err);

    CLEANUP(buf_done) struct buf text = {.max = CONFIG_FILE_MAX};
    TRY(compose(c, root, &text, err));
    return config_edit_write(c->path, &text, err);
}
