/* margins: how many more lost nodes each envelope that this node has stored can bear. */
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

/* Of the newest generations that have not expired. Lost is a member that has left the roster or has
 * another key there, is revoked or halted, is missed by the mesh (which may be NULL), or is named
 * in the question. *ret is zero before. */
void margins_fill(const struct node *n, const struct mesh *mesh, const struct msg_margins_get *question,
                  struct margins *ret);
/* Shows all of them to l. */
void margins_limit(const struct node *n, const struct mesh *mesh, struct losses *l);

#endif
