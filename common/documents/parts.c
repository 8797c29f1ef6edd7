/* parts: loads an index and the parts that it names. */
#include "common/documents/parts.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#define INDEX_LINE_LEN (2u * HASH_LEN + 1u)

/* ---- directories */

void parts_dirs_add(struct parts_dirs *f, struct bytes folder)
{
    for (size_t i = 0; i < PARTS_DIRS_MAX; i++)
        if (f->at[i] != NULL && bytes_is(folder, f->at[i]))
            return;

    /* If the copy fails, the directory is just not searched. */
    free(f->at[f->next]);
    f->at[f->next] = strndup((const char *)folder.p, folder.len);
    f->next = (f->next + 1) % PARTS_DIRS_MAX;
}

void parts_dirs_done(struct parts_dirs *f)
{
    for (size_t i = 0; i < PARTS_DIRS_MAX; i++)
        free(f->at[i]);
}

struct bytes parts_dir_of(const char *path)
{
    const char *slash = strrchr(path, '/');
    if (slash == NULL)
        return bytes_str(".");
    return BYTES(path, slash == path ? 1 : (size_t)(slash - path));
}

/* ---- creating and freeing */

int parts_new(enum part_list list, const uint8_t hash[HASH_LEN], struct parts **ret)
{
    struct parts *p = calloc(1, sizeof(*p));
    if (p == NULL)
        return ERR_NOMEM;

    p->list = list;
    p->refs = 1;
    memcpy(p->hash, hash, HASH_LEN);
    *ret = p;
    return 0;
}

int parts_from_text(struct bytes text, const char *source, struct parts **ret, struct err *err)
{
    *ret = NULL;
    bool is_inventory = bytes_start_with(text, "enfilade: inventory/v1\n");
    if (!is_inventory && !bytes_start_with(text, "enfilade: status/v1\n"))
        return 0;

    struct cursor c = {text};
    struct bytes line;
    uint8_t hash[HASH_LEN];
    bool is_named = false;
    for (size_t number = 1; cursor_line(&c, &line) == 0; number++) {
        if (!bytes_take_prefix(&line, PARTS_LINE))
            continue;
        if (is_named || hex_decode(line, hash, HASH_LEN) != 0)
            return err_set(err, ERR_FORMAT, "%s: line %zu: " PARTS_LINE "needs 64 hex digits, and may appear only once",
                           source, number);
        is_named = true;
    }

    if (is_named && parts_new(is_inventory ? PART_DEVICES : PART_REVOKED, hash, ret) != 0)
        return err_set(err, ERR_NOMEM, "%s: out of memory", source);
    return 0;
}

struct parts *parts_ref(struct parts *p)
{
    p->refs++;
    return p;
}

void parts_unref(struct parts *p)
{
    if (p == NULL)
        return;

    p->refs--;
    if (p->refs > 0)
        return;

    for (unsigned i = 0; i < p->count; i++)
        part_unref(p->at[i]);
    parts_dirs_done(&p->folders);
    free(p->hashes);
    free(p->at);
    free(p);
}

/* ---- adding parts */

bool parts_is_text(struct bytes text)
{
    return bytes_start_with(text, PARTS_FIRST_LINE) || bytes_start_with(text, PART_FIRST_LINE);
}

/* The tables are not used until the caller sets p->count. */
static bool allocate_tables(struct parts *p, size_t count)
{
    free(p->hashes);
    free(p->at);
    p->hashes = calloc(count, sizeof(*p->hashes));
    p->at = calloc(count, sizeof(*p->at));
    return p->hashes != NULL && p->at != NULL;
}

static int add_index(struct parts *p, struct bytes text, const char *source, struct err *err)
{
    const size_t head = strlen(PARTS_FIRST_LINE);
    size_t count = bytes_start_with(text, PARTS_FIRST_LINE) ? (text.len - head) / INDEX_LINE_LEN : 0;
    if (count == 0 || count > PARTS_MAX || text.len != head + count * INDEX_LINE_LEN)
        return err_set(err, ERR_FORMAT, "%s: not an index of 1 to %u parts", source, PARTS_MAX);

    if (!allocate_tables(p, count))
        return err_set(err, ERR_NOMEM, "%s: out of memory", source);
    for (size_t i = 0; i < count; i++) {
        const uint8_t *line = text.p + head + i * INDEX_LINE_LEN;
        if (line[INDEX_LINE_LEN - 1] != '\n' ||
            hex_decode(BYTES(line, INDEX_LINE_LEN - 1), p->hashes[i], HASH_LEN) != 0)
            return err_set(err, ERR_FORMAT, "%s: line %zu: not a hash", source, i + 2);
    }

    p->count = (unsigned)count;
    return 0;
}

static bool add_part(struct parts *p, struct part *part)
{
    if (p->row_count + part->count > PARTS_ROWS_MAX)
        return false;
    p->at[part->number] = part_ref(part);
    p->row_count += part->count;
    p->held++;
    return true;
}

/* Parts are not signed. Only the hash in the index shows that a part belongs to the signed document. */
static bool is_missing_part(const struct parts *p, struct bytes text, const uint8_t hash[HASH_LEN])
{
    enum part_list list;
    unsigned number, of;
    if (part_peek(text, &list, &number, &of) != 0 || list != p->list || of != p->count)
        return false;
    return p->at[number] == NULL && hash_equal(hash, p->hashes[number]);
}

int parts_add(struct parts *p, struct bytes text, const char *source, struct err *err)
{
    uint8_t hash[HASH_LEN];
    sha256(text, hash);
    if (p->count == 0 && hash_equal(hash, p->hash))
        return add_index(p, text, source, err);
    if (!is_missing_part(p, text, hash))
        return err_set(err, ERR_NOT_FOUND, "%s: not one of the parts that are missing", source);

    struct part *part = NULL;
    TRY(part_parse(text, source, &part, err));
    bool fits = add_part(p, part);
    part_unref(part);
    if (!fits)
        return err_set(err, ERR_FULL, "%s: more than %u rows in all parts", source, PARTS_ROWS_MAX);
    return 0;
}

bool parts_have_in_common(const struct parts *p, const struct parts *other, unsigned number)
{
    return other != NULL && other->list == p->list && other->count == p->count &&
           hash_equal(other->hashes[number], p->hashes[number]);
}

void parts_share(struct parts *p, const struct parts *from)
{
    if (from == NULL || from->count == 0)
        return;

    bool needs_same_index = p->count == 0 && hash_equal(p->hash, from->hash);
    if (needs_same_index && allocate_tables(p, from->count)) {
        memcpy(p->hashes, from->hashes, from->count * sizeof(*p->hashes));
        p->count = from->count;
    }

    for (unsigned i = 0; i < p->count; i++)
        if (p->at[i] == NULL && parts_have_in_common(p, from, i) && from->at[i] != NULL)
            (void)add_part(p, from->at[i]); /* a part beyond the limit stays missing, and parts_add refuses it */
}

bool parts_is_complete(const struct parts *p)
{
    return p == NULL || (p->count > 0 && p->held == p->count);
}

size_t parts_missing(const struct parts *p, const uint8_t **ret, size_t max)
{
    size_t count = 0;
    if (p->count == 0 && max > 0)
        ret[count++] = p->hash;
    for (unsigned i = 0; i < p->count && count < max; i++)
        if (p->at[i] == NULL)
            ret[count++] = p->hashes[i];
    return count;
}

int parts_path(const char *folder, const uint8_t hash[HASH_LEN], struct buf *ret, struct err *err)
{
    buf_init(ret, PATH_MAX);
    buf_printf(ret, "%s/" PARTS_DIR "/", folder);
    buf_hex(ret, BYTES(hash, HASH_LEN));
    buf_str(ret, ".part");
    if (buf_cstr(ret) == NULL)
        return err_set(err, ERR_TOO_LONG, "%.200s: the path is too long", folder);
    return 0;
}

static int add_file(struct parts *p, const char *folder, const uint8_t hash[HASH_LEN], struct err *why)
{
    CLEANUP(buf_done) struct buf path;
    TRY(parts_path(folder, hash, &path, why));
    CLEANUP(buf_done) struct buf text = {0};
    TRY(file_read(buf_cstr(&path), DOCUMENT_MAX, &text, why));

    int rc = parts_add(p, buf_view(&text), buf_cstr(&path), why);
    if (rc == ERR_NOT_FOUND)
        return err_set(
            why, ERR_INTEGRITY,
            "%s was modified: delete it, and a connected machine fetches it again; otherwise copy it from a node",
            buf_cstr(&path));
    return rc;
}

int parts_add_file(struct parts *p, const char *folder, const uint8_t hash[HASH_LEN], struct err *err)
{
    struct err why = {0};
    int rc = add_file(p, folder, hash, &why);
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

/* ---- using */

/* `slot` is where the part will be stored, or NULL for the index. It is checked because a misnamed file may hold a
 * different missing part. */
static int load_from_dirs(struct parts *p, const uint8_t hash[HASH_LEN], struct part *const *slot, struct err *err)
{
    struct err damaged = {0};
    for (size_t i = 0; i < PARTS_DIRS_MAX; i++) {
        if (p->folders.at[i] == NULL)
            continue;
        struct err why = {0};
        int rc = parts_add_file(p, p->folders.at[i], hash, &why);
        if (rc == 0 && (slot == NULL || *slot != NULL))
            return 0;
        if (rc != 0 && rc != ERR_NOT_FOUND)
            damaged = why;
    }

    if (damaged.code != 0)
        return err_set(err, ERR_DOCUMENTS, "%s", damaged.text);

    return err_set(err, ERR_DOCUMENTS,
                   "a part of the %s is missing here (" PARTS_DIR "/%s.part): "
                   "the directory `" PARTS_DIR "` must be next to the document",
                   p->list == PART_DEVICES ? "inventory" : "status", hex_text(BYTES(hash, HASH_LEN)).text);
}

int parts_load_index(struct parts *p, struct err *err)
{
    if (p->count > 0)
        return 0;
    return load_from_dirs(p, p->hash, NULL, err);
}

int parts_load(struct parts *p, unsigned number, struct err *err)
{
    if (p->at[number] != NULL)
        return 0;
    return load_from_dirs(p, p->hashes[number], &p->at[number], err);
}

int parts_load_shard(struct parts *p, uint16_t shard_key, struct err *err)
{
    TRY(parts_load_index(p, err));
    return parts_load(p, part_number(shard_key, p->count), err);
}

int parts_load_all(struct parts *p, struct err *err)
{
    if (parts_is_complete(p))
        return 0;
    TRY(parts_load_index(p, err));

    /* Load as many as possible, and report the first that is missing. */
    int rc = 0;
    for (unsigned i = 0; i < p->count; i++)
        if (parts_load(p, i, rc == 0 ? err : NULL) != 0)
            rc = ERR_DOCUMENTS;
    return rc;
}

int parts_find(struct parts *p, uint16_t shard_key, const struct bytes values[PART_COLUMNS_MAX],
               const struct part_row **ret, struct err *err)
{
    if (p == NULL) {
        *ret = NULL;
        return 0;
    }

    TRY(parts_load_shard(p, shard_key, err));
    *ret = part_find(p->at[part_number(shard_key, p->count)], values);
    return 0;
}

int parts_each(struct parts *p, struct parts *other, parts_visit visit, void *arg, struct err *err)
{
    if (p == NULL || (other != NULL && hash_equal(p->hash, other->hash)))
        return 0;

    TRY(parts_load_index(p, err));
    if (other != NULL && parts_load_index(other, NULL) != 0)
        other = NULL;

    struct err missing = {0};
    for (unsigned i = 0; i < p->count; i++) {
        if (parts_have_in_common(p, other, i))
            continue;
        if (parts_load(p, i, missing.code == 0 ? &missing : NULL) != 0)
            continue;
        for (size_t k = 0; k < p->at[i]->count; k++)
            TRY(visit(arg, part_row(p->at[i], k)));
    }
    if (missing.code != 0)
        return err_set(err, missing.code, "%s", missing.text);
    return 0;
}

/* ---- texts */

void parts_write_index(const struct parts *p, struct buf *out)
{
    char line[INDEX_LINE_LEN];
    buf_str(out, PARTS_FIRST_LINE);
    for (unsigned i = 0; i < p->count; i++) {
        hex_encode(BYTES_OF(p->hashes[i]), line);
        line[INDEX_LINE_LEN - 1] = '\n';
        buf_put(out, BYTES_OF(line));
    }
}

bool parts_write_text(const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out)
{
    if (p == NULL || p->count == 0)
        return false;

    if (hash_equal(hash, p->hash)) {
        parts_write_index(p, out);
        return true;
    }

    for (unsigned i = 0; i < p->count; i++)
        if (p->at[i] != NULL && hash_equal(hash, p->hashes[i])) {
            part_write(p->at[i], out);
            return true;
        }
    return false;
}
