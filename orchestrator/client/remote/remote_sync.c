/* remote_sync: collects the nodes' Views, and decides whether a majority confirms the documents that were fetched. */
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/dial/root_pages.h"
#include "common/dial/want_hints.h"
#include "common/documents/restore_floor.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/cli/shell_word.h"
#include "orchestrator/client/remote/remote_cache.h"
#include "orchestrator/client/remote/remote_clock.h"
#include "orchestrator/client/remote/remote_config.h"
#include "orchestrator/client/remote/remote_connection.h"
#include "orchestrator/client/remote/remote_fetch.h"
#include "orchestrator/client/remote/remote_policies.h"
#include "orchestrator/client/remote/remote_voters.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define ATTEMPTS_MAX 6u
#define SETTLE_MS 300u /* before another attempt, while a publication is spreading */
#define CHAIN_MAX_ROOTS 32u
#define CHAIN_KEPT_ROOTS 16u

static const struct document *newest_root(const struct remote *r)
{
    return shelf_root(r->shelf);
}

/* ---- the Views */

/* Fetching overwrites the nodes' errors, so the reason for a missing View is kept apart. */
static void collect_views(struct remote *r, bool waits_for_all)
{
    const struct message question = remote_policies_view_get(r);
    (void)remote_ask_all(r, &question, MESSAGE_VIEW, waits_for_all ? REMOTE_WAIT_ALL : REMOTE_WAIT_MAJORITY);
    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        message_free(n->view);
        n->view = n->answer;
        n->answer = NULL;
        n->connection->view_error = n->err;
        n->connection->is_view_late = n->connection->was_late;
    }
}

static int follow_selection(struct remote *r, struct err *err)
{
    CLEANUP(remote_candidates_done) struct remote_candidates none = {.count = 0};
    if (r->private->selection.is_selective != remote_policies_are_partial(r->shelf))
        TRY(remote_cache_update(r, &none, (struct remote_state_rules){.arg = NULL}, err));

    remote_policies_follow_views(r);
    return 0;
}

static bool has_root(const struct remote_node *n, struct bytes hash)
{
    const struct msg_document_version *root = remote_view_entry(n, DOCUMENT_ROOT);
    return root != NULL && bytes_equal(root->hash, hash);
}

/* Returns the version of the root that a majority has as its newest, or 0. A root that only a minority has is not
 * adopted meanwhile, because nothing could be signed until the others had it too. */
static uint64_t agreed_root_version(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct msg_document_version *root = remote_view_entry(r->nodes[i], DOCUMENT_ROOT);
        if (root == NULL)
            continue;

        size_t count = 0;
        for (size_t k = i; k < r->count; k++)
            count += has_root(r->nodes[k], root->hash) &&
                     remote_view_entry(r->nodes[k], DOCUMENT_ROOT)->version == root->version;
        if (count >= r->majority)
            return root->version;
    }
    return 0;
}

/* ---- the decision */

struct census {
    size_t confirming;
    size_t unasked;   /* voters that a new roster has brought */
    size_t late;      /* were not awaited, because a majority had answered */
    size_t unsettled; /* answered, but with other documents */
};

static void assess_node(const struct remote *r, struct remote_node *n, struct census *census)
{
    const struct document *root = newest_root(r);
    const struct msg_document_version *own = remote_view_entry(n, DOCUMENT_ROOT);

    n->err = n->connection->view_error;
    if (n->view == NULL) {
        census->late += n->connection->is_view_late;
        census->unasked += n->err.code == 0;
        if (n->err.code == 0)
            (void)err_set(&n->err, ERR_UNAVAILABLE, "it has only just joined the roster");
    } else if (n->view->view.is_catching_up != 0) {
        (void)err_set(&n->err, ERR_UNAVAILABLE, "it is still catching up with the other nodes");
    } else if (!has_root(n, BYTES_OF(root->hash))) {
        census->unsettled++;
        (void)err_set(&n->err, ERR_STALE, "its root, version %" PRIu64 ", is not the version %" PRIu64 " known here",
                      own != NULL ? own->version : 0, root->version);
    } else if (!remote_fetch_is_complete(r, n)) {
        census->unsettled++;
        (void)err_set(&n->err, ERR_UNAVAILABLE, "it did not send the documents that it lists");
    } else {
        census->confirming++;
    }
}

static struct census assess(struct remote *r)
{
    struct census census = {.confirming = 0};
    const struct document *status = shelf_status(r->shelf);
    size_t holders = 0;
    for (size_t i = 0; i < r->count; i++) {
        if (r->nodes[i]->is_voter)
            assess_node(r, r->nodes[i], &census);
        holders += status != NULL && remote_view_lists(r->nodes[i], status->hash);
    }

    r->is_ahead = status != NULL && holders == 0 && census.confirming >= r->majority;
    return census;
}

static bool are_too_many_revoked(const struct remote *r)
{
    return r->voter_count < r->majority;
}

static bool has_unknown_identity(const struct remote *r)
{
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->err.code == ERR_TLS || r->nodes[i]->err.code == ERR_IDENTITY)
            return true;
    return false;
}

/* The reasons of many nodes can fill an error's text, and the advice that follows them must fit. */
static struct err shortened(struct err why)
{
    constexpr size_t REASON_MAX = 486;
    char *space = strlen(why.text) > REASON_MAX ? memrchr(why.text, ' ', REASON_MAX) : NULL;
    if (space != NULL)
        memcpy(space, " ..", sizeof(" .."));
    return why;
}

static int explain(const struct remote *r, size_t confirming, struct err *err)
{
    if (are_too_many_revoked(r))
        return err_set(err, ERR_UNAVAILABLE,
                       "%zu of the %zu nodes are revoked, so no majority is left. The administrators must remove "
                       "them, or run `enfilade plan --lift-revocation NODE`",
                       r->count - r->voter_count, r->count);

    char what[128];
    (void)snprintf(what, sizeof(what), "%zu of %zu nodes confirm the network's current state, and %zu are needed",
                   confirming, r->voter_count, r->majority);
    const int rc = remote_explain(r, what, err);
    const bool blames_clock = rc == ERR_CLOCK || rc == ERR_EXPIRED;
    if (err == NULL || r->config == NULL || blames_clock)
        return rc;

    const struct err why = shortened(*err);
    if (confirming + r->count - r->voter_count >= r->majority)
        return err_set(err, rc,
                       "%.490s. Revoked nodes still vote on changes, such as `enfilade plan --lift-revocation`",
                       why.text);

    struct path earlier;
    if (rc == ERR_REFUSED && r->private->may_borrow_login && remote_config_earlier_key(r->config_path, &earlier))
        return err_set(err, rc, "%.490s. If you are moving to this key, give --key %.200s until that change is applied",
                       why.text, shell_word(earlier.text).text);
    if (confirming > 0 || rc == ERR_REFUSED)
        return rc;

    /* Nothing on this machine can tell it of other nodes, so waiting may not help. */
    const char *remedy = NULL;
    if (newest_root(r)->root.is_founding)
        remedy = "This machine knows only the nodes from before the first change. If they are lost, get an invitation "
                 "from `enfilade invite` on another machine, and run `enfilade connect INVITATION`";
    else if (restore_floor_of(newest_root(r)->version) > 0)
        remedy = "If this machine has used a restored copy of the network, run `enfilade connect INVITATION --replace`";
    else if (has_unknown_identity(r))
        remedy = "If the nodes have new identities since this machine's last command, get an invitation from "
                 "`enfilade invite` on another machine, and run `enfilade connect INVITATION`";
    return remedy != NULL ? err_set(err, rc, "%.490s. %s", why.text, remedy) : rc;
}

/* Nodes accept a status key's login by a clock that has just jumped. That is meant only for revocations and halts. */
static int check_clock(const struct remote *r, struct err *err)
{
    if (r->key == NULL || r->private->tolerates_clock || !remote_clock_differs(r, REMOTE_LOGIN_MS + CLOCK_SKEW_MS))
        return 0;
    return err_set(
        err, ERR_CLOCK,
        "the clocks of most nodes have jumped to this host's time in the last five minutes; correct them, or "
        "wait if they are right. `enfilade revoke` and `enfilade halt` work meanwhile");
}

/* ---- pinning a newer root */

static int pin(struct remote *r, const struct document *next, struct err *err)
{
    struct client_config *config = NULL;
    TRY(config_load(r->config_path, &config, err));
    if (!hash_equal(config->root_hash, next->hash)) { /* the signer's unit cannot write; `node wait` does */
        config_free(config);
        TRY(remote_config_pin(r->config_path, next, err));
        TRY(config_load(r->config_path, &config, err));
    }

    char *old_root = r->config->root; /* the configuration stays in place, because callers borrow from it */
    r->config->root = config->root;
    config->root = old_root;
    config_free(config);
    memcpy(r->config->root_hash, next->hash, HASH_LEN);
    memcpy(r->private->root_hash, next->hash, HASH_LEN);
    return 0;
}

/* Whoever kept a copy of the founding key could otherwise sign another successor, and this client would believe it. */
static int leave_founding_root(struct remote *r, struct err *err)
{
    size_t i = 0;
    while (i < shelf_roots_count(r->shelf) && shelf_roots_at(r->shelf, i)->root.is_founding)
        i++;
    if (i == 0 || i == shelf_roots_count(r->shelf))
        return 0;

    const struct document *next = shelf_roots_at(r->shelf, i);
    if (hash_equal(next->hash, r->private->root_hash))
        return 0;
    return pin(r, next, err);
}

/* Every command verifies the chain from the pinned root, so a long chain is shortened. Some roots stay, for holders who
 * sign a change offline. Nothing changes if the file cannot be written, or if another command has pinned a root. */
static void shorten_chain(struct remote *r)
{
    const size_t count = shelf_roots_count(r->shelf);
    CLEANUP(remote_candidates_done) struct remote_candidates none = {.count = 0};
    CLEANUP_POINTER(config_free) struct client_config *config = NULL;
    struct err ignored = {0};
    if (!shelf_roots_are_pruned(r->shelf) || count <= CHAIN_MAX_ROOTS ||
        config_load(r->config_path, &config, &ignored) != 0)
        return;

    if (hash_equal(config->root_hash, r->private->root_hash) &&
        remote_config_keep_first_root(r->config_path, config->root_hash, &ignored) == 0 &&
        pin(r, shelf_roots_at(r->shelf, count - CHAIN_KEPT_ROOTS), &ignored) == 0)
        (void)!remote_cache_update(r, &none, (struct remote_state_rules){.arg = NULL}, &ignored);
}

static int repin(struct remote *r, struct err *err)
{
    if (r->config == NULL)
        return 0;
    TRY(leave_founding_root(r, err));
    shorten_chain(r);
    return 0;
}

/* ---- with only an invitation */

static bool has_sent(const struct remote_node *n, const struct document *d)
{
    if (n->answer == NULL)
        return false;

    struct bytes text;
    for (size_t i = 0; i < n->answer->documents.notes.count; i++)
        if (note_text(n->answer->documents.notes.at[i].text, &text, NULL) == 0 && bytes_equal(text, d->text))
            return true;
    return false;
}

struct news_question {
    struct root_pages page; /* only for its name */
    uint8_t roster_digest[HASH_LEN];
    struct msg_document_want wants[3];
    struct message message;
};

/* Asks for the roots from this version on, and for the roster unless it is the one that is held. */
static void write_news_question(const struct remote *r, uint64_t from, struct news_question *ret)
{
    root_pages_init(&ret->page, from);
    want_hints_digest(shelf_roster(r->shelf), ret->roster_digest);
    ret->wants[0] = (struct msg_document_want){.type = bytes_str("root"), .name = bytes_str(ret->page.name)};
    ret->wants[1] = (struct msg_document_want){.type = bytes_str("roster")};
    ret->wants[2] = (struct msg_document_want){.type = bytes_str(WANT_HELD), .hash = BYTES_OF(ret->roster_digest)};
    ret->message = (struct message){MESSAGE_GET_DOCUMENTS, .get_documents.wants = {ret->wants, COUNT_OF(ret->wants)}};
}

static bool is_confirmed(const struct remote *r, const struct remote_node *n)
{
    return n->connection->confirmed_change == r->change_count;
}

/* A connection begins with Introduce, whose answer may have megabytes. Later, a node sends the newest root once more to
 * show that it has it, and then only what is new. */
static int ask_for_news(struct remote *r, struct err *err)
{
    const struct message introduce = {.type = MESSAGE_INTRODUCE, .introduce = {BYTES_OF(r->private->root_hash)}};
    struct news_question newest, newer;
    write_news_question(r, newest_root(r)->version, &newest);
    write_news_question(r, newest_root(r)->version + 1, &newer);

    const struct message **questions = calloc(r->count, sizeof(const struct message *));
    if (questions == NULL)
        return err_nomem(err);

    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        const bool is_first = !n->connection->is_introduced && n->connection->sent_count == 0;
        if (n->is_voter && is_first)
            questions[i] = &introduce;
        else if (n->is_voter)
            questions[i] = is_confirmed(r, n) ? &newer.message : &newest.message;
    }
    (void)remote_ask_each(r, questions, MESSAGE_DOCUMENTS, REMOTE_WAIT_MAJORITY);
    free(questions);
    return 0;
}

static int sync_without_login(struct remote *r, struct err *err)
{
    size_t confirming = 0;
    bool repeats = true;
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX && repeats; attempt++) {
        const uint64_t change_count = r->change_count;
        TRY(ask_for_news(r, err));
        TRY(remote_cache_take_introductions(r, err));
        repeats = change_count != r->change_count;
    }

    for (size_t i = 0; i < r->count; i++) {
        struct remote_node *n = r->nodes[i];
        if (has_sent(n, newest_root(r)))
            n->connection->confirmed_change = r->change_count;
        if (n->answer != NULL && is_confirmed(r, n))
            confirming++;
        else if (n->answer != NULL)
            (void)err_set(&n->err, ERR_STALE, "it lacks the newest root");
    }
    if (confirming < r->majority)
        return explain(r, confirming, err);

    /* A majority has this root, so a slow node need not send it either. Any majority would reveal a newer one. */
    for (size_t i = 0; i < r->count; i++)
        r->nodes[i]->connection->confirmed_change = r->change_count;
    return 0;
}

static int sync_voters(struct remote *r, struct err *err)
{
    struct census census = {.confirming = 0};
    bool waits_for_all = false;
    if (r->config == NULL && r->key == NULL)
        return sync_without_login(r, err);

    TRY(remote_connection_prepare_login(r, err));
    for (unsigned attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
        collect_views(r, waits_for_all);
        TRY(follow_selection(r, err));
        TRY(remote_fetch_listed(r, agreed_root_version(r), err));
        remote_connection_tell_root(r);
        census = assess(r);

        if (census.unasked > 0 && attempt + 1 < ATTEMPTS_MAX)
            continue;
        if (census.confirming >= r->majority) {
            r->private->selection.has_changed = false;
            TRY(check_clock(r, err));
            return repin(r, err);
        }

        if (census.unsettled == 0 || census.confirming + census.unsettled + census.late < r->majority)
            break;
        waits_for_all = census.confirming > 0 && census.confirming + census.late >= r->majority;
        loop_pause(r->private->loop, SETTLE_MS);
    }
    return explain(r, census.confirming, err);
}

static bool may_borrow_login(const struct remote *r)
{
    if (!r->private->may_borrow_login || r->private->borrows_login || r->config->node_count != 1)
        return false;

    const struct remote_node *own = remote_find(r, r->config->nodes[0].node);
    return own != NULL && (own->roles & NODE_HSM) != 0;
}

/* Returns whether the sync has succeeded. The root may not have the host's status key yet, or no longer. */
static bool sync_as_node(struct remote *r)
{
    remote_connection_log_in_again(r, true);
    if (sync_voters(r, NULL) == 0)
        return true;

    remote_connection_log_in_again(r, false);
    return false;
}

int remote_sync(struct remote *r, struct err *err)
{
    /* Perhaps only the revoked nodes can tell this machine that their revocations were lifted. */
    if (are_too_many_revoked(r)) {
        remote_voters_include_revoked(r, true);
        (void)!sync_voters(r, NULL);
        remote_voters_include_revoked(r, false);
    }

    struct err why = {0};
    const int rc = sync_voters(r, &why);
    if (rc == 0 || (rc == ERR_REFUSED && may_borrow_login(r) && sync_as_node(r)))
        return 0;
    return err_set(err, rc, "%s", why.text);
}

int remote_policies_sync(struct remote *r, struct err *err)
{
    if (!r->private->selection.has_changed)
        return 0;
    return remote_sync(r, err);
}

void remote_digest(const struct remote *r, uint8_t ret[HASH_LEN])
{
    CLEANUP(buf_done) struct buf all = {.max = 64 + r->count * HASH_LEN};
    buf_u64be(&all, r->change_count);
    for (size_t i = 0; i < r->count; i++)
        if (r->nodes[i]->view != NULL)
            buf_put(&all, r->nodes[i]->view->view.items_digest);

    sha256(buf_view(&all), ret);
}
