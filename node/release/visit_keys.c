/* visit_keys: chooses the keys of this node that a visit uses, which may change while the node runs.
 *
 * The workload has the same roster as the node when it makes its evidence, so both take `kem` from there. */
#include "common/documents/roster_keys.h"
#include "node/base/signing_keys.h"
#include "node/release/visit_inside.h"
#include <string.h>

/* NULL: the node uses the keys that the token had at its start. */
static const struct roster_node *own_entry(const struct visit *v)
{
    return roster_find(v->roster, bytes_str(v->node->config->name));
}

static const uint8_t *own_kem(const struct visit *v)
{
    const struct roster_node *me = own_entry(v);
    return me != NULL ? me->kem : v->node->keys.kem;
}

static int check_seal(struct visit *v, const struct envelope_member *member)
{
    const struct roster_node *me = own_entry(v);
    bool has_seal = me != NULL ? roster_keys_has_seal(me, member->seal)
                               : memcmp(member->seal, v->node->keys.seal, EC_POINT_LEN) == 0;

    if (!has_seal || member->profile != v->node->keys.profile)
        return err_set(&v->err, ERR_STAGE, "the envelope was sealed to another key of this node: seal it again");
    if (memcmp(member->seal, v->secrets[0].member->seal, EC_POINT_LEN) != 0)
        return err_set(&v->err, ERR_STAGE, "the chain's envelopes were sealed to different keys of this node");
    return 0;
}

/* Nobody should approve in vain. Without approvers, tokend itself answers as soon. */
int visit_keys_check_token_key(struct visit *v)
{
    const struct chain *c = &v->chain->chain;
    if (c->input.use == KEY_USE_NONE || v->begin->begin.stage != c->stage_count ||
        v->policy->policy.approver_set_count == 0)
        return 0;
    return signing_keys_check(v->node, v->envelopes[0], &v->err);
}

int visit_keys_choose(struct visit *v)
{
    for (size_t i = 0; i < v->secret_count; i++)
        TRY(visit_secret_blame(v, i, check_seal(v, v->secrets[i].member)));
    ec_point_spki_hash(own_kem(v), v->kem_hash);
    return 0;
}

const uint8_t *visit_keys_peer(const struct visit *v, const struct roster_node *node, const struct link_seen *link)
{
    return past_peers_find(&v->node->past_peers, node, link->roster_version);
}

static bool was_never_rotated(const struct visit *v, const struct roster_node *me)
{
    return !roster_keys_has_next(me) && memcmp(me->kem, v->node->keys.kem, EC_POINT_LEN) == 0 &&
           v->node->past_peers.added == 0;
}

/* A node that was never rotated names no keys, and tokend uses the only ones that it has. */
int visit_keys_name(struct visit *v, struct issue_question *q)
{
    uint8_t kem_hash[HASH_LEN];
    ec_point_spki_hash(own_kem(v), kem_hash);
    if (!hash_equal(kem_hash, v->kem_hash))
        return err_set(&v->err, ERR_STALE, "the roster has changed this node's keys during the visit");

    const struct roster_node *me = own_entry(v);
    if (me == NULL || was_never_rotated(v, me))
        return 0;

    size_t count = 0;
    for (size_t i = 0; i < v->seen->count && count < SLOT_MAX; i++)
        if (v->seen->at[i].stage + 1 == v->begin->begin.stage)
            memcpy(q->own_peers[count++], visit_keys_peer(v, me, &v->seen->at[i]), EC_POINT_LEN);

    struct msg_token_release *r = &q->message.token_release;
    r->seal = BYTES_OF(v->secrets[0].member->seal);
    r->kem = BYTES_OF(me->kem);
    r->own_peers = BYTES(q->own_peers, count * EC_POINT_LEN);
    return 0;
}
