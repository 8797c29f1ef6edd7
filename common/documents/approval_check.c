/* approval_check: compares what an approver signed with the session, the policy, the status and the time. */
#include "common/documents/approval_check.h"
#include "common/base/clock.h"
#include "common/base/mutant.h"
#include "common/documents/shelf_archive.h"
#include <string.h>

/* ---- the context */

static void describe_input(const struct chain_input *input, approval_string ret)
{
    if (input->use == KEY_USE_NONE)
        return;

    bool signs = input->use == KEY_USE_SIGN;
    const char *head = signs ? "signs the digest " : "decrypts for the sender key ";
    if (input->scheme == SIGN_SCHEME_EDDSA)
        head = "signs the message with the SHA-256 ";

    memcpy(ret, head, strlen(head) + 1);
    hex_encode(signs ? BYTES(input->digest, input->digest_len) : BYTES_OF(input->point), ret + strlen(head));
}

int approval_context_init(const struct approval_session *s, struct approval_context *ret)
{
    const struct chain *chain = &s->chain->chain;
    const struct policy_template *template = policy_template(&s->policy->policy, chain->template);
    if (template == NULL || s->stage == 0 || s->stage > template->stage_count || s->stage > chain->stage_count)
        return ERR_NOT_FOUND;

    const struct policy_stage *stage = &template->stages[s->stage - 1];
    const struct approvals_terms *terms = approvals_in(&stage->factors);
    if (terms == NULL)
        return ERR_NOT_FOUND;
    if (!approvals_text_ok(s->reason) || (s->device.len > 0 && !name_ok(s->device)))
        return ERR_FORMAT;

    *ret = (struct approval_context){
        .terms = terms, .need = chain->stages[s->stage - 1].need, .forms = document_forms(s->root)};
    struct approval *a = &ret->asked;
    memcpy(a->network, s->policy->network, sizeof(a->network));
    memcpy(a->policy, s->policy->policy.name, sizeof(a->policy));
    memcpy(a->operation, chain->operation, sizeof(a->operation));
    memcpy(a->stage, stage->name, sizeof(a->stage));
    memcpy(a->secret, s->envelope->envelope.id, sizeof(a->secret));
    memcpy(a->text, terms->text, sizeof(a->text));
    memcpy(a->subject, s->sid, HASH_LEN);

    describe_input(&chain->input, a->input);
    if (s->device.len > 0)
        memcpy(a->device, s->device.p, s->device.len);
    if (s->reason.len > 0)
        memcpy(a->reason, s->reason.p, s->reason.len);
    return 0;
}

int approval_context_from_request(const struct shelf *shelf, const struct msg_request *request,
                                  struct document **ret_chain, struct approval_context *ret)
{
    if (request->eid.len != HASH_LEN || request->device_key.len != HASH_LEN || request->client_nonce.len != NONCE_LEN ||
        request->from.len > APPROVAL_FROM_MAX)
        return ERR_FORMAT;

    struct document *chain = NULL;
    if (document_type_of(request->chain) != DOCUMENT_CHAIN ||
        document_parse(request->chain, "chain", &chain, NULL) != 0)
        return ERR_FORMAT;
    *ret_chain = chain;

    uint8_t sid[HASH_LEN];
    shelf_load_archived(shelf, DOCUMENT_ENVELOPE, BYTES_NONE, chain->chain.envelope_hash);
    struct approval_session s = {.chain = chain,
                                 .policy = shelf_find_hash(shelf, DOCUMENT_POLICY, chain->chain.policy_hash),
                                 .envelope = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, chain->chain.envelope_hash),
                                 .stage = request->stage,
                                 .sid = sid,
                                 .root = shelf_root(shelf),
                                 .device = request->device,
                                 .reason = request->reason};
    if (s.policy == NULL || s.envelope == NULL)
        return ERR_DOCUMENTS;

    /* The session id is computed here, so that a node cannot show one request and get a signature for another. */
    struct sid_fields f = {.network = bytes_str(s.policy->network)};
    memcpy(f.eid, request->eid.p, HASH_LEN);
    memcpy(f.client_key_hash, request->device_key.p, HASH_LEN);
    memcpy(f.client_nonce, request->client_nonce.p, NONCE_LEN);
    memcpy(f.chain_hash, chain->hash, HASH_LEN);
    context_sid(&f, sid);
    return approval_context_init(&s, ret);
}

/* ---- one note. Each function returns why the note does not count, or NULL. */

static bool is_revoked(const struct document *status, enum revoked_kind kind, const uint8_t what[HASH_LEN])
{
    return status_revokes(status, kind, BYTES(what, HASH_LEN)) && !mutant("APPROVAL_REVOKED");
}

static const char *signer_problem(const struct approval_context *c, const struct document *status,
                                  const struct approval *a)
{
    const struct approver *who = approver_by_key(c->terms->set, a->signer.public);
    if (who == NULL || !str_equal(who->key.name, a->signer.name))
        return "is not an approver of this stage";
    if (is_revoked(status, REVOKED_APPROVER, a->signer.public))
        return "is revoked as an approver";
    if (signature_is_sshsig(signature_view(&a->signature)) && c->forms == SIGNATURE_PLAIN_ONLY)
        return "signed with a hardware key, which the network's root does not accept yet";

    /* People cannot approve their own requests, but they can refuse them. */
    if (a->kind != APPROVAL_NO && approver_is_requester(c->terms->set, who, c->asked.device))
        return "is the requester";
    return NULL;
}

static const char *time_problem(const struct approval *a, uint64_t lifetime_ms, uint64_t now_ms)
{
    if (mutant("APPROVAL_EXPIRY"))
        return NULL;
    if (a->expires_ms - a->issued_ms > lifetime_ms)
        return "signed for longer than the policy allows";
    if (a->issued_ms > now_ms + CLOCK_SKEW_MS)
        return "signed with a date in the future";
    return a->expires_ms <= now_ms ? "signed an approval that has expired" : NULL;
}

static bool is_same_subject(const struct approval *a, const struct approval *b)
{
    return str_equal(a->network, b->network) && str_equal(a->policy, b->policy) &&
           str_equal(a->operation, b->operation) && str_equal(a->stage, b->stage) &&
           memcmp(a->secret, b->secret, sizeof(a->secret)) == 0 && str_equal(a->text, b->text);
}

/* `from` is not compared, because members may see one workload at different addresses. A refusal counts whatever device
 * and reason its signer was shown. Otherwise a workload could escape it by giving the next member another reason. */
static const char *answer_problem(const struct approval_context *c, const struct approval *a)
{
    /* The session id keeps an approval from being used again for another walk. */
    if (!hash_equal(a->subject, c->asked.subject) && !mutant("APPROVAL_SESSION"))
        return "signed for another session";

    bool is_same_request = str_equal(a->input, c->asked.input) && str_equal(a->device, c->asked.device) &&
                           str_equal(a->reason, c->asked.reason);
    bool is_same_text = (a->kind == APPROVAL_NO || is_same_request) && is_same_subject(a, &c->asked);
    if (!is_same_text && !mutant("APPROVAL_TEXT"))
        return "signed another text";
    return NULL;
}

/* Each member counts uses independently, and opening the secret consumes one use at each of `need` members. If all
 * members together have at most uses × need, then no choice of alternates can open it more than `uses` times. */
static const char *standing_problem(const struct approval_context *c, const struct document *status,
                                    const struct approval *a)
{
    bool names_device = a->device_count == 0;
    for (size_t i = 0; i < a->device_count; i++)
        names_device = names_device || str_equal(a->devices[i], c->asked.device);
    if (!is_same_subject(a, &c->asked) || !names_device)
        return "signed a standing approval for something else";

    uint64_t units = 0;
    for (size_t i = 0; i < a->share_count; i++)
        units += a->shares[i].uses;
    if (a->uses > c->terms->standing_uses)
        return "signed for more uses than the policy allows";
    if (units > a->uses * c->need && !mutant("STANDING_SHARES"))
        return "assigned more uses to the members in total than the standing approval has";

    return is_revoked(status, REVOKED_STANDING, a->hash) ? "signed a standing approval that is revoked" : NULL;
}

static const char *text_problem(const struct approval_context *c, const struct document *status,
                                const struct approval *a)
{
    if (a->kind == APPROVAL_WITHDRAWAL)
        return "signed a withdrawal";
    return a->kind == APPROVAL_STANDING ? standing_problem(c, status, a) : answer_problem(c, a);
}

int approval_check(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                   const struct approval *a, struct err *err)
{
    bool is_standing = a->kind == APPROVAL_STANDING;
    const char *problem = text_problem(c, status, a);
    if (problem == NULL)
        problem = signer_problem(c, status, a);
    if (problem == NULL)
        problem = time_problem(a, is_standing ? c->terms->standing_lifetime_ms : c->terms->within_ms, now_ms);

    if (problem != NULL)
        return err_set(err, ERR_APPROVALS, "%s %s", a->signer.name, problem);
    return 0;
}

/* ---- counting */

int approval_check_approvers(const struct approval_context *c, const struct document *status, struct err *err)
{
    const struct approver_set *set = c->terms->set;
    unsigned left = 0;
    for (const struct approver *who = set->people; who < set->people + set->count; who++)
        left +=
            !is_revoked(status, REVOKED_APPROVER, who->key.public) && !approver_is_requester(set, who, c->asked.device);

    if (left >= c->terms->count)
        return 0;
    return err_set(err, ERR_APPROVALS, "%u of %s must approve, but only %u are neither revoked nor the requester",
                   c->terms->count, c->terms->of, left);
}

static bool has_counted(const struct approval_tally *tally, const struct approval *a)
{
    for (size_t i = 0; i < tally->count; i++)
        if (memcmp(tally->yes[i]->signer.public, a->signer.public, ED25519_PUBLIC_LEN) == 0)
            return true;
    return false;
}

void approval_tally_add(const struct approval_context *c, const struct document *status, uint64_t now_ms,
                        const struct approval *a, struct approval_tally *tally)
{
    if (approval_check(c, status, now_ms, a, NULL) != 0)
        return;

    if (a->kind == APPROVAL_NO) {
        if (tally->no == NULL)
            tally->no = a;
        return;
    }

    /* Each approver counts once, however many approvals they sign. */
    if (has_counted(tally, a) && !mutant("APPROVAL_DISTINCT"))
        return;
    if (tally->count < c->terms->count)
        tally->yes[tally->count++] = a;
}

void approval_tally_add_revoked(const struct approval_context *c, const struct document *status,
                                const struct approval *a, struct approval_tally *tally)
{
    if (a->kind != APPROVAL_YES || answer_problem(c, a) != NULL || tally->count == APPROVALS_COUNT_MAX)
        return;

    const bool is_listed = approver_by_key(c->terms->set, a->signer.public) != NULL;
    if (is_listed && is_revoked(status, REVOKED_APPROVER, a->signer.public) && !has_counted(tally, a))
        tally->yes[tally->count++] = a;
}

void approval_short_id(const struct approval *a, char ret[APPROVAL_SHORT_ID_LEN + 1])
{
    uint8_t hash[HASH_LEN];
    memcpy(hash, a->subject, HASH_LEN);
    if (a->kind == APPROVAL_YES || a->kind == APPROVAL_NO) {
        struct th *t = th_begin("request-id");
        th_add(t, BYTES_OF(a->subject));
        th_add_str(t, a->stage);
        th_add_str(t, a->device);
        th_add_str(t, a->reason);
        th_finish(t, hash);
    }

    hex_encode(BYTES(hash, APPROVAL_SHORT_ID_LEN / 2), ret);
}

uint64_t approval_uses_for_node(const struct approval *standing, const char *node)
{
    for (size_t i = 0; i < standing->share_count; i++)
        if (str_equal(standing->shares[i].node, node))
            return standing->shares[i].uses;
    return mutant("STANDING_COUNTERS") ? standing->uses : 0;
}

const struct approver *approval_find_approver(const struct document *policy, const uint8_t key[ED25519_PUBLIC_LEN])
{
    const struct approver *who = NULL;
    for (size_t i = 0; policy != NULL && who == NULL && i < policy->policy.approver_set_count; i++)
        who = approver_by_key(&policy->policy.approver_sets[i], key);
    return who;
}
