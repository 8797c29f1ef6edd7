/* dry_run: evaluates a policy's factors with what the workload knows about itself. */
#include "orchestrator/cli/dry_run.h"
#include "common/admission/enrolled_keys.h"
#include "common/base/cleanup.h"
#include "common/base/rng.h"
#include "common/documents/devices.h"
#include "common/documents/voucher.h"
#include "common/evidence/match.h"
#include "common/factors/approvals.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/spiffe.h"
#include "common/net/identity.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/walk/needed_evidence.h"
#include <string.h>

struct self {
    uint8_t key[HASH_LEN], ca[HASH_LEN];
    struct appraise_facts facts;
    struct evidence_set shown;
    struct err attester_error; /* why an attester failed */
    struct device device;
    char uri[CERTIFICATE_URI_MAX + 1];
    struct vouchers vouchers;
};

static void find_device(struct enf *e, struct self *s)
{
    const struct shelf *shelf = depot_shelf(e->depot);
    const struct document *root = shelf_root(shelf);
    const struct document *inventory = shelf_inventory(shelf);
    if (depot_is_guest(e->depot))
        return;

    CLEANUP(buf_done) struct buf der = {.p = NULL};
    bool has_certificate = identity_cert_load(e->config->device_certificate, &der, NULL) == 0;
    if (has_certificate && identity_cert_key_hash(buf_view(&der), s->key) == 0 &&
        devices_by_key(inventory, s->key, &s->device, NULL) == 0)
        s->facts.device = &s->device;

    if (der.len > 0) {
        for (size_t i = 0; i < root->root.device_ca_count && s->facts.device_ca == NULL; i++) {
            struct bytes ca = BYTES(root->root.device_cas[i].der, root->root.device_cas[i].len);
            sha256(ca, s->ca);
            s->facts.device_ca = identity_issued(ca, buf_view(&der)) == 0 ? s->ca : NULL;
        }
    }

    if (s->facts.device_ca != NULL) {
        certificate_uri(buf_view(&der), s->uri);
        s->facts.spiffe_id = spiffe_id_of(s->uri);
    }
}

/* Returns why nodes would refuse this device before checking any factor, or NULL. */
static const char *obstacle(struct enf *e, const struct self *s)
{
    const struct document *status = shelf_status(depot_shelf(e->depot));
    const struct certificate_summary *own = depot_device(e->depot);
    if (own == NULL)
        return NULL;

    const bool admits_keys = enrolled_keys_are_admitted(depot_shelf(e->depot));
    const bool needs_certificate = !admits_keys || s->facts.device == NULL;
    if (needs_certificate && own->to_ms <= s->facts.now_ms)
        return "the workload's certificate has expired";
    if (needs_certificate && s->facts.device_ca == NULL && admits_keys)
        return "the inventory does not list the workload's key";
    if (needs_certificate && s->facts.device_ca == NULL)
        return "no device CA of the root has issued the workload's certificate";
    if (s->facts.device != NULL && status_revokes(status, REVOKED_DEVICE, bytes_str(s->facts.device->id)))
        return "the workload is revoked";
    return NULL;
}

static void make_evidence(struct attesters *all, const struct factor *tree, struct self *s)
{
    struct attest_order order = {.bound = true, .as_pieces = true};
    CLEANUP(attest_result_done) struct attest_result made = {.count = 0};
    struct msg_evidence pieces[ATTEST_EVIDENCE_MAX];
    struct rng rng = rng_system();

    needed_evidence_add(tree, &order);
    s->attester_error = (struct err){.code = 0};
    if (order.count > 0 && rng.fill(rng.arg, order.bind, sizeof(order.bind)) == 0)
        (void)!attesters_make(all, &order, &made, &s->attester_error);

    for (size_t i = 0; i < made.count; i++)
        pieces[i] = (struct msg_evidence){.format = bytes_str(made.at[i].format), .data = buf_view(&made.at[i].data)};
    s->shown = (struct evidence_set){.tree = tree, .bind = order.bind, .now_ms = s->facts.now_ms};
    evidence_set_verify(&s->shown, pieces, made.count);
    s->shown.bind = NULL;

    s->facts.evidence = s->shown.at;
    s->facts.evidence_count = s->shown.count;
}

static void find_vouchers(struct enf *e, const struct factor *tree, struct self *s)
{
    const struct shelf *shelf = depot_shelf(e->depot);
    const struct voucher_check check = {e->config->network,  s->facts.device, tree,
                                        shelf_status(shelf), s->facts.now_ms, shelf_root(shelf)};

    struct err why = {.code = 0};
    CLEANUP(buf_done) struct buf notes;
    int rc = vouchers_load(e->config->device_vouchers, &notes, &why);
    vouchers_verify(&check, rc == 0 ? buf_view(&notes) : BYTES_NONE, &s->vouchers);
    if (rc != 0)
        WORDS_COPY(s->vouchers.why, why.text);
    s->facts.vouchers = &s->vouchers;
}

/* Only nodes have collateral and build statements. Without them, we can check only that the evidence has the expected
 * measurements. */
static bool may_meet_unverified(const struct self *s, const struct factor *leaf)
{
    const struct evidence_format *format = evidence_of(leaf);
    const struct reference *want = leaf->terms;
    bool needs_node = format != NULL && (format->items != NULL || want->builds != NULL);
    if (!needs_node)
        return false;

    for (size_t i = 0; i < s->shown.count; i++) {
        const struct appraise_evidence *e = &s->shown.at[i];
        enum check failed =
            e->format == format ? match_values(leaf->terms, &e->claims, &(struct explanation){"", ""}) : CHECK_FORMAT;
        if (failed == CHECK_NONE || failed == CHECK_TCB)
            return true;
    }
    return false;
}

struct evaluation {
    uint64_t met, approved; /* bits of the leaves that are met, and that would be met after approval */
    struct description missing, unchecked, people;
};

static void add_difference(void *description, const struct explanation *e)
{
    struct description *missing = description;
    if (strstr(missing->text, e->actual) == NULL)
        description_add(missing, "; ", "%s (here: %s)", e->expected, e->actual);
}

static void evaluate_leaf(const struct self *s, const struct factor *leaf, uint64_t bit, struct evaluation *to)
{
    struct explanation f = {"", ""};
    int code = leaf->type->evaluate(leaf->terms, &s->facts, &f);
    bool is_met = code == 0;

    bool needs_node = !leaf->type->is_checked_in_dry_run || (code == ERR_EVIDENCE && may_meet_unverified(s, leaf));
    if (needs_node) {
        to->met |= bit;
        description_add_factor(&to->unchecked, "; ", leaf);
    } else if (is_met && leaf->type == &approvals_factor) {
        to->approved |= bit;
        description_add_factor(&to->people, "; ", leaf);
    } else if (is_met) {
        to->met |= bit;
    } else if (evidence_asked(leaf) != NULL && str_equal(f.actual, "none")) {
        description_add_factor(&to->missing, "; ", leaf);
        description_add(&to->missing, " ", "(%s)",
                        s->attester_error.code != 0 ? s->attester_error.text : "no configured attester produces it");
    } else {
        description_add(&to->missing, "; ", "%s (here: %s)", f.expected, f.actual);
        for (const struct appraise_evidence *e = s->shown.at; e < s->shown.at + s->shown.count; e++)
            if (code == ERR_EVIDENCE && e->code == 0 && e->format == evidence_of(leaf))
                match_each_difference(leaf->terms, &e->claims, add_difference, &to->missing);
    }
}

static enum dry_run_state evaluate_stage(const struct self *s, const struct factor *tree, struct diagnostics *r)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    size_t count = factors_leaves(tree, leaves);
    struct evaluation j = {.met = 0};
    for (size_t i = 0; i < count; i++)
        evaluate_leaf(s, leaves[i], UINT64_C(1) << i, &j);

    if (!factors_hold(tree, j.met | j.approved)) {
        diagnostics_warn(r, TOPIC_DRY_RUN, "missing", "", "requires %s", j.missing.text);
        return DRY_RUN_MISSING;
    }

    if (j.unchecked.text[0] != '\0')
        diagnostics_note(r, TOPIC_DRY_RUN, "unjudged", "", "only the nodes can check: %s", j.unchecked.text);
    if (factors_hold(tree, j.met))
        return DRY_RUN_READY;
    diagnostics_note(r, TOPIC_DRY_RUN, "approval", "", "waits for %s", j.people.text);
    return DRY_RUN_APPROVAL;
}

enum dry_run_state dry_run_template(struct enf *e, struct attesters *all, const struct policy_template *t,
                                    struct diagnostics *r)
{
    struct self s = {.facts = {.device_key = s.key, .now_ms = now_ms(), .all_approve = true}};
    enum dry_run_state worst = DRY_RUN_READY;
    find_device(e, &s);

    const char *why = obstacle(e, &s);
    if (why != NULL) {
        diagnostics_warn(r, TOPIC_DRY_RUN, "device", "", "%s", why);
        return DRY_RUN_MISSING;
    }

    r->template = t;
    for (r->stage = t->stages; r->stage < t->stages + t->stage_count; r->stage++) {
        make_evidence(all, &r->stage->factors, &s);
        s.facts.tree = &r->stage->factors;
        find_vouchers(e, &r->stage->factors, &s);
        enum dry_run_state own = evaluate_stage(&s, &r->stage->factors, r);
        if (own > worst)
            worst = own;
        evidence_set_done(&s.shown);
    }

    r->template = NULL;
    r->stage = NULL;
    return worst;
}
