/* chains: a table with one place for each hash. */
#include "common/admission/chains.h"

static size_t place_of(const uint8_t hash[HASH_LEN])
{
    return hash[0] % CHAINS_PLACES;
}

struct document *chains_find(const struct chains *c, struct bytes text)
{
    uint8_t hash[HASH_LEN];
    if (text.len > CHAINS_TEXT_MAX)
        return NULL;
    sha256(text, hash);
    struct document *d = c->at[place_of(hash)];
    return d != NULL && bytes_equal(d->text, text) ? document_ref(d) : NULL;
}

void chains_keep(struct chains *c, struct document *chain)
{
    struct document **place = &c->at[place_of(chain->hash)];
    if (*place == chain || chain->text.len > CHAINS_TEXT_MAX)
        return;
    document_unref(*place);
    *place = document_ref(chain);
}

void chains_done(struct chains *c)
{
    for (size_t i = 0; i < CHAINS_PLACES; i++)
        document_unref(c->at[i]);
    *c = (struct chains){{NULL}};
}
