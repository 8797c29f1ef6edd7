/* audit_status: enfilade audit status: who holds how much of whose log. */
#include "common/base/cleanup.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/audit/audit.h"
#include "orchestrator/admin/ledger/node_access.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define NAMED_MAX 5

/* What a reader must not overlook. Who has left the roster ("gone") is missed by nobody. */
static bool is_wrong(const struct msg_audit_peer *p)
{
    return !bytes_is(p->state, "connected") && !bytes_is(p->state, "gone");
}

static void print_peer(const struct msg_audit_peer *p, uint64_t signed_size)
{
    uint64_t lag = p->size > p->held ? p->size - p->held : 0;
    uint64_t behind = signed_size > p->acked ? signed_size - p->acked : 0;
    printf("  %-14.*s %-10.*s held %8" PRIu64 "  lag %5" PRIu64 "  cosigned %8" PRIu64 "  has of ours %8" PRIu64
           "  behind %5" PRIu64 "  seen %s%s%.*s\n",
           PRINTF_BYTES(p->node), PRINTF_BYTES(p->state), p->held, lag, p->cosigned, p->acked, behind,
           p->seen_ms != 0 ? time_text(p->seen_ms).text : "never", p->text.len > 0 ? "  " : "", PRINTF_BYTES(p->text));
}

static uint64_t count_times(const struct msg_audit_time *at, size_t count)
{
    uint64_t all = 0;
    for (size_t i = 0; i < count; i++)
        all += at[i].count;
    return all;
}

/* So many ms or less it took for this percentage of the entries. */
static uint64_t percentile(const struct msg_audit_time *at, size_t count, unsigned percent)
{
    uint64_t seen = 0, all = count_times(at, count);
    for (size_t i = 0; i < count; i++) {
        seen += at[i].count;
        if (seen * 100 >= all * percent)
            return at[i].ms;
    }
    return 0;
}

static void print_times(const struct msg_audit *a)
{
    const struct msg_audit_time *c = a->confirm_ms.at, *h = a->hold_ms.at;
    size_t n = a->confirm_ms.count, o = a->hold_ms.count;
    if (n == 0)
        return;
    printf("  since its start: %" PRIu64 " entries confirmed, half of them within %" PRIu64 " ms, 99 %% within %" PRIu64
           " ms; held by all connected mirrors: within %" PRIu64 " and %" PRIu64 " ms\n",
           count_times(c, n), percentile(c, n, 50), percentile(c, n, 99), percentile(h, o, 50), percentile(h, o, 99));
}

/* "; lost: n2 n5" */
static void print_state(const struct msg_audit *a, const char *state)
{
    size_t count = 0;
    for (size_t i = 0; i < a->peers.count; i++) {
        if (!bytes_is(a->peers.at[i].state, state))
            continue;
        if (count == 0)
            printf("; %s:", state);
        if (count++ < NAMED_MAX)
            printf(" %.*s", PRINTF_BYTES(a->peers.at[i].node));
    }
    if (count > NAMED_MAX)
        printf(" and %zu more", count - NAMED_MAX);
}

static void print_node(const char *node, const struct msg_audit *a, bool pairs)
{
    printf("%s: %.*s, %" PRIu64 " entries, signed %" PRIu64 ", confirmed %" PRIu64 "; a quorum is %" PRIu64
           " of %" PRIu64 " mirrors%s",
           node, PRINTF_BYTES(a->state), a->size, a->signed_size, a->confirmed_size, a->quorum, a->mirrors,
           a->minimum > 0 ? "; pruned" : "");
    static const char *const states[] = {"frozen", "damaged", "lost", "unseen", "gone"};
    for (size_t i = 0; !pairs && i < sizeof(states) / sizeof(states[0]); i++)
        print_state(a, states[i]);
    printf("\n");
    if (!pairs)
        return;
    print_times(a);
    for (size_t i = 0; i < a->peers.count; i++)
        print_peer(&a->peers.at[i], a->signed_size);
}

static void put_times(struct json *j, const char *key, const struct msg_audit_time *at, size_t count)
{
    json_open(j, key, '[');
    for (size_t i = 0; i < count; i++) {
        json_open(j, NULL, '{');
        json_number(j, "ms", at[i].ms);
        json_number(j, "count", at[i].count);
        json_close(j, '}');
    }
    json_close(j, ']');
}

static void put_figures(struct json *j, const struct msg_audit *a)
{
    json_open(j, "figures", '{');
    for (size_t i = 0; i < a->figures.count; i++) {
        char name[65];
        snprintf(name, sizeof(name), "%.*s", PRINTF_BYTES(a->figures.at[i].name));
        json_number(j, name, a->figures.at[i].value);
    }
    put_times(j, "confirm_ms", a->confirm_ms.at, a->confirm_ms.count);
    put_times(j, "hold_ms", a->hold_ms.at, a->hold_ms.count);
    json_close(j, '}');
}

static void put_node(struct json *j, const char *node, const struct msg_audit *a)
{
    json_open(j, NULL, '{');
    json_text(j, "node", node);
    json_bytes(j, "state", a->state);
    json_number(j, "entries", a->size);
    json_number(j, "signed", a->signed_size);
    json_number(j, "confirmed", a->confirmed_size);
    json_number(j, "mirrors", a->mirrors);
    json_number(j, "quorum", a->quorum);
    json_number(j, "minimum", a->minimum);
    json_open(j, "peers", '[');
    for (size_t i = 0; i < a->peers.count; i++) {
        const struct msg_audit_peer *p = &a->peers.at[i];
        json_open(j, NULL, '{');
        json_bytes(j, "node", p->node);
        json_bytes(j, "state", p->state);
        json_number(j, "size", p->size);
        json_number(j, "held", p->held);
        json_number(j, "cosigned", p->cosigned);
        json_number(j, "acked", p->acked);
        json_number(j, "seen_ms", p->seen_ms);
        json_bytes(j, "text", p->text);
        json_close(j, '}');
    }
    json_close(j, ']');
    put_figures(j, a);
    json_close(j, '}');
}

static void tell_failure(struct json *j, const char *node, const struct err *err)
{
    if (j == NULL) {
        printf("%s: %s\n", node, err->text);
        return;
    }
    json_open(j, NULL, '{');
    json_text(j, "node", node);
    json_text(j, "error", err_name(err->code));
    json_text(j, "text", err->text);
    json_close(j, '}');
}

static bool has_peer(const struct msg_audit *a, struct bytes node)
{
    for (size_t i = 0; i < a->peers.count; i++)
        if (bytes_equal(a->peers.at[i].node, node))
            return true;
    return false;
}

/* After a restart, a removed node is no peer any more, but the store still has its log. */
static void tell_node(const struct client_node *n, const struct msg_audit *said, bool pairs, struct json *j)
{
    CLEANUP_POINTER(message_free) struct message *held = node_access_get(n, MESSAGE_HISTORY_GET, MESSAGE_HISTORY, NULL);
    struct msg_audit a = *said;
    size_t held_count = held != NULL ? held->history.logs.count : 0;
    struct msg_audit_peer *all = alloc_zeroed(said->peers.count + held_count + 1, sizeof(*all));
    for (size_t i = 0; i < said->peers.count; i++)
        all[i] = said->peers.at[i];
    a.peers.at = all;
    for (size_t i = 0; i < held_count; i++) {
        const struct msg_held_log *log = &held->history.logs.at[i];
        if (!has_peer(said, log->node))
            all[a.peers.count++] = (struct msg_audit_peer){
                .node = log->node, .state = bytes_str("gone"), .size = log->size, .held = log->size};
    }
    if (j != NULL)
        put_node(j, n->node, &a);
    else
        print_node(n->node, &a, pairs);
    free(all);
}

/* Exit code 5: a log is frozen or damaged; 4: a node does not answer or has lost another. */
static int status_work(const struct audit_given *g, struct loader *shelf, struct json *j, int *ret_exit,
                       struct err *err)
{
    bool has_told = false;
    for (size_t i = 0; i < shelf->config->node_count; i++) {
        const struct client_node *n = &shelf->config->nodes[i];
        struct message question = {.type = MESSAGE_AUDIT_GET}, *answer = NULL;
        struct err why = {0};
        int rc = node_access_exists(n) ? node_access_ask(n, &question, MESSAGE_AUDIT, &answer, &why)
                                       : err_set(&why, ERR_CONFIG, "no control socket is configured");
        if (rc == ERR_NOT_FOUND)
            continue; /* holds no logs */
        has_told = true;
        if (rc != 0) {
            tell_failure(j, n->node, &why);
            *ret_exit = *ret_exit == EXIT_DONE ? EXIT_UNAVAILABLE : *ret_exit;
            continue;
        }
        const struct msg_audit *a = &answer->audit;
        tell_node(n, a, g->pairs, j);
        for (size_t k = 0; k < a->peers.count; k++) {
            const struct msg_audit_peer *p = &a->peers.at[k];
            if (bytes_is(p->state, "frozen") || bytes_is(p->state, "damaged"))
                *ret_exit = EXIT_INTEGRITY;
            else if (is_wrong(p) && *ret_exit == EXIT_DONE)
                *ret_exit = EXIT_UNAVAILABLE;
        }
        if (bytes_is(a->state, "halted"))
            *ret_exit = EXIT_INTEGRITY;
        message_free(answer);
    }
    return has_told ? 0
                    : err_set(err, ERR_UNAVAILABLE, "no configured node holds a log: run this on an HSM node's host");
}

static const struct command_option options[] = {
    OPTION_FLAG(struct audit_given, pairs, "pairs", "Also show how much of each log every node holds."),
    AUDIT_ROWS,
};

const struct command command_audit_status = {
    COMMAND_OPTIONS(struct audit_given, options),
    .description =
        "Prints one line for each node: how much of its log is confirmed, and which peers are lost or frozen.",
    .notes = audit_notes,
    .example = "enfilade audit status --pairs",
    .defaults = &(const struct audit_given){.needs = AUDIT_NEEDS_NODES, .work = status_work},
    .run = audit_run_command,
};
