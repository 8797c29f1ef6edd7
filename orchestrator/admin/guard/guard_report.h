/* guard_report: keeps the guard's findings, and turns them into a refusal or a warning. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_REPORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_GUARD_GUARD_REPORT_H

#include "common/documents/shelf.h"

#define GUARD_OPTION "allow-outage" /* overrides the guard */
#define GUARD_NAMED_MAX 20u         /* lines of one kind that are kept; the others are counted */

#define GUARD_KEEP_READERS                                                                                             \
    "keeps a reader for each secret, or have the owners put the secrets under another name or policy, and withdraw "   \
    "the old versions"

enum guard_finding {
    GUARD_VERSION, /* a readable version closes */
    GUARD_NETWORK, /* a log loses its quorum, or an owner has not signed a policy */
    GUARD_REMOVED, /* a version closes that is removed but can still be restored; this is only a warning */
    GUARD_UNREAD,  /* the readers of a version are removed by name; this is only a warning too */
    GUARD_FINDINGS
};

struct guard_report {
    size_t count;        /* of the findings that refuse; 0: the change is harmless */
    size_t closed_count; /* of those, versions that stay closed even if every node serves */
    size_t locked_count; /* of those, versions whose readers are locked out */
    char first[ERR_TEXT_MAX / 2];
    struct guard_lines {
        size_t count;
        struct buf text;
    } lines[GUARD_FINDINGS];
    struct err unknown;  /* why the secrets could not be checked, which counts as a finding; code 0 if they were */
    struct err unlisted; /* the same, if only revocations of workloads were examined; that is no finding */
    bool is_offline;     /* only the envelopes on this machine were checked, and no HSM */
    bool blames[SHELF_POLICIES_MAX + 3]; /* for each entry of the last status: is it a new policy with findings? */
};

void guard_report_init(struct guard_report *r);
void guard_report_done(struct guard_report *r); /* a zeroed one is fine */
void guard_report_add(struct guard_report *r, enum guard_finding kind, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void guard_report_set_unknown(struct guard_report *r, const struct err *why);

/* These print on stderr: the findings that refuse, and the warnings. */
void guard_report_print(const struct guard_report *r);
void guard_report_warn(const struct guard_report *r);
/* Returns ERR_USAGE with the first finding and the remedy, unless the change is harmless or is_allowed is set.
 * Prints the findings and warnings unless is_quiet is set. */
MUST_CHECK int guard_report_refuse(const struct guard_report *r, bool is_allowed, bool is_quiet, struct err *err);

#endif
