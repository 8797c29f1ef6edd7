/* margins: how many more lost nodes each envelope that this node has stored can bear.
 *
 * Judged are the newest generations that have not expired. Lost is a member that has left the roster or has another
 * key there, is revoked or halted, is missed by the mesh (which may be NULL), or is named in the question. */
#ifndef ENFILADE_OPERATOR_MARGINS_H
#define ENFILADE_OPERATOR_MARGINS_H

#include "common/admission/losses.h"
#include "node/documents/archive.h"
#include "node/replication/mesh.h"

#define MARGINS_MAX 1024 /* envelopes in one answer: the worst */
#define MARGINS_NAMED 16 /* lost members of one envelope */

struct margins {
    struct message message; /* MARGINS; views of the rest */
    struct msg_margin at[MARGINS_MAX];
    struct margin_words {
        struct card card;
        struct msg_health_line lost[MARGINS_NAMED];
        name_text names[MARGINS_NAMED];
    } words[MARGINS_MAX];
};

/* Who was lost when it was made, and where its verdicts go: the worst into `all` (zero before) or, if that is NULL,
 * the tightest into `least`. Made and freed on the loop. question may be NULL. ERR_NOMEM; ERR_DOCUMENTS: the node has
 * no roster or no status. */
struct margins_judge;
MUST_CHECK int margins_judge_new(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                                 struct margins *all, struct losses *least, struct margins_judge **ret);
void margins_judge_free(struct margins_judge *j);
void margins_judge_shelf(struct margins_judge *j, const struct shelf *s);
/* Any thread, one at a time. Only if the shelf was partial. */
void margins_judge_card(struct margins_judge *j, struct store_txn *t, const struct card *newest);

/* Shows l the shelf's envelopes or, where the store has more, what its last census found. */
void margins_limit(const struct node *n, const struct mesh *mesh, struct losses *l);

#endif
