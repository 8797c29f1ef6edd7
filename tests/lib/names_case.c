/* names_case: computes each row again whenever a peer sends it, or a test compares it. */
#include "tests/lib/names_case.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "node/ledger/names_window.h"
#include <stdlib.h>
#include <unistd.h>

#define PUSHED_MAX 512u /* entries that fit into one segment */

struct mesh_world w;
struct holder holders[MESH_WORLD_NODES];

static struct grants {
    uint64_t size, from_ms;
    size_t chain_len;
} grants[MESH_WORLD_NODES];

static void make_row(size_t node, uint64_t index, struct made_row *ret)
{
    made_row_new(ret, index, grants[node].from_ms + index, grants[node].chain_len);
}

/* ---- the world */

void names_case_prepare(size_t nodes)
{
    alarm(300);
    memset(holders, 0, sizeof(holders));
    memset(grants, 0, sizeof(grants));
    mesh_world_prepare(&w, nodes);
    mesh_world_publish(&w, NULL);
    w.reply = names_case_reply;
}

int names_case_setup(void **state)
{
    (void)state;
    names_case_prepare(N6 + 1);
    return 0;
}

int names_case_teardown(void **state)
{
    (void)state;
    if (w.mesh == NULL)
        mesh_world_start(&w);
    mesh_world_close(&w);
    return unsetenv("ENFILADE_MUTANT");
}

void assert_defended_by(const char *defence, bool (*attack)(void))
{
    if (attack())
        fail_msg("the attack succeeds despite %s", defence);

    names_case_teardown(NULL);
    assert_int_equal(setenv("ENFILADE_MUTANT", defence, 1), 0);
    names_case_setup(NULL);
    if (!attack())
        fail_msg("the attack also fails without %s", defence);
}

static size_t edited_node;
static struct made_row edited_row;

static void use_grant(struct msg_entry *e)
{
    made_row_done(&edited_row);
    make_row(edited_node, e->index, &edited_row);
    *e = edited_row.entry;
}

void names_case_make_log(size_t node, uint64_t size, uint64_t from_ms, size_t chain_len)
{
    grants[node] = (struct grants){size, from_ms, chain_len};
    if (node == N1)
        return; /* the test appends to the real log */

    name_text name;
    WORDS_COPY(name, w.author[node].name);
    edited_node = node;
    made_log_done(&w.author[node]);
    made_log_edit = use_grant;
    made_log_new(&w.author[node], name, (uint8_t)(node + 1), size, size);
    made_log_edit = NULL;
}

void names_case_start(void)
{
    mesh_world_start(&w);
    mesh_world_ready(&w);
    mesh_world_pass(&w, 100);
}

void names_case_push(size_t node, uint64_t from, uint64_t to)
{
    uint8_t session[HELLO_SESSION_LEN];
    w.guest++; /* one connection may not open many sessions in a second */
    mesh_world_session(&w, node, session);
    for (uint64_t end; from < to; from = end) {
        end = min_u64(to, from + PUSHED_MAX);
        assert_int_equal(mesh_world_push(&w, session, &w.author[node], from, end, end), GOSSIP_STORED);
    }
}

void names_case_skip(uint64_t ms)
{
    w.log.monotonic_ms += ms;
    w.log.now_ms += ms;
    mesh_world_pass(&w, 2 * MESH_COPY_MS);
}

/* ---- the peers */

static size_t node_named(struct bytes name)
{
    size_t node = 0;
    while (!bytes_is(name, w.author[node].name))
        node++;
    return node;
}

static void send_rows(const struct holder *h, const struct msg_segment_get *g, struct buf *ret)
{
    static struct made_row made[NAMES_WINDOW];
    struct msg_salt rows[NAMES_WINDOW];
    const size_t author = node_named(g->author), most = h->most > 0 ? h->most : NAMES_WINDOW;
    size_t count = 0, len = 0;

    for (uint64_t i = 0; i < NAMES_WINDOW && g->from + i < grants[author].size && count < most; i++) {
        if (!h->ignores_wanted && !names_window_has(g->names.p, i))
            continue;

        struct made_row *r = &made[count];
        made_row_done(r);
        make_row(author, g->from + i, r);
        if (h->alter != NULL)
            h->alter(r);
        len += r->row.salt.len + r->row.approvals.len + r->row.input.len + r->row.details.len;
        if (len > NAMES_BYTES_MAX)
            break;
        rows[count++] = r->row;
    }
    mesh_world_pack(&(struct message){MESSAGE_NAMES, .names = {{rows, count}}}, ret);
}

bool names_case_reply(struct mesh_world *world, uint32_t peer, const struct message *asked, struct buf *ret,
                      bool *ret_silent)
{
    if (asked->type != MESSAGE_SEGMENT_GET || asked->segment_get.names.len == 0 || world->mesh->stopping)
        return false;

    struct holder *h = &holders[node_named(bytes_str(world->mesh->members[peer]->name))];
    h->asked++;
    *ret_silent = h->is_silent;
    const bool is_other_log = h->only_author != NULL && !bytes_is(asked->segment_get.author, h->only_author);
    if (h->is_silent || !h->has_rows || is_other_log)
        return false;

    send_rows(h, &asked->segment_get, ret);
    return true;
}

/* ---- what N1 has */

static bool is_true(size_t node, const struct msg_salt *row)
{
    struct made_row r;
    make_row(node, row->index, &r);
    const bool is_same = bytes_equal(row->salt, r.row.salt) && bytes_equal(row->details, r.row.details) &&
                         bytes_equal(row->approvals, r.row.approvals) && bytes_equal(row->input, r.row.input);
    made_row_done(&r);
    return is_same;
}

struct stored_rows names_case_stored(size_t node)
{
    struct stored_rows s = {.count = 0};
    struct held_log log = {.author = node == N1 ? OWN_LOG : bytes_str(w.author[node].name)};
    assert_int_equal(store_begin(w.node.store, false, &log.txn, NULL), 0);

    struct names_row r;
    for (uint64_t from = 0; names_next(&log, from, &r) == 0; from = r.row.views.index + 1) {
        if (s.count++ == 0)
            s.first = r.row.views.index;
        s.true_count += is_true(node, &r.row.views);
        s.settled_count += r.is_settled;
        WORDS_COPY_BYTES(s.holders, r.row.views.holders);
    }
    store_abort(log.txn);
    return s;
}

struct msg_log_copy names_case_reported(size_t node)
{
    struct msg_log_copy copies[MESH_WORLD_NODES];
    const size_t count = mesh_copies(w.mesh, copies, COUNT_OF(copies));
    for (size_t i = 0; i < count; i++)
        if (bytes_is(copies[i].node, w.author[node].name))
            return copies[i];
    return (struct msg_log_copy){.size = 0};
}

const struct message *names_case_ask(const uint8_t session[HELLO_SESSION_LEN], struct msg_segment_get request)
{
    request.session = BYTES(session, HELLO_SESSION_LEN);
    const uint64_t number = mesh_world_ask(&w, &(struct message){MESSAGE_SEGMENT_GET, .segment_get = request});
    mesh_world_settle(&w);
    assert_non_null(w.answer[number]);
    return w.answer[number];
}
