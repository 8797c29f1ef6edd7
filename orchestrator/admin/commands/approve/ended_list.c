/* ended_list: computes the id and the secrets of each request in Board.ended. */
#include "orchestrator/admin/commands/approve/ended_list.h"
#include "common/base/cleanup.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>
#include <string.h>

static bool is_well_formed(const struct msg_request *request, const struct document *chain)
{
    if (request->eid.len != HASH_LEN || request->device_key.len != HASH_LEN || request->client_nonce.len != NONCE_LEN)
        return false;
    if (walk_end_weight(request->ending, false) == 0)
        return false;
    return chain->type == DOCUMENT_CHAIN && request->stage >= 1 && request->stage <= chain->chain.stage_count;
}

static void identify(const char *network, const struct msg_request *request, const struct document *chain,
                     struct ended_report *report)
{
    struct sid_fields f = {.network = bytes_str(network)};
    memcpy(f.eid, request->eid.p, HASH_LEN);
    memcpy(f.client_key_hash, request->device_key.p, HASH_LEN);
    memcpy(f.client_nonce, request->client_nonce.p, NONCE_LEN);
    memcpy(f.chain_hash, chain->hash, HASH_LEN);
    context_sid(&f, report->session);

    struct approval asked = {.kind = APPROVAL_YES};
    memcpy(asked.subject, report->session, HASH_LEN);
    WORDS_COPY(asked.stage, chain->chain.stages[request->stage - 1].name);
    WORDS_COPY_BYTES(asked.device, request->device);
    WORDS_COPY_BYTES(asked.reason, request->reason);
    approval_short_id(&asked, report->id);
}

static void list_secrets(const struct shelf *shelf, const struct chain *chain, struct ended_report *report)
{
    for (size_t i = 0; i < chain_envelope_count(chain); i++) {
        const struct document *envelope = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, chain_envelope_hash(chain, i));
        if (envelope != NULL)
            memcpy(report->secrets[report->secret_count++], envelope->envelope.id, ENVELOPE_ID_LEN);
    }
}

void ended_list_add(struct ended_list *list, struct board_node *s)
{
    for (size_t i = 0; i < s->board->board.ended.count && list->count < ENDED_LIST_MAX; i++) {
        const struct msg_request *request = &s->board->board.ended.at[i];
        CLEANUP_POINTER(document_unref) struct document *chain = NULL;
        if (document_parse(request->chain, "chain", &chain, NULL) == 0 && is_well_formed(request, chain)) {
            struct ended_report *report = alloc_zeroed(1, sizeof(*report));
            report->node = s->node;
            report->source = s;
            report->request = request;
            report->ending = (enum request_ending)request->ending;
            identify(s->client->config->network, request, chain, report);
            list_secrets(depot_shelf(s->client->depot), &chain->chain, report);
            list->at[list->count++] = report;
        }
    }
}

void ended_list_done(struct ended_list *list)
{
    for (size_t i = 0; i < list->count; i++)
        free(list->at[i]);
    list->count = 0;
}

const struct ended_report *ended_list_find(const struct ended_list *list, const char *id)
{
    const struct ended_report *found = NULL;
    for (size_t i = 0; i < list->count && id[0] != '\0'; i++)
        if (strncmp(list->at[i]->id, id, strlen(id)) == 0 && (found == NULL || list->at[i]->ending == REQUEST_GRANTED))
            found = list->at[i];
    return found;
}
