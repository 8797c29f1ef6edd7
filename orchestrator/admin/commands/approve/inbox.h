/* inbox: verifies the nodes' Board messages and merges them into the list of what waits for one approver.
 *
 * A request is accepted only if its session id matches its chain and device key, the signed documents allow the
 * chain, the inventory lists that key under that name, and the node that reports it is a member of the stage. The
 * reason, address, evidence and deadline cannot be verified here, so they are compared between members. If a node
 * falsifies the reason, the approval is invalid at every honest member. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_INBOX_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_INBOX_H

#include "orchestrator/admin/commands/approve/ended_list.h"

#define INBOX_MAX 1024u /* items */
#define INBOX_NOTES_MAX 4096u
#define INBOX_REFUSALS_MAX 64u /* for one request */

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

struct inbox_refusal { /* of another request */
    const struct approval *note;
    bool is_same_workload, is_same_secret, is_same_input;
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
    struct inbox_refusal refusals[INBOX_REFUSALS_MAX]; /* earlier_refusals_find sets them */
    size_t refusal_count, omitted_refusal_count;
};

struct inbox { /* zero it before the first use */
    struct inbox_item *items[INBOX_MAX];
    struct approval *notes[INBOX_NOTES_MAX];
    size_t count, note_count;
    struct ended_list ended;
    struct err skipped;  /* why the last rejected request was skipped; code 0 if none was */
    uint64_t fetched_ms; /* loop time of the last request for the network's documents */
    bool is_for_draft;   /* standing_draft must not take the secret of another standing approval as its default */
};

/* Rebuilds the inbox from the Boards that board_client_update received, and fetches the documents that this needs.
 * Returns the errors of shelf_fresh. */
MUST_CHECK int inbox_fill(struct inbox *d, struct board_client *r, struct err *err);
/* Adds the ended request with this full id as an item, if the current documents still allow it. Call this before the
 * next board_client_update. */
void inbox_add_ended(struct inbox *d, const struct board_client *r, const char *id);
void inbox_done(struct inbox *d);
const struct inbox_item *inbox_find_same(const struct inbox *d, const struct inbox_item *m); /* or NULL */
struct approval_tally inbox_tally(const struct inbox *d, const struct board_client *r, const struct inbox_item *m);
bool inbox_tally_has(const struct approval_tally *tally, const char *name);
/* Finds the item whose id has this prefix. Errors: ERR_NOT_FOUND, and ERR_USAGE if several match. */
MUST_CHECK int inbox_find(const struct inbox *d, const char *id, struct inbox_item **ret, struct err *err);
/* Copies the envelope's name only if the root gives that name to its owner, because any owner can seal under any name.
 * Also copies the use of its key. The envelope may be NULL. */
void inbox_item_set_secret(struct inbox_item *m, const struct shelf *shelf, const struct document *envelope);
/* A copy outlives the inbox. It can be compared and answered, but not displayed, because it has no notes and only the
 * hashes of the reports. */
struct inbox_item *inbox_item_copy(const struct inbox_item *m);
void inbox_item_free(struct inbox_item *m);
bool inbox_item_is_same(const struct inbox_item *a, const struct inbox_item *b);
bool inbox_item_has_other_report(const struct inbox_item *earlier, const struct inbox_item *m);
bool inbox_item_waits_for_user(const struct inbox_item *m);
bool inbox_item_is_standing(const struct inbox_item *m);
size_t inbox_item_reporter_count(const struct inbox_item *m);

#endif
