/* secret_name_fuzz: an envelope carries only the name that gives its id, and a request for a generation has one
 * spelling. */
#include "common/documents/secret_kind.h"
#include "common/documents/secret_name.h"
#include "tests/lib/network.h"
#include <stdlib.h>
#include <string.h>

#define NAME "shop/db"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_want(struct bytes data)
{
    uint8_t id[ENVELOPE_ID_LEN];
    uint64_t generation = 0;
    name_text written;
    if (!secret_name_parse_want(data, id, &generation))
        return;
    secret_name_want(id, generation, written);
    if (generation == 0 || !bytes_is(data, written))
        abort();
}

static void try_key(struct bytes value)
{
    char name[SECRET_NAME_MAX + 1];
    if (secret_kind_read_value(value, name) && !secret_kind_has_key_len(name, value.len))
        abort();
}

/* Returns the text of an envelope that has the id of NAME, but no line with a name. */
static const char *envelope_text(void)
{
    static struct network network;
    static char *text;
    if (text != NULL)
        return text;
    if (secret_setup(NULL) != 0)
        abort();
    network_init(&network);
    struct document envelope = *network.envelope;
    secret_name_id(envelope.network, envelope.envelope.owner, NAME, envelope.envelope.id);
    text = network_write(&envelope);
    return text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct document *d = NULL;
    struct buf text;
    try_want(BYTES(data, size));
    try_key(BYTES(data, size));
    buf_init(&text, DOCUMENT_MAX);
    buf_str(&text, envelope_text());
    buf_str(&text, SECRET_NAME_LINE);
    buf_put(&text, BYTES(data, size));
    buf_str(&text, "\n");
    bool is_accepted = buf_ok(&text) && document_parse(buf_view(&text), "fuzz", &d, NULL) == 0;
    if (is_accepted ? strcmp(d->envelope.secret_name, NAME) != 0 : bytes_is(BYTES(data, size), NAME))
        abort();
    document_unref(d);
    buf_done(&text);
    return 0;
}
