/* signer_changes: chooses the change to apply or to propose. */
#include "orchestrator/admin/signer/signer_changes.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "orchestrator/admin/change/change_apply.h"
#include "orchestrator/admin/change/change_claim.h"
#include "orchestrator/admin/change/change_draft.h"
#include "orchestrator/admin/change/change_guard.h"
#include "orchestrator/admin/change/change_lost.h"
#include "orchestrator/client/remote/remote.h"
#include "orchestrator/client/remote/remote_policies.h"
#include <string.h>

#define REPORT_MS 10000u
#define CHECK_FACTOR 5u /* so that checking the secrets for a phase that waits takes a fifth of the time at most */
#define CLEANUP_MS (10u * 60u * 1000u)

/* ---- applying */

static bool removes_status_key(const struct change *c, size_t phase)
{
    const struct role_keys *before = &change_find(c, phase, DOCUMENT_ROOT, "")->root.role[ROLE_STATUS];
    for (size_t i = 0; i < before->count; i++)
        if (!role_keys_include(&c->phases[phase].root->root.role[ROLE_STATUS], before->keys[i].public))
            return true;
    return false;
}

static bool is_any_signer_active(const struct remote *r)
{
    size_t count = 0;
    for (size_t i = 0; i < r->count; i++)
        count += r->nodes[i]->view != NULL && r->nodes[i]->view->view.signer.len > 0;
    return count >= r->majority;
}

static bool is_mine(const struct remote *r, bool is_active, const struct change *c, size_t phase)
{
    return is_active ||
           (change_apply_has_key(r, r->key, c, phase) && (removes_status_key(c, phase) || !is_any_signer_active(r)));
}

static void log_phase(const struct pending_change *p, size_t phase)
{
    CLEANUP(buf_done) struct buf summary = {.max = LOG_LINE_MAX};
    change_pending_write_summary(p, &summary);
    log_info("applied step %zu of %zu of change %s: %.*s", phase + 1, p->change->phase_count, p->change->id,
             PRINTF_BYTES(summary));
}

/* Each report is a new item, so their rate is limited. */
static void report(struct signer_changes *c, struct remote *r, const struct pending_change *p, size_t phase,
                   const char *text)
{
    uint64_t now_ms = clock_system_monotonic_ms();
    struct err err = {.code = 0};
    if (str_equal(p->result, text) || (p->result[0] != '\0' && now_ms < c->next_report_ms))
        return;

    c->next_report_ms = now_ms + REPORT_MS;
    if (change_pending_report(r, &p->signatures, phase, text, &err) != 0)
        log_debug("%s", err.text);
}

/* A phase that was claimed has passed the guard, and nothing else can be applied before it. */
static int apply_phase(struct signer_changes *c, struct remote *r, const struct pending_change *p, size_t phase,
                       bool is_claimed, struct err *err)
{
    const uint64_t began_ms = clock_system_monotonic_ms();
    const bool reads_envelopes = change_guard_must_check(p->change, phase);
    if (reads_envelopes && c->is_resting)
        return err_set(err, ERR_BUSY, "%s", c->last_check.text);

    int rc = change_apply(r, r->key, &p->signatures, c->status_span_ms, is_claimed ? CHANGE_SKIP_GUARD : 0, err);
    const uint64_t spent_ms = clock_system_monotonic_ms() - began_ms;
    if (rc == 0) {
        log_phase(p, phase);
        return 0;
    }

    if (rc != ERR_STALE && rc != ERR_UNAVAILABLE && rc != ERR_CANCELLED)
        report(c, r, p, phase, err->text);
    (void)err_wrap(err, rc, "change %s", p->change->id);
    if (reads_envelopes && rc == ERR_BUSY) {
        c->next_check_ms = began_ms + CHECK_FACTOR * spent_ms;
        c->last_check = *err;
    }
    return rc;
}

static bool has_failed_and_is_cancelled(const struct pending_change *p)
{
    return p->progress.state == CHANGE_CANCELLED && p->result[0] != '\0';
}

/* Tries a claimed change alone, and otherwise those that are half applied before those that are ready. A change that
 * fails or waits does not hold up the others. Returns the first error. */
static int apply_next(struct signer_changes *c, struct remote *r, const struct change_pending *pending, bool is_active,
                      bool *ret_has_more, struct err *err)
{
    static const enum change_state order[] = {CHANGE_APPLYING, CHANGE_READY};
    const struct pending_change *claimed = NULL;
    int first_rc = 0;
    TRY(change_claim_find(r, pending, &claimed, err));
    c->is_resting = clock_system_monotonic_ms() < c->next_check_ms;

    for (size_t n = 0; n < 2 * pending->count; n++) {
        const struct pending_change *p = &pending->at[n % pending->count];
        if (has_failed_and_is_cancelled(p) && p == claimed) /* each further attempt would renew the claim */
            return err_set(err, ERR_BUSY,
                           "change %s has failed and was cancelled; other changes wait for up to %u minutes",
                           p->change->id, CHANGE_CLAIM_HOLD_MS / 60000u);

        struct change_progress progress = p == claimed ? change_progress_of(&p->signatures, r->shelf) : p->progress;
        struct err later = {.code = 0};
        if (progress.state != order[n / pending->count] || (claimed != NULL && p != claimed))
            continue;

        *ret_has_more = true;
        if (!is_mine(r, is_active, p->change, progress.phases_done))
            continue;

        int rc = apply_phase(c, r, p, progress.phases_done, p == claimed, first_rc == 0 ? err : &later);
        if (rc == 0)
            break;
        if (first_rc == 0)
            first_rc = rc;
        if (rc == ERR_STALE || rc == ERR_UNAVAILABLE)
            break;
    }
    return first_rc;
}

/* ---- the renewal */

static bool renews_everything(const struct change *c)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY};
    for (size_t i = 0; i < COUNT_OF(types); i++)
        if (change_find(c, c->phase_count, types[i], "") == change_find(c, 0, types[i], ""))
            return false;
    return true;
}

/* After a cancellation, the holders have a day to sign a conflicting change before the renewal is proposed again.
 * An owner's proposal does not count, because the holders may not want to sign it. */
static bool is_proposed(const struct change_pending *pending, uint64_t now_ms)
{
    for (size_t i = 0; i < pending->count; i++) {
        const struct pending_change *p = &pending->at[i];
        uint64_t created_ms = p->change->created_ms;
        if (created_ms > now_ms + CLOCK_SKEW_MS) /* a wrong clock has dated it, so nobody can sign it */
            continue;
        if (change_last_roster(p->change)->expires_ms <= now_ms)
            continue;

        bool is_recent = created_ms + DAY_MS > now_ms;
        if (p->is_from_role && renews_everything(p->change) &&
            (change_pending_is_open(p) || (p->progress.state == CHANGE_CANCELLED && is_recent)))
            return true;
    }
    return false;
}

static int propose_renewal(struct remote *r, const struct change_pending *pending, struct err *err)
{
    uint64_t now_ms = clock_system_now_ms();
    struct change *c = NULL;
    struct change_signatures signatures = {.change = NULL};
    if (remote_policies_are_partial(r->shelf)) /* the next poll has them all if a renewal is due */
        return 0;
    if (shelf_root(r->shelf)->root.is_founding || !change_draft_renewal_is_due(r->shelf, now_ms) ||
        is_proposed(pending, now_ms))
        return 0;

    int rc = change_draft_renewal(r->shelf, now_ms, &c, err);
    if (rc == 0)
        rc = change_signatures_init(&signatures, c, err);
    if (rc == 0)
        rc = change_pending_post(r, &signatures, err);
    if (rc == 0)
        log_warn("documents expire soon, or have a date that nobody chose; the role holders must run `enfilade change "
                 "sign %s`",
                 c->id);

    change_signatures_done(&signatures);
    change_free(c);
    if (rc != 0)
        return err_wrap(err, rc, "cannot propose the renewal");
    return 0;
}

static int maintain(struct signer_changes *c, struct remote *r, const struct change_pending *pending, struct err *err)
{
    if (change_apply_is_stored(r))
        change_lost_record_and_mark(r, pending);
    TRY(propose_renewal(r, pending, err));
    TRY(signer_items_delete_superseded(r, pending, err));

    if (clock_system_monotonic_ms() < c->next_cleanup_ms)
        return 0;
    c->next_cleanup_ms = clock_system_monotonic_ms() + CLEANUP_MS;
    return signer_items_clean_up(&c->cleanup, r, pending, err);
}

int signer_changes_poll(struct signer_changes *c, struct remote *r, bool is_active, bool *ret_has_more, struct err *err)
{
    CLEANUP(change_pending_done) struct change_pending pending = {.count = 0};
    const uint64_t change_count = r->change_count;
    *ret_has_more = false;
    TRY(change_pending_read(r, r->shelf, &pending, err));

    int rc = apply_next(c, r, &pending, is_active, ret_has_more, err);
    const bool is_pending_current = r->change_count == change_count && (rc != 0 || !*ret_has_more);
    if (!is_active || !is_pending_current)
        return rc;

    struct err later = {.code = 0};
    int maintain_rc = maintain(c, r, &pending, rc == 0 ? err : &later);
    return rc != 0 ? rc : maintain_rc;
}
