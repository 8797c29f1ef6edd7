/* current_inventory: fetches the inventory from the nodes for a `device` command, and publishes the next one. */
#include "orchestrator/admin/commands/files/current_inventory.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/shelf_parts.h"
#include "orchestrator/admin/commands/files/ceremony.h"
#include "orchestrator/admin/commands/files/connected_signing.h"
#include "orchestrator/admin/publish/signing.h"

#define CARRY "write it with --out, and have its signers run `enfilade document sign` on that file"

int current_inventory_open(struct loader_source source, struct loader *ret, const char **ret_path, struct err *err)
{
    source.mode = LOADER_WITH_EXPIRED;
    source.skips_bad_envelopes = true;
    TRY(loader_open(&source, ret, err));

    const struct document *inventory = shelf_inventory(ret->shelf);
    *ret_path = inventory != NULL ? loader_path_of(ret, inventory, NULL) : NULL;
    if (*ret_path == NULL)
        return err_set(err, ERR_DOCUMENTS, "%s has no inventory", ret->directory);
    return 0;
}

/* A connected network renews its documents rarely or never, and a shorter inventory would expire before them. */
uint64_t current_inventory_span_ms(const struct document *inventory)
{
    return max_u64(lifetime_of(inventory), INVENTORY_SPAN_MS);
}

static int sign_and_publish(struct loader *l, const struct document *old, struct buf *note, struct err *err)
{
    const struct user_key *key = NULL;
    const char *name = NULL;
    bool lacks_signatures = false;
    struct err why = {0};

    TRY(loader_key(l, &key, err));
    if (connected_signing_name(l->shelf, old, key->signer.public, &name, NULL) != 0)
        return err_set(err, ERR_USAGE, "your key may not sign the inventory: " CARRY);
    TRY(signing_add_by(note, &key->signer, name, err));

    int rc = publication_send(l, &(struct publication_note){buf_view(note), "the next inventory"}, 1,
                              &(struct publication_options){.ret_lacks_signatures = &lacks_signatures}, &why);
    if (lacks_signatures)
        return err_set(err, ERR_USAGE, "%s; nothing was published: " CARRY, why.text);
    if (rc != 0)
        return err_set(err, rc, "%s", why.text);
    return 0;
}

int current_inventory_publish(struct loader *l, struct device_changes changes, struct err *err)
{
    const struct document *old = shelf_inventory(l->shelf);
    struct parts *parts = NULL;
    CLEANUP(buf_done) struct buf note = {0};
    if (l->remote == NULL)
        return err_set(err, ERR_USAGE, "nothing can be published with --offline: " CARRY);

    TRY(next_inventory(old, &changes, now_ms(), current_inventory_span_ms(old), &note, &parts, err));
    shelf_preload_parts(l->shelf, parts);
    parts_unref(parts);

    return sign_and_publish(l, old, &note, err);
}
