/* visit_evidence: verifies that an Attest's evidence is bound to this visit and satisfies the stage's factors. */
#include "common/admission/measurement_pin.h"
#include "common/admission/refused_values.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/collateral/collateral_builds.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/documents/voucher.h"
#include "common/evidence/machine_name.h"
#include "common/evidence/token_rules.h"
#include "common/factors/evidence.h"
#include "common/factors/evidence_set.h"
#include "node/release/visit_inside.h"
#include "proto/refusal_cause.h"
#include <assert.h>
#include <stdlib.h>
#include <string.h>

/* The general text of ERR_DEVICE would call an enrolled device not enrolled, if the policy only lacks its name. */
static const char *refusal_text(const struct appraise_verdict *verdict, const struct appraise_facts *facts)
{
    bool lacks_only_name = verdict->code == ERR_DEVICE && facts->device != NULL;
    for (size_t i = 0; i < verdict->count; i++)
        if (verdict->leaf[i].code == ERR_DEVICE && !str_equal(verdict->leaf[i].name, "device_name"))
            lacks_only_name = false;
    return lacks_only_name ? REFUSAL_CAUSE_UNNAMED : err_advice_text(verdict->code);
}

static struct bind_fields own_fields(const struct visit *v)
{
    struct bind_fields f = {
        .node = bytes_str(v->node->config->name), .stage = v->begin->begin.stage, .slot = v->begin->begin.slot};
    memcpy(f.sid, v->sid, HASH_LEN);
    memcpy(f.kem_hash, v->kem_hash, HASH_LEN);
    memcpy(f.nonce, v->nonce, NONCE_LEN);
    memcpy(f.exporter, v->exporter, sizeof(f.exporter));
    memcpy(f.client_leaf_hash, v->peer.leaf_hash, HASH_LEN);
    memcpy(f.server_key_hash, v->peer.own_key_hash, HASH_LEN);
    memcpy(f.prevhash, v->seen->prevhash, HASH_LEN);
    return f;
}

/* The report data must be this visit's binding, or the hash of a list that contains it. So evidence that was made for
 * another session, node or connection cannot be replayed here. */
static int expected_report_data(struct visit *v, uint8_t ret[BIND_LEN])
{
    const struct bind_fields f = own_fields(v);
    const struct bytes list = v->attest->bindings;
    if (list.len == 0) {
        context_bind(&f, ret);
        return 0;
    }

    if (list.len % BIND_LEN != 0)
        return err_set(&v->err, ERR_FORMAT, "the bindings have %zu bytes, not a multiple of %d", list.len, BIND_LEN);

    uint8_t for_stage[BIND_LEN], for_walk[BIND_LEN];
    context_bindings(list, ret);
    context_bind(&f, for_stage);
    if (context_bindings_have(list, for_stage) || mutant("OWN_BINDING"))
        return 0;

    /* A quote for the whole walk may be older than the answers of the earlier stages, so the policy must allow it. */
    context_walk_bind(&f, for_walk);
    if (!context_bindings_have(list, for_walk))
        return err_set(&v->err, ERR_BIND,
                       "none of the shared quote's bindings is for this session, stage and connection");
    if (v->policy->policy.quotes != QUOTES_PER_WALK && !mutant("WALK_QUOTE"))
        return err_set(&v->err, ERR_BIND,
                       "the quote was made for the whole walk, but policy %s lacks `quotes: per_walk`",
                       v->policy->name);
    return 0;
}

static int keep_builds(struct visit *v, struct appraise_facts facts)
{
    struct builds_used used = {.count = 0};
    facts.tree = &v->stage->factors;
    evidence_list_builds(&facts, &used);

    free(v->builds);
    v->builds = NULL;
    if (used.count == 0)
        return 0;

    v->builds = malloc(sizeof(*v->builds));
    if (v->builds == NULL)
        return err_nomem(&v->err);
    v->builds->used = used;
    for (size_t i = 0; i < used.count; i++) {
        const struct build_used *u = &v->builds->used.at[i];
        v->builds->named[i] =
            (struct msg_document_version){bytes_str(u->type), bytes_str(u->name), u->version, BYTES_OF(u->hash)};
    }
    return 0;
}

/* Whoever enrols a workload chooses its whole name, so those digits stand for no key. */
static int compare_revoked_key(void *visit, const char *id)
{
    const struct visit *v = visit;
    struct device enrolled;
    for (size_t i = 0; i < COUNT_OF(v->machines); i++)
        if (machine_name_has_same_key(id, v->machines[i]) &&
            devices_by_id(v->inventory, bytes_str(id), &enrolled, NULL) != 0)
            return ERR_REVOKED;
    return 0;
}

/* A provisioning host may certify a revoked TPM again, under another host name. */
static int check_other_names(struct visit *v)
{
    if (v->machines[0][0] == '\0' || mutant("RENAMED_MACHINE") || mutant("REVOKED_MACHINE"))
        return 0;

    const struct status *s = &v->status->status;
    int rc = revoked_each_in_parts(v->status, NULL, &(struct revoked_visits){compare_revoked_key, .arg = v}, NULL);
    for (size_t i = 0; rc == 0 && i < s->revocation_count; i++)
        if (s->revocations[i].kind == REVOKED_DEVICE)
            rc = compare_revoked_key(v, s->revocations[i].id);

    if (rc != 0)
        return err_set(&v->err, ERR_REVOKED, "the status document revokes this TPM under another host name");
    return 0;
}

/* This holds for an enrolled caller too, which could otherwise show a revoked machine's quote. */
static int check_machines(struct visit *v)
{
    for (size_t i = 0; i < COUNT_OF(v->machines) && !mutant("REVOKED_MACHINE"); i++)
        if (v->machines[i][0] != '\0' && status_revokes(v->status, REVOKED_DEVICE, bytes_str(v->machines[i])))
            return err_set(&v->err, ERR_REVOKED, "the machine is revoked by the status document");
    return check_other_names(v);
}

int visit_evidence_recheck(struct visit *v)
{
    TRY(check_machines(v));
    if (v->builds == NULL)
        return 0;

    const struct build_facts builds = collateral_builds_facts(v->stock, v->status, BYTES_NONE);
    return evidence_builds_recheck(&v->builds->used, &builds, &v->err);
}

void visit_evidence_add_to_entry(const struct visit *v, struct msg_entry *entry)
{
    entry->builds.at = v->builds != NULL ? v->builds->named : NULL;
    entry->builds.count = v->builds != NULL ? v->builds->used.count : 0;
}

/* evidence_set verifies at most two quotes. */
static void keep_machines(struct visit *v, const struct evidence_set *p)
{
    size_t count = 0;
    for (const struct appraise_evidence *e = p->at; e < p->at + p->count; e++) {
        const char *name = claims_text(&e->claims, MACHINE_NAME_CLAIM);
        if (e->code != 0 || !e->format->is_enrolled || name == NULL)
            continue;

        assert(count < COUNT_OF(v->machines));
        words_copy(v->machines[count++], sizeof(name_text), name);
    }
}

static void add_subject(struct visit *v, const char *subject)
{
    buf_printf(&v->subjects, "%s%.*s", v->subjects.len > 0 ? ", " : "", VISIT_SUBJECT_MAX, subject);
}

/* Keeps all of them, so that a workload cannot hide the token that admitted it behind another one. */
static void keep_subjects(struct visit *v, const struct evidence_set *p)
{
    buf_done(&v->subjects);
    buf_init(&v->subjects, 4 * (size_t)VISIT_SUBJECT_MAX);

    for (const struct appraise_evidence *e = p->at; e < p->at + p->count; e++) {
        const char *subject = e->code == 0 ? claims_text(&e->claims, TOKEN_CLAIMS ".sub") : NULL;
        if (e->format->subject == OF_CALLER)
            visit_outcome_keep_token(v, &e->claims);
        if (subject != NULL)
            add_subject(v, subject);
    }

    /* The log has a caller's SPIFFE id only if there is no other subject. */
    const bool has_spiffe_id = !v->peer.is_guest && spiffe_id_of(v->peer.uri) != NULL;
    for (size_t i = 0; i < COUNT_OF(v->machines); i++)
        if (v->machines[i][0] != '\0' && !has_spiffe_id)
            add_subject(v, v->machines[i]);
}

/* What is known about the caller without its evidence. `facts` points to the other members. */
struct caller_facts {
    struct appraise_facts facts;
    struct build_facts builds;
    struct vouchers vouchers;
    const char *names[CHAIN_ENVELOPES_MAX];
};

static void collect_facts(const struct visit *v, struct caller_facts *c)
{
    const struct voucher_check check = {
        v->node->config->network, v->device, &v->stage->factors, v->status, v->now_ms, v->root};
    vouchers_verify(&check, v->attest->vouchers, &c->vouchers);
    c->builds = collateral_builds_facts(v->stock, v->status, v->attest->pcr_signatures);
    for (size_t i = 0; i < v->secret_count; i++)
        c->names[i] = v->envelopes[i]->envelope.secret_name;

    c->facts =
        (struct appraise_facts){.device = v->device,
                                .device_key = v->peer.key_hash,
                                .device_ca = v->peer.is_guest || v->peer.is_only_listed ? NULL : v->peer.issuer_hash,
                                .spiffe_id = spiffe_id_of(v->peer.uri),
                                .vouchers = &c->vouchers,
                                .secret_names = c->names,
                                .secret_count = v->secret_count,
                                .now_ms = v->now_ms,
                                .builds = &c->builds};
    memcpy(c->facts.address, v->peer.address, sizeof(c->facts.address));
}

/* Keeps a caller who could not pass with any evidence away from the verifiers. Passing this check grants nothing. */
static int refuse_before_evidence(struct visit *v, const struct appraise_facts *facts)
{
    if (v->attest->evidence.count == 0 || mutant("EARLY_REFUSAL"))
        return 0;
    if (appraise_before_evidence(&v->stage->factors, facts, v->verdict) != 0)
        return err_set(&v->err, ERR_POLICY, "the policy's factors cannot be evaluated");

    if (v->verdict->code == 0) {
        *v->verdict = (struct appraise_verdict){.code = ERR_POLICY};
        return 0;
    }

    v->is_evidence_unexamined = true;
    return err_set(&v->err, v->verdict->code, "stage %s: %s; the evidence was not examined", v->stage->name,
                   refusal_text(v->verdict, facts));
}

static int evaluate_factors(struct visit *v, struct appraise_facts f, const struct evidence_set *evidence)
{
    f.evidence = evidence->at;
    f.evidence_count = evidence->count;

    bool needs_approvals = approvals_in(&v->stage->factors) != NULL;
    int rc = appraise(&v->stage->factors, &f, v->verdict);
    if (mutant("LIE_FACTORS")) {
        for (size_t i = 0; i < v->verdict->count; i++)
            v->verdict->leaf[i].met = true;
        return v->verdict->code = 0;
    }

    /* Evaluate again as if everybody approved, so that approvers are asked only if their approval would suffice. */
    f.all_approve = rc == 0 && needs_approvals && v->verdict->code != 0;
    if (f.all_approve && mutant("ASK_UNATTESTED"))
        return visit_approvals_verify(v, true);
    if (f.all_approve)
        rc = appraise(&v->stage->factors, &f, v->verdict);

    if (rc != 0)
        return err_set(&v->err, ERR_POLICY, "the policy's factors cannot be evaluated");
    if (v->verdict->code != 0) {
        f.tree = &v->stage->factors;
        const char *reason = refusal_text(v->verdict, &f); /* while the verdict has all factors */
        refused_values_add(v->policy->name, &f, v->verdict);
        return err_set(&v->err, v->verdict->code, "stage %s: %s%s%.*s", v->stage->name, reason,
                       v->subjects.len > 0 ? "; the caller is " : "", PRINTF_BYTES(buf_view(&v->subjects)));
    }

    TRY(keep_builds(v, f));
    if (needs_approvals)
        return visit_approvals_verify(v, f.all_approve);
    return 0;
}

int visit_evidence_verify(struct visit *v)
{
    /* Check the chain and the links again if the documents have changed since the Begin. */
    if (v->changed)
        TRY(judge_walk(v));
    v->changed = false;

    const struct msg_attest *a = v->attest;
    uint8_t bind[BIND_LEN];
    struct evidence_set p = {.tree = &v->stage->factors,
                             .bind = bind,
                             .now_ms = v->now_ms,
                             .collateral = v->collateral,
                             .on_verified = visit_quote_keep,
                             .arg = v};
    TRY(expected_report_data(v, bind));

    if (a->evidence.count > APPRAISE_EVIDENCE_MAX)
        return err_set(&v->err, ERR_EVIDENCE, "more than %d pieces of evidence", APPRAISE_EVIDENCE_MAX);

    struct caller_facts caller;
    collect_facts(v, &caller);
    TRY(refuse_before_evidence(v, &caller.facts));

    evidence_set_verify(&p, a->evidence.at, a->evidence.count);
    keep_machines(v, &p);
    keep_subjects(v, &p);
    int rc = visit_secret_keep_evidence(v, p.at, p.count);
    for (size_t i = 0; i < p.count; i++)
        if (p.at[i].code == 0)
            tcb_recovery_read_platform(&p.at[i].claims, &v->platform);
    measurement_pin_filter(&envelope_stage_of(&v->envelopes[0]->envelope, &v->chain->chain, v->begin->begin.stage)->pin,
                           p.at, p.count);

    if (rc == 0)
        rc = check_machines(v);
    if (rc == 0)
        rc = evaluate_factors(v, caller.facts, &p);
    evidence_set_done(&p);
    return rc;
}
