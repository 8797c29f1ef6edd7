/* exhibit: a piece of evidence on disk: a folder with a file for each part, or its first part alone. */
#ifndef ENFILADE_EXHIBIT_H
#define ENFILADE_EXHIBIT_H

#include "common/evidence/evidence.h"

struct exhibit { /* zeroed before; must not move */
    const struct evidence_format *format;
    const char *folder; /* NULL: it is one file */
    struct piece piece;
    struct piece item; /* the collateral that lies in the folder */
    struct anchors anchors;
    struct verification owner; /* of all bytes */
};

/* format NULL: the one that reads it. ERR_NOT_FOUND, ERR_CONFIG, ERR_IO; ERR_USAGE: no format does. */
MUST_CHECK int exhibit_open(struct exhibit *x, const char *path, const struct evidence_format *format, struct err *err);
/* The roots and keys in its folder become anchors; a key that is none trusts nothing. */
MUST_CHECK int exhibit_trust(struct exhibit *x, struct err *err);
struct verification exhibit_inquiry(const struct exhibit *x, uint64_t now_ms, struct err *err);
/* The paths in its folder whose names match, in order; they end with NULL. */
MUST_CHECK int exhibit_list(struct exhibit *x, const char *pattern, const char ***ret, struct err *err);
/* Any file, kept until exhibit_close; a text as its editor saved it becomes plain. */
MUST_CHECK int exhibit_read(struct exhibit *x, const char *path, struct bytes *ret, struct err *err);
void exhibit_close(struct exhibit *x); /* after a failure too */

#endif
