/* tls_dates: lets a client connect although its clock cannot be trusted. tls.c implements it. */
#ifndef ENFILADE_NET_TLS_DATES_H
#define ENFILADE_NET_TLS_DATES_H

struct tls_context;

/* The context verifies everything about a peer's certificate except its dates, which the caller must check in
 * tls_peer. Call it before the context's first use. */
void tls_dates_ignore(struct tls_context *c);

#endif
