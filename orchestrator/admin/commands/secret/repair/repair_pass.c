/* repair_pass: fetches envelopes in portions, and sorts their slots into batches that the same nodes can repair.
 *
 * An envelope has one slot in a round, so that the choice of its next successor sees the previous record. */
#include "orchestrator/admin/commands/secret/repair/repair_pass.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/remote_envelopes.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORTION_MAX 2048u /* envelopes in memory */
#define PROGRESS_MS 2000u

/* The newest versions come last, because a change does not wait for removed ones. */
enum versions { VERSIONS_OLDER, VERSIONS_REMOVED, VERSIONS_NEWEST, VERSIONS_COUNT };

struct pass {
    struct repair_routing routing;
    struct remote *remote;
    struct document *roster, *status;
    struct repair_task *tasks; /* [PORTION_MAX] */
    size_t task_count, secret_count, seen_count;
    uint64_t progress_ms;
    enum versions versions; /* those that are being repaired */
};

/* ---- tasks */

/* Consent, waiting time and objections depend on no more than this. */
static void find_kind(struct repair_task *t)
{
    const struct envelope *e = &t->envelope->envelope;
    const struct envelope_stage *s = &e->stages[t->stage];
    struct {
        uint8_t owner[ED25519_PUBLIC_LEN], slot, need, seals[SLOT_MAX + 1][EC_POINT_LEN];
        name_text policy, nodes[SLOT_MAX + 1];
    } kind;

    memset(&kind, 0, sizeof(kind));
    memcpy(kind.owner, e->owner, sizeof(kind.owner));
    memcpy(kind.policy, e->policy_name, strlen(e->policy_name));
    kind.slot = (uint8_t)t->slot;
    kind.need = (uint8_t)s->need;

    for (size_t i = 0; i < s->count; i++) {
        memcpy(kind.nodes[s->members[i].slot], s->members[i].node, strlen(s->members[i].node));
        memcpy(kind.seals[s->members[i].slot], s->members[i].seal, EC_POINT_LEN);
    }
    sha256(BYTES_OF_VALUE(kind), t->kind);
}

/* Moves the task to its envelope's next slot that is due, or past the last stage. */
static void advance(struct pass *p, struct repair_task *t)
{
    const struct envelope *e = &t->envelope->envelope;
    t->world.envelope = t->envelope;
    for (; t->stage < e->stage_count; t->stage++, t->slot = 0)
        while (++t->slot <= SLOT_MAX) {
            const struct envelope_member *m = holders_in_slot(&e->stages[t->stage], t->slot);
            if (m == NULL)
                continue;
            if (repair_routing_is_due(p->routing.wishes, &t->world, m)) {
                find_kind(t);
                return;
            }
            repair_routing_report_consent(&p->routing, t);
        }
}

/* Of several renewals of one generation, the latest counts. */
static bool replaces_renewal(struct pass *p, struct document *d)
{
    for (size_t i = p->task_count; i-- > 0;) {
        struct repair_task *t = &p->tasks[i];
        if (!hash_equal(t->envelope->envelope.repairs.subject, d->envelope.repairs.subject))
            continue;
        if (d->issued_ms > t->envelope->issued_ms) {
            document_unref(t->envelope);
            t->envelope = document_ref(d);
        }
        return true;
    }
    return false;
}

static int on_envelope(void *arg, struct document *d, struct err *err)
{
    struct pass *p = arg;
    const struct envelope *e = &d->envelope;
    const struct document *policy = shelf_policy_in_force(p->remote->shelf, bytes_str(e->policy_name));
    (void)err;

    if (policy == NULL) /* successor_check then says that it is not active */
        policy = shelf_find(p->remote->shelf, DOCUMENT_POLICY, bytes_str(e->policy_name));
    if (policy != NULL && !replaces_renewal(p, d))
        p->tasks[p->task_count++] = (struct repair_task){.envelope = document_ref(d),
                                                         .world = {policy, d, p->roster, p->status},
                                                         .is_removed = p->versions == VERSIONS_REMOVED,
                                                         .is_older = p->versions == VERSIONS_OLDER};
    return 0;
}

/* Keeps the tasks that have another slot. */
static void advance_all(struct pass *p)
{
    size_t kept = 0;
    for (size_t i = 0; i < p->task_count; i++) {
        struct repair_task *t = &p->tasks[i];
        if (t->repaired != NULL) {
            document_unref(t->envelope);
            t->envelope = t->repaired;
            t->repaired = NULL;
        }

        advance(p, t);

        if (t->stage < t->envelope->envelope.stage_count)
            p->tasks[kept++] = *t;
        else
            document_unref(t->envelope);
    }
    p->task_count = kept;
}

static int compare_kinds(const void *a, const void *b)
{
    return memcmp(((const struct repair_task *)a)->kind, ((const struct repair_task *)b)->kind, HASH_LEN);
}

static void show_progress(struct pass *p)
{
    if (clock_system_monotonic_ms() < p->progress_ms)
        return;
    p->progress_ms = clock_system_monotonic_ms() + PROGRESS_MS;
    (void)fprintf(stderr, "enfilade: %zu of %zu secrets are finished, and %zu shares %s repaired\n", p->seen_count,
                  p->secret_count, p->routing.report->counts[REPAIR_DONE],
                  p->routing.wishes->is_dry_run ? "can be" : "are");
}

static int run_portion(struct pass *p, const struct remote_envelope *wanted, size_t count, struct err *err)
{
    TRY(remote_batches_fetch(p->remote, wanted, count, on_envelope, p, err));
    p->routing.report->envelope_count += p->task_count;
    advance_all(p);

    while (p->task_count > 0) {
        qsort(p->tasks, p->task_count, sizeof(*p->tasks), compare_kinds);
        for (size_t first = 0, end = 0; first < p->task_count; first = end) {
            while (end < p->task_count && end - first < REPAIR_SLOTS_MAX &&
                   compare_kinds(&p->tasks[first], &p->tasks[end]) == 0)
                end++;
            TRY(repair_routing_run(&p->routing, &p->tasks[first], end - first, err));
            show_progress(p);
        }
        advance_all(p);
    }
    return 0;
}

static int run_all(struct pass *p, const struct remote_envelope *wanted, size_t count, struct err *err)
{
    for (size_t first = 0; first < count; first += PORTION_MAX) {
        const size_t portion = min_size(count - first, PORTION_MAX);
        TRY(run_portion(p, &wanted[first], portion, err));
        p->seen_count += p->versions == VERSIONS_NEWEST ? portion : 0;
        show_progress(p);
    }
    return 0;
}

/* ---- the lists */

static enum versions versions_of(const struct remote_envelopes *all, size_t i)
{
    const struct remote_envelope *e = &all->at[i];
    if (e->access != SECRET_READABLE)
        return VERSIONS_REMOVED;
    const bool has_newer = i > 0 && remote_batches_is_same_secret(e - 1, e) && e[-1].access == SECRET_READABLE;
    return has_newer ? VERSIONS_OLDER : VERSIONS_NEWEST;
}

static int run_list(struct pass *p, const struct remote_envelopes *all, struct err *err)
{
    CLEANUP(buf_done) struct buf list;
    buf_init(&list, (size_t)REMOTE_ENVELOPES_PER_NODE_MAX * sizeof(struct remote_envelope));
    for (size_t i = 0; i < all->count; i++)
        if (versions_of(all, i) == p->versions)
            buf_put(&list, BYTES_OF_VALUE(all->at[i]));

    if (!buf_ok(&list))
        return err_set(err, ERR_NOMEM, "the list of versions is too long");
    return run_all(p, (const void *)list.p, list.len / sizeof(struct remote_envelope), err);
}

static int run_lists(struct pass *p, const struct remote_envelopes *all, struct err *err)
{
    const struct err *unknown = &p->routing.consents.unknown;
    repair_routing_start(&p->routing);
    if (p->routing.wishes->is_dry_run && unknown->code != 0)
        (void)fprintf(stderr, "enfilade: a repair that waits may not be shown, because %s\n", unknown->text);

    for (size_t i = 0; i < all->count; i++)
        p->secret_count += versions_of(all, i) == VERSIONS_NEWEST;
    for (p->versions = VERSIONS_OLDER; p->versions < VERSIONS_COUNT; p->versions++)
        TRY(run_list(p, all, err));
    return 0;
}

int repair_pass_run(struct remote *r, const struct repair_wishes *wishes, struct repair_report *report, struct err *err)
{
    struct pass p = {.routing = {.link.remote = r, .wishes = wishes, .report = report},
                     .remote = r,
                     .roster = shelf_roster(r->shelf),
                     .status = shelf_status(r->shelf),
                     .progress_ms = clock_system_monotonic_ms() + PROGRESS_MS};
    if (p.status == NULL)
        return err_set(err, ERR_DOCUMENTS, "the network has no status document");

    struct remote_envelopes all = {.count = 0};
    p.tasks = alloc_zeroed(PORTION_MAX, sizeof(*p.tasks));
    p.routing.link.silence = alloc_zeroed(r->count, sizeof(struct err));
    int rc = remote_envelopes_list_all(r, NULL, NULL, &all, NULL, err);
    if (rc == 0)
        rc = run_lists(&p, &all, err);

    for (size_t i = 0; i < p.task_count; i++) {
        document_unref(p.tasks[i].envelope);
        document_unref(p.tasks[i].repaired);
    }
    remote_envelopes_done(&all);
    repair_routing_done(&p.routing);
    free(p.routing.link.silence);
    free(p.tasks);
    return rc;
}
