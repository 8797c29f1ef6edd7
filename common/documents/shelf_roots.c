/* shelf_roots: compares each root with the one before it, to find those that the chain can do without. */
#include "common/documents/shelf_roots.h"
#include "common/documents/shelf_inside.h"
#include <string.h>

size_t shelf_roots_count(const struct shelf *s)
{
    return s->roots.count;
}

struct document *shelf_roots_at(const struct shelf *s, size_t index)
{
    return s->roots.at[index];
}

static bool keeps_few(const struct shelf *s)
{
    return shelf_is_exempt(s, SHELF_KEEPS_FEW_ROOTS) && shelf_root(s)->root.team_line_count > 0;
}

bool shelf_roots_are_pruned(const struct shelf *s)
{
    return s->roots.count > 0 && (shelf_root(s)->version > SHELF_ROOTS_UNPAGED || keeps_few(s));
}

void shelf_roots_each_of_tail(const struct shelf *s, void (*visit)(void *arg, struct document *d), void *arg)
{
    const size_t count_max = shelf_roots_are_pruned(s) ? SHELF_ROOTS_TAIL : SHELF_ROOTS_UNPAGED;
    size_t first = s->roots.count, bytes = 0;
    while (first > 0 && s->roots.count - first < count_max &&
           bytes + s->roots.at[first - 1]->note.len <= SHELF_ROOTS_TAIL_BYTES)
        bytes += s->roots.at[--first]->note.len;

    for (size_t i = first; i < s->roots.count; i++)
        visit(arg, s->roots.at[i]);
}

/* A signature names its key, so a key with another name is another key. */
bool shelf_roots_have_same_role(const struct document *x, const struct document *y, enum role role)
{
    return role_keys_are_identical(&x->root.role[role], &y->root.role[role]);
}

/* Without the recent roots, the one that a status names may be missing. The one before it must then have its roles. */
static bool is_needed(const struct shelf *s, size_t index, bool keeps_recent)
{
    const struct document *d = s->roots.at[index], *status = shelf_last_status(s);
    const size_t recent = keeps_recent ? SHELF_ROOTS_RECENT : 1;
    if (index == 0 || index + recent >= s->roots.count)
        return true;

    for (enum role role = 0; role < ROLE_COUNT; role++) {
        const bool counts = role != ROLE_INVENTORY || !keeps_recent;
        if (counts && !shelf_roots_have_same_role(s->roots.at[index - 1], d, role))
            return true;
    }
    return status != NULL && shelf_root_of(s, status) == &d->root;
}

bool shelf_roots_workload_needs(const struct shelf *s, size_t index)
{
    return is_needed(s, index, false);
}

static size_t count_bytes(const struct row *roots)
{
    size_t bytes = 0;
    for (size_t i = 0; i < roots->count; i++)
        bytes += roots->at[i]->note.len;
    return bytes;
}

void shelf_roots_prune(struct shelf *s)
{
    struct row *roots = &s->roots;
    if (!shelf_roots_are_pruned(s))
        return;

    for (size_t i = 1; i < roots->count;) {
        if (is_needed(s, i, !keeps_few(s)))
            i++;
        else
            shelf_row_remove(roots, i);
    }

    /* If there is still no room for another root, drop the oldest ones except the first, which is pinned. */
    while (roots->count == roots->max || count_bytes(roots) > SHELF_ROOTS_BYTES_MAX)
        shelf_row_remove(roots, 1);
}

bool shelf_verifies_under_any_root(const struct shelf *s, struct bytes note)
{
    for (size_t i = 0; i < s->roots.count; i++) {
        CLEANUP_POINTER(document_unref) struct document *d = NULL;
        if (document_open(note, (struct document_trust){.root = s->roots.at[i]}, "", &d, NULL) == 0)
            return true;
    }
    return false;
}
