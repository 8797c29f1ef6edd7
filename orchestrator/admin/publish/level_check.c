/* level_check: learns each node's level from a TLS handshake.
 *
 * Control sockets would not do, because they reach only this host's nodes and their peers. */
#include "orchestrator/admin/publish/level_check.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/node_probe.h"
#include "orchestrator/admin/remote/remote_voters.h"
#include "proto/level.h"
#include <stdio.h>
#include <stdlib.h>

#define PROBE_MS 20000u

/* Only a halt that names the node counts, not a halt of the whole network. */
static bool is_excused(const struct document *status, const char *node, bool by_halts, bool by_revocations)
{
    if (status == NULL)
        return false;

    if (by_halts)
        for (size_t i = 0; i < status->status.halt_count; i++)
            if (bytes_is(bytes_str(node), status->status.halts[i].node))
                return true;
    return by_revocations && status_revokes(status, REVOKED_NODE, bytes_str(node));
}

static int evaluate(const struct roster *r, const struct node_probe *all, const struct document *last, unsigned level,
                    struct err *err)
{
    CLEANUP(buf_done) struct buf older;
    CLEANUP(buf_done) struct buf silent;
    int rc = 0;
    buf_init(&older, ERR_TEXT_MAX / 2);
    buf_init(&silent, ERR_TEXT_MAX / 2);

    for (size_t i = 0; i < r->count; i++) {
        if (all[i].node == NULL || all[i].level >= level || all[i].level >= LEVEL_NEWEST)
            continue;
        if (all[i].level == 0 && is_excused(last, r->nodes[i].name, true, true)) {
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
                      PRINTF_BYTES(older));
    if (rc == ERR_UNAVAILABLE)
        (void)err_set(err, rc,
                      "level %u is refused: no answer from%.*s; start those nodes, or halt them first (`enfilade halt "
                      "NODE`, or --halt-node)",
                      level, PRINTF_BYTES(silent));
    return rc;
}

/* At the new level, revoked nodes that are gone would leave no majority that could remove them. */
static int check_revoked(const struct roster *r, const struct document *last, struct err *err)
{
    size_t count = 0;
    for (size_t i = 0; i < r->count; i++)
        count += is_excused(last, r->nodes[i].name, false, true);

    if (2 * count < r->count)
        return 0;
    return err_set(err, ERR_USAGE, "--level: half of the nodes or more are revoked; remove them from the roster first");
}

int level_check_nodes(const struct client_config *config, const struct shelf *s, const struct renew_changes *changes,
                      struct err *err)
{
    const struct document *roster = shelf_roster(s);
    const struct document *last = shelf_last_status(s);
    /* Scripts for release 0.2 ask for level 2 in a new network, which now starts above it. */
    const bool is_reached = changes->level != LEVEL_FIRST && changes->level < shelf_level(s);
    const unsigned level = changes->level == 0 || is_reached ? shelf_level(s) : changes->level;
    const bool lifts = level > LEVEL_FIRST && roster != NULL && (changes->lift_halts || changes->lift_revocations);

    if (level == shelf_level(s) && !lifts)
        return 0;
    if (level < shelf_level(s))
        return err_set(err, ERR_USAGE, "--level: the network is at level %u, and the level cannot be lowered",
                       shelf_level(s));
    if (roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "--level: the roster is missing");

    const struct roster *r = &roster->roster;
    const bool fixes_majority = shelf_level(s) < LEVEL_FIXED_MAJORITY && level >= LEVEL_FIXED_MAJORITY;
    if (fixes_majority && config != NULL && config->is_connected)
        TRY(check_revoked(r, last, err));

    struct node_probe *all = alloc_zeroed(r->count, sizeof(*all));

    for (size_t i = 0; i < r->count; i++) {
        const char *name = r->nodes[i].name;
        bool is_asked = level != shelf_level(s);
        /* A halted or revoked node is asked only if this status lets it return. */
        if (is_excused(last, name, true, true))
            is_asked = !is_excused(last, name, !changes->lift_halts, !changes->lift_revocations);
        if (is_asked)
            all[i].node = &r->nodes[i];
    }

    int rc = node_probe_run(config, all, r->count, PROBE_MS, err);
    if (rc == 0)
        rc = evaluate(r, all, last, level, err);
    free(all);
    return rc;
}

bool level_check_is_signer_old(const struct msg_signer *signer, uint64_t level)
{
    return signer->level < level && signer->level < LEVEL_SSHSIG; /* later levels change nothing for a signer */
}

int level_check_signer(const struct msg_signer *signer, uint64_t level, struct err *err)
{
    if (level_check_is_signer_old(signer, level))
        return err_set(err, ERR_VERSION,
                       "the signer %.*s still runs release 0.%llu; upgrade its host, and run `systemctl restart "
                       "enfilade-signer` there",
                       PRINTF_BYTES(signer->name), (unsigned long long)signer->level);
    if (signer->fault.len > 0)
        return err_set(err, ERR_VERSION, "the signer %.*s reports a fault: %.*s", PRINTF_BYTES(signer->name),
                       PRINTF_BYTES(signer->fault));
    return 0;
}

int level_check_signers(const struct remote *r, unsigned level, struct err *err)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct message *m = r->nodes[i]->view;
        for (size_t k = 0; m != NULL && k < m->view.signers.count; k++)
            if (level_check_signer(&m->view.signers.at[k], level, err) != 0)
                return err_wrap(err, ERR_VERSION, "level %u is refused", level);
    }
    return 0;
}
