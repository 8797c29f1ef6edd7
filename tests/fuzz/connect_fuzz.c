/* connect_fuzz: reads any input as a proxy's response to CONNECT, as a proxy's URL, as no_proxy, and as a page of
 * roots or its name. */
#include "common/dial/connect_reply.h"
#include "common/dial/http_proxy.h"
#include "common/dial/root_pages.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The result must not depend on how the response is split. */
static void read_response(const uint8_t *data, size_t size)
{
    struct connect_reply whole = {.seen = 0}, single = {.seen = 0};
    int whole_rc = connect_reply_feed(&whole, BYTES(data, size), NULL), single_rc = 0;
    for (size_t i = 0; i < size && single_rc == 0; i++)
        single_rc = connect_reply_feed(&single, BYTES(data + i, 1), NULL);
    if (whole_rc != single_rc || whole.is_open != single.is_open ||
        (whole.is_open && (whole.status / 100 != 2 || whole.seen > CONNECT_REPLY_MAX)))
        abort();
}

/* Messages show the address, so it must hold no credentials. */
static void read_settings(char *text)
{
    struct http_proxy p = {.exceptions = text};
    if (http_proxy_parse(text, &p, NULL) == 0 &&
        (strpbrk(p.address, "@ \r\n") != NULL || strpbrk(p.credentials, "\r\n") != NULL))
        abort();
    if ((p.vsock_cid == 0) != (p.vsock_port == 0) || p.vsock_cid == UINT32_MAX || p.vsock_port == UINT32_MAX)
        abort();
    (void)http_proxy_covers(&p, "n1.example.:7600");
    (void)http_proxy_covers(&p, "[fd00::1]:7600");
    if (http_proxy_covers(&p, "127.0.0.1:7600"))
        abort();
}

/* A server that repeats one page must not keep the client asking. */
static void read_root_page(struct bytes input)
{
    struct msg_note notes[SHELF_ROOTS_TAIL];
    const struct msg_documents page = {.notes = {notes, SHELF_ROOTS_TAIL}};
    struct root_pages pages = {.from = 0};
    uint64_t from = 0;
    (void)root_pages_parse_name(input, &from);
    for (size_t i = 0; i < SHELF_ROOTS_TAIL; i++)
        notes[i].text = input;
    const bool continues = root_pages_add(&pages, &page);
    if (continues && root_pages_add(&pages, &page))
        abort();
    root_pages_done(&pages);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup(size > 0 ? (const char *)data : "", size);
    read_response(data, size);
    read_root_page(BYTES(data, size));
    if (text != NULL)
        read_settings(text);
    free(text);
    return 0;
}
