/* issuer_signers: keeps the signers in the claim `issuer_keys`, as {NAME: {PUBLIC KEY IN HEX: SIGNER'S NAME}}. */
#include "common/evidence/issuer_signers.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/crypto/note_keys.h"
#include "common/evidence/issuer_keys.h"
#include <jansson.h>
#include <string.h>

#define CLAIM "issuer_keys"

struct raw_signers {
    char *name, *threshold, **signers;
    unsigned signers_count;
};
static const cyaml_schema_field_t fields[] = {
    FIELD_TEXT("name", struct raw_signers, name),
    FIELD_TEXTS("signers", CYAML_FLAG_DEFAULT, struct raw_signers, signers, 1, ISSUER_SIGNERS_MAX),
    FIELD_TEXT("threshold", struct raw_signers, threshold),
    CYAML_FIELD_END,
};
const cyaml_schema_value_t issuer_signers_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_signers, fields)};

int issuer_signers_read(struct reader *r, const void *raw, const struct issuer_signers **ret)
{
    const struct raw_signers *given = raw;
    struct issuer_signers *s;
    TRY(read_array(r, 1, sizeof(*s), &s));
    TRY(read_name(r, "evidence.issuer_keys.name", given->name, s->name));
    TRY(read_vkeys(r, "evidence.issuer_keys.signers", given->signers, given->signers_count, &s->signers, &s->count));
    TRY(read_unsigned(r, "evidence.issuer_keys.threshold", given->threshold, 1, given->signers_count, &s->threshold));

    *ret = s;
    return 0;
}

static bool has_signer(const struct issuer_signers *s, const uint8_t public[ED25519_PUBLIC_LEN])
{
    return note_keys_find(s->signers, s->count, public) != NULL;
}

bool issuer_signers_use_item(const struct issuer_signers *s, const char *item_name)
{
    if (!str_starts_with(item_name, ISSUER_KEYS_PREFIX))
        return false;

    for (size_t i = 0; i < s->count; i++) {
        name_text own;
        issuer_keys_item_name(s->name, &s->signers[i], own);
        if (str_equal(own, item_name))
            return true;
    }
    return false;
}

int issuer_signers_record(const struct issuer_signers *s, size_t signer, struct claims *to)
{
    json_t *recorded = claims_member(claims_member(to->fields, CLAIM, json_object), s->name, json_object);
    return json_object_set_new(recorded, hex_text(BYTES_OF(s->signers[signer].public)).text,
                               json_string(s->signers[signer].name)) == 0
               ? 0
               : ERR_NOMEM;
}

bool issuer_signers_are_suspected(const char *name, const struct claims *c)
{
    return json_object_get(claims_at(c, ISSUER_SIGNERS_SUSPECTS), name) != NULL;
}

bool issuer_signers_hold(const struct issuer_signers *s, const struct claims *c, unsigned revoked,
                         struct explanation *ret)
{
    const json_t *recorded = json_object_get(claims_at(c, CLAIM), s->name);
    struct explanation found = {"", ""};
    unsigned count = 0;

    for (size_t i = 0; i < s->count; i++) {
        bool is_revoked = (revoked >> i & 1) != 0;

        explanation_expected(&found, "%s %s%s", i > 0 ? "," : "", s->signers[i].name, is_revoked ? " (revoked)" : "");
        if (is_revoked || json_object_get(recorded, hex_text(BYTES_OF(s->signers[i].public)).text) == NULL)
            continue;
        explanation_actual(&found, "%s %s", count > 0 ? "," : " only", s->signers[i].name);
        count++;
    }

    if (count >= s->threshold)
        return true;

    explanation_expected(ret, "a key in the issuer keys %s, published by %u of%s", s->name, s->threshold,
                         found.expected);
    explanation_actual(ret, "a key that is published as %s by%s", s->name, count > 0 ? found.actual : " none of them");
    return false;
}

bool issuer_signers_imply(const struct issuer_signers *a, const struct issuer_signers *b)
{
    /* Signers whom only `a` lists may all be among those who published a key, and `b` does not count them. */
    size_t foreign = 0;
    for (size_t i = 0; i < a->count; i++)
        foreign += !has_signer(b, a->signers[i].public);
    return str_equal(a->name, b->name) && a->threshold >= b->threshold + foreign;
}

int issuer_signers_example(const struct issuer_signers *s, const struct reference *const *others, size_t other_count,
                           struct claims *to)
{
    unsigned count = 0;

    /* The first round takes signers whom no other reference lists, and the second round takes the rest. */
    for (int wants_listed = 0; wants_listed < 2; wants_listed++) {
        for (size_t i = 0; i < s->count && count < s->threshold; i++) {
            bool is_listed = false;
            for (size_t j = 0; j < other_count; j++)
                is_listed |= others[j]->issuer != NULL && has_signer(others[j]->issuer, s->signers[i].public);
            if (is_listed != (wants_listed == 1))
                continue;

            TRY(issuer_signers_record(s, i, to));
            count++;
        }
    }
    return 0;
}
