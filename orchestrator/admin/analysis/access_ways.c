/* access_ways: lists the ways in a table. Within one effect, a way that needs fewer powers comes first. */
#include "orchestrator/admin/analysis/access_ways.h"
#include "common/base/macros.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/analysis/policy_first.h"
#include <string.h>

/* ---- what a group has */

static bool has_role(const struct access_question *q, enum role role)
{
    const struct document *root = q->access->network->root;
    if (root == NULL)
        return false;

    unsigned count = 0;
    for (size_t i = 0; i < root->root.role[role].count; i++)
        count += access_group_has_key(q->group, root->root.role[role].keys[i].public);
    return count >= root->root.role[role].threshold;
}

static bool has_or_appoints(const struct access_question *q, enum role role)
{
    return has_role(q, role) || has_role(q, ROLE_ROOT);
}

struct shares {
    unsigned own, others; /* a member that has left the roster is in neither */
    unsigned known;       /* the own ones, and those that the group has kept from earlier nodes */
};

static bool lists_node(const struct roster *roster, const char *name)
{
    for (size_t i = 0; i < roster->count; i++)
        if (str_equal(roster->nodes[i].name, name))
            return true;
    return false;
}

/* A change removes a running node only after its shares have moved to its successor. */
static const char *holder_of(const struct access *a, const char *member)
{
    const struct roster *before = a->network->before_repairs, *after = a->network->roster;
    if (before == NULL || !a->policy->repair.is_allowed || !lists_node(before, member) || lists_node(after, member))
        return member;

    for (size_t i = after->successor_count; i-- > 0;)
        if (str_equal(after->successors[i].replaced, member))
            return after->successors[i].successor;
    return member;
}

/* A revoked node serves no walk, but keeps its shares. */
static struct shares count_shares(const struct access_question *q, const struct envelope_stage *stage)
{
    const struct roster *roster = q->access->network->roster;
    struct shares count = {0, 0, 0};
    if (roster == NULL)
        return count;

    for (size_t k = 0; k < stage->count; k++) {
        const char *holder = holder_of(q->access, stage->members[k].node);
        bool is_known = access_has_former_share(q->access, q->group, &stage->members[k]);
        for (size_t i = 0; i < roster->count; i++) {
            if (!str_equal(holder, roster->nodes[i].name))
                continue;
            const bool is_own = access_group_has_name(q->group, roster->nodes[i].operator_);
            count.own += is_own;
            count.others += !is_own;
            is_known |= is_own;
        }
        count.known += is_known;
    }
    return count;
}

bool access_ways_has_member(const struct access *a, const struct envelope *e, const struct access_group *g)
{
    const struct access_question q = {.access = a, .envelope = e, .group = g};
    for (size_t i = 0; i < e->stage_count; i++)
        if (count_shares(&q, &e->stages[i]).known > 0)
            return true;
    return false;
}

static unsigned count_recovery_shares(const struct access_question *q)
{
    unsigned count = 0;
    for (size_t i = 0; i < q->envelope->recovery.count; i++)
        count += access_group_has_name(q->group, q->envelope->recovery.shares[i].name);
    return count;
}

/* ---- reading */

/* An envelope opens under the templates that it is sealed for. */
static bool passes(const struct access_question *q, struct access_powers powers)
{
    const struct policy *p = q->access->policy;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++)
        if ((q->envelope == NULL || envelope_sharing(q->envelope, t->name) != NULL) &&
            access_passes(q->access, t, powers))
            return true;
    return false;
}

static bool by_anybody(const struct access_question *q)
{
    return passes(q, (struct access_powers){.has_ca = false});
}

static bool by_device_ca(const struct access_question *q)
{
    return passes(q, (struct access_powers){.has_ca = true});
}

static bool by_issuer(const struct access_question *q)
{
    return passes(q, (struct access_powers){.has_ca = true, .has_issuer = true});
}

static bool by_fleet_key(const struct access_question *q)
{
    return passes(q, (struct access_powers){.has_ca = true, .has_fleet_key = true});
}

static bool by_verifier(const struct access_question *q)
{
    return passes(q, (struct access_powers){.has_ca = true, .has_verifier = true});
}

static bool by_own_keys(const struct access_question *q)
{
    return !by_device_ca(q) && passes(q, (struct access_powers){.has_ca = true, .group = q->group});
}

static bool by_inventory(const struct access_question *q)
{
    return has_role(q, ROLE_INVENTORY) &&
           passes(q, (struct access_powers){.has_ca = true, .has_inventory = true, .group = q->group});
}

static bool by_root(const struct access_question *q)
{
    return has_role(q, ROLE_ROOT) &&
           passes(q, (struct access_powers){.has_ca = true, .has_root = true, .group = q->group});
}

struct build_search {
    const struct access_question *question;
    bool has_signers, has_pcr11_key;
};

static void check_builds(void *arg, const struct reference *want)
{
    struct build_search *s = arg;
    const struct build_terms *t = want->builds;
    const unsigned count = access_count_signers(s->question->access, s->question->group, t->signers, t->signer_count);
    s->has_signers |= t->signer_count > 0 && count >= t->threshold;
    s->has_pcr11_key |= t->pcr11_key_count > 0;
}

static struct build_search search_builds(const struct access_question *q)
{
    struct build_search s = {.question = q};
    for (size_t i = 0; i < q->access->policy->stage_count; i++)
        evidence_each_with_builds(&q->access->policy->stages[i].factors, check_builds, &s);
    return s;
}

static bool by_build(const struct access_question *q)
{
    return search_builds(q).has_signers;
}

static bool by_pcr11_key(const struct access_question *q)
{
    return search_builds(q).has_pcr11_key;
}

/* For each stage, the group needs either enough shares or its factors. */
static bool opens_sharing(const struct access_question *q, const struct envelope_sharing *sharing)
{
    const struct policy_template *t = policy_template(q->access->policy, sharing->template);
    const struct access_powers powers = {.has_ca = true,
                                         .has_inventory = has_role(q, ROLE_INVENTORY),
                                         .has_root = has_role(q, ROLE_ROOT),
                                         .group = q->group};

    bool uses_shares = false;
    for (size_t i = 0; i < sharing->stage_count; i++) {
        if (count_shares(q, &sharing->stages[i]).known >= sharing->stages[i].need)
            uses_shares = true;
        else if (t == NULL || i >= t->stage_count || !access_passes_stage(q->access, &t->stages[i], powers))
            return false;
    }
    return uses_shares;
}

static bool by_shares(const struct access_question *q)
{
    if (q->envelope == NULL)
        return false;

    for (size_t i = 0; i < q->envelope->sharing_count; i++)
        if (opens_sharing(q, &q->envelope->sharings[i]))
            return !by_device_ca(q); /* otherwise the shares add nothing */
    return false;
}

/* An owner who has stronger templates to choose from, and seals for one that needs a single node, accepts this. */
static bool by_single_share(const struct access_question *q)
{
    if (q->envelope == NULL || q->access->policy->template_count < 2)
        return false;

    const struct envelope_sharing *weakest = &q->envelope->sharings[0];
    return weakest->stage_count == 1 && weakest->stages[0].need == 1 && opens_sharing(q, weakest) && by_shares(q);
}

static bool by_next_shares(const struct access_question *q)
{
    const bool is_token_key = q->envelope != NULL && q->envelope->key.use != KEY_USE_NONE;
    return !is_token_key &&
           by_shares(&(struct access_question){.access = q->access, .envelope = q->access->next, .group = q->group});
}

static bool by_next_shares_beside_keys(const struct access_question *q)
{
    return policy_first_is_for_keys(q->access->policy) && by_next_shares(q);
}

/* A token key is not split. Each member of the last stage has all of it. */
static struct shares count_token_keys(const struct access_question *q)
{
    const struct envelope *e = q->envelope;
    if (e == NULL || e->key.use == KEY_USE_NONE)
        return (struct shares){0, 0, 0};
    return count_shares(q, &e->stages[e->stage_count - 1]);
}

static bool by_token_key(const struct access_question *q)
{
    return count_token_keys(q).own > 0;
}

static bool by_former_token_key(const struct access_question *q)
{
    return count_token_keys(q).known > 0;
}

static bool by_recovery(const struct access_question *q)
{
    const struct policy_recovery *all = &q->access->policy->recovery;
    unsigned count = 0;
    if (q->envelope != NULL)
        return q->envelope->recovery.count > 0 && count_recovery_shares(q) >= q->envelope->recovery.need;

    for (size_t i = 0; i < all->count; i++)
        count += access_group_has_name(q->group, all->keys[i].name);
    return all->count > 0 && count >= all->need;
}

static bool by_owner(const struct access_question *q)
{
    const struct envelope *e = q->envelope;
    return e != NULL && access_has_holder(q->access, q->group, e->owner, e->secret_name) &&
           has_or_appoints(q, ROLE_POLICY);
}

static bool by_roster(const struct access_question *q)
{
    return has_role(q, ROLE_ROSTER);
}

static bool by_appointed_roster(const struct access_question *q)
{
    return has_role(q, ROLE_ROOT);
}

/* ---- destroying */

static bool by_erasing(const struct access_question *q)
{
    const struct envelope *e = q->envelope;
    bool opens = false;
    if (e == NULL || (e->recovery.count > 0 && e->recovery.count - count_recovery_shares(q) >= e->recovery.need))
        return false;

    for (const struct envelope_sharing *s = e->sharings; s < e->sharings + e->sharing_count; s++) {
        bool opens_now = true, opens_afterwards = true;
        for (const struct envelope_stage *stage = s->stages; stage < s->stages + s->stage_count; stage++) {
            const struct shares count = count_shares(q, stage);
            opens_now &= count.own + count.others >= stage->need;
            opens_afterwards &= count.others >= stage->need;
        }

        if (opens_afterwards)
            return false;
        opens |= opens_now;
    }
    return opens;
}

static bool has_own_stage(const struct access_group *group, const struct policy_template *t)
{
    for (const struct policy_stage *stage = t->stages; stage < t->stages + t->stage_count; stage++)
        if (stage->operator_count == 1 && access_group_has_name(group, stage->operators[0]))
            return true;
    return false;
}

/* No choice of members helps if every template reserves a stage for the group. */
static bool by_erasing_own_stage(const struct access_question *q)
{
    const struct policy *p = q->access->policy;
    for (size_t i = 0; i < p->template_count; i++)
        if (!has_own_stage(q->group, &p->templates[i]))
            return false;
    return p->recovery.count == 0 && by_erasing(q);
}

static bool by_erasing_token_key(const struct access_question *q)
{
    const struct envelope *e = q->envelope;
    if (e == NULL || e->key.use == KEY_USE_NONE)
        return false;

    const struct envelope_stage *last = &e->stages[e->stage_count - 1];
    return count_shares(q, last).own == last->count;
}

/* ---- halting */

static bool by_halt(const struct access_question *q)
{
    return has_or_appoints(q, ROLE_STATUS);
}

#define THRESHOLD_FIX(role) "Give the " role " role three holders and a threshold of 2"
#define OWNER_FIX "Give the policy role to people who own no secrets"

static const struct access_way ways[] = {
    {"anybody", ACCESS_READS, "anybody who can connect to the nodes", "because no stage asks for more",
     "Name the workloads in the policy, and require their evidence", by_anybody},
    {"device-ca", ACCESS_READS, "the holder of a device CA's key", "by issuing a certificate to their own machine",
     "Name the workloads in the policy, and require their evidence", by_device_ca},
    {"issuer", ACCESS_READS, "the issuer of the signed tokens", "by issuing a token to themselves",
     "Also require an enrolled workload or evidence from hardware", by_issuer},
    {"fleet", ACCESS_READS, "the holder of the fleet's provisioning key", "by certifying a TPM of their own",
     "Keep that key on the provisioning host, and limit the addresses with `policy new --fleet --networks`",
     by_fleet_key},
    {"verifier", ACCESS_READS, "the holder of a key in `keys`", "by signing false evidence",
     "Also require an enrolled workload", by_verifier},
    {"pcr11-keys", ACCESS_READS, "the holder of a key in `pcr11_keys`",
     "by signing code of their own that a workload then runs", "Use `builds` with a threshold of 2 instead",
     by_pcr11_key},
    {"signers", ACCESS_READS, NULL, "by signing the approvals or token keys for their own machine",
     "Require two signers in the policy", by_own_keys},
    {"inventory", ACCESS_READS, NULL, "by enrolling a machine of their own",
     THRESHOLD_FIX("inventory") ", or add `vouched` to the policy", by_inventory},
    {"root", ACCESS_READS, NULL, "by using their rights as administrators to enrol a machine of their own",
     THRESHOLD_FIX("root"), by_root},
    {"builds", ACCESS_READS, NULL, "by signing code of their own that a workload then runs",
     "Raise the `threshold` of `builds`", by_build},
    {"token-key", ACCESS_READS, NULL, "by asking the HSM of their node, without an approval or a log entry",
     "Give a key only to nodes whose operators may use it", by_token_key},
    {"former-token-key", ACCESS_READS, NULL, "by using the HSM or a backup of a node that they have operated",
     "Move its users to a new key, on a node that has had no other operator", by_former_token_key},
    {"shares", ACCESS_READS, NULL, "by using the share in their node",
     "Its weakest template needs only one node, and `secret put --weakest` leaves that out", by_single_share},
    {"shares", ACCESS_READS, NULL, "by using the shares in their nodes",
     "Add nodes of other operators, fit the policy to them (manual: Fit a policy to the network), rotate the keys of "
     "any "
     "node that had another operator, and store the secrets again. Their earlier versions keep their shares, so use "
     "new values",
     by_shares},
    {"recovery", ACCESS_READS, NULL, "by using their recovery keys",
     "Raise the `need` of `recovery`, and store the secrets again", by_recovery},
    {"rules", ACCESS_READS, NULL, "by signing a weaker policy as its owner and as the policy role", OWNER_FIX,
     by_owner},
    {"roster", ACCESS_READS_LATER, NULL, "by adding nodes of their own", THRESHOLD_FIX("roster"), by_roster},
    {"root-roster", ACCESS_READS_LATER, NULL, "by using their rights as administrators to add nodes of their own",
     THRESHOLD_FIX("root"), by_appointed_roster},
    {"next-shares", ACCESS_READS_LATER, NULL, "by using the shares that their nodes would get",
     "That policy is for signing keys, with which the operator of a key's node can sign alone. Put no ordinary secrets "
     "there",
     by_next_shares_beside_keys},
    {"next-shares", ACCESS_READS_LATER, NULL, "by using the shares that their nodes would get",
     "Put only trial values there until it needs nodes of several operators (manual: Fit a policy to the network)",
     by_next_shares},
    {"erase", ACCESS_DESTROYS, NULL, "by erasing the keys of their nodes",
     "The policy reserves a stage for them, so more nodes would not prevent that", by_erasing_own_stage},
    {"erase", ACCESS_DESTROYS, NULL, "by erasing a token key in their node",
     "Only importing such a key at another operator's node prevents that, and lets that operator use it too",
     by_erasing_token_key},
    {"erase", ACCESS_DESTROYS, NULL, "by erasing the keys of their nodes",
     "Add nodes of other operators or recovery keys, and store the secrets again", by_erasing},
    {"destroy", ACCESS_DESTROYS, NULL, "by signing `secret destroy` as its owner and as the policy role", OWNER_FIX,
     by_owner},
    {"status", ACCESS_HALTS, NULL, "by using a status key, until the administrators lift that", NULL, by_halt},
};

static bool uses_token_key(const struct access_way *way)
{
    return way->is_open == by_token_key || way->is_open == by_former_token_key;
}

/* An owner does not know a token key. A key that signs builds is usually on a build machine, whatever its name. */
static bool concerns(const struct access_way *way, const struct access_question *q)
{
    if (q->is_sole_owner)
        return uses_token_key(way) || way->is_open == by_build;
    return (way->holder != NULL) == (q->group->count == 0);
}

const struct access_way *access_ways_find(const struct access_question *q, enum access_effect effect)
{
    for (const struct access_way *w = ways; w < ways + COUNT_OF(ways); w++)
        if (w->effect == effect && concerns(w, q) && w->is_open(q))
            return w;
    return NULL;
}

bool access_ways_is_intended(const struct access_way *way)
{
    static bool (*const intended[])(const struct access_question *q) = {
        by_issuer,       by_verifier,  by_pcr11_key,         by_own_keys,
        by_build,        by_recovery,  by_erasing_own_stage, by_erasing_token_key,
        by_single_share, by_token_key, by_next_shares,       by_next_shares_beside_keys,
        by_fleet_key};
    for (size_t i = 0; i < COUNT_OF(intended); i++)
        if (way->is_open == intended[i])
            return true;
    return false;
}

const char *access_ways_fix(const struct access_way *way, bool is_old_policy)
{
    if (is_old_policy && way->is_open == by_shares)
        return "That is an old policy. An owner changes each of its values at the source, puts the new one, and "
               "withdraws "
               "the earlier versions";
    if (is_old_policy && way->is_open == by_next_shares)
        return "That is an old policy, which only a writer's put or --policy still uses. Remove it once it has no "
               "versions";
    return way->fix;
}

const char *access_ways_deed(const struct access_way *way)
{
    static const char *const deeds[ACCESS_EFFECTS] = {"read a secret", "read a secret that is stored later",
                                                      "destroy a secret", "halt a secret"};
    return uses_token_key(way) ? "use a token key" : deeds[way->effect];
}

const char *access_ways_effect_name(enum access_effect effect)
{
    static const char *const names[ACCESS_EFFECTS] = {"read", "read_later", "destroy", "halt"};
    return names[effect];
}
