/* shelf_revision: adds up the rows' counts of edits and the beginnings of the other documents' hashes. */
#include "common/documents/shelf_revision.h"
#include "common/documents/shelf_inside.h"
#include <string.h>

static uint64_t start_of_hash(const struct document *d)
{
    uint64_t start = 0;
    if (d != NULL)
        memcpy(&start, d->hash, sizeof(start));
    return start;
}

uint64_t shelf_revision(const struct shelf *s)
{
    uint64_t sum = start_of_hash(shelf_root(s)) + s->policies.edit_count + s->removals.edit_count;
    for (size_t i = 0; i < IN_FORCE_COUNT; i++)
        sum += start_of_hash(s->in_force[i]);
    return sum;
}

uint64_t shelf_revision_with_secrets(const struct shelf *s)
{
    return shelf_revision(s) + s->envelopes.edit_count + s->records.edit_count;
}
