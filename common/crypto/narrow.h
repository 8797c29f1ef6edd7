/* narrow: library contexts in which OpenSSL 3.0 decodes keys quickly.
 *
 * For every key that it reads from DER, OpenSSL before 3.2 walks all its key managers and compares each of its forty
 * decoders with each other one by name, which costs more than a signature. These contexts have the default provider's
 * own algorithms, but of its decoders only those that one purpose needs. Where there is nothing to gain, and where
 * openssl.cnf chooses other providers (FIPS), there are none: that choice holds.
 *
 * A context lives as long as the process and points into this code, so only our own programs use them, never the
 * library in another's. Any thread. Source: OpenSSL's issue 17950; provider-base(7). */
#ifndef ENFILADE_CRYPTO_NARROW_H
#define ENFILADE_CRYPTO_NARROW_H

/* An OSSL_LIB_CTX * for a TLS server: it decodes the keys of certificates that can sign a handshake. Making it costs as
 * much as it saves in three handshakes. NULL: the default context. */
void *narrow_context(void);

/* From narrow_enter to narrow_leave, this thread's default context knows no other keys than Ed25519's, and decodes the
 * private ones. For code that is not ours and names no context. */
void *narrow_enter(void);
void narrow_leave(void *entered);

#endif
