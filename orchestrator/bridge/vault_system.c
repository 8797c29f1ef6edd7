/* vault_system: describes the bridge in Vault's terms, as one server whose token never expires. */
#include "orchestrator/bridge/vault_system.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/split.h"
#include "orchestrator/fields/fields.h"
#include <inttypes.h>

#define TRANSIT_MOUNT "transit"
#define MOUNT_MEMBERS "\"description\":\"\",\"local\":false,\"seal_wrap\":false,\"external_entropy_access\":false,"
#define KV_MEMBERS MOUNT_MEMBERS "\"type\":\"kv\",\"options\":{\"version\":\"2\"}"
#define TRANSIT_MEMBERS MOUNT_MEMBERS "\"type\":\"transit\",\"options\":{}"

/* ---- health */

/* Returns 0 or SECRET_PENDING. The reason stays in the log, because the caller may have no token. It does not
 * wait for further attempts, because clients give up before --wait ends. */
static int find_seal(const struct vault_api *api, bool *ret_is_sealed)
{
    struct wrapping_key_id id;
    struct secret_value value;
    struct err why = {0};
    const bool has_keys = api->keys.count > 0;
    const char *name = has_keys ? api->keys.at[0].name : api->secrets.at[0].name;

    int rc;
    if (has_keys)
        rc = wrapping_key_current(&api->source, name, &id, &why);
    else
        rc = api->source.get(api->source.arg, name, &value, &why);

    *ret_is_sealed = rc != 0;
    return rc == SECRET_PENDING && !api->source.is_retrying(api->source.arg, name) ? rc : 0;
}

static void begin_status(struct vault_call *c, bool is_sealed)
{
    vault_call_printf(c, "{\"initialized\":true,\"sealed\":%s,\"version\":\"%s+enfilade\",",
                      is_sealed ? "true" : "false", c->api->version);
}

int vault_system_health(struct vault_call *c, struct err *err)
{
    uint64_t active_code = HTTP_OK, sealed_code = HTTP_UNAVAILABLE;
    bool is_sealed = true;

    TRY(vault_call_query(c, "activecode", &active_code, err));
    TRY(vault_call_query(c, "sealedcode", &sealed_code, err));
    TRY(vault_call_check_status(active_code, err));
    TRY(vault_call_check_status(sealed_code, err));

    TRY(find_seal(c->api, &is_sealed));
    c->code = (enum http_code)(is_sealed ? sealed_code : active_code);
    begin_status(c, is_sealed);
    vault_call_printf(c,
                      "\"standby\":false,\"performance_standby\":false,\"replication_performance_mode\":\"disabled\","
                      "\"replication_dr_mode\":\"disabled\",\"enterprise\":false,\"server_time_utc\":%" PRIu64 "}",
                      clock_system_now_ms() / 1000);
    return 0;
}

int vault_system_seal_status(struct vault_call *c, struct err *)
{
    bool is_sealed = true;
    TRY(find_seal(c->api, &is_sealed));
    begin_status(c, is_sealed);
    vault_call_printf(c, "\"type\":\"enfilade\",\"t\":0,\"n\":0,\"progress\":0,\"nonce\":\"\",\"migration\":false,"
                         "\"recovery_seal\":false,\"storage_type\":\"enfilade\"}");
    return 0;
}

int vault_system_init(struct vault_call *c, struct err *)
{
    vault_call_printf(c, "{\"initialized\":true}");
    return 0;
}

int vault_system_leader(struct vault_call *c, struct err *)
{
    vault_call_printf(c, "{\"ha_enabled\":false,\"is_self\":false,\"leader_address\":\"\","
                         "\"leader_cluster_address\":\"\",\"performance_standby\":false}");
    return 0;
}

/* ---- the token */

/* `vault login` and `vault agent` go on with the token that the answer names. */
static int put_token(struct vault_call *c, struct err *err)
{
    if (!fields_is_utf8(c->token))
        return err_set(err, ERR_USAGE, "the token is not UTF-8");
    vault_call_string(c, c->token);
    return 0;
}

int vault_system_look_up_token(struct vault_call *c, struct err *err)
{
    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"id\":");
    TRY(put_token(c, err));
    vault_call_printf(c, ",\"accessor\":\"\",\"display_name\":\"enfilade-bridge\",\"type\":\"service\",\"policies\":[],"
                         "\"entity_id\":\"\",\"meta\":null,\"orphan\":true,\"num_uses\":0,\"renewable\":false,"
                         "\"ttl\":0,\"creation_ttl\":0,\"explicit_max_ttl\":0,\"expire_time\":null}}");
    return 0;
}

/* Vault refuses to renew a token that never expires. The bridge confirms it instead, because a client that was set up
 * to renew its token would stop at the error. */
int vault_system_renew_token(struct vault_call *c, struct err *err)
{
    vault_call_printf(c, "{" VAULT_COMMON_MEMBERS "\"data\":null,\"auth\":{\"client_token\":");
    TRY(put_token(c, err));
    vault_call_printf(c, ",\"accessor\":\"\",\"token_type\":\"service\",\"policies\":[],\"token_policies\":[],"
                         "\"entity_id\":\"\",\"metadata\":null,\"orphan\":true,\"num_uses\":0,\"renewable\":false,"
                         "\"lease_duration\":0}}");
    return 0;
}

/* A child token promises a shorter life or fewer rights, and the bridge has only one token. */
int vault_system_create_token(struct vault_call *, struct err *err)
{
    return err_set(err, ERR_USAGE,
                   "unsupported path: enfilade-bridge makes no tokens. In the Vault provider of OpenTofu or Terraform, "
                   "set `skip_child_token = true`");
}

/* ---- mounts. Vault repeats the members of "data" beside it, and clients read either. */

static void put_mounts(struct vault_call *c)
{
    const bool has_keys = c->api->keys.count > 0, has_secrets = c->api->secrets.count > 0;
    if (has_secrets)
        vault_call_printf(c, "\"secret/\":{" KV_MEMBERS "}%s", has_keys ? "," : "");
    if (has_keys)
        vault_call_printf(c, "\"" TRANSIT_MOUNT "/\":{" TRANSIT_MEMBERS "}");
}

/* The bridge serves every name of a mount, and lists the usual ones. */
int vault_system_list_mounts(struct vault_call *c, struct err *)
{
    vault_call_printf(c, "{");
    put_mounts(c);
    vault_call_printf(c, "," VAULT_BEFORE_DATA "{");
    put_mounts(c);
    vault_call_printf(c, "}}");
    return 0;
}

int vault_system_list_ui_mounts(struct vault_call *c, struct err *)
{
    vault_call_printf(c, "{" VAULT_BEFORE_DATA "{\"auth\":{},\"secret\":{");
    put_mounts(c);
    vault_call_printf(c, "}}}");
    return 0;
}

int vault_system_describe_mount(struct vault_call *c, struct err *err)
{
    const struct bytes mount = bytes_take_until(&c->path, '/');
    const bool is_transit = c->api->keys.count > 0 && bytes_is(mount, TRANSIT_MOUNT);
    const char *members = is_transit ? TRANSIT_MEMBERS : KV_MEMBERS;
    if (mount.len > VAULT_SHOWN_MAX || !fields_is_utf8(mount))
        return err_set(err, ERR_USAGE, "the name of a mount must be UTF-8, and have up to %d bytes", VAULT_SHOWN_MAX);

    CLEANUP(buf_done) struct buf path = {.max = VAULT_SHOWN_MAX + 1};
    buf_put(&path, mount);
    buf_str(&path, "/");

    vault_call_printf(c, "{%s," VAULT_BEFORE_DATA "{%s,\"path\":", members, members);
    vault_call_string(c, buf_view(&path));
    vault_call_printf(c, "}}");
    return 0;
}
