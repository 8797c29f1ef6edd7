/* collateral_issuers: searches the signers in the evidence factors of the current policies. */
#include "common/collateral/collateral_issuers.h"
#include "common/base/prefix.h"
#include "common/evidence/issuer_keys.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/evidence.h"
#include <string.h>

struct search { /* NULL matches everything */
    const struct document *status;
    const char *name, *item_name;
    const uint8_t *key;
    const struct bytes *issuer;

    const struct note_key *found;
    const char *other_issuer; /* of a factor that differs only in its issuer */
};

static bool lists_issuer(struct search *s, const struct reference *want)
{
    for (size_t i = 0; want->known->rules[i].key != NULL; i++) {
        if (!str_equal(want->known->rules[i].key, "issuer"))
            continue;

        const struct value_list *issuers = want->terms[i].lists;
        for (size_t j = 0; j < issuers->count; j++)
            if (bytes_is(*s->issuer, issuers->texts[j]))
                return true;
        s->other_issuer = issuers->texts[0];
    }
    return false;
}

static bool is_wanted(const struct search *s, const struct issuer_signers *t, const struct note_key *signer)
{
    name_text item_name = "";
    if (s->item_name != NULL)
        issuer_keys_item_name(t->name, signer, item_name);

    return (s->name == NULL || str_equal(s->name, t->name)) &&
           (s->key == NULL || memcmp(s->key, signer->public, ED25519_PUBLIC_LEN) == 0) &&
           (s->item_name == NULL || str_equal(s->item_name, item_name)) &&
           !status_revokes(s->status, REVOKED_APPROVER, BYTES_OF(signer->public));
}

static void search_tree(struct search *s, const struct factor *f)
{
    for (size_t i = 0; i < f->child_count; i++)
        search_tree(s, &f->children[i]);

    const struct reference *want = f->terms;
    const struct issuer_signers *t = evidence_of(f) != NULL ? want->issuer : NULL;
    for (size_t i = 0; t != NULL && i < t->count && s->found == NULL; i++)
        if (is_wanted(s, t, &t->signers[i]) && (s->issuer == NULL || lists_issuer(s, want)))
            s->found = &t->signers[i];
}

static void search_policies(struct search *s, const struct shelf *shelf)
{
    s->status = shelf_last_status(shelf);
    if (s->status == NULL)
        return;

    for (size_t i = 0; i < s->status->status.document_count; i++) {
        const struct document *d = shelf_policy_of_entry(shelf, &s->status->status.documents[i]);
        if (d == NULL)
            continue;
        for (size_t k = 0; k < d->policy.stage_count; k++)
            search_tree(s, &d->policy.stages[k].factors);
    }
}

const struct note_key *collateral_issuers_signer(const struct shelf *s, const char *name,
                                                 const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct search search = {.name = name, .key = key};
    search_policies(&search, s);
    return search.found;
}

int collateral_issuers_check_issuer(const struct shelf *s, const struct issuer_keys *k, struct err *err)
{
    struct search search = {.name = k->name, .key = k->signer.public, .issuer = &k->issuer, .other_issuer = "none"};
    search_policies(&search, s);
    if (search.found == NULL)
        return err_set(err, ERR_POLICY,
                       "no policy in force names this issuer for the keys %s, so nothing was replaced: give --issuer "
                       "exactly as the policy has it (%s), or change the policy first",
                       k->name, search.other_issuer);
    return 0;
}

int collateral_issuers_check(const struct shelf *s, const char *item_name, struct err *err)
{
    if (!str_starts_with(item_name, ISSUER_KEYS_PREFIX))
        return 0;

    struct search search = {.item_name = item_name};
    search_policies(&search, s);
    if (search.found == NULL)
        return err_set(err, ERR_POLICY,
                       "no current policy lists this key as a signer of these issuer keys, or the key is revoked");
    return 0;
}

int collateral_issuers_check_network(const struct piece *item, const char *network, struct err *err)
{
    if (!bytes_is(item->format, ISSUER_KEYS_FORMAT))
        return 0;

    struct issuer_keys k;
    TRY(issuer_keys_open(piece_part(item, ISSUER_KEYS_PART), &k, err));
    if (!str_equal(k.network, network))
        return err_set(err, ERR_CONFIG, "these issuer keys are for the network %s", k.network);
    return 0;
}
