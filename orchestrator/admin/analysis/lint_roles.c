/* lint_roles: puts into lint's words which holders of signing keys could obtain a secret without its workload. */
#include "common/base/cleanup.h"
#include "common/factors/evidence.h"
#include "common/factors/vouched.h"
#include "orchestrator/admin/analysis/access_findings.h"
#include "orchestrator/admin/analysis/lint_inside.h"

/* A role that needs several signers is not a single point of compromise. Without a root document, assume that it
 * needs one. */
static void report_role(const struct access *a, enum role role, const char *subject, const char *text,
                        struct diagnostics *r)
{
    const struct document *root = a->network->root;
    unsigned threshold = root != NULL ? root->root.role[role].threshold : 1;
    if (threshold > 1)
        diagnostics_note(r, TOPIC_ALONE, "role", subject, "%s (this needs %u keys of that role)", text, threshold);
    else
        diagnostics_warn(r, TOPIC_ALONE, "role", subject, "%s", text);
}

static void report_signers(const struct access *a, const struct policy_template *t, struct diagnostics *r)
{
    struct vouchers reported = {.count = 0};
    for (size_t s = 0; s < t->stage_count; s++) {
        const struct note_key *key;
        for (size_t i = 0; (key = vouched_signer(&t->stages[s].factors, i)) != NULL; i++) {
            if (vouchers_have(&reported, key) ||
                !access_passes(a, t, (struct access_powers){.has_ca = true, .has_inventory = true, .voucher = key}))
                continue;
            vouchers_add(&reported, key);
            diagnostics_note(r, TOPIC_ALONE, "voucher", key->name,
                             "%s, but only together with the person who enrols workloads", key->name);
        }
    }

    if (reported.count == 0 &&
        access_passes(a, t, (struct access_powers){.has_ca = true, .has_inventory = true, .has_all_vouchers = true}))
        diagnostics_note(r, TOPIC_ALONE, "vouchers", "",
                         "several signers of vouchers, but only together with the person who enrols workloads");
}

static void report_enrolment(const struct access *a, const struct policy_template *t, struct diagnostics *r)
{
    if (access_passes(a, t, (struct access_powers){.has_ca = true, .has_inventory = true}))
        report_role(
            a, ROLE_INVENTORY, "inventory",
            "anyone who signs the inventory: they can enrol a machine of their own, and set its TPM's PCRs. Name only "
            "enrolled workloads with a TPM, or add the factor `vouched`",
            r);
    else
        report_signers(a, t, r);

    if (access_passes(a, t, (struct access_powers){.has_ca = true, .has_root = true}))
        report_role(a, ROLE_ROOT, "root",
                    "the signers of the root: they appoint the inventory's signers and the device CAs, and can give a "
                    "workload's name to another machine",
                    r);
}

static bool asks_for_evidence(const struct factor *f)
{
    bool does = evidence_of(f) != NULL;
    for (size_t i = 0; i < f->child_count && !does; i++)
        does = asks_for_evidence(&f->children[i]);
    return does;
}

/* The inventory may change between two stages of one walk. */
static void report_unvouched_stages(const struct policy_template *t, struct diagnostics *r)
{
    bool has_vouchers = false;
    for (size_t s = 0; s < t->stage_count; s++)
        has_vouchers |= vouched_is_asked(&t->stages[s].factors);

    if (has_vouchers)
        for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++)
            if (asks_for_evidence(&r->stage->factors) && !vouched_is_asked(&r->stage->factors))
                diagnostics_warn(r, TOPIC_FACTORS, "unvouched", "",
                                 "it compares evidence with the inventory alone: add `vouched` to this stage too");
    r->stage = NULL;
}

static void report_template(const struct access *a, const struct policy_template *t, struct diagnostics *r)
{
    if (access_passes(a, t, (struct access_powers){.has_ca = true}))
        diagnostics_warn(r, TOPIC_ALONE, "role", "device-ca", "%s",
                         access_passes(a, t, (struct access_powers){.has_ca = false})
                             ? "the holder of a device CA's key, and anyone else who can connect to the nodes: no "
                               "stage requires anything that they cannot obtain themselves"
                             : "the holder of a device CA's key, or of any certificate that it issued");
    else if (access_passes(a, t, (struct access_powers){.has_ca = true, .has_verifier = true}))
        diagnostics_warn(r, TOPIC_ALONE, "role", "verifier",
                         "the holder of a key that an evidence factor lists in `keys`: they can sign any evidence");

    report_enrolment(a, t, r);
    report_unvouched_stages(t, r);
}

static void report_other_roles(struct diagnostics *r)
{
    diagnostics_note(r, TOPIC_ALONE, "role", "owner",
                     "an owner knows what they put, and together with the policy's signers can change its rules");
    diagnostics_note(r, TOPIC_ALONE, "role", "roster",
                     "the signers of the roster or the root can add nodes of their own, and open what is later put "
                     "or resealed with those nodes as members, but no earlier version");
}

/* These are notes, because other checks warn about most of them, and because --strict must keep its exit code. */
static int report_people(const struct policy_context *s, struct access *a, struct diagnostics *r, struct err *err)
{
    struct access_findings found = {.count = 0};
    access_findings_add_policy(&found, a);
    for (size_t i = 0; i < s->group_count; i++)
        TRY(access_findings_add_secret(&found, a, s->groups[i].envelope, &s->groups[i].envelope->envelope, err));

    for (const struct access_finding *f = found.at; f < found.at + found.count; f++)
        diagnostics_note(r, TOPIC_ALONE, "person", f->who, "%s. %s", access_findings_describe(f).text, f->fix);

    if (s->group_count == 0 || s->roster == NULL)
        diagnostics_note(r, TOPIC_ALONE, "no-secret", "",
                         "no secret was examined, so it is not known who has enough shares of a stored one");
    else if (found.count == 0)
        diagnostics_note(r, TOPIC_ALONE, "no-person", "", ACCESS_NOBODY " under this policy%s",
                         s->unchecked_count > 0 ? ", among those that were examined" : "");
    return 0;
}

static int report_policy(const struct policy_context *s, struct access *a, struct diagnostics *r, struct err *err)
{
    const struct policy *p = a->policy;
    for (const struct policy_template *t = p->templates; t < p->templates + p->template_count; t++) {
        r->template = t;
        report_template(a, t, r);
    }

    r->template = NULL;
    report_other_roles(r);
    return s->root != NULL ? report_people(s, a, r, err) : 0;
}

void lint_roles(const struct policy_context *s, struct diagnostics *r)
{
    CLEANUP(access_network_close)
    struct access_network n = {
        .root = s->root, .inventory = s->inventory, .status = s->status, .roster = s->roster, .history = &s->history};
    CLEANUP(access_close) struct access a;
    struct err why = {0};

    access_network_open(&n);
    int rc = access_open(&n, s->policy, &a, &why);
    if (rc == 0)
        rc = report_policy(s, &a, r, &why);
    if (rc != 0)
        diagnostics_warn(r, TOPIC_ALONE, "unknown", "", "cannot tell for the signers: %s", why.text);
}
