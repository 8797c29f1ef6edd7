/* punycode: RFC 3492 between code points and ASCII. Pure.
 *
 * libidn2 and OpenSSL do not export theirs, and their IDNA functions take only labels of domain names. */
#ifndef ENFILADE_BASE_PUNYCODE_H
#define ENFILADE_BASE_PUNYCODE_H

#include "common/base/bytes.h"

#define PUNYCODE_POINTS_MAX 200u

struct code_points {
    uint32_t at[PUNYCODE_POINTS_MAX]; /* each at most 0x10ffff */
    size_t count;
};

/* Returns the length of the whole encoding, and writes as much of it as fits into size bytes, without a NUL. */
size_t punycode_encode(const struct code_points *text, char *ret, size_t size);
/* Digits are lower case. False: malformed, or too long. */
bool punycode_decode(const char *encoded, struct code_points *ret);

#endif
