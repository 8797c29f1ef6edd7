/* payload_key: walks a chain and derives the payload key. */
#include "orchestrator/walk/payload_key.h"
#include "common/base/mutant.h"

static int walk_once(struct walk_inputs *in, struct walk **last, struct secret **ret_secrets, bool *ret_again,
                     struct err *err)
{
    *ret_again = false;
    in->earlier = *last;
    TRY(walk_new(in, last, err));
    int rc = walk_run(*last, ret_secrets, err);
    *ret_again = walk_has_other_route(*last);
    in->until_ms = walk_until_ms(*last);
    return rc;
}

static int walk_routes(const struct walk_inputs *given, struct walk **last, struct secret **ret_secrets,
                       struct err *err)
{
    const struct chain *c = &given->chain->chain;
    struct route route = {.stage_count = 0};
    struct walk_inputs in = *given;
    struct err first = {0};
    bool again;
    in.route = &route;
    for (size_t i = 0; i < c->stage_count; i++)
        route_add(&route, c->stages[i].need, (unsigned)c->stages[i].count);
    int rc = walk_once(&in, last, ret_secrets, &again, &first);
    if (!again)
        return rc != 0 ? err_set(err, rc, "%s", first.text) : 0;
    struct err other = {0};
    while (again)
        rc = walk_once(&in, last, ret_secrets, &again, &other);
    if (rc == 0)
        return 0;
    /* If the other members were merely unavailable, the first error is more informative. */
    return err_set(err, err_exit(rc) == EXIT_UNAVAILABLE ? first.code : rc, "%.450s; with other members: %s",
                   first.text, other.text);
}

static int make_dek(const struct envelope *v, const struct envelope_sharing *sharing, struct secret *const *secrets,
                    struct secret **ret_dek)
{
    struct secret *made = NULL;
    if (sharing->template[0] == '\0')
        return share_dek(v->id, v->generation, secrets, sharing->stage_count, ret_dek);
    TRY(share_dek(v->id, v->generation, secrets, sharing->stage_count, &made));
    int rc = share_unwrap_dek(made, BYTES_OF(sharing->wrapped), ret_dek);
    secret_free(made);
    return rc == ERR_SIGNATURE ? ERR_COMMITMENT : rc;
}

static int open_dek(const struct walk_inputs *in, struct secret *const *secrets, struct secret **ret_key,
                    struct err *err)
{
    const struct envelope *v = &in->envelope->envelope;
    struct secret *dek = NULL;
    uint8_t commitment[HASH_LEN];
    int rc = make_dek(v, envelope_sharing(v, in->chain->chain.template), secrets, &dek);
    if (rc == 0)
        rc = share_dek_commitment(dek, commitment);
    if (rc == 0 && !bytes_equal(BYTES_OF(commitment), BYTES_OF(v->dek_commitment)) && !mutant("DEK_COMMITMENT"))
        rc = ERR_COMMITMENT;
    if (rc == 0)
        rc = share_payload_key(dek, ret_key);
    secret_free(dek);
    return rc != 0 ? err_set(err, rc, "the stages' secrets do not yield the envelope's key") : 0;
}

int payload_key_obtain(const struct walk_inputs *in, struct walk **last, struct secret **ret_key, struct err *err)
{
    struct secret *secrets[STAGE_MAX] = {NULL};
    int rc = walk_routes(in, last, secrets, err);
    const struct chain *c = &in->chain->chain;
    if (rc == 0 && c->input.use != KEY_USE_NONE) {
        *ret_key = secrets[c->stage_count - 1];
        secrets[c->stage_count - 1] = NULL;
    } else if (rc == 0) {
        rc = open_dek(in, secrets, ret_key, err);
    }
    for (size_t i = 0; i < STAGE_MAX; i++)
        secret_free(secrets[i]);
    return rc;
}
