/* repair_slot: takes everything that tokend is told from this node's own documents, and only names from the request. */
#include "node/repair/repair_slot.h"
#include "common/admission/holders.h"
#include "common/documents/shelf_archive.h"
#include "common/documents/shelf_team.h"
#include "node/repair/repair_aside.h"
#include "node/token/repair.h"
#include <string.h>

#define TOKEN_DEADLINE_MS 3000u

static struct chain_world world_of(const struct repair_slot *s)
{
    return (struct chain_world){s->policy, s->envelope, s->roster, s->status};
}

static bool is_query(const struct repair_slot *s)
{
    return s->ask->step == REPAIR_ACTION_CHECK || s->ask->step == REPAIR_ACTION_AGREE;
}

/* ---- checking */

static int take_envelope(struct repair_slot *s, const struct node *n, struct err *err)
{
    const struct bytes hash = s->asked->envelope_hash;
    if (hash.len != HASH_LEN)
        return err_set(err, ERR_FORMAT, "the envelope's hash has the wrong length");
    if (s->asked->set_aside.len > 0)
        return repair_aside_find(n, s->ask, s->asked, &s->envelope, err);

    shelf_load_archived(n->shelf, DOCUMENT_ENVELOPE, BYTES_NONE, hash.p);
    struct document *envelope = shelf_find_hash(n->shelf, DOCUMENT_ENVELOPE, hash.p);
    if (envelope == NULL)
        return err_set(err, ERR_DOCUMENTS, "this node does not have the envelope yet");
    s->envelope = document_ref(envelope);
    return shelf_team_check(n->shelf, envelope, err);
}

static int take_documents(struct repair_slot *s, const struct shelf *shelf, struct err *err)
{
    const char *name = s->envelope->envelope.policy_name;
    struct document *policy = shelf_policy_in_force(shelf, bytes_str(name));
    if (policy == NULL)
        return err_set(err, ERR_DOCUMENTS, "policy %s is not active, or this node does not have its active version yet",
                       name);
    s->policy = document_ref(policy);

    s->roster = document_ref(shelf_roster(shelf));
    s->status = document_ref(shelf_status(shelf));
    return 0;
}

static int find_members(const struct repair_slot *s, uint32_t *ret, struct err *err)
{
    const struct envelope *e = &s->envelope->envelope;
    if (s->asked->stage < 1 || s->asked->stage > e->stage_count)
        return err_set(err, ERR_CHAIN, "the envelope has no such stage");

    const struct envelope_stage *stage = &e->stages[s->asked->stage - 1];
    const struct envelope_member *holder = holders_in_slot(stage, s->asked->slot);
    if (holder == NULL)
        return err_set(err, ERR_CHAIN, "stage %s has no such slot", stage->name);
    if (!bytes_is(s->ask->replaced, holder->node))
        return err_set(err, ERR_STALE, "stage %s: slot %u belongs to %s", stage->name, holder->slot, holder->node);

    uint32_t members = 0;
    for (size_t i = 0; i < s->ask->members.count; i++) {
        size_t at = 0;
        while (at < stage->count && !bytes_is(s->ask->members.at[i].name, stage->members[at].node))
            at++;
        if (at == stage->count)
            return err_set(err, ERR_STALE, "stage %s: the request names a node that is not a member", stage->name);
        members |= UINT32_C(1) << stage->members[at].slot;
    }
    *ret = members;
    return 0;
}

static int make_route(const struct repair_slot *s, uint64_t consent_ms, uint64_t now_ms, struct repair_route *ret,
                      struct err *err)
{
    const struct chain_world w = world_of(s);
    const struct roster_node *successor = roster_find(s->roster, s->ask->successor);
    uint32_t members = 0;
    TRY(find_members(s, &members, err));
    if (successor == NULL)
        return err_set(err, ERR_CHAIN, "the successor is not in the roster");

    const struct successor_request request = {.stage = (size_t)s->asked->stage - 1,
                                              .slot = (unsigned)s->asked->slot,
                                              .successor = successor->name,
                                              .consent_ms = consent_ms,
                                              .past = s->past};
    return repair_route_make(&w, &request, members, now_ms, ret, err);
}

static bool has_part(const struct repair_slot *s, const char *node)
{
    const struct repair_route *r = &s->route;
    if (s->ask->step == REPAIR_ACTION_ACCEPT)
        return str_equal(r->successor->name, node);
    if (s->own == NULL || r->method == REPAIR_BY_RESEAL)
        return false;
    if (s->ask->step == REPAIR_ACTION_MOVE)
        return s->own == r->donor;
    return is_query(s) || r->method == REPAIR_BY_REBUILD;
}

int repair_slot_check(struct repair_slot *s, const struct node *n, uint64_t now_ms, struct err *err)
{
    TRY(shelf_fresh(n->shelf, now_ms, err));
    TRY(take_envelope(s, n, err));
    TRY(take_documents(s, n->shelf, err));
    TRY(make_route(s, 0, now_ms, &s->route, err));

    const struct envelope *e = &s->envelope->envelope;
    TRY(shelf_team_check_policy(n->shelf, s->policy, e->owner, e->secret_name, err));

    for (size_t i = 0; i < s->route.member_count; i++)
        if (str_equal(s->route.members[i]->node, n->config->name))
            s->own = s->route.members[i];
    if (!has_part(s, n->config->name))
        return err_set(err, ERR_STAGE, "this node has no part in this action");

    const struct chain_world w = world_of(s);
    s->has_commitment = repair_route_record(&w, &s->route, &s->record);
    return 0;
}

/* ---- tokend */

static enum token_action token_action_of(const struct repair_slot *s)
{
    if (s->ask->step == REPAIR_ACTION_ACCEPT)
        return s->route.method == REPAIR_BY_RESEAL ? TOKEN_ACTION_RESEAL : TOKEN_ACTION_ACCEPT;
    if (s->ask->step == REPAIR_ACTION_SUM)
        return TOKEN_ACTION_SUM;
    return s->route.method == REPAIR_BY_MOVE ? TOKEN_ACTION_MOVE : TOKEN_ACTION_SPLIT;
}

static struct share_fields share_of(const struct repair_slot *s)
{
    const struct envelope *e = &s->envelope->envelope;
    struct share_fields f = {.policy_name = bytes_str(s->policy->name),
                             .generation = e->generation,
                             .stage = repair_route_position(e, s->route.stage) + 1,
                             .slot = s->route.holder->slot,
                             .pin = envelope_pin_hash(&e->stages[s->route.stage]),
                             .is_bound = e->is_bound,
                             .operation = bytes_str(e->operation),
                             .template = bytes_str(envelope_template_of(e, s->route.stage))};
    memcpy(f.owner, e->owner, sizeof(f.owner));
    memcpy(f.envelope_id, e->id, sizeof(f.envelope_id));
    return f;
}

static struct msg_token_party party_of(const struct repair_slot *s, const struct envelope_member *m,
                                       uint8_t mlkem_hash[HASH_LEN])
{
    const struct bytes mlkem = roster_find(s->roster, bytes_str(m->node))->mlkem;
    sha256(mlkem, mlkem_hash);
    return (struct msg_token_party){.slot = m->slot,
                                    .node = bytes_str(m->node),
                                    .seal = BYTES_OF(m->seal),
                                    .mlkem_hash = mlkem.len > 0 ? BYTES(mlkem_hash, HASH_LEN) : BYTES_NONE,
                                    .mlkem = s->envelope->envelope.is_hybrid ? mlkem : BYTES_NONE};
}

int repair_slot_ask(const struct repair_slot *s, struct token *token, token_done done, void *arg)
{
    const struct repair_route *route = &s->route;
    const struct share_fields share = share_of(s);
    const enum token_action action = token_action_of(s);
    struct msg_token_party helpers[SLOT_MAX];
    uint8_t hashes[SLOT_MAX + 1][HASH_LEN];
    struct message m = token_repair_for(action, &share);
    struct msg_token_repair *r = &m.token_repair;

    r->is_query = is_query(s);
    r->replaced = bytes_str(route->holder->node);
    r->successor = party_of(s, &s->record.member, hashes[SLOT_MAX]);

    r->helpers.at = helpers;
    for (size_t i = 0; i < route->member_count; i++)
        if (route->donor == NULL || route->donor == route->members[i])
            helpers[r->helpers.count++] = party_of(s, route->members[i], hashes[i]);

    if (action == TOKEN_ACTION_SUM || action == TOKEN_ACTION_ACCEPT) {
        r->parcels.at = s->asked->parcels.at;
        r->parcels.count = s->asked->parcels.count;
    } else if (!is_query(s)) {
        r->point = BYTES_OF(s->own->point);
        r->sealed = BYTES_OF(s->own->sealed);
        r->encapsulated = s->own->mlkem_ciphertext;
    }

    if (action == TOKEN_ACTION_ACCEPT && s->has_commitment) {
        r->commitment = BYTES_OF(s->record.member.commitment);
        r->commitment_slot = s->record.member.commitment_slot;
    }
    return token->ask(token, &m, TOKEN_DEADLINE_MS, done, arg);
}

static bool keep(struct repair_slot *s, struct bytes from, struct bytes *ret)
{
    if (from.len == 0)
        return true;

    uint8_t *copy = arena_alloc(&s->memory, from.len, 1);
    if (copy == NULL)
        return false;
    memcpy(copy, from.p, from.len);
    *ret = BYTES(copy, from.len);
    return true;
}

static bool keep_result(struct repair_slot *s, const struct msg_token_repaired *a)
{
    struct msg_repair_result *r = &s->result;
    struct msg_token_parcel *parcels = arena_alloc(&s->memory, a->parcels.count + 1, sizeof(*parcels));
    bool is_kept = parcels != NULL && keep(s, a->point, &r->point) && keep(s, a->sealed, &r->sealed) &&
                   keep(s, a->encapsulated, &r->encapsulated) && keep(s, a->commitment, &r->commitment);

    for (size_t i = 0; is_kept && i < a->parcels.count; i++)
        is_kept = keep(s, a->parcels.at[i].nonce, &parcels[i].nonce) &&
                  keep(s, a->parcels.at[i].wrapped, &parcels[i].wrapped) &&
                  keep(s, a->parcels.at[i].encapsulated, &parcels[i].encapsulated);

    r->parcels.at = parcels;
    r->parcels.count = is_kept ? a->parcels.count : 0;
    return is_kept;
}

int repair_slot_take(struct repair_slot *s, const struct msg_token_repaired *answer, uint64_t now_ms, struct err *err)
{
    if (is_query(s)) {
        if (answer->consent_ms == 0)
            return err_set(err, ERR_TOKEN, "tokend did not say when the consent was given");

        /* Check the route again with the time of the consent, which enforces the policy's waiting time. */
        struct repair_route route;
        return make_route(s, answer->consent_ms, now_ms, &route, err);
    }

    if (!keep_result(s, answer))
        return err_nomem(err);
    if (s->ask->step == REPAIR_ACTION_ACCEPT)
        return repair_route_take_result(&s->result, s->has_commitment, &s->record, err);
    return 0;
}

void repair_slot_done(struct repair_slot *s)
{
    document_unref(s->envelope);
    document_unref(s->policy);
    document_unref(s->roster);
    document_unref(s->status);
    arena_done(&s->memory);
}
