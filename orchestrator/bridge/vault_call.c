/* vault_call: reads the parts of a URL, and writes JSON text. */
#include "orchestrator/bridge/vault_call.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include <openssl/evp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SPARE_LEN 1024u /* so that the members after a long string do not double the buffer */
#define ESCAPE_MAX sizeof("\\u0000")

/* ---- reading */

int vault_call_number(struct bytes digits, const char *what, uint64_t *ret, struct err *err)
{
    uint64_t number = 0;
    for (size_t i = 0; i < digits.len; i++) {
        if (digits.p[i] < '0' || digits.p[i] > '9' || i >= 19)
            return err_set(err, ERR_USAGE, "the %s must be a number of up to 19 digits", what);
        number = number * 10 + (uint64_t)(digits.p[i] - '0');
    }

    *ret = number;
    return 0;
}

int vault_call_query(const struct vault_call *c, const char *name, uint64_t *value, struct err *err)
{
    for (struct bytes query = c->request->query; query.len > 0;) {
        struct bytes parameter = bytes_take_until(&query, '&');
        if (bytes_is(bytes_take_until(&parameter, '='), name))
            TRY(vault_call_number(parameter, name, value, err));
    }
    return 0;
}

int vault_call_check_status(uint64_t status, struct err *err)
{
    if (status < 200 || status > 599)
        return err_set(err, ERR_USAGE, "a status code must be from 200 to 599");
    return 0;
}

/* ---- writing */

/* Vault's clients repeat a request after 5xx, but not after 4xx. */
enum http_code vault_call_status_of(int code)
{
    if (code == ERR_USAGE)
        return HTTP_BAD_REQUEST;
    if (code == ERR_NOT_FOUND)
        return HTTP_NOT_FOUND;
    if (err_exit(code) == EXIT_DENIED)
        return HTTP_FORBIDDEN;
    return err_exit(code) == EXIT_UNAVAILABLE ? HTTP_UNAVAILABLE : HTTP_FAILED;
}

/* Appends len bytes for the caller to fill, and leaves room for a zero byte after them. NULL if memory ran out. */
static uint8_t *extend(struct vault_call *c, size_t len)
{
    struct wiped_buf *out = &c->out;
    if (!c->is_out_of_memory && out->len + len >= out->room) {
        const size_t room = out->len + SPARE_LEN + (len > out->len ? len : out->len);
        uint8_t *grown = wiped_heap_realloc(out->p, room);
        c->is_out_of_memory = grown == NULL;
        if (grown != NULL)
            *out = (struct wiped_buf){.p = grown, .len = out->len, .room = room};
    }

    if (c->is_out_of_memory)
        return NULL;
    out->len += len;
    return out->p + out->len - len;
}

void vault_call_put(struct vault_call *c, struct bytes json)
{
    uint8_t *to = extend(c, json.len);
    if (to != NULL && json.len > 0)
        memcpy(to, json.p, json.len);
}

void vault_call_printf(struct vault_call *c, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const size_t len = (size_t)vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);

    char *to = (char *)extend(c, len);
    if (to == NULL)
        return;
    va_start(arguments, format);
    (void)vsnprintf(to, len + 1, format, arguments);
    va_end(arguments);
}

void vault_call_base64(struct vault_call *c, struct bytes data)
{
    uint8_t *to = extend(c, (data.len + 2) / 3 * 4);
    if (to != NULL)
        (void)EVP_EncodeBlock(to, data.p, (int)data.len);
}

/* Returns the length of what it wrote. A zero byte may follow that. */
static size_t escape(uint8_t byte, char *to)
{
    static const char special[] = "\"\\\n\r\t", letters[] = "\"\\nrt";
    const char *found = memchr(special, byte, sizeof(special) - 1);
    if (found != NULL) {
        to[0] = '\\';
        to[1] = letters[found - special];
        return 2;
    }

    if (byte < ' ')
        return (size_t)snprintf(to, ESCAPE_MAX, "\\u%04x", byte);
    to[0] = (char)byte;
    return 1;
}

void vault_call_string(struct vault_call *c, struct bytes utf8)
{
    char escaped[ESCAPE_MAX];
    size_t len = 0;
    for (size_t i = 0; i < utf8.len; i++)
        len += escape(utf8.p[i], escaped);

    vault_call_printf(c, "\"");
    char *to = (char *)extend(c, len);
    if (to != NULL)
        for (size_t i = 0; i < utf8.len; i++)
            to += escape(utf8.p[i], to);
    vault_call_printf(c, "\"");
}

void vault_call_error(struct vault_call *c, const struct err *err)
{
    CLEANUP(buf_done) struct buf text = {.max = (size_t)4 * ERR_TEXT_MAX};
    buf_printable(&text, bytes_str(err->text));
    vault_call_string(c, buf_view(&text));
}
