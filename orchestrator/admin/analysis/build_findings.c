/* build_findings: visits the evidence factors that have signers, and reports equal terms only once. */
#include "orchestrator/admin/analysis/build_findings.h"
#include "common/factors/evidence.h"
#include "orchestrator/cli/description.h"
#include <inttypes.h>
#include <string.h>

typedef void (*factor_visit)(void *arg, const struct reference *want);

static void each_factor(const struct policy *p, factor_visit visit, void *arg)
{
    for (size_t i = 0; i < p->stage_count; i++)
        evidence_each_with_builds(&p->stages[i].factors, visit, arg);
}

struct search {
    const struct build_terms *terms;
    const struct build_terms *first_equal; /* NULL: there is none */
    bool is_covered;                       /* a factor admits everything that the terms admit */
};

static void compare(void *arg, const struct reference *other)
{
    struct search *s = arg;
    if (build_terms_exceed(s->terms, other->builds) != NULL)
        return;

    s->is_covered = true;
    if (s->first_equal == NULL && build_terms_exceed(other->builds, s->terms) == NULL)
        s->first_equal = other->builds;
}

static struct search look_up(const struct policy *p, const struct build_terms *t)
{
    struct search s = {.terms = t};
    each_factor(p, compare, &s);
    return s;
}

struct findings {
    const struct policy *policy, *was;
    const struct document *status;
    struct diagnostics *r;
};

static void describe_signers(const struct build_terms *t, struct description *ret)
{
    if (t->signer_count > 1)
        description_add(ret, "", "any %u of", t->threshold);
    for (size_t i = 0; i < t->signer_count; i++)
        description_add(ret, i > 0 ? ", " : " ", "%s", t->signers[i].name);
    description_add(ret, " ", "can admit any code, by signing it as build %s with version %" PRIu64 " or higher",
                    t->name, t->least_version);
}

static const char pcr11_words[] =
    "the holder of a key in `pcr11_keys` can admit any code, by signing its PCR 11. Such signatures have no version "
    "and never expire, so revoke old images";

static void lint_signers(const struct findings *f, const struct build_terms *t)
{
    struct description text = {""};
    describe_signers(t, &text);
    (t->threshold > 1 ? diagnostics_note : diagnostics_warn)(f->r, TOPIC_ALONE, "build-signers", t->name, "%s",
                                                             text.text);

    if (f->status == NULL)
        return;

    for (size_t i = 0; i < t->signer_count; i++)
        if (status_revokes(f->status, REVOKED_APPROVER, BYTES_OF(t->signers[i].public)))
            diagnostics_warn(f->r, TOPIC_FACTORS, "revoked", t->signers[i].name,
                             "%s is revoked, and no longer counts as a signer of build %s", t->signers[i].name,
                             t->name);
}

static bool reads_loader(const struct reference *want)
{
    struct registers read = {.boot_age = false};
    reference_registers(want, &read);
    return (read.bank[BANK_SHA256] >> 4 & 1) != 0;
}

static void lint_factor(void *arg, const struct reference *want)
{
    const struct findings *f = arg;
    const struct build_terms *t = want->builds;
    if (look_up(f->policy, t).first_equal != t)
        return;

    if (t->signer_count > 0)
        lint_signers(f, t);
    if (t->pcr11_key_count == 0)
        return;

    diagnostics_warn(f->r, TOPIC_ALONE, "pcr11-keys", "", "%s", pcr11_words);
    if (!reads_loader(want))
        diagnostics_note(f->r, TOPIC_FACTORS, "pcr11-secure-boot", "",
                         "any system that boots with the same PCR 7 can reproduce a signed PCR 11: enrol only your own "
                         "Secure Boot keys");
}

void build_findings_lint(const struct policy *p, const struct document *status, struct diagnostics *r)
{
    each_factor(p, lint_factor, &(struct findings){.policy = p, .status = status, .r = r});
}

static void diff_factor(void *arg, const struct reference *want)
{
    const struct findings *f = arg;
    const struct build_terms *t = want->builds;
    struct description text = {""};
    if (look_up(f->policy, t).first_equal != t || look_up(f->was, t).is_covered)
        return;

    if (t->signer_count > 0) {
        describe_signers(t, &text);
        diagnostics_note(f->r, TOPIC_CHANGED, "build-signers", t->name, "%s", text.text);
    }
    if (t->pcr11_key_count > 0)
        diagnostics_note(f->r, TOPIC_CHANGED, "pcr11-keys", "", "%s", pcr11_words);
}

void build_findings_diff(const struct policy *was, const struct policy *now, struct diagnostics *r)
{
    each_factor(now, diff_factor, &(struct findings){.policy = now, .was = was, .r = r});
}
