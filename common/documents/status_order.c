/* status_order: compares the root that a status names with the roots that have changed the status role. */
#include "common/documents/status_order.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/documents/schema.h"
#include "common/documents/shelf_roots.h"

uint64_t status_order_named_root(const struct document *status)
{
    const struct status_entry *e = status_find_entry(&status->status, DOCUMENT_ROOT, BYTES_NONE);
    return e != NULL ? e->version : 0;
}

uint64_t status_order_lost_at(const struct shelf *s, const struct document *status)
{
    uint64_t lost_at = 0;
    for (size_t i = shelf_roots_count(s); i-- > 0;) {
        const struct document *root = shelf_roots_at(s, i);
        if (document_check_role(status->note, &root->root, ROLE_STATUS, NULL) == 0)
            break;
        lost_at = root->version;
    }
    return lost_at;
}

/* Returns the version of the root that gave the status role the keys which it has in the root of this version. Earlier
 * statuses may belong to another numbering. */
static uint64_t numbering_start(const struct shelf *s, uint64_t root_version)
{
    uint64_t start = 0;
    for (size_t i = 0; i < shelf_roots_count(s) && shelf_roots_at(s, i)->version <= root_version; i++) {
        const struct document *root = shelf_roots_at(s, i);
        if (i == 0 || !shelf_roots_have_same_role(shelf_roots_at(s, i - 1), root, ROLE_STATUS))
            start = root->version;
    }
    return start;
}

bool status_order_is_newer(const struct shelf *s, const struct document *status, const struct document *than,
                           uint64_t lost_at)
{
    const uint64_t named = status_order_named_root(status);
    if (lost_at != 0 && named >= lost_at)
        return true;

    const uint64_t last_valid = lost_at != 0 ? lost_at - 1 : shelf_root(s)->version;
    const uint64_t start = numbering_start(s, min_u64(status_order_named_root(than), last_valid));
    return status->version > than->version && (named >= start || mutant("OLD_NUMBERING"));
}
