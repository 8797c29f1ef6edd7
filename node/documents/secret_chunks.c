/* secret_chunks: packs each chunk, and looks for its digest among the known ones. */
#include "node/documents/secret_chunks.h"
#include <string.h>

static struct message chunk_at(const struct secret_page *page, size_t index)
{
    const struct secret_chunk *chunk = &page->chunks[index];
    const size_t first_version = index > 0 ? page->chunks[index - 1].version_count : 0;
    const size_t first_record = index > 0 ? page->chunks[index - 1].record_count : 0;
    const struct msg_secrets *all = &page->message.secrets;
    return (struct message){
        .type = MESSAGE_SECRETS,
        .secrets = {.versions = {all->versions.at + first_version, chunk->version_count - first_version},
                    .records = {all->records.at + first_record, chunk->record_count - first_record},
                    .next = BYTES(chunk->last.at, chunk->last.len)}};
}

static bool mark_if_known(struct secret_chunks *c, struct bytes chunk, struct bytes known)
{
    uint8_t hash[HASH_LEN];
    sha256(chunk, hash);
    for (size_t i = 0; i < known.len / SECRETS_DIGEST_LEN; i++)
        if (memcmp(known.p + i * SECRETS_DIGEST_LEN, hash, SECRETS_DIGEST_LEN) == 0) {
            c->unchanged[i / 8] |= (uint8_t)(1u << (i % 8));
            return true;
        }
    return false;
}

int secret_chunks_init(struct secret_chunks *c, const struct secret_page *page, struct bytes known)
{
    size_t count = 0;
    memset(c, 0, sizeof(*c));
    buf_init(&c->packed, message_max(MESSAGE_SECRETS));
    if (known.len % SECRETS_DIGEST_LEN != 0 || known.len / SECRETS_DIGEST_LEN > SECRETS_CHUNKS_MAX)
        return ERR_FORMAT;

    for (size_t i = 0; i < page->chunk_count; i++) {
        const struct message chunk = chunk_at(page, i);
        const size_t start = c->packed.len;
        if (chunk.secrets.versions.count + chunk.secrets.records.count == 0)
            continue;

        TRY(message_pack(&chunk, &c->packed, &(struct err){0}));
        const struct bytes packed = BYTES(c->packed.p + start, c->packed.len - start);
        if (mark_if_known(c, packed, known))
            c->packed.len = start;
        else
            c->notes[count++].text.len = packed.len;
    }

    for (size_t i = 0, start = 0; i < count; start += c->notes[i++].text.len) /* the buffer no longer moves */
        c->notes[i].text.p = c->packed.p + start;

    c->message = (struct message){.type = MESSAGE_SECRETS,
                                  .secrets = {.next = page->message.secrets.next,
                                              .chunks = {c->notes, count},
                                              .unchanged = BYTES_OF(c->unchanged)}};
    return 0;
}

void secret_chunks_done(struct secret_chunks *c)
{
    buf_done(&c->packed);
}
