/* change_repair: pairs removed nodes with added ones, and asks common/admission which shares can follow. */
#include "orchestrator/admin/change/change_repair.h"
#include "common/admission/holders.h"
#include "common/admission/tolerance.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/documents/former_nodes.h"
#include "common/documents/policy_end.h"
#include "common/documents/roster_successors.h"
#include "common/documents/shelf_team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/guard/guard_nodes.h"
#include "orchestrator/admin/versions/versions.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <string.h>

/* ---- the nodes */

static bool is_missing_from(const struct document *roster, const struct roster_node *n)
{
    return n != NULL && (n->roles & NODE_HSM) != 0 && roster_find(roster, bytes_str(n->name)) == NULL;
}

/* Counts the HSM nodes among the first `count` of `from` that `other` lacks. */
static size_t count_missing(const struct document *from, size_t count, const struct document *other)
{
    size_t missing = 0;
    for (size_t i = 0; i < count; i++)
        missing += is_missing_from(other, &from->roster.nodes[i]);
    return missing;
}

/* The pairs are allocated in `memory`. Without memory there are none, and no repair is predicted. */
static size_t find_pairs(const struct change *c, struct arena *memory, struct successor_pair **ret)
{
    size_t count = 0;
    (void)!roster_successors_pair(&change_roster(c, 0)->roster, &change_last_roster(c)->roster, memory, ret, &count,
                                  NULL);
    return count;
}

const struct roster_node *change_repair_successor(const struct change *c, const char *node)
{
    const struct document *before = change_roster(c, 0), *after = change_last_roster(c);
    if (!is_missing_from(after, roster_find(before, bytes_str(node))))
        return NULL;

    const struct roster_node *found = NULL;
    struct successor_pair *pairs = NULL;
    CLEANUP(arena_done) struct arena memory = {.first = NULL};
    const size_t count = find_pairs(c, &memory, &pairs);
    for (size_t i = 0; i < count; i++)
        if (found == NULL || str_equal(pairs[i].replaced, node))
            found = roster_find(after, bytes_str(pairs[i].successor));

    return found;
}

static bool removes_replaced_node(const struct change *c, size_t phase)
{
    const struct document *before = change_roster(c, phase);
    return count_missing(before, before->roster.count, change_roster(c, 0)) > 0 &&
           count_missing(before, before->roster.count, change_roster(c, phase + 1)) > 0;
}

size_t change_repair_phase(const struct change *c)
{
    size_t phase = 0;
    while (phase < c->phase_count && !removes_replaced_node(c, phase))
        phase++;
    return phase;
}

bool change_repair_is_incoming(const struct roster *roster, const char *node)
{
    for (size_t i = 0; i < roster->successor_count; i++)
        if (str_equal(roster->successors[i].successor, node) &&
            former_nodes_find_hsm(roster, roster->successors[i].replaced) != NULL)
            return true;
    return false;
}

bool change_repair_awaits(const struct change *c, const struct roster_node *n)
{
    const struct roster_node *successor = change_repair_successor(c, n->name);
    for (size_t phases = 1; successor != NULL && phases < c->phase_count; phases++)
        if (!is_missing_from(change_roster(c, phases), n) && !is_missing_from(change_roster(c, phases), successor))
            return true;
    return false;
}

bool change_repair_removes_early(const struct change *c, const struct roster_node *n)
{
    return change_repair_successor(c, n->name) != NULL && !change_repair_awaits(c, n) &&
           !change_repair_is_incoming(&change_roster(c, 0)->roster, n->name);
}

/* Tries the node's own successor, and then the other added nodes. The error is that of the first. `real` has the
 * envelope's history, which a predicted one lacks. */
static int find_route(struct change_repairs *r, const struct chain_world *w, const struct document *real, size_t stage,
                      const struct envelope_member *m, struct repair_route *ret, struct err *err)
{
    const struct roster *roster = &w->roster->roster;
    const struct chain_world real_world = {w->policy, real, w->roster, w->status};
    if (r->pairs == NULL)
        r->pair_count = find_pairs(r->change, &r->pair_memory, &r->pairs);

    for (size_t i = 0; i <= roster->count; i++) {
        const struct roster_node *n = i == 0 ? change_repair_successor(r->change, m->node) : &roster->nodes[i - 1];
        struct err *why = i == 0 ? err : NULL;
        if (!is_missing_from(change_roster(r->change, 0), n))
            continue;

        const struct successor_request request = {.stage = stage,
                                                  .slot = m->slot,
                                                  .successor = n->name,
                                                  .past = remote_rosters_past(&r->rosters, r->remote),
                                                  .planned = r->pairs,
                                                  .planned_count = r->pair_count};
        if (repair_route_first(w, &request, clock_system_now_ms(), ret, why) == 0 &&
            successor_check_holders(&real_world, &request, why) == 0)
            return 0;
    }
    return ERR_CHAIN;
}

/* Returns a shallow copy of the status that names only w's policy, with *entry as its list. */
static struct document status_naming_policy(const struct chain_world *w, struct status_entry *entry)
{
    *entry = (struct status_entry){.type = DOCUMENT_POLICY, .version = w->policy->version};
    memcpy(entry->name, w->policy->policy.name, sizeof(entry->name));
    memcpy(entry->hash, w->policy->hash, HASH_LEN);

    struct document status = *w->status;
    status.status.documents = entry;
    status.status.document_count = 1;
    return status;
}

/* ---- holding a phase back */

struct holding {
    struct change_repairs *repairs;
    const struct shelf *shelf;
    const struct document *next_roster;
    struct err obstacle; /* the first one that delays a repair; code 0 if there is none */
    bool may_close;      /* some version would close, or depend on an unverified share */
};

static bool is_removed(const void *arg, const char *node)
{
    const struct holding *h = arg;
    return is_missing_from(h->next_roster, roster_find(shelf_roster(h->shelf), bytes_str(node)));
}

/* Could the share move once nothing is halted, revoked, expired or objected to? Only an end date is final. */
static bool is_movable_later(const struct holding *h, const struct chain_world *w, size_t stage,
                             const struct envelope_member *m)
{
    CLEANUP(arena_done) struct arena memory = {0};
    struct status_entry entry;
    struct document status = status_naming_policy(w, &entry), policy = *w->policy, roster = *w->roster;
    status.status.halt_count = 0;
    status.status.revocation_count = 0;
    status.expires_ms = UINT64_MAX;
    roster.expires_ms = UINT64_MAX;
    if (policy_end_ms(w->policy) == 0)
        policy.expires_ms = UINT64_MAX;
    policy.policy.owner_objects = alloc_in(&memory, policy.policy.owner_count + 1, sizeof(bool));

    struct repair_route route;
    const struct chain_world later = {&policy, w->envelope, &roster, &status};
    return find_route(h->repairs, &later, w->envelope, stage, m, &route, NULL) == 0;
}

/* The halt of a removed policy never ends, and an owner who has left signs nothing, so there must be another way. */
static void note_obstacle(struct holding *h, const struct chain_world *w, const char *node, const struct err *why)
{
    (void)err_set(
        &h->obstacle, ERR_BUSY,
        "waiting, because the shares of %s cannot move yet: %.200s. That concerns version %" PRIu64
        " of %s, and `enfilade repair` says how to go on. If nobody needs such versions, run `enfilade change "
        "apply --skip-repair` on a signer's host, which lists what it gives up",
        node, why->text, w->envelope->version, printed_secret(w->envelope));
}

/* ERR_BUSY if the share can move now. It notes why a share can move only later. */
static int check_share(struct holding *h, const struct chain_world *w, size_t stage, const struct envelope_member *m,
                       struct err *err)
{
    const struct envelope *e = &w->envelope->envelope;
    struct repair_route route;
    struct err why = {.code = 0};
    if (find_route(h->repairs, w, w->envelope, stage, m, &route, &why) == 0 &&
        shelf_team_check_policy(h->shelf, w->policy, e->owner, e->secret_name, &why) == 0)
        return err_set(err, ERR_BUSY, "waiting for `enfilade repair` to move the shares of %s", m->node);

    if (h->obstacle.code == 0 && is_movable_later(h, w, stage, m))
        note_obstacle(h, w, m->node, &why);
    return 0;
}

/* A share that must move already is that of a revoked node, which leaves at once. */
static int check_shares_moved(struct holding *h, const struct chain_world *w, struct err *err)
{
    struct tolerance_members now, next;
    struct tolerance_question q = {{w->roster, w->status, NULL}, .envelope = w->envelope};
    (void)tolerance_of_envelope(&q, &now);
    q.network.roster = h->next_roster;
    (void)tolerance_of_envelope(&q, &next);

    const struct envelope *e = &w->envelope->envelope;
    for (size_t s = 0; s < e->stage_count; s++)
        for (size_t i = 0; i < e->stages[s].count; i++)
            if ((next.must_move[s] & ~now.must_move[s] & 1u << i) != 0)
                TRY(check_share(h, w, s, &e->stages[s].members[i], err));
    return 0;
}

static int check_stays_open(struct holding *h, const struct chain_world *w, struct err *err)
{
    const char *name = printed_secret(w->envelope);
    if (holders_suffice(w->envelope, w->roster, w->status) && !holders_suffice(w->envelope, h->next_roster, w->status))
        return err_set(err, ERR_BUSY, "waiting, because secret %s would close; `enfilade repair --dry-run` says why",
                       name);

    const struct envelope_member *unverified = NULL;
    const char *node = holders_find_needed(w->envelope, is_removed, h, &unverified);
    if (node != NULL)
        return err_set(err, ERR_BUSY,
                       "waiting for a workload to open secret %s, which needs %s until the share that was "
                       "rebuilt for %s is verified",
                       name, node, unverified->node);
    return 0;
}

/* If the status names a version that has not arrived, the newest one that is here takes its place. */
static const struct document *find_policy(const struct shelf *s, struct bytes name)
{
    const struct document *policy = shelf_policy_in_force(s, name);
    if (policy == NULL && status_find_entry(&shelf_last_status(s)->status, DOCUMENT_POLICY, name) != NULL)
        return shelf_find(s, DOCUMENT_POLICY, name);
    return policy;
}

/* Returns false if the version's policy allows no repair. */
static bool find_world(const struct holding *h, const struct document *envelope, struct chain_world *ret)
{
    *ret = (struct chain_world){find_policy(h->shelf, bytes_str(envelope->envelope.policy_name)), envelope,
                                shelf_roster(h->shelf), shelf_last_status(h->shelf)};
    return ret->policy != NULL && ret->policy->policy.repair.is_allowed;
}

static int check_layout(void *holding, struct document *sample, struct err *err)
{
    struct holding *h = holding;
    struct chain_world w;
    if (!find_world(h, sample, &w))
        return 0;

    h->may_close |= check_stays_open(h, &w, NULL) != 0;
    return check_shares_moved(h, &w, err);
}

static int check_current(void *holding, const struct stored_version *v, struct err *err)
{
    struct chain_world w;
    return find_world(holding, v->envelope, &w) ? check_stays_open(holding, &w, err) : 0;
}

/* The shares of a version must move in whatever state it is, so one of each layout is enough. But no workload may ever
 * open another version than the current one, and so verify its rebuilt share. */
static int check_versions(struct holding *h, struct remote *r, struct err *err)
{
    const struct versions_query q = {r, .scope = VERSIONS_CURRENT, .is_repeated = true, .arg = h};
    struct err why = {.code = 0};
    int rc = versions_each_layout(&q, check_layout, &why);
    if (rc == 0 && h->may_close && h->obstacle.code == 0)
        rc = versions_each(&q, check_current, &why);

    if (rc == 0)
        return 0;
    if (rc == ERR_BUSY)
        return err_set(err, rc, "%s", why.text);
    return err_set(err, ERR_BUSY,
                   "waiting, because the stored versions could not be checked: %.400s. `enfilade change apply "
                   "--skip-repair` applies the change anyway",
                   why.text);
}

static bool serves(struct remote *r, struct guard_nodes *nodes, const struct document *roster,
                   const struct roster_node *n)
{
    const struct guard_question now = {.documents = &(struct loader){.shelf = r->shelf, .remote = r},
                                       .before.roster = roster};
    if (nodes->count == 0) /* it fails only without memory, when the answers of the connected nodes are in already */
        (void)!guard_nodes_ask(&now, nodes, &(struct err){0});
    return guard_nodes_serves(nodes, roster, shelf_last_status(r->shelf), n);
}

static const char *find_returned(struct remote *r, const struct change *c, size_t first, size_t end)
{
    if (r == NULL || !change_repair_is_allowed(r->shelf))
        return NULL;

    const struct document *roster = change_roster(c, first);
    CLEANUP(guard_nodes_done) struct guard_nodes nodes = {.count = 0};
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++)
        if (is_missing_from(change_roster(c, end), n) && change_repair_removes_early(c, n) &&
            serves(r, &nodes, roster, n))
            return n->name;
    return NULL;
}

int change_repair_check_down(struct remote *r, const struct change *c, size_t first, size_t end, bool is_posted,
                             struct err *err)
{
    const char *returned = find_returned(r, c, first, end);
    if (returned == NULL)
        return 0;

    struct description cancelling = {""};
    if (is_posted && first == 0)
        description_add(&cancelling, "", "Run `enfilade change cancel %s`. ", c->id);
    return err_set(err, ERR_BUSY,
                   "%s works again, and would be removed before its shares have moved. %.100sThe proposer runs their "
                   "command again, and that change keeps %s until the repair",
                   returned, cancelling.text, returned);
}

/* The signers have read that the new node takes the old one's place, as a member and as a mirror. */
static int check_successors(struct remote *r, const struct change *c, size_t phase, struct err *err)
{
    const struct document *roster = change_roster(c, phase);
    CLEANUP(guard_nodes_done) struct guard_nodes nodes = {.count = 0};
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++) {
        const bool is_revoked = status_revokes(shelf_last_status(r->shelf), REVOKED_NODE, bytes_str(n->name));
        if (is_revoked || !is_missing_from(change_roster(c, phase + 1), n) || !change_repair_awaits(c, n))
            continue;

        const struct roster_node *successor = change_repair_successor(c, n->name);
        if (!serves(r, &nodes, roster, successor))
            return err_set(err, ERR_BUSY, "waiting, because the new node %s does not serve", successor->name);
    }
    return 0;
}

int change_repair_check_phase(struct remote *r, const struct change *c, size_t phase, struct err *err)
{
    if (!change_repair_is_allowed(r->shelf))
        return 0;

    TRY(change_repair_check_down(r, c, phase, phase + 1, true, err));
    if (!removes_replaced_node(c, phase))
        return 0;

    struct change_repairs repairs = {.change = c, .remote = r};
    struct holding h = {.repairs = &repairs, .shelf = r->shelf, .next_roster = change_roster(c, phase + 1)};
    int rc = check_versions(&h, r, err);
    if (rc == 0 && repairs.rosters.has_failed) /* without them, a possible repair can look forbidden */
        rc = err_set(err, ERR_BUSY, "waiting for a node to send the past rosters");
    change_repair_done(&repairs);
    TRY(rc);

    /* An obstacle is reported only once the repairs that are possible have been made. */
    if (h.obstacle.code != 0)
        return err_set(err, ERR_BUSY, "%s", h.obstacle.text);
    return check_successors(r, c, phase, err);
}

static void note_policy(void *arg, struct document *d)
{
    bool *is_allowed = arg;
    *is_allowed = *is_allowed || (d->type == DOCUMENT_POLICY && d->policy.repair.is_allowed);
}

bool change_repair_is_allowed(const struct shelf *s)
{
    bool is_allowed = false;
    shelf_each(s, note_policy, &is_allowed);
    return is_allowed;
}

/* ---- predicting */

static void *copy_of(struct arena *memory, const void *from, size_t count, size_t size)
{
    return alloc_copy(memory, BYTES(from, count * size));
}

/* The copy has no records, and its members may be changed. */
static struct document *copy_envelope(struct arena *memory, const struct document *from)
{
    struct document *d = copy_of(memory, from, 1, sizeof(*from));

    struct envelope *e = &d->envelope;
    d->original = NULL;
    e->repairs.count = 0;
    e->stages = copy_of(memory, e->stages, e->stage_count, sizeof(*e->stages));
    e->sharings = copy_of(memory, e->sharings, e->sharing_count, sizeof(*e->sharings));

    for (size_t i = 0; i < e->sharing_count; i++)
        e->sharings[i].stages = &e->stages[e->sharings[i].stages - from->envelope.stages];

    for (size_t i = 0; i < e->stage_count; i++)
        e->stages[i].members =
            copy_of(memory, e->stages[i].members, e->stages[i].count, sizeof(struct envelope_member));
    return d;
}

static int predict_share(struct change_repairs *r, const struct chain_world *w, const struct repair_route *route,
                         struct envelope_member *m, struct err *err)
{
    struct repair_record record;
    TRY(consent_list_add(&r->consents, w, route, 0, err));

    r->share_count++;
    r->unverified_count += !repair_route_record(w, route, &record);
    r->wait_ms = max_u64(r->wait_ms, w->policy->policy.repair.wait_ms);

    memcpy(m->node, record.member.node, sizeof(m->node));
    memcpy(m->seal, record.member.seal, sizeof(m->seal));
    m->profile = record.member.profile;
    return 0;
}

static int predict(struct change_repairs *r, struct chain_world w, const struct document **ret, struct err *ret_why,
                   struct err *err)
{
    const struct document *real = w.envelope;
    struct document *copy = copy_envelope(&r->memory, real);

    w.envelope = copy;
    for (size_t s = 0; s < copy->envelope.stage_count; s++)
        for (size_t i = 0; i < copy->envelope.stages[s].count; i++) {
            struct envelope_member *m = &copy->envelope.stages[s].members[i];
            if (change_repair_successor(r->change, m->node) == NULL)
                continue;

            struct repair_route route;
            struct err why = {.code = 0};
            if (find_route(r, &w, real, s, m, &route, &why) == 0) {
                TRY(predict_share(r, &w, &route, m, err));
                *ret = copy;
            } else if (ret_why->code == 0) {
                *ret_why = why;
            }
        }
    return 0;
}

int change_repair_predict(struct change_repairs *r, const struct chain_world *w, const struct document **ret,
                          struct err *ret_why, struct err *err)
{
    /* The status need not name the policy yet, so the prediction uses a copy that does. */
    struct status_entry active;
    const struct document status = status_naming_policy(w, &active);

    arena_done(&r->memory);
    *ret = w->envelope;
    TRY(predict(r, (struct chain_world){w->policy, w->envelope, w->roster, &status}, ret, ret_why, err));
    r->impossible_count += ret_why->code != 0;
    return 0;
}

void change_repair_describe(const struct change_repairs *r, struct change_words *w)
{
    const size_t phase = change_repair_phase(r->change);
    w->repairs_nothing = r->share_count == 0 && r->impossible_count > 0;
    if (r->share_count == 0)
        return;

    if (w->is_short)
        change_words_add(
            w, WORDS_REPAIR,
            "When the new nodes have started, run `enfilade repair`, which gives them the old nodes' shares.");
    else
        change_words_add(w, WORDS_REPAIR,
                         "After step %zu, run `enfilade repair`. Shares that it gives to the new nodes: %zu.", phase,
                         r->share_count);
    if (phase < r->change->phase_count && !w->is_short)
        change_words_add(w, WORDS_REPAIR, "Step %zu waits until the repair is done.", phase + 1);
    if (r->wait_ms > 0)
        change_words_add(w, WORDS_REPAIR, "Owners have up to %" PRIu64 " seconds after the consents to object.",
                         r->wait_ms / 1000);
    if (r->unverified_count > 0)
        change_words_add(w, WORDS_REPAIR, "Shares that stay unverified until a workload opens their secret: %zu.",
                         r->unverified_count);

    for (size_t i = 0; !w->is_short && i < r->consents.count; i++) {
        const struct wanted_consent *c = r->consents.at[i];
        CLEANUP(buf_done) struct buf command = {.max = (size_t)CONSENT_ARGUMENTS_MAX * CONSENT_WORD_MAX};
        consent_list_write_command(c, &command);
        change_words_add(w, WORDS_REPAIR, "Operator %s compares the key hashes, and consents on the host of %s: `%s`",
                         c->operator_, c->node, buf_cstr(&command) != NULL ? buf_cstr(&command) : "");
    }
}

void change_repair_done(struct change_repairs *r)
{
    consent_list_done(&r->consents);
    remote_rosters_done(&r->rosters);
    arena_done(&r->pair_memory);
    arena_done(&r->memory);
}
