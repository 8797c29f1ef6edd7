/* attested: is the evidence of an Attest made for this visit, and does it meet the stage's factors? */
#include "common/base/mutant.h"
#include "node/release/visit_inside.h"
#include <stdio.h>
#include <string.h>

static void make_bind(const struct visit *v, uint8_t ret[BIND_LEN])
{
    struct bind_fields f = {
        .node = bytes_str(v->node->config->name), .stage = v->begin->begin.stage, .slot = v->begin->begin.slot};
    memcpy(f.sid, v->sid, HASH_LEN);
    memcpy(f.kem_hash, v->node->keys.kem_hash, HASH_LEN);
    memcpy(f.nonce, v->nonce, NONCE_LEN);
    memcpy(f.exporter, v->exporter, sizeof(f.exporter));
    memcpy(f.client_leaf_hash, v->peer.leaf_hash, HASH_LEN);
    memcpy(f.server_key_hash, v->peer.own_key_hash, HASH_LEN);
    memcpy(f.prevhash, v->seen->prevhash, HASH_LEN);
    context_bind(&f, ret);
}

static void verify_one(const struct visit *v, const struct msg_evidence *in, const uint8_t bind[BIND_LEN],
                       struct appraise_evidence *out)
{
    struct err err = {.code = 0};
    out->format = evidence_find(in->format);
    if (out->format == NULL)
        out->code = ERR_EVIDENCE;
    else if (in->data.len > EVIDENCE_MAX)
        out->code = err_set(&err, ERR_TOO_LONG, "more than %u bytes", EVIDENCE_MAX);
    else
        out->code = out->format->verify(in->data, v->now_ms, &out->claims, &err);
    if (out->code != 0 && out->code != ERR_BIND) {
        out->code = ERR_EVIDENCE; /* whatever was wrong with it: to the workload it is evidence that does not do */
        (void)snprintf(out->why, sizeof(out->why), "%.255s", err.code != 0 ? err.text : "malformed");
        return;
    }
    if (!mutant("BIND") && evidence_check_bind(out->format, &out->claims, bind) != 0) {
        out->code = ERR_BIND;
        (void)snprintf(out->why, sizeof(out->why), "made for another session, node, connection or challenge");
    }
}

static int judge_factors(struct visit *v, const struct appraise_evidence *evidence, size_t evidence_count)
{
    struct appraise_facts f = {.device = v->device,
                               .device_key = v->peer.key_hash,
                               .now_ms = v->now_ms,
                               .evidence = evidence,
                               .evidence_count = evidence_count};
    memcpy(f.address, v->peer.address, sizeof(f.address));
    if (appraise(&v->stage->factors, &f, v->verdict) != 0)
        return err_set(&v->err, ERR_POLICY, "the policy's factors cannot be judged");
    if (v->verdict->code != 0)
        return err_set(&v->err, v->verdict->code, "stage %s: %s", v->stage->name, err_advice_text(v->verdict->code));
    return 0;
}

int attested_judge(struct visit *v)
{
    const struct msg_attest *a = &v->attest->attest;
    uint8_t bind[BIND_LEN];
    struct appraise_evidence evidence[APPRAISE_EVIDENCE_MAX] = {0};
    make_bind(v, bind);
    if (v->changed)
        TRY(judge_walk(v));
    v->changed = false;
    if (a->evidence.count > APPRAISE_EVIDENCE_MAX)
        return err_set(&v->err, ERR_EVIDENCE, "more than %d pieces of evidence", APPRAISE_EVIDENCE_MAX);
    for (size_t i = 0; i < a->evidence.count; i++)
        verify_one(v, &a->evidence.at[i], bind, &evidence[i]);
    return judge_factors(v, evidence, a->evidence.count);
}
