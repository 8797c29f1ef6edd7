/* tpm_seeds: writes the seeds of tpm_list, tpm_quote and tpm_bundle into the directories of those names.
 *
 * usage: tpm_seeds tests/fuzz/corpus */
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/documents/shelf_bundle.h"
#include "tests/fuzz/tpm_bundle_input.h"
#include "tests/lib/history.h"
#include "tests/lib/quoted_request.h"
#include <assert.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

static const char *corpus;

static void save(const char *name, unsigned number, struct bytes data)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s/%s-%u", corpus, name, number);
    const int rc = file_write(path, data, 0644, &(struct err){0});
    assert(rc == 0);
}

static void save_list(void)
{
    CLEANUP(buf_done) struct buf file;
    buf_init(&file, TPM_LIST_FILE_MAX);
    quoted_list_write(&file);
    save("tpm_list/file", 1, buf_view(&file));

    uint64_t len = 0;
    struct cursor c = {buf_view(&file)};
    const bool has_length =
        cursor_take(&c, strlen(TPM_LIST_MAGIC), &(struct bytes){0}) == 0 && cursor_u64be(&c, &len) == 0;
    assert(has_length);
    save("tpm_list/section", 1, BYTES(c.left.p, len));
}

static void save_request(unsigned number, struct quoted_how how)
{
    struct quoted_request r;
    quoted_request_init(&r, how);

    CLEANUP(buf_done) struct buf wire;
    buf_init(&wire, DOCUMENT_MAX);
    const int rc = message_pack(&r.message, &wire, NULL);
    assert(rc == 0);
    save("tpm_quote/request", number, buf_view(&wire));
    quoted_request_done(&r);
}

static void add_handover(const struct history *h, struct buf *out)
{
    CLEANUP(buf_done) struct buf bundle;
    buf_init(&bundle, SHELF_BUNDLE_MAX);
    shelf_bundle_write(h->node, true, &bundle);

    struct bytes text;
    for (struct cursor c = {buf_view(&bundle)}; shelf_bundle_next(&c, &text) == 0;) {
        buf_put(out, text);
        buf_u8(out, END_OF_TEXT);
    }
    buf_u8(out, END_OF_GROUP);
}

static void save_history(const struct network *net, unsigned seed)
{
    struct history h;
    history_init(&h, net, seed);
    h.uses_parts = seed % 2 == 0;

    CLEANUP(buf_done) struct buf input;
    buf_init(&input, DOCUMENT_MAX);
    buf_put(&input, shelf_root(h.node)->note);
    buf_put(&input, BYTES_OF(((uint8_t[]){END_OF_TEXT, END_OF_GROUP})));
    add_handover(&h, &input);

    for (unsigned step = 0; step < 5; step++)
        history_step(&h);
    add_handover(&h, &input);
    if (h.now_ms <= BUNDLE_NOW_MS)
        save("tpm_bundle/history", seed, buf_view(&input));
    history_done(&h);
}

int main(int argc, char **argv)
{
    static const struct quoted_how requests[] = {
        {.form = QUOTED_ALONE}, {.form = QUOTED_SHARED}, {.form = QUOTED_WALK}, {.tpm = 1}, {.is_time = true}};
    if (argc != 2)
        return 2;
    corpus = argv[1];

    save_list();
    for (unsigned i = 0; i < COUNT_OF(requests); i++)
        save_request(i + 1, requests[i]);

    struct network net;
    network_init(&net);
    for (unsigned seed = 1; seed <= 6; seed++)
        save_history(&net, seed);
    network_done(&net);
    return 0;
}
