/* http_url: a subset of RFC 3986 §3. llhttp has no URL parser. */
#include "common/http/http_url.h"
#include "common/base/prefix.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define DIGITS "0123456789"
#define ALPHANUMERIC DIGITS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* Each take_ function parses one component at *at, and moves *at past it. */

static bool take_literal(const char **at, const char *literal)
{
    if (!str_starts_with(*at, literal))
        return false;
    *at += strlen(literal);
    return true;
}

static bool take_host(const char **at, struct http_url *url)
{
    bool is_ipv6 = take_literal(at, "[");
    size_t len = strspn(*at, is_ipv6 ? DIGITS "abcdefABCDEF:." : ALPHANUMERIC ".-_");
    if (is_ipv6 && len > 0 && (*at)[len] == '%') /* a zone, such as %eth0 */
        len += strspn(*at + len, ALPHANUMERIC "%.-_~");

    memcpy(url->host, *at, len);
    *at += len;
    return len > 0 && (!is_ipv6 || take_literal(at, "]"));
}

/* Port 0 means the default port. */
static bool take_port(const char **at, struct http_url *url)
{
    unsigned long port = 0;
    if (take_literal(at, ":")) {
        size_t len = strspn(*at, DIGITS);
        port = strtoul(*at, NULL, 10);
        *at += len;
        if (len == 0 || port > UINT16_MAX)
            return false;
    }

    if (port == 0)
        port = url->is_tls ? 443 : 80;
    (void)snprintf(url->port, sizeof(url->port), "%u", (uint16_t)port);
    return true;
}

static bool is_path_character(char c)
{
    return (uint8_t)c > ' ' && c != '\x7f' && c != '?' && c != '#';
}

static void take_path(const char **at, struct http_url *url)
{
    const char *path = *at;
    if (*path != '/')
        return;
    while (is_path_character(**at))
        ++*at;

    size_t len = (size_t)(*at - path);
    while (len > 0 && path[len - 1] == '/')
        len--;
    memcpy(url->prefix, path, len);
}

int http_url_parse(const char *text, struct http_url *ret)
{
    const char *at = text;
    struct http_url url = {.is_tls = take_literal(&at, "https://")};
    if (strlen(text) > HTTP_URL_MAX || (!url.is_tls && !take_literal(&at, "http://")))
        return ERR_FORMAT;

    const char *authority = at;
    if (!take_host(&at, &url) || !take_port(&at, &url))
        return ERR_FORMAT;
    memcpy(url.authority, authority, (size_t)(at - authority));

    take_path(&at, &url);
    if (at[strspn(at, "?#")] != '\0') /* an empty query or fragment means nothing */
        return ERR_FORMAT;
    *ret = url;
    return 0;
}
