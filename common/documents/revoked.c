/* revoked: searches a status's text first, and then its parts. */
#include "common/documents/revoked.h"
#include "common/base/macros.h"
#include "common/base/minmax.h"
#include "common/base/mutant.h"
#include "common/base/prefix.h"
#include "common/base/value_text.h"
#include "common/documents/secret_name.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define ID_TEXT_LEN (2 * ENVELOPE_ID_LEN)
#define HASH_ID_PREFIX "revoked."
#define POLICY_ID_PREFIX HASH_ID_PREFIX "removed."
#define MEMBER_ID_PREFIX HASH_ID_PREFIX "key."

/* ---- rows */

static void name_device(struct bytes id, struct bytes ret[PART_COLUMNS_MAX])
{
    ret[REVOKED_WHAT] = bytes_str("device");
    ret[REVOKED_ID] = id;
}

static void name_envelope(const uint8_t owner[ED25519_PUBLIC_LEN], const uint8_t id[ENVELOPE_ID_LEN],
                          char id_text[ID_TEXT_LEN + 1], struct bytes ret[PART_COLUMNS_MAX])
{
    hex_encode(BYTES(id, ENVELOPE_ID_LEN), id_text);
    ret[REVOKED_WHAT] = bytes_str("envelope");
    ret[REVOKED_ID] = bytes_str(id_text);
    ret[REVOKED_OWNER] = BYTES(owner, ED25519_PUBLIC_LEN);
}

void revoked_pack_device(const char *id, struct buf *out)
{
    struct bytes values[PART_COLUMNS_MAX] = {{0}};
    name_device(bytes_str(id), values);
    part_row_pack(PART_REVOKED, values, out);
}

void revoked_pack_withdrawal(const struct withdrawal *w, struct buf *out)
{
    struct bytes values[PART_COLUMNS_MAX] = {{0}};
    char id[ID_TEXT_LEN + 1];
    name_envelope(w->owner, w->envelope, id, values);

    const struct value_text generation = number_text(w->least_generation);
    values[REVOKED_GENERATION] = bytes_str(generation.text);
    part_row_pack(PART_REVOKED, values, out);
}

static uint64_t generation_of(const struct part_row *row)
{
    struct bytes digits = part_row_value(row, REVOKED_GENERATION);
    uint64_t generation = 0;
    for (size_t i = 0; i < digits.len; i++)
        generation = generation * 10 + (uint64_t)(digits.p[i] - '0');
    return generation;
}

uint16_t revoked_envelope_shard_key(const uint8_t id[ENVELOPE_ID_LEN])
{
    return part_shard_key(PART_REVOKED, bytes_str(hex_text(BYTES(id, ENVELOPE_ID_LEN)).text));
}

/* ---- finding */

static int find_row(const struct document *status, const struct bytes values[PART_COLUMNS_MAX],
                    const struct part_row **ret, struct err *err)
{
    *ret = NULL;
    if (status->parts == NULL)
        return 0;
    return parts_find(status->parts, part_shard_key(PART_REVOKED, values[REVOKED_ID]), values, ret, err);
}

bool revoked_is_listed(const struct status *s, enum revoked_kind kind, struct bytes id_or_hash)
{
    for (size_t i = 0; i < s->revocation_count; i++) {
        const struct revocation *v = &s->revocations[i];
        if (v->kind != kind)
            continue;
        bool is_by_hash = kind >= REVOKED_CHAIN;
        if (is_by_hash ? bytes_equal(id_or_hash, BYTES_OF(v->hash)) : bytes_is(id_or_hash, v->id))
            return true;
    }
    return false;
}

bool revoked_is_dropped_id(struct bytes id)
{
    return id.len == NAME_MAX_LEN && bytes_start_with(id, REVOKED_DROPPED_PREFIX);
}

int revoked_check_device(const struct document *status, struct bytes id, struct err *err)
{
    if (status == NULL)
        return 0;

    struct bytes values[PART_COLUMNS_MAX] = {{0}};
    const struct part_row *row = NULL;
    name_device(id, values);
    if (!revoked_is_dropped_id(id) && !revoked_is_listed(&status->status, REVOKED_DEVICE, id)) {
        TRY(find_row(status, values, &row, err));
        if (row == NULL)
            return 0;
    }
    return err_set(err, ERR_REVOKED, "workload %.*s is revoked", PRINTF_BYTES(id));
}

static void make_id(const char *prefix, struct bytes input, name_text ret)
{
    uint8_t digest[HASH_LEN];
    sha256(input, digest);

    const size_t prefix_len = strlen(prefix);
    memcpy(ret, prefix, prefix_len + 1);
    hex_encode(BYTES(digest, (NAME_MAX_LEN - prefix_len) / 2), ret + prefix_len);
}

void revoked_hash_id(enum revoked_kind kind, const uint8_t hash[HASH_LEN], name_text ret)
{
    char text[32 + HASH_LEN];
    const size_t len = (size_t)snprintf(text, sizeof(text) - HASH_LEN, "%s ", revoked_kind_name(kind));
    memcpy(text + len, hash, HASH_LEN);
    make_id(HASH_ID_PREFIX, BYTES(text, len + HASH_LEN), ret);
}

bool revoked_is_hash_id(const char *id)
{
    return strlen(id) == NAME_MAX_LEN && str_starts_with(id, HASH_ID_PREFIX);
}

void revoked_policy_id(struct bytes policy, name_text ret)
{
    make_id(POLICY_ID_PREFIX, policy, ret);
}

bool revoked_is_policy_id(const char *id)
{
    return revoked_is_hash_id(id) && bytes_start_with(bytes_str(id), POLICY_ID_PREFIX);
}

int revoked_check_policy(const struct document *status, struct bytes policy)
{
    if (status == NULL || policy.len == 0)
        return 0;

    name_text id;
    revoked_policy_id(policy, id);
    return revoked_check_device(status, bytes_str(id), NULL);
}

bool revoked_is_removed_policy(const struct document *status, struct bytes policy)
{
    return status != NULL && status_find_entry(&status->status, DOCUMENT_POLICY, policy) == NULL &&
           revoked_check_policy(status, policy) == ERR_REVOKED;
}

void revoked_member_id(const uint8_t key[ED25519_PUBLIC_LEN], name_text ret)
{
    make_id(MEMBER_ID_PREFIX, BYTES(key, ED25519_PUBLIC_LEN), ret);
}

bool revoked_is_member_id(const char *id)
{
    return revoked_is_hash_id(id) && bytes_start_with(bytes_str(id), MEMBER_ID_PREFIX);
}

int revoked_check_member(const struct document *status, const uint8_t key[ED25519_PUBLIC_LEN])
{
    if (status == NULL)
        return 0;

    name_text id;
    revoked_member_id(key, id);
    return revoked_check_device(status, bytes_str(id), NULL);
}

bool status_halts(const struct document *status, struct bytes node, struct bytes policy)
{
    for (size_t i = 0; i < status->status.halt_count; i++) {
        const struct halt *h = &status->status.halts[i];
        if (h->network || (h->node[0] != '\0' && bytes_is(node, h->node)) ||
            (h->policy[0] != '\0' && bytes_is(policy, h->policy)))
            return true;
    }
    return revoked_check_policy(status, policy) == ERR_REVOKED; /* a workload may lack the part, but no node does */
}

bool status_lists_policy_halt(const struct document *status, const char *policy)
{
    for (size_t i = 0; i < status->status.halt_count; i++)
        if (policy[0] != '\0' && str_equal(status->status.halts[i].policy, policy))
            return true;
    return false;
}

bool status_revokes(const struct document *status, enum revoked_kind kind, struct bytes id_or_hash)
{
    if (kind == REVOKED_DEVICE)
        return revoked_check_device(status, id_or_hash, NULL) != 0 && !mutant("REVOKED_WORKLOAD");
    if (revoked_is_listed(&status->status, kind, id_or_hash))
        return true;

    /* A hash may be revoked under a device's id instead. */
    if (kind < REVOKED_CHAIN || id_or_hash.len != HASH_LEN)
        return false;

    name_text id;
    revoked_hash_id(kind, id_or_hash.p, id);

    /* A workload may lack the part. Nodes have all parts, and they enforce these revocations. */
    return revoked_check_device(status, bytes_str(id), NULL) == ERR_REVOKED;
}

static uint64_t least_listed(const struct status *s, const uint8_t *owner, const uint8_t *id)
{
    for (size_t i = 0; i < s->withdrawal_count; i++) {
        const struct withdrawal *w = &s->withdrawals[i];
        if (memcmp(w->envelope, id, ENVELOPE_ID_LEN) == 0 && memcmp(w->owner, owner, ED25519_PUBLIC_LEN) == 0)
            return w->least_generation;
    }
    return 0;
}

/* Where text and part both name an envelope, the higher generation counts. */
int revoked_least_generation(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                             const uint8_t id[ENVELOPE_ID_LEN], uint64_t *ret, struct err *err)
{
    if (status == NULL || mutant("STATUS_WITHDRAWAL")) {
        *ret = 0;
        return 0;
    }

    struct bytes values[PART_COLUMNS_MAX] = {{0}};
    char text[ID_TEXT_LEN + 1];
    name_envelope(owner, id, text, values);
    const struct part_row *row = NULL;
    TRY(find_row(status, values, &row, err));

    *ret = max_u64(least_listed(&status->status, owner, id), row != NULL ? generation_of(row) : 0);
    return 0;
}

bool revoked_is_withdrawn(const struct document *status, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation)
{
    uint64_t least = 0;
    if (revoked_least_generation(status, owner, id, &least, NULL) != 0)
        least = least_listed(&status->status, owner, id);
    return generation < least;
}

/* ---- iterating */

static int visit_row(void *arg, const struct part_row *row)
{
    const struct revoked_visits *v = arg;
    struct bytes id = part_row_value(row, REVOKED_ID), owner = part_row_value(row, REVOKED_OWNER);
    if (owner.len == 0) {
        name_text name = "";
        memcpy(name, id.p, id.len);
        return v->device != NULL ? v->device(v->arg, name) : 0;
    }

    struct withdrawal w = {.least_generation = generation_of(row)};
    memcpy(w.owner, owner.p, sizeof(w.owner));
    TRY(hex_decode(id, w.envelope, sizeof(w.envelope)));
    return v->withdrawal != NULL ? v->withdrawal(v->arg, &w) : 0;
}

int revoked_each_in_parts(const struct document *status, const struct document *other, const struct revoked_visits *v,
                          struct err *err)
{
    if (status == NULL)
        return 0;
    struct revoked_visits visits = *v;
    return parts_each(status->parts, other != NULL ? other->parts : NULL, visit_row, &visits, err);
}

bool revoked_names_withdrawal(const char *network, const char *what, const struct withdrawal *w)
{
    uint8_t named[ENVELOPE_ID_LEN];
    secret_name_id(network, w->owner, what, named);
    return str_equal(what, "*") || str_equal(what, hex_text(BYTES_OF(w->envelope)).text) ||
           memcmp(named, w->envelope, sizeof(named)) == 0;
}
