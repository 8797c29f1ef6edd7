/* plan: makes the change that takes a network from its current documents to what a network file describes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/loader/loader.h"

struct change_pending;
struct cli_list;
struct json_t;
struct plan_access {         /* what `add` and `remove` ask of the policies; each member may be NULL */
    struct json_t *targets;  /* {PREFIX or policy/NAME: true} */
    struct json_t *entering; /* {WORKLOAD: the policy whose PCR values it keeps, or ""} */
    struct json_t *weaker;   /* {WORKLOAD: true}: they may be checked less than the others */
    struct json_t *leaving;  /* {WORKLOAD: true}, sorted */
    struct json_t *teams;    /* {PREFIX: true}: it gets its own policy if it has none */
    struct json_t *fitted;   /* {PREFIX: true}: it gets a new policy if its own does not suit today's nodes */
    bool is_for_keys;        /* the policies of `teams` are for signing keys */

    struct json_t *approvers;  /* [{"target": PREFIX or policy/NAME, "name": PERSON, "devices": [WORKLOAD]}], sorted */
    struct json_t *kept;       /* {POLICY: true}: further policies that do not get their prefix's approvers */
    struct json_t *successors; /* {APPROVER: PERSON or null}, in the policies of `targets`, or in all without any */
    struct json_t *waits;      /* [{"target": PREFIX or policy/NAME, "within_s": how long its requests wait}] */
};

#define PLAN_KEEP "keep" /* as in --approvers policy/NAME=keep */

/* Returns NAME if the target is policy/NAME, and otherwise NULL. */
const char *plan_target_policy(const char *target);

struct plan_options {
    const char *path; /* of the network file; NULL only with `renews` */
    /* If this is not empty, it takes the place of the file, and `path` only names it in messages. The drafts are then
     * the policies in force, except for those under `removed`, and no file is read or written. */
    struct bytes text;
    const struct plan_access *access; /* only with `text`, and NULL otherwise */
    const struct cli_list *weaker;    /* with a file: lists of the workloads that a first policy admits by their keys */
    uint64_t now_ms;                  /* the date of the change, or 0 for now */
    const struct change
        *proposal; /* NULL, or a change whose lists of kept versions are copied; the caller checks them */
    const struct change_pending *pending; /* what the nodes hold; it may be empty */
    const char *admits;      /* NULL, or a pattern of the workloads whose refused PCR values the policies get */
    const char *in_policies; /* see plan_leaving_keys.h */
    bool renews; /* the root, roster and inventory get next versions in any case, and so do policies that are due */
    uint64_t lifetime_ms;    /* that a renewal gives to the documents, or 0 if none was chosen */
    bool skips_policies;     /* policies are not renewed */
    bool is_dry_run;         /* no policy file is written */
    bool allows_removals;    /* removes what the file lacks even if `removed` does not list it */
    bool must_be_current;    /* a dry run fails too if the file would remove or undo something */
    bool allows_undo;        /* the file may change documents that its record does not know */
    struct buf *not_applied; /* gets a line for each difference from the file that the change does not remove */
    struct buf *requests;    /* NULL, or gets the fingerprints of the requests that were fetched */
};

/* `live` must have been opened with LOADER_WITH_EXPIRED. *ret is NULL if there is nothing to change. Notes for the user
 * go to stderr. Errors: ERR_CONFIG and ERR_USAGE for the user's files, and those of join_request_fetch and
 * change_draft_finish. */
MUST_CHECK int plan_make(const struct loader *live, const struct plan_options *o, struct change **ret, struct err *err);

#endif
