/* narrow: a library context in which OpenSSL 3.0 starts and decodes keys quickly.
 *
 * For every key that it reads from DER, OpenSSL before 3.2 copies the list of all its 200 algorithms and compares each
 * of its forty decoders with each other one by name, which costs more than a signature. For its first cipher it builds
 * all 130. This context has the default provider's own algorithms, but only those that a handshake and a walk need.
 * Where there is nothing to gain, and where openssl.cnf chooses other providers (FIPS), there is none: that choice
 * holds.
 *
 * The context lives as long as the process and points into this code, so only our own programs use it, never the
 * library in another's. Source: OpenSSL's issue 17950; provider-base(7). */
#ifndef ENFILADE_CRYPTO_NARROW_H
#define ENFILADE_CRYPTO_NARROW_H

/* The OSSL_LIB_CTX *, for a TLS server. Beside the default context, making it costs as much as it saves in three
 * handshakes. NULL: the default context. Any thread. */
void *narrow_context(void);

/* For a process that lives for one walk: this thread takes it for its default, so that the whole one is never built.
 * Before a second thread starts; it saves less if OpenSSL has been used already. */
void narrow_adopt(void);
void narrow_follow(void); /* a thread of such a process does likewise; in any other, nothing */
/* At the end of a process that told OpenSSL not to clean up. Wipes the random generators: those of an adopted context
 * by freeing it alone, and else by OPENSSL_cleanup, which also takes every table apart. */
void narrow_end(void);

#endif
