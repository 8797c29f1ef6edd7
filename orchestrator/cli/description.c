/* description: describes factors, mostly with the text that their own checks produce. */
#include "orchestrator/cli/description.h"
#include "common/base/clock.h"
#include "common/factors/device.h"
#include "common/factors/evidence.h"
#include "common/factors/leaves.h"
#include "common/factors/network.h"
#include "common/factors/own_secrets.h"
#include "common/factors/quota.h"
#include "common/factors/time.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

void description_add(struct description *p, const char *between, const char *format, ...)
{
    char more[sizeof(p->text)];
    size_t used = strlen(p->text), room = sizeof(p->text) - used;

    va_list ap;
    va_start(ap, format);
    (void)vsnprintf(more, sizeof(more), format, ap);
    va_end(ap);

    if ((size_t)snprintf(p->text + used, room, "%s%s", used > 0 ? between : "", more) >= room)
        memcpy(p->text + sizeof(p->text) - sizeof("..."), "...", sizeof("..."));
}

void description_add_factor(struct description *p, const char *between, const struct factor *leaf)
{
    static const uint8_t no_key[HASH_LEN];
    struct explanation f = {"", ""};
    const char *lead_in = leaf->type->lead_in != NULL ? leaf->type->lead_in : "";

    (void)leaf->type->evaluate(leaf->terms, &(struct appraise_facts){.device_key = no_key}, &f);
    if (evidence_asked(leaf) != NULL)
        description_add(p, between, "%s evidence", evidence_asked(leaf));
    else if (quota_of(leaf) != NULL)
        description_add(p, between, "%s at each node", f.expected);
    else
        description_add(p, between, "%s%s", lead_in, f.expected);
}

/* Describes the workload's evidence, and why the first failing evidence factor of `other` rejects it. */
static void add_evidence(struct description *p, struct hypothetical *s, const struct factor *other)
{
    const struct factor *leaves[FACTOR_LEAVES_MAX];
    struct appraise_facts facts = hypothetical_facts(s, other);
    size_t count = factors_leaves(other, leaves);

    if (s->evidence_count == 0 && factors_have_type(other, &evidence_factor))
        description_add(p, ", ", "without evidence");

    for (size_t e = 0; e < s->evidence_count; e++) {
        const struct evidence_format *format = s->evidence[e].format;
        if (e > 0 && format == s->evidence[e - 1].format)
            continue;
        description_add(p, ", ", "with %s evidence", format->name);
        for (size_t i = 0; i < count; i++) {
            struct explanation f = {"", ""};
            if (evidence_of(leaves[i]) != format || leaves[i]->type->evaluate(leaves[i]->terms, &facts, &f) == 0)
                continue;
            description_add(p, " ", "(%s)", f.actual);
            break;
        }
    }
}

static void add_vouchers(struct description *p, const struct vouchers *v, const struct factor *tree,
                         const struct factor *other)
{
    struct vouchers named = {.count = 0};
    const struct note_key *signer;
    if (v->count == 0 && vouched_is_asked(other))
        description_add(p, ", ", "without a voucher");
    for (size_t i = 0; (signer = vouched_signer(tree, i)) != NULL; i++) {
        if (!vouchers_have(v, signer) || vouchers_have(&named, signer))
            continue;
        description_add(p, named.count == 0 ? ", vouched for by " : " and ", "%s", signer->name);
        vouchers_add(&named, signer);
    }
}

void description_add_situation(struct description *p, struct hypothetical *s, const struct factor *tree,
                               const struct factor *other)
{
    char text[2 * HASH_LEN + 1];
    const char *id = s->device.id;

    if (id[0] == '\0' || str_equal(id, "*"))
        description_add(p, ", ", "%s", id[0] == '\0' ? "a workload that is not enrolled" : "an enrolled workload");
    else
        description_add(p, ", ", "%s %s", strchr(id, '*') != NULL ? "a workload like" : "workload", id);
    if (s->spiffe_id[0] != '\0')
        description_add(p, ", ", "with a certificate for %s", s->spiffe_id);

    hex_encode(BYTES_OF(s->ca), text);
    if (factors_have_type(tree, &device_ca_factor) || factors_have_type(other, &device_ca_factor))
        description_add(p, ", ", "of %s%s", bytes_is_zero(BYTES_OF(s->ca)) ? "another CA" : "the CA ",
                        bytes_is_zero(BYTES_OF(s->ca)) ? "" : text);

    network_address_text(s->address, text);
    if (factors_have_type(tree, &network_factor) || factors_have_type(other, &network_factor))
        description_add(p, ", ", "from %s", text);

    clock_text(s->at_ms, text);
    if (factors_have_type(tree, &time_factor) || factors_have_type(other, &time_factor))
        description_add(p, ", ", "at %s", text);

    add_vouchers(p, &s->vouchers, tree, other);
    add_evidence(p, s, other);
    if (own_secrets_in(other) != NULL)
        description_add(p, ", ", "for %s", s->secret_name[0] != '\0' ? s->secret_name : "another caller's secret");

    if (s->approver_count == 0 && approvals_in(other) != NULL)
        description_add(p, ", ", "without approval");
    for (size_t i = 0; i < s->approver_count; i++)
        description_add(p, i == 0 ? ", " : " and ", "%s%s", i == 0 ? "approved by " : "", s->approvers[i]->key.name);
}
