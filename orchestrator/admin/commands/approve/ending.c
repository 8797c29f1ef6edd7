/* ending: weighs what the members report about one request against its signed answers. */
#include "orchestrator/admin/commands/approve/ending.h"
#include "orchestrator/admin/commands/approve/display.h"
#include "orchestrator/cli/cli.h"

static enum request_ending reported_by(const struct ended_list *list, const struct inbox_item *m, const char *node)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct ended_report *report = list->at[i];
        if (hash_equal(report->session, m->c.asked.subject) && str_equal(report->id, m->id) &&
            str_equal(report->node, node))
            return report->ending;
    }
    return REQUEST_PENDING;
}

static size_t count_reports(const struct inbox_item *m, const struct ending *e, enum request_ending ending)
{
    size_t count = 0;
    for (size_t i = 0; i < m->member_count; i++)
        count += e->reported[i] == ending;
    return count;
}

static bool has_ended_by_itself(enum request_ending ending)
{
    return ending != REQUEST_PENDING && ending != REQUEST_GRANTED && ending != REQUEST_REFUSED;
}

struct ending ending_read(const struct inbox *d, const struct board_client *r, const struct inbox_item *m)
{
    struct ending e = {.listed = inbox_find_same(d, m), .tally = inbox_tally(d, r, m)};
    const bool is_awaited = e.listed != NULL && e.listed->is_awaited;
    bool is_pending = is_awaited, have_all_answered = true;
    for (size_t i = 0; i < m->member_count; i++) {
        const struct board_node *s = board_client_find(r, m->members[i].node);
        e.reported[i] = reported_by(&d->ended, m, m->members[i].node);
        if (walk_end_weight(e.reported[i], false) > walk_end_weight(e.kind, false))
            e.kind = e.reported[i];

        is_pending |= e.listed != NULL && e.listed->members[i].shows && e.reported[i] == REQUEST_PENDING;
        have_all_answered &= s != NULL && s->board != NULL;
    }

    /* A refusal that no member reports as the ending came too late, and is shown only with later requests. */
    if (!is_pending && has_ended_by_itself(e.kind))
        e.tally.no = NULL;
    if (e.tally.no != NULL && count_reports(m, &e, REQUEST_GRANTED) < m->c.need)
        e.kind = REQUEST_REFUSED;

    /* A member must not be able to end the question for a request that still lacks approvals at the others. */
    const bool is_grant_plausible = !is_awaited || e.tally.count >= m->c.terms->count;
    e.is_decided = e.tally.no != NULL || (count_reports(m, &e, REQUEST_GRANTED) >= m->c.need && is_grant_plausible);
    e.is_over = e.is_decided || !is_pending;
    e.is_final = e.is_decided || (e.is_over && have_all_answered && e.kind != REQUEST_FAILED);
    return e;
}

/* ---- printing */

static void print_reporters(const struct inbox_item *m, const struct ending *e, enum request_ending ending)
{
    if (ending == REQUEST_PENDING)
        (void)fputs("no report from", stdout);
    else
        (void)printf("%s according to", walk_end_request_name(ending));

    for (size_t i = 0; i < m->member_count; i++)
        if (e->reported[i] == ending)
            (void)printf(" %s", m->members[i].node);
    if (ending == REQUEST_GRANTED && count_reports(m, e, ending) < m->c.need)
        (void)printf(", but its stage needs %u nodes", m->c.need);
}

void ending_print(const struct inbox_item *m, const struct ending *e)
{
    if (e->kind == REQUEST_PENDING) {
        (void)printf("Request %s is no longer listed, but may still wait. Its nodes have reported no ending: they may "
                     "be unreachable, or have forgotten it.\n",
                     m->id);
        return;
    }

    const char *separator = "";
    (void)printf("Request %s has ended: ", m->id);
    for (size_t i = 0; i < WALK_END_REQUEST_COUNT; i++) {
        const enum request_ending ending = walk_end_requests[i];
        if (count_reports(m, e, ending) == 0 || (e->is_decided && ending != REQUEST_GRANTED))
            continue;
        (void)fputs(separator, stdout);
        print_reporters(m, e, ending);
        separator = "; ";
    }

    if (e->tally.no != NULL)
        (void)printf("%srefused by %s", separator, e->tally.no->signer.name);
    for (size_t i = 0; i < e->tally.count; i++)
        (void)printf("%s%s", i == 0 ? ". It was approved by " : ", ", e->tally.yes[i]->signer.name);
    (void)puts(".");
    if (e->tally.no != NULL)
        display_quote("because", e->tally.no->comment);
}

void ending_print_json(const struct inbox_item *m, const struct ending *e)
{
    struct buf out;
    buf_init(&out, DISPLAY_JSON_MAX);
    struct json j = json_begin(&out);
    json_text(&j, "id", m->id);
    json_text(&j, "kind", "ending");
    json_text(&j, "ending", walk_end_request_name(e->kind));
    display_json_tally(&e->tally, &j);
    if (e->tally.no != NULL)
        display_json_words(&j, "comment", e->tally.no->comment);

    json_open(&j, "members", '[');
    for (size_t i = 0; i < m->member_count; i++) {
        json_open(&j, NULL, '{');
        json_text(&j, "node", m->members[i].node);
        json_text(&j, "ending", walk_end_request_name(e->reported[i]));
        json_close(&j, '}');
    }
    json_close(&j, ']');
    json_end(&j);
    (void)cli_print(&out);
}
