/* sync: chooses the nodes to follow, and decides when this node has caught up. */
#include "node/sync/sync.h"
#include "common/base/log.h"
#include "common/base/mutant.h"
#include "node/base/state_file.h"
#include "node/documents/envelope_store.h"
#include "node/documents/secret_chunks.h"
#include "node/documents/set_aside_report.h"
#include "node/sync/feed_server.h"
#include "node/sync/follower.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FOLLOW_ALL_MAX 8u     /* other nodes; in a larger network, only some are followed */
#define VISITS_MAX 4u         /* further nodes that are read at the same time while catching up */
#define STALLED_MS 10000u     /* the start stops waiting for nodes that have brought nothing new for this long */
#define ALONE_MS 30000u       /* a configuration server that reaches no other node waits this long */
#define SAVE_MS 5000u         /* between writes of the cursors */
#define REREAD_MS 10000u      /* at least, between two readings of the feeds that damage causes */
#define FOLLOW_BACK_MS 10000u /* see sync_answer_feed */

struct peer {
    struct follower follower;
    uint8_t identity_key[HASH_LEN];
    bool is_followed; /* all the time, and not only while catching up */
    uint64_t follow_back_until_ms;
};

struct save { /* cursors on their way to the disk */
    struct worker_job job;
    struct sync *sync;
    const struct node *node;
    bool marks_intact, is_written;
    size_t count;
    struct {
        name_text peer;
        struct sync_cursor cursor;
    } at[];
};

struct sync {
    struct node *node;
    struct follower_host host;
    struct feed_server *server;
    bool is_listening, is_stopped;

    struct peer **peers;             /* the roster's other unrevoked nodes, starting after this one */
    size_t peer_count, roster_count; /* the latter is 0 unless this node is in the roster */
    bool is_member;                  /* this node is in the roster, and not revoked */
    uint8_t peers_from[2][HASH_LEN]; /* the hashes of the roster and the status */

    enum sync_origin origin;
    bool has_caught_up, has_started;
    bool is_restoring; /* `enfilade network restore` has not finished importing the backups */
    uint64_t accepted_count, progress_ms;

    bool is_saving;
    uint64_t save_ms, reread_ms;
};

/* ---- which nodes */

static void peer_free(struct peer *p)
{
    if (p != NULL)
        follower_stop(&p->follower);
    free(p);
}

static void free_peers(struct sync *s)
{
    for (size_t i = 0; i < s->peer_count; i++)
        peer_free(s->peers[i]);
    free(s->peers);
    s->peers = NULL;
    s->peer_count = 0;
}

/* Takes the node's peer out of the old list, or makes a new one. */
static struct peer *take_peer(struct sync *s, const struct roster_node *node)
{
    for (size_t i = 0; i < s->peer_count; i++) {
        struct peer *p = s->peers[i];
        if (p != NULL && hash_equal(p->identity_key, node->identity_key) && str_equal(p->follower.name, node->name)) {
            s->peers[i] = NULL;
            return p;
        }
    }

    struct peer *p = calloc(1, sizeof(*p));
    if (p != NULL) {
        follower_init(&p->follower, &s->host, node->name);
        memcpy(p->identity_key, node->identity_key, HASH_LEN);
    }
    return p;
}

static bool is_revoked(const struct document *status, const char *name)
{
    return status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(name));
}

/* In a large network, a node follows the configuration servers and the nodes 1, 2, 4, 8 … places after it in the
 * roster. A document then reaches all of 1000 nodes in ten steps, even without a configuration server. */
static bool is_followed(const struct roster *roster, const struct roster_node *node, size_t distance)
{
    return roster->count <= FOLLOW_ALL_MAX + 1 || (node->roles & NODE_CONFIG) != 0 || (distance & (distance - 1)) == 0;
}

static int list_peers(struct sync *s, const struct document *roster, const struct document *status)
{
    const struct roster *r = &roster->roster;
    const struct roster_node *me = roster_find(roster, bytes_str(s->node->config->name));
    struct peer **peers = calloc(r->count + 1, sizeof(struct peer *));
    size_t count = 0;
    int rc = peers != NULL ? 0 : ERR_NOMEM;
    s->is_member = me != NULL && !is_revoked(status, me->name);
    s->roster_count = me != NULL ? r->count : 0;

    if (me != NULL) {
        for (size_t i = 1; i < r->count && rc == 0; i++) {
            const struct roster_node *node = &r->nodes[((size_t)(me - r->nodes) + i) % r->count];
            if (is_revoked(status, node->name))
                continue;
            struct peer *p = take_peer(s, node);
            if (p == NULL) {
                rc = ERR_NOMEM;
                break;
            }
            peers[count++] = p;
            p->is_followed = s->is_member && is_followed(r, node, count);
        }
    }

    free_peers(s);
    s->peers = peers;
    s->peer_count = count;
    return rc;
}

/* Returns false if the list of peers is incomplete. */
static bool update_peers(struct sync *s)
{
    const struct document *roster = shelf_roster(s->node->shelf);
    const struct document *status = shelf_last_status(s->node->shelf);
    uint8_t from[2][HASH_LEN] = {{0}};
    if (roster == NULL) /* A new root has invalidated it. The open connections can still bring the next one. */
        return false;

    memcpy(from[0], roster->hash, HASH_LEN);
    if (status != NULL)
        memcpy(from[1], status->hash, HASH_LEN);
    if (memcmp(from, s->peers_from, sizeof(from)) == 0)
        return true;

    memset(s->peers_from, 0, sizeof(s->peers_from));
    if (list_peers(s, roster, status) != 0)
        return false;
    memcpy(s->peers_from, from, sizeof(from));
    return true;
}

/* ---- catching up */

static bool has_status(const struct sync *s)
{
    return shelf_last_status(s->node->shelf) != NULL;
}

/* Whatever was published is on a majority of the nodes. An intact store still has everything that this node has
 * acknowledged, so the node counts itself. It counts the revoked nodes too, or the status key could keep it from voting
 * after a restart. Any other store needs a majority of the other unrevoked nodes. */
static size_t needed_count(const struct sync *s)
{
    if (s->peer_count == 0)
        return 0;
    if (s->origin != SYNC_STORE_INTACT)
        return s->peer_count / 2 + 1;

    const size_t spare_count = (s->roster_count - 1) / 2;
    return s->is_member && s->peer_count > spare_count ? s->peer_count - spare_count : 0;
}

static size_t caught_up_count(const struct sync *s)
{
    size_t count = 0;
    for (size_t i = 0; i < s->peer_count; i++)
        count += s->peers[i]->follower.has_caught_up;
    return count;
}

/* Returns true if the node has copied from every followed node that it can reach. An HSM node may wait long for its
 * mirrors, and other nodes come up meanwhile, so a failure counts only once this node listens. */
static bool has_tried_all(const struct sync *s)
{
    for (size_t i = 0; i < s->peer_count; i++) {
        const struct follower *f = &s->peers[i]->follower;
        const bool has_given_up = s->is_listening && (f->has_failed || f->has_nothing);
        if (s->peers[i]->is_followed && !f->has_caught_up && !has_given_up)
            return false;
    }
    return true;
}

static void begin_listening(struct sync *s)
{
    s->is_listening = true;
    for (size_t i = 0; i < s->peer_count; i++) {
        s->peers[i]->follower.has_failed = false;
        follower_wake(&s->peers[i]->follower);
    }
}

/* A store that was rolled back with its whole disk looks intact, so the node then tries all the others first. */
static bool has_enough(const struct sync *s)
{
    const bool may_vote = s->is_member || (s->roster_count > 0 && s->origin == SYNC_STORE_INTACT);
    if (!may_vote || s->is_restoring || !has_status(s))
        return false;
    return caught_up_count(s) >= needed_count(s) && (s->origin != SYNC_STORE_INTACT || s->has_started);
}

static void update_state(struct sync *s, bool knows_peers)
{
    uint64_t now_ms = clock_monotonic_ms(&s->node->clock);
    if (!s->is_listening || s->accepted_count != s->host.accepted_count)
        s->progress_ms = now_ms;
    s->accepted_count = s->host.accepted_count;

    s->is_restoring = s->is_restoring && state_file_number(s->node->config, DATA_EXPORT_RESTORE_FILE) != 0;
    const bool has_stalled = now_ms >= s->progress_ms + STALLED_MS;
    if (has_stalled || (knows_peers && has_tried_all(s)))
        s->has_started = true;

    if (!s->has_caught_up && knows_peers && has_enough(s)) {
        s->has_caught_up = true;
        s->has_started = true;
        s->save_ms = 0;
        if (s->peer_count > 0)
            log_info("caught up with %zu of the %zu other nodes; %llu documents were new", caught_up_count(s),
                     s->peer_count, (unsigned long long)s->accepted_count);
    }

    s->node->is_catching_up = !s->has_caught_up;
}

bool sync_is_starting(const struct sync *s)
{
    return !s->has_started;
}

bool sync_holds_back_workloads(const struct sync *s)
{
    if (s != NULL && s->is_restoring)
        return true;
    if (s == NULL || s->has_caught_up || !s->is_member)
        return false;

    const bool is_restored = s->origin == SYNC_STORE_RESTORED && !mutant("BOOT_QUORUM");
    bool needs_majority = is_restored || (s->origin == SYNC_STORE_NEW && !s->node->config->hsm);
    bool waits_alone = !s->node->config->hsm && caught_up_count(s) == 0 &&
                       clock_monotonic_ms(&s->node->clock) < s->node->started_ms + ALONE_MS;
    return !s->has_started || ((needs_majority || waits_alone) && has_status(s));
}

void sync_describe(const struct sync *s, char ret[ERR_TEXT_MAX])
{
    static const char *const stores[] = {[SYNC_STORE_NEW] = " with a new store",
                                         [SYNC_STORE_RESTORED] = " with a restored store",
                                         [SYNC_STORE_INTACT] = ""};
    if (s->is_restoring) {
        (void)snprintf(ret, ERR_TEXT_MAX, "this node waits until `enfilade network restore` has imported the backups");
        return;
    }

    (void)snprintf(ret, ERR_TEXT_MAX,
                   "this node is catching up%s: it has copied the documents of %zu of the %zu other nodes, and needs "
                   "%zu. Start the others, or revoke those that are lost",
                   stores[s->origin], caught_up_count(s), s->peer_count, needed_count(s));
}

/* ---- saving the cursors. This only saves work at the next start, so failures are not reported. */

static void save_run(struct worker_job *job)
{
    struct save *save = (struct save *)job;
    struct store_txn *t = NULL;
    int rc = store_begin(save->node->store, true, &t, NULL);
    for (size_t i = 0; i < save->count && rc == 0; i++)
        rc = sync_state_put_cursor(t, save->at[i].peer, &save->at[i].cursor);
    if (rc == 0 && save->marks_intact)
        rc = sync_state_put_intact(t, save->node->config);

    save->is_written = store_finish(t, rc, true, NULL) == 0;
}

static void save_done(struct worker_job *job, [[maybe_unused]] bool cancelled)
{
    struct save *save = (struct save *)job;
    save->sync->is_saving = false;
    if (save->is_written && save->marks_intact)
        save->sync->origin = SYNC_STORE_INTACT;
    free(save);
}

static void start_saving(struct sync *s)
{
    size_t count = 0;
    const struct papers *p = s->host.papers;
    bool marks_intact = s->has_caught_up && s->origin != SYNC_STORE_INTACT && p->unwritten_count + p->writing == 0;
    for (size_t i = 0; i < s->peer_count; i++)
        count += s->peers[i]->follower.is_unsaved;

    if (count == 0 && !marks_intact)
        return;
    struct save *save = calloc(1, sizeof(*save) + count * sizeof(save->at[0]));
    if (save == NULL)
        return;

    save->job = (struct worker_job){.run = save_run, .done = save_done};
    save->sync = s;
    save->node = s->node;
    save->marks_intact = marks_intact;
    for (size_t i = 0; i < s->peer_count && save->count < count; i++) {
        struct follower *f = &s->peers[i]->follower;
        if (!f->is_unsaved)
            continue;
        f->is_unsaved = false;
        memcpy(save->at[save->count].peer, f->name, sizeof(f->name));
        save->at[save->count++].cursor = f->done;
    }

    s->save_ms = clock_monotonic_ms(&s->node->clock) + SAVE_MS;
    s->is_saving = worker_submit(s->node->store_thread, &save->job) == 0;
    if (!s->is_saving)
        free(save);
}

/* ---- running */

static bool peer_has_same_status(const struct sync *s, const char *name)
{
    for (size_t i = 0; i < s->peer_count; i++)
        if (str_equal(s->peers[i]->follower.name, name))
            return follower_has_same_status(&s->peers[i]->follower);
    return false;
}

int sync_new(struct papers *p, uv_loop_t *loop, void (*changed)(void *arg), void *arg, struct sync **ret)
{
    struct sync *s = calloc(1, sizeof(*s));
    if (s == NULL || feed_server_new(p, &s->server) != 0) {
        free(s);
        return ERR_NOMEM;
    }

    s->node = p->node;
    s->node->peer_has_same_status = peer_has_same_status;
    s->host = (struct follower_host){.papers = p, .loop = loop, .changed = changed, .arg = arg};
    s->origin = sync_state_origin(s->node);
    s->is_restoring = true; /* until update_state has looked */

    update_state(s, update_peers(s));
    *ret = s;
    return 0;
}

/* Nodes that have failed are tried again without taking one of the places for visits. */
static void tick_followers(struct sync *s)
{
    uint64_t now_ms = clock_monotonic_ms(&s->node->clock);
    size_t visits = 0;
    for (size_t i = 0; i < s->peer_count; i++) {
        struct peer *p = s->peers[i];
        bool is_visited = !s->has_caught_up && !p->is_followed && !p->follower.has_caught_up && has_status(s);
        if (is_visited && !p->follower.has_failed) {
            is_visited = visits < VISITS_MAX;
            visits++;
        }

        const bool is_wanted = s->is_member ? p->is_followed || is_visited : now_ms < p->follow_back_until_ms;
        if (is_wanted)
            follower_tick(&p->follower);
        else
            follower_stop(&p->follower);
    }
}

static void reread_after_damage(struct sync *s)
{
    const uint64_t now_ms = clock_monotonic_ms(&s->node->clock);
    if (!s->node->has_found_damage || now_ms < s->reread_ms)
        return;

    s->node->has_found_damage = false;
    s->reread_ms = now_ms + REREAD_MS;
    for (size_t i = 0; i < s->peer_count; i++)
        follower_read_again(&s->peers[i]->follower);
}

void sync_tick(struct sync *s, const struct leaf *l, bool is_listening)
{
    if (s->is_stopped)
        return;

    s->host.leaf = l;
    bool knows_peers = update_peers(s);
    if (is_listening && !s->is_listening)
        begin_listening(s);

    feed_server_tick(s->server);
    reread_after_damage(s);
    tick_followers(s);
    update_state(s, knows_peers);

    if (!s->is_saving && clock_monotonic_ms(&s->node->clock) >= s->save_ms)
        start_saving(s);
}

void sync_stop(struct sync *s)
{
    s->is_stopped = true;
    feed_server_stop(s->server);
    for (size_t i = 0; i < s->peer_count; i++)
        follower_stop(&s->peers[i]->follower);

    if (!s->is_saving)
        start_saving(s);
}

void sync_free(struct sync *s)
{
    if (s == NULL)
        return;
    free_peers(s);
    feed_server_free(s->server);
    free(s);
}

/* ---- requests */

/* A member's first request on a connection does not wait, and shows that the member is up. A revoked node follows
 * back a member whose request waits, because that member may have a status that lifts the revocation. */
static void notice_member(struct sync *s, const char *name, const struct msg_feed_get *request)
{
    for (size_t i = 0; i < s->peer_count; i++) {
        struct peer *p = s->peers[i];
        if (!str_equal(p->follower.name, name))
            continue;
        if (request->wait_ms == 0)
            follower_wake(&p->follower);
        else
            p->follow_back_until_ms = clock_monotonic_ms(&s->node->clock) + FOLLOW_BACK_MS;
    }
}

int sync_answer_feed(struct node *n, const struct caller *who, const struct message *m, caller_reply reply, void *arg)
{
    if (n->sync == NULL)
        return ERR_UNAVAILABLE;
    notice_member(n->sync, who->member, &m->feed_get);
    feed_server_answer(n->sync->server, &m->feed_get, reply, arg);
    return 0;
}

static int reply_in_chunks(const struct secret_page *page, struct bytes known, caller_reply reply, void *arg)
{
    struct secret_chunks chunks;
    int rc = secret_chunks_init(&chunks, page, known);
    if (rc == 0)
        reply(arg, &chunks.message, NULL);
    secret_chunks_done(&chunks);
    return rc;
}

static int read_secrets(const struct node *n, const struct msg_secrets_get *request, struct secret_page *page)
{
    CLEANUP_POINTER(store_abort) struct store_txn *t = NULL;
    TRY(store_begin(n->store, false, &t, NULL));
    removals_read_windows(n->shelf, &page->windows);

    if (request->set_aside != 0)
        return set_aside_report_list(t, request, page);
    return secret_listing_read(t, request, shelf_last_status(n->shelf), envelope_store_has, page);
}

int sync_answer_secrets(struct node *n, const struct caller *who, const struct message *m, caller_reply reply,
                        void *arg)
{
    (void)who;
    struct secret_page *page = malloc(sizeof(*page));
    if (page == NULL)
        return ERR_NOMEM;

    int rc = read_secrets(n, &m->secrets_get, page);
    if (rc == 0 && m->secrets_get.in_chunks != 0 && m->secrets_get.set_aside == 0)
        rc = reply_in_chunks(page, m->secrets_get.known, reply, arg);
    else if (rc == 0)
        reply(arg, &page->message, NULL);
    free(page);
    return rc;
}
