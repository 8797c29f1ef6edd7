/* quoter: an attester on a thread of its own, so that a TPM that hangs holds nobody.
 *
 * One thread (the asker's) asks, cancels and collects; quotes are made one after the other on the quoter's thread. A
 * call that hangs cannot be ended: quoter_free then leaves its thread behind, which frees everything when the call
 * returns at last and touches nothing of the asker's. At most QUOTERS_LEFT_MAX threads may hang like this in one
 * process. */
#ifndef ENFILADE_ATTEST_QUOTER_H
#define ENFILADE_ATTEST_QUOTER_H

#include "orchestrator/attest/attest.h"

#define QUOTERS_LEFT_MAX 4
#define QUOTES_MAX 64 /* asked for and not collected */
#define QUOTE_BIND_LEN 64

struct quoter;
struct quote;

/* ring(arg): quotes are ready, let the asker's thread call quoter_collect. It comes from the quoter's thread, never
 * after quoter_stop. The device is not touched yet. ERR_NOMEM, ERR_UNAVAILABLE: too many calls to TPMs hang already. */
MUST_CHECK int quoter_new(const struct attester_kind *kind, const char *device, void (*ring)(void *arg), void *arg,
                          struct quoter **ret, struct err *err);
const char *quoter_format(const struct quoter *q); /* of the evidence; "" for NULL */
/* Opens the attester if need be and makes evidence; bind NULL: only opens it. `done` comes once, from quoter_collect;
 * evidence is borrowed, why is NULL when it succeeded. ERR_FULL, ERR_NOMEM. */
typedef void (*quote_done)(void *arg, struct bytes evidence, const struct err *why);
MUST_CHECK int quoter_ask(struct quoter *q, const uint8_t *bind, uint32_t registers, quote_done done, void *arg,
                          struct quote **ret, struct err *err);
void quote_cancel(struct quote *quote); /* done does not come. NULL is fine; not after done */
void quoter_collect(struct quoter *q);
/* Nothing is asked any more: the thread lets go of the TPM. NULL is fine. */
void quoter_stop(struct quoter *q);
/* After quoter_stop: waits for the thread, at most patience_ms. NULL is fine. */
void quoter_free(struct quoter *q, unsigned patience_ms);

#endif
