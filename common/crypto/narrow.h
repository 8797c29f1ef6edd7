/* narrow: a library context in which OpenSSL 3.0 knows one type of key, and so decodes it quickly.
 *
 * For every key that it reads from DER, OpenSSL 3.0 walks all its key managers and decoders and builds a chain of those
 * that fit, which costs several times a signature. From 3.2 on it keeps the chain. In this context the walk is short.
 * Every operation is still the default provider's own code. Source: OpenSSL's issue 17950; provider-base(7). */
#ifndef ENFILADE_CRYPTO_NARROW_H
#define ENFILADE_CRYPTO_NARROW_H

/* From narrow_enter to narrow_leave, whatever this thread asks of OpenSSL's default context finds no other keys than
 * Ed25519's. No change where there is nothing to gain, or the host has chosen other providers (FIPS): then
 * narrow_enter returns NULL. Any thread. */
void *narrow_enter(void);
void narrow_leave(void *entered);

#endif
