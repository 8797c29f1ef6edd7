/* shamir: k of m over GF(2^8), bytewise, polynomial 0x11b, constant time (no tables).
 *
 * Does no I/O. x is 1..16 and comes from the signed envelope, never from an answer. Source: Shamir 1979. */
#ifndef ENFILADE_CRYPTO_SHAMIR_H
#define ENFILADE_CRYPTO_SHAMIR_H

#include "common/base/rng.h"
#include "common/base/secret.h"

#define SHAMIR_LEN 32
#define SHAMIR_MAX 16

/* coefficients from rng (the top one is not forced non-zero); ret_y[i] belongs to x[i]. ERR_SHARES: k = 0, k > m,
 * m > 16, x = 0, x > 16 or twice. */
MUST_CHECK int shamir_split(const struct secret *secret, unsigned k, const uint8_t *x, unsigned m, struct rng rng,
                            struct secret **ret_y);
/* exactly k shares with the given x. Each y may be the shares of several secrets, one after the other, and then so is
 * the result. ERR_SHARES as above. */
MUST_CHECK int shamir_combine(const uint8_t *x, struct secret *const *y, unsigned k, struct secret **ret_secret);

/* The enrolment protocol: the holders of the k shares at x compute the share at `target` for somebody else. Each holder
 * splits its weighted share into one summand for each holder. Each then adds the summands that it has received, and the
 * sum of these k sums is the new share. Source: Laing and Stinson, "A survey and refinement of repairable threshold
 * schemes", IACR ePrint 2017/1155.
 *
 * y is the share at x[own], of any length. Any k - 1 of the k summands are uniformly random. ERR_SHARES: k < 2, x as
 * above, or target is 0, above 16 or one of x. ERR_NOMEM. */
MUST_CHECK int shamir_summands(const uint8_t *x, unsigned k, unsigned own, uint8_t target, const struct secret *y,
                               struct secret **ret_summands);
/* Adds a summand to a sum of the same length. */
void shamir_add(struct secret *sum, const struct secret *summand);

#endif
