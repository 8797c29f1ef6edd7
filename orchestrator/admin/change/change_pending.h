/* change_pending: reads and posts the changes that nodes hold as pending items.
 *
 *   change/ID              the change
 *   change/ID/signatures   one record of change_signatures.h in each item
 *   change/ID/requests     the fingerprints under request/ that it was planned from; nodes do not evict those items
 *   change/ID/cancelled    a cancellation, signed by a role holder or by one of the change's signers
 *   change/ID/result       one line of text from a role holder who could not apply it; it is shown but not trusted.
 *                          If it begins with "step N: ", it is shown only until that step is applied
 *   change/ID/ending       see change_ending.h
 *   change/ID/finished     empty; a status key has found the change applied or outdated
 *   change/lost/ID         see change_lost.h
 *
 * A finished change is marked and not deleted, so that `change list --all` and `change show` still have it. Other
 * commands do not download it. Everything is verified on reading, and items that fail are skipped. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_PENDING_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_PENDING_H

#include "orchestrator/admin/change/change_ending.h"
#include "orchestrator/admin/change/change_lost_note.h"
#include "orchestrator/admin/change/change_progress.h"
#include "orchestrator/cli/description.h"

#define CHANGE_SUPERSEDED_MAX 8u
#define CHANGE_FINISHED_TOPIC "/finished"
/* These marks tell the signer service how long to keep a finished change, which it no longer downloads. */
#define CHANGE_REMOVAL_TOPIC "/removal" /* it has removed a member; the mark expires when nothing can be undone */
#define CHANGE_LARGE_TOPIC "/large"
#define CHANGE_LARGE_LEN (512u * 1024u)
#define CHANGE_LOST_MAX 64u
#define CHANGE_UNKNOWN_ENDING "It may have been applied earlier; `enfilade plan --export` shows the network as it is"

struct remote;
struct remote_item;

struct pending_change {
    struct change *change;
    struct change_signatures signatures;
    struct change_progress progress;
    char result[ERR_TEXT_MAX]; /* printable ASCII; "" if there is none */
    size_t result_step;        /* the step that it is about, from 1; 0 if it does not say */
    bool is_cancelled;         /* also if it has become outdated since */
    unsigned recorded_endings; /* the sum of the different ones that status keys have signed */
    bool is_listed_by_majority;
    bool is_from_role; /* the nodes say that a role holder has posted it */
    bool is_as_typed;  /* `add` or `remove` has found that it matches the arguments */
};

struct change_pending {        /* a zeroed one is empty */
    struct pending_change *at; /* oldest first */
    size_t count;
    /* The ids of some changes that were skipped because of change_is_superseded. */
    char superseded[CHANGE_SUPERSEDED_MAX][CHANGE_ID_LEN + 1];
    size_t superseded_count;
    size_t stray_count;       /* the changes that only a minority lists */
    struct lost_change *lost; /* for change_lost.h */
    size_t lost_count;
};

/* Reads the changes that are not marked as finished, and compares them with `live`, which the caller has just
 * synchronised. Call change_pending_done also after a failure. Errors: ERR_NOMEM, and those of the remote library. */
MUST_CHECK int change_pending_read(struct remote *r, const struct shelf *live, struct change_pending *ret,
                                   struct err *err);
/* Replaces the list by one that has the finished changes too. */
MUST_CHECK int change_pending_read_all(struct remote *r, const struct shelf *live, struct change_pending *list,
                                       struct err *err);
/* Like change_pending_read, for the one change with this id, which may be finished. */
MUST_CHECK int change_pending_read_one(struct remote *r, const struct shelf *live, const char *id,
                                       struct change_pending *ret, struct err *err);
/* Adds the signatures, the cancellation, the ending and the report that the nodes have now, and compares p with
 * r->shelf. */
void change_pending_refresh(struct remote *r, struct pending_change *p);
struct pending_change *change_pending_find(const struct change_pending *p, const char *id); /* or NULL */
/* Sends the request of change_pending_read ahead (remote_early.h). */
void change_pending_ask_early(struct remote *r);
/* Returns true if the nodes list no other change that is unfinished. It downloads no change. */
bool change_pending_is_alone(struct remote *r, const struct change *c);
void change_pending_done(struct change_pending *p);
/* True if the nodes name a key that has a role in this root as the item's author. A single node can falsify the
 * author. */
bool change_pending_is_from_role(const struct document *root, const struct remote_item *item);
/* True for CHANGE_WAITING, CHANGE_READY and CHANGE_APPLYING. */
bool change_pending_is_open(const struct pending_change *p);
/* Returns what the documents show, or else what the signer has recorded, or else what the items suggest. Use this only
 * for what a command says. What it does, and its exit code, follow from p->progress. */
enum change_ending change_pending_ending(const struct pending_change *p);
const char *change_pending_state_name(const struct pending_change *p); /* with that ending */
/* ERR_USAGE if the change is outdated or cancelled. The text advises a repetition only if it is known to be lost. */
MUST_CHECK int change_pending_check_state(const struct pending_change *p, struct err *err);
/* True if they are different, both are open, and only one of them can be applied. */
bool change_pending_are_in_conflict(const struct pending_change *a, const struct pending_change *b);
/* Returns the first other open change that conflicts with `of`, or NULL. */
const struct pending_change *change_pending_conflict(const struct change_pending *p, const struct pending_change *of);
/* Returns the change to apply now, or NULL: one that is half applied, or else the oldest that is ready. */
const struct pending_change *change_pending_next(const struct change_pending *p);
/* Appends one line without a newline, such as "add node n5, remove node n4". */
void change_pending_write_summary(const struct pending_change *p, struct buf *out);
struct description change_pending_signers(const struct pending_change *p); /* who has signed; it may be empty */
/* Returns a sentence for those who still must. It has no command, because anybody can write a proposal. */
const char *change_pending_how_to_sign(const struct pending_change *p);

/* Posts the change and the signatures that it has. Its future signers and status keys become readers of the items. */
MUST_CHECK int change_pending_post(struct remote *r, const struct change_signatures *s, struct err *err);
/* `fingerprints` are in hex, without separators. Posts nothing if there are none. */
MUST_CHECK int change_pending_post_requests(struct remote *r, const struct change *c, struct bytes fingerprints,
                                            struct err *err);
/* Posts one record for a change that is pending already. */
MUST_CHECK int change_pending_post_signature(struct remote *r, const struct change *c, struct bytes record,
                                             struct err *err);
/* Posts a cancellation. ERR_USAGE: this key may not cancel the change. */
MUST_CHECK int change_pending_cancel(struct remote *r, const struct change_signatures *s,
                                     const struct ed25519_signer *key, struct err *err);
/* Tells those who wait for the change why this phase could not be applied. */
MUST_CHECK int change_pending_report(struct remote *r, const struct change_signatures *s, size_t phase,
                                     const char *failure, struct err *err);
/* r->key must be a status key. */
MUST_CHECK int change_pending_record(struct remote *r, const struct change *c, enum change_ending ending,
                                     struct err *err);
/* Returns true if the change can never be applied again. */
bool change_pending_is_finished(const struct remote *r, const struct pending_change *p);
/* Records the ending first, if that is known. */
MUST_CHECK int change_pending_mark_finished(struct remote *r, const struct pending_change *p, struct err *err);

#endif
