/* issuing: finds the signers of a text, and the files that its note belongs in. */
#include "orchestrator/admin/publish/issuing.h"
#include "common/base/cleanup.h"
#include "common/base/file.h"
#include "common/documents/parts_files.h"
#include "orchestrator/admin/loader/active_versions.h"
#include "orchestrator/admin/publish/document_files.h"
#include "orchestrator/admin/remote/remote_publish.h"
#include "orchestrator/client/path.h"
#include "orchestrator/documents/depot.h"
#include <inttypes.h>
#include <stdio.h>

/* ---- signing */

static struct required_signers root_role(const struct document *root)
{
    const struct role_keys *role = &root->root.role[ROLE_ROOT];
    return (struct required_signers){.keys = role->keys, .count = role->count, .need = role->threshold};
}

int issuing_sign(const struct loader *l, const struct keyring *k, struct buf *text, struct buf *ret_missing,
                 struct err *err)
{
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(document_parse(buf_view(text), "the next version", &d, err));

    const struct document *root = shelf_root(l->shelf);
    struct required_signers who;
    if (root == NULL && d->type == DOCUMENT_ROOT)
        who = root_role(d);
    else
        TRY(next_version_signers(l->shelf, d, &who, err));
    TRY(keyring_sign(k, &who, text, err));

    const bool is_changed_inventory = d->type == DOCUMENT_INVENTORY && d->version > 1;
    if (root != NULL && l->is_test_network && (d->type == DOCUMENT_STATUS || is_changed_inventory)) {
        const struct required_signers root_holders = root_role(root);
        TRY(keyring_sign(k, &root_holders, text, err));
    }

    return next_version_missing_signers(&who, buf_view(text), ret_missing, err);
}

/* ---- publishing */

struct named_note {
    struct bytes note;
    struct parts *parts;
    char file[NAME_MAX_LEN * 2 + 16];
};

/* Configurations pin the first root, so each later one gets a file of its own. */
static int name_file(struct named_note *n, struct err *err)
{
    struct document_claim claim;
    TRY(document_peek(n->note, &claim, err));
    if (claim.type == DOCUMENT_ROOT && claim.version > 1)
        (void)snprintf(n->file, sizeof(n->file), "root-%" PRIu64 ".note", claim.version);
    else
        (void)snprintf(n->file, sizeof(n->file), "%s%s%s.%s", document_type_name(claim.type),
                       claim.name[0] != '\0' ? "-" : "", claim.name, claim.type == DOCUMENT_CHAIN ? "chain" : "note");
    return 0;
}

static int write_into(void *arg, const char *directory, struct err *err)
{
    const struct named_note *n = arg;
    char path[PATH_MAX];
    TRY(file_join(directory, n->file, path, sizeof(path), err));
    TRY(parts_save(n->parts, directory, now_ms(), err));
    return file_write(path, n->note, 0644, err);
}

int issuing_distribute(const struct loader *l, struct bytes note, struct err *err)
{
    struct named_note n = {.note = note};
    TRY(name_file(&n, err));
    TRY(parts_from_text(note, n.file, &n.parts, err));
    shelf_share_parts(l->shelf, n.parts);

    int rc = loader_each_directory(l->network, write_into, &n, err);
    parts_unref(n.parts);
    return rc;
}

static int replace_file(const struct loader *l, const struct document *old, const struct document *next,
                        struct err *err)
{
    struct named_note n = {.note = next->note};
    const char *previous = old != NULL && next->type != DOCUMENT_ROOT ? loader_path_of(l, old, NULL) : NULL;
    TRY(document_files_keep_baseline(l->shelf, next->type, l->directory, err));
    if (previous != NULL)
        return file_write(previous, next->note, 0644, err);

    TRY(name_file(&n, err));
    return write_into(&n, l->directory, err);
}

int issuing_publish(struct loader *l, const struct document *old, struct bytes note, const struct document **ret_held,
                    struct err *err)
{
    enum shelf_outcome outcome;
    TRY(shelf_offer(l->shelf, note, "the next version", now_ms(), &outcome, ret_held, err));

    const struct document *held = *ret_held; /* a policy also has the signatures that the shelf had before */
    if (l->remote != NULL)
        return remote_publish_note(l->remote, held->note, err);
    if (l->is_test_network)
        return issuing_distribute(l, held->note, err);
    return replace_file(l, old, held, err);
}

static int serve_in(void *documents, const char *directory, struct err *)
{
    active_versions_serve(documents, directory);
    return 0;
}

int issuing_serve_active(struct loader *l, struct err *err)
{
    if (l->remote != NULL)
        return 0;
    if (l->is_test_network)
        return loader_each_directory(l->network, serve_in, l, err);
    return serve_in(l, l->directory, err);
}
