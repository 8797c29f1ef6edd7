/* margins: computes how many more node failures each stored envelope tolerates.
 *
 * Only the newest generation of each envelope counts, and only until it expires. A member counts as lost if it has
 * left the roster, has a different key there, is not admitted by the policy, is revoked or halted, has lost its gossip
 * connection to this node, or is named in the query. `mesh` may be NULL in all functions. */
#ifndef ENFILADE_OPERATOR_MARGINS_H
#define ENFILADE_OPERATOR_MARGINS_H

#include "common/admission/tolerance.h"
#include "node/documents/envelope_store.h"
#include "node/replication/mesh.h"

#define MARGINS_MAX 1024 /* envelopes in one answer, those with the smallest margins */
#define MARGINS_NAMED 16 /* lost members that are named for one envelope */

struct margins {
    struct message message; /* a Margins message that points into this struct */
    struct msg_margin at[MARGINS_MAX];
    struct margin_storage {
        struct envelope_record record;
        struct msg_health_line lost[MARGINS_NAMED];
        name_text names[MARGINS_NAMED];
    } storage[MARGINS_MAX];
};

/* A context records which nodes are lost at the time of its creation, and collects results. If `all` is not NULL, it
 * must be zeroed, and receives the envelopes with the smallest margins. Otherwise `least` receives the smallest
 * margin. Create and free a context on the loop. `question` may be NULL. ERR_NOMEM, ERR_DOCUMENTS (the node has no
 * roster or no status). */
struct margins_context;
MUST_CHECK int margins_context_new(const struct node *n, const struct mesh *mesh,
                                   const struct msg_margins_get *question, struct margins *all, struct tolerance *least,
                                   struct margins_context **ret);
void margins_context_free(struct margins_context *context);
/* Adds the newest generation of a stored envelope. Call it on any thread, but on one at a time. It does nothing if
 * the shelf held all envelopes when the context was created. */
void margins_add_record(struct margins_context *context, struct store_txn *t, const struct envelope_record *newest);

/* Lowers *l to the smallest margin of any envelope. If the shelf holds only some of the envelopes, the result of the
 * last background scan is used. */
void margins_limit(const struct node *n, const struct mesh *mesh, struct tolerance *l);

/* Computes the margins of all stored envelopes, and calls done with a Margins message or an error. done runs once, on
 * the loop, and never from inside this call. ERR_NOMEM, ERR_BUSY. */
typedef void (*margins_done)(void *arg, const struct message *margins, const struct err *err);
MUST_CHECK int margins_query(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                             margins_done done, void *arg);

#endif
