/* gather: gathers the documents and the chain that a walk starts from. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_GATHER_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_GATHER_H

#include "orchestrator/documents/chain_selection.h"

#define GATHER_WANTS_MAX 14 /* six documents, and twice four policies */

/* Fetches the documents, then selects and checks a chain (chain_selection.h). If this host has no network yet, it
 * waits for one.
 *
 * ERR_CLOCK: a wrong clock is the cause. ERR_UNAVAILABLE, ERR_DEADLINE and similar: documents are missing and no
 * server answered. */
MUST_CHECK int gather_documents(const struct gather_request *s, const char *operation, const char *chain_path,
                                struct gather_result *ret, struct err *err);

/* Asks servers and nodes for the current envelope of s->wanted, which is borrowed from the shelf. ERR_NOT_FOUND: those
 * that answered know none, or it was removed. ERR_UNAVAILABLE: none gave a usable answer. */
MUST_CHECK int gather_version(const struct gather_request *s, struct document **ret, struct err *err);

/* Does what gather_documents does for s->wanted, without asking a server. Returns false unless the stored documents are
 * enough, and a walk may start from them while recheck.h asks for newer ones. */
bool gather_stored(const struct gather_request *s, const char *chain_path, struct gather_result *ret);
/* Returns the envelope for one of depot_expect_others, borrowed from the shelf, or NULL if a document is missing. */
struct document *gather_other(const struct gather_request *s, const struct client_operation *op);
/* Lists the documents that s->wanted needs from a server, and returns their number. */
size_t gather_wants(const struct gather_request *s, struct fetch_want ret[GATHER_WANTS_MAX]);

/* Returns the deadline (loop.h) for a server that is asked now. It gets only a part of the time that is left. */
uint64_t gather_server_until_ms(const struct gather_request *s);

/* Returns whether the current roster and status still admit p's chain. */
bool gather_admits(const struct gather_request *s, const struct gather_result *p);
/* Have repair records arrived since p was gathered? They may name members that its chain lacks. */
bool gather_has_other_repairs(const struct gather_request *s, const struct gather_result *p);

/* Returns true if newer documents have replaced p's envelope, or no longer admit its chain. To find out, it asks up to
 * three of these nodes for their documents. That is needed because a member refuses an outdated chain before it names
 * any newer documents. */
bool gather_has_newer(const struct gather_request *s, const struct gather_result *p, const char *const *nodes,
                      size_t count);

void gather_result_done(struct gather_result *p);

#endif
