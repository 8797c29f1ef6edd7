/* visit_outcome: tells node/base/refusals.h whom a visit has granted or refused. */
#include "common/base/macros.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/requester.h"
#include "node/base/refusals.h"
#include "node/release/peer.h"
#include "node/release/visit_inside.h"
#include "proto/refusal_cause.h"
#include <stdio.h>
#include <string.h>

/* A certificate with a SPIFFE id gets a new key every few hours, and a guest gets one for every walk. */
static struct refusal_party party_of(const struct visit *v)
{
    struct refusal_party p = {.identity = buf_view(&v->subjects),
                              .owner = v->envelopes[0]->envelope.owner,
                              .policy = v->policy->name,
                              .stage = v->begin->begin.stage};
    if (v->peer.is_guest) {
        p.machine = v->machines[0][0] != '\0' ? v->machines[0] : NULL;
        return p;
    }

    p.is_enrolled = v->device != NULL;
    p.key_hash = v->peer.key_hash;
    p.issuer_hash = v->peer.issuer_hash;
    p.identity = v->device == NULL && v->peer.uri[0] != '\0' ? bytes_str(v->peer.uri) : BYTES_OF(v->peer.key_hash);
    return p;
}

/* A workload that pins a prefix's former owner goes on opening that owner's secrets, and only the nodes see that. */
static void note_owner(const struct visit *v, const struct envelope *e, struct refusal_party p)
{
    const struct root *root = &shelf_root(v->node->shelf)->root;
    const struct root_owner *owner = root_owner_of(root, e->secret_name);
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

/* Lists the name of each leaf's issuer keys, or NULL if it has none. Returns the number of leaves. */
static size_t list_issuer_keys(const struct visit *v, const char *ret[FACTOR_LEAVES_MAX])
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(&v->stage->factors, leaves);
    for (size_t i = 0; i < count; i++) {
        const struct reference *want = leaves[i]->terms;
        ret[i] = evidence_of(leaves[i]) != NULL && want->issuer != NULL ? want->issuer->name : NULL;
    }
    return count;
}

void visit_outcome_keep_token(struct visit *v, const struct claims *token)
{
    v->has_unknown_signer |= claims_at(token, ISSUER_SIGNERS_SUSPECTS) != NULL;

    const char *names[FACTOR_LEAVES_MAX];
    const size_t count = list_issuer_keys(v, names);
    for (size_t i = 0; i < count; i++)
        if (names[i] != NULL && issuer_signers_are_suspected(names[i], token))
            v->suspected_leaves |= UINT64_C(1) << i;
}

static void end_issuer_hints(const struct visit *v, struct refusal_party p)
{
    const char *names[FACTOR_LEAVES_MAX];
    const size_t count = list_issuer_keys(v, names);
    for (size_t i = 0; i < count; i++) {
        p.issuer_keys = names[i];
        if (names[i] != NULL && v->verdict->leaf[i].met)
            refusals_note_issuer_keys(v->node, &p);
    }
}

static void note_issuer_hints(const struct visit *v, struct refusal_party p)
{
    const char *names[FACTOR_LEAVES_MAX];
    const size_t count = list_issuer_keys(v, names);
    for (size_t i = 0; i < count; i++) {
        if ((v->suspected_leaves >> i & 1) == 0)
            continue;

        struct explanation cause = {"", ""};
        explanation_actual(&cause,
                           "a token was signed with a key that is not among the current issuer keys %s. If it came "
                           "from their issuer, run `enfilade issuer publish`",
                           names[i]);
        p.issuer_keys = names[i];
        refusals_note_denial(v->node, &p, cause.actual);
    }
}

void visit_outcome_note_grant(const struct visit *v)
{
    struct refusal_party p = party_of(v);
    p.level = v->peer.level;
    refusals_note_grant(v->node, &p);
    end_issuer_hints(v, p);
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

/* No workload has an empty name, so only a stage that ignores names admits that. */
static bool is_named(const struct visit *v)
{
    return v->stage != NULL && requester_may_meet(&v->stage->factors, v->device->id) &&
           !requester_may_meet(&v->stage->factors, "");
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

    /* A guest whose token was not examined has no identity either, but its cause is known. */
    struct refusal_party p = party_of(v);
    if (p.identity.len == 0 && !v->is_evidence_unexamined) {
        if (v->suspected_leaves != 0)
            note_issuer_hints(v, p);
        else if (v->has_unknown_signer)
            refusals_note_denial(v->node, &p,
                                 "a token was signed with a key, or by an issuer, that the policy does not list");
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
    if (p.machine != NULL && v->err.code == ERR_EVIDENCE) /* `plan --admit` takes no values from a guest */
        WORDS_COPY(cause, "the evidence does not meet the policy; to admit a new image, see the manual: Fleets");
    else if (factor != NULL && p.machine == NULL)
        (void)snprintf(cause, sizeof(cause), "%s " REFUSAL_CAUSE_FACTOR "%s)", v->err.text, factor);
    else
        WORDS_COPY(cause, has_public_text ? v->err.text : err_advice_text(v->err.code));

    p.is_named = p.machine != NULL || (p.is_enrolled && is_named(v));
    refusals_note_denial(v->node, &p, cause);
}
