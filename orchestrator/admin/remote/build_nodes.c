/* build_nodes: uses the messages for collateral, and verifies every statement that a node returns. */
#include "orchestrator/admin/remote/build_nodes.h"
#include "common/base/minmax.h"
#include "common/collateral/collateral_file.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/admin/key/user_key.h"
#include "orchestrator/admin/remote/remote_collateral.h"
#include "orchestrator/admin/remote/remote_login.h"
#include <inttypes.h>
#include <string.h>

int build_nodes_connect(struct build_login *login, struct remote **ret, struct err *err)
{
    if (login->invitation == NULL)
        return remote_login_open(&(struct remote_source){.config = cli_config(login->config), .key = login->key}, ret,
                                 err);
    if (login->key == NULL || login->config != NULL)
        return err_set(err, ERR_USAGE, "--invitation requires --key, and excludes --config");

    struct invitation invitation;
    TRY(secret_setup(err));
    TRY(user_key_open(login->key, &login->own_key, err));
    TRY(invitation_parse(login->invitation, &invitation, err));
    return remote_login_open(&(struct remote_source){.invitation = &invitation, .opened_key = &login->own_key}, ret,
                             err);
}

bool build_nodes_read(const struct remote *r, const struct msg_piece *item, struct build_statement *ret)
{
    return item->parts.count == 1 && build_statement_peek(item->parts.at[0].data, ret, NULL) == 0 &&
           build_statement_verify(ret, NULL) == 0 && str_equal(ret->network, r->network);
}

static bool is_same_version(const struct build_statement *a, const struct build_statement *b)
{
    return a->version == b->version && a->format == b->format && str_equal(a->name, b->name) &&
           memcmp(a->signer.public, b->signer.public, ED25519_PUBLIC_LEN) == 0;
}

int build_nodes_find_same(struct remote *r, const struct build_statement *s, struct buf *ret_note, struct err *err)
{
    struct build_statement newest = {.issued_ms = 0}, held;
    name_text series, name;
    build_statement_series(s->name, s->format->name, s->signer.public, series);
    build_statement_item_name(series, s->version, name);
    struct msg_collateral_name wanted = {bytes_str(name)};
    const struct message question = {.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{&wanted, 1}}};
    if (remote_ask_all(r, &question, MESSAGE_COLLATERAL, REMOTE_WAIT_MAJORITY) <= r->voter_count / 2)
        return remote_explain(r, "too few nodes say whether this version exists already", err);

    for (size_t i = 0; i < r->count; i++) {
        const struct message *answer = r->nodes[i]->answer;
        if (answer != NULL && answer->collateral.items.count == 1 &&
            build_nodes_read(r, answer->collateral.items.at, &held) && is_same_version(&held, s) &&
            held.issued_ms > newest.issued_ms)
            newest = held;
    }

    /* Other values for a published version would lock out the machines that run the first image. */
    if (newest.issued_ms != 0 && !bytes_equal(newest.values, s->values))
        return err_set(err, ERR_EQUIVOCATION,
                       "this key has already published %s %" PRIu64 " with other measurements; use a higher version",
                       s->name, s->version);
    if (ret_note != NULL && newest.issued_ms != 0 && newest.expires_ms == s->expires_ms)
        buf_put(ret_note, newest.note);
    return 0;
}

int build_nodes_check_file(struct remote *r, struct bytes file, struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *batch = NULL;
    TRY(collateral_file_next_batch(&(struct cursor){file}, &batch, err));

    struct build_statement s;
    if (batch->pieces.pieces.count != 1 || !build_nodes_read(r, batch->pieces.pieces.at, &s))
        return 0;
    return build_nodes_find_same(r, &s, NULL, err);
}

int build_nodes_publish(struct remote *r, struct bytes note, size_t *ret_stored, struct err *err)
{
    struct msg_part part = {bytes_str(BUILD_ITEM_PART), note};
    struct msg_piece item = {bytes_str(BUILD_ITEM_FORMAT), {&part, 1}};
    return remote_collateral_publish(r, &item, "the statement", ret_stored, err);
}

/* ---- reading the statements of one node */

int build_nodes_open(struct build_login *login, const char *node, struct remote **ret, struct remote_node **ret_node,
                     struct err *err)
{
    TRY(build_nodes_connect(login, ret, err));
    struct remote *r = *ret;
    TRY(remote_sync(r, err));

    for (size_t i = 0; i < r->count; i++) {
        if (node != NULL ? str_equal(node, r->nodes[i]->name) : r->nodes[i]->view != NULL) {
            *ret_node = r->nodes[i];
            return 0;
        }
    }
    return err_set(err, ERR_USAGE, "--node: the roster has no such node");
}

static int visit_batch(const struct build_series *s, const struct message *question, build_visit visit, void *arg,
                       struct err *err)
{
    CLEANUP_POINTER(message_free) struct message *answer = NULL;
    struct build_statement b;
    TRY(remote_ask(s->remote, s->node, question, MESSAGE_COLLATERAL, &answer, err));
    for (size_t i = 0; i < answer->collateral.items.count; i++)
        if (build_nodes_read(s->remote, &answer->collateral.items.at[i], &b) &&
            memcmp(b.signer.public, s->signer->public, ED25519_PUBLIC_LEN) == 0)
            visit(arg, &b, s->signer);
    return 0;
}

/* One page of labels is longer than a series. */
int build_nodes_each(const struct build_series *s, build_visit visit, void *arg, struct err *err)
{
    const struct message question = {.type = MESSAGE_COLLATERAL_LIST_GET,
                                     .collateral_list_get = {.after = bytes_str(s->name)}};
    struct msg_collateral_name names[BUILD_SERIES_MAX];
    CLEANUP_POINTER(message_free) struct message *page = NULL;
    size_t count = 0;
    TRY(remote_ask(s->remote, s->node, &question, MESSAGE_COLLATERAL_LIST, &page, err));

    for (size_t i = 0; i < page->collateral_list.labels.count && count < BUILD_SERIES_MAX; i++) {
        struct bytes name = page->collateral_list.labels.at[i].name;
        if (name.len > BUILD_SERIES_LEN && memcmp(name.p, s->name, BUILD_SERIES_LEN) == 0)
            names[count++].name = name;
    }

    for (size_t i = 0; i < count; i += COLLATERAL_BATCH_MAX) {
        const size_t batch_count = min_size(count - i, COLLATERAL_BATCH_MAX);
        const struct message batch = {.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{names + i, batch_count}}};
        TRY(visit_batch(s, &batch, visit, arg, err));
    }
    return 0;
}

const char *build_nodes_state(const struct remote *r, const struct build_statement *b)
{
    const struct document *status = shelf_last_status(r->shelf);
    uint8_t id[HASH_LEN];
    build_statement_id(b->name, b->version, id);

    if (status_revokes(status, REVOKED_BUILD, BYTES_OF(id)) ||
        status_revokes(status, REVOKED_APPROVER, BYTES_OF(b->signer.public)))
        return "revoked";
    return b->expires_ms <= cli_now_s_ms() ? "expired" : "valid";
}
