/* address: reads "host:port" and "[v6]:port", and says what is wrong with others. */
#include "common/net/address.h"
#include <arpa/inet.h>
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>

#include "common/base/decimal.h"

static int parse_port(const char *text, uint16_t *ret)
{
    uint64_t port = 0;
    if (decimal_parse(bytes_str(text), &port) != 0 || port > UINT16_MAX)
        return ERR_FORMAT;
    *ret = (uint16_t)port;
    return 0;
}

int address_parse(const char *text, struct sockaddr_storage *ret)
{
    bool v6 = text[0] == '[';
    const char *start = v6 ? text + 1 : text;
    const char *end = strchr(start, v6 ? ']' : ':');
    char host[INET6_ADDRSTRLEN];
    uint16_t port;
    if (end == NULL || (v6 && end[1] != ':') || (size_t)(end - start) >= sizeof(host))
        return ERR_FORMAT;
    WORDS_COPY_BYTES(host, BYTES(start, (size_t)(end - start)));
    TRY(parse_port(end + (v6 ? 2 : 1), &port));
    struct sockaddr_storage out = {0};
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(port)};
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(port)};
    if (!v6 && strcasecmp(host, "localhost") == 0) /* no resolver is asked, so it cannot mean another interface */
        in.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    else if (inet_pton(v6 ? AF_INET6 : AF_INET, host, v6 ? (void *)&in6.sin6_addr : (void *)&in.sin_addr) != 1)
        return ERR_FORMAT;
    if (v6)
        memcpy(&out, &in6, sizeof(in6));
    else
        memcpy(&out, &in, sizeof(in));
    *ret = out;
    return 0;
}

bool address_is_loopback(const char *text)
{
    struct sockaddr_storage a;
    if (address_parse(text, &a) != 0)
        return false;
    if (a.ss_family == AF_INET6)
        return IN6_IS_ADDR_LOOPBACK(&((const struct sockaddr_in6 *)&a)->sin6_addr);
    return ntohl(((const struct sockaddr_in *)&a)->sin_addr.s_addr) >> 24 == 127;
}

/* ---- names */

#define LABEL_MAX 63
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define DIGITS "0123456789"

static int refuse(struct err *err, const char *text, const char *why)
{
    return err_set(err, ERR_FORMAT, "'%.80s': %s", text, why);
}

/* "7", "0x7f": getaddrinfo reads "10.1" as 10.0.0.1, and "0x7f.1" as 127.0.0.1. */
static bool is_number(const char *label, size_t len)
{
    if (strspn(label, DIGITS) >= len)
        return true;
    return len >= 2 && label[0] == '0' && (label[1] == 'x' || label[1] == 'X') &&
           strspn(label + 2, DIGITS "abcdefABCDEF") >= len - 2;
}

/* What is wrong with it, or NULL. */
static const char *judge_name(const char *host)
{
    const char *label = host;
    size_t len = 0;
    if (strspn(host, LETTERS DIGITS ".-") != strlen(host))
        return "a host name may contain only letters, digits, '-' and '.'";
    while (*label != '\0') {
        len = strcspn(label, ".");
        if (len == 0)
            return "a host name must not have an empty part between its dots";
        if (len > LABEL_MAX)
            return "a part of a host name has at most 63 characters";
        if (label[0] == '-' || label[len - 1] == '-')
            return "no part of a host name may begin or end with '-'";
        if (label[len] == '\0' || label[len + 1] == '\0')
            break;
        label += len + 1;
    }
    return is_number(label, len) ? "neither an IPv4 address nor a host name" : NULL;
}

static const char *judge_host(const char *host, bool in_brackets, bool *ret_is_name)
{
    uint8_t ip[16];
    *ret_is_name = false;
    if (host[0] == '\0')
        return "the host is missing";
    if (in_brackets)
        return inet_pton(AF_INET6, host, ip) == 1 ? NULL : "only an IPv6 address may be in brackets";
    if (inet_pton(AF_INET, host, ip) == 1)
        return NULL;
    *ret_is_name = true;
    return judge_name(host);
}

int address_read(const char *text, struct address *ret, struct err *err)
{
    struct address a;
    bool in_brackets = text[0] == '[';
    const char *start = in_brackets ? text + 1 : text;
    const char *end = strchr(start, in_brackets ? ']' : ':');
    if (strstr(text, "://") != NULL)
        return refuse(err, text, "write host:port, not a URL");
    if (end == NULL)
        return refuse(err, text, in_brackets ? "the ']' is missing" : "the port is missing: write host:port");
    if (!in_brackets && strchr(end + 1, ':') != NULL)
        return refuse(err, text, "put an IPv6 address in brackets: [::1]:7600");
    if ((size_t)(end - start) > ADDRESS_HOST_MAX)
        return refuse(err, text, "a host name has at most 253 characters");
    memcpy(a.host, start, (size_t)(end - start));
    a.host[end - start] = '\0';
    const char *wrong = judge_host(a.host, in_brackets, &a.is_name);
    if (wrong != NULL)
        return refuse(err, text, wrong);
    if (in_brackets && end[1] != ':')
        return refuse(err, text, "the port is missing: write [v6]:port");
    if (parse_port(end + (in_brackets ? 2 : 1), &a.port) != 0 || a.port == 0)
        return refuse(err, text, "the port must be a number from 1 to 65535");
    *ret = a;
    return 0;
}

void address_text(const struct sockaddr_storage *a, char ret[ADDRESS_TEXT_MAX])
{
    char host[INET6_ADDRSTRLEN];
    struct sockaddr_in in;
    struct sockaddr_in6 in6;
    bool v6 = a->ss_family == AF_INET6;
    memcpy(&in, a, sizeof(in));
    memcpy(&in6, a, sizeof(in6));
    const char *text =
        inet_ntop(v6 ? AF_INET6 : AF_INET, v6 ? (void *)&in6.sin6_addr : (void *)&in.sin_addr, host, sizeof(host));
    assert(text != NULL); /* the family is one of the two, and host has room */
    (void)snprintf(ret, ADDRESS_TEXT_MAX, v6 ? "[%s]:%u" : "%s:%u", text, ntohs(v6 ? in6.sin6_port : in.sin_port));
}

int address_listen(const char *called, const char *listen, char ret[ADDRESS_TEXT_MAX])
{
    struct address a;
    struct sockaddr_storage at;
    TRY(address_read(called, &a, NULL));
    TRY(address_parse(a.is_name ? listen : called, &at));
    if (at.ss_family == AF_INET6)
        ((struct sockaddr_in6 *)&at)->sin6_port = htons(a.port);
    else
        ((struct sockaddr_in *)&at)->sin_port = htons(a.port);
    address_text(&at, ret);
    return 0;
}
