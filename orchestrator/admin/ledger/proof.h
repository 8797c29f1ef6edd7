/* proof: a file that lists every walk under one policy in a period, and that an outsider can verify offline.
 *
 * PROTOCOL.md has the format and the rules, under "A proof that a list of walks is complete". The file is read once.
 * Memory grows with the entries of that policy, and by one hash for each other entry, up to a limit. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_PROOF_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_PROOF_H

#include "common/base/duration.h"
#include "common/documents/document.h"
#include "common/documents/entry_row.h"
#include "common/ledger/checkpoint.h"
#include "common/ledger/entry.h"
#include "orchestrator/admin/ledger/walk_end.h"
#include <inttypes.h>
#include <stdio.h>

#define PROOF_HEADER "enfilade-proof/v1 %s %" PRIu64 " %" PRIu64 "\n" /* the policy, since_ms and until_ms */
#define PROOF_NO_END ((uint64_t)INT64_MAX)
#define PROOF_MARGIN_MS DAY_MS         /* a walk's other entries are looked for this long before and after the period */
#define PROOF_ITEMS_MAX 4096u          /* each of roots, rosters, logs and policies */
#define PROOF_ENTRIES_MAX 33554432u    /* of all logs together */
#define PROOF_BYTES_MAX (SIZE_MAX / 2) /* for memory that the number of entries already limits */

struct proof_question { /* what the outsider trusts, and what they ask about */
    const uint8_t *root_hash;
    const uint8_t *roster_hash;  /* may be NULL */
    const char *policy;          /* may be NULL */
    uint64_t since_ms, until_ms; /* PROOF_NO_END if it is not given */
};

struct proof_item { /* of a FRONTIER entry */
    struct proof_log *log;
    uint64_t size, time_ms;
    uint8_t root[HASH_LEN];
};

struct proof_log {
    name_text name;
    struct checkpoint head, confirmed; /* a size of 0: there is none */
    struct merkle_range range;         /* of the entries that were skipped or read so far */
    struct entry_order order;
    uint64_t from;                  /* the first entry in the proof */
    size_t roots_at;                /* in proof.tree_roots, the offset of the root that ends with that entry */
    uint64_t first_ms, begin_ms;    /* the time of that entry, and the time from which the log covers the period */
    uint64_t confirmed_ms;          /* of the last confirmed entry */
    uint64_t frontier_ms;           /* of the last complete and confirmed FRONTIER entry */
    uint64_t reset_ms;              /* of a CLOCK entry that makes a gap, or 0 */
    uint64_t missing_salts;         /* only those that make a gap */
    bool is_member;                 /* of the newest roster */
    uint64_t lost_below;            /* the proof shows that its node cannot supply the salts below this index */
    uint64_t start_index, start_ms; /* of its last START entry, and of the first from there with a time of its own */
    bool is_start_undated;          /* there is no such entry yet, so start_ms is a borrowed time */
    uint64_t roster_version;        /* of the newest roster that it has logged */
    bool is_new;                    /* the proof has its very first entry, or the first after a restore */
    uint64_t new_until_ms;

    /* What the other logs say about it. A time is UINT64_MAX if there is no such FRONTIER entry. */
    uint64_t named_ms;    /* of the first that names it */
    uint64_t exceeded_ms; /* of the first that names more than its head, or 0 if such an entry is confirmed */
    bool is_disputed, is_backdated, has_other_root;
    struct proof_item last_item; /* in the log that is being read; its size is 0 if there is none */
};

struct proof_policy {
    uint8_t hash[HASH_LEN];
    bool is_other;                /* it has another name */
    unsigned need, need_but_last; /* the fewest grants of a whole walk, and of one without its last stage */
    uint64_t lifetime_ms;         /* the longest that a walk can take, with the clocks' skew */
    bool has_local_stage;
};

struct proof_event { /* a grant or a denial that counts */
    uint8_t walk_id[WALK_ID_LEN], policy_hash[HASH_LEN];
    uint64_t index, time_ms;
    bool is_grant, is_in_period; /* the second only for a grant */
    bool has_name;               /* of the secret, in `details` */
    struct proof_log *log;
    const struct proof_policy *policy; /* NULL without its text */
    struct bytes entry;                /* only if it names approvers */
    struct bytes details;              /* an EntryDetails that matches the entry, or empty */
    struct bytes versions;             /* if its holders differ, what each of them says, one on each line */
    struct bytes total_key;            /* the secret and the workload's name in `details`, or empty */
    uint8_t opened[HASH_LEN];          /* a hash of the secret and the workload in `details`, or zero */
};

struct proof_walk {
    const struct proof_event *first, *end; /* all with its walk id and policy */
    const struct proof_event *opened;      /* the one whose details are shown */
    uint64_t first_ms, time_ms;            /* of its first and last grant */
    struct walk_end ended;
    bool is_all_but_last; /* it has enough grants for all stages but the last */
    bool is_denied, lacks_salt;
};

struct proof_gap {
    const char *kind, *node; /* node: may be NULL */
    char text[384];
};

struct proof {
    name_text policy;
    uint64_t since_ms, until_ms;
    uint64_t covered_since_ms, covered_until_ms; /* equal if it covers nothing */
    const struct document *roster;               /* the newest */
    uint64_t whole_since_ms;                     /* it has every entry from this time on */
    size_t trusted_root;                         /* its index in `roots` */
    unsigned clock_resets;                       /* the highest count of that root and the later ones */
    size_t newest_root;                          /* the last one of `roots` that verifies all its rosters */
    bool is_pinned;                              /* the outsider has given the newest roster's hash */
    bool shows_policy;                           /* an entry has the hash of a text with the policy's name */
    bool has_local_stage;
    uint64_t missing_policies; /* grants in the period whose policy has no text */
    uint64_t disputed_count;   /* grants whose holders differ */
    struct buf gaps;           /* an array of struct proof_gap */
    struct proof_walk *walks;
    size_t walk_count, unnamed_count;

    struct document *roots[PROOF_ITEMS_MAX], *rosters[PROOF_ITEMS_MAX];
    bool is_ignored[PROOF_ITEMS_MAX]; /* for each roster: only roots before the trusted one verify it */
    struct proof_policy policies[PROOF_ITEMS_MAX];
    struct proof_log logs[PROOF_ITEMS_MAX]; /* first those with a head, and then those that are only named */
    size_t root_count, roster_count, policy_count, head_count, log_count;
    struct buf events;        /* an array of struct proof_event */
    struct buf other_denials; /* the walk ids of the denials that name no policy */
    struct buf last_items;    /* an array of struct proof_item: the last of each log about each other one */
    struct buf mentions;      /* the hashes of documents in the log that is being read (proof_logs.c) */
    struct buf tree_roots;    /* for each entry, the root of its log up to and including it */
    struct arena memory;
};

/* proof_read.c: verifies the file, and finds its walks and gaps. ERR_UNAVAILABLE: it does not answer this question,
 * lacks a log's key, or exceeds a limit. ERR_INTEGRITY: it was altered. ERR_IO, ERR_NOMEM. */
MUST_CHECK int proof_read(FILE *file, const struct proof_question *q, uint64_t now_ms, struct proof **ret,
                          struct err *err);
/* Adds a log's entries to *io_total. ERR_UNAVAILABLE beyond PROOF_ENTRIES_MAX. */
MUST_CHECK int proof_count_entries(uint64_t count, uint64_t *io_total, struct err *err);
void proof_free(struct proof *p);
/* Does the roster give this node a log, and has a quorum of its mirrors cosigned this checkpoint of it? */
bool proof_is_confirmed(const struct document *roster, const char *node, struct bytes note);

/* proof_logs.c */
/* Adds the log if it is new. Returns NULL if there are too many. */
struct proof_log *proof_log_of(struct proof *p, struct bytes name);
/* Takes each entry of a log in order, after its position has been checked. ERR_INTEGRITY, ERR_UNAVAILABLE. */
MUST_CHECK int proof_logs_add(struct proof *p, struct proof_log *log, const struct msg_entry *e, struct err *err);
/* Sets the covered period and the gaps, after the last entry. ERR_NOMEM. */
MUST_CHECK int proof_logs_judge(struct proof *p, uint64_t now_ms, struct err *err);

/* proof_walks.c: sets the walks, in no particular order, and each log's missing_salts. */
void proof_walks_find(struct proof *p);

#endif
