/* collateral_expiry: compares the evidence factors of the current policies with the labels of a collateral set. */
#include "common/collateral/collateral_expiry.h"
#include "common/base/duration.h"
#include "common/base/minmax.h"
#include "common/base/word_list.h"
#include "common/collateral/collateral_builds.h"
#include "common/factors/evidence.h"
#include <string.h>

/* An item that has been expired for this long is assumed to belong to retired machines. */
#define RETIRED_MS (14 * DAY_MS)
#define FORMATS_MAX 32

typedef void (*leaf_visit)(void *arg, const struct factor *leaf);

static void each_below(const struct factor *f, leaf_visit visit, void *arg)
{
    if (evidence_asked(f) != NULL && (evidence_needs_collateral(f) || evidence_allows_guests(f)))
        visit(arg, f);
    for (size_t i = 0; i < f->child_count; i++)
        each_below(&f->children[i], visit, arg);
}

static void each_leaf(const struct shelf *s, leaf_visit visit, void *arg)
{
    const struct document *status = shelf_status(s);
    if (status == NULL)
        return;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct document *d = shelf_find_hash(s, DOCUMENT_POLICY, status->status.documents[i].hash);
        if (d == NULL)
            continue;
        for (size_t k = 0; k < d->policy.stage_count; k++)
            each_below(&d->policy.stages[k].factors, visit, arg);
    }
}

static void note_any(void *arg, const struct factor *)
{
    *(bool *)arg = true;
}

static void note_signers(void *arg, const struct reference *want)
{
    *(bool *)arg |= want->builds->signer_count > 0;
}

bool collateral_is_needed(const struct shelf *s)
{
    bool any = false;
    each_leaf(s, note_any, &any);
    collateral_builds_each(s, note_signers, &any);
    return any;
}

struct usage {
    const struct collateral_set *set;
    uint64_t now_ms;
    const char *missing[FORMATS_MAX];
    size_t missing_count;
    bool is_used[COLLATERAL_SET_NAMES_MAX];
};

static void note_missing(struct usage *v, const char *format)
{
    if (v->missing_count < FORMATS_MAX && !word_list_has(v->missing, v->missing_count, format))
        v->missing[v->missing_count++] = format;
}

static void add_usage(void *arg, const struct factor *leaf)
{
    struct usage *v = arg;
    bool is_missing = evidence_needs_collateral(leaf);
    for (size_t i = 0, count = collateral_set_count(v->set); i < count; i++) {
        if (v->is_used[i] && !is_missing)
            continue;
        const struct collateral_item *item = collateral_set_at(v->set, i);
        if (!evidence_uses_item(leaf, item->label.name))
            continue;

        v->is_used[i] = true;
        is_missing = is_missing && (item->size == 0 || item->label.expires_ms <= v->now_ms);
    }

    if (is_missing)
        note_missing(v, evidence_asked(leaf));
}

static void report_step(const struct usage *v, enum expiry_step step, collateral_expiry_fn report, void *arg)
{
    struct expiry_item more = {EXPIRY_COLLATERAL_MORE, "", 0, UINT64_MAX};
    size_t found = 0;
    for (size_t i = 0; i < collateral_set_count(v->set); i++) {
        const struct collateral_label *l = &collateral_set_at(v->set, i)->label;
        if (!v->is_used[i] || expiry_step(l->issued_ms, l->expires_ms, v->now_ms) != step)
            continue;
        if (step == EXPIRY_OVER && v->now_ms - l->expires_ms > RETIRED_MS)
            continue;

        found++;
        if (found <= COLLATERAL_EXPIRY_NAMED_MAX) {
            report(arg, &(struct expiry_item){EXPIRY_COLLATERAL, l->name, 0, l->expires_ms}, step);
            continue;
        }
        more.version++;
        more.expires_ms = min_u64(more.expires_ms, l->expires_ms);
    }

    if (more.version > 0)
        report(arg, &more, step);
}

void collateral_expiry_each(const struct shelf *s, const struct collateral_set *set, uint64_t now_ms,
                            collateral_expiry_fn report, void *arg)
{
    struct usage v = {.set = set, .now_ms = now_ms};
    each_leaf(s, add_usage, &v);
    for (size_t i = 0; i < v.missing_count; i++)
        report(arg, &(struct expiry_item){EXPIRY_COLLATERAL_MISSING, v.missing[i], 0, 0}, EXPIRY_OVER);

    for (enum expiry_step step = EXPIRY_OVER; step > EXPIRY_FAR; step--)
        report_step(&v, step, report, arg);
}
