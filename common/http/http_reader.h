/* http_reader: parses one HTTP/1.x request or response that arrives in pieces.
 *
 * It does no I/O, and it never reads more than the maximum that the caller sets. Its copies of the input are
 * in the wiped_heap. Chunked bodies are decoded. Bytes after the end of the message are ignored, and so are 1xx
 * responses before it. */
#ifndef ENFILADE_HTTP_READER_H
#define ENFILADE_HTTP_READER_H

#include "common/base/bytes.h"

enum http_message_kind { HTTP_KIND_REQUEST, HTTP_KIND_RESPONSE };
enum http_method {
    HTTP_METHOD_OTHER,
    HTTP_METHOD_GET,
    HTTP_METHOD_HEAD,
    HTTP_METHOD_POST,
    HTTP_METHOD_PUT,
    HTTP_METHOD_LIST, /* not in any standard, but Vault's clients send it */
};

struct http_message {
    enum http_method method; /* requests only */
    struct bytes path;       /* requests only: without the query, and not decoded */
    struct bytes query;      /* requests only: what follows the "?", not decoded */
    unsigned status;         /* responses only: 200 or more */
    struct bytes headers;    /* for http_reader_header */
    struct bytes body;
};

/* Returns the value of the first header with this name, in any case, without surrounding blanks. It is empty if there
 * is no such header. */
struct bytes http_reader_header(const struct http_message *m, const char *name);

/* Takes the next header from a cursor over a message's `headers`. Returns false after the last one. */
bool http_reader_next_header(struct cursor *headers, struct bytes *ret_name, struct bytes *ret_value);
/* Compares without regard to case, as HTTP does for the names of headers. */
bool http_reader_is_word(struct bytes text, const char *word);

struct http_reader;

/* max_len limits the whole input: the first line, the headers and the encoded body. ERR_NOMEM. */
MUST_CHECK int http_reader_new(enum http_message_kind kind, size_t max_len, struct http_reader **ret);
void http_reader_free(struct http_reader *r); /* r may be NULL */

/* Parses the next piece of the input. After an error, every further call returns the same error.
 *
 * Errors: ERR_FORMAT (not HTTP), ERR_TOO_LONG (still incomplete after max_len bytes), ERR_NOMEM. */
MUST_CHECK int http_reader_feed(struct http_reader *r, struct bytes piece);

/* Has a request's head arrived with `Expect: 100-continue`, while its body is not complete? */
bool http_reader_expects_continue(const struct http_reader *r);

/* Reports that the peer has closed the connection. This completes a response whose length was not declared. */
void http_reader_end_of_input(struct http_reader *r);

/* Returns the message once it is complete, and NULL until then. It is valid until http_reader_free. */
const struct http_message *http_reader_message(const struct http_reader *r);

#endif
