/* audit_report_text: prints a report as lines of text, with the newest walks and changes first. */
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/unicode_line.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/audit/audit_report.h"
#include <inttypes.h>
#include <stdio.h>

#define DETAIL "    " /* begins each further line of an event */
#define SECRET_COLUMN 24

static void print_start(uint64_t time_ms, const char *what, const char *version)
{
    printf("%-*s  %-10s  %-7s", (int)CLOCK_TEXT_LEN, time_ms != 0 ? time_text(time_ms).text : "not known", what,
           version);
}

/* A report about one secret does not repeat its name. */
static void print_secret(const struct walk_history *c, const char *secret)
{
    if (c->filter.secret == NULL && secret != NULL)
        printf("  secret %s", secret);
}

static void print_change(const struct walk_history *c, const struct secret_change *change)
{
    const bool has_version = row_parts_has_version(bytes_str(change->action));
    print_start(change->time_ms, change->action, has_version ? number_text(change->version).text : "-");
    printf("  signed by %s", walk_history_signers_label(c, change).text);
    print_secret(c, change->secret);
    printf("\n");
    if (change->held_by != NULL)
        printf(DETAIL "%s: %s\n", change->is_disputed ? WALK_DISPUTED : WALK_ONLY_HOLDER, change->held_by);

    if (change->logged_ms != change->time_ms)
        printf(DETAIL "logged again at %s\n", time_text(change->logged_ms).text);
}

/* People write these texts in any language. */
static void print_quote(const char *label, const char *text)
{
    if (text == NULL)
        return;

    CLEANUP(buf_done) struct buf shown;
    buf_init(&shown, 2 * sizeof(unicode_line_text));
    unicode_line_isolate(bytes_str(text), &shown);
    printf(DETAIL "%s: %.*s\n", label, PRINTF_BYTES(buf_view(&shown)));
}

static void print_digest(const struct walk_record *p)
{
    if (p->input.use != KEY_USE_SIGN)
        return;

    printf(DETAIL "%s: %s\n", p->input.scheme == SIGN_SCHEME_EDDSA ? "SHA-256 of the message" : "digest",
           hex_text(BYTES(p->input.digest, p->input.digest_len)).text);
}

/* A guest is known only by its evidence. The TPM of an enrolled workload adds nothing but hashes. */
static bool is_printed(const struct walk_record *p, const struct walk_statement *s)
{
    if (s->kind == STATEMENT_EVIDENCE)
        return p->device == NULL || !str_starts_with(s->text, "tpm2 ");
    return walk_history_statement_name(s->kind) != NULL;
}

void report_print_details(const struct walk_record *p)
{
    printf(DETAIL "%s %s", p->outcome == OUTCOME_UNFINISHED ? "last entry" : "ended", time_text(p->ended_ms).text);
    if (p->address != NULL)
        printf(", requested from %s", p->address);
    printf("\n");

    print_digest(p);
    if (p->lacks_entries)
        printf(DETAIL "%s\n", WALK_LACKS_ENTRIES);
    for (const struct walk_statement *s = p->statements; s != NULL; s = s->next)
        if (is_printed(p, s))
            printf(DETAIL "%s: %s\n", walk_history_statement_name(s->kind), s->text);

    /* The code alone would suggest that the workload was revoked. */
    if (p->outcome == OUTCOME_REFUSED && p->denial_code == err_wire(ERR_REVOKED))
        print_quote("cause",
                    p->message != NULL ? p->message : "not known; a workload, a node or a version may be revoked");
    if (walk_history_ending(p) != NULL)
        printf(DETAIL "request for approval: %s\n", walk_history_ending(p));
    print_quote("reason", p->reason);
    for (const struct walk_approver *a = p->approvers; a != NULL; a = a->next) {
        printf(DETAIL "%s by %s%s%s", walk_history_answer(a), a->name, walk_history_lateness(p, a),
               walk_history_revocation(a));
        if (walk_history_is_uncounted(p, a))
            printf(" (not counted)");
        if (a->is_invalid)
            printf(" (INVALID SIGNATURE)");
        else if (!a->is_checked)
            printf(" (reported by the node, not verified)");
        printf("\n");
        print_quote(DETAIL "comment", a->comment);

        if (a->signed_ms != 0)
            printf(DETAIL DETAIL "signed at %s for the id %s\n", time_text(a->signed_ms).text, a->id);
    }
}

static void print_walk(const struct walk_history *c, const struct walk_record *p)
{
    print_start(p->events[0]->time_ms, walk_end_outcome_name(p->outcome),
                p->version != 0 ? number_text(p->version).text : "?");

    if (p->device != NULL)
        printf("  workload %s", p->device);
    if (p->subject != NULL)
        printf("  subject %s", p->subject);
    for (const struct walk_build *b = p->builds; b != NULL; b = b->next) {
        if (b->version > 0)
            printf("  build %s@%" PRIu64, b->name, b->version);
        else
            printf("  a signed PCR 11");
    }
    if (p->device == NULL && p->subject == NULL && p->builds == NULL)
        printf("  %s", p->has_details ? "guest" : "not known");

    print_secret(c, walk_history_secret(p));
    if (p->outcome == OUTCOME_REFUSED)
        printf("  (%s)", err_name(err_from_wire((unsigned)p->denial_code)));
    printf("\n");
    report_print_details(p);
}

static void print_summary(const struct walk_history *c)
{
    if (c->stats.disputed_count > 0)
        printf("ALTERED: the nodes have different details for %" PRIu64
               " entries. A walk may be counted for each caller that a node names.\n",
               c->stats.disputed_count);
    if (c->stats.false_details_count > 0)
        printf("ALTERED: a node has stored details of an entry that do not match the logs.\n");

    struct gap gap;
    for (struct report_gaps gaps = report_list_gaps(c); report_next_gap(&gaps, &gap);)
        printf("%s: %s\n", gap.is_missing ? "MISSING" : "Note", gap.text);
    printf("The period is %s.\n", report_period(c).text);

    if (c->totals.count > 0)
        printf("\nGRANTED  REFUSED  UNFINISHED  %-*s  WHO\n", SECRET_COLUMN, "SECRET");
    for (size_t i = 0; i < c->totals.count; i++) {
        const struct walk_total *row = &c->totals.at[i];
        printf("%7" PRIu64 "  %7" PRIu64 "  %10" PRIu64 "  %-*s  %s\n", row->count[OUTCOME_GRANTED],
               row->count[OUTCOME_REFUSED], row->count[OUTCOME_UNFINISHED], SECRET_COLUMN, row->secret, row->caller);
    }
}

void report_print(const struct walk_history *c)
{
    print_summary(c);

    const struct secret_changes *changes = &c->changes;
    size_t printed = 0;
    if (c->walk_record_count + changes->count > 0)
        printf("\n%-*s  %-10s  %-7s  WHO\n", (int)CLOCK_TEXT_LEN, "TIME", "EVENT", "VERSION");

    /* Both lists are sorted, so they are merged by time. */
    for (size_t i = 0; i < c->walk_record_count; i++) {
        const struct walk_record *p = &c->walk_records[i];
        while (printed < changes->count && changes->at[printed].time_ms > p->events[0]->time_ms)
            print_change(c, &changes->at[printed++]);
        print_walk(c, p);
    }
    while (printed < changes->count)
        print_change(c, &changes->at[printed++]);

    if (c->rules.are_wanted)
        report_rules_print(c);
}
