/* quoter: attesters on a thread of their own, so that a TPM that hangs holds nobody.
 *
 * One thread (the asker's) asks, cancels and collects; quotes are made one after the other on the
 * quoter's thread. A call that hangs cannot be ended: quoter_free then leaves its thread behind,
 * which frees everything when the call returns at last and touches nothing of the asker's. At most
 * QUOTERS_LEFT_MAX threads may hang like this in one process. */
#ifndef ENFILADE_ATTEST_QUOTER_H
#define ENFILADE_ATTEST_QUOTER_H

#include "orchestrator/attest/attesters.h"

#define QUOTERS_LEFT_MAX 4
#define QUOTES_MAX 64 /* asked for and not collected */

struct quoter;
struct quote;

/* ring(arg): quotes are ready, let the asker's thread call quoter_collect. It comes from the
 * quoter's thread, never after quoter_stop. Takes the attesters (at least one), also when it fails;
 * no device is touched yet. ERR_NOMEM, ERR_UNAVAILABLE: too many calls hang already. */
MUST_CHECK int quoter_new(struct attesters *attesters, void (*ring)(void *arg), void *arg, struct quoter **ret,
                          struct err *err);
const struct attesters *quoter_attesters(const struct quoter *q);
/* attesters_make, with a copy of the order. `done` comes once, from quoter_collect; the result is
 * borrowed, why is NULL when it succeeded. ERR_FULL, ERR_NOMEM. */
typedef void (*quote_done)(void *arg, const struct attest_result *result, const struct err *why);
MUST_CHECK int quoter_ask(struct quoter *q, const struct attest_order *order, quote_done done, void *arg,
                          struct quote **ret, struct err *err);
void quote_cancel(struct quote *quote); /* done does not come. NULL is fine; not after done */
void quoter_collect(struct quoter *q);
/* Nothing is asked any more: the thread lets go of the TPM. NULL is fine. */
void quoter_stop(struct quoter *q);
/* After quoter_stop: waits for the thread, at most patience_ms. NULL is fine. */
void quoter_free(struct quoter *q, unsigned patience_ms);

#endif
