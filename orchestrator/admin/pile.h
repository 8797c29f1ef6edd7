/* pile: any number of envelopes in files, of which a command sees the newest of each secret, one at a time.
 *
 * Adding reads only the head of each file and keeps some 150 bytes of it; an envelope is read whole when its turn
 * comes. What takes more than a second tells its progress on stderr. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PILE_H

#include "common/documents/shelf.h"

#define PILE_MAX 4000000u /* envelopes */

struct pile_card { /* what an envelope says of itself; unverified */
    uint8_t id[ENVELOPE_ID_LEN], owner[ED25519_PUBLIC_LEN];
    uint64_t generation, issued_ms, expires_ms;
};

struct pile_envelope { /* borrowed for one call */
    struct document *document;
    struct bytes note;
    const char *path; /* NULL: it is a shelf's */
};

typedef bool (*pile_wants)(void *arg, const struct pile_card *c);
typedef int (*pile_visit)(void *arg, const struct pile_envelope *e, struct err *err); /* not 0: ends pile_each */

struct pile {           /* zeroed, then these three; pile_done after a failure too */
    const char *policy; /* only envelopes of the policy with this name are added; NULL: all */
    bool is_quiet;      /* no progress */
    /* NULL, or asked of each file with pile_each's arg; not 0: it is left out, and hides no older one. */
    pile_visit verify;

    struct pile_item *at;
    size_t count, size;
    bool is_sorted;
    struct arena memory;
    size_t left_count; /* files that were left out and are yet to be told of */
    struct err left;   /* why the first was */
    uint64_t progress_ms;
};

bool pile_is_envelope(struct bytes text); /* by its first line */

/* All four: ERR_FULL, ERR_NOMEM, and folder_each's errors. Other documents are passed over. */
MUST_CHECK int pile_add_shelf(struct pile *p, const struct shelf *s, struct err *err);
/* The folder `envelopes` in a folder of documents (or NULL), if there is one. As on a node, a file there that is of no
 * use keeps no other out: pile_each tells how many there were. */
MUST_CHECK int pile_add_bulk(struct pile *p, const char *documents, struct err *err);
/* A folder of documents (or NULL) with its `envelopes`; a file that is of no use is left out in the same way. */
MUST_CHECK int pile_add_documents(struct pile *p, const char *documents, struct err *err);
/* What the user named: a file, or a folder with its `envelopes`. A file that is no document is an error. */
MUST_CHECK int pile_add_path(struct pile *p, const char *path, struct err *err);

/* Shows the newest envelope of each id and owner, by id, if `wants` (NULL: any) likes it. With a judge that is the
 * newest whose owner's signature holds under a policy there, so no false file hides a true one; and none that its
 * status withdraws. Without one the files are taken at their word. */
MUST_CHECK int pile_each(struct pile *p, const struct shelf *judge, pile_wants wants, pile_visit visit, void *arg,
                         struct err *err);
void pile_done(struct pile *p);

/* All in one: the envelopes of a shelf and of the folder `envelopes` in documents (or NULL), judged by that shelf. */
MUST_CHECK int pile_each_of(const struct shelf *s, const char *documents, pile_wants wants, pile_visit visit, void *arg,
                            struct err *err);

#endif
