/* request: is this exactly what the token may do? */
#include "node/tokend/request.h"
#include "common/ledger/cosign.h"
#include <string.h>

static int take(struct bytes from, uint8_t *ret, size_t len, const char *field, struct err *err)
{
    if (from.len != len)
        return err_set(err, ERR_FORMAT, "%s has %zu bytes instead of %zu", field, from.len, len);
    memcpy(ret, from.p, len);
    return 0;
}

static int take_point(struct bytes from, uint8_t *ret, int code, const char *field, struct err *err)
{
    if (from.len != EC_POINT_LEN || ec_point_check(from) != 0)
        return err_set(err, code, "%s is not an uncompressed point on P-256", field);
    memcpy(ret, from.p, EC_POINT_LEN);
    return 0;
}

static bool is_point(const uint8_t point[EC_POINT_LEN], const uint8_t *own)
{
    return own != NULL && memcmp(point, own, EC_POINT_LEN) == 0;
}

/* An empty point names the key of the older set. */
static int choose_key(struct bytes point, const uint8_t *older, const uint8_t *next, const char *name,
                      bool *ret_is_next, struct err *err)
{
    *ret_is_next = point.len == EC_POINT_LEN && is_point(point.p, next);
    if (*ret_is_next || point.len == 0 || bytes_equal(point, BYTES(older, EC_POINT_LEN)))
        return 0;
    return err_set(err, ERR_KEYS, "the token does not hold this %s key: it was destroyed, or never was this node's",
                   name);
}

static int choose_keys(const struct msg_token_release *m, const struct request_self *self, struct release *r,
                       struct err *err)
{
    TRY(choose_key(m->seal, self->seal, self->next_seal, "seal", &r->uses_next_seal, err));
    TRY(choose_key(m->kem, self->kem, self->next_kem, "kem", &r->uses_next_kem, err));
    for (size_t i = 0; i < SLOT_MAX; i++)
        r->next[i].uses_next_peer = r->uses_next_kem;
    if (m->own_peers.len != 0 && (m->previous.count > SLOT_MAX || m->own_peers.len != m->previous.count * EC_POINT_LEN))
        return err_set(err, ERR_FORMAT, "own_peers needs one point for each previous member");
    for (size_t i = 0; i < m->own_peers.len / EC_POINT_LEN; i++)
        TRY(choose_key(BYTES(m->own_peers.p + i * EC_POINT_LEN, EC_POINT_LEN), self->peer, self->next_peer, "peer",
                       &r->previous[i].uses_next_peer, err));
    return 0;
}

static const struct chain_member *member_at(const struct chain_stage *stage, uint64_t slot)
{
    for (size_t i = 0; i < stage->count; i++)
        if (stage->members[i].slot == slot)
            return &stage->members[i];
    return NULL;
}

/* Peers must be listed (slot, node) pairs of `stage`, in slot order, each once. */
static int check_peers(const struct msg_token_peer *at, size_t count, const struct chain_stage *stage,
                       const struct request_self *self, int code, struct neighbour *ret, struct err *err)
{
    uint64_t last = 0;
    for (size_t i = 0; i < count; i++) {
        const struct chain_member *member = member_at(stage, at[i].slot);
        if (at[i].slot <= last)
            return err_set(err, code, "stage %s: slots are not in ascending order", stage->name);
        if (member == NULL || !bytes_is(at[i].node, member->node))
            return err_set(err, code, "stage %s: the chain lists no such member in slot %llu", stage->name,
                           (unsigned long long)at[i].slot);
        if (bytes_equal(at[i].node, self->node))
            return err_set(err, code, "stage %s: this node is its own neighbour", stage->name);
        ret[i].node = at[i].node;
        ret[i].slot = last = at[i].slot;
        TRY(take_point(at[i].point, ret[i].point, code, "the peer key of a neighbour", err));
        if (is_point(ret[i].point, self->peer) || is_point(ret[i].point, self->next_peer))
            return err_set(err, code, "stage %s: %s has this node's peer key", stage->name, member->node);
    }
    return 0;
}

/* Exactly `need` of the stage before, from the chain and never from the links; the tag that each of them minted for us.
 */
static int check_previous(const struct msg_token_release *m, const struct chain *chain, const struct request_self *self,
                          struct release *r, struct err *err)
{
    const struct chain_stage *stage = m->stage > 1 ? &chain->stages[m->stage - 2] : NULL;
    size_t need = stage != NULL ? stage->need : 0;
    if (m->previous.count != need || need > SLOT_MAX)
        return err_set(err, ERR_LINK, "%zu locks from the previous stage instead of %zu", m->previous.count, need);
    if (stage == NULL)
        return 0;
    TRY(check_peers(m->previous.at, need, stage, self, ERR_LINK, r->previous, err));
    r->previous_count = need;
    for (size_t i = 0; i < need; i++) {
        uint8_t link_hash[HASH_LEN];
        TRY(take(m->previous.at[i].link_hash, link_hash, HASH_LEN, "the link hash of a previous member", err));
        context_tag(m->tag_profile, r->session.sid, r->previous[i].node, self->node, link_hash, r->previous[i].ctx_tag);
    }
    return 0;
}

/* At stages 1 and 2 everything that prevhash covers is known here. */
static int check_prevhash(const struct msg_token_release *m, const struct release *r, struct err *err)
{
    if (m->stage > 2)
        return 0;
    uint8_t hash[SLOT_MAX][HASH_LEN], want[HASH_LEN];
    for (size_t i = 0; i < r->previous_count; i++)
        memcpy(hash[i], m->previous.at[i].link_hash.p, HASH_LEN);
    context_prevhash((const uint8_t(*)[HASH_LEN])hash, r->previous_count, want);
    if (!hash_equal(want, r->session.prevhash))
        return err_set(err, ERR_LINK, "prevhash does not match the previous links");
    return 0;
}

/* Exactly the listed members of the stage after; the tag that we mint for each. */
static int check_next(const struct msg_token_release *m, const struct chain *chain, const struct request_self *self,
                      struct release *r, struct err *err)
{
    const struct chain_stage *stage = m->stage < chain->stage_count ? &chain->stages[m->stage] : NULL;
    size_t count = stage != NULL ? stage->count : 0;
    if (m->next.count != count || count > SLOT_MAX)
        return err_set(err, ERR_CHAIN, "%zu members of the next stage instead of %zu", m->next.count, count);
    if (stage == NULL)
        return 0;
    TRY(check_peers(m->next.at, count, stage, self, ERR_CHAIN, r->next, err));
    r->next_count = count;
    uint8_t link_hash[HASH_LEN];
    TRY(take(m->link_hash, link_hash, HASH_LEN, "link_hash", err));
    for (size_t i = 0; i < count; i++)
        context_tag(m->tag_profile, r->session.sid, self->node, r->next[i].node, link_hash, r->next[i].ctx_tag);
    return 0;
}

static int check_place(const struct msg_token_release *m, const struct document *chain, const struct request_self *self,
                       struct err *err)
{
    if (!bytes_is(self->network, chain->network))
        return err_set(err, ERR_NETWORK, "the chain belongs to network %s", chain->network);
    if (m->stage < 1 || m->stage > chain->chain.stage_count || m->stage > STAGE_MAX)
        return err_set(err, ERR_STAGE, "the chain has no stage %llu", (unsigned long long)m->stage);
    const struct chain_member *member = member_at(&chain->chain.stages[m->stage - 1], m->slot);
    if (member == NULL || !bytes_is(self->node, member->node))
        return err_set(err, ERR_STAGE, "slot %llu of stage %llu is not this node's", (unsigned long long)m->slot,
                       (unsigned long long)m->stage);
    return 0;
}

static int take_session_key(const struct msg_token_release *m, const struct request_self *self, struct release *r,
                            struct err *err)
{
    TRY(take_point(m->session_key, r->session_key, ERR_SESSION_KEY, "the session key", err));
    const uint8_t *const own[] = {self->kem, self->seal, self->peer, self->next_kem, self->next_seal, self->next_peer};
    for (size_t i = 0; i < sizeof(own) / sizeof(own[0]); i++)
        if (is_point(r->session_key, own[i]))
            return err_set(err, ERR_SESSION_KEY, "the session key is one of this node's keys");
    return 0;
}

/* *fields has what all shares of a request have in common, so one of another owner, policy, operation or template does
 * not open. This adds the rest. */
static int add_share(const struct msg_token_share *m, struct share_fields *fields, struct release *r, struct err *err)
{
    struct release_share *s = &r->shares[r->share_count++];
    TRY(take(m->envelope_id, fields->envelope_id, ENVELOPE_ID_LEN, "envelope_id", err));
    TRY(take_point(m->point, s->point, ERR_FORMAT, "the point of the sealed share", err));
    TRY(take(m->sealed, s->sealed, SEALED_LEN, "sealed", err));
    s->mlkem = m->mlkem;
    fields->generation = m->generation;
    context_share(fields, s->ctx);
    return 0;
}

static int check_others(const struct msg_token_release *m, const struct chain *chain, struct err *err)
{
    if (m->others.count != chain->other_count)
        return err_set(err, ERR_CHAIN, "%zu further shares instead of %zu", m->others.count, chain->other_count);
    if (chain->other_count > 0 && (chain->input.use != KEY_USE_NONE || m->pin.len > 0 || m->is_bound == 0))
        return err_set(err, ERR_CHAIN, "a share with a key or a pin, or an unbound one, is released only alone");
    return 0;
}

/* The key's id is made of the share's own fields: no envelope reaches the key of another. */
static int take_shares(const struct msg_token_release *m, const struct chain *chain, const struct request_self *self,
                       struct release *r, struct err *err)
{
    struct share_fields share = {
        .profile = self->profile,
        .network = self->network,
        .policy_name = m->policy_name,
        .stage = m->stage,
        .slot = m->slot,
        .pin = m->pin,
        .is_bound = m->is_bound != 0,
        .operation = bytes_str(chain->operation),
        .template = bytes_str(chain->template),
    };
    if (m->pin.len != 0 && m->pin.len != HASH_LEN)
        return err_set(err, ERR_FORMAT, "pin has %zu bytes instead of %d", m->pin.len, HASH_LEN);
    TRY(take(m->owner, share.owner, ED25519_PUBLIC_LEN, "owner", err));
    if (!name_ok(m->policy_name))
        return err_set(err, ERR_FORMAT, "policy_name is not a name");
    const struct msg_token_share first = {m->envelope_id, m->generation, m->point, m->sealed, m->mlkem};
    TRY(add_share(&first, &share, r, err));
    for (size_t i = 0; i < m->others.count; i++)
        TRY(add_share(&m->others.at[i], &share, r, err));
    if (r->input.use == KEY_USE_NONE)
        return 0;
    context_key(&share, r->input.use, r->key_id);
    for (; r->met_count < m->templates.count && r->met_count < TEMPLATES_MAX; r->met_count++)
        context_key_weakest(r->key_id, m->templates.at[r->met_count].name, r->met[r->met_count]);
    return 0;
}

int request_sid(const struct msg_token_release *m, const struct request_self *self, uint8_t ret[HASH_LEN],
                struct err *err)
{
    struct sid_fields sid = {.network = self->network};
    uint8_t session_key[EC_POINT_LEN];
    TRY(take(m->session_key, session_key, EC_POINT_LEN, "the session key", err));
    ec_point_spki_hash(session_key, sid.eid);
    TRY(take(m->client_key_hash, sid.client_key_hash, HASH_LEN, "client_key_hash", err));
    TRY(take(m->client_nonce, sid.client_nonce, NONCE_LEN, "client_nonce", err));
    sha256(m->chain, sid.chain_hash);
    context_sid(&sid, ret);
    return 0;
}

static int take_session(const struct msg_token_release *m, const struct request_self *self, struct release *r,
                        struct err *err)
{
    r->session =
        (struct session_fields){.profile = self->profile, .node = self->node, .stage = m->stage, .slot = m->slot};
    TRY(request_sid(m, self, r->session.sid, err));
    ec_point_spki_hash(r->uses_next_kem ? self->next_kem : self->kem, r->session.kem_hash);
    return take(m->prevhash, r->session.prevhash, HASH_LEN, "prevhash", err);
}

static int check(const struct msg_token_release *m, const struct document *chain, const struct request_self *self,
                 struct release *r, struct err *err)
{
    TRY(check_place(m, chain, self, err));
    WORDS_COPY(r->template, chain->chain.template);
    if (m->stage == chain->chain.stage_count)
        r->input = chain->chain.input;
    TRY(choose_keys(m, self, r, err));
    TRY(take_session_key(m, self, r, err));
    TRY(check_others(m, &chain->chain, err));
    TRY(take_shares(m, &chain->chain, self, r, err));
    TRY(take_session(m, self, r, err));
    TRY(check_previous(m, &chain->chain, self, r, err));
    TRY(check_prevhash(m, r, err));
    return check_next(m, &chain->chain, self, r, err);
}

int request_check(const struct msg_token_release *m, const struct request_self *self, struct release *ret,
                  struct err *err)
{
    if (m->tag_profile != (self->tag_profile != 0 ? self->tag_profile : self->profile))
        return err_set(
            err, ERR_VERSION,
            "tag profile %llu differs from this token's: tag_profile in tokend.yaml must match the root document",
            (unsigned long long)m->tag_profile);
    if (m->chain.len > CHAIN_MAX)
        return err_set(err, ERR_TOO_LONG, "the chain is longer than %u bytes", CHAIN_MAX);
    struct document chain;
    struct release r;
    memset(&r, 0, sizeof(r));
    TRY(chain_parse(m->chain, "chain", &chain, err));
    int rc = check(m, &chain, self, &r, err);
    if (rc == 0)
        *ret = r;
    if (rc == 0 && r.input.message.len > 0) /* the chain's memory is freed next */
        ret->input.message.p = memcpy(ret->message, r.input.message.p, r.input.message.len);
    chain_parse_done(&chain);
    return rc;
}

/* ---- cosignatures */

int request_cosign(const struct msg_token_cosign *m, const struct request_self *self, struct buf *ret_text,
                   struct err *err)
{
    struct checkpoint c = {.size = m->size};
    struct bytes network, node;
    if (!checkpoint_origin_split(m->origin, &network, &node))
        return err_set(err, ERR_FORMAT, "cosign: the origin is not the name of a log");
    if (!bytes_equal(network, self->network))
        return err_set(err, ERR_NETWORK, "cosign: the log belongs to another network");
    if (bytes_equal(node, self->node))
        return err_set(err, ERR_IDENTITY, "cosign: a node does not cosign its own log");
    if (m->origin.len > NOTE_NAME_MAX || m->size == 0)
        return err_set(err, ERR_FORMAT, "cosign: the origin is too long, or the log is empty");
    if (m->time_s == 0 || m->time_s > INT64_MAX)
        return err_set(err, ERR_FORMAT, "cosign: the time is missing or out of range");
    TRY(take(m->root, c.root, HASH_LEN, "cosign: the root", err));
    memcpy(c.origin, m->origin.p, m->origin.len);
    int rc = cosign_message(&c, m->time_s, ret_text);
    return rc == 0 ? 0 : err_set(err, rc, "cosign: out of memory");
}
