/* chains: the chains that were parsed lately, by their text.
 *
 * A workload comes again with the same chain, and to parse it costs more than to verify its quote. Only the parsed form
 * is kept, never a verdict. One thread, as a document's references are. */
#ifndef ENFILADE_ADMISSION_CHAINS_H
#define ENFILADE_ADMISSION_CHAINS_H

#include "common/documents/document.h"

#define CHAINS_PLACES 64     /* a newer chain takes the place of an older one whose hash begins alike */
#define CHAINS_TEXT_MAX 4096 /* bytes; longer ones are parsed each time */

struct chains { /* zeroed: empty */
    struct document *at[CHAINS_PLACES];
};

struct document *chains_find(const struct chains *c, struct bytes text); /* a new reference, or NULL */
void chains_keep(struct chains *c, struct document *chain);              /* takes a reference of its own */
void chains_done(struct chains *c);

#endif
