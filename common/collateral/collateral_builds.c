/* collateral_builds: relies on the order of names, in which a series' statements are adjacent and ascend by version. */
#include "common/collateral/collateral_builds.h"
#include "common/base/prefix.h"
#include "common/factors/evidence.h"
#include <inttypes.h>
#include <string.h>

/* ---- the current policies */

void collateral_builds_each(const struct shelf *s, void (*visit)(void *arg, const struct reference *want), void *arg)
{
    const struct document *status = shelf_last_status(s);
    if (status == NULL)
        return;

    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct document *d = shelf_policy_of_entry(s, &status->status.documents[i]);
        if (d == NULL)
            continue;
        for (size_t k = 0; k < d->policy.stage_count; k++)
            evidence_each_with_builds(&d->policy.stages[k].factors, visit, arg);
    }
}

struct signer_search { /* NULL matches everything */
    const struct document *status;
    const char *name, *item_name;
    const uint8_t *key;
    const struct note_key *found;
};

static bool is_in_series(const char *item_name, const char *series)
{
    return strncmp(item_name, series, BUILD_SERIES_LEN) == 0;
}

static bool is_wanted(const struct signer_search *s, const struct reference *want, const struct note_key *signer)
{
    name_text series = "";
    if (s->item_name != NULL)
        build_statement_series(want->builds->name, want->format, signer->public, series);

    return (s->name == NULL || str_equal(s->name, want->builds->name)) &&
           (s->key == NULL || memcmp(s->key, signer->public, ED25519_PUBLIC_LEN) == 0) &&
           (s->item_name == NULL || is_in_series(s->item_name, series)) &&
           !status_revokes(s->status, REVOKED_APPROVER, BYTES_OF(signer->public));
}

static void find_signer(void *arg, const struct reference *want)
{
    struct signer_search *s = arg;
    const struct build_terms *t = want->builds;
    for (size_t i = 0; i < t->signer_count && s->found == NULL; i++)
        if (is_wanted(s, want, &t->signers[i]))
            s->found = &t->signers[i];
}

const struct note_key *collateral_builds_signer(const struct shelf *s, const char *name,
                                                const uint8_t key[ED25519_PUBLIC_LEN])
{
    struct signer_search search = {.status = shelf_last_status(s), .name = name, .key = key};
    collateral_builds_each(s, find_signer, &search);
    return search.found;
}

/* ---- adding */

static bool is_statement(const char *item_name)
{
    return str_starts_with(item_name, BUILD_ITEM_PREFIX);
}

/* Returns the index after the highest version up to max_version. `series` may be an item's name. */
static size_t index_after(const struct collateral_set *set, const char *series, uint64_t max_version)
{
    name_text name;
    build_statement_item_name(series, max_version, name);
    return collateral_set_after(set, bytes_str(name));
}

int collateral_builds_check(const struct shelf *s, const struct collateral_set *set, const char *item_name,
                            struct err *err)
{
    if (!is_statement(item_name))
        return 0;

    /* Anybody can sign a statement, so without this check a stranger could fill the set. */
    struct signer_search search = {.status = shelf_last_status(s), .item_name = item_name};
    collateral_builds_each(s, find_signer, &search);
    if (search.found == NULL)
        return err_set(err, ERR_POLICY,
                       "no current policy lists this key as a signer of this build and format, or the key is revoked");

    if (index_after(set, item_name, INT64_MAX) >= collateral_set_after(set, bytes_str(item_name)) + BUILD_SERIES_MAX)
        return err_set(err, ERR_STALE, "the node has %u higher versions of this build, and keeps no more",
                       BUILD_SERIES_MAX);
    return 0;
}

/* Machines may be running the version, so its measurements never change, whoever sends the item and whenever it was
 * issued. Only the dates may differ. */
static int check_same_values(const struct collateral_set *set, const struct collateral_item *item, struct err *err)
{
    const struct collateral_item *held = collateral_set_find(set, bytes_str(item->label.name));
    if (held == NULL || held->piece.parts.count == 0)
        return 0;

    struct build_statement was, now;
    TRY(build_statement_peek(held->parts[0].data, &was, err));
    TRY(build_statement_peek(item->parts[0].data, &now, err));
    if (bytes_equal(was.values, now.values))
        return 0;
    return err_set(err, ERR_EQUIVOCATION,
                   "the node holds %s %" PRIu64 " from this key with other measurements; use a higher version",
                   now.name, now.version);
}

int collateral_builds_put(const struct shelf *s, struct collateral_set *set, struct collateral_item *item,
                          uint64_t now_ms, bool *ret_is_new, struct err *err)
{
    const char *name = item->label.name;
    TRY(collateral_builds_check(s, set, name, err));
    if (is_statement(name))
        TRY(check_same_values(set, item, err));

    TRY(collateral_set_put(set, item, now_ms, ret_is_new, err));

    /* Drop the lowest version if the series has grown too long. */
    if (is_statement(name) && index_after(set, name, INT64_MAX) - index_after(set, name, 0) > BUILD_SERIES_MAX)
        collateral_set_remove(set, index_after(set, name, 0));
    return 0;
}

/* ---- finding */

/* An expired statement may have only its label left. */
static struct bytes find_statement(const void *set, const char *series, uint64_t max_version)
{
    for (size_t i = index_after(set, series, max_version); i > 0; i--) {
        const struct collateral_item *item = collateral_set_at(set, i - 1);
        if (!is_in_series(item->label.name, series))
            break;
        if (item->piece.parts.count > 0)
            return item->parts[0].data;
    }
    return BYTES_NONE;
}

static bool is_revoked(const void *status, enum build_revocation what, const uint8_t hash[HASH_LEN])
{
    static const enum revoked_kind kinds[] = {[BUILD_REVOKED_SIGNER] = REVOKED_APPROVER,
                                              [BUILD_REVOKED_VERSION] = REVOKED_BUILD,
                                              [BUILD_REVOKED_PCR11] = REVOKED_PCR11};
    return status_revokes(status, kinds[what], BYTES(hash, HASH_LEN));
}

struct build_facts collateral_builds_facts(const struct collateral_set *set, const struct document *status,
                                           struct bytes pcr_signatures)
{
    return (struct build_facts){find_statement, set, is_revoked, status, pcr_signatures};
}
