/* parts: the parts that an inventory or a status refers to, and which of them are loaded.
 *
 *   inventory or status            the index                  the parts (part.h)
 *   # more-in-parts: HASH  ──────▶ enfilade: parts/v1
 *   signed                         HASH  ───────────────────▶ devices: 0/256
 *                                  HASH  ───────────────────▶ devices: 1/256 …
 *
 * This keeps a document short however much it lists. The index and one part prove one row, and a new version shares all
 * unchanged parts with the previous one.
 *
 * Parts are loaded but never unloaded. Use a struct parts from one thread at a time. At a node it is complete and has
 * no directories, so it never changes and any thread may read it. */
#ifndef ENFILADE_DOCUMENTS_PARTS_H
#define ENFILADE_DOCUMENTS_PARTS_H

#include "common/base/cleanup.h"
#include "common/documents/part.h"

#define PARTS_FIRST_LINE "enfilade: parts/v1\n"
#define PARTS_ROWS_MAX 1048576u /* of one list */
#define PARTS_DIR "parts"       /* next to the document: parts/HASH.part */
#define PARTS_DIRS_MAX 8u

/* The name that requests parts in GetDocuments, together with the document's type. With a hash, it requests that index
 * or part. Followed by "-" and a shard key as four hex digits, it requests the current document's index and the part
 * for that key. */
#define PARTS_WANT "part"

struct parts_dirs { /* all zero: no directories */
    char *at[PARTS_DIRS_MAX];
    size_t next;
};
void parts_dirs_add(struct parts_dirs *f, struct bytes folder); /* may evict the oldest */
void parts_dirs_done(struct parts_dirs *f);
struct bytes parts_dir_of(const char *path); /* the directory that contains this file */

struct parts {
    enum part_list list;
    uint8_t hash[HASH_LEN]; /* of the index */
    unsigned count;         /* 0 until the index is loaded */
    uint8_t (*hashes)[HASH_LEN];
    struct part **at; /* [count]; NULL for a part that is not loaded */
    size_t held, row_count, refs;
    struct parts_dirs folders; /* document directories in which missing parts are looked up on demand */
};

/* Creates the still empty set of parts that the text or note of an inventory or status refers to. *ret is NULL if it
 * refers to none or is another kind of document. Errors: ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int parts_from_text(struct bytes text, const char *source, struct parts **ret, struct err *err);
MUST_CHECK int parts_new(enum part_list list, const uint8_t hash[HASH_LEN], struct parts **ret); /* ERR_NOMEM */
struct parts *parts_ref(struct parts *p);
void parts_unref(struct parts *p); /* NULL is fine */
DEFINE_CLEANUP_POINTER(struct parts, parts_unref)

/* ---- adding parts */

bool parts_is_text(struct bytes text); /* true if the first line is that of an index or a part */
/* Adds the index or, once that is loaded, a part. The text is parsed only if its hash is expected. Errors:
 * ERR_NOT_FOUND if it is not expected or already loaded; ERR_FULL beyond PARTS_ROWS_MAX rows; those of part_parse. */
MUST_CHECK int parts_add(struct parts *p, struct bytes text, const char *source, struct err *err);
void parts_share(struct parts *p, const struct parts *from); /* reuses the parts that both name; from may be NULL */
bool parts_is_complete(const struct parts *p);               /* true for NULL */
/* Lists the hash of the missing index, or of at most `max` missing parts, and returns their number. The hashes are
 * borrowed. */
size_t parts_missing(const struct parts *p, const uint8_t **ret, size_t max);
/* Adds the file with this hash from a document directory. Errors: ERR_NOT_FOUND, ERR_INTEGRITY, and those of
 * parts_add. */
MUST_CHECK int parts_add_file(struct parts *p, const char *folder, const uint8_t hash[HASH_LEN], struct err *err);
MUST_CHECK int parts_path(const char *folder, const uint8_t hash[HASH_LEN], struct buf *ret, struct err *err);

/* ---- using parts. These functions load what they need from the directories. If it is not there, they return
 * ERR_DOCUMENTS with a message that names the file. */

MUST_CHECK int parts_load_index(struct parts *p, struct err *err);
MUST_CHECK int parts_load(struct parts *p, unsigned number, struct err *err); /* the index must be loaded */
MUST_CHECK int parts_load_shard(struct parts *p, uint16_t shard_key, struct err *err);
MUST_CHECK int parts_load_all(struct parts *p, struct err *err); /* p may be NULL; loads as many as it can */
/* *ret is NULL when there is no such row, or p is NULL. */
MUST_CHECK int parts_find(struct parts *p, uint16_t shard_key, const struct bytes values[PART_COLUMNS_MAX],
                          const struct part_row **ret, struct err *err);
/* Returns whether `other` (which may be NULL) has the same part under this number. */
bool parts_have_in_common(const struct parts *p, const struct parts *other, unsigned number);
typedef int (*parts_visit)(void *arg, const struct part_row *row); /* a result other than 0 stops and is returned */
/* Visits the rows of all parts that `other` does not also name. Either may be NULL. ERR_DOCUMENTS is returned only
 * after all available rows were visited. */
MUST_CHECK int parts_each(struct parts *p, struct parts *other, parts_visit visit, void *arg, struct err *err);

void parts_write_index(const struct parts *p, struct buf *out);
/* Appends the text of the index or loaded part with this hash. Returns false if there is none, or p is NULL. */
bool parts_write_text(const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out);

#endif
