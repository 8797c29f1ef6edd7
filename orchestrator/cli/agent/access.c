/* access: reads and checks agent.yaml. */
#include "orchestrator/cli/agent/access.h"
#include "common/base/cleanup.h"
#include "common/base/yaml.h"
#include "common/base/yaml_typed.h"
#include "common/documents/secret_name.h"
#include <fnmatch.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILE_MAX ((size_t)64 * 1024)
#define WAIT_S_MAX (7 * (uint64_t)86400)

struct raw_secret {
    char *name, *wait_s, *retry_s, **units, **disks, **users, **groups;
    unsigned units_count, disks_count, users_count, groups_count;
};
struct raw {
    char *enfilade, *client, *sockets, *warm;
    struct raw_secret *secrets;
    unsigned secrets_count;
};

#define TEXT(key, type, flags) CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER | (flags), struct type, key, 1, PATH_MAX)
#define NAMES(key)                                                                                                     \
    CYAML_FIELD_SEQUENCE(#key, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct raw_secret, key, &name_schema, 0,      \
                         ACCESS_NAMES_MAX)

static const cyaml_schema_value_t name_schema = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 1, NAME_MAX)};
static const cyaml_schema_field_t secret_fields[] = {TEXT(name, raw_secret, 0),
                                                     TEXT(wait_s, raw_secret, CYAML_FLAG_OPTIONAL),
                                                     TEXT(retry_s, raw_secret, CYAML_FLAG_OPTIONAL),
                                                     NAMES(units),
                                                     NAMES(disks),
                                                     NAMES(users),
                                                     NAMES(groups),
                                                     CYAML_FIELD_END};
static const cyaml_schema_value_t secret_schema = {
    CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct raw_secret, secret_fields)};
static const cyaml_schema_field_t fields[] = {
    TEXT(enfilade, raw, 0),
    TEXT(client, raw, CYAML_FLAG_OPTIONAL),
    TEXT(sockets, raw, CYAML_FLAG_OPTIONAL),
    TEXT(warm, raw, CYAML_FLAG_OPTIONAL),
    CYAML_FIELD_SEQUENCE("secrets", CYAML_FLAG_POINTER, struct raw, secrets, &secret_schema, 1, ACCESS_SECRETS_MAX),
    CYAML_FIELD_END};
static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw, fields)};

static bool find_id(const char *name, bool is_group, unsigned *ret_id)
{
    uint64_t number;
    if (text_u64(name, "", 0, UINT32_MAX - 1, &number, NULL) == 0) {
        *ret_id = (unsigned)number;
        return true;
    }

    const struct group *group = is_group ? getgrnam(name) : NULL;
    const struct passwd *user = is_group ? NULL : getpwnam(name);
    if (group == NULL && user == NULL)
        return false;
    *ret_id = group != NULL ? group->gr_gid : user->pw_uid;
    return true;
}

static struct access_ids find_ids(const struct raw_secret *s, bool is_group, access_unknown unknown)
{
    struct access_ids ids = {.count = 0};
    char **names = is_group ? s->groups : s->users;
    for (unsigned i = 0; i < (is_group ? s->groups_count : s->users_count); i++) {
        if (find_id(names[i], is_group, &ids.at[ids.count]))
            ids.count++;
        else if (unknown != NULL)
            unknown(s->name, is_group ? "group" : "user", names[i]);
    }
    return ids;
}

static int convert_secret(const struct raw_secret *s, access_unknown unknown, struct access *a, struct err *err)
{
    uint64_t wait_s = ACCESS_WAIT_S, retry_s = 0;
    char name[32], wait[32], retry[48];
    (void)snprintf(name, sizeof(name), "secrets[%zu].name", a->count);
    (void)snprintf(wait, sizeof(wait), "secrets[%zu].wait_s", a->count);
    (void)snprintf(retry, sizeof(retry), "secrets[%zu].retry_s", a->count);

    if (!secret_name_is_valid(s->name))
        return err_set(err, ERR_FORMAT, "%s: that is not the name of a secret: %s", name,
                       secret_name_fault(s->name).text);
    if (access_find(a, s->name) != NULL)
        return err_set(err, ERR_CONFIG, "%s: '%s' is listed twice", name, s->name);
    if (s->units_count + s->disks_count + s->users_count + s->groups_count == 0)
        return err_set(err, ERR_CONFIG, "%s: no one has access to '%s': add units, disks, users or groups", name,
                       s->name);

    for (unsigned i = 0; i < s->units_count; i++)
        if (strpbrk(s->units[i], ".*") == NULL)
            return err_set(err, ERR_CONFIG, "secrets[%zu].units[%u]: write the full unit name, as in '%s.service'",
                           a->count, i, s->units[i]);

    if (s->wait_s != NULL)
        TRY(text_u64(s->wait_s, wait, 0, WAIT_S_MAX, &wait_s, err));
    if (s->retry_s != NULL)
        TRY(text_u64(s->retry_s, retry, 0, wait_s, &retry_s, err));

    a->secrets[a->count++] = (struct access_secret){.name = s->name,
                                                    .units = {s->units, s->units_count},
                                                    .disks = {s->disks, s->disks_count},
                                                    .users = find_ids(s, false, unknown),
                                                    .groups = find_ids(s, true, unknown),
                                                    .wait_ms = wait_s * 1000,
                                                    .retry_s = retry_s};
    return 0;
}

static int resolve_path(const char *file, const char *key, const char *path, char ret[PATH_MAX], struct err *err)
{
    const char *slash = strrchr(file, '/');
    int folder_len = path[0] == '/' || slash == NULL ? 0 : (int)(slash - file + 1);
    int n = snprintf(ret, PATH_MAX, "%.*s%s", folder_len, file, path);
    if (n < 0 || n >= PATH_MAX)
        return err_set(err, ERR_CONFIG, "%s: the path is too long", key);
    return 0;
}

static int convert(const char *path, access_unknown unknown, struct access *a, struct err *err)
{
    const struct raw *raw = a->text;
    if (!str_equal(raw->enfilade, "agent/v1"))
        return err_set(err, ERR_CONFIG, "enfilade: must be agent/v1 here, not '%s'", raw->enfilade);

    TRY(resolve_path(path, "client", raw->client != NULL ? raw->client : "client.yaml", a->client, err));
    TRY(resolve_path(path, "sockets", raw->sockets != NULL ? raw->sockets : ACCESS_SOCKETS, a->sockets, err));

    a->is_warm = true;
    TRY(yaml_typed_bool(raw->warm, "warm", &a->is_warm, err));

    for (unsigned i = 0; i < raw->secrets_count; i++)
        TRY(convert_secret(&raw->secrets[i], unknown, a, err));
    return 0;
}

static int load(const char *path, access_unknown unknown, struct access *a, struct err *err)
{
    CLEANUP(buf_done) struct buf text;
    TRY(file_read(path, FILE_MAX, &text, err));
    TRY(yaml_load(buf_view(&text), path, &schema, &a->text, err));

    int rc = convert(path, unknown, a, err);
    if (rc != 0)
        (void)yaml_place(buf_view(&text), path, err);
    return rc;
}

int access_load(const char *path, access_unknown unknown, struct access **ret, struct err *err)
{
    struct access *a = calloc(1, sizeof(*a));
    if (a == NULL)
        return err_nomem(err);

    if (load(path, unknown, a, err) == 0) {
        *ret = a;
        return 0;
    }

    access_free(a);
    return err_recode(err, ERR_CONFIG);
}

void access_free(struct access *a)
{
    if (a != NULL && a->text != NULL)
        yaml_free(&schema, a->text);
    free(a);
}

const struct access_secret *access_find(const struct access *a, const char *name)
{
    for (size_t i = 0; i < a->count; i++)
        if (str_equal(a->secrets[i].name, name))
            return &a->secrets[i];
    return NULL;
}

bool access_is_named(const struct access_names *patterns, const char *name)
{
    for (unsigned i = 0; i < patterns->count; i++)
        if (fnmatch(patterns->at[i], name, FNM_NOESCAPE) == 0) /* names of units have backslashes */
            return true;
    return false;
}

bool access_has_id(const struct access_ids *ids, unsigned id)
{
    for (unsigned i = 0; i < ids->count; i++)
        if (ids->at[i] == id)
            return true;
    return false;
}
