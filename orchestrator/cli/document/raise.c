/* raise: one TLS handshake with each node, all at once.
 *
 * Asking the nodes themselves covers what no control socket of this host knows: configuration
 * servers, and nodes that are nobody's neighbours here. */
#include "orchestrator/cli/document/raise.h"
#include "common/dial/dial.h"
#include "orchestrator/base/loop.h"
#include "proto/level.h"
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#define SURVEY_MS 20000u
#define CLOSE_MS 200u

struct survey {
    size_t awaited;
    bool is_busy;
};

struct asked {
    struct survey *survey; /* NULL: it does not count */
    struct dial *dial;
    unsigned level; /* 0: no answer */
    bool returns;   /* it was halted or revoked */
};

static void hang_up(struct asked *a)
{
    dial_close(a->dial);
    a->dial = NULL;
    a->survey->is_busy = --a->survey->awaited > 0;
}

static void on_ready(void *arg, struct conn *c, const struct tls_peer *peer)
{
    struct asked *a = arg;
    (void)peer;
    a->level = tls_level(conn_tls(c));
    hang_up(a);
}

static void on_close(void *arg, const struct err *why)
{
    (void)why;
    hang_up(arg);
}

/* No message comes: the connection is closed when it is ready. */
static const struct dial_events events = {.on_ready = on_ready, .on_close = on_close};

static void ask(uv_loop_t *loop, const struct roster_node *node, struct asked *a)
{
    const struct bytes identity = BYTES(node->identity.der, node->identity.len);
    const struct tls_settings settings = {.anonymous = true, .anchors = &identity, .anchor_count = 1};
    const struct dial_target to = {.node = node};
    struct tls_context *tls = NULL;
    if (tls_context_new(&settings, &tls, NULL) == 0 && dial_start(loop, tls, &to, &events, a, &a->dial, NULL) == 0)
        a->survey->is_busy = ++a->survey->awaited > 0;
    tls_context_unref(tls);
}

/* By name: a halt of the whole network excuses nobody. */
static bool is_excused(const struct document *status, const char *node, bool by_halts, bool by_revocations)
{
    for (size_t i = 0; by_halts && status != NULL && i < status->status.halt_count; i++)
        if (bytes_is(bytes_str(node), status->status.halts[i].node))
            return true;
    return by_revocations && status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(node));
}

static int judge(const struct roster *r, const struct asked *all, unsigned level, struct err *err)
{
    struct buf older, silent;
    int rc = 0;
    buf_init(&older, ERR_TEXT_MAX / 2);
    buf_init(&silent, ERR_TEXT_MAX / 2);
    for (size_t i = 0; i < r->count; i++) {
        if (all[i].survey == NULL || all[i].level >= level)
            continue;
        if (all[i].level == 0 && all[i].returns) {
            fprintf(stderr,
                    "enfilade: warning: %s does not answer; it must not come back with a release below level %u\n",
                    r->nodes[i].name, level);
            continue;
        }
        buf_printf(all[i].level > 0 ? &older : &silent, " %s", r->nodes[i].name);
        rc = all[i].level > 0 || rc == ERR_VERSION ? ERR_VERSION : ERR_UNAVAILABLE;
    }
    if (rc == ERR_VERSION)
        (void)err_set(err, rc, "level %u is refused: an older release runs on%.*s; upgrade first", level,
                      (int)older.len, (const char *)older.p);
    if (rc == ERR_UNAVAILABLE)
        (void)err_set(err, rc,
                      "level %u is refused: no answer from%.*s; start what is down, or halt it first (--halt-node)",
                      level, (int)silent.len, (const char *)silent.p);
    buf_done(&older);
    buf_done(&silent);
    return rc;
}

int raise_check(const struct shelf *s, const struct renew_changes *changes, struct err *err)
{
    const struct document *roster = shelf_find(s, DOCUMENT_ROSTER, BYTES_NONE);
    const struct document *last = shelf_last_status(s);
    const unsigned level = changes->level != 0 ? changes->level : shelf_level(s);
    const bool lifts = level > LEVEL_FIRST && roster != NULL && (changes->lift_halts || changes->lift_revocations);
    if (level == shelf_level(s) && !lifts)
        return 0;
    if (level < shelf_level(s))
        return err_set(err, ERR_USAGE,
                       "--level: the network is at level %u, and what was written since stays: it cannot be lowered",
                       shelf_level(s));
    if (roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "--level: the roster is not here");
    const struct roster *r = &roster->roster;
    struct survey survey = {.awaited = 0};
    uv_loop_t *loop = NULL;
    struct asked *all = calloc(r->count, sizeof(*all));
    if (all == NULL || loop_new(&loop) != 0) {
        free(all);
        return err_set(err, ERR_NOMEM, "out of memory");
    }
    (void)signal(SIGPIPE, SIG_IGN); /* nodes hang up on who has no certificate */
    for (size_t i = 0; i < r->count; i++) {
        all[i].returns = is_excused(last, r->nodes[i].name, true, true);
        if (all[i].returns ? is_excused(last, r->nodes[i].name, !changes->lift_halts, !changes->lift_revocations)
                           : level == shelf_level(s))
            continue;
        all[i].survey = &survey;
        ask(loop, &r->nodes[i], &all[i]);
    }
    (void)!loop_run_while(loop, &survey.is_busy, loop_now_ms(loop) + SURVEY_MS);
    for (size_t i = 0; i < r->count; i++)
        dial_close(all[i].dial);
    loop_free(loop, CLOSE_MS);
    int rc = judge(r, all, level, err);
    free(all);
    return rc;
}
