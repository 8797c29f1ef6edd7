/* mirror_world: a store in a temporary folder with mirrored logs in it. */
#include "tests/lib/mirror_world.h"
#include "tests/lib/scratch.h"
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>
/* after the above */
#include <cmocka.h>

#define MAP (512u << 20)

/* These stand before libc's own for the whole process, LMDB included. Nothing waits for the disk: these tests kill
 * processes, not machines. */
unsigned logs_fail_at;

static bool fails(void)
{
    if (logs_fail_at == 0 || --logs_fail_at > 0)
        return false;
    errno = EIO;
    return true;
}

int fdatasync(int fd)
{
    (void)fd;
    return fails() ? -1 : 0;
}

ssize_t pwrite(int fd, const void *p, size_t len, off_t at)
{
    return fails() ? -1 : syscall(SYS_pwrite64, fd, p, len, at);
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    return fails() ? -1 : syscall(SYS_writev, fd, parts, count);
}

void logs_open(struct shelf_of_logs *s)
{
    *s = (struct shelf_of_logs){0};
    scratch_pattern("mirror", s->folder, sizeof(s->folder));
    assert_non_null(mkdtemp(s->folder));
    assert_int_equal(store_open(s->folder, MAP, false, &s->store, &s->err), 0);
}

void logs_reopen(struct shelf_of_logs *s)
{
    store_close(s->store);
    assert_int_equal(store_open(s->folder, MAP, false, &s->store, &s->err), 0);
}

void logs_remove(struct shelf_of_logs *s)
{
    const char *const files[] = {"data.mdb", "lock.mdb"};
    char path[128];
    store_close(s->store);
    for (size_t i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", s->folder, files[i]);
        (void)unlink(path);
    }
    (void)rmdir(s->folder);
}

int logs_group_setup(struct logs_of_tests *t, void **state)
{
    for (size_t i = 0; i < LOGS_MADE_MAX && t->made[i].log != NULL; i++)
        made_log_new(t->made[i].log, t->made[i].name, t->made[i].seed, t->made[i].size, t->made[i].fork);
    *state = t;
    return 0;
}

int logs_group_teardown(void **state)
{
    struct logs_of_tests *t = *state;
    for (size_t i = 0; i < LOGS_MADE_MAX && t->made[i].log != NULL; i++)
        made_log_done(t->made[i].log);
    return 0;
}

int logs_setup(void **state)
{
    struct logs_of_tests *t = *state;
    for (size_t i = 0; i < LOGS_SHELVES_MAX && t->shelf[i] != NULL; i++)
        logs_open(t->shelf[i]);
    return 0;
}

int logs_teardown(void **state)
{
    struct logs_of_tests *t = *state;
    for (size_t i = 0; i < LOGS_SHELVES_MAX && t->shelf[i] != NULL; i++)
        logs_remove(t->shelf[i]);
    return 0;
}

static enum gossip_result store(struct shelf_of_logs *s, const struct mirror_segment *m, const struct note_key *key,
                                const struct mirrors *mirrors, bool cosign, const struct tree_head *floor)
{
    s->err = (struct err){.code = 0};
    int rc = mirror_store(s->store, m, key, mirrors, cosign, floor, &s->result, &s->state, &s->cosign, &s->err);
    if (rc != 0)
        fail_msg("%s", s->err.text);
    return s->result;
}

enum gossip_result logs_store(struct shelf_of_logs *s, const struct made_log *l, uint64_t from, uint64_t to,
                              uint64_t note_size)
{
    struct made_segment m;
    made_segment(l, from, to, note_size, &m);
    enum gossip_result r = store(s, &m.segment, &l->key, NULL, false, NULL);
    made_segment_done(&m);
    return r;
}

enum gossip_result logs_cosign(struct shelf_of_logs *s, const struct made_log *l, uint64_t from, uint64_t to,
                               uint64_t note_size, const struct tree_head *floor)
{
    struct made_segment m;
    made_segment(l, from, to, note_size, &m);
    enum gossip_result r = store(s, &m.segment, &l->key, NULL, true, floor);
    made_segment_done(&m);
    return r;
}

enum gossip_result logs_take(struct shelf_of_logs *s, const struct mirror_segment *m, const struct note_key *key,
                             const struct mirrors *mirrors)
{
    return store(s, m, key, mirrors, false, 0);
}

void logs_hold(struct shelf_of_logs *s, const struct made_log *l, uint64_t size)
{
    uint8_t root[HASH_LEN];
    struct mirror_state state;
    if (mirror_load(s->store, bytes_str(l->name), &l->key, &state, &s->err) != 0)
        fail_msg("%s", s->err.text);
    made_root(l, size, root);
    assert_int_equal(state.held.size, size);
    assert_memory_equal(state.held.root, root, HASH_LEN);
    assert_int_equal(state.last_ms, 1000 + (size - 1) / 3);
}

uint64_t logs_count(struct shelf_of_logs *s, enum store_table table)
{
    struct store_txn *t = NULL;
    uint64_t count = 0;
    assert_int_equal(store_begin(s->store, false, &t, &s->err), 0);
    assert_int_equal(store_count(t, table, &count), 0);
    store_abort(t);
    return count;
}

void logs_edit(struct shelf_of_logs *s, enum store_table table, struct bytes key, bool remove, long flip)
{
    struct store_txn *t = NULL;
    struct bytes value;
    assert_int_equal(store_begin(s->store, true, &t, &s->err), 0);
    if (remove) {
        assert_int_equal(store_delete(t, table, key), 0);
    } else {
        assert_int_equal(store_get(t, table, key, &value), 0);
        uint8_t *copy = malloc(value.len);
        assert_non_null(copy);
        memcpy(copy, value.p, value.len);
        copy[flip < 0 ? value.len - (size_t)-flip : (size_t)flip] ^= 1;
        assert_int_equal(store_put(t, table, key, BYTES(copy, value.len), false, &s->err), 0);
        free(copy);
    }
    assert_int_equal(store_commit(t, &s->err), 0);
}
