/* limits: how much one address may ask of a node: connections at a time, Begins, document messages and failed
 * handshakes a minute. Pure: time is passed in.
 *
 * IPv6 addresses count by /64. The table is bounded; when it is full of busy addresses, new ones are refused. */
#ifndef ENFILADE_NET_LIMITS_H
#define ENFILADE_NET_LIMITS_H

#include <stdint.h>

#define LIMITS_ADDRESSES_MAX 4096u
#define LIMITS_HANDSHAKES 600u /* that fail, a minute */
#define LIMITS_BOOKED_MS 2000u /* so far ahead tokens are promised to those who were refused */

struct limits;
struct limits *limits_new(unsigned connections, unsigned per_address,
                          unsigned begins_per_minute); /* NULL: out of memory */
void limits_free(struct limits *l);
bool limits_connect(struct limits *l, const uint8_t address[16], uint64_t now_ms); /* false: refuse */
/* Would it be let in if another connection ended? */
bool limits_lack_room(struct limits *l, const uint8_t address[16], uint64_t now_ms);
/* Would it be let in if another connection of its own ended? */
bool limits_lack_own_room(struct limits *l, const uint8_t address[16], uint64_t now_ms);
void limits_disconnect(struct limits *l, const uint8_t address[16]);
/* A token bucket of one minute's size. false: *ret_retry_ms says when a token comes that nobody was told of yet. */
bool limits_begin(struct limits *l, const uint8_t address[16], uint64_t now_ms, uint64_t *ret_retry_ms);
/* Likewise for documents, asked for or offered: a bucket of its own, of the same size. */
bool limits_documents(struct limits *l, const uint8_t address[16], uint64_t now_ms);
uint64_t limits_documents_retry_ms(struct limits *l, const uint8_t address[16], uint64_t now_ms); /* after false */
/* Likewise for handshakes that succeed, where anybody's do. */
bool limits_arrival(struct limits *l, const uint8_t address[16], uint64_t now_ms);
/* Returns the token that limits_arrival took, because the peer has turned out not to be anonymous. */
void limits_refund_arrival(struct limits *l, const uint8_t address[16]);

/* A connection ended before its peer had shown who it is. That has a bucket of its own too: while it is empty,
 * limits_connect refuses the address, before any cryptography. */
void limits_failed(struct limits *l, const uint8_t address[16], uint64_t now_ms);
/* What an address counts as: IPv4 itself, IPv6 its /64. */
void limits_source(const uint8_t address[16], uint8_t ret[16]);

#endif
