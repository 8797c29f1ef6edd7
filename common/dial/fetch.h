/* fetch: one question to one configuration server: give me these documents.
 *
 * Nothing in the answer is believed here: documents certify themselves (shelf_offer), chains are judged by chain_check.
 */
#ifndef ENFILADE_DIAL_FETCH_H
#define ENFILADE_DIAL_FETCH_H

#include "common/dial/dial.h"

#define FETCH_WANTS_MAX 64 /* as many as GetDocuments takes */
#define FETCH_ANSWER_MS 3000

struct fetch;

struct fetch_want { /* newest of type and name, or the one with this hash */
    enum document_type type;
    char name[NAME_MAX_LEN + 1];
    bool by_hash;
    uint8_t hash[HASH_LEN];
    const char *hint; /* if not NULL, it is sent in place of the type (want_hints.h) */
};

/* documents: a DOCUMENTS message, valid during the call; NULL when err says why not (ERR_BUSY: the server said so,
 * or turned us away). Once, from the loop. */
typedef void (*fetch_done)(void *arg, const struct msg_documents *documents, const struct err *err);

MUST_CHECK int fetch_start(uv_loop_t *loop, struct tls_context *tls, const struct dial_target *server,
                           const struct fetch_want *wants, size_t count, fetch_done done, void *arg, struct fetch **ret,
                           struct err *err);
uint64_t fetch_retry_after_ms(const struct fetch *f); /* what a Busy named, FETCH_ANSWER_MS at most; else 0 */
/* Returns how long it is worth waiting for the answer, given what has been heard of the server (dial_responsive_ms). */
uint64_t fetch_patience_ms(const struct fetch *f);
const struct dial *fetch_dial(const struct fetch *f); /* NULL for NULL, and once it has ended */
bool fetch_was_connected(const struct fetch *f);      /* false for NULL */
/* Did it fail because we did not accept the server's certificate (and not because it refused ours)? */
bool fetch_met_stranger(const struct fetch *f);
void fetch_free(struct fetch *f); /* cancels; NULL is fine; also needed after done */

#endif
