/* vault_kv: copies a secret that is a JSON object into the answer as it is, so that its numbers keep their digits. */
#include "orchestrator/bridge/vault_kv.h"
#include "common/base/clock.h"
#include "common/base/value_text.h"
#include "orchestrator/fields/fields.h"
#include "orchestrator/fields/scan.h"
#include <inttypes.h>

/* The secrets that were given for a path, in their order. */
struct path_secrets {
    const char *names[CLI_LIST_MAX];
    size_t count;
    bool counts_positions;
};

/* ---- versions */

static int find_secrets(const struct vault_call *c, struct path_secrets *ret, struct err *err)
{
    const struct vault_paths *all = &c->api->secrets;
    ret->count = 0;
    for (size_t i = 0; i < all->count; i++)
        if (bytes_equal(all->at[i].path, c->path))
            ret->names[ret->count++] = all->at[i].name;
    ret->counts_positions = ret->count > 1 || scan_has_only(c->path, SCAN_DIGITS);

    if (ret->count == 0)
        return err_set(err, ERR_NOT_FOUND, "enfilade-bridge was not started with --secret %.*s", VAULT_SHOWN(c->path));
    return 0;
}

static int open_secret(const struct vault_call *c, const char *name, struct secret_value *ret, struct err *err)
{
    TRY(c->api->source.get(c->api->source.arg, name, ret, err));
    if (wrapping_key_is_key(ret->data))
        return err_set(err, ERR_POLICY, "'%s' is a key, and enfilade-bridge never reveals a key", name);
    return 0;
}

static int open_position(const struct vault_call *c, const struct path_secrets *secrets, uint64_t position,
                         struct secret_value *ret, struct err *err)
{
    if (position > secrets->count)
        return err_set(err, ERR_NOT_FOUND, "'%.*s' has no version %" PRIu64, VAULT_SHOWN(c->path), position);

    TRY(open_secret(c, secrets->names[position - 1], ret, err));
    ret->version = position;
    return 0;
}

/* Version 0 means the current one. ret->version is the number that the client knows it by. */
static int open_version(const struct vault_call *c, const struct path_secrets *secrets, uint64_t wanted,
                        struct secret_value *ret, struct err *err)
{
    if (secrets->counts_positions)
        return open_position(c, secrets, wanted > 0 ? wanted : secrets->count, ret, err);

    TRY(open_secret(c, secrets->names[0], ret, err));
    if (wanted == 0)
        return 0;

    /* A reseal keeps the value, so it must not break a client that asks for the version in which that was put. */
    if (wanted != ret->version && wanted != ret->origin)
        return err_set(err, ERR_NOT_FOUND,
                       "enfilade-bridge serves only the current version of '%.*s', which is %" PRIu64
                       " and not %" PRIu64 ": ask without a version",
                       VAULT_SHOWN(c->path), ret->version, wanted);
    ret->version = wanted;
    return 0;
}

/* ---- answers */

static void put_time(struct vault_call *c, const char *member, int64_t time_s)
{
    vault_call_printf(c, "\"%s\":\"%s\",", member, time_text((uint64_t)time_s * 1000).text);
}

static void put_version_members(struct vault_call *c, int64_t issued_s)
{
    put_time(c, "created_time", issued_s);
    vault_call_printf(c, "\"deletion_time\":\"\",\"destroyed\":false");
}

static void put_data(struct vault_call *c, struct bytes value)
{
    struct fields members;
    const bool is_object =
        fields_is_json(value) && fields_init(&members, value, NULL) == 0 && members.kind == FIELD_OBJECT;
    if (is_object) {
        vault_call_printf(c, "{");
        vault_call_put(c, members.rest); /* all that follows the opening brace */
    } else {
        vault_call_printf(c, "{\"data\":");
        vault_call_string(c, value);
        vault_call_printf(c, "}");
    }
}

int vault_kv_read(struct vault_call *c, struct err *err)
{
    uint64_t wanted = 0;
    struct path_secrets secrets;
    struct secret_value value = {0};
    TRY(vault_call_query(c, "version", &wanted, err));
    TRY(find_secrets(c, &secrets, err));
    TRY(open_version(c, &secrets, wanted, &value, err));
    if (!fields_is_utf8(value.data))
        return err_set(err, ERR_CONFIG, "the secret '%.*s' is not UTF-8 text: store it in hex or base64",
                       VAULT_SHOWN(c->path));

    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"data\":");
    put_data(c, value.data);
    vault_call_printf(c, ",\"metadata\":{\"version\":%" PRIu64 ",\"custom_metadata\":null,", value.version);
    put_version_members(c, value.issued_s);
    vault_call_printf(c, "}}}");
    return 0;
}

static void put_version(struct vault_call *c, uint64_t version, int64_t issued_s)
{
    vault_call_printf(c, "\"%" PRIu64 "\":{", version);
    put_version_members(c, issued_s);
    vault_call_printf(c, "}");
}

/* It opens only the current version. An earlier position has its time only while it is in memory, because a walk for
 * each would use up quota. */
int vault_kv_describe(struct vault_call *c, struct err *err)
{
    struct path_secrets secrets;
    struct secret_value current = {0};
    TRY(find_secrets(c, &secrets, err));
    TRY(open_version(c, &secrets, 0, &current, err));

    const bool lists_all = secrets.counts_positions || current.version == 1; /* then Vault names no oldest version */
    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"current_version\":%" PRIu64 ",\"oldest_version\":%" PRIu64 ",",
                      current.version, lists_all ? 0 : current.version);
    put_time(c, "created_time", current.issued_s);
    put_time(c, "updated_time", current.issued_s);
    vault_call_printf(c, "\"max_versions\":0,\"cas_required\":false,\"delete_version_after\":\"0s\","
                         "\"custom_metadata\":null,\"versions\":{");

    for (size_t position = 1; position < secrets.count; position++) {
        const struct secret_value earlier = c->api->source.peek(c->api->source.arg, secrets.names[position - 1]);
        put_version(c, position, earlier.issued_s);
        vault_call_printf(c, ",");
    }
    put_version(c, current.version, current.issued_s);
    vault_call_printf(c, "}}}");
    return 0;
}
