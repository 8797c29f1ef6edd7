/* witnesses: checks keys, origins and URLs. */
#include "node/base/witnesses.h"
#include <http_parser.h>
#include <stdio.h>
#include <string.h>

static struct bytes part(const char *text, const struct http_parser_url *u, enum http_parser_url_fields field)
{
    return (u->field_set & (1u << field)) != 0 ? BYTES(text + u->field_data[field].off, u->field_data[field].len)
                                               : bytes_str("");
}

static bool read_url(const char *text, struct witness_url *ret)
{
    const unsigned unwanted = 1u << UF_QUERY | 1u << UF_FRAGMENT | 1u << UF_USERINFO;
    struct http_parser_url u;
    http_parser_url_init(&u);
    if (strlen(text) > WITNESS_URL_MAX || http_parser_parse_url(text, strlen(text), 0, &u) != 0 ||
        (u.field_set & unwanted) != 0)
        return false;
    struct bytes scheme = part(text, &u, UF_SCHEMA), host = part(text, &u, UF_HOST), path = part(text, &u, UF_PATH);
    *ret = (struct witness_url){.is_tls = bytes_is(scheme, "https")};
    if (host.len == 0 || (!ret->is_tls && !bytes_is(scheme, "http")))
        return false;
    while (path.len > 0 && path.p[path.len - 1] == '/')
        path.len--;
    const char *authority = text + scheme.len + strlen("://");
    memcpy(ret->authority, authority, strcspn(authority, "/"));
    memcpy(ret->host, host.p, host.len);
    memcpy(ret->prefix, path.p, path.len);
    (void)snprintf(ret->port, sizeof(ret->port), "%d", u.port != 0 ? u.port : ret->is_tls ? 443 : 80);
    return true;
}

int witnesses_read_peer(const char *key, const char *url, struct witness_peer *all, size_t count, struct err *err)
{
    struct witness_peer *p = &all[count];
    struct err why = {.code = 0};
    if (note_key_parse_as(key, NOTE_TYPE_COSIGNATURE, &p->key, &why) != 0)
        return err_set(err, ERR_CONFIG, "field witnesses[%zu].key: %s; ask the witness for its cosignature/v1 key",
                       count, why.text);
    if (!read_url(url, &p->url))
        return err_set(err, ERR_CONFIG, "field witnesses[%zu].url: '%s' is not like https://HOST[:PORT][/PATH]", count,
                       url);
    for (size_t i = 0; i < count; i++)
        if (strcmp(all[i].key.name, p->key.name) == 0 ||
            memcmp(all[i].key.public, p->key.public, sizeof(p->key.public)) == 0)
            return err_set(err, ERR_CONFIG, "field witnesses[%zu].key: this witness is there already; remove one",
                           count);
    return 0;
}

int witnesses_read_log(const char *key, const char *origin, const char *network, struct witness_log *all, size_t count,
                       struct err *err)
{
    struct witness_log *l = &all[count];
    struct err why = {.code = 0};
    size_t len = strlen(network);
    if (note_key_parse(key, &l->key, &why) != 0)
        return err_set(err, ERR_CONFIG, "field witness_logs[%zu].key: %s", count, why.text);
    (void)snprintf(l->origin, sizeof(l->origin), "%s", origin != NULL ? origin : l->key.name);
    if (strncmp(l->origin, network, len) == 0 && l->origin[len] == '/')
        return err_set(err, ERR_CONFIG,
                       "field witness_logs[%zu].key: %s is of this node's own network, where mirrors cosign; remove it",
                       count, l->origin);
    for (size_t i = 0; i < count; i++)
        if (strcmp(all[i].origin, l->origin) == 0)
            return err_set(err, ERR_CONFIG, "field witness_logs[%zu].key: %s is there already; keep its newest key",
                           count, l->origin);
    return 0;
}
