/* papers_case: fills a test's directory and store, and offers documents to its node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/documents/notes.h"
#include "tests/lib/papers_case.h"
#include "tests/lib/scratch.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct visit_world world;
struct network *net;
struct told told;
char folder[64];
static char root_file[80];

void case_on_told(void *arg, unsigned accepted, const struct err *err)
{
    struct told *t = arg;
    t->count++;
    t->accepted = accepted;
    t->code = err != NULL ? err->code : 0;
    (void)snprintf(t->text, sizeof(t->text), "%s", err != NULL ? err->text : "");
}

void case_write_file(const char *name, const char *text)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/%s", folder, name);
    FILE *f = fopen(path, "w");
    assert_non_null(f);
    assert_true(fputs(text, f) >= 0);
    assert_int_equal(fclose(f), 0);
}

void case_write_signed(const char *name, const char *text, unsigned keys)
{
    char *note = network_sign(net, text, keys);
    case_write_file(name, note);
    free(note);
}

int case_open(void **state)
{
    (void)state;
    visit_world_prepare(&world, NULL);
    net = &world.net;
    scratch_pattern("papers", folder, sizeof(folder));
    assert_non_null(mkdtemp(folder));
    (void)snprintf(root_file, sizeof(root_file), "%s/first-root", folder);
    case_write_signed("first-root", net->root_text, KEYS_ROOT);
    world.config.root = root_file;
    memcpy(world.config.root_hash, net->root->hash, HASH_LEN);
    told = (struct told){.count = 0};
    return 0;
}

int case_close(void **state)
{
    (void)state;
    char command[128];
    papers_forget(&world.papers);
    visit_world_close(&world);
    (void)snprintf(command, sizeof(command), "rm -r %s", folder);
    return system(command); /* NOLINT(bugprone-command-processor) */
}

int case_load(struct err *err)
{
    shelf_free(world.node.shelf);
    assert_int_equal(shelf_new(SHELF_NODE, NETWORK_NAME, net->root->hash, &world.node.shelf), 0);
    *err = (struct err){.code = 0};
    return papers_load(&world.papers, err);
}

void case_flush(void)
{
    papers_flush(&world.papers);
    while (world.papers.writing > 0)
        uv_run(&world.log.loop, UV_RUN_ONCE);
}

void case_offer_note(const char *note, struct told *to, struct intake **ret)
{
    struct msg_note m = {bytes_str(note)};
    assert_int_equal(intake_offer(&world.papers, &m, 1, "peer", case_on_told, to, ret), 0);
    assert_int_equal(to->count, 0); /* never from inside */
}

void case_offer(const char *text, unsigned keys)
{
    struct intake *i = NULL;
    char *note = network_sign(net, text, keys);
    told = (struct told){.count = 0};
    case_offer_note(note, &told, &i);
    free(note); /* it was copied */
    world_until_count(&world.log, &told.count, 1);
}

void case_store_many(const char *type, const char *text)
{
    struct store_txn *t = NULL;
    struct err err;
    char key[64];
    assert_int_equal(store_begin(world.log.store, true, &t, &err), 0);
    for (unsigned i = 0; i <= NOTES_MAX; i++) {
        (void)snprintf(key, sizeof(key), "%s/x/%05u", type, i);
        assert_int_equal(store_put(t, STORE_DOCUMENTS, bytes_str(key), bytes_str(text), true, &err), 0);
    }
    assert_int_equal(store_commit(t, &err), 0);
}

int case_load_mistake(struct err *err)
{
    assert_int_equal(case_load(err), 0);
    *err = world.papers.mistake;
    return err->code;
}

void case_key_text(enum network_key key, char ret[256])
{
    struct buf b;
    buf_init(&b, 256);
    note_key_text(&net->vkey[key], &b);
    (void)snprintf(ret, 256, "%s", buf_cstr(&b));
    buf_done(&b);
}

size_t case_find(const char *type, const char *name, struct msg_note ret[PAPERS_REPLY_MAX])
{
    struct msg_document_want want = {.type = bytes_str(type), .name = bytes_str(name)};
    size_t count = 0;
    papers_find(world.node.shelf, false, &want, 1, ret, &count);
    return count;
}
