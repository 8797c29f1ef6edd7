/* revoked_request: finds the workload and the secret of a refused GetDocuments. */
#include "node/release/revoked_request.h"
#include "common/dial/want_hints.h"
#include "common/documents/devices.h"
#include "common/documents/secret_name.h"
#include "common/documents/shelf_archive.h"
#include "node/documents/entry_details.h"
#include "node/release/denial.h"
#include <string.h>

struct wanted_secret {
    uint8_t id[ENVELOPE_ID_LEN];
    uint64_t generation; /* 0 for the current one */
    const struct document *envelope;
};

/* Returns the name of the first envelope that it asks for, or NULL. */
static const struct bytes *find_want(const struct msg_get_documents *request, struct wanted_secret *ret)
{
    for (size_t i = 0; i < request->wants.count; i++) {
        const struct msg_document_want *w = &request->wants.at[i];
        if (document_type_from(w->type) != DOCUMENT_ENVELOPE && !bytes_is(w->type, WANT_SECRET))
            continue;
        if (secret_name_parse_want(w->name, ret->id, &ret->generation) ||
            hex_decode(w->name, ret->id, ENVELOPE_ID_LEN) == 0)
            return &w->name;
    }
    return NULL;
}

/* Any owner can give any id to an envelope without a name, and would then read this denial. */
static void take_if_named(void *arg, struct document *d)
{
    struct wanted_secret *wanted = arg;
    const bool is_named = d->type == DOCUMENT_ENVELOPE && d->envelope.secret_name[0] != '\0';
    if (is_named && memcmp(d->envelope.id, wanted->id, ENVELOPE_ID_LEN) == 0)
        wanted->envelope = d;
}

static void on_written(void *, [[maybe_unused]] struct bytes denial_id)
{
}

void revoked_request_log(struct visits *all, const struct visit_peer *peer, const struct message *request,
                         const struct err *why)
{
    const struct shelf *shelf = all->node->shelf;
    if (why->code != ERR_REVOKED || all->node->log == NULL || request == NULL || request->type != MESSAGE_GET_DOCUMENTS)
        return;

    struct wanted_secret wanted = {.envelope = NULL};
    struct device device;
    const struct bytes *name = find_want(&request->get_documents, &wanted);
    if (name == NULL || devices_by_key(shelf_last_inventory(shelf), peer->key_hash, &device, NULL) != 0)
        return;

    device_recall_name(&device);
    shelf_load_archived(shelf, DOCUMENT_ENVELOPE, *name, NULL);
    shelf_each(shelf, take_if_named, &wanted);

    struct denial_facts facts = {
        .why = why, .address = peer->address, .address_text = peer->address_text, .device = device.id};
    struct msg_entry_details details;
    if (wanted.envelope != NULL) {
        details = entry_details_of_envelope(wanted.envelope);
        details.version = wanted.generation;
        details.device = bytes_str(device.id);
        details.device_key = BYTES_OF(peer->key_hash);
        details.address = bytes_str(peer->address_text);
        facts.details = &details;
        facts.policy_hash = wanted.envelope->envelope.policy_hash;
    }
    denial_write(all->denials, &facts, on_written, NULL);
}
