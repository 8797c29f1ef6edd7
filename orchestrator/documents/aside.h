/* aside: the policies of a workload's folders, unverified, until it meets their name.
 *
 * A network may have hundreds, and a workload needs one. Each is judged as it would have been at the start, and before
 * any other document of its name: so the version in the state folder is still the floor. */
#ifndef ENFILADE_ORCHESTRATOR_ASIDE_H
#define ENFILADE_ORCHESTRATOR_ASIDE_H

#include "common/documents/folder.h"
#include "common/documents/shelf.h"

#define ASIDE_FEW 8u /* policies in a folder that are judged at once, so that a mistake in one shows early */

struct aside { /* zeroed: empty */
    struct folder of_state, of_documents;
    bool is_giving;
};

/* Takes the policies whose name the shelf does not know out of `from`, if it has more than a few; they replace those of
 * the last reading of that folder. */
void aside_take(struct aside *a, bool is_state, struct folder *from, const struct shelf *s);
/* Before a note is offered: if it is a policy or an envelope, gives those of its policy's name to `load`, the state's
 * first. What fails stays, and fails again. */
typedef int (*aside_load)(void *arg, const struct folder_file *f, bool is_state, struct err *err);
MUST_CHECK int aside_give(struct aside *a, struct bytes note, aside_load load, void *arg, struct err *err);
void aside_done(struct aside *a);

#endif
