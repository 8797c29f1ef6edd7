/* plan_inside: the parts of plan.c that each compare one type of document with the network file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_PLAN_INSIDE_H

#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/commands/plan/network_file.h"
#include "orchestrator/admin/commands/plan/plan.h"
#include "orchestrator/client/join/join_request.h"

struct planned_policy {
    struct path path;
    struct document *document; /* as the next version */
    struct buf unwritten;      /* the text of a first or edited policy, which is saved once the plan has succeeded */
    bool is_admitting;         /* plan_admit has edited it */
};

struct planning { /* all documents are references */
    const struct loader *live;
    const struct plan_options *options;
    struct network_file *file;
    uint64_t now_ms;
    const struct document *status;

    /* The next versions. Each is NULL, or its count is 0, if the current one stays. */
    struct document *root;
    struct document *unraised_root; /* what `root` was before plan_hardware_forms; others may borrow from it */
    struct buf *removals;           /* the texts of the lists that its new removals name */
    size_t removal_count;
    struct document *rosters[CHANGE_PHASES_MAX];
    size_t roster_count;
    uint64_t roster_floor; /* their versions are above this one */
    struct buf inventory;
    struct parts *inventory_parts;
    bool replaces_keys;              /* of an enrolled workload */
    struct planned_policy *policies; /* [SHELF_POLICIES_MAX]: all drafts, whether they differ or not */
    size_t policy_count;

    struct join_request *requests;   /* for each workload of the file; empty unless it was fetched */
    struct change_edit *revocations; /* of workloads */
    size_t revocation_count;
    size_t inapplicable_count; /* the calls of plan_cannot_apply */
    struct arena memory;
};

/* ---- plan_context.c */
bool plan_has_files(const struct planning *p); /* false if options->text takes their place */
struct planned_policy *plan_find_policy(const struct planning *p, const char *name); /* NULL if there is no draft */

const struct document *plan_current(const struct planning *p, enum document_type type);
const struct document *plan_final_root(const struct planning *p);
const struct document *plan_final_roster(const struct planning *p);
/* Returns the roster that a new policy can count on. While a replacement waits, the final one has a node more. */
const struct document *plan_roster_for_policies(const struct planning *p);
/* Must this document be signed again, because it is renewed or its role has other keys? Call it after plan_root. */
bool plan_must_reissue(const struct planning *p, const struct document *d, enum role role);
/* Returns the lifetime of the version that follows d. */
uint64_t plan_lifetime(const struct planning *p, const struct document *d);
/* Gives d the next version number after `before` and new dates, and writes and checks it. */
MUST_CHECK int plan_next_version(const struct planning *p, const struct document *before, struct document d,
                                 struct document **ret, struct err *err);
/* Fetches a request, and checks that it carries this name, unless name is NULL. Call join_request_done in any case. */
MUST_CHECK int plan_fetch(const struct planning *p, enum join_kind kind, const char *name, const char *fingerprint,
                          struct join_request *ret, struct err *err);
/* Reports, on stderr and in the JSON, a difference that the plan leaves but that must not stop it, such as a halt. The
 * plan never says "no changes" then, and `plan --check` fails. Say what to do about it. */
void plan_not_applied(const struct planning *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The same for something that the user's files state in vain. Except in a dry run, plan_make then fails, once it has
 * reported all of them. Say which edit or which command has the intended effect. */
void plan_cannot_apply(struct planning *p, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Refuses an outdated file with ERR_CONFIG. A dry run usually only reports the reason as not applied. */
MUST_CHECK int plan_refuse_file(const struct planning *p, const char *reason, struct err *err);

/* ---- plan_size.c */
/* ERR_FULL if the planned documents leave no room for the change that removes an administrator. */
MUST_CHECK int plan_size_check(const struct planning *p, struct err *err);
/* Like change_draft_finish, but its ERR_FULL says what to shorten. */
MUST_CHECK int plan_size_finish(const struct planning *p, const struct change_draft *d, struct change **ret,
                                struct err *err);
/* Each of these three returns true only in a network that is nearly full. */
bool plan_size_is_low(const struct planning *p);          /* so a removed policy must leave the status */
bool plan_size_repeats_by_name(const struct planning *p); /* a policy that is signed again */
bool plan_size_has_long_lists(const struct planning *p);  /* in p->removals */

/* ---- call these in this order */

MUST_CHECK int plan_root(struct planning *p, struct err *err);
MUST_CHECK int plan_roster(struct planning *p, struct err *err);
MUST_CHECK int plan_inventory(struct planning *p, struct err *err);
MUST_CHECK int plan_read_policies(struct planning *p, struct err *err);
MUST_CHECK int plan_first_policies(struct planning *p, struct err *err);
/* These four follow options->access. ERR_CONFIG if they cannot, and ERR_NOT_FOUND for an unknown name. */
MUST_CHECK int plan_fit(struct planning *p, struct err *err);
MUST_CHECK int plan_approvers(struct planning *p, struct err *err);
MUST_CHECK int plan_enter(struct planning *p, struct err *err);
MUST_CHECK int plan_leave(struct planning *p, struct err *err);
MUST_CHECK int plan_hardware_forms(struct planning *p, struct err *err);

/* For plan_root, after plan_teams: fills in the marks, and sets *differs if one is new. */
MUST_CHECK int plan_hardware_keys(struct planning *p, struct root *next, bool *differs, struct err *err);
/* For plan_root: fills in the owners and the lines about teams, and sets *differs if those change. */
MUST_CHECK int plan_teams(struct planning *p, struct root *next, bool *differs, struct err *err);

/* Adds the key attestations that are new in the final roster. ERR_NOT_FOUND, and the errors of join_items_find. */
MUST_CHECK int plan_roster_attestations(const struct planning *p, struct change_draft *d, struct err *err);

/* For plan_read_policies: edits the drafts for options->admits. ERR_EVIDENCE if no refusal justifies that. */
MUST_CHECK int plan_admit(struct planning *p, struct err *err);

/* For plan_enter: takes the names of new workloads out of the other policies, if earlier workloads had those names.
 * ERR_CONFIG if that would need a further signer. */
struct plan_targets;
MUST_CHECK int plan_reuse_workloads(struct planning *p, const struct plan_targets *targets, struct err *err);
/* For plan_first_policies: ERR_CONFIG if this policy, which claims a new prefix, admits workloads that nobody named. */
MUST_CHECK int plan_reuse_prefix(const struct planning *p, const struct root_owner *o, const struct document *policy,
                                 struct err *err);
/* Deletes the workload's exact name from the draft. */
MUST_CHECK int plan_leave_policy(const struct planning *p, const char *workload, struct planned_policy *draft,
                                 struct err *err);

/* Adds a new policy to p->policies, and checks it against the final root and roster. It sets the `name` of `rules` to
 * one that is free, and begins like `stem`, which may be a prefix. With files, the policy is saved at the end. */
struct policy_prefix;
MUST_CHECK int plan_add_rules(struct planning *p, const char *stem, struct json_t *rules,
                              const struct policy_prefix *claim, struct err *err);
/* Does the draft differ from the newest version of its policy, or is there none? */
bool plan_policy_differs(const struct planning *p, const struct planned_policy *draft);

#endif
