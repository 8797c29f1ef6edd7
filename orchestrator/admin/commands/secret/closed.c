/* closed: lets the survey examine one envelope. */
#include "orchestrator/admin/commands/secret/closed.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/survey/survey_secrets.h"

#define REPORTS_MS 4000u /* a node tests itself once a second, and asks a mirror that has a fault as often */
#define PAUSE_MS 250u

void closed_check(struct survey *s, struct document *envelope, struct closed *ret)
{
    struct survey_secret secret = {.envelope = envelope};
    survey_secrets_examine(s, &secret);

    *ret = (struct closed){.now.margin = secret.margin};
    WORDS_COPY(ret->now.why, secret.why);

    /* A policy that awaits its first workload is no outage for `network status`, but the owner should know of it. */
    const struct envelope *e = &envelope->envelope;
    const struct impact_state all_work = {s->roster, s->status, NULL};
    struct err lasting = {0};
    ret->is_lasting =
        secret.margin < 0 && s->status != NULL && impact_opens(&all_work, secret.policy, envelope, &lasting) != 0;

    /* Whoever reads only of a halt expects the version to open once that is lifted. */
    if (ret->is_lasting && status_halts(s->status, BYTES_NONE, bytes_str(e->policy_name)))
        WORDS_COPY(ret->why, lasting.text);
    else if (secret.margin < 0)
        WORDS_COPY(ret->why, secret.why);
    else if (survey_secrets_awaits_workload(s, e))
        (void)snprintf(ret->why, sizeof(ret->why), "policy %s admits no enrolled workload; %.300s", e->policy_name,
                       survey_secrets_advise_workload(s, e).text);
}

void closed_release_survey(struct survey *s)
{
    survey_nodes_done(s);
    arena_done(&s->memory);
}

/* A node goes on reporting its mirrors' faults for a moment after they have ended, as when the clocks were corrected.
 * It releases shares already, because a release tries every mirror that is connected. */
static bool may_rest_on_old_reports(const struct survey *s)
{
    for (size_t i = 0; i < s->node_count; i++) {
        const struct survey_node *n = &s->nodes[i];
        const bool seems_hindered = n->state != SURVEY_SERVING || s->impact[i].have < n->mirrors_needed;
        if (seems_hindered && n->status != NULL && n->mirrors_needed > 0 && n->mirrors_connected >= n->mirrors_needed)
            return true;
    }
    return false;
}

int closed_survey_and_check(struct survey *s, struct document *envelope, struct closed *ret, struct err *err)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + REPORTS_MS;
    for (;;) {
        TRY(survey_nodes_take_brief(s, err));
        closed_check(s, envelope, ret);

        const bool is_doubtful = ret->now.margin < 0 && !ret->is_lasting && may_rest_on_old_reports(s);
        if (!is_doubtful || !clock_pause_before(until_ms, PAUSE_MS))
            return 0;
        closed_release_survey(s);
        *s = (struct survey){.remote = s->remote};
    }
}

static bool has_same_members(const struct envelope_stage *a, const struct envelope_stage *b)
{
    bool is_same = a->need == b->need && a->count == b->count;
    for (size_t i = 0; is_same && i < a->count; i++)
        is_same = str_equal(a->members[i].node, b->members[i].node);
    return is_same;
}

bool closed_is_alike(const struct envelope *a, const struct envelope *b)
{
    bool is_alike = str_equal(a->policy_name, b->policy_name) && str_equal(a->operation, b->operation) &&
                    a->stage_count == b->stage_count && b->key.use == KEY_USE_NONE;
    for (size_t i = 0; is_alike && i < a->stage_count; i++)
        is_alike = has_same_members(&a->stages[i], &b->stages[i]);
    return is_alike;
}

/* A node that is down may have the only copy, but then the version does not open now either. */
bool closed_lacks_payload(struct remote *r, const struct document *stored)
{
    if (!payload_is_on_nodes(&stored->envelope))
        return false;

    const struct message last_byte = {.type = MESSAGE_PAYLOAD_GET,
                                      .payload_get = {BYTES_OF(stored->hash), stored->envelope.payload_len - 1, 1}};
    return remote_ask_all(r, &last_byte, MESSAGE_PAYLOAD, REMOTE_WAIT_ALL) == 0;
}

int closed_check_next(struct remote *r, struct document *current, struct document *next, struct closed *ret,
                      bool *ret_is_outage, struct err *err)
{
    CLEANUP(closed_release_survey) struct survey survey = {.remote = r};
    TRY(closed_survey_and_check(&survey, next, ret, err));

    *ret_is_outage = false;
    if (ret->why[0] == '\0' || current == NULL)
        return 0;

    /* During a halt neither opens, but the one that will open afterwards is better. */
    struct closed before;
    closed_check(&survey, current, &before);
    *ret_is_outage = before.why[0] == '\0' || (ret->is_lasting && !before.is_lasting);
    return 0;
}
