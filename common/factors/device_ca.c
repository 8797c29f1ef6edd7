/* device_ca: requires that one of the listed device CAs issued the workload's certificate. */
#include "common/base/value_text.h"
#include "common/factors/device.h"
#include "common/factors/leaves.h"
#include "common/factors/requester_facts.h"
#include <stdio.h>
#include <string.h>

#define SHOWN_LEN 8 /* bytes of a hash that messages show */

struct raw_cas {
    char **sha256;
    unsigned sha256_count;
};
static const cyaml_schema_field_t cas_fields[] = {
    FIELD_TEXTS("sha256", CYAML_FLAG_DEFAULT, struct raw_cas, sha256, 1, DEVICE_CAS_MAX),
    CYAML_FIELD_END,
};

static int read_cas(struct reader *r, const void *raw, void *ret_terms)
{
    const struct raw_cas *given = raw;
    struct device_ca_terms *f = ret_terms;
    TRY(read_array(r, given->sha256_count, HASH_LEN, &f->hashes));
    for (; f->count < given->sha256_count; f->count++) {
        char key[64];
        (void)snprintf(key, sizeof(key), "device_ca.sha256[%zu]", f->count);
        TRY(read_hex(r, key, given->sha256[f->count], f->hashes[f->count], HASH_LEN));
    }
    return 0;
}

bool device_ca_holds(const struct device_ca_terms *f, const uint8_t *hash)
{
    if (hash == NULL)
        return false;

    for (size_t i = 0; i < f->count; i++)
        if (hash_equal(f->hashes[i], hash))
            return true;
    return false;
}

static int evaluate_ca(const void *terms, const struct appraise_facts *facts, struct explanation *ret)
{
    const struct device_ca_terms *f = terms;
    for (size_t i = 0; i < f->count; i++)
        explanation_expected(ret, "%s %s...", i == 0 ? "a certificate from the CA" : " or",
                             hex_text(BYTES(f->hashes[i], SHOWN_LEN)).text);

    if (facts->device_ca != NULL)
        explanation_actual(ret, "a certificate from the CA %s", hex_text(BYTES(facts->device_ca, HASH_LEN)).text);
    else
        explanation_actual(ret, "no certificate from a device CA");
    return device_ca_holds(f, facts->device_ca) ? 0 : ERR_DEVICE;
}

static struct factor_strength strength_of(const void *)
{
    return (struct factor_strength){NEEDS_CERTIFICATE, .effort = 3};
}

static enum admitted admits(const void *terms, const struct requester_facts *facts)
{
    const struct device_ca_terms *f = terms;
    for (size_t i = 0; i < f->count; i++)
        if (facts->has_device_ca == NULL || facts->has_device_ca(facts->documents, f->hashes[i]))
            return requester_facts_if_conditions_hold(facts);
    return requester_facts_refuse(facts, ERR_DEVICE,
                                  "the root lists none of the CAs of its `device_ca`; change the policy");
}

const struct factor_type device_ca_factor = {
    .name = "device_ca",
    .raw = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_cas, cas_fields)},
    .read = read_cas,
    .terms_len = sizeof(struct device_ca_terms),
    .evaluate = evaluate_ca,
    .strength = strength_of,
    .admits = admits,
    .is_checked_in_dry_run = true,
};
