/* narrow: an OpenSSL library context in which a peer's certificate is parsed quickly.
 *
 * For the key of every certificate, OpenSSL before 3.2 compares each of its forty decoders with each other one by name,
 * which costs twice as much as to verify a signature. This context has the default provider's own algorithms, all of
 * them, but of its decoders only those that a certificate's key can need. */
#ifndef ENFILADE_NET_NARROW_H
#define ENFILADE_NET_NARROW_H

/* An OSSL_LIB_CTX * that lives as long as the process; making it costs as much as it saves in three handshakes. NULL,
 * the default context, where that is as fast, and where openssl.cnf chooses other providers (FIPS): that choice holds.
 */
void *narrow_context(void);

#endif
