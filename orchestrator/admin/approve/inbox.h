/* inbox: what waits for one approver: the nodes' Boards, verified and put together.
 *
 * A request is taken only if its session id follows from its chain and device key, the chain is admissible under the
 * signed documents, the inventory gives that key that name, and the node that shows it is a member of the stage.
 * Reason, address and deadline cannot be verified here: they are compared between members, and a false reason voids
 * the approval at every honest one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_INBOX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_INBOX_H

#include "common/documents/approval_check.h"
#include "orchestrator/admin/approve/board_client.h"

#define INBOX_MAX 1024u /* matters */
#define INBOX_NOTES_MAX 4096u

struct inbox_member { /* of the stage, or one that counts a standing approval */
    name_text node;
    bool shows;                       /* this matter */
    char from[APPROVAL_FROM_MAX + 1]; /* a request's address, as it sees it */
    uint64_t used;                    /* of a standing approval */
};

struct inbox_item { /* a request, or a standing approval */
    char id[APPROVAL_SHORT_ID_LEN + 1];
    struct approval_context c; /* asked: what a yes signs; a standing approval whole */
    struct document *policy;   /* referenced */
    struct inbox_member members[SLOT_MAX];
    size_t member_count;
    uint64_t until_ms;
    bool is_awaited;
    struct approval_tally tally; /* no: the refusal or the withdrawal */
    const struct approver *me;
    const char *obstacle; /* why my yes would change nothing; NULL: it would */
};

struct inbox { /* zeroed at first */
    struct inbox_item *items[INBOX_MAX];
    struct approval *notes[INBOX_NOTES_MAX];
    size_t count, note_count;
    struct err skipped;  /* why the last thing that a node showed was left out; code 0: nothing was */
    uint64_t fetched_ms; /* the loop's: when the network's documents were asked for */
};

/* Anew, from the Boards that board_client_update took; fetches the documents that it needs. shelf_fresh's errors. */
MUST_CHECK int inbox_fill(struct inbox *d, struct board_client *r, struct err *err);
void inbox_done(struct inbox *d);
/* The one whose id begins so. ERR_NOT_FOUND, ERR_USAGE (several do). */
MUST_CHECK int inbox_find(const struct inbox *d, const char *id, struct inbox_item **ret, struct err *err);
bool inbox_item_is_standing(const struct inbox_item *m);
size_t inbox_item_reporter_count(const struct inbox_item *m);

#endif
