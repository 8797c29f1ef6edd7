/* inbox: verifies the nodes' Board messages and merges them into the list of what waits for one approver.
 *
 * A request is accepted only if its session id matches its chain and device key, the signed documents allow the
 * chain, the inventory lists that key under that name, and the node that reports it is a member of the stage. The
 * reason, address, evidence and deadline cannot be verified here, so they are compared between members. If a node
 * falsifies the reason, the approval is invalid at every honest member. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_INBOX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_INBOX_H

#include "common/documents/approval_check.h"
#include "orchestrator/admin/commands/approve/board_client.h"

#define INBOX_MAX 1024u /* items */
#define INBOX_NOTES_MAX 4096u

struct inbox_report { /* what one or more members say about the caller */
    uint8_t hash[HASH_LEN];
    struct message *details;
    bool is_by[SLOT_MAX]; /* for each member */
};

struct inbox_member { /* a member of the stage, or a node that counts the uses of a standing approval */
    name_text node;
    bool shows;                       /* it has reported this item */
    char from[APPROVAL_FROM_MAX + 1]; /* the requester's address as this node sees it */
    uint64_t used;                    /* of a standing approval */
};

struct inbox_secret {
    uint8_t id[ENVELOPE_ID_LEN];
    char name[SECRET_NAME_MAX + 1]; /* "" if it has none */
};

struct inbox_item { /* a request, or a standing approval */
    char id[APPROVAL_SHORT_ID_LEN + 1];
    struct approval_context c;             /* c.asked is what an approval signs, or the standing approval itself */
    struct document *policy;               /* holds a reference */
    char secret_name[SECRET_NAME_MAX + 1]; /* "" if it has none */
    struct inbox_secret others[CHAIN_ENVELOPES_MAX - 1]; /* other secrets that the same approval opens */
    size_t other_count;
    enum key_use key_use; /* what an approval lets a token key do */

    struct inbox_member members[SLOT_MAX];
    size_t member_count;
    struct inbox_report reports[SLOT_MAX]; /* several only if the members disagree */
    size_t report_count;
    uint64_t until_ms;
    bool is_awaited;
    struct approval_tally tally; /* tally.no is the refusal or the withdrawal */
    const struct approver *me;   /* the user's entry among the approvers, or NULL */
    const char *obstacle;        /* why the user's approval would have no effect; NULL if it would count */
};

struct inbox { /* zero it before the first use */
    struct inbox_item *items[INBOX_MAX];
    struct approval *notes[INBOX_NOTES_MAX];
    size_t count, note_count;
    struct err skipped;  /* why the last rejected request was skipped; code 0 if none was */
    uint64_t fetched_ms; /* loop time of the last request for the network's documents */
    bool is_for_draft;   /* standing_draft must not take the secret of another standing approval as its default */
};

/* Rebuilds the inbox from the Boards that board_client_update received, and fetches the documents that this needs.
 * Returns the errors of shelf_fresh. */
MUST_CHECK int inbox_fill(struct inbox *d, struct board_client *r, struct err *err);
void inbox_done(struct inbox *d);
/* Finds the item whose id has this prefix. Errors: ERR_NOT_FOUND, and ERR_USAGE if several match. */
MUST_CHECK int inbox_find(const struct inbox *d, const char *id, struct inbox_item **ret, struct err *err);
/* Copies the envelope's name only if the root gives that name to its owner, because any owner can seal under any name.
 * Also copies the use of its key. The envelope may be NULL. */
void inbox_item_set_secret(struct inbox_item *m, const struct shelf *shelf, const struct document *envelope);
bool inbox_item_waits_for_user(const struct inbox_item *m);
struct inbox_news {        /* from the members' current Boards, which may be newer than the inbox */
    bool is_awaited;       /* the workload is still connected */
    bool has_other_report; /* about the caller, which the item lacks */
};
struct inbox_news inbox_item_news(const struct inbox_item *m, const struct board_client *r);
bool inbox_item_is_standing(const struct inbox_item *m);
size_t inbox_item_reporter_count(const struct inbox_item *m);

#endif
