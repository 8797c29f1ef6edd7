/* follow: what the files of `audit report --follow` share. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_FOLLOW_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_FOLLOW_H

#include "common/evidence/issuer_keys.h"
#include "orchestrator/admin/base/denials.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/coverage.h"
#include "orchestrator/admin/ledger/key_names.h"
#include "orchestrator/admin/ledger/row_finder.h"
#include "orchestrator/admin/remote/remote_secret.h"

#define FOLLOW_NOT_STARTED UINT64_MAX
#define FOLLOW_DOCUMENTS_MAX 65536u
#define FOLLOW_ID_LEN 16u
#define FOLLOW_SEEN_MAX (2 * SHELF_POLICIES_MAX)
#define FOLLOW_POLICIES_MAX 4096u
#define FOLLOW_ISSUERS_MAX 4096u

/* The position in one log. A mirror gets the names later than the entries, and never the explanations of denials. What
 * it has supplied is therefore read again, from the author or, once that has left the roster, from the mirrors.
 *
 *   entry 0 ... printed as final ... | named ... printed as provisional ... | copied ... not printed */
struct follow_log {
    /* These are saved in the cursor. */
    uint8_t key[ED25519_PUBLIC_LEN];
    uint64_t since_ms; /* applies only to the first old_size entries, because the clock may be reset later */
    uint64_t old_size; /* when the feed began, or FOLLOW_NOT_STARTED; if it is 0, since_ms is when the log began */
    uint64_t last_ms;  /* of the last entry in `named` */
    struct merkle_range named, copied;

    const struct covered_log *covered; /* NULL if no known roster has the key */
    uint64_t recorded_size;            /* by the FRONTIER entries of other logs, until its mirrors have been asked */
    struct err failure;                /* why its author could not be read in this round */
    bool is_behind;                    /* its mirrors supplied entries when they were last asked */
    bool is_provisional;               /* it is being read from `copied` on */
    bool is_reported_absent, is_reported_altered;
    uint8_t collateral_digest[HASH_LEN]; /* of its author, when all issuer keys there were last compared */
};

struct follow_id {
    uint8_t hash[FOLLOW_ID_LEN];
};

struct follow_issuer {
    name_text item;  /* its name as collateral */
    struct buf note; /* the newest */
};

struct follow {
    const char *network;
    struct loader shelf;
    struct history history;
    struct coverage coverage;
    struct follow_log *logs; /* has room for COVERAGE_LOGS_MAX */
    size_t count;
    uint64_t hidden_from_ms;     /* entries from this time on are not printed */
    struct follow_id *documents; /* a cache of FOLLOW_DOCUMENTS_MAX ids that were printed or compared */
    bool has_moved;              /* since the cursor was saved */
    bool has_more;               /* the next round should begin at once */
    bool has_output_failed;      /* so the cursor must not be saved */
    int exit_code;

    struct document *seen[FOLLOW_SEEN_MAX + 1]; /* references to the versions that were compared last, then NULL */
    char directory[PATH_MAX];                   /* where those are saved; "" without a cursor */
    bool begins_earlier;                        /* at a cursor or at --since */
    struct status_entry *policies;              /* a ring of FOLLOW_POLICIES_MAX names and hashes */
    size_t policy_count;                        /* of all that were ever added to it */
    struct follow_issuer *issuers;              /* a ring of FOLLOW_ISSUERS_MAX */
    size_t issuer_count;
    bool is_beginning; /* in the first round, unless it begins earlier */
};

struct follow_change {
    const struct document *before, *next; /* `before` may be NULL */
    const struct document *lift;          /* a status of the root role between the two, or NULL */
    bool is_combined;
    struct signers requesters;   /* of the changes that a status carries out */
    struct buf removed_policies; /* by those changes; one name on each line */
};

struct follow_entry {       /* a verified entry, and what the nodes have stored with it */
    struct message *parsed; /* NULL if it is malformed */
    uint64_t index;
    uint8_t leaf[HASH_LEN];
    struct {
        uint8_t id[DENIAL_ID_LEN];
        uint64_t stage;
        char device[NAME_MAX_LEN + 1], address[64], text[ERR_TEXT_MAX];
    } denial; /* zero if there is no record */
};

/* audit_follow.c: runs the feed. since_ms is 0 without --since. It refuses the other options of `c`. Returns what
 * command.run returns. */
int audit_follow(const struct command *c, const struct audit_given *g, uint64_t since_ms, uint64_t until_ms,
                 struct err *err);

/* follow_read.c */
bool follow_can_read_all_nodes(const struct follow *f); /* of the roster, in this round */
/* Finds the first entry from since_ms on in the holder's copy, and moves the log's position there. */
MUST_CHECK int follow_start(struct follow *f, struct follow_log *log, const struct client_node *holder,
                            uint64_t since_ms, struct err *err);
/* Verifies and prints the next page of the holder's copy, and says whether there are more. With may_skip, it
 * reports a gap if that copy begins later. ERR_INTEGRITY, ERR_SIGNATURE or ERR_FORMAT if the copy was
 * altered. After any other error, a later call may succeed. */
MUST_CHECK int follow_read(struct follow *f, struct follow_log *log, const struct client_node *holder, bool may_skip,
                           bool *ret_has_more, struct err *err);

/* follow_events.c */
/* Prints the entry's event, if it has one, once for each version of its details. */
void follow_print_entry(struct follow *f, const struct follow_log *log, const struct follow_entry *e,
                        const struct found_row *found);
/* Prints a gap that begins at the entry `index`. */
void follow_print_gap(struct follow *f, const struct follow_log *log, uint64_t index, const char *cause,
                      const char *text);
/* The same for a gap that will stay, which also sets the exit code. */
void follow_print_loss(struct follow *f, const struct follow_log *log, uint64_t index, const char *cause,
                       const char *text);
/* Prints that the holder's data is false from that entry on, also on stderr, and sets the exit code. */
void follow_print_altered(struct follow *f, const struct follow_log *log, uint64_t index, const char *holder,
                          const char *text);
/* `sentences` has one on each line. Many are divided among several events. */
void follow_print_change(struct follow *f, const struct follow_change *c, struct bytes sentences);
/* `list` is the one that has added or removed the key. */
void follow_print_issuer_key(struct follow *f, const struct follow_log *holder, const struct issuer_keys *list,
                             const struct issuer_key *key, const char *change);
void follow_print_heartbeat(struct follow *f, uint64_t incomplete_s);
void follow_print_stopped(int code, const char *text);

struct follow_id follow_id(struct bytes a, struct bytes b);
bool follow_knows(const struct follow *f, struct follow_id id); /* is it in the cache? */
bool follow_remember(struct follow *f, struct follow_id id);    /* adds it, and returns whether it was there already */

/* follow_issuers.c: prints how the issuer keys at the log's author have changed. It fails only if it cannot write. */
MUST_CHECK int follow_issuers(struct follow *f, struct follow_log *log, const struct client_node *node,
                              struct err *err);

/* follow_changes.c */
/* Reads the documents that were saved next to this cursor. Errors: ERR_CONFIG, ERR_IO. */
MUST_CHECK int follow_changes_open(struct follow *f, const char *cursor, struct err *err);
/* Makes the next sync fetch only the policies that have changed, or that an owner may still sign. */
void follow_select_policies(struct follow *f, struct remote *r);
/* Prints and saves each of the remote's documents that has changed. It fails only if it cannot write. */
MUST_CHECK int follow_changes(struct follow *f, const struct remote *r, struct err *err);

/* follow_names.c. An unknown name is "". */
const char *follow_policy_name(const struct follow *f, struct bytes hash);
void follow_remember_policy(struct follow *f, const uint8_t hash[HASH_LEN], const char *name);
void follow_fetch_policy(struct follow *f, const struct client_node *holder, struct bytes hash);
const char *follow_owner_name(const struct follow *f, const uint8_t key[ED25519_PUBLIC_LEN]);
/* These two ask the nodes, and add nobody if those no longer have the change or the record. */
void follow_add_requesters(const struct follow *f, struct follow_change *c);
void follow_add_record_signers(const struct follow *f, const struct msg_entry_details *d, struct bytes hash,
                               struct signers *to);
/* Asks the nodes for a secret's versions, and returns the one with this hash and the version before it. Both are
 * borrowed from ret_secret, and are NULL if the nodes no longer have them. */
const struct document *follow_find_envelope(const struct follow *f, const struct msg_entry_details *d,
                                            struct bytes hash, struct remote_secret *ret_secret,
                                            const struct document **ret_previous);

/* follow_cursor.c */
/* Leaves f->count 0 if there is no such file. ERR_CONFIG if it is damaged, or belongs to another network. */
MUST_CHECK int follow_cursor_read(struct follow *f, const char *path, struct err *err);
/* Makes the output durable, if that is a file. ERR_IO, also if an event could not be written. */
MUST_CHECK int follow_flush(const struct follow *f, struct err *err);
/* Calls follow_flush first. */
MUST_CHECK int follow_cursor_write(const struct follow *f, const char *path, struct err *err);

#endif
