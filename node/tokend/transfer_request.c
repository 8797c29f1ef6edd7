/* transfer_request: validates one action of a repair, and computes the hash that binds all its actions. */
#include "node/tokend/transfer_request.h"
#include "common/crypto/mlkem.h"
#include <string.h>

static bool is_slot(uint64_t slot)
{
    return slot >= 1 && slot <= SLOT_MAX; /* the share at 0 is the stage's secret */
}

static bool is_point(struct bytes point)
{
    return point.len == EC_POINT_LEN && ec_point_check(point) == 0;
}

static bool is_empty_or(struct bytes value, size_t len)
{
    return value.len == 0 || value.len == len;
}

static int take_share(const struct msg_token_repair *m, const struct request_self *self, struct share_fields *ret,
                      struct err *err)
{
    if (m->owner.len != ED25519_PUBLIC_LEN || m->envelope_id.len != ENVELOPE_ID_LEN || !is_empty_or(m->pin, HASH_LEN))
        return err_set(err, ERR_FORMAT, "owner, envelope_id or pin has the wrong length");
    if (!name_ok(m->policy_name) || !name_ok(m->replaced))
        return err_set(err, ERR_FORMAT, "policy_name or replaced is not a name");
    if (m->stage < 1 || m->stage > STAGE_MAX)
        return err_set(err, ERR_FORMAT, "the stage is out of range");

    *ret = (struct share_fields){
        .profile = self->profile,
        .network = self->network,
        .policy_name = m->policy_name,
        .generation = m->generation,
        .stage = m->stage,
        .slot = m->successor.slot,
        .pin = m->pin,
        .is_bound = m->is_bound != 0,
        .operation = m->operation,
        .template = m->template_name,
    };
    memcpy(ret->owner, m->owner.p, ED25519_PUBLIC_LEN);
    memcpy(ret->envelope_id, m->envelope_id.p, ENVELOPE_ID_LEN);
    return 0;
}

static int take_party(const struct msg_token_party *m, struct bytes network, struct party *ret, struct err *err)
{
    if (!is_slot(m->slot) || !name_ok(m->node) || !is_point(m->seal) || !is_empty_or(m->mlkem_hash, HASH_LEN))
        return err_set(err, ERR_FORMAT, "a party's slot, name or key is not valid");

    /* The fingerprint covers only the hash. Without this check, a node could have a parcel encapsulated to its own
     * key. */
    if (m->mlkem.len > 0) {
        uint8_t hash[HASH_LEN];
        sha256(m->mlkem, hash);
        if (!bytes_equal(BYTES_OF(hash), m->mlkem_hash))
            return err_set(err, ERR_FORMAT, "a party's ML-KEM key does not match its hash");
    }

    *ret = (struct party){.slot = m->slot, .node = m->node, .seal = m->seal.p, .mlkem = m->mlkem};
    context_party(network, m->node, m->seal.p, m->mlkem_hash, ret->fingerprint);
    return 0;
}

static bool are_distinct(const struct party *a, const struct party *b)
{
    return !bytes_equal(a->node, b->node) && memcmp(a->seal, b->seal, EC_POINT_LEN) != 0;
}

static int take_parties(const struct msg_token_repair *m, struct bytes network, struct transfer *t, struct err *err)
{
    if (m->helpers.count < 1 || m->helpers.count > SLOT_MAX)
        return err_set(err, ERR_FORMAT, "a repair needs 1 to %d helpers", SLOT_MAX);

    TRY(take_party(&m->successor, network, &t->successor, err));
    t->helper_count = m->helpers.count;
    for (size_t i = 0; i < t->helper_count; i++) {
        TRY(take_party(&m->helpers.at[i], network, &t->helpers[i], err));
        for (size_t j = 0; j < i; j++)
            if (t->helpers[j].slot >= t->helpers[i].slot || !are_distinct(&t->helpers[j], &t->helpers[i]))
                return err_set(err, ERR_STAGE, "the helpers must be different nodes, in the order of their slots");
    }
    return 0;
}

/* Only a single donor can be the replaced node, and then it passes on its own slot. */
static int check_roles(const struct transfer *t, struct bytes replaced, struct err *err)
{
    bool is_rotation = t->action == TOKEN_ACTION_RESEAL;
    bool is_single = is_rotation || t->action == TOKEN_ACTION_MOVE;
    if (t->action != TOKEN_ACTION_ACCEPT && is_single != (t->helper_count == 1))
        return err_set(err, ERR_STAGE, "a share is moved by one member, and rebuilt by at least two");
    if (bytes_equal(t->successor.node, replaced) != is_rotation)
        return err_set(err, ERR_STAGE, "a node is its own successor only when it reseals a share");

    for (size_t i = 0; i < t->helper_count; i++) {
        const struct party *helper = &t->helpers[i];
        bool is_replaced = bytes_equal(helper->node, replaced);
        if (is_replaced != (helper->slot == t->successor.slot) || (is_replaced && t->helper_count > 1))
            return err_set(err, ERR_STAGE, "the repaired slot must be that of the replaced node, and of no helper");

        bool has_other_slot = is_rotation ? !is_replaced : !are_distinct(helper, &t->successor);
        if (has_other_slot)
            return err_set(err, ERR_STAGE, "the successor would hold two slots of this stage");
    }
    return 0;
}

static int find_self(struct transfer *t, struct bytes node, struct err *err)
{
    if (t->action == TOKEN_ACTION_ACCEPT) {
        if (!bytes_equal(t->successor.node, node))
            return err_set(err, ERR_STAGE, "this node is not the successor");
        return 0;
    }

    for (t->own = 0; t->own < t->helper_count; t->own++)
        if (bytes_equal(t->helpers[t->own].node, node))
            return 0;
    if (t->request->is_query == 0)
        return err_set(err, ERR_STAGE, "this node is not one of the helpers");
    return 0;
}

static int check_own_share(const struct msg_token_repair *m, struct transfer *t, struct err *err)
{
    if (!is_point(m->point) || m->sealed.len != SEALED_LEN || !is_empty_or(m->encapsulated, MLKEM_CIPHERTEXT_LEN))
        return err_set(err, ERR_FORMAT, "the sealed share is malformed");

    t->is_hybrid = m->encapsulated.len > 0;
    return 0;
}

static int check_parcels(const struct msg_token_repair *m, struct transfer *t, struct err *err)
{
    if (m->parcels.count != t->helper_count)
        return err_set(err, ERR_FORMAT, "this action needs one parcel from each helper");

    t->is_hybrid = m->parcels.at[0].encapsulated.len > 0;
    for (size_t i = 0; i < m->parcels.count; i++) {
        const struct msg_token_parcel *parcel = &m->parcels.at[i];
        if (parcel->nonce.len != NONCE_LEN || parcel->wrapped.len != SEALED_LEN ||
            parcel->encapsulated.len != (t->is_hybrid ? MLKEM_CIPHERTEXT_LEN : 0))
            return err_set(err, ERR_FORMAT, "the parcel from slot %llu is malformed",
                           (unsigned long long)t->helpers[i].slot);
    }

    if (m->commitment.len != 0 && (m->commitment.len != HASH_LEN || m->commitment_slot > SLOT_MAX))
        return err_set(err, ERR_FORMAT, "the commitment is malformed");
    return 0;
}

/* The subject has the tag profile, because the parties' own profiles may differ. */
static void hash_repair(struct transfer *t, const struct request_self *self)
{
    struct repair_fields f = {
        .replaced = t->request->replaced, .is_hybrid = t->is_hybrid, .helper_count = t->helper_count};
    struct share_fields subject = t->share;
    subject.profile = self->tag_profile != 0 ? self->tag_profile : self->profile;
    context_share(&subject, f.subject);

    memcpy(f.successor, t->successor.fingerprint, PARTY_FINGERPRINT_LEN);
    for (size_t i = 0; i < t->helper_count; i++) {
        f.slot[i] = t->helpers[i].slot;
        memcpy(f.helper[i], t->helpers[i].fingerprint, PARTY_FINGERPRINT_LEN);
    }
    context_repair(&f, t->repair);
}

int transfer_request_check(const struct msg_token_repair *m, const struct request_self *self, struct transfer *ret,
                           struct err *err)
{
    if (m->step < TOKEN_ACTION_MOVE || m->step > TOKEN_ACTION_RESEAL)
        return err_set(err, ERR_FORMAT, "a repair has no action %llu", (unsigned long long)m->step);

    struct transfer t = {.request = m, .action = (enum token_action)m->step};
    TRY(take_share(m, self, &t.share, err));
    TRY(take_parties(m, self->network, &t, err));
    TRY(check_roles(&t, m->replaced, err));
    TRY(find_self(&t, self->node, err));

    if (m->is_query == 0) {
        bool takes_parcels = t.action == TOKEN_ACTION_SUM || t.action == TOKEN_ACTION_ACCEPT;
        if (takes_parcels)
            TRY(check_parcels(m, &t, err));
        else
            TRY(check_own_share(m, &t, err));
    }

    hash_repair(&t, self);
    *ret = t;
    return 0;
}
