/* collateral_expiry: the evidence leaves of the policies in force, against the labels of a stock. */
#include "common/collateral/collateral_expiry.h"
#include "common/factors/evidence.h"
#include <string.h>

/* Nobody renewed it so long: its machines are gone. */
#define RETIRED_MS (UINT64_C(14) * 86400000)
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
    const struct document *status = shelf_find(s, DOCUMENT_STATUS, BYTES_NONE);
    for (size_t i = 0; status != NULL && i < status->status.document_count; i++) {
        const struct document *d = shelf_find_hash(s, DOCUMENT_POLICY, status->status.documents[i].hash);
        for (size_t k = 0; d != NULL && k < d->policy.stage_count; k++)
            each_below(&d->policy.stages[k].factors, visit, arg);
    }
}

static void note_any(void *arg, const struct factor *leaf)
{
    (void)leaf;
    *(bool *)arg = true;
}

bool collateral_is_needed(const struct shelf *s)
{
    bool any = false;
    each_leaf(s, note_any, &any);
    return any;
}

struct survey {
    const struct collateral_set *stock;
    uint64_t now_ms;
    const char *missing[FORMATS_MAX];
    size_t missing_count;
    bool is_used[COLLATERAL_SET_NAMES_MAX];
};

static void note_missing(struct survey *v, const char *format)
{
    for (size_t i = 0; i < v->missing_count; i++)
        if (strcmp(v->missing[i], format) == 0)
            return;
    if (v->missing_count < FORMATS_MAX)
        v->missing[v->missing_count++] = format;
}

static void survey_leaf(void *arg, const struct factor *leaf)
{
    struct survey *v = arg;
    bool lacks = evidence_needs_collateral(leaf);
    for (size_t i = 0, count = collateral_set_count(v->stock); i < count; i++) {
        if (v->is_used[i] && !lacks)
            continue;
        const struct collateral_item *item = collateral_set_at(v->stock, i);
        if (!evidence_uses_item(leaf, item->label.name))
            continue;
        v->is_used[i] = true;
        lacks = lacks && (item->size == 0 || item->label.expires_ms <= v->now_ms);
    }
    if (lacks)
        note_missing(v, evidence_asked(leaf));
}

static void tell_step(const struct survey *v, enum expiry_step step, collateral_expiry_fn ending, void *arg)
{
    struct expiry_item more = {EXPIRY_COLLATERAL_MORE, "", 0, UINT64_MAX};
    size_t found = 0;
    for (size_t i = 0; i < collateral_set_count(v->stock); i++) {
        const struct collateral_label *l = &collateral_set_at(v->stock, i)->label;
        if (!v->is_used[i] || expiry_step(l->issued_ms, l->expires_ms, v->now_ms) != step ||
            (step == EXPIRY_OVER && v->now_ms - l->expires_ms > RETIRED_MS))
            continue;
        if (found++ < COLLATERAL_EXPIRY_NAMED_MAX) {
            ending(arg, &(struct expiry_item){EXPIRY_COLLATERAL, l->name, 0, l->expires_ms}, step);
            continue;
        }
        more.version++;
        more.expires_ms = l->expires_ms < more.expires_ms ? l->expires_ms : more.expires_ms;
    }
    if (more.version > 0)
        ending(arg, &more, step);
}

void collateral_expiry_each(const struct shelf *s, const struct collateral_set *stock, uint64_t now_ms,
                            collateral_expiry_fn ending, void *arg)
{
    struct survey v = {.stock = stock, .now_ms = now_ms};
    each_leaf(s, survey_leaf, &v);
    for (size_t i = 0; i < v.missing_count; i++)
        ending(arg, &(struct expiry_item){EXPIRY_COLLATERAL_MISSING, v.missing[i], 0, 0}, EXPIRY_OVER);
    for (enum expiry_step step = EXPIRY_OVER; step > EXPIRY_FAR; step--)
        tell_step(&v, step, ending, arg);
}
