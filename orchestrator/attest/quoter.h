/* quoter: runs the attesters on their own thread, so that a hung TPM does not block the caller.
 *
 * One thread, the caller's, requests quotes, cancels them and collects them. The quoter's thread produces them one
 * at a time. A hung call cannot be interrupted, so quoter_free abandons the thread. If the call ever returns, that
 * thread frees the quoter and touches nothing that belongs to the caller. A process may have at most
 * QUOTERS_LEFT_MAX abandoned threads. */
#ifndef ENFILADE_ATTEST_QUOTER_H
#define ENFILADE_ATTEST_QUOTER_H

#include "orchestrator/attest/attesters.h"

#define QUOTERS_LEFT_MAX 4
#define QUOTES_MAX 64 /* requested and not yet collected */

struct quoter;
struct quote;

/* The quoter's thread calls wake(arg) when quotes are ready, and the caller's thread should then call
 * quoter_collect. It is never called after quoter_stop. quoter_new takes over the attesters (at least one), even if
 * it fails, and does not touch any device. Errors: ERR_NOMEM, and ERR_UNAVAILABLE if too many threads already hang. */
MUST_CHECK int quoter_new(struct attesters *attesters, void (*wake)(void *arg), void *arg, struct quoter **ret,
                          struct err *err);
const struct attesters *quoter_attesters(const struct quoter *q);
/* Sets ERR_DEADLINE, with a message that names the attester which was called last. */
void quoter_explain_silence(const struct quoter *q, uint64_t waited_ms, struct err *err);

/* Queues a call of attesters_make with a copy of the order. quoter_collect calls `done` once. The result is
 * borrowed, and `why` is NULL on success. Errors: ERR_FULL, ERR_NOMEM. */
typedef void (*quote_done)(void *arg, const struct attest_result *result, const struct err *why);
MUST_CHECK int quoter_ask(struct quoter *q, const struct attest_order *order, quote_done done, void *arg,
                          struct quote **ret, struct err *err);
void quote_cancel(struct quote *quote); /* `done` is not called. NULL is fine. Not allowed after `done` */
void quoter_collect(struct quoter *q);

/* Tells the thread to close the attesters and exit. NULL is fine. */
void quoter_stop(struct quoter *q);
/* Call it after quoter_stop. Waits at most timeout_ms for the thread. NULL is fine. */
void quoter_free(struct quoter *q, unsigned timeout_ms);

#endif
