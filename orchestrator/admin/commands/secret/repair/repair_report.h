/* repair_report: counts what happened to each slot, and prints what is left to do and who must do it. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_REPAIR_REPAIR_REPORT_H

#include "orchestrator/admin/base/consent_list.h"
#include "orchestrator/admin/commands/secret/repair/repair_exchange.h"

#define REPAIR_LISTED_MAX 200000u /* slots that are not repaired; further ones are only counted */
#define REPAIR_UNNAMED_MAX 64u

enum repair_outcome { /* from the best to the worst */
                      REPAIR_DONE,
                      REPAIR_WAITING, /* for the policy's waiting time */
                      REPAIR_FAILED,  /* at a node */
                      REPAIR_NEEDS_CONSENT,
                      REPAIR_IMPOSSIBLE, /* under the current documents */
                      REPAIR_CLOSED, /* likewise, but the version is removed or withdrawn, so the command has not failed
                                      */
                      REPAIR_SET_ASIDE, /* any of the others, for a version that is set aside. Nor has the command
                                           failed */
                      REPAIR_OUTCOMES
};

struct repair_report { /* a zeroed one is empty */
    size_t envelope_count;
    size_t counts[REPAIR_OUTCOMES]; /* of slots */
    bool may_be_outdated;           /* a node had other documents than this program, so another pass may get further */
    struct consent_list consents;
    struct successor_pair unnamed[REPAIR_UNNAMED_MAX]; /* the first lines that the roster lacks */
    size_t unnamed_count;

    struct repair_leftover *first, *last;
    size_t listed_count;
    struct arena memory;
};

void repair_report_add(struct repair_report *r, const struct repair_task *t, enum repair_outcome outcome,
                       const struct err *why);
void repair_report_add_unnamed(struct repair_report *r, const char *replaced, const char *successor);
/* Frees and forgets everything except the number of repaired slots. */
void repair_report_clear(struct repair_report *r);
/* Prints the report, and returns the command's exit code. */
int repair_report_print(const struct repair_report *r, bool is_dry_run, bool json);

#endif
