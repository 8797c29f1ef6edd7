/* visit_log: records the duration of a visit's phases and logs its decision.
 *
 * The log line names neither the device nor the secret, because `erase-salts` cannot erase the system journal. */
#include "common/base/log.h"
#include "node/release/denial.h"
#include "node/release/visit_inside.h"
#include <inttypes.h>
#include <stdio.h>

void visit_log_phase(struct visit *v)
{
    static const enum visit_phase phases[REFUSING] = {
        [PARSING] = PHASE_PARSE,      [JUDGING] = PHASE_JUDGE,       [REPORTING] = PHASE_WRITE,
        [CHALLENGED] = PHASE_ATTEST,  [APPRAISING] = PHASE_APPRAISE, [LOOKING] = PHASE_LOOKUP,
        [ASKING] = PHASE_TOKEN,       [WRITING] = PHASE_WRITE,       [REISSUING] = PHASE_WRITE,
        [CONFIRMING] = PHASE_CONFIRM, [FETCHING] = PHASE_LOOKUP,     [AWAITING_OLD_ENTRY] = PHASE_CONFIRM,
        [HANDING_OVER] = PHASE_TOKEN,
    };

    uint64_t now_ms = clock_monotonic_ms(&v->node->clock);
    if (v->state == ARRIVED)
        v->arrived_ms = now_ms;
    else if (v->state < REFUSING)
        visit_stats_add_duration(&v->visits->stats, phases[v->state], now_ms - v->stepped_ms);
    v->stepped_ms = now_ms;
}

static void log_decision(const struct visit *v, enum log_level level, const char *decision, const char *rest)
{
    const struct msg_begin *b = &v->begin->begin;
    uint8_t id[WALK_ID_LEN];
    char walk[2 * WALK_ID_LEN + 1] = "-";
    if (judge_walk_id(v, id))
        hex_encode(BYTES_OF(id), walk);

    log_line(level, "decision=%s walk=%s stage=%" PRIu64 " slot=%" PRIu64 " ms=%" PRIu64 " %s", decision, walk,
             b->stage, b->slot, v->stepped_ms - v->arrived_ms, rest);
}

void visit_log_grant(const struct visit *v)
{
    char rest[64];
    (void)snprintf(rest, sizeof(rest), "entry=%" PRIu64 " sent=%s", v->grant.entry_index, v->detached ? "no" : "yes");
    log_decision(v, LOG_LEVEL_INFO, v->grant_found ? "reissue" : "grant", rest);
}

void visit_log_denial(const struct visit *v, struct bytes denial_id)
{
    if (denial_id.len != DENIAL_ID_LEN) { /* denials without a record get no line, which bounds the log */
        v->visits->unlogged_denials++;
        return;
    }

    char id[2 * DENIAL_ID_LEN + 1], rest[96];
    hex_encode(denial_id, id);
    (void)snprintf(rest, sizeof(rest), "code=%s denial=%s", err_name(v->err.code), id);

    enum exit_code kind = err_exit(v->err.code);
    bool is_own_fault =
        kind == EXIT_INTERNAL || kind == EXIT_UNAVAILABLE || v->err.code == ERR_QUORUM || v->err.code == ERR_CLOCK;
    log_decision(v, is_own_fault ? LOG_LEVEL_ERROR : LOG_LEVEL_WARN, "deny", rest);
}
