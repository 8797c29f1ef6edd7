/* evidence_builds: looks for a version of the build for which enough signers list the evidence's measurements. */
#include "common/factors/evidence_builds.h"
#include "common/base/mutant.h"
#include "common/evidence/pcr_signature.h"
#include <inttypes.h>
#include <string.h>

static void add_used(struct builds_used *to, const struct build_used *u)
{
    for (size_t i = 0; i < to->count; i++)
        if (hash_equal(to->at[i].hash, u->hash))
            return;
    if (to->count < BUILDS_USED_MAX)
        to->at[to->count++] = *u;
}

/* ---- build statements */

struct search {
    const struct reference *want;
    const struct build_terms *terms;
    const struct build_facts *node;
    uint64_t now_ms;
    const char *values[BUILD_MEASURES_MAX]; /* of the evidence, one for each measure */
    name_text series[BUILD_SIGNERS_MAX];
    struct err why; /* the reason why the first statement that lists the values does not count */
};

/* The fields are compared although the series is named by their hash, so that a statement that is stored under a wrong
 * name cannot count for another build or signer. */
static bool find(const struct search *s, size_t signer, uint64_t max_version, struct build_statement *ret)
{
    struct bytes note = s->node->find(s->node->statements, s->series[signer], max_version);
    if (note.len == 0 || build_statement_peek(note, ret, NULL) != 0 || ret->version > max_version)
        return false;

    return ret->format == s->want->known && str_equal(ret->name, s->terms->name) &&
           memcmp(ret->signer.public, s->terms->signers[signer].public, ED25519_PUBLIC_LEN) == 0;
}

static bool lists_evidence(const struct search *s, const struct build_statement *b)
{
    for (size_t i = 0; i < s->terms->measure_count; i++)
        if (!build_statement_lists(b, s->terms->measures[i].key, s->values[i]))
            return false;
    return true;
}

/* Keeps the first reason, and returns false. */
static bool reject(struct search *s, int code, uint64_t version, const char *signer, const char *reason)
{
    if (s->why.code == 0)
        (void)err_set(&s->why, code, "version %" PRIu64 ", but %.80s%s", version, signer, reason);
    return false;
}

static bool is_current(struct search *s, size_t signer, const struct build_statement *b)
{
    const struct note_key *key = &s->terms->signers[signer];
    if (s->node->is_revoked(s->node->status, BUILD_REVOKED_SIGNER, key->public))
        return reject(s, ERR_REVOKED, b->version, key->name, "'s key is revoked");
    if (b->expires_ms <= s->now_ms)
        return reject(s, ERR_EVIDENCE, b->version, key->name, "'s statement has expired");
    return true;
}

/* Signers before `first` have been tried with all their versions. Signatures are verified last, so that their number
 * does not grow with the number of statements. */
static bool admits_version(struct search *s, size_t first, uint64_t version, struct builds_used *to)
{
    uint8_t id[HASH_LEN];
    build_statement_id(s->terms->name, version, id);
    if (s->node->is_revoked(s->node->status, BUILD_REVOKED_VERSION, id) && !mutant("REVOKED_BUILD"))
        return reject(s, ERR_REVOKED, version, "", "that version is revoked");
    if (version < s->terms->least_version && !mutant("BUILD_LEAST_VERSION"))
        return reject(s, ERR_EVIDENCE, version, "", "that is below least_version");

    struct build_statement agreeing[BUILD_SIGNERS_MAX];
    size_t count = 0;
    for (size_t i = first; i < s->terms->signer_count && count < s->terms->threshold; i++) {
        struct build_statement *b = &agreeing[count];
        if (!find(s, i, version, b) || b->version != version || !lists_evidence(s, b))
            continue;
        if (is_current(s, i, b))
            count++;
    }
    if (count < (mutant("BUILD_THRESHOLD") ? 1 : s->terms->threshold))
        return reject(s, ERR_EVIDENCE, version, "", "too few signers have published these measurements");

    for (size_t i = 0; i < count; i++)
        if (build_statement_verify(&agreeing[i], NULL) != 0)
            return reject(s, ERR_EVIDENCE, version, "", "a stored statement is damaged");

    for (size_t i = 0; i < count; i++) {
        struct build_used u = {.type = "build", .version = version};
        memcpy(u.name, s->terms->name, sizeof(u.name));
        memcpy(u.subject, agreeing[i].signer.public, sizeof(u.subject));
        sha256(agreeing[i].text, u.hash);
        add_used(to, &u);
    }
    return true;
}

static int search_statements(struct search *s, struct builds_used *to, struct explanation *ret)
{
    bool has_any = false;
    for (size_t i = 0; i < s->terms->signer_count; i++) {
        struct build_statement b;
        for (uint64_t version = INT64_MAX; find(s, i, version, &b); version = b.version - 1) {
            has_any = true;
            if (lists_evidence(s, &b) && admits_version(s, i, b.version, to))
                return 0;
        }
    }

    if (s->why.code != 0) {
        explanation_actual(ret, "%s", s->why.text);
        return s->why.code;
    }

    explanation_actual(ret, "%s", has_any ? "no statement lists" : "this node has no statement of that build; found");
    for (size_t i = 0; i < s->terms->measure_count; i++)
        explanation_actual(ret, "%s %s = %.*s", i > 0 ? "," : "", s->terms->measures[i].key,
                           s->terms->measure_count > 1 ? 16 : 128, s->values[i]);
    return ERR_NOT_FOUND;
}

static int check_statements(const struct reference *want, const struct claims *c, const struct appraise_facts *facts,
                            struct builds_used *to, struct explanation *ret)
{
    const struct build_terms *t = want->builds;
    struct search s = {.want = want, .terms = t, .node = facts->builds, .now_ms = facts->now_ms};
    for (size_t i = 0; i < t->measure_count; i++) {
        s.values[i] = build_measure_claim(c, t->measures[i].rule, t->measures[i].index);
        if (s.values[i] == NULL) {
            explanation_actual(ret, "%s = not in the evidence", t->measures[i].key);
            return ERR_EVIDENCE;
        }
    }

    for (size_t i = 0; i < t->signer_count; i++)
        build_statement_series(t->name, want->format, t->signers[i].public, s.series[i]);
    return search_statements(&s, to, ret);
}

/* ---- PCR 11 */

/* A status may list the value, or the digest that a signature file shows for it. */
static bool is_pcr11_revoked(const struct build_facts *node, const struct build_used *u)
{
    return node->is_revoked(node->status, BUILD_REVOKED_PCR11, u->subject) ||
           node->is_revoked(node->status, BUILD_REVOKED_PCR11, u->hash);
}

static int check_pcr11(const struct build_terms *t, const struct claims *c, const struct build_facts *node,
                       struct builds_used *to, struct explanation *ret)
{
    const char *hex = build_measure_claim(c, t->pcr_rule, PCR_SIGNATURE_INDEX);
    struct build_used u = {.type = "pcr11"};
    if (hex_decode(bytes_str(hex), u.subject, HASH_LEN) != 0) {
        explanation_actual(ret, "PCR 11 = not in the quote");
        return ERR_EVIDENCE;
    }

    pcr_signature_digest(u.subject, u.hash);
    if (is_pcr11_revoked(node, &u)) {
        explanation_actual(ret, "PCR 11 = %s, which is revoked", hex);
        return ERR_REVOKED;
    }

    struct err why = {.code = 0};
    if (pcr_signature_verify(node->pcr_signatures, u.hash, t->pcr11_keys, t->pcr11_key_count, &why) != 0) {
        explanation_actual(ret, "PCR 11 = %s, but %s", hex, why.text);
        return ERR_EVIDENCE;
    }
    add_used(to, &u);
    return 0;
}

/* ---- both */

/* ERR_NOT_FOUND means that no statement lists the measurements. */
static int check(const struct reference *want, const struct appraise_evidence *e, const struct appraise_facts *facts,
                 struct builds_used *to, struct explanation *ret)
{
    const struct build_terms *t = want->builds;

    /* Only a node has statements. Elsewhere the evidence is hypothetical, and its assumed terms are compared. */
    if (facts->builds == NULL) {
        const char *lacking = build_terms_exceed(e->assumed_builds, t);
        if (lacking == NULL)
            return 0;
        explanation_actual(ret, "%s", lacking);
        return ERR_EVIDENCE;
    }

    if (t->pcr11_key_count > 0)
        TRY(check_pcr11(t, &e->claims, facts->builds, to, ret));
    if (t->signer_count > 0)
        TRY(check_statements(want, &e->claims, facts, to, ret));
    return 0;
}

static void explain_terms(const struct build_terms *t, struct explanation *to)
{
    if (t->pcr11_key_count > 0)
        explanation_expected(to, "a PCR 11 that a key in pcr11_keys has signed%s", t->signer_count > 0 ? ", and " : "");
    if (t->signer_count > 0)
        explanation_expected(to, "build %s, version %" PRIu64 " or higher, signed by %u of", t->name, t->least_version,
                             t->threshold);
    for (size_t i = 0; i < t->signer_count; i++)
        explanation_expected(to, "%s %s", i > 0 ? "," : "", t->signers[i].name);
}

int evidence_builds_check(const struct reference *want, const struct appraise_evidence *e,
                          const struct appraise_facts *facts, struct builds_used *used, struct explanation *ret)
{
    if (want->builds == NULL)
        return 0;

    struct builds_used found = {.count = 0};
    struct explanation failure = {"", ""};
    int rc = check(want, e, facts, &found, &failure);
    if (rc != 0) {
        explain_terms(want->builds, &failure);
        *ret = failure;
        return rc == ERR_NOT_FOUND ? ERR_EVIDENCE : rc;
    }

    if (used != NULL)
        for (size_t i = 0; i < found.count; i++)
            add_used(used, &found.at[i]);
    return 0;
}

bool evidence_builds_is_unlisted(const struct reference *want, const struct appraise_evidence *e,
                                 const struct appraise_facts *facts)
{
    return check(want, e, facts, &(struct builds_used){.count = 0}, &(struct explanation){"", ""}) == ERR_NOT_FOUND;
}

static bool is_revoked(const struct build_facts *node, const struct build_used *u)
{
    if (u->version == 0)
        return is_pcr11_revoked(node, u);

    uint8_t id[HASH_LEN];
    build_statement_id(u->name, u->version, id);
    return node->is_revoked(node->status, BUILD_REVOKED_VERSION, id) ||
           node->is_revoked(node->status, BUILD_REVOKED_SIGNER, u->subject);
}

int evidence_builds_recheck(const struct builds_used *used, const struct build_facts *node, struct err *err)
{
    for (size_t i = 0; i < used->count; i++)
        if (is_revoked(node, &used->at[i]) && !mutant("REVOKED_BUILD"))
            return err_set(err, ERR_REVOKED, "the workload's build or its signer was revoked during the visit");
    return 0;
}
