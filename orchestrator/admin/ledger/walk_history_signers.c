/* walk_history_signers: finds the key behind a put or a removal whose signer's name stands for several keys.
 *
 * The nodes' details give only the name of a team's member, so this fetches the logged document. The
 * nodes keep only a secret's newest record, but often only one of the keys was a member's when it was logged. */
#include "common/base/cleanup.h"
#include "common/base/minmax.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/admin/ledger/walk_history.h"
#include <string.h>

#define BATCH_MAX 16u /* a node loads so many records for one request */

/* The details have no name for the owner's own key, so that is not the one. */
static void take_only_candidate(const struct known_key *namesakes, size_t count, struct secret_change *change)
{
    const struct known_key *found = NULL;
    for (const struct known_key *k = namesakes; k < namesakes + count; k++) {
        if (k->since_ms > change->logged_ms + CLOCK_SKEW_MS ||
            memcmp(k->key.public, change->owner, sizeof(change->owner)) == 0)
            continue;
        if (found != NULL)
            return;
        found = k;
    }

    change->has_signer_key = found != NULL;
    if (found != NULL)
        memcpy(change->signer_key, found->key.public, sizeof(change->signer_key));
}

/* The nodes have verified the document before they logged its hash, and its text names the signer. */
static void take_note(struct bytes note, struct secret_change **batch, size_t count)
{
    struct bytes text;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    if (note_text(note, &text, NULL) != 0 || document_parse(text, "", &d, NULL) != 0 ||
        !document_type_info(d->type)->is_of_secret)
        return;

    for (size_t i = 0; i < count; i++)
        if (hash_equal(d->hash, batch[i]->document_hash)) {
            batch[i]->has_signer_key = true;
            memcpy(batch[i]->signer_key, team_signature_of(d).key, sizeof(batch[i]->signer_key));
        }
}

static void ask_node(const struct client_node *node, struct secret_change **batch, size_t count)
{
    struct msg_document_want wants[BATCH_MAX];
    char ids[BATCH_MAX][2 * ENVELOPE_ID_LEN + 1];
    size_t want_count = 0;
    for (size_t i = 0; i < count; i++) {
        if (batch[i]->has_signer_key)
            continue;

        hex_encode(BYTES_OF(batch[i]->id), ids[i]);
        if (row_parts_has_version(bytes_str(batch[i]->action)))
            wants[want_count++] = (struct msg_document_want){.type = bytes_str(document_type_name(DOCUMENT_ENVELOPE)),
                                                             .hash = BYTES_OF(batch[i]->document_hash)};
        else
            wants[want_count++] = (struct msg_document_want){.type = bytes_str(document_type_name(DOCUMENT_RECORD)),
                                                             .name = bytes_str(ids[i])};
    }
    if (want_count == 0 || !node_access_exists(node))
        return;

    CLEANUP_POINTER(message_free) struct message *m = node_access_documents(node, wants, want_count);
    for (size_t i = 0; m != NULL && i < m->documents.notes.count; i++)
        take_note(m->documents.notes.at[i].text, batch, count);
}

void walk_history_signers_find(struct walk_history *c)
{
    struct secret_change **unclear = alloc_in(&c->memory, c->changes.count + 1, sizeof(*unclear));
    size_t count = 0;
    for (size_t i = 0; i < c->changes.count; i++) {
        struct secret_change *change = &c->changes.at[i];
        const struct known_key *namesakes = NULL;
        const size_t namesake_count = known_keys_find(&c->keys, change->signer, &namesakes);
        if (change->has_signer_key || namesake_count < 2)
            continue;

        take_only_candidate(namesakes, namesake_count, change);
        if (!change->has_signer_key)
            unclear[count++] = change;
    }

    const struct client_config *config = c->shelf->config;
    for (size_t first = 0; first < count; first += BATCH_MAX)
        for (size_t i = 0; i < config->node_count; i++)
            ask_node(&config->nodes[i], unclear + first, min_size(count - first, BATCH_MAX));
}

struct description walk_history_signers_label(const struct walk_history *c, const struct secret_change *change)
{
    return known_keys_label(&c->keys, change->signer, change->has_signer_key ? change->signer_key : NULL);
}
