/* bell: tells the loop that a stream of nng's has something to read.
 *
 * nng would tell it by way of two threads of its own: one polls and reads, the next runs the callback, and that wakes
 * the loop. On a machine that is not idle, those two cost more than the TLS of a record. With a bell the loop polls the
 * socket itself, and has nng read when there is something. No byte passes by nng. */
#ifndef ENFILADE_NODE_CARRIER_BELL_H
#define ENFILADE_NODE_CARRIER_BELL_H

#include <stdbool.h>
#include <uv.h>

struct bell;

/* stream: nng_stream * of TCP. rings: in each turn of the loop in which the bell is on and there is something to read;
 * is_over: behind it comes the end of the connection. The bell is off at first. It borrows the stream's descriptor,
 * which nng keeps until the stream is freed: the bell goes before. NULL: the socket is not found, or no memory. */
struct bell *loop_wakeup_new(uv_loop_t *loop, void *stream, void (*rings)(void *arg, bool is_over), void *arg);
void bell_set(struct bell *b, bool is_on);
void bell_free(struct bell *b); /* also while it rings; NULL is fine */

#endif
