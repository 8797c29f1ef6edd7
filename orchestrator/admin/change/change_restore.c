/* change_restore: compares the documents of a restore with its base. */
#include "orchestrator/admin/change/change_restore.h"
#include "common/documents/restore_floor.h"
#include "common/documents/succession.h"

static bool has_right_versions(const struct change *c)
{
    static const enum document_type types[] = {DOCUMENT_ROOT, DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_STATUS};
    const uint64_t floor = restore_floor_of(c->documents[CHANGE_RESTORE_ROOT].next->version);
    for (size_t i = 0; i < CHANGE_RESTORE_DOCUMENTS; i++) {
        const struct change_document *d = &c->documents[i];
        if (d->next->type != types[i] || d->next->version <= d->before->version ||
            (i != CHANGE_RESTORE_STATUS && d->next->version != floor))
            return false;
    }
    return true;
}

int change_restore_check(const struct change *c, struct err *err)
{
    if (c->step_count != 1 || c->document_count != CHANGE_RESTORE_DOCUMENTS || c->steps[0].edit_count > 0 ||
        !has_right_versions(c))
        return err_set(err, ERR_FORMAT, "a restore must have one step with a root, roster, inventory and status");
    const struct document *status = c->documents[CHANGE_RESTORE_STATUS].next;
    /* Nothing pins the base's earlier roots, so anybody could have made a status that only those verify. */
    if (shelf_find(c->base, DOCUMENT_STATUS, BYTES_NONE) != c->base_status)
        return err_set(err, ERR_FORMAT,
                       "the status that the restore starts from is not signed by a current status key");
    if (status->expires_ms > c->created_ms || status->status.level < LEVEL_RESTORE ||
        c->restore_since_ms > c->base_status->issued_ms || !change_restore_covers(c, c->base))
        return err_set(err, ERR_FORMAT, "the status of the restore does not follow from the one that it starts from");
    return 0;
}

bool change_restore_covers(const struct change *c, const struct shelf *s)
{
    const struct document *last = shelf_last_status(s), *next = c->documents[CHANGE_RESTORE_STATUS].next;
    const struct root *root = &c->base_root->root;
    return last->version < next->version && succession_status(last, next, root, root, NULL) == 0;
}
