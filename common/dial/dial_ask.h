/* dial_ask: asks one node questions and awaits their answers, over a connection of its own or from a pool. */
#ifndef ENFILADE_DIAL_DIAL_ASK_H
#define ENFILADE_DIAL_DIAL_ASK_H

#include "common/dial/dial.h"

/* The owner zeroes it and fills in the first group. It must not move while it is open. */
struct dial_ask {
    /* Runs on the loop, once for each question. It gets the answer, which it must free, or else NULL and the reason:
     * the code of a Deny, ERR_BUSY, or why the connection has ended. It may close and free the asker. */
    void (*on_answer)(void *arg, struct message *answer, const struct err *why);
    void *arg;

    struct dial *dial; /* NULL if it is not open. The rest is private. */
    struct message question;
    enum message_type expected;
    unsigned limit_ms;
    unsigned unanswered_count;
    bool is_ready;
    struct err closed; /* why the connection has ended; code 0: it has not */
};

/* Begins to connect. Call dial_ask before the loop runs again. The errors are those of dial_start. */
MUST_CHECK int dial_ask_open(struct dial_ask *a, uv_loop_t *loop, struct tls_context *tls, const struct dial_target *to,
                             struct err *err);
/* Sends the question, and then waits up to limit_ms for an answer of the expected type. The first question is sent
 * after the handshake, so what it points to must stay valid until on_answer. After an error, on_answer is not called.
 * Once that has been answered, several questions with one type of answer may be under way. If the connection ends,
 * on_answer runs once for all of them. The errors are those of conn_send, or say why the connection has ended since the
 * last answer. */
MUST_CHECK int dial_ask(struct dial_ask *a, const struct message *question, enum message_type expected,
                        unsigned limit_ms, struct err *err);
/* Sends a message that the node does not answer. Call it only between an answer and the next question. */
MUST_CHECK int dial_ask_tell(struct dial_ask *a, const struct message *m, struct err *err);
/* After either, on_answer is not called. They do nothing if it is not open. */
void dial_ask_close(struct dial_ask *a);
void dial_ask_park(struct dial_ask *a); /* see dial_park */

#endif
