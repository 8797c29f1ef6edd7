/* repair_pass: fetches envelopes in portions, and sorts their slots into batches that the same nodes can repair.
 *
 * An envelope has one slot in a round, so that the choice of its next successor sees the previous record. */
#include "orchestrator/admin/commands/secret/repair/repair_pass.h"
#include "common/admission/holders.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/documents/revoked.h"
#include "common/documents/secret_name.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/versions/versions.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PORTION_MAX 2048u                                        /* envelopes in memory */
#define SUBJECTS_MAX ((size_t)8 * REMOTE_ENVELOPES_PER_NODE_MAX) /* as many as a list of versions can have */
#define PROGRESS_MS 2000u
#define SET_ASIDE_FIRST_MS 60000u

struct portion {
    struct repair_task *tasks; /* each has a reference to its envelope */
    size_t count;
};

struct pass {
    struct repair_routing routing;
    struct remote *remote;
    struct document *roster, *status;
    struct portion waiting; /* has room for PORTION_MAX */
    size_t finished_count, total_count;
    uint64_t progress_ms;
    uint64_t set_aside_ms;  /* when the first such version was begun, or 0 */
    name_text last_current; /* the id of the last secret whose current version was visited */

    struct buf subjects; /* envelope.repairs.subject of each version that is not set aside; those come first */
    bool are_subjects_sorted;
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

/* Keeps the tasks that have another slot. */
static void advance_all(struct pass *p, struct portion *portion)
{
    size_t kept = 0;
    for (size_t i = 0; i < portion->count; i++) {
        struct repair_task *t = &portion->tasks[i];
        if (t->repaired != NULL) {
            document_unref(t->envelope);
            t->envelope = t->repaired;
            t->repaired = NULL;
        }

        advance(p, t);

        if (t->stage < t->envelope->envelope.stage_count)
            portion->tasks[kept++] = *t;
        else
            document_unref(t->envelope);
    }
    portion->count = kept;
}

static void portion_done(struct portion *portion)
{
    for (size_t i = 0; i < portion->count; i++) {
        document_unref(portion->tasks[i].envelope);
        document_unref(portion->tasks[i].repaired);
    }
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
    (void)fprintf(stderr, "enfilade: %zu of %zu versions are finished, and %zu shares %s repaired\n", p->finished_count,
                  p->total_count, p->routing.report->counts[REPAIR_DONE],
                  p->routing.wishes->is_dry_run ? "can be" : "are");
}

static int run_portion(struct pass *p, struct portion *portion, struct err *err)
{
    struct repair_task *tasks = portion->tasks;
    p->routing.report->envelope_count += portion->count;
    advance_all(p, portion);

    while (portion->count > 0) {
        qsort(tasks, portion->count, sizeof(*tasks), compare_kinds);
        for (size_t first = 0, end = 0; first < portion->count; first = end) {
            while (end < portion->count && end - first < REPAIR_SLOTS_MAX &&
                   compare_kinds(&tasks[first], &tasks[end]) == 0)
                end++;
            TRY(repair_routing_run(&p->routing, &tasks[first], end - first, err));
            show_progress(p);
        }
        advance_all(p, portion);
    }
    return 0;
}

/* ---- the versions */

/* A leaver may only have renewed another member's version, whose own copy is then repaired. */
static bool has_valid_copy(struct pass *p, const struct envelope *e)
{
    const size_t count = p->subjects.len / HASH_LEN;
    if (count == 0)
        return false;

    if (!p->are_subjects_sorted)
        qsort(p->subjects.p, count, HASH_LEN, hash_compare);
    p->are_subjects_sorted = true;
    return bsearch(e->repairs.subject, p->subjects.p, count, HASH_LEN, hash_compare) != NULL;
}

static bool has_due_slot(const struct pass *p, const struct chain_world *w)
{
    const struct envelope *e = &w->envelope->envelope;
    for (const struct envelope_stage *s = e->stages; s < e->stages + e->stage_count; s++)
        for (size_t i = 0; i < s->count; i++)
            if (repair_routing_is_due(p->routing.wishes, w, &s->members[i]))
                return true;
    return false;
}

/* The signer removes the old node once the other versions have moved, so their last portion waits for these. A thief
 * may have put many, so that wait is limited. Nobody can adopt one whose name is no longer the team's. */
static int repair_set_aside(struct pass *p, const struct stored_version *v, const struct chain_world *w,
                            struct err *err)
{
    const struct envelope *e = &v->envelope->envelope;
    const struct root_owner *owner = root_owner_of(&shelf_root(p->remote->shelf)->root, e->secret_name);
    if (e->secret_name[0] == '\0' || !root_owner_has_key(owner, e->owner) || has_valid_copy(p, e) ||
        !has_due_slot(p, w))
        return 0;

    if (p->set_aside_ms == 0)
        p->set_aside_ms = clock_system_monotonic_ms();
    if (clock_system_monotonic_ms() - p->set_aside_ms > SET_ASIDE_FIRST_MS)
        TRY(run_portion(p, &p->waiting, err));

    struct remote_envelope wanted = {.generation = e->generation, .origin = e->origin, .is_set_aside = true};
    memcpy(wanted.owner, e->owner, sizeof(wanted.owner));
    memcpy(wanted.id, e->id, sizeof(wanted.id));
    memcpy(wanted.hash, v->envelope->hash, HASH_LEN);
    struct document *joined = NULL;
    TRY(remote_batches_fetch_copies(p->remote, &wanted, &joined, err));

    struct repair_task task = {joined, *w, .state = v->state};
    CLEANUP(portion_done) struct portion one = {&task, 1};
    return run_portion(p, &one, err);
}

static int add_version(void *pass, const struct stored_version *v, struct err *err)
{
    struct pass *p = pass;
    const struct bytes name = bytes_str(v->envelope->envelope.policy_name);
    struct chain_world w = {shelf_policy_in_force(p->remote->shelf, name), v->envelope, p->roster, p->status};
    if (w.policy == NULL) /* successor_check then says that it is not active */
        w.policy = shelf_find(p->remote->shelf, DOCUMENT_POLICY, name);
    if (w.policy == NULL)
        return 0;
    if (v->state == VERSION_SET_ASIDE)
        return repair_set_aside(p, v, &w, err);

    buf_put(&p->subjects, BYTES_OF(v->envelope->envelope.repairs.subject));
    if (!buf_ok(&p->subjects))
        return err_nomem(err);

    /* A secret's versions come with the newest first. */
    const bool is_below_current = str_equal(p->last_current, v->envelope->name);
    if (v->state == VERSION_CURRENT)
        WORDS_COPY(p->last_current, v->envelope->name);

    p->total_count = v->total_count;
    if (p->waiting.count == PORTION_MAX) {
        TRY(run_portion(p, &p->waiting, err));
        p->finished_count = v->number;
        show_progress(p);
    }

    p->waiting.tasks[p->waiting.count++] =
        (struct repair_task){document_ref(v->envelope), w, .state = v->state, .is_below_current = is_below_current};
    return 0;
}

static int run_all(struct pass *p, struct err *err)
{
    const struct err *unknown = &p->routing.consents.unknown;
    repair_routing_start(&p->routing);
    if (p->routing.wishes->is_dry_run && unknown->code != 0)
        (void)fprintf(stderr, "enfilade: a repair that waits may not be shown, because %s\n", unknown->text);

    TRY(versions_each(&(struct versions_query){p->remote, .arg = p}, add_version, err));
    return run_portion(p, &p->waiting, err);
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

    p.waiting.tasks = alloc_zeroed(PORTION_MAX, sizeof(*p.waiting.tasks));
    p.routing.link.silence = alloc_zeroed(r->count, sizeof(struct err));
    buf_init(&p.subjects, SUBJECTS_MAX * HASH_LEN);
    const int rc = run_all(&p, err);

    portion_done(&p.waiting);
    repair_routing_done(&p.routing);
    free(p.routing.link.silence);
    free(p.waiting.tasks);
    buf_done(&p.subjects);
    return rc;
}
