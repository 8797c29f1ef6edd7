/* parts: the long list that an inventory or a status names, as far as it is at hand.
 *
 *   inventory or status            the index                  the parts (part.h)
 *   # more-in-parts: HASH  ──────▶ enfilade: parts/v1
 *   signed                         HASH  ───────────────────▶ devices: 0/256
 *                                  HASH  ───────────────────▶ devices: 1/256 …
 *
 * So a document stays short whatever it lists, one row is proven by the index and one part, and a new version shares
 * all parts with the one before but those that changed. The line is a comment to YAML because workloads of release 0.1
 * refuse unknown keys. What is at hand only grows. One thread at a time; a node's are whole and name no folders, so
 * nothing changes them and any thread may read. */
#ifndef ENFILADE_DOCUMENTS_PARTS_H
#define ENFILADE_DOCUMENTS_PARTS_H

#include "common/documents/part.h"

#define PARTS_LINE "# more-in-parts: "
#define PARTS_FIRST_LINE "enfilade: parts/v1\n"
#define PARTS_ROWS_MAX 1048576u /* of one list */
#define PARTS_DIR "parts"       /* beside the document: parts/HASH.part */
#define PARTS_DIRS_MAX 8u

/* Names in GetDocuments, with the type of the document. With a hash: that index or part. With "-" and a place
 * (part_shard_key) as four hex digits: the index of the document in force, and the part for that place. */
#define PARTS_WANT "part"

struct parts_dirs { /* all zero: none */
    char *at[PARTS_DIRS_MAX];
    size_t next;
};
void parts_dirs_add(struct parts_dirs *f, struct bytes folder); /* the oldest may leave */
void parts_dirs_done(struct parts_dirs *f);
struct bytes parts_dir_of(const char *path); /* the folder in which this file lies */

struct parts {
    enum part_list list;
    uint8_t hash[HASH_LEN]; /* of the index */
    unsigned count;         /* 0: the index is not at hand */
    uint8_t (*hashes)[HASH_LEN];
    struct part **at; /* NULL: not at hand */
    size_t held, row_count, refs;
    struct parts_dirs folders; /* of documents, where what is not at hand is looked for when it is needed */
};

/* Those that the text or note of an inventory or a status names, none at hand; *ret is NULL when it names none, or is
 * another document. ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int parts_from_text(struct bytes text, const char *source, struct parts **ret, struct err *err);
MUST_CHECK int parts_new(enum part_list list, const uint8_t hash[HASH_LEN], struct parts **ret); /* ERR_NOMEM */
struct parts *parts_ref(struct parts *p);
void parts_unref(struct parts *p); /* NULL is fine */

/* ---- gathering */

bool parts_is_text(struct bytes text); /* an index or a part, by its first line */
/* The index or, after it, a part. It is parsed only if its hash is named. ERR_NOT_FOUND: it is not, or is at hand
 * already. ERR_FULL: more than PARTS_ROWS_MAX. part_parse's errors. */
MUST_CHECK int parts_add(struct parts *p, struct bytes text, const char *source, struct err *err);
void parts_share(struct parts *p, const struct parts *from); /* what both name; from may be NULL */
bool parts_is_complete(const struct parts *p);               /* NULL is */
/* Hashes of what is not at hand, borrowed: the index, or at most max parts. */
size_t parts_missing(const struct parts *p, const uint8_t **ret, size_t max);
/* Takes the file with this hash from this folder of documents. ERR_NOT_FOUND, ERR_INTEGRITY, parts_add's. */
MUST_CHECK int parts_add_file(struct parts *p, const char *folder, const uint8_t hash[HASH_LEN], struct err *err);
MUST_CHECK int parts_path(const char *folder, const uint8_t hash[HASH_LEN], struct buf *ret, struct err *err);

/* ---- using: each looks into the folders for what it needs. ERR_DOCUMENTS: that is not there; the text names it. */

MUST_CHECK int parts_load_index(struct parts *p, struct err *err);
MUST_CHECK int parts_load(struct parts *p, unsigned number, struct err *err); /* after the index */
MUST_CHECK int parts_load_shard(struct parts *p, uint16_t place, struct err *err);
MUST_CHECK int parts_load_all(struct parts *p, struct err *err); /* NULL is fine; reads all that can be read */
/* *ret is NULL when there is no such row, or p is NULL. */
MUST_CHECK int parts_find(struct parts *p, uint16_t place, const struct bytes values[PART_COLUMNS_MAX],
                          const struct part_row **ret, struct err *err);
/* Does `other` (may be NULL) name the same part under this number? */
bool parts_have_in_common(const struct parts *p, const struct parts *other, unsigned number);
typedef int (*parts_visit)(void *arg, const struct part_row *row); /* what is not 0 ends it, and is returned */
/* The rows of all parts that `other` does not name too. ERR_DOCUMENTS only after all that can be had were shown. Either
 * may be NULL. */
MUST_CHECK int parts_each(struct parts *p, struct parts *other, parts_visit visit, void *arg, struct err *err);

void parts_write_index(const struct parts *p, struct buf *out);
/* The index or a part that is at hand. False: there is none with this hash, or p is NULL. */
bool parts_write_text(const struct parts *p, const uint8_t hash[HASH_LEN], struct buf *out);

#endif
