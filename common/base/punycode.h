/* punycode: converts between code points and Punycode (RFC 3492).
 *
 * libidn2 and OpenSSL do not export their Punycode functions, and their IDNA functions accept only domain name
 * labels. */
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
/* Accepts only lower-case digits. Returns false if the input is malformed or too long. */
bool punycode_decode(const char *encoded, struct code_points *ret);

#endif
