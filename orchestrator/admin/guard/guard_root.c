/* guard_root: compares the shelf's newest root with the documents that a status names. */
#include "orchestrator/admin/guard/guard_root.h"
#include "common/documents/succession.h"
#include "orchestrator/admin/loader/active_versions.h"

static int lacks_successor(const char *type, const char *name, struct err *err)
{
    return err_set(err, ERR_DOCUMENTS,
                   "the %s%s%s would become invalid: the new root gives its role to other keys. Sign the next %s with "
                   "them and publish both in one command",
                   type, name[0] != '\0' ? " " : "", name, type);
}

int guard_root_check(const struct shelf *s, const struct document *status, bool with_status, struct err *err)
{
    const struct document *root = shelf_root(s);
    const struct status_entry *named =
        status != NULL ? active_versions_entry(&status->status, DOCUMENT_ROOT, "") : NULL;
    if (root == NULL || named == NULL || named->version >= root->version)
        return 0;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        bool is_halted = e->type == DOCUMENT_POLICY && status_halts(status, BYTES_NONE, bytes_str(e->name));
        if (!is_halted && !shelf_binds(s, e->type) && shelf_find(s, e->type, bytes_str(e->name)) == NULL)
            return lacks_successor(document_type_name(e->type), e->name, err);
    }

    if (with_status && shelf_status(s) == NULL)
        return lacks_successor("status", "", err);
    return 0;
}

static bool has_device_ca(const struct root *root, struct bytes der)
{
    for (size_t i = 0; i < root->device_ca_count; i++)
        if (bytes_equal(BYTES(root->device_cas[i].der, root->device_cas[i].len), der))
            return true;
    return false;
}

bool guard_root_admits_less(const struct root *before, const struct root *after)
{
    for (size_t i = 0; i < before->device_ca_count; i++)
        if (!has_device_ca(after, BYTES(before->device_cas[i].der, before->device_cas[i].len)))
            return true;
    return before->admits_enrolled_keys && !after->admits_enrolled_keys;
}

/* Read backwards, a status that revokes, halts or withdraws more takes something back. */
bool guard_root_stops_more(const struct shelf *s, const struct document *before, const struct document *after)
{
    const struct root *root = &shelf_root(s)->root;
    struct document lists = *after;
    lists.status.document_count = 0;
    return succession_status(&lists, before, root, root, NULL) == ERR_THRESHOLD;
}
