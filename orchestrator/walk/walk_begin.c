/* walk_begin: creates the session of a walk, and the Begin message for each member. */
#include "common/admission/holders.h"
#include "orchestrator/walk/walk_inside.h"
#include <assert.h>
#include <string.h>

int walk_begin_session(struct walk *w, struct err *err)
{
    struct tls_context *tls;
    struct rng rng = rng_system();
    struct sid_fields f = {.network = bytes_str(w->in.network)};
    TRY(depot_tls(w->in.depot, &tls, err));

    int rc = ec_key_new(&w->e);
    if (rc == 0)
        rc = rng.fill(rng.arg, w->session.client_nonce, NONCE_LEN);
    if (rc != 0)
        return err_set(err, rc, "cannot generate a session key");

    ec_key_point(w->e, w->point);
    ec_point_spki_hash(w->point, w->session.eid);
    tls_own_key_hash(tls, w->session.client_key_hash);
    memcpy(w->session.chain_hash, w->in.chain->hash, HASH_LEN);

    /* The session id covers the session key, the device key and the chain, so evidence and links cannot be used for
     * another walk. */
    memcpy(f.eid, w->session.eid, HASH_LEN);
    memcpy(f.client_key_hash, w->session.client_key_hash, HASH_LEN);
    memcpy(f.client_nonce, w->session.client_nonce, NONCE_LEN);
    memcpy(f.chain_hash, w->session.chain_hash, HASH_LEN);
    context_sid(&f, w->session.sid);
    return 0;
}

static void add_version(struct attempt *a, const struct document *d)
{
    size_t i = a->begin.begin.versions.count;
    assert(i < VERSIONS_MAX);
    if (d == NULL)
        return;

    memcpy(a->version_hash[i], d->hash, HASH_LEN);
    a->versions[i] = (struct msg_document_version){
        .type = bytes_str(document_type_name(d->type)), .version = d->version, .hash = BYTES_OF(a->version_hash[i])};
    if (d->type == DOCUMENT_POLICY || d->type == DOCUMENT_ENVELOPE) /* these stay valid for the whole walk */
        a->versions[i].name = bytes_str(d->name);
    a->begin.begin.versions.count++;
}

/* A node that accepted our status without its inventory would refuse every workload. So we name the inventory even
 * if we do not have it. */
static void add_inventory(struct attempt *a, struct depot *depot)
{
    const struct status_entry *e = depot_is_guest(depot) ? NULL : shelf_missing_inventory(depot_shelf(depot));
    struct document named = {.type = DOCUMENT_INVENTORY};
    if (e != NULL) {
        named.version = e->version;
        memcpy(named.hash, e->hash, HASH_LEN);
    }
    add_version(a, e != NULL ? &named : shelf_inventory(depot_shelf(depot)));
}

static void add_repairs(struct attempt *a, size_t position)
{
    const struct walk_secrets *all = &a->walk->in.secrets;
    const struct envelope_repairs *repairs = &a->walk->envelopes[position]->envelope.repairs;
    size_t i = a->begin.begin.versions.count++;
    assert(i < VERSIONS_MAX);

    memcpy(a->version_hash[i], repairs->digest, HASH_LEN);
    a->versions[i] =
        (struct msg_document_version){.type = bytes_str(HOLDERS_VERSION_TYPE),
                                      .name = all->count > 1 ? bytes_str(all->envelopes[position]->name) : BYTES_NONE,
                                      .version = repairs->count,
                                      .hash = BYTES(a->version_hash[i], repairs->count > 0 ? HASH_LEN : 0)};
}

void walk_begin_fill_session(struct walk *w, const char *node, unsigned stage, unsigned slot, struct message *ret)
{
    *ret = (struct message){.type = MESSAGE_BEGIN};
    struct msg_begin *b = &ret->begin;
    b->network = bytes_str(w->in.network);
    b->node = bytes_str(node);
    b->chain = w->in.chain->text;
    b->stage = stage;
    b->slot = slot;
    b->session_key = BYTES_OF(w->point);
    b->client_nonce = BYTES_OF(w->session.client_nonce);
    b->links.at = w->links;
    b->links.count = w->link_count;
}

void walk_begin_fill(struct attempt *a)
{
    struct walk *w = a->walk;
    struct shelf *shelf = depot_shelf(w->in.depot);
    walk_begin_fill_session(w, member_of(a)->node, w->stage, member_of(a)->slot, &a->begin);
    a->begin.begin.versions.at = a->versions;

    add_version(a, shelf_root(shelf));
    add_version(a, w->roster);
    add_inventory(a, w->in.depot);
    add_version(a, shelf_status(shelf));
    add_version(a, w->in.policy);

    for (size_t i = 0; i < w->in.secrets.count; i++)
        if (!w->in.secrets.keeps_generation[i] && !a->asked) /* otherwise a newer one would only cost a Challenge */
            add_version(a, w->in.secrets.envelopes[i]);

    /* The last few may not fit. If a member refuses one of those secrets for its records, it walks alone. */
    for (size_t i = 0; i < w->in.secrets.count && a->begin.begin.versions.count < VERSIONS_MAX; i++)
        add_repairs(a, i);
}
