/* survey_nodes: probes the nodes first, so that a silent one delays only one round of requests. */
#include "orchestrator/admin/survey/survey_nodes.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/word_list.h"
#include "common/documents/audit_levels.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/remote/node_probe.h"
#include "orchestrator/admin/survey/obstacle.h"
#include "orchestrator/client/remote/remote_early.h"
#include "proto/status_get.h"
#include <inttypes.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define PROBE_MS 3000u
#define SPREAD_MS 5000u /* a new document reaches every node within this time */
#define PAUSE_MS 250
#define START_MS 60000u /* a node that was added starts within this time */

const char *survey_nodes_state_name(enum survey_node_state state)
{
    static const char *const names[] = {
        [SURVEY_SERVING] = "serving",   [SURVEY_UNCONFIRMED] = "unconfirmed", [SURVEY_UNKNOWN] = "unknown",
        [SURVEY_REFUSING] = "refusing", [SURVEY_UNREACHABLE] = "unreachable", [SURVEY_REVOKED] = "revoked",
        [SURVEY_EXCLUDED] = "excluded",
    };
    return names[state];
}

const char *survey_nodes_documents_name(enum survey_documents documents)
{
    static const char *const names[] = {
        [SURVEY_CURRENT] = "current",
        [SURVEY_NOT_REPORTED] = "unknown",
        [SURVEY_BEHIND] = "behind",
        [SURVEY_DIFFERENT] = "different",
    };
    return names[documents];
}

const char *survey_nodes_role_name(const struct survey_node *n)
{
    return (n->entry->roles & NODE_HSM) != 0 ? "hsm" : "config";
}

const struct survey_node *survey_nodes_find(const struct survey *s, const char *name)
{
    const struct roster_node *entry = roster_find(s->roster, bytes_str(name));
    return entry != NULL ? &s->nodes[entry - s->roster->roster.nodes] : NULL;
}

static const struct msg_audit_peer *find_peer(const struct survey_node *from, const struct survey_node *to)
{
    if (from->audit == NULL)
        return NULL;

    for (size_t i = 0; i < from->audit->audit.peers.count; i++)
        if (bytes_is(from->audit->audit.peers.at[i].node, to->entry->name))
            return &from->audit->audit.peers.at[i];
    return NULL;
}

struct bytes survey_nodes_link(const struct survey_node *from, const struct survey_node *to)
{
    const struct msg_audit_peer *peer = find_peer(from, to);
    return peer != NULL ? peer->state : BYTES_NONE;
}

static bool has_unusable_copy(const struct survey_node *holder, const struct survey_node *author)
{
    const struct bytes link = survey_nodes_link(holder, author);
    return bytes_is(link, "frozen") || bytes_is(link, "damaged");
}

/* The state of an unusable copy hides that of the connection, which Health has too. */
static bool is_connected_to(const struct survey_node *from, const struct survey_node *to)
{
    if (!has_unusable_copy(from, to))
        return bytes_is(survey_nodes_link(from, to), "connected");

    if (from->health == NULL)
        return false;

    for (size_t i = 0; i < from->health->health.peers.count; i++)
        if (bytes_is(from->health->health.peers.at[i].node, to->entry->name))
            return true;
    return false;
}

/* A mirror knows of its own fault first. Without its Health, only the state of its token is known. */
struct bytes survey_nodes_no_cosign(const struct survey_node *author, const struct survey_node *mirror)
{
    if (mirror->health != NULL && mirror->health->health.no_cosign.len > 0)
        return mirror->health->health.no_cosign;
    if (mirror->status != NULL && bytes_is(mirror->status->status.token, "absent"))
        return bytes_str("its token does not work");

    const struct msg_audit_peer *peer = find_peer(author, mirror);
    return peer != NULL ? peer->no_cosign : BYTES_NONE;
}

struct closure_list survey_nodes_closures(const struct survey_node *n)
{
    if (n == NULL || n->health == NULL)
        return (struct closure_list){.count = 0};
    return (struct closure_list){n->health->health.closures.at, n->health->health.closures.count};
}

void survey_nodes_done(struct survey *s)
{
    for (size_t i = 0; i < s->node_count; i++) {
        const struct survey_node *n = &s->nodes[i];
        struct message *const answers[] = {n->view,    n->status,    n->health,  n->audit,
                                           n->endings, n->exposures, n->payloads};
        for (size_t k = 0; k < COUNT_OF(answers); k++)
            message_free(answers[k]);
    }
    free(s->nodes);
    free(s->impact);
    s->nodes = NULL;
    s->impact = NULL;
    s->node_count = 0;
}

/* ---- asking */

/* A node that has just sent its View was reached on the port for workloads, so only the others are probed. A node that
 * has booted with a wrong clock opens only its port for other nodes, so that is where its certificate shows the cause.
 */
static int probe(struct survey *s, struct err *err)
{
    struct node_probe *probes = alloc_zeroed(2 * s->node_count + 1, sizeof(*probes));

    struct node_probe *gossip_probes = probes + s->node_count;
    for (size_t i = 0; i < s->node_count; i++) {
        const struct roster_node *entry = s->nodes[i].entry;
        if (!s->remote->nodes[i]->is_voter || s->remote->nodes[i]->view != NULL)
            continue;
        probes[i].node = entry;
        if (entry->gossip[0] != '\0')
            gossip_probes[i] = (struct node_probe){.node = entry, .address = entry->gossip};
    }

    int rc = node_probe_run(s->remote->config, probes, 2 * s->node_count, PROBE_MS, err);
    for (size_t i = 0; i < s->node_count; i++) {
        s->nodes[i].is_reachable = s->remote->nodes[i]->view != NULL || probes[i].has_answered;
        s->nodes[i].clocks_differ = probes[i].clocks_differ || gossip_probes[i].clocks_differ;
        s->nodes[i].has_no_address = probes[i].has_no_address;
        s->nodes[i].is_too_old = probes[i].too_old.code != 0;
        if (!s->nodes[i].is_reachable)
            WORDS_COPY(s->nodes[i].why, probes[i].too_old.text);
    }
    free(probes);
    return rc;
}

static struct message question_of(enum message_type type)
{
    struct message question = {.type = type};
    if (type == MESSAGE_STATUS_GET)
        question.status_get.without_secrets = STATUS_WITHOUT_POLICIES;
    return question;
}

static bool is_asked(const struct survey *s, size_t index, enum message_type type)
{
    const struct survey_node *n = &s->nodes[index];
    if (!s->is_brief)
        return type == MESSAGE_VIEW_GET ? n->is_reachable : n->view != NULL;
    if (type == MESSAGE_AUDIT_GET) /* a node without a ledger has refused the early question */
        return n->status != NULL && n->status->status.ledger.len > 0;
    return s->remote->nodes[index]->view != NULL;
}

/* Stores each answer in the member of survey_node at `offset`. Only the View is requested from a node without one. */
static void ask(struct survey *s, enum message_type type, enum message_type expected, size_t offset)
{
    const struct message question = question_of(type);
    const struct message **questions = alloc_zeroed(s->node_count + 1, sizeof(void *));

    for (size_t i = 0; i < s->node_count; i++)
        if (is_asked(s, i, type))
            questions[i] = &question;
    (void)remote_ask_each(s->remote, questions, expected, s->is_brief ? REMOTE_WAIT_MAJORITY : REMOTE_WAIT_ALL);

    for (size_t i = 0; i < s->node_count; i++) {
        struct remote_node *asked = s->remote->nodes[i];
        struct survey_node *n = &s->nodes[i];
        if (questions[i] == NULL)
            continue;
        *(struct message **)((char *)n + offset) = asked->answer;
        if (asked->answer == NULL && n->why[0] == '\0') {
            n->first_error = asked->err.code;
            WORDS_COPY(n->why, asked->err.text);
        }
        asked->answer = NULL;
    }
    free((void *)questions);
}

/* ---- documents */

static void compare_document(struct survey_node *n, const struct document *d)
{
    const struct msg_view *view = &n->view->view;
    const char *type = document_type_name(d->type), *space = d->name[0] != '\0' ? " " : "";
    uint64_t newest = 0;
    bool has_it = false;
    for (size_t i = 0; i < view->documents.count; i++) {
        const struct msg_document_version *v = &view->documents.at[i];
        if (!bytes_is(v->type, type) || !bytes_is(v->name, d->name))
            continue;
        has_it = has_it || bytes_equal(v->hash, BYTES_OF(d->hash));
        /* A policy may be published before a status names it. */
        if (v->version > newest && (d->type != DOCUMENT_POLICY || v->version <= d->version))
            newest = v->version;
    }
    if (has_it && newest <= d->version)
        return;

    size_t len = strlen(n->difference);
    char *end = n->difference + len;
    const char *comma = len > 0 ? ", " : "";
    if (newest < d->version)
        (void)snprintf(end, sizeof(n->difference) - len, "%s%s%s%s %" PRIu64 " instead of %" PRIu64, comma, type, space,
                       d->name, newest, d->version);
    else
        (void)snprintf(end, sizeof(n->difference) - len, "%s%s%s%s %" PRIu64 " %s", comma, type, space, d->name, newest,
                       newest == d->version ? "with another text" : "that could not be verified");

    if (n->documents != SURVEY_DIFFERENT)
        n->documents = newest < d->version ? SURVEY_BEHIND : SURVEY_DIFFERENT;
}

static void compare_documents(const struct survey *s, struct survey_node *n)
{
    const struct shelf *shelf = s->remote->shelf;
    const struct document *const current[] = {shelf_root(shelf), s->roster, shelf_inventory(shelf), s->status};
    n->documents = n->view != NULL ? SURVEY_CURRENT : SURVEY_NOT_REPORTED;
    if (n->view == NULL)
        return;

    for (size_t i = 0; i < COUNT_OF(current); i++)
        if (current[i] != NULL)
            compare_document(n, current[i]);

    if (s->status == NULL)
        return;

    for (size_t i = 0; i < s->status->status.document_count; i++) {
        const struct document *policy = shelf_find_hash(shelf, DOCUMENT_POLICY, s->status->status.documents[i].hash);
        if (policy != NULL)
            compare_document(n, policy);
    }
}

static int list_nodes(struct survey *s, struct err *err)
{
    const struct remote *r = s->remote;
    s->roster = shelf_roster(r->shelf);
    s->status = r->status_count > 0 ? r->statuses[0] : NULL;
    s->nodes = alloc_zeroed(r->count + 1, sizeof(*s->nodes));
    s->impact = alloc_zeroed(r->count + 1, sizeof(*s->impact));
    if (s->roster == NULL || s->roster->roster.count != r->count)
        return err_set(err, ERR_DOCUMENTS, "there is no valid roster. %s", s->sync_error.text);

    for (; s->node_count < r->count; s->node_count++)
        s->nodes[s->node_count].entry = &s->roster->roster.nodes[s->node_count];
    return 0;
}

static int take_views(struct survey *s, bool *ret_agree, struct err *err)
{
    survey_nodes_done(s);
    s->sync_error = (struct err){0};
    (void)!remote_sync(s->remote, &s->sync_error);
    TRY(list_nodes(s, err));

    TRY(probe(s, err));
    ask(s, MESSAGE_VIEW_GET, MESSAGE_VIEW, offsetof(struct survey_node, view));
    s->now_ms = clock_system_now_ms();
    *ret_agree = true;
    for (struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        compare_documents(s, n);
        *ret_agree = *ret_agree && n->documents < SURVEY_BEHIND;
    }
    return 0;
}

/* A difference is reported only if it lasts longer than a new document needs to spread. */
static int take_settled_views(struct survey *s, struct err *err)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + SPREAD_MS;
    bool agree = false;
    TRY(take_views(s, &agree, err));
    if (!agree)
        (void)fprintf(stderr, "enfilade: the nodes have different documents; waiting up to %u s for them to agree\n",
                      SPREAD_MS / 1000);
    while (!agree && clock_pause_before(end_ms, PAUSE_MS))
        TRY(take_views(s, &agree, err));
    return 0;
}

/* ---- states */

/* Adding a node takes a new status. An HSM node that has served is known to a peer, or has left a copy of its log
 * there. Nothing shows that for a configuration server. */
static bool may_be_new(const struct survey *s, const struct survey_node *n)
{
    for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++) {
        const struct msg_audit_peer *peer = find_peer(other, n);
        if (peer != NULL && (!bytes_is(peer->state, "unseen") || peer->held > 0))
            return false;
    }
    return s->sync_error.code == 0 && s->status != NULL && s->now_ms < s->status->issued_ms + START_MS;
}

static void explain_silence(const struct survey *s, struct survey_node *n)
{
    if (n->is_too_old) /* `why` names its release */
        return;

    if (n->clocks_differ) {
        (void)snprintf(
            n->why, sizeof(n->why),
            "its certificate is not valid now. Either its clock differs from this machine's, or it could not "
            "renew the certificate because its HSM has failed or its disk is full. Read `journalctl -u "
            "enfilade-node` there, and compare the clocks. After correcting a clock, wait five minutes");
        return;
    }

    if (n->has_no_address) {
        (void)snprintf(n->why, sizeof(n->why),
                       "this machine could not look up %s, so the node may well work; check that name, and this "
                       "machine's name servers",
                       n->entry->addresses[0]);
        return;
    }

    size_t peer_count = 0;
    for (size_t i = 0; i < s->node_count; i++)
        peer_count += bytes_is(survey_nodes_link(&s->nodes[i], n), "connected");

    const bool is_new = may_be_new(s, n);
    n->is_awaited = is_new && (n->entry->roles & NODE_HSM) != 0;
    if (is_new)
        (void)snprintf(n->why, sizeof(n->why),
                       "%s does not answer. A node that was just added starts by "
                       "itself within a minute. Otherwise run `enfilade node start` there",
                       n->entry->addresses[0]);
    else if (peer_count == 0)
        (void)snprintf(n->why, sizeof(n->why),
                       "%s does not answer; run `enfilade node start` there. If its host is lost, restore or replace "
                       "it (manual: Back up, restore and replace nodes)",
                       n->entry->addresses[0]);
    else
        (void)snprintf(n->why, sizeof(n->why),
                       "%s does not answer from here, but %zu other node%s connected to it; check the firewall and "
                       "the address for workloads. If it has just failed, they notice within a minute",
                       n->entry->addresses[0], peer_count, peer_count == 1 ? " is" : "s are");
}

static enum survey_node_state set_why(struct survey_node *n, enum survey_node_state state, const char *lead,
                                      struct bytes text)
{
    (void)snprintf(n->why, sizeof(n->why), "%s%.*s", lead, (int)text.len, text.len > 0 ? (const char *)text.p : "");
    return state;
}

static enum survey_node_state reported_state(struct survey_node *n)
{
    if (n->view != NULL && n->view->view.is_catching_up != 0)
        return set_why(n, SURVEY_REFUSING, "it is catching up with the other nodes", BYTES_NONE);
    if (n->status == NULL)
        return SURVEY_UNKNOWN; /* `why` has the error of the request */

    static const enum survey_node_state states[] = {
        [OBSTACLE_NONE] = SURVEY_SERVING, [OBSTACLE_SOME] = SURVEY_UNCONFIRMED, [OBSTACLE_ALL] = SURVEY_REFUSING};
    const struct obstacle o = obstacle_find(&n->status->status, n->health != NULL ? &n->health->health : NULL);
    return set_why(n, states[o.refuses], o.what, o.detail);
}

/* A node that cannot report its state, as with a wrong clock, may still have told its peers of a fault. */
static enum survey_node_state state_by_peers(const struct survey *s, struct survey_node *n)
{
    for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++) {
        const struct bytes why = survey_nodes_no_cosign(other, n);
        if (why.len > 0)
            return set_why(n, SURVEY_REFUSING, "its peers report that ", why);
    }
    return SURVEY_UNKNOWN;
}

static enum survey_node_state state_of(const struct survey *s, struct survey_node *n, const struct cli_list *without)
{
    struct bytes name = bytes_str(n->entry->name);
    if (s->status != NULL && status_revokes(s->status, REVOKED_NODE, name))
        return set_why(n, SURVEY_REVOKED, "replace it, or remove it from the roster", BYTES_NONE);
    if (word_list_has(without->at, without->count, n->entry->name))
        return set_why(n, SURVEY_EXCLUDED, "--without treats it as lost", BYTES_NONE);

    if (!n->is_reachable) {
        explain_silence(s, n);
        return SURVEY_UNREACHABLE;
    }

    enum survey_node_state state = reported_state(n);
    if (state == SURVEY_UNKNOWN)
        state = state_by_peers(s, n);

    /* Workloads avoid a halted node even if that node has not received the status. */
    if (state != SURVEY_REFUSING && s->status != NULL && status_halts(s->status, name, BYTES_NONE))
        return set_why(n, SURVEY_REFUSING, "the status halts it", BYTES_NONE);
    return state;
}

static bool is_among(const struct survey_node *n, const struct note_key *mirrors, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (str_equal(mirrors[i].name, n->entry->mirror.name))
            return true;
    return false;
}

/* If the author has not reported its links, the other end knows best. */
static bool is_linked(const struct survey_node *author, const struct survey_node *mirror)
{
    if (author->audit != NULL)
        return is_connected_to(author, mirror);
    return mirror->audit != NULL ? is_connected_to(mirror, author) : mirror->is_reachable;
}

/* A mirror counts if it is connected and would cosign, even if its port for workloads does not answer. */
static void count_mirrors(const struct survey *s, struct survey_node *n, struct impact_node *ret)
{
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    size_t count =
        (n->entry->roles & NODE_HSM) != 0 ? roster_mirrors(s->roster, bytes_str(n->entry->name), mirrors) : 0;

    n->mirror_count = (unsigned)count;
    *ret = (struct impact_node){.serves = n->state <= SURVEY_UNKNOWN, .mirror_count = (unsigned)count};
    enum audit_level strongest = audit_levels_strongest(audit_levels_in_force(s->remote->shelf));
    n->mirrors_needed = impact_need(ret, strongest == AUDIT_LOCAL ? AUDIT_CONFIRMED : strongest);

    for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++) {
        if (!is_among(other, mirrors, count) || other->state == SURVEY_EXCLUDED)
            continue;

        const bool is_connected = is_linked(n, other);
        n->mirrors_connected += is_connected;
        if (!is_connected && n->unconnected_count < count)
            n->unconnected[n->unconnected_count++] = other;
        if (is_connected && !has_unusable_copy(other, n) && survey_nodes_no_cosign(n, other).len == 0 &&
            ret->have < count)
            ret->cosigners[ret->have++] = (uint32_t)(other - s->nodes);
    }
}

static void find_signer(struct survey *s)
{
    for (const struct survey_node *n = s->nodes; n < s->nodes + s->node_count; n++) {
        size_t count = 0;
        if (n->view == NULL || n->view->view.signer.len == 0)
            continue;

        for (const struct survey_node *other = s->nodes; other < s->nodes + s->node_count; other++)
            count += other->view != NULL && bytes_equal(other->view->view.signer, n->view->view.signer);
        if (count >= s->remote->majority) {
            WORDS_COPY_BYTES(s->signer, n->view->view.signer);
            return;
        }
    }
}

static int check_access(const struct survey *s, const struct cli_list *without, struct err *err)
{
    for (size_t i = 0; i < without->count; i++)
        if (survey_nodes_find(s, without->at[i]) == NULL)
            return err_set(err, ERR_USAGE, "--without: the roster has no node '%.70s'", without->at[i]);

    for (size_t i = 0; i < s->node_count; i++)
        if (s->nodes[i].view != NULL)
            return 0;
    if (s->sync_error.code == 0 || s->sync_error.code == ERR_UNAVAILABLE)
        return 0;
    return err_set(err, s->sync_error.code, "%s", s->sync_error.text);
}

static void take_states(struct survey *s, const struct cli_list *without)
{
    ask(s, MESSAGE_STATUS_GET, MESSAGE_STATUS, offsetof(struct survey_node, status));
    ask(s, MESSAGE_HEALTH_GET, MESSAGE_HEALTH, offsetof(struct survey_node, health));
    ask(s, MESSAGE_AUDIT_GET, MESSAGE_AUDIT, offsetof(struct survey_node, audit));

    for (size_t i = 0; i < s->node_count; i++)
        s->nodes[i].state = state_of(s, &s->nodes[i], without);
    for (size_t i = 0; i < s->node_count; i++)
        count_mirrors(s, &s->nodes[i], &s->impact[i]);
}

int survey_nodes_take(struct survey *s, const struct cli_list *without, struct err *err)
{
    TRY(take_settled_views(s, err));
    TRY(check_access(s, without, err));
    take_states(s, without);

    ask(s, MESSAGE_ENDINGS_GET, MESSAGE_ENDINGS, offsetof(struct survey_node, endings));
    ask(s, MESSAGE_EXPOSURES_GET, MESSAGE_EXPOSURES, offsetof(struct survey_node, exposures));
    find_signer(s);
    return 0;
}

static void ask_early(struct remote *r, enum message_type type, enum message_type expected)
{
    const struct message question = question_of(type);
    remote_early_ask(r, &question, expected, r->count);
}

void survey_nodes_ask_early(struct remote *r)
{
    ask_early(r, MESSAGE_STATUS_GET, MESSAGE_STATUS);
    ask_early(r, MESSAGE_HEALTH_GET, MESSAGE_HEALTH);
    ask_early(r, MESSAGE_AUDIT_GET, MESSAGE_AUDIT);
}

int survey_nodes_take_brief(struct survey *s, struct err *err)
{
    s->is_brief = true;
    s->now_ms = clock_system_now_ms();
    TRY(list_nodes(s, err));

    struct err *errors = alloc_in(&s->memory, s->node_count, sizeof(*errors));
    for (size_t i = 0; i < s->node_count; i++) {
        errors[i] = s->remote->nodes[i]->err;
        s->nodes[i].is_reachable = true;
    }

    take_states(s, &(struct cli_list){.count = 0});
    for (size_t i = 0; i < s->node_count; i++)
        s->remote->nodes[i]->err = errors[i];
    return 0;
}
