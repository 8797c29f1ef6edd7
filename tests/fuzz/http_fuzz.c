/* http_fuzz: parses any input as an HTTP request, as a response and as a URL.
 *
 * A message must give the same result at once and byte by byte, and must respect the length limit. A URL that is
 * accepted must be safe to copy into a request. */
#include "common/http/http_reader.h"
#include "common/http/http_url.h"
#include <stdlib.h>
#include <string.h>

#define SMALL_LIMIT 64u /* so that short inputs reach the limit */
#define LARGE_LIMIT 8192u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static bool is_same(const struct http_message *a, const struct http_message *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    return a->method == b->method && a->status == b->status && bytes_equal(a->path, b->path) &&
           bytes_equal(a->query, b->query) && bytes_equal(a->headers, b->headers) && bytes_equal(a->body, b->body);
}

static void check_message(enum http_message_kind kind, size_t limit, struct bytes input)
{
    struct http_reader *whole = NULL, *single = NULL;
    require(http_reader_new(kind, limit, &whole) == 0 && http_reader_new(kind, limit, &single) == 0);
    int whole_rc = http_reader_feed(whole, input), single_rc = 0;
    size_t used = 0;
    while (used < input.len && single_rc == 0 && http_reader_message(single) == NULL)
        single_rc = http_reader_feed(single, BYTES(input.p + used++, 1));
    require(whole_rc == single_rc && whole_rc != ERR_NOMEM && used <= limit);
    require(whole_rc == 0 || http_reader_feed(whole, bytes_str("\r\n\r\n")) == whole_rc);
    http_reader_end_of_input(whole);
    http_reader_end_of_input(single);
    const struct http_message *m = http_reader_message(whole);
    require(is_same(m, http_reader_message(single)));
    if (m != NULL) {
        require(whole_rc == 0 && m->path.len + m->body.len < used);
        require(kind == HTTP_KIND_REQUEST ? m->status == 0 : m->status >= 200);
        require(http_reader_header(m, "Host").len < used);
        require(m->path.len == 0 || memchr(m->path.p, '?', m->path.len) == NULL);
    }
    http_reader_free(whole);
    http_reader_free(single);
}

static bool is_one_word(const char *text)
{
    while ((uint8_t)*text > ' ' && *text != '\x7f')
        text++;
    return *text == '\0';
}

static void check_url(struct bytes input)
{
    char text[2 * HTTP_URL_MAX] = "";
    struct http_url url;
    if (input.len == 0 || input.len >= sizeof(text))
        return;
    memcpy(text, input.p, input.len);
    if (http_url_parse(text, &url) != 0)
        return;
    unsigned long port = strtoul(url.port, NULL, 10);
    require(url.host[0] != '\0' && strstr(url.authority, url.host) != NULL && port > 0 && port <= UINT16_MAX);
    require(is_one_word(url.authority) && is_one_word(url.prefix));
    require(url.prefix[0] == '\0' || url.prefix[0] == '/');
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct bytes input = BYTES(data, size);
    check_message(HTTP_KIND_REQUEST, SMALL_LIMIT, input);
    check_message(HTTP_KIND_REQUEST, LARGE_LIMIT, input);
    check_message(HTTP_KIND_RESPONSE, SMALL_LIMIT, input);
    check_message(HTTP_KIND_RESPONSE, LARGE_LIMIT, input);
    check_url(input);
    return 0;
}
