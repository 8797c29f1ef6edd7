/* secret_chunks: turns a page of secret_listing.h into chunks, and leaves out those that the caller already has. */
#ifndef ENFILADE_NODE_DOCUMENTS_SECRET_CHUNKS_H
#define ENFILADE_NODE_DOCUMENTS_SECRET_CHUNKS_H

#include "node/documents/secret_listing.h"

struct secret_chunks { /* `message` points into the other members, and into the page */
    struct message message;
    struct msg_note notes[SECRETS_CHUNKS_MAX];
    uint8_t unchanged[SECRETS_CHUNKS_MAX / 8];
    struct buf packed;
};

/* `known` is that of the request. Call secret_chunks_done in any case. Errors: ERR_FORMAT, ERR_NOMEM. */
MUST_CHECK int secret_chunks_init(struct secret_chunks *c, const struct secret_page *page, struct bytes known);
void secret_chunks_done(struct secret_chunks *c);

#endif
