/* walk_history_totals: counts all walks that match the filter, for each secret and caller. */
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <stdlib.h>
#include <string.h>

#define UNKNOWN "not known"

static void append(struct walk_totals *t, const struct walk_record *p, const char *caller)
{
    t->is_cut |= t->count == WALK_TOTALS_MAX;
    if (t->is_cut)
        return;

    if (t->count == t->capacity) {
        t->capacity = 2 * t->capacity + 1;
        t->at = alloc_resize(t->at, t->capacity, sizeof(*t->at));
    }

    const char *secret = walk_history_secret(p);
    t->at[t->count] =
        (struct walk_total){.secret = secret != NULL ? secret : UNKNOWN, .caller = caller != NULL ? caller : UNKNOWN};
    t->at[t->count++].count[p->outcome] = 1;
}

/* If the nodes give a guest different subjects, the walk counts for each of them. */
void walk_history_totals_add(struct walk_totals *t, const struct walk_record *p)
{
    append(t, p, walk_history_caller(p));
    for (const struct walk_statement *s = p->statements; s != NULL; s = s->next)
        if (s->kind == STATEMENT_SUBJECT && p->device == NULL)
            append(t, p, s->text);
}

static int by_names(const struct walk_total *x, const struct walk_total *y)
{
    const int order = strcmp(x->secret, y->secret);
    return order != 0 ? order : strcmp(x->caller, y->caller);
}

/* Among equal rows, the one from an earlier batch comes first. */
static int by_names_and_age(const void *a, const void *b)
{
    const struct walk_total *x = a, *y = b;
    const int order = by_names(x, y);
    return order != 0 ? order : y->is_kept - x->is_kept;
}

static struct walk_total keep(struct walk_history *c, struct walk_total row)
{
    if (row.is_kept)
        return row;

    row.secret = alloc_text(&c->memory, row.secret);
    row.caller = alloc_text(&c->memory, row.caller);
    row.is_kept = true;
    return row;
}

void walk_history_totals_merge(struct walk_history *c)
{
    struct walk_totals *t = &c->totals;
    if (t->count == 0)
        return;
    qsort(t->at, t->count, sizeof(*t->at), by_names_and_age);

    size_t merged = 0;
    for (const struct walk_total *row = t->at; row != NULL && row < t->at + t->count; row++) {
        const bool is_new = merged == 0 || by_names(&t->at[merged - 1], row) != 0;
        if (is_new)
            t->at[merged++] = keep(c, *row);
        for (enum outcome o = 0; !is_new && o < OUTCOME_COUNT; o++)
            t->at[merged - 1].count[o] += row->count[o];
    }
    t->count = merged;
}
