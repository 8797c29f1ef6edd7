/* walk_report: the visits of one walk, for people as a table and for programs as JSON. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_WALK_REPORT_H
#define ENFILADE_ORCHESTRATOR_CLI_WALK_REPORT_H

#include "orchestrator/walk/open.h"

#define WALK_VISITS_MAX 1024

struct walk_report {
    struct enf_visit visits[WALK_VISITS_MAX]; /* strings belong to the `struct enf` */
    size_t count;
    bool progress;          /* say on stderr what is slow or fails */
    bool is_again;          /* but not of every later try */
    struct buf explanation; /* why this chain, where that was asked for */
    struct enf *e;          /* whose notices are shown; NULL: it could not be opened */

    char printed_refusal[ERR_TEXT_MAX]; /* the reason that the last failure has printed, if it is not to be repeated */
};

/* Before a walk: could the report be written there? path NULL is fine. ERR_USAGE. */
MUST_CHECK int walk_report_check(const char *path, struct err *err);
/* From now on the report sees the walks of e. */
void walk_report_watch(struct walk_report *r, struct enf *e);
void walk_report_again(struct walk_report *r);   /* before another try: the last one is forgotten */
void walk_report_give_up(struct walk_report *r); /* after the last try has failed: prints its denials */

/* The error line, or with json one object {error, text, exit_code, failures, notices} on stderr; returns the exit code.
 * Before open_free. */
int walk_report_fail(const struct walk_report *r, const struct err *err, bool json);
/* After a walk that succeeded: with json an object {notices} on stderr, if there are any. */
void walk_report_pass(const struct walk_report *r, bool json);
void walk_report_table(const struct walk_report *r); /* on stderr */
/* The first line of that table, and one of its rows. */
void walk_report_print_heads(void);
void walk_report_print_visit(const struct enf_visit *v);
/* Writes the JSON object described in deploy/manual/reference/logs.md ("Receipts"). */
MUST_CHECK int walk_report_write(const struct walk_report *r, const struct enf *e, const char *operation,
                                 const struct err *result, const char *path, struct err *err);
void walk_report_print_notice(const struct enf_notice *n); /* on stderr */

#endif
