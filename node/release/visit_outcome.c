/* visit_outcome: tells node/base/refusals.h whom a visit has granted or refused. */
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "node/base/refusals.h"
#include "node/release/peer.h"
#include "node/release/visit_inside.h"
#include <stdio.h>
#include <string.h>

/* A certificate with a SPIFFE id gets a new key every few hours, and a guest gets one for every walk. */
static struct refusal_party party_of(const struct visit *v)
{
    struct refusal_party p = {.identity = buf_view(&v->subjects),
                              .owner = v->envelopes[0]->envelope.owner,
                              .policy = v->policy->name,
                              .stage = v->begin->begin.stage};
    if (v->peer.is_guest)
        return p;

    p.key_hash = v->peer.key_hash;
    p.issuer_hash = v->peer.issuer_hash;
    p.identity = v->device == NULL && v->peer.uri[0] != '\0' ? bytes_str(v->peer.uri) : BYTES_OF(v->peer.key_hash);
    return p;
}

/* A workload that pins a prefix's former owner goes on opening that owner's secrets, and only the nodes see that. */
static void note_owner(const struct visit *v, const struct envelope *e, struct refusal_party p)
{
    const struct root *root = &shelf_root(v->node->shelf)->root;
    const struct root_owner *owner = secret_name_owner(root->owners, root->owner_count, e->secret_name);
    if (owner == NULL)
        return;

    name_text name;
    const bool is_former = memcmp(owner->key.public, e->owner, sizeof(e->owner)) != 0;
    team_users_name(owner->prefix, is_former, name);
    p.policy = name;
    p.stage = 0;
    p.level = 0;
    refusals_note_user(v->node, &p);

    p.policy = TEAM_ANY_FORMER_OWNER;
    if (is_former)
        refusals_note_user(v->node, &p);
}

void visit_outcome_note_grant(const struct visit *v)
{
    struct refusal_party p = party_of(v);
    p.level = v->peer.level;
    p.is_enrolled = p.key_hash != NULL && v->device != NULL;
    refusals_note_grant(v->node, &p);
    for (size_t i = 0; i < v->secret_count; i++)
        if (v->envelopes[i]->envelope.secret_name[0] != '\0')
            note_owner(v, &v->envelopes[i]->envelope, p);
    collateral_recovery_add(&v->node->recovery, &v->platform, v->now_ms);
}

/* The other refusals are faults of this node, are repaired by the workload's next attempt, or are a person's decision.
 * A halt has a finding of its own. */
static bool is_lasting(int code)
{
    static const int codes[] = {ERR_EVIDENCE, ERR_BIND,    ERR_DEVICE, ERR_NETWORK, ERR_TIME, ERR_QUOTA,
                                ERR_REVOKED,  ERR_EXPIRED, ERR_POLICY, ERR_CHAIN,   ERR_TLS};
    for (size_t i = 0; i < COUNT_OF(codes); i++)
        if (codes[i] == code)
            return true;
    return false;
}

static const char *failed_factor(const struct visit *v)
{
    if (v->verdict == NULL)
        return NULL;

    for (size_t i = 0; i < v->verdict->count; i++)
        if (v->verdict->leaf[i].code == v->err.code)
            return v->verdict->leaf[i].name;
    return NULL;
}

void visit_outcome_note_denial(const struct visit *v)
{
    /* The key decides, because v->device may have the former name of a dropped one. */
    if (v->device != NULL && peer_check_revoked(v->node->shelf, &v->peer, NULL) == ERR_REVOKED) {
        refusals_note_key(v->node, v->peer.key_hash, true);
        return;
    }
    if (v->policy == NULL || !is_lasting(v->err.code))
        return;

    const struct refusal_party p = party_of(v);
    if (p.identity.len == 0) {
        if (v->has_unknown_signer)
            refusals_note_denial(v->node, &p,
                                 "a token was signed with a key that the policy does not trust. If the issuer has a "
                                 "new key, run `enfilade issuer publish`");
        else if (v->missing.count > 0)
            refusals_note_denial(v->node, &p,
                                 "a guest's evidence needs collateral that is missing or expired. `enfilade collateral "
                                 "missing` lists it");
        return;
    }

    /* Everybody with a login reads the cause, so it has only texts that name no workload and no measurement. */
    char cause[ERR_TEXT_MAX + APPRAISE_NAME_MAX + 16];
    const char *factor = failed_factor(v);
    const bool has_public_text = v->err.code == ERR_REVOKED || v->err.code == ERR_EXPIRED || v->err.code == ERR_TLS;
    if (factor != NULL)
        (void)snprintf(cause, sizeof(cause), "%s (factor %s)", v->err.text, factor);
    else
        (void)snprintf(cause, sizeof(cause), "%s", has_public_text ? v->err.text : err_advice_text(v->err.code));
    refusals_note_denial(v->node, &p, cause);
}
