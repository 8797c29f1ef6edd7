/* vault_kv: copies a secret that is a JSON object into the answer as it is, so that its numbers keep their digits. */
#include "orchestrator/bridge/vault_kv.h"
#include "orchestrator/fields/fields.h"

/* A secret's version and dates change when it is resealed, so they are not reported. Clients need some time. */
#define CREATED_TIME "\"1970-01-01T00:00:00Z\""
#define VERSION_MEMBERS "\"created_time\":" CREATED_TIME ",\"deletion_time\":\"\",\"destroyed\":false"

/* Version 0 means the newest. */
static int open_version(const struct vault_call *c, unsigned wanted, const char **ret_name, unsigned *ret_version,
                        struct bytes *ret_value, struct err *err)
{
    const struct vault_paths *secrets = &c->api->secrets;
    const char *name = NULL;
    unsigned count = 0;
    for (size_t i = 0; i < secrets->count && (wanted == 0 || count < wanted); i++)
        if (bytes_equal(secrets->at[i].path, c->path)) {
            name = secrets->at[i].name;
            count++;
        }
    if (count == 0)
        return err_set(err, ERR_NOT_FOUND, "enfilade-bridge was not started with --secret %.*s", VAULT_SHOWN(c->path));
    if (count < wanted)
        return err_set(err, ERR_NOT_FOUND, "'%.*s' has no version %u", VAULT_SHOWN(c->path), wanted);
    TRY(c->api->source.get(c->api->source.arg, name, ret_value, err));
    if (wrapping_key_is_key(*ret_value))
        return err_set(err, ERR_POLICY, "'%s' is a key, and enfilade-bridge never reveals a key", name);
    *ret_name = name;
    *ret_version = count;
    return 0;
}

int vault_kv_read(struct vault_call *c, struct err *err)
{
    const char *name = NULL;
    unsigned wanted = 0, version = 0;
    struct bytes value;
    struct fields members;
    TRY(vault_call_query(c, "version", &wanted, err));
    TRY(open_version(c, wanted, &name, &version, &value, err));
    if (!vault_call_is_utf8(value))
        return err_set(err, ERR_CONFIG, "the secret '%s' is not UTF-8 text: store it in hex or base64", name);
    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"data\":{");
    if (fields_is_json(value) && fields_init(&members, value, NULL) == 0 && members.kind == FIELD_OBJECT) {
        vault_call_put(c, members.rest); /* all that follows the opening brace */
    } else {
        vault_call_printf(c, "\"data\":");
        vault_call_string(c, value);
        vault_call_printf(c, "}");
    }
    vault_call_printf(c, ",\"metadata\":{\"version\":%u," VERSION_MEMBERS ",\"custom_metadata\":null}}}", version);
    return 0;
}

/* It opens the newest version, because that shows that the secret exists. */
int vault_kv_describe(struct vault_call *c, struct err *err)
{
    const char *name = NULL;
    unsigned newest = 0;
    struct bytes value;
    TRY(open_version(c, 0, &name, &newest, &value, err));
    vault_call_printf(c,
                      "{" VAULT_BEFORE_DATA "{\"current_version\":%u,\"oldest_version\":0,\"max_versions\":0,"
                      "\"created_time\":" CREATED_TIME ",\"updated_time\":" CREATED_TIME ",\"cas_required\":false,"
                      "\"delete_version_after\":\"0s\",\"custom_metadata\":null,\"versions\":{",
                      newest);
    for (unsigned version = 1; version <= newest; version++)
        vault_call_printf(c, "%s\"%u\":{" VERSION_MEMBERS "}", version > 1 ? "," : "", version);
    vault_call_printf(c, "}}}");
    return 0;
}
