/* board_documents: asks one node for the documents that its Board refers to. */
#include "orchestrator/admin/commands/approve/board_documents.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include <string.h>

#define FETCHES_MAX 4u /* at one node for one Board */

struct missing {
    struct msg_document_want at[FETCH_WANTS_MAX];
    uint8_t hash[FETCH_WANTS_MAX][HASH_LEN];
    size_t count;
};

static void want(struct missing *w, const struct shelf *shelf, enum document_type type, const uint8_t hash[HASH_LEN])
{
    for (size_t i = 0; i < w->count; i++)
        if (hash_equal(w->hash[i], hash))
            return;
    if (w->count == FETCH_WANTS_MAX || shelf_find_hash(shelf, type, hash) != NULL)
        return;

    memcpy(w->hash[w->count], hash, HASH_LEN);
    w->at[w->count] =
        (struct msg_document_want){.type = bytes_str(document_type_name(type)), .hash = BYTES_OF(w->hash[w->count])};
    w->count++;
}

static void want_for_request(struct missing *w, const struct shelf *shelf, const struct msg_request *request)
{
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    if (document_parse(request->chain, "chain", &chain, NULL) == 0 && chain->type == DOCUMENT_CHAIN) {
        want(w, shelf, DOCUMENT_POLICY, chain->chain.policy_hash);
        for (size_t k = 0; k < chain_envelope_count(&chain->chain); k++)
            want(w, shelf, DOCUMENT_ENVELOPE, chain_envelope_hash(&chain->chain, k));
    }
}

/* Lists the missing documents among the active policies and those that this node's requests name. */
static void find_missing(const struct board_node *s, struct missing *ret)
{
    const struct shelf *shelf = depot_shelf(s->client->depot);
    const struct document *status = shelf_last_status(shelf);
    ret->count = 0;
    if (status != NULL)
        for (size_t i = 0; i < status->status.document_count; i++)
            want(ret, shelf, status->status.documents[i].type, status->status.documents[i].hash);

    for (size_t i = 0; i < s->board->board.requests.count; i++)
        want_for_request(ret, shelf, &s->board->board.requests.at[i]);
}

static void add_envelopes(const struct shelf *shelf, const struct document *chain, struct depot_parts *needs)
{
    for (size_t i = 0; i < chain_envelope_count(&chain->chain); i++) {
        const struct document *envelope =
            shelf_find_hash(shelf, DOCUMENT_ENVELOPE, chain_envelope_hash(&chain->chain, i));
        if (envelope != NULL)
            depot_parts_add_envelope(needs, envelope->envelope.id);
    }
}

/* Fetches the parts of the inventory and status that would list or revoke the request's device, or withdraw its
 * envelopes. */
static void fetch_parts(struct board_node *s, const struct msg_request *request)
{
    struct depot_parts needs = {.needs_device = true};
    CLEANUP_POINTER(document_unref) struct document *chain = NULL;
    if (request->device_key.len != HASH_LEN || document_parse(request->chain, "chain", &chain, NULL) != 0)
        return;

    if (chain->type == DOCUMENT_CHAIN)
        add_envelopes(depot_shelf(s->client->depot), chain, &needs);

    memcpy(needs.device_key, request->device_key.p, HASH_LEN);
    board_client_fetch_parts(s, &needs);
}

void board_documents_fetch(struct board_node *s, bool with_network)
{
    struct msg_document_want network[] = {
        {.type = bytes_str("root")},      {.type = bytes_str("roster")},
        {.type = bytes_str("inventory")}, {.type = bytes_str("inventory"), .name = bytes_str(SHELF_BASELINE)},
        {.type = bytes_str("status")},    {.type = bytes_str("status"), .name = bytes_str(SHELF_BASELINE)}};
    struct missing w;

    find_missing(s, &w);
    if (with_network || w.count > 0)
        board_client_fetch(s, network, COUNT_OF(network));
    for (size_t i = 0; i < FETCHES_MAX; i++) {
        find_missing(s, &w);
        if (w.count == 0)
            break;
        board_client_fetch(s, w.at, w.count);
    }

    for (size_t i = 0; i < s->board->board.requests.count; i++)
        fetch_parts(s, &s->board->board.requests.at[i]);
}

void board_documents_fetch_for(struct board_node *s, const struct msg_request *request)
{
    struct missing w = {.count = 0};
    want_for_request(&w, depot_shelf(s->client->depot), request);
    if (w.count > 0)
        board_client_fetch(s, w.at, w.count);
    fetch_parts(s, request);
}
