/* access: decides which factors somebody can meet with a machine of their own. */
#include "orchestrator/admin/analysis/access.h"
#include "common/admission/enrolled_keys.h"
#include "common/admission/guest.h"
#include "common/documents/devices.h"
#include "common/documents/former_nodes.h"
#include "common/documents/revoked.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include "common/documents/team.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/approvals.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/fleet.h"
#include "common/factors/leaves.h"
#include "common/factors/vouched.h"
#include "orchestrator/admin/analysis/members.h"
#include "orchestrator/admin/analysis/policy_prefix.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/base/precheck.h"
#include <string.h>

void access_network_open(struct access_network *n)
{
    n->ids = (struct row_set){.column = DEVICE_ID};
    n->has_ids = false;
}

void access_network_close(struct access_network *n)
{
    row_set_done(&n->ids);
}

/* ---- the names that the inventory role can use */

/* Parts are sorted by key, so all of them must be read to find a name. Most commands need none. */
static bool find_device(const struct access_network *network, const char *id, struct device *ret)
{
    struct access_network *n = (struct access_network *)network;
    if (devices_in_index(n->inventory, &n->ids, id, ret))
        return true;
    if (n->has_ids)
        return false;

    n->has_ids = true;
    (void)!devices_index(n->inventory, NULL, &n->ids, NULL);
    return devices_in_index(n->inventory, &n->ids, id, ret);
}

enum name_use { NAME_FIXED, NAME_TAKES_KEY, NAME_TAKES_TPM };

/* This follows succession_inventory. A listed device keeps its hardware, but may get another key and further hardware.
 * A device without any hardware keeps its key. */
static enum name_use use_of(const struct access_network *n, const struct device_pattern *p)
{
    struct device d;
    if (p->has_star)
        return NAME_TAKES_TPM;
    if (revoked_check_device(n->status, bytes_str(p->head), NULL) == ERR_REVOKED)
        return NAME_FIXED;

    if (!find_device(n, p->head, &d))
        return NAME_TAKES_TPM;
    if (!bytes_is_zero(BYTES_OF(d.ak_hash)))
        return NAME_TAKES_KEY;
    return bytes_is_zero(BYTES_OF(d.ek_hash)) && d.chip_id_len == 0 ? NAME_FIXED : NAME_TAKES_TPM;
}

static void find_usable_names(struct access *a, size_t stage)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(&a->policy->stages[stage].factors, leaves);
    for (size_t i = 0; i < count; i++) {
        if (leaves[i]->type != &device_name_factor)
            continue;

        const struct device_name_terms *t = leaves[i]->terms;
        for (size_t k = 0; k < t->count; k++) {
            const enum name_use use = use_of(a->network, &t->patterns[k]);
            a->names_for_key[stage] |= (uint64_t)(use != NAME_FIXED) << i;
            a->names_for_tpm[stage] |= (uint64_t)(use == NAME_TAKES_TPM) << i;
        }
    }
}

/* ---- who has shares */

static int find_former(struct access *a, const struct document *sealed, const struct envelope *effective,
                       struct buf *shares, struct err *err)
{
    TRY(access_former_find(a->network->history, a->network->roster, sealed, effective, shares, err));

    const struct access_former_share *found = (const void *)shares->p;
    for (size_t i = 0; i < shares->len / sizeof(*found); i++)
        access_people_add_name(&a->people, alloc_copy(&a->memory, BYTES_OF(found[i].operator_)));
    return 0;
}

int access_examine(struct access *a, const struct document *sealed, const struct envelope *effective, struct err *err)
{
    return find_former(a, sealed, effective, &a->former, err);
}

/* All secrets of a policy get the same members while the nodes are up. Key attestations are assumed to verify. */
static const struct document *choose_next_members(struct access *a, const struct document *policy)
{
    const struct roster *roster = a->network->roster;
    bool *is_attested = alloc_in(&a->memory, roster->count + 1, sizeof(*is_attested));
    for (size_t i = 0; i < roster->count; i++)
        is_attested[i] = roster_attestation_exists(&roster->nodes[i]);

    const struct members_request request = {.policy = policy,
                                            .roster = &(struct document){.roster = *roster},
                                            .status = a->network->status,
                                            .is_attested = is_attested};
    struct seal_stage chosen[STAGES_ALL_MAX];
    size_t count = 0;
    if (members_choose(&request, chosen, &count, &(struct err){.code = 0}) != 0)
        return NULL;
    return members_envelope(request.roster, chosen, count, &a->memory);
}

int access_open(const struct access_network *n, const struct document *policy, struct access *ret, struct err *err)
{
    *ret = (struct access){.network = n, .policy = &policy->policy, .is_old = policy_prefix_of(policy).is_old};
    ret->may_have_ca =
        n->root == NULL || n->root->root.device_ca_count > 0 || enrolled_keys_policy_reads_certificate(policy);
    ret->admits_guests = guest_check_policy(ret->policy, NULL) == 0;
    for (size_t i = 0; i < ret->policy->stage_count; i++) {
        find_usable_names(ret, i);
        ret->is_empty[i] = precheck_stage_is_empty(policy, &ret->policy->stages[i]);
    }
    TRY(access_people_open(n->root, n->roster, policy, &ret->people, err));

    const struct document *next = n->roster != NULL && n->status != NULL ? choose_next_members(ret, policy) : NULL;
    if (next == NULL)
        return 0;
    ret->next = &next->envelope;
    return find_former(ret, next, ret->next, &ret->next_former, err);
}

void access_close(struct access *a)
{
    access_people_close(&a->people);
    buf_done(&a->former);
    buf_done(&a->next_former);
    arena_done(&a->memory);
}

/* The root of a planned change has no grants yet, so they are not verified. */
bool access_has_holder(const struct access *a, const struct access_group *g, const uint8_t owner[ED25519_PUBLIC_LEN],
                       const char *name)
{
    const struct document *root = a->network->root;
    for (size_t i = 0; root != NULL && i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        const char *held = name != NULL ? name : line->prefix;
        const bool is_grant = line->role == TEAM_HOLDER && team_line_covers(line, owner, held);
        if (is_grant && access_group_has_key(g, line->key.public) &&
            team_find_removal(root, owner, held, line->key.public) == NULL)
            return true;
    }
    return access_group_has_key(g, owner) && team_find_removal(root, owner, name != NULL ? name : "", owner) == NULL;
}

bool access_is_sole_owner(const struct access *a, const struct access_group *g, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const char *name)
{
    const struct document *root = a->network->root;
    for (size_t i = 0; root != NULL && i < root->root.team_line_count; i++) {
        const struct team_line *line = &root->root.team_lines[i];
        if (team_line_covers(line, owner, name != NULL ? name : line->prefix) &&
            !access_group_has_key(g, line->key.public))
            return false;
    }
    return access_group_has_key(g, owner) && access_has_holder(a, g, owner, name);
}

static bool has_share_among(const struct buf *shares, const struct access_group *g, const struct envelope_member *m)
{
    const struct access_former_share *all = (const void *)shares->p;
    for (size_t i = 0; i < shares->len / sizeof(*all); i++)
        if (all[i].member == m && access_group_has_name(g, all[i].operator_))
            return true;
    return false;
}

bool access_has_former_share(const struct access *a, const struct access_group *g, const struct envelope_member *m)
{
    return has_share_among(&a->former, g, m) || has_share_among(&a->next_former, g, m);
}

/* ---- one factor */

unsigned access_count_signers(const struct access *a, const struct access_group *g, const struct note_key *keys,
                              size_t count)
{
    const struct document *status = a->network->status;
    unsigned held = 0;
    for (size_t i = 0; i < count; i++)
        held += access_group_has_key(g, keys[i].public) &&
                (status == NULL || !status_revokes(status, REVOKED_APPROVER, BYTES_OF(keys[i].public)));
    return held;
}

static bool gives_rule(const struct reference *want, enum rule_kind kind, const char *key)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        const struct claim_rule *rule = &want->known->rules[i];
        if (want->terms[i].is_given && rule->kind == kind && (key == NULL || str_equal(rule->key, key)))
            return true;
    }
    return false;
}

/* The owner of a TPM extends its PCRs to any value, and anybody can rent one that a cloud has certified. In a cloud
 * project only its members can start one. The host of a TEE that may be debugged reads the secret from its memory. */
static bool can_show(const struct access *a, const struct access_powers *h, const struct reference *want,
                     bool has_enrolled_tpm)
{
    const struct issuer_signers *issuer = want->issuer;
    if (reference_needs_enrolment(want))
        return has_enrolled_tpm;
    if (want->known->is_enrolled)
        return !gives_rule(want, RULE_TEXT, "gce_project");

    if (h->has_issuer && want->known->subject == OF_CALLER)
        return true;
    if (issuer != NULL && access_count_signers(a, h->group, issuer->signers, issuer->count) >= issuer->threshold)
        return true;

    return want->known->subject == OF_ACCESSORY || reference_allows(want, &caveat_debug) ||
           (h->has_verifier && gives_rule(want, RULE_KEYS, NULL));
}

static bool can_vouch(const struct access *a, const struct access_powers *h, const struct vouched_terms *t)
{
    struct vouchers own = {.count = 0};
    if (h->voucher != NULL)
        vouchers_add(&own, h->voucher);
    return h->has_all_vouchers || vouched_holds(t, &own) ||
           access_count_signers(a, h->group, t->signers, t->signer_count) >= t->count;
}

static bool can_approve(const struct access *a, const struct access_group *g, const struct approvals_terms *t)
{
    unsigned count = 0;
    for (size_t i = 0; i < t->set->count; i++)
        count += access_count_signers(a, g, &t->set->people[i].key, 1);
    return count >= t->count;
}

static bool can_meet(const struct access *a, const struct access_powers *h, const struct factor *leaf,
                     bool has_enrolled_tpm)
{
    /* These factors depend on particular keys. */
    if (fleet_is_factor(leaf))
        return h->has_fleet_key && fleet_key(leaf, 0) != NULL;
    if (leaf->type == &evidence_factor)
        return evidence_of(leaf) != NULL && can_show(a, h, leaf->terms, has_enrolled_tpm);
    if (leaf->type == &vouched_factor)
        return h->has_inventory && can_vouch(a, h, leaf->terms);
    if (leaf->type == &approvals_factor)
        return can_approve(a, h->group, leaf->terms);

    /* The root can free any name. The caller adds the names that the inventory role can use by itself. */
    if (leaf->type == &device_name_factor && !device_name_is_spiffe(leaf))
        return h->has_root;

    const enum factor_needs needs = factors_strength(leaf).needs;
    if (needs == NEEDS_ENROLMENT)
        return h->has_inventory;
    if (needs == NEEDS_CERTIFICATE)
        return h->has_ca;

    /* Nothing is known to stop an attacker. To assume otherwise would hide a way to the secret. */
    return true;
}

/* ---- stages */

static bool passes_as(const struct access *a, const struct policy_stage *stage, const struct access_powers *h,
                      uint64_t names, bool has_enrolled_tpm)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    const size_t count = factors_leaves(&stage->factors, leaves);
    uint64_t met = names;
    for (size_t i = 0; i < count; i++)
        if (can_meet(a, h, leaves[i], has_enrolled_tpm))
            met |= UINT64_C(1) << i;
    return factors_hold(&stage->factors, met);
}

/* The inventory may change between two stages of one walk, so each stage is decided by itself. */
bool access_passes_stage(const struct access *a, const struct policy_stage *stage, struct access_powers powers)
{
    const ptrdiff_t index = stage - a->policy->stages;
    if (a->is_empty[index])
        return false;

    powers.has_ca &= powers.has_root || a->may_have_ca;
    powers.has_inventory |= powers.has_root;
    if (!powers.has_inventory)
        return (powers.has_ca || a->admits_guests) && passes_as(a, stage, &powers, 0, false);
    return passes_as(a, stage, &powers, a->names_for_tpm[index], true) ||
           passes_as(a, stage, &powers, a->names_for_key[index], false);
}

bool access_passes(const struct access *a, const struct policy_template *t, struct access_powers powers)
{
    for (size_t i = 0; i < t->stage_count; i++)
        if (!access_passes_stage(a, &t->stages[i], powers))
            return false;
    return true;
}
