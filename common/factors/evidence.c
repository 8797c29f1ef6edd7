/* evidence: requires a verified piece of evidence that has the format and matches the reference values. */
#include "common/factors/evidence.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/evidence/chip.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/match.h"
#include "common/factors/evidence_admits.h"
#include "common/factors/evidence_builds.h"
#include "common/factors/leaves.h"
#include <inttypes.h>
#include <string.h>

static int read_evidence(struct reader *r, const void *raw, void *ret_terms)
{
    return reference_read(r, raw, ret_terms);
}

static int explain_failure(const struct reference *want, int code, const char *why, struct explanation *ret)
{
    explanation_expected(ret, "evidence of format %s, bound to this session", want->format);
    explanation_actual(ret, "%s", why);
    return code;
}

static bool has_enrolled_key(const struct device *d)
{
    return d != NULL && !bytes_is_zero(BYTES_OF(d->ak_hash));
}

static int refuse_key(struct explanation *ret)
{
    explanation_expected(ret, "the attestation key that the inventory lists for this workload");
    explanation_actual(ret, "another attestation key, or the workload is not enrolled with one");
    return ERR_DEVICE;
}

static bool is_enrolled_key(const struct claims *c, const struct device *d)
{
    if (!has_enrolled_key(d))
        return false;
    return hash_equal(d->ak_hash, c->key_hash) || mutant("TUPLE");
}

/* A chip id can be trusted only if its evidence also meets the policy: Azure's id comes from the measured paravisor,
 * and Arm's is signed by a key that the policy must list. */
static bool meets_a_leaf(const struct appraise_evidence *e, const struct appraise_facts *facts)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = facts->tree != NULL ? factors_leaves(facts->tree, leaves) : 0;
    for (size_t i = 0; i < count; i++) {
        struct match_overrides none = {.checks_builds = true};
        struct explanation ignored = {"", ""};
        if (evidence_of(leaves[i]) == e->format &&
            match_claims(e->format, leaves[i]->terms, &e->claims, &none, &ignored) == CHECK_NONE &&
            evidence_builds_check(leaves[i]->terms, e, facts, NULL, &ignored) == 0)
            return true;
    }
    return false;
}

static bool has_chip_attested(const struct appraise_facts *facts)
{
    for (size_t i = 0; i < facts->evidence_count; i++) {
        const struct appraise_evidence *e = &facts->evidence[i];
        if (e->code == 0 && chip_is_named(e->format, &e->claims, facts->device) && meets_a_leaf(e, facts))
            return true;
    }
    return false;
}

/* A device has one chip. A TPM quote cannot name it, so the quote must use the enrolled key or come with evidence from
 * that chip. */
static bool is_of_another_chip(const struct appraise_evidence *e, const struct appraise_facts *facts)
{
    const struct device *d = facts->device;
    if (d == NULL || d->chip_id_len == 0 || e->format->chips == NULL)
        return false;

    if (e->format->is_enrolled)
        return !is_enrolled_key(&e->claims, d) && !has_chip_attested(facts);
    return !chip_is_named(e->format, &e->claims, d);
}

static int refuse_chip(const struct appraise_evidence *e, const struct device *d, struct explanation *ret)
{
    explanation_expected(ret, "the chip that the inventory lists for this workload, %s",
                         hex_text(BYTES(d->chip_id, d->chip_id_len)).text);

    struct device named = {.chip_id_len = 0};
    if (chip_take(e->format, &e->claims, &named))
        explanation_actual(ret, "the chip %s", hex_text(BYTES(named.chip_id, named.chip_id_len)).text);
    else
        explanation_actual(ret, "evidence that names no chip");
    return ERR_DEVICE;
}

static unsigned find_revoked_signers(const struct issuer_signers *s, const struct build_facts *node)
{
    if (s == NULL || node == NULL)
        return 0;

    unsigned revoked = 0;
    for (size_t i = 0; i < s->count; i++)
        revoked |= (unsigned)node->is_revoked(node->status, BUILD_REVOKED_SIGNER, s->signers[i].public) << i;
    return revoked;
}

static int evaluate_piece(const struct reference *want, const struct appraise_evidence *e,
                          const struct appraise_facts *facts, struct builds_used *used, struct explanation *ret)
{
    const struct device *d = facts->device;
    struct match_overrides overrides = {.enrolled = reference_needs_enrolment(want), .checks_builds = true};
    overrides.revoked_signers = find_revoked_signers(want->issuer, facts->builds);
    if (e->code != 0)
        return explain_failure(want, e->code, e->why, ret);

    /* Anybody can create an attestation key. Unless the policy names roots that certify such keys, the inventory must
     * list it for this device. */
    if (overrides.enrolled && !is_enrolled_key(&e->claims, d))
        return refuse_key(ret);

    /* Without this check, a device could pass with genuine evidence that it has obtained from another machine. */
    if (is_of_another_chip(e, facts))
        return refuse_chip(e, d, ret);

    if (match_claims(e->format, want, &e->claims, &overrides, ret) != CHECK_NONE)
        return ERR_EVIDENCE;
    return evidence_builds_check(want, e, facts, used, ret);
}

struct listing {
    const struct appraise_facts *facts;
    struct builds_used *used;
};

static void list_builds(void *arg, const struct reference *want)
{
    const struct listing *l = arg;
    for (size_t i = 0; i < l->facts->evidence_count; i++) {
        const struct appraise_evidence *e = &l->facts->evidence[i];
        if (e->format == want->known && evaluate_piece(want, e, l->facts, l->used, &(struct explanation){"", ""}) == 0)
            return;
    }
}

void evidence_list_builds(const struct appraise_facts *facts, struct builds_used *to)
{
    evidence_each_with_builds(facts->tree, list_builds, &(struct listing){facts, to});
}

/* Keeps one device from being counted twice. `met` has a bit for each piece before `last` that has been counted. */
static bool is_new_device(const struct appraise_evidence *all, size_t last, uint64_t met)
{
    for (size_t i = 0; i < last; i++)
        if ((met >> i & 1) != 0 && hash_equal(all[i].claims.key_hash, all[last].claims.key_hash))
            return false;
    return true;
}

/* If too few pieces meet the factor, the code and the explanation come from the last piece that failed. */
static int evaluate_evidence(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct reference *want = terms;
    if (facts->assumes_evidence && want->known != NULL)
        return reference_needs_enrolment(want) && !has_enrolled_key(facts->device) ? refuse_key(ret) : 0;

    uint64_t met = 0, count = 0, need = reference_devices(want);
    int code = explain_failure(want, ERR_EVIDENCE, need > 1 ? "no more" : "none", ret);
    if (want->known != NULL) {
        for (size_t i = 0; i < facts->evidence_count && code != 0; i++) {
            if (facts->evidence[i].format != want->known)
                continue;

            struct explanation found = {"", ""};
            int rc = evaluate_piece(want, &facts->evidence[i], facts, NULL, &found);
            if (rc == 0 && is_new_device(facts->evidence, i, met)) {
                met |= UINT64_C(1) << i;
                count++;
            }
            if (rc != 0 || count == need) {
                code = rc;
                *ret = found;
            }
        }
    }

    if (need > 1)
        explanation_actual(ret, " (%" PRIu64 " of %" PRIu64 " devices meet it)", count, need);
    return code;
}

static struct factor_strength strength_of(const void *terms)
{
    const struct reference *want = terms;
    struct factor_strength strength = {reference_needs_enrolment(want) ? NEEDS_ENROLMENT : NEEDS_SIGNATURE,
                                       .effort = 10};

    if (want->known != NULL && want->known->subject == OF_CALLER)
        strength.effort = 6;
    if (want->known != NULL && want->known->subject == OF_TEE)
        strength.effort = 12;
    return strength;
}

const struct factor_type evidence_factor = {
    .name = "evidence",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_reference, reference_fields)},
    .init = reference_fields_init,
    .read = read_evidence,
    .terms_len = sizeof(struct reference),
    .evaluate = evaluate_evidence,
    .strength = strength_of,
    .admits = evidence_admits,
    .is_checked_in_dry_run = true,
};

const char *evidence_asked(const struct factor *f)
{
    const struct reference *want = f->terms;
    return f->type == &evidence_factor ? want->format : NULL;
}

const struct evidence_format *evidence_of(const struct factor *f)
{
    const struct reference *want = f->terms;
    return f->type == &evidence_factor ? want->known : NULL;
}

bool evidence_allows_guests(const struct factor *leaf)
{
    return evidence_of(leaf) != NULL && !reference_needs_enrolment(leaf->terms);
}

bool evidence_needs_collateral(const struct factor *leaf)
{
    const struct evidence_format *f = evidence_of(leaf);
    if (f == NULL)
        return false;
    if (f->subject == OF_CALLER)
        return ((const struct reference *)leaf->terms)->issuer != NULL;
    return f->items != NULL && !reference_allows(leaf->terms, &caveat_no_collateral) &&
           !reference_allows(leaf->terms, &caveat_no_revocation);
}

bool evidence_uses_item(const struct factor *leaf, const char *item_name)
{
    const struct evidence_format *f = evidence_of(leaf);
    if (f == NULL)
        return false;

    const struct reference *want = leaf->terms;
    if (f->subject == OF_CALLER)
        return want->issuer != NULL && issuer_signers_use_item(want->issuer, item_name);
    if (f->items == NULL)
        return false;

    for (size_t i = 0; f->items[i] != NULL; i++)
        if (str_starts_with(item_name, f->items[i]))
            return true;
    return false;
}

void evidence_each_with_builds(const struct factor *tree, void (*visit)(void *arg, const struct reference *want),
                               void *arg)
{
    const struct reference *want = tree->terms;
    if (evidence_of(tree) != NULL && want->builds != NULL)
        visit(arg, want);
    for (size_t i = 0; i < tree->child_count; i++)
        evidence_each_with_builds(&tree->children[i], visit, arg);
}
