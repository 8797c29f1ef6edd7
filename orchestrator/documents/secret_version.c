/* secret_version: compares the envelopes on the shelf with the request, the owner's record and the status. */
#include "orchestrator/documents/secret_version.h"
#include "common/base/mutant.h"
#include "common/documents/secret_name.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ADVICE_MAX (SECRET_NAME_MAX + 128u)

struct document *secret_version_find(struct depot *d, const struct client_operation *wanted)
{
    const struct shelf *shelf = depot_shelf(d);
    struct shelf_secret secret;
    const struct secret_version fetched = depot_fetched_version_of(d, wanted->owner.public, wanted->envelope);
    struct document *found = NULL;
    (void)!shelf_secret_read(shelf, wanted->owner.public, wanted->envelope, &secret, NULL);

    /* If a server has sent a more current version, the shelf's is not used, so that an old value never stands in for a
     * new one. */
    if (wanted->generation > 0 && !mutant("SECRET_VERSION_ASKED"))
        found = shelf_find_generation(shelf, wanted->owner.public, wanted->envelope, wanted->generation);
    else if (secret.best.generation > 0 && !secret_state_prefers(&secret.state, fetched, secret.best))
        found = shelf_find_hash(shelf, DOCUMENT_ENVELOPE, secret.hash);

    return found != NULL && !secret_state_is_closed(&secret.state, secret_version_of(found)) ? found : NULL;
}

bool secret_version_is_replaced(struct depot *d, const struct document *envelope)
{
    const struct secret_version own = secret_version_of(envelope);
    struct shelf_secret secret;
    (void)!shelf_secret_read(depot_shelf(d), envelope->envelope.owner, envelope->envelope.id, &secret, NULL);

    const struct secret_version fetched = depot_fetched_version_of(d, envelope->envelope.owner, envelope->envelope.id);
    return !secret_state_prefers(&secret.state, own, (struct secret_version){0}) ||
           secret_state_prefers(&secret.state, secret.best, own) || secret_state_prefers(&secret.state, fetched, own);
}

/* ---- why there is none */

static int explain_closed(struct depot *d, const struct client_operation *wanted, const struct secret_state *state,
                          struct err *err)
{
    const struct document *record = shelf_find_record(depot_shelf(d), wanted->owner.public, wanted->envelope);
    const char *name = config_secret_name(wanted);
    char advice[ADVICE_MAX] = ". The owner has destroyed it";
    if (record != NULL && !record->record.destroys && record->record.secret_name[0] != '\0')
        (void)snprintf(advice, sizeof(advice),
                       ". Until its recovery window ends, `enfilade secret restore %s` undoes that",
                       record->record.secret_name);
    else if (record != NULL && !record->record.destroys)
        (void)snprintf(advice, sizeof(advice),
                       ". Until its recovery window ends, `enfilade document record` undoes that");

    const char *verb = wanted->generation < state->bounds.withdrawn_below ? "withdrawn" : "removed";
    if (wanted->generation > 0)
        return err_set(err, ERR_REVOKED, "the owner has %s version %" PRIu64 " of the secret '%s'%s", verb,
                       wanted->generation, name, advice);
    return err_set(err, wanted->is_derived ? ERR_NOT_FOUND : ERR_REVOKED, "the secret '%s' was removed by its owner%s",
                   name, advice);
}

/* A server sends no removed envelope, so the origin of a wanted generation is usually unknown. */
static bool is_closed(struct depot *d, const struct client_operation *wanted, const struct shelf_secret *secret)
{
    const struct secret_state *state = &secret->state;
    if (wanted->generation > 0) {
        const struct document *held =
            shelf_find_generation(depot_shelf(d), wanted->owner.public, wanted->envelope, wanted->generation);
        const struct secret_version assumed = {wanted->generation, wanted->generation};
        return secret_state_is_closed(state, held != NULL ? secret_version_of(held) : assumed);
    }

    if (secret->best.generation > 0)
        return secret_state_is_closed(state, secret->best);
    return state->bounds.removed_below > state->current || state->bounds.withdrawn_below > state->as_of;
}

/* The root only explains the error. A workload trusts the owners that client.yaml pins. */
static bool has_other_owner(struct depot *d, const struct client_operation *wanted)
{
    const struct root *root = &shelf_root(depot_shelf(d))->root;
    const struct root_owner *o = secret_name_owner(root->owners, root->owner_count, config_secret_name(wanted));
    return wanted->is_derived && o != NULL && memcmp(o->key.public, wanted->owner.public, ED25519_PUBLIC_LEN) != 0;
}

static int explain_absence(struct depot *d, const struct client_operation *wanted, const struct shelf_secret *secret,
                           struct err *err)
{
    const char *name = config_secret_name(wanted);
    const char *guest = depot_is_guest(d) ? ". This client.yaml has no `device`, so it sees only secrets whose policy "
                                            "admits guests"
                                          : "";

    if (is_closed(d, wanted, secret))
        return explain_closed(d, wanted, &secret->state, err);
    if (wanted->generation > 0)
        return err_set(err, ERR_NOT_FOUND, "the secret '%s' has no version %" PRIu64 "%s%s", name, wanted->generation,
                       secret->state.bounds.removed_below > 0 ? ", or that is a resealed copy of a removed value" : "",
                       guest);
    if (secret->state.blocked_below > 1)
        return err_set(err, ERR_NOT_FOUND, "the secret '%s' was removed by a withdrawal in the status%s", name, guest);
    if (secret->state.current > 0)
        return err_set(err, ERR_DOCUMENTS,
                       "version %" PRIu64 " of the secret '%s' is current, but no server has sent it%s",
                       secret->state.current, name, guest);
    if (wanted->is_derived && !has_other_owner(d, wanted)) /* the pinned key may stand for several owners */
        return err_set(err, ERR_NOT_FOUND, "there is no secret '%s'%s", name, guest);
    return err_set(err, ERR_NOT_FOUND, "there is no secret '%s' of the owner %s%s", name, wanted->owner.name, guest);
}

int secret_version_select(struct depot *d, const struct client_operation *wanted, struct document **ret,
                          struct err *err)
{
    const struct secret_version fetched = depot_fetched_version_of(d, wanted->owner.public, wanted->envelope);
    struct shelf_secret secret;
    TRY(shelf_secret_read(depot_shelf(d), wanted->owner.public, wanted->envelope, &secret, err));

    if (wanted->generation > 0 && wanted->generation < secret.state.blocked_below)
        return err_set(err, ERR_REVOKED,
                       "the status has withdrawn version %" PRIu64
                       " of the secret '%s'. The administrators can lift that with `enfilade plan --lift-withdrawal`",
                       wanted->generation, config_secret_name(wanted));

    /* The shelf lacks the version that a server sent. Offering it again gives the reason. */
    if (secret_version_find(d, wanted) == NULL && fetched.generation > 0 &&
        secret_state_access(&secret.state, fetched) == SECRET_READABLE) {
        int rc = depot_offer(d, depot_envelope(d), "its envelope", err);
        if (rc != 0)
            return err_wrap(err, rc, "version %" PRIu64 " of the secret '%s'", fetched.generation,
                            config_secret_name(wanted));
    }

    struct document *found = secret_version_find(d, wanted);
    if (found != NULL && found->version >= secret.state.blocked_below) {
        *ret = found;
        return 0;
    }

    struct err why = {.code = 0};
    const int rc = explain_absence(d, wanted, &secret, &why);
    const char *advice =
        has_other_owner(d, wanted) ? ". This name has a new owner, so run `enfilade enroll` again" : "";
    return err_set(err, rc, "%s%s", why.text, advice);
}
