/* feed_fuzz: FeedGet, Feed and SecretsGet, at a node that stores a few documents. The first byte selects the message.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/documents/envelope_store.h"
#include "node/documents/secret_chunks.h"
#include "node/sync/feed_items.h"
#include "node/sync/feed_server.h"
#include "tests/lib/papers_case.h"
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void stop_node(void)
{
    (void)case_close(NULL);
}

static void start_node(void)
{
    struct err err;
    require(case_open(NULL) == 0);
    visit_world_start(&world);
    require(case_load(&err) == 0);
    case_offer(net->roster_text, KEY_BIT(KEY_ROSTER));
    case_offer(world.policy_text, KEY_BIT(KEY_POLICY));
    case_offer(world.envelope_text, KEY_BIT(KEY_OWNER));
    case_flush();
    require(atexit(stop_node) == 0);
}

static void require_packs(const struct message *m)
{
    struct buf wire;
    buf_init(&wire, (size_t)1024 * 1024);
    require(message_pack(m, &wire, NULL) == 0);
    buf_done(&wire);
}

/* A node lacks nothing that its own feed lists. */
static void on_answer(void *answer_count, const struct message *answer, const struct err *err)
{
    struct feed_items items;
    ++*(unsigned *)answer_count;
    require(err == NULL && feed_items_read(&answer->feed, world.node.shelf, &items) == 0);
    require_packs(answer);
    for (size_t i = 0; i < items.count; i++)
        require(feed_item_presence(&items.at[i], &world.papers) == FEED_PRESENT);
    feed_items_done(&items);
}

static void try_feed_get(const struct msg_feed_get *request)
{
    struct feed_server *server = NULL;
    unsigned answer_count = 0;
    require(feed_server_new(&world.papers, &server) == 0);
    feed_server_answer(server, request, on_answer, &answer_count);
    feed_server_stop(server);
    feed_server_free(server);
    require(answer_count == 1);
}

static void try_feed(const struct msg_feed *feed)
{
    struct feed_items items;
    if (feed_items_read(feed, world.node.shelf, &items) != 0)
        return;
    require(items.current_count <= items.count &&
            items.count <= feed->current.count + feed->envelopes.count + feed->records.count);
    for (size_t i = 0; i < items.count; i++) {
        enum document_type type = items.at[i].row.type;
        require(type != DOCUMENT_NONE && type != DOCUMENT_CHAIN && type != DOCUMENT_APPROVAL);
        require((items.at[i].kind == FEED_KIND_STORED) == (i >= items.current_count));
        items.at[i].was_asked = feed_items_wants(&items, i, &world.papers);
    }
    (void)feed_items_deliver(&items, 0, items.count, net->status->note);
    require(!feed_items_deliver(&items, 0, items.count, net->status->note));
    feed_items_done(&items);
}

static void try_secrets_get(const struct msg_secrets_get *request)
{
    static struct secret_page page;
    struct store_txn *t = NULL;
    require(store_begin(world.node.store, false, &t, NULL) == 0);
    int rc = secret_listing_read(t, request, NULL, envelope_store_has, &page);
    store_abort(t);
    require(rc == 0 || rc == ERR_FORMAT);
    if (rc != 0)
        return;
    require_packs(&page.message);
    struct secret_chunks chunks;
    if (secret_chunks_init(&chunks, &page, request->known) == 0)
        require_packs(&chunks.message);
    secret_chunks_done(&chunks);
    for (size_t i = 0; i < page.message.secrets.versions.count; i++)
        require((request->owner.len == 0 || bytes_equal(page.versions[i].owner, request->owner)) &&
                (request->id.len == 0 || bytes_equal(page.versions[i].id, request->id)));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const enum message_type types[] = {MESSAGE_FEED_GET, MESSAGE_FEED, MESSAGE_SECRETS_GET};
    struct message *m = NULL;
    if (net == NULL)
        start_node();
    if (size == 0 || message_unpack(types[data[0] % 3], BYTES(data + 1, size - 1), &m, NULL) != 0)
        return 0;
    if (m->type == MESSAGE_FEED_GET)
        try_feed_get(&m->feed_get);
    else if (m->type == MESSAGE_FEED)
        try_feed(&m->feed);
    else
        try_secrets_get(&m->secrets_get);
    message_free(m);
    return 0;
}
