/* self_measure: runs the attesters as a visit would, and parses their evidence as a node would.
 *
 * The evidence does not have to verify. A workload has no better source for its own measurement, and lacks the
 * collateral. */
#include "orchestrator/admin/commands/secret/seal/self_measure.h"
#include "common/admission/measurement_pin.h"
#include "common/factors/evidence.h"
#include "orchestrator/attest/attesters.h"
#include "orchestrator/base/loop.h"
#include "orchestrator/walk/needed_evidence.h"
#include <stdlib.h>
#include <string.h>

#define PCR_LAST 23

struct measuring {
    struct attesters *attesters;
    uint32_t pcrs;
};

static int read_piece(const struct msg_piece *given, const struct evidence_format *f, struct measurement_pin *pin,
                      struct err *err)
{
    struct piece piece;
    struct err why = {0};
    struct verification q = {
        .piece = &piece, .now_ms = now_ms(), .anchors = &(struct anchors){.key_count = 0}, .err = &why};
    TRY(piece_view(given, &piece, err));
    const int verified = evidence_verify(f, &q);
    const int rc = measurement_pin_add(pin, f, &q.claims, err);
    claims_done(&q.claims);
    return rc != 0 && verified != 0 ? err_wrap(err, rc, "%s", why.text) : rc;
}

static bool has_format(const struct measurement_pin *pin, const char *format)
{
    for (size_t i = 0; i < pin->count; i++)
        if (str_equal(pin->values[i].format, format))
            return true;
    return false;
}

static int read_made(const struct attest_made *made, struct measurement_pin *pin, struct err *err)
{
    const struct evidence_format *f = evidence_find(bytes_str(made->format));
    if (!measurement_pin_supports(f) || has_format(pin, f->name))
        return 0;

    CLEANUP_POINTER(message_free) struct message *m = NULL;
    TRY(message_unpack(MESSAGE_PIECES, buf_view(&made->data), &m, err));
    if (m->pieces.pieces.count == 0)
        return 0;
    return read_piece(m->pieces.pieces.at, f, pin, err);
}

static int check_pcrs(const struct measuring *m, const struct measurement_pin *pin, const struct attest_order *order,
                      struct err *err)
{
    struct registers pinned = {.bank = {0}};
    for (size_t i = 0; i < order->count; i++)
        measurement_pin_registers(pin, order->wants[i].format, &pinned);

    if (pinned.bank[BANK_SHA256] != 0 && (m->pcrs & ~pinned.bank[BANK_SHA256]) != 0)
        return err_set(err, ERR_EVIDENCE, "--pcr: the attester has not quoted all of them");
    return 0;
}

static int measure_stage(const struct measuring *m, const struct policy_stage *stage, struct measurement_pin *pin,
                         struct err *err)
{
    struct attest_order order = {.bound = true, .as_pieces = true};
    struct rng rng = rng_system();
    needed_evidence_add(&stage->factors, &order);
    for (size_t i = 0; i < order.count; i++)
        order.wants[i].registers.bank[BANK_SHA256] |= m->pcrs;
    TRY(rng.fill(rng.arg, order.bind, sizeof(order.bind)));

    CLEANUP(attest_result_done) struct attest_result made = {.count = 0};
    int rc = attesters_make(m->attesters, &order, &made, err);
    for (size_t i = 0; rc == 0 && i < made.count; i++)
        rc = read_made(&made.at[i], pin, err);

    name_text lacking;
    needed_evidence_missing(&stage->factors, &made, lacking);

    if (rc == 0 && pin->count == 0)
        rc = err_set(err, ERR_CONFIG,
                     "no attester of client.yaml produces evidence of format %s: seal inside the workload", lacking);
    if (rc == 0)
        rc = check_pcrs(m, pin, &order, err);
    if (rc != 0)
        return err_wrap(err, rc, "--self: stage %s", stage->name);
    return 0;
}

/* Stages that the policy lacks are left to seal(), which reports them. */
static int measure_template(const struct measuring *m, const struct seal_order *o, const struct policy_template *t,
                            struct self_pins *self, struct err *err)
{
    size_t given = 0, pinned = 0;
    for (size_t i = 0; i < o->stage_count && given < t->stage_count; i++) {
        if (!str_equal(o->stages[i].template, t->name))
            continue;

        const struct policy_stage *stage = &t->stages[given++];
        self->pins[i].values = self->values[i];
        if (!measurement_pin_is_enforceable(&stage->factors))
            continue;
        TRY(measure_stage(m, stage, &self->pins[i], err));
        pinned++;
    }

    if (given < t->stage_count || pinned > 0)
        return 0;
    return err_set(err, ERR_POLICY, "--self: every stage of policy %s%s%s can be passed without a measurement",
                   o->policy->name, t->name[0] != '\0' ? ", template " : "", t->name);
}

static int read_pcrs(const struct cli_list *pcrs, uint32_t *ret, struct err *err)
{
    for (size_t i = 0; i < pcrs->count; i++) {
        uint64_t index;
        TRY(cli_value(text_u64(pcrs->at[i], "--pcr", 0, PCR_LAST, &index, err), err));
        *ret |= 1u << index;
    }
    return 0;
}

static bool has_tpm(const struct self_pins *self)
{
    struct registers all = {.bank = {0}};
    for (const struct measurement_pin *pin = self->pins; pin < self->pins + STAGES_ALL_MAX; pin++)
        for (size_t i = 0; i < pin->count; i++)
            measurement_pin_registers(pin, pin->values[i].format, &all);
    return all.bank[BANK_SHA256] != 0;
}

int self_measure(const struct client_config *c, const struct seal_order *o, const struct cli_list *pcrs,
                 struct self_pins *ret, struct err *err)
{
    const struct policy *p = &o->policy->policy;
    if (c == NULL)
        return err_set(err, ERR_USAGE, "--self needs --config: the attesters are configured in client.yaml");

    struct measuring m = {.pcrs = 0};
    TRY(read_pcrs(pcrs, &m.pcrs, err));
    (void)setenv("TSS2_LOG", "all+NONE", 0); /* our own error message is enough */

    TRY(attesters_new(&m.attesters, err));
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < c->attester_count; i++)
        rc = attesters_add(m.attesters, (const char *const *)c->attesters[i], err);
    for (size_t i = 0; rc == 0 && i < p->template_count; i++)
        rc = measure_template(&m, o, &p->templates[i], ret, err);
    attesters_free(m.attesters);

    if (rc == 0 && m.pcrs != 0 && !has_tpm(ret))
        rc = err_set(err, ERR_USAGE, "--pcr: no stage is pinned to the quote of a TPM");
    return rc;
}
