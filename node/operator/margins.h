/* margins: how many more lost nodes each envelope that this node has stored can bear.
 *
 * Judged are the newest generations that have not expired. Lost is a member that has left the roster or has another
 * key there, is revoked or halted, is missed by the mesh (which may be NULL), or is named in the question. */
#ifndef ENFILADE_OPERATOR_MARGINS_H
#define ENFILADE_OPERATOR_MARGINS_H

#include "common/admission/tolerance.h"
#include "node/documents/envelope_store.h"
#include "node/replication/mesh.h"

#define MARGINS_MAX 1024 /* envelopes in one answer: the worst */
#define MARGINS_NAMED 16 /* lost members of one envelope */

struct margins {
    struct message message; /* MARGINS; views of the rest */
    struct msg_margin at[MARGINS_MAX];
    struct margin_words {
        struct envelope_record card;
        struct msg_health_line lost[MARGINS_NAMED];
        name_text names[MARGINS_NAMED];
    } words[MARGINS_MAX];
};

/* Who was lost when it was made, and where its verdicts go: the worst into `all` (zero before) or, if that is NULL,
 * the tightest into `least`. Made and freed on the loop. question may be NULL. ERR_NOMEM; ERR_DOCUMENTS: the node has
 * no roster or no status. */
struct margins_context;
MUST_CHECK int margins_context_new(const struct node *n, const struct mesh *mesh,
                                   const struct msg_margins_get *question, struct margins *all, struct tolerance *least,
                                   struct margins_context **ret);
void margins_context_free(struct margins_context *j);
void margins_add_shelf(struct margins_context *j, const struct shelf *s);
/* Any thread, one at a time. Only if the shelf was partial. */
void margins_add_record(struct margins_context *j, struct store_txn *t, const struct envelope_record *newest);

/* Shows l the shelf's envelopes or, where the store has more, what its last census found. */
void margins_limit(const struct node *n, const struct mesh *mesh, struct tolerance *l);

#endif
