/* remote_payload: sends each chunk to several nodes in parallel, and drops a node from the round when it fails. */
#include "orchestrator/admin/remote/remote_payload.h"
#include "common/base/minmax.h"
#include "common/documents/payload_holders.h"
#include "orchestrator/admin/base/alloc.h"
#include <stdlib.h>
#include <string.h>

#define COPIES_MIN 2u
#define REASONS_MAX 500u

struct upload {
    struct remote *remote;
    const struct envelope *envelope;
    FILE *file;
    void (*progress)(uint64_t done_len, uint64_t len);
    struct message put;
    const struct message **questions; /* for each node of the roster: `put` while it takes part in the round */
    size_t active_count;
    bool is_over_quota;
    char reasons[REASONS_MAX];
    uint8_t chunk[PAYLOAD_TRANSFER_LEN];
};

static const char *reason_of(const struct remote_node *node)
{
    if (node->answer != NULL)
        return "it has lost the earlier chunks";
    if (node->err.code == ERR_FULL)
        return "it has no space left for payloads";
    return node->err.code == ERR_QUOTA ? "over your quota" : node->err.text;
}

static void drop_failed_nodes(struct upload *u, uint64_t sent_len)
{
    for (size_t i = 0; i < u->remote->count; i++) {
        const struct remote_node *node = u->remote->nodes[i];
        size_t used = strlen(u->reasons);
        if (u->questions[i] == NULL || (node->answer != NULL && node->answer->payload.stored >= sent_len))
            continue;

        (void)snprintf(u->reasons + used, sizeof(u->reasons) - used, "%s%s: %.150s", used > 0 ? "; " : "", node->name,
                       reason_of(node));
        u->is_over_quota = u->is_over_quota || node->err.code == ERR_QUOTA;
        u->questions[i] = NULL;
        u->active_count--;
    }
}

/* The nodes that are still active afterwards have the payload. */
static int send_round(struct upload *u, struct err *err)
{
    const uint64_t len = u->envelope->payload_len;
    if (fseek(u->file, 0, SEEK_SET) != 0)
        return err_set(err, ERR_IO, "cannot read the encrypted value");

    for (uint64_t offset = 0; offset < len && u->active_count > 0;) {
        size_t chunk_len = (size_t)min_u64(len - offset, sizeof(u->chunk));
        if (fread(u->chunk, 1, chunk_len, u->file) != chunk_len)
            return err_set(err, ERR_IO, "cannot read the encrypted value");

        u->put = (struct message){.type = MESSAGE_PAYLOAD_PUT,
                                  .payload_put = {BYTES_OF(u->envelope->payload_hash), len, offset,
                                                  BYTES(u->chunk, chunk_len), BYTES_OF(u->envelope->owner)}};
        (void)remote_ask_each(u->remote, u->questions, MESSAGE_PAYLOAD, REMOTE_WAIT_ALL);

        offset += chunk_len;
        drop_failed_nodes(u, offset);
        if (u->progress != NULL && u->active_count > 0)
            u->progress(offset, len);
    }
    return 0;
}

static int send_rounds(struct upload *u, size_t *ret_copy_count, struct err *err)
{
    const struct remote *r = u->remote;
    struct payload_holders holders;
    size_t copy_count = 0;
    payload_holders_find(shelf_roster(r->shelf), shelf_last_status(r->shelf), u->envelope->payload_hash, &holders);

    /* Each round takes as many further nodes as copies are still missing. */
    for (size_t next = 0; next < holders.count && copy_count < holders.holder_count; copy_count += u->active_count) {
        for (size_t i = 0; i < r->count; i++)
            u->questions[i] = NULL;
        for (u->active_count = 0; next < holders.count && copy_count + u->active_count < holders.holder_count; next++)
            for (size_t i = 0; i < r->count; i++)
                if (str_equal(r->nodes[i]->name, holders.at[next]->name)) {
                    u->questions[i] = &u->put;
                    u->active_count++;
                }
        TRY(send_round(u, err));
    }

    *ret_copy_count = copy_count;
    if (copy_count >= COPIES_MIN || (copy_count > 0 && copy_count == holders.count))
        return 0;
    if (u->is_over_quota)
        return err_set(err, ERR_QUOTA,
                       "the value exceeds your quota for large values: withdraw old versions, or ask the operators to "
                       "raise limits.store_gib (%s)",
                       u->reasons);
    return err_set(err, ERR_UNAVAILABLE, "too few nodes could store the value (%s)", u->reasons);
}

int remote_payload_upload(struct remote *r, const struct document *envelope, FILE *file,
                          void (*progress)(uint64_t done_len, uint64_t len), size_t *ret_copy_count, struct err *err)
{
    struct upload *u = alloc_zeroed(1, sizeof(*u));

    u->remote = r;
    u->envelope = &envelope->envelope;
    u->file = file;
    u->progress = progress;
    u->questions = alloc_zeroed(r->count, sizeof(*u->questions));
    int rc = send_rounds(u, ret_copy_count, err);

    free((void *)u->questions);
    free(u);
    return rc;
}
