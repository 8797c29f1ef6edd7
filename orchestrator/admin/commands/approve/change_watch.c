/* change_watch: polls the nodes' Views, and downloads the changes only if those differ from the last ones. */
#include "orchestrator/admin/commands/approve/change_watch.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/change/change_pending.h"
#include <string.h>

#define PAUSE_MS 5000u

static bool lacks_signature_of(const struct change_signatures *s, const uint8_t *key)
{
    for (const struct change_need *n = s->needs; n < s->needs + s->need_count; n++)
        if (change_signatures_lacking(s, n) > 0 && change_keys_include(n->keys, n->count, key))
            return !change_signatures_has(s, key);
    return false;
}

/* Anybody can write a proposal, so this prints neither its words nor a command that signs it. */
static void report_once(struct change_watch *w, const struct change *c, bool is_mine, bool as_json)
{
    for (size_t i = 0; i < w->reported_count && i < CHANGE_WATCH_MAX; i++)
        if (hash_equal(w->reported[i], c->hash))
            return;
    memcpy(w->reported[w->reported_count++ % CHANGE_WATCH_MAX], c->hash, HASH_LEN);

    if (as_json)
        (void)printf("{\"id\":\"%s\",\"kind\":\"change\",\"waits_for_you\":%s}\n", c->id, is_mine ? "true" : "false");
    else
        (void)printf("\nChange %s waits for %s. `enfilade change list` says what it concerns.\n"
                     "Anybody can write a proposal, so signers need the command and the lines from their senders.\n",
                     c->id, is_mine ? "your signature" : "signatures");
    (void)fflush(stdout);
}

static int report_changes(struct change_watch *w, bool as_json, struct err *err)
{
    struct remote *r = w->remote;
    uint8_t digest[HASH_LEN];
    TRY(remote_sync(r, err));
    remote_digest(r, digest);
    if (hash_equal(digest, w->digest))
        return 0;

    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    TRY(change_pending_read(r, r->shelf, &pending, err));
    memcpy(w->digest, digest, HASH_LEN);

    const struct root *root = &shelf_root(r->shelf)->root;
    const bool is_auditor = change_keys_include(root->auditors, root->auditor_count, r->key->signer.public);
    for (const struct pending_change *p = pending.at; p < pending.at + pending.count; p++) {
        const bool is_mine = lacks_signature_of(&p->signatures, r->key->signer.public);
        if (p->progress.state == CHANGE_WAITING && (is_mine || is_auditor))
            report_once(w, p->change, is_mine, as_json);
    }
    return 0;
}

void change_watch_poll(struct change_watch *w, bool as_json)
{
    if (w->remote == NULL || clock_system_monotonic_ms() < w->due_ms)
        return;

    w->failure.code = report_changes(w, as_json, &w->failure);
    w->due_ms = clock_system_monotonic_ms() + PAUSE_MS;
}
