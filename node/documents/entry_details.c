/* entry_details: names a document, and what an envelope or a record does to its secret. */
#include "node/documents/entry_details.h"
#include "node/documents/envelope_store.h"
#include "node/documents/record_store.h"

struct msg_entry_details entry_details_of_envelope(const struct document *envelope)
{
    const struct envelope *e = &envelope->envelope;
    return (struct msg_entry_details){.owner = BYTES_OF(e->owner),
                                      .id = BYTES_OF(e->id),
                                      .name = bytes_str(e->secret_name),
                                      .version = e->generation,
                                      .operation = bytes_str(e->operation)};
}

static const char *action_of_record(const struct document *d, struct secret_bounds before)
{
    const struct owner_record *r = &d->record;
    if (r->destroys)
        return "destroy";
    if (r->bounds.removed_below > before.removed_below)
        return "remove";
    if (r->bounds.withdrawn_below > before.withdrawn_below)
        return "withdraw";
    return r->as_of == d->version ? "rollback" : "restore";
}

static int put_record(struct store_txn *t, uint64_t entry_index, const struct document *d, struct bytes signer,
                      struct err *err)
{
    const struct owner_record *r = &d->record;
    struct stored_state before;
    TRY(record_store_state(t, r->owner, r->id, &before));
    if (before.state.number >= d->version)
        return 0; /* what it changed is no longer known */

    const struct msg_entry_details details = {.owner = BYTES_OF(r->owner),
                                              .id = BYTES_OF(r->id),
                                              .name = bytes_str(r->secret_name),
                                              .version = d->version,
                                              .action = bytes_str(action_of_record(d, before.state.bounds)),
                                              .signer = signer};
    return salts_put_details(t, entry_index, NULL, &details, err);
}

static int put_envelope(struct store_txn *t, uint64_t entry_index, const struct document *d, struct bytes signer,
                        struct err *err)
{
    struct msg_entry_details details = entry_details_of_envelope(d);
    details.action = bytes_str(d->envelope.origin == d->envelope.generation ? "put" : "reseal");
    if (envelope_store_has_generation(t, d, d->issued_ms - 1))
        details.action = bytes_str("renew");
    details.signer = signer;
    return salts_put_details(t, entry_index, NULL, &details, err);
}

static int put_other(struct store_txn *t, uint64_t entry_index, const struct document *d, struct err *err)
{
    const struct msg_entry_details details = {
        .type = bytes_str(document_type_name(d->type)), .name = bytes_str(d->name), .version = d->version};
    return salts_put_details(t, entry_index, NULL, &details, err);
}

int entry_details_put_document(struct store_txn *t, uint64_t entry_index, const struct document *d, struct err *err)
{
    const struct bytes signer = bytes_str(d->signed_by.key.name);
    switch (d->type) {
    case DOCUMENT_RECORD:
        return put_record(t, entry_index, d, signer, err);
    case DOCUMENT_ENVELOPE:
        return put_envelope(t, entry_index, d, signer, err);
    case DOCUMENT_ROOT:
    case DOCUMENT_REMOVAL:
    case DOCUMENT_ROSTER:
    case DOCUMENT_INVENTORY:
    case DOCUMENT_POLICY:
    case DOCUMENT_STATUS:
        return put_other(t, entry_index, d, err);
    case DOCUMENT_CHAIN:
    case DOCUMENT_APPROVAL:
    case DOCUMENT_NONE:
    case DOCUMENT_TYPE_COUNT:
        break;
    }
    return 0;
}
