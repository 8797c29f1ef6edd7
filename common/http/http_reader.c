/* http_reader: the only file that calls llhttp. */
#include "common/http/http_reader.h"
#include "common/base/minmax.h"
#include "common/base/split.h"
#include "common/http/wiped_heap.h"
#include <llhttp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define LIST_START "LIST "

struct http_reader {
    llhttp_t parser;
    size_t allowed_len; /* how many more bytes the message may have */
    struct wiped_buf target, body;
    struct wiped_buf headers; /* a line with the name, then a line with the value */
    int error;
    bool is_in_body, is_complete, has_expectation;
    uint8_t last_byte;
    bool may_be_list; /* all of the request so far is the beginning of LIST_START */
    size_t list_len;  /* how many bytes of LIST_START it begins with */
    struct http_message message;
};

static int append(struct http_reader *r, struct wiped_buf *to, const char *piece, size_t len)
{
    r->error = wiped_buf_put(to, BYTES(piece, len));
    return r->error == 0 ? HPE_OK : HPE_USER;
}

static int on_begin(llhttp_t *parser)
{
    struct http_reader *r = parser->data;
    r->headers.len = r->body.len = 0; /* discards a preceding 1xx response */
    return HPE_OK;
}

static int on_target(llhttp_t *parser, const char *piece, size_t len)
{
    struct http_reader *r = parser->data;
    return append(r, &r->target, piece, len);
}

static int on_header_piece(llhttp_t *parser, const char *piece, size_t len)
{
    struct http_reader *r = parser->data;
    return r->is_in_body ? HPE_OK : append(r, &r->headers, piece, len); /* trailers are ignored */
}

static int on_header_part_end(llhttp_t *parser)
{
    return on_header_piece(parser, "\n", 1);
}

/* A client of HTTP/1.0 would take 100 for the final response, so RFC 9110 §10.1.1 has its expectation ignored. */
static int on_headers(llhttp_t *parser)
{
    struct http_reader *r = parser->data;
    r->is_in_body = true;
    r->message.headers = BYTES(r->headers.p, r->headers.len);

    const bool knows_continue = parser->type == HTTP_REQUEST && parser->http_major == 1 && parser->http_minor >= 1;
    r->has_expectation =
        knows_continue && http_reader_is_word(http_reader_header(&r->message, "Expect"), "100-continue");
    return HPE_OK;
}

static int on_body(llhttp_t *parser, const char *piece, size_t len)
{
    struct http_reader *r = parser->data;
    return append(r, &r->body, piece, len);
}

static enum http_method method_of(const llhttp_t *parser)
{
    switch (parser->method) {
    case HTTP_GET:
        return HTTP_METHOD_GET;
    case HTTP_HEAD:
        return HTTP_METHOD_HEAD;
    case HTTP_POST:
        return HTTP_METHOD_POST;
    case HTTP_PUT:
        return HTTP_METHOD_PUT;
    default:
        return HTTP_METHOD_OTHER;
    }
}

/* HPE_PAUSED stops the parser, so that it does not begin a second message. */
static int on_complete(llhttp_t *parser)
{
    struct http_reader *r = parser->data;
    r->is_in_body = false;
    if (parser->type == HTTP_RESPONSE && parser->status_code < 200)
        return HPE_OK;

    if (parser->type == HTTP_RESPONSE) {
        r->message.status = parser->status_code;
    } else {
        r->message.method = r->list_len == strlen(LIST_START) ? HTTP_METHOD_LIST : method_of(parser);
        struct bytes target = BYTES(r->target.p, r->target.len);
        r->message.path = bytes_take_until(&target, '?');
        r->message.query = target;
    }

    r->message.body = BYTES(r->body.p, r->body.len);
    r->is_complete = true;
    return HPE_PAUSED;
}

int http_reader_new(enum http_message_kind kind, size_t max_len, struct http_reader **ret)
{
    static const llhttp_settings_t settings = {.on_message_begin = on_begin,
                                               .on_url = on_target,
                                               .on_header_field = on_header_piece,
                                               .on_header_field_complete = on_header_part_end,
                                               .on_header_value = on_header_piece,
                                               .on_header_value_complete = on_header_part_end,
                                               .on_headers_complete = on_headers,
                                               .on_body = on_body,
                                               .on_message_complete = on_complete};

    struct http_reader *r = calloc(1, sizeof(*r));
    if (r == NULL)
        return ERR_NOMEM;

    llhttp_init(&r->parser, kind == HTTP_KIND_REQUEST ? HTTP_REQUEST : HTTP_RESPONSE, &settings);
    r->parser.data = r;
    r->allowed_len = max_len;
    r->may_be_list = kind == HTTP_KIND_REQUEST;
    *ret = r;
    return 0;
}

void http_reader_free(struct http_reader *r)
{
    if (r == NULL)
        return;
    wiped_heap_free(r->target.p);
    wiped_heap_free(r->headers.p);
    wiped_heap_free(r->body.p);
    free(r);
}

static bool parse(struct http_reader *r, struct bytes text)
{
    if (text.len == 0)
        return true;
    r->last_byte = text.p[text.len - 1];
    return llhttp_execute(&r->parser, (const char *)text.p, text.len) == HPE_OK;
}

/* Health checks in shell scripts often end their lines with a bare LF, and RFC 9112 §2.2 allows us to accept that.
 * Each llhttp version rejects it in another place, so this inserts the missing CR outside the body. */
static bool parse_lines(struct http_reader *r, struct bytes text)
{
    struct cursor c = {text};
    struct bytes line;
    while (cursor_line(&c, &line) == 0) {
        if (!parse(r, line))
            return false;
        bool lacks_cr = !r->is_in_body && r->last_byte != '\r';
        if (!parse(r, bytes_str(lacks_cr ? "\r\n" : "\n")))
            return false;
    }
    return parse(r, c.left);
}

/* llhttp refuses methods that it does not know, so it gets GET in place of LIST. This takes the first bytes of a
 * request from the text, and holds them back until the method is known to be LIST or not. */
static bool parse_list_method(struct http_reader *r, struct bytes *text)
{
    if (!r->may_be_list)
        return true;

    const struct bytes start = bytes_str(LIST_START);
    while (r->list_len < start.len && text->len > 0 && text->p[0] == start.p[r->list_len]) {
        r->list_len++;
        *text = BYTES(text->p + 1, text->len - 1);
    }
    const bool is_list = r->list_len == start.len;
    if (!is_list && text->len == 0)
        return true;

    r->may_be_list = false;
    return parse(r, is_list ? bytes_str("GET ") : BYTES(start.p, r->list_len));
}

int http_reader_feed(struct http_reader *r, struct bytes piece)
{
    if (r->error != 0 || r->is_complete || piece.len == 0)
        return r->error;

    size_t len = min_size(piece.len, r->allowed_len);
    r->allowed_len -= len;
    struct bytes text = BYTES(piece.p, len);
    bool is_parsed = parse_list_method(r, &text) && parse_lines(r, text);
    if (r->error != 0 || r->is_complete)
        return r->error;

    if (!is_parsed)
        r->error = ERR_FORMAT;
    else if (r->allowed_len == 0)
        r->error = ERR_TOO_LONG;
    return r->error;
}

bool http_reader_expects_continue(const struct http_reader *r)
{
    return r->has_expectation && !r->is_complete && r->error == 0;
}

void http_reader_end_of_input(struct http_reader *r)
{
    if (r->error == 0 && !r->is_complete)
        (void)llhttp_finish(&r->parser); /* calls on_complete if the message may end here */
}

const struct http_message *http_reader_message(const struct http_reader *r)
{
    return r->is_complete && r->error == 0 ? &r->message : NULL;
}

bool http_reader_is_word(struct bytes text, const char *word)
{
    return text.len == strlen(word) && (text.len == 0 || strncasecmp((const char *)text.p, word, text.len) == 0);
}

bool http_reader_next_header(struct cursor *headers, struct bytes *ret_name, struct bytes *ret_value)
{
    struct bytes value;
    if (cursor_line(headers, ret_name) != 0 || cursor_line(headers, &value) != 0)
        return false;

    while (value.len > 0 && (value.p[value.len - 1] == ' ' || value.p[value.len - 1] == '\t'))
        value.len--;
    *ret_value = value;
    return true;
}

struct bytes http_reader_header(const struct http_message *m, const char *name)
{
    struct cursor c = {m->headers};
    for (struct bytes field, value; http_reader_next_header(&c, &field, &value);)
        if (http_reader_is_word(field, name))
            return value;
    return BYTES_NONE;
}
