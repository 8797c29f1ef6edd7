/* envelope_index: any number of envelopes in files, of which a command sees the newest of each secret, one at a time.
 *
 * Adding reads only the head of each file and keeps some 150 bytes of it; an envelope is read whole when its turn
 * comes. What takes more than a second tells its progress on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_ENVELOPE_INDEX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_ENVELOPE_INDEX_H

#include "orchestrator/admin/loader/loader.h"

#define ENVELOPE_INDEX_MAX 4000000u /* envelopes */

struct envelope_header { /* what an envelope says of itself; unverified */
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    uint64_t generation, issued_ms, expires_ms;
};

struct indexed_envelope { /* borrowed for one call */
    struct document *document;
    struct bytes note;
    const char *path; /* NULL: it is a shelf's */
};

typedef bool (*envelope_index_filter)(void *arg, const struct envelope_header *c);
typedef int (*envelope_index_visit)(void *arg, const struct indexed_envelope *e,
                                    struct err *err); /* not 0: ends envelope_index_each */

struct envelope_index { /* zeroed, then these three; envelope_index_done after a failure too */
    const char *policy; /* only envelopes of the policy with this name are added; NULL: all */
    bool is_quiet;      /* no progress */
    /* NULL, or asked of each file with envelope_index_each's arg; not 0: it is left out, and hides no older one. */
    envelope_index_visit verify;

    struct envelope_index_entry *at;
    size_t count, size;
    bool is_sorted;
    struct arena memory;
    size_t left_count; /* files that were left out and are yet to be told of */
    struct err left;   /* why the first was */
    uint64_t progress_ms;
};

/* What envelope_index_add adds besides the subdirectory `envelopes`, which it always reads. */
enum envelope_index_scope {
    ENVELOPE_INDEX_SHELF = 1 << 0,     /* the envelopes that the loader has verified */
    ENVELOPE_INDEX_DIRECTORY = 1 << 1, /* the files in the loader's directory, including those that it skipped */
    ENVELOPE_INDEX_STRICT = 1 << 2,    /* with ENVELOPE_INDEX_DIRECTORY: a damaged file there is an error */
};

/* Adds the envelopes of a loaded set. As on a node, a damaged file in `envelopes` is skipped, and envelope_index_each
 * reports how many were. Errors: ERR_FULL, ERR_NOMEM, and those of folder_each. */
MUST_CHECK int envelope_index_add(struct envelope_index *p, const struct loader *l, unsigned scope, struct err *err);
/* What the user named: a file, or a folder with its `envelopes`. A file that is no document is an error. */
MUST_CHECK int envelope_index_add_path(struct envelope_index *p, const char *path, struct err *err);

/* Shows the newest envelope of each id and owner, by id, if `wants` (NULL: any) likes it. With a judge that is the
 * newest whose owner's signature holds under a policy there, so no false file hides a true one; and none that its
 * status withdraws. Without one the files are taken at their word. */
MUST_CHECK int envelope_index_each(struct envelope_index *p, const struct shelf *judge, envelope_index_filter wants,
                                   envelope_index_visit visit, void *arg, struct err *err);
void envelope_index_done(struct envelope_index *p);

/* All in one: the envelopes of a shelf and of the folder `envelopes` in documents (or NULL), judged by that shelf. */
MUST_CHECK int envelope_index_each_of(const struct loader *l, envelope_index_filter wants, envelope_index_visit visit,
                                      void *arg, struct err *err);

#endif
