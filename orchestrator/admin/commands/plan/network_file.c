/* network_file: the file's schema, and the checks that need no network. */
#include "orchestrator/admin/commands/plan/network_file.h"
#include "common/base/cleanup.h"
#include "common/base/normalize.h"
#include "common/base/prefix.h"
#include "common/base/yaml_typed.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/join/join_request.h"
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FIELD_MAX 64
#define NODES_MAX 1000

#define TEXT(key, type, flags) CYAML_FIELD_STRING_PTR(#key, CYAML_FLAG_POINTER | (flags), struct type, key, 0, 1024)
#define NEEDED(key, type) TEXT(key, type, 0)
#define OPTIONAL(key, type) TEXT(key, type, CYAML_FLAG_OPTIONAL)
#define LIST(key, type, item, max)                                                                                     \
    CYAML_FIELD_SEQUENCE(#key, CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct type, key, &(item), 0, max)
#define ITEM(type, fields)                                                                                             \
    {                                                                                                                  \
        CYAML_VALUE_MAPPING(CYAML_FLAG_DEFAULT, struct type, fields)                                                   \
    }
#define ROLE(key, role) CYAML_FIELD_MAPPING(key, CYAML_FLAG_OPTIONAL, struct file_roles, at[role], role_fields)

static const cyaml_schema_value_t name_item = {CYAML_VALUE_STRING(CYAML_FLAG_POINTER, char, 0, 1024)};
static const cyaml_schema_field_t holder_fields[] = {NEEDED(name, file_holder), NEEDED(key, file_holder),
                                                     OPTIONAL(hardware, file_holder), CYAML_FIELD_END};
static const cyaml_schema_field_t role_fields[] = {
    OPTIONAL(threshold, file_role), LIST(holders, file_role, name_item, NETWORK_FILE_ROLE_MAX), CYAML_FIELD_END};
static const cyaml_schema_field_t roles_fields[] = {ROLE("root", ROLE_ROOT),           ROLE("roster", ROLE_ROSTER),
                                                    ROLE("inventory", ROLE_INVENTORY), ROLE("policy", ROLE_POLICY),
                                                    ROLE("status", ROLE_STATUS),       CYAML_FIELD_END};
static const cyaml_schema_field_t owner_fields[] = {
    OPTIONAL(holder, file_owner), LIST(holders, file_owner, name_item, TEAM_MEMBERS_MAX),
    LIST(writers, file_owner, name_item, TEAM_MEMBERS_MAX), OPTIONAL(prefix, file_owner), CYAML_FIELD_END};
static const cyaml_schema_field_t ca_fields[] = {OPTIONAL(fingerprint, file_ca), OPTIONAL(file, file_ca),
                                                 CYAML_FIELD_END};
static const cyaml_schema_field_t member_fields[] = {
    NEEDED(name, file_member), OPTIONAL(fingerprint, file_member),
    CYAML_FIELD_SEQUENCE("for", CYAML_FLAG_POINTER | CYAML_FLAG_OPTIONAL, struct file_member, owners, &name_item, 1,
                         ROOT_OWNERS_MAX),
    CYAML_FIELD_END};
static const cyaml_schema_field_t node_fields[] = {NEEDED(name, file_member), OPTIONAL(fingerprint, file_member),
                                                   LIST(succeeds, file_member, name_item, 1000), CYAML_FIELD_END};
static const cyaml_schema_value_t node_item = ITEM(file_member, node_fields);
static const cyaml_schema_value_t holder_item = ITEM(file_holder, holder_fields);
static const cyaml_schema_value_t owner_item = ITEM(file_owner, owner_fields);
static const cyaml_schema_value_t ca_item = ITEM(file_ca, ca_fields);
static const cyaml_schema_value_t member_item = ITEM(file_member, member_fields);
static const cyaml_schema_field_t fields[] = {
    NEEDED(enfilade, network_file),
    NEEDED(network, network_file),
    LIST(holders, network_file, holder_item, NETWORK_FILE_HOLDERS_MAX),
    LIST(administrators, network_file, name_item, NETWORK_FILE_ROLE_MAX),
    CYAML_FIELD_MAPPING("roles", CYAML_FLAG_OPTIONAL, struct network_file, roles, roles_fields),
    LIST(auditors, network_file, name_item, ROOT_AUDITORS_MAX),
    LIST(owners, network_file, owner_item, ROOT_OWNERS_MAX),
    LIST(device_cas, network_file, ca_item, 16),
    OPTIONAL(admit_enrolled_keys, network_file),
    LIST(nodes, network_file, node_item, NODES_MAX),
    LIST(workloads, network_file, member_item, CYAML_UNLIMITED),
    LIST(removed, network_file, name_item, NETWORK_FILE_REMOVED_MAX),
    OPTIONAL(policies, network_file),
    OPTIONAL(retention_days, network_file),
    CYAML_FIELD_END};
static const cyaml_schema_value_t schema = {CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct network_file, fields)};

const struct file_holder *network_file_holder(const struct network_file *f, const char *name)
{
    for (size_t i = 0; i < f->holders_count; i++)
        if (str_equal(f->holders[i].name, name))
            return &f->holders[i];
    return NULL;
}

bool network_file_has_node(const struct network_file *f, const char *name)
{
    for (size_t i = 0; i < f->nodes_count; i++)
        if (str_equal(f->nodes[i].name, name))
            return true;
    return false;
}

const struct note_key *network_file_key(const struct network_file *f, const char *holder)
{
    const struct file_holder *h = network_file_holder(f, holder);
    return h != NULL ? &h->parsed : NULL;
}

bool network_file_is_same_owner(const struct file_owner *a, const struct file_owner *b)
{
    return memcmp(a->team, b->team, ED25519_PUBLIC_LEN) == 0;
}

bool network_file_has_several_owners(const struct network_file *f)
{
    for (size_t i = 1; i < f->owners_count; i++)
        if (!network_file_is_same_owner(&f->owners[i], &f->owners[0]))
            return true;
    return false;
}

static bool has_name(char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (str_equal(names[i], name))
            return true;
    return false;
}

static bool has_same_names(char *const *a, size_t a_count, char *const *b, size_t b_count)
{
    bool is_same = a_count == b_count;
    for (size_t i = 0; is_same && i < a_count; i++)
        is_same = has_name(b, b_count, a[i]);
    return is_same;
}

const struct file_owner *network_file_find_sharer(const struct network_file *f, const struct file_owner *o)
{
    for (const struct file_owner *other = f->owners; other < f->owners + f->owners_count; other++) {
        if (!network_file_is_same_owner(other, o))
            continue;
        if (!has_same_names(other->members, other->member_count, o->members, o->member_count) ||
            !has_same_names(other->writers, other->writers_count, o->writers, o->writers_count))
            return other;
    }
    return NULL;
}

/* `word` is an item of `for`. */
static bool names_owner(const struct file_owner *o, const char *word)
{
    return has_name(o->members, o->member_count, word) || (o->prefix != NULL && str_equal(o->prefix, word));
}

static bool names_any_owner(const struct network_file *f, const char *word)
{
    for (size_t i = 0; i < f->owners_count; i++)
        if (names_owner(&f->owners[i], word))
            return true;
    return false;
}

bool network_file_is_for_prefix(const struct file_member *workload, const struct file_owner *o)
{
    for (size_t i = 0; i < workload->owners_count; i++)
        if (names_owner(o, workload->owners[i]))
            return true;
    return false;
}

bool network_file_is_for(const struct network_file *f, const struct file_member *workload, const struct file_owner *o)
{
    for (size_t i = 0; i < f->owners_count; i++)
        if (network_file_is_same_owner(&f->owners[i], o) && network_file_is_for_prefix(workload, &f->owners[i]))
            return true;
    return false;
}

size_t network_file_seek_workload(const struct network_file *f, const char *name)
{
    size_t from = 0, to = f->workloads_count;
    while (from < to) {
        const size_t middle = from + (to - from) / 2;
        if (strcmp(f->sorted_workloads[middle]->name, name) < 0)
            from = middle + 1;
        else
            to = middle;
    }
    return from;
}

bool network_file_has_workload(const struct network_file *f, const char *name)
{
    const size_t at = network_file_seek_workload(f, name);
    return at < f->workloads_count && str_equal(f->sorted_workloads[at]->name, name);
}

const char *network_file_removal_word(enum removal_kind kind)
{
    static const char *const words[REMOVAL_KINDS] = {"workload/", "node/", "policy/", "owner/", "member/", "key/"};
    return words[kind];
}

bool network_file_removal(const char *item, struct file_removal *ret)
{
    for (enum removal_kind kind = 0; kind < REMOVAL_KINDS; kind++) {
        const char *word = network_file_removal_word(kind);
        if (!bytes_start_with(bytes_str(item), word))
            continue;

        *ret = (struct file_removal){.kind = kind, .name = item + strlen(word)};
        if (kind == REMOVAL_KEY)
            return note_key_parse(ret->name, &ret->key, NULL) == 0;
        if (kind == REMOVAL_MEMBER)
            return ret->name[0] != '\0';
        return kind == REMOVAL_OWNER ? secret_name_is_prefix(ret->name) : name_ok(bytes_str(ret->name));
    }
    return false;
}

struct path network_file_path(const char *path, const char *relative)
{
    const char *slash = strrchr(path, '/');
    struct path ret = {""};
    int len = snprintf(ret.text, sizeof(ret.text), "%.*s%s",
                       slash != NULL && relative[0] != '/' ? (int)(slash - path + 1) : 0, path, relative);
    return len >= 0 && (size_t)len < sizeof(ret.text) ? ret : (struct path){""};
}

/* ---- checks. Their messages start with the field, which yaml_place turns into a line. */

static const char *field_of(const char *list, size_t i, const char *key, char ret[FIELD_MAX])
{
    (void)snprintf(ret, FIELD_MAX, "%s[%zu]%s", list, i, key);
    return ret;
}

static int check_holder(struct network_file *f, size_t i, struct err *err)
{
    struct file_holder *h = &f->holders[i];
    char field[FIELD_MAX];
    TRY(text_name(h->name, field_of("holders", i, ".name", field), err));
    if (network_file_key(f, h->name) != &h->parsed)
        return err_set(err, ERR_CONFIG, "%s: %s is listed twice", field, h->name);

    if (note_key_parse(h->key, &h->parsed, NULL) != 0)
        return err_set(err, ERR_CONFIG, "%s: this is not a public key as `enfilade connect` prints it; copy it again",
                       field_of("holders", i, ".key", field));
    for (size_t k = 0; k < i; k++)
        if (memcmp(f->holders[k].parsed.public, h->parsed.public, ED25519_PUBLIC_LEN) == 0)
            return err_set(err, ERR_CONFIG,
                           "%s: %s has the same key as %s. List each key once; a second key on one machine needs "
                           "`enfilade connect` with another --config",
                           field_of("holders", i, ".key", field), f->holders[k].name, h->name);

    h->parsed_hardware = hardware_kind_from(bytes_str(h->hardware));
    if (h->hardware != NULL && h->parsed_hardware == HARDWARE_NONE)
        return err_set(err, ERR_CONFIG, "%s: must be fido2, card-256 or card-1024, as `enfilade connect` prints it",
                       field_of("holders", i, ".hardware", field));

    (void)snprintf(h->parsed.name, sizeof(h->parsed.name), "%.64s/%.64s", f->network, h->name);
    return 0;
}

static int check_known(const struct network_file *f, const char *holder, const char *field, struct err *err)
{
    TRY(text_name(holder, field, err));
    if (network_file_key(f, holder) == NULL)
        return err_set(err, ERR_CONFIG, "%s: `holders` has no %s", field, holder);
    return 0;
}

static int check_holder_list(const struct network_file *f, char *const *names, size_t count, const char *list,
                             struct err *err)
{
    char field[FIELD_MAX];
    for (size_t i = 0; i < count; i++) {
        TRY(check_known(f, names[i], field_of(list, i, "", field), err));
        for (size_t k = 0; k < i; k++)
            if (str_equal(names[k], names[i]))
                return err_set(err, ERR_CONFIG, "%s: %s is listed twice", field, names[i]);
    }
    return 0;
}

static int check_administrators(const struct network_file *f, struct err *err)
{
    if (f->administrators_count > 0 && f->administrators_count < ADMINISTRATORS_MIN)
        return err_set(err, ERR_CONFIG,
                       "administrators: name at least three, so that any two can sign and replace a lost key");
    return check_holder_list(f, f->administrators, f->administrators_count, "administrators", err);
}

/* The status keys are online. They belong to the hosts, which print their lines for `holders` under their own names. */
static void set_default_holders(const struct network_file *f, enum role role, struct file_role *r)
{
    if (role != ROLE_STATUS) {
        for (size_t i = 0; i < f->administrators_count; i++)
            r->members[r->member_count++] = f->administrators[i];
        return;
    }

    for (size_t i = 0; i < f->nodes_count && r->member_count < NETWORK_FILE_ROLE_MAX; i++)
        if (network_file_key(f, f->nodes[i].name) != NULL &&
            !has_name(f->administrators, f->administrators_count, f->nodes[i].name))
            r->members[r->member_count++] = f->nodes[i].name;
}

static int check_role(struct network_file *f, enum role role, struct err *err)
{
    struct file_role *r = &f->roles.at[role];
    char field[FIELD_MAX / 2];
    const bool is_default = r->holders_count == 0 && f->administrators_count > 0;
    uint64_t threshold = is_default && role != ROLE_STATUS ? ADMINISTRATORS_THRESHOLD : 1;

    if (is_default)
        set_default_holders(f, role, r);
    for (size_t i = 0; i < r->holders_count; i++)
        r->members[r->member_count++] = r->holders[i];
    if (r->member_count == 0 && is_default)
        return err_set(err, ERR_CONFIG,
                       "holders: no node has a status key; add the line that `enfilade network found` printed");

    (void)snprintf(field, sizeof(field), "roles.%s.holders", role_name(role));
    if (r->member_count == 0)
        return err_set(err, ERR_CONFIG, "%s: name at least one holder, or list three `administrators`", field);
    TRY(check_holder_list(f, r->members, r->member_count, field, err));

    (void)snprintf(field, sizeof(field), "roles.%s.threshold", role_name(role));
    if (r->threshold == NULL && r->holders_count > 1 && role != ROLE_STATUS)
        return err_set(err, ERR_CONFIG, "%s: say how many of the %u holders must sign", field, r->holders_count);
    if (r->threshold != NULL)
        TRY(text_u64(r->threshold, field, 1, r->member_count, &threshold, err));
    if (role == ROLE_STATUS && threshold != 1)
        return err_set(err, ERR_CONFIG, "%s: must be 1, because the signer service signs with one key", field);

    r->parsed_threshold = (unsigned)threshold;
    return 0;
}

static int check_team(const struct network_file *f, size_t i, struct err *err)
{
    struct file_owner *o = &f->owners[i];
    char field[FIELD_MAX];
    if ((o->holder != NULL) == (o->holders_count > 0))
        return err_set(err, ERR_CONFIG, "%s: give either `holder` or a list of `holders`",
                       field_of("owners", i, "", field));
    o->members = o->holder != NULL ? &o->holder : o->holders;
    o->member_count = o->holder != NULL ? 1 : o->holders_count;

    if (o->holder != NULL)
        TRY(check_known(f, o->holder, field_of("owners", i, ".holder", field), err));
    TRY(check_holder_list(f, o->holders, o->holders_count, field_of("owners", i, ".holders", field), err));
    TRY(check_holder_list(f, o->writers, o->writers_count, field_of("owners", i, ".writers", field), err));

    for (size_t k = 0; k < o->writers_count; k++)
        if (has_name(o->members, o->member_count, o->writers[k]))
            return err_set(err, ERR_CONFIG, "%s: %s is a holder already", field, o->writers[k]);
    return 0;
}

static int check_owner(const struct network_file *f, size_t i, struct err *err)
{
    const char *prefix = f->owners[i].prefix != NULL ? f->owners[i].prefix : "";
    char field[FIELD_MAX];
    f->owners[i].parsed_prefix = prefix;
    TRY(check_team(f, i, err));

    (void)field_of("owners", i, ".prefix", field);
    if (!secret_name_is_prefix(prefix))
        return err_set(err, ERR_CONFIG, "%s: must be a name followed by a slash, such as shop/: %s", field,
                       secret_name_fault(prefix).text);
    for (size_t k = 0; k < i; k++)
        if (str_equal(f->owners[k].parsed_prefix, prefix))
            return err_set(err, ERR_CONFIG,
                           "%s: these names belong to %s already; to share them, list both under `holders` there",
                           field, f->owners[k].members[0]);
    return 0;
}

static int check_fingerprint(char *fingerprint, const char *field, struct err *err)
{
    uint8_t value[JOIN_FINGERPRINT_LEN / 2];
    if (fingerprint == NULL)
        return 0;
    TRY(text_hex(fingerprint, field, value, sizeof(value), err));
    for (char *c = fingerprint; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    return 0;
}

/* Equal names keep the order of the file. */
static int compare_members(const void *x, const void *y)
{
    const struct file_member *const *a = x, *const *b = y;
    const int order = strcmp((*a)->name, (*b)->name);
    return order != 0 ? order : (*a > *b) - (*a < *b);
}

static int check_members(struct file_member *members, size_t count, const char *list,
                         const struct file_member **ret_sorted, struct err *err)
{
    char field[FIELD_MAX];
    for (size_t i = 0; i < count; i++) {
        TRY(text_name(members[i].name, field_of(list, i, ".name", field), err));
        TRY(check_fingerprint(members[i].fingerprint, field_of(list, i, ".fingerprint", field), err));
        for (size_t k = 0; k < members[i].succeeds_count; k++)
            TRY(text_name(members[i].succeeds[k], field_of(list, i, ".succeeds", field), err));
        ret_sorted[i] = &members[i];
    }

    qsort(ret_sorted, count, sizeof(*ret_sorted), compare_members);
    for (size_t i = 1; i < count; i++)
        if (str_equal(ret_sorted[i - 1]->name, ret_sorted[i]->name))
            return err_set(err, ERR_CONFIG, "%s[%td].name: %s is listed twice", list, ret_sorted[i] - members,
                           ret_sorted[i]->name);
    return 0;
}

static int check_workload_owners(const struct network_file *f, size_t i, struct err *err)
{
    const struct file_member *workload = &f->workloads[i];
    char field[FIELD_MAX];
    for (size_t k = 0; k < workload->owners_count; k++)
        if (!names_any_owner(f, workload->owners[k]))
            return err_set(err, ERR_CONFIG, "%s: each item must be a prefix or a holder from `owners`, such as shop/",
                           field_of("workloads", i, ".for", field));
    return 0;
}

static int check_workloads(struct network_file *f, struct err *err)
{
    if (f->workloads_count > NETWORK_FILE_WORKLOADS_MAX)
        return err_set(err, ERR_CONFIG,
                       "workloads: a file lists at most %u. Move those that you no longer need to `removed`, or found "
                       "a second network",
                       NETWORK_FILE_WORKLOADS_MAX);

    f->sorted_workloads = alloc_zeroed(f->workloads_count + 1u, sizeof(*f->sorted_workloads));

    TRY(check_members(f->workloads, f->workloads_count, "workloads", f->sorted_workloads, err));
    for (size_t i = 0; i < f->workloads_count; i++)
        TRY(check_workload_owners(f, i, err));
    return 0;
}

static int check_removed(const struct network_file *f, struct err *err)
{
    char field[FIELD_MAX];
    struct file_removal removal;
    for (size_t i = 0; i < f->removed_count; i++)
        if (!network_file_removal(f->removed[i], &removal))
            return err_set(
                err, ERR_CONFIG,
                "%s: must be workload/NAME, node/NAME, policy/NAME, owner/PREFIX, member/PREFIX/NAME or key/KEY",
                field_of("removed", i, "", field));
    return 0;
}

static int check_ca(const struct file_ca *ca, size_t i, struct err *err)
{
    char field[FIELD_MAX];
    if ((ca->fingerprint == NULL) == (ca->file == NULL))
        return err_set(err, ERR_CONFIG, "%s: give either `fingerprint` or `file`",
                       field_of("device_cas", i, "", field));
    return check_fingerprint(ca->fingerprint, field_of("device_cas", i, ".fingerprint", field), err);
}

static int check(struct network_file *f, struct err *err)
{
    if (!str_equal(f->enfilade, NETWORK_FILE_TYPE))
        return err_set(err, ERR_CONFIG, "enfilade: must be " NETWORK_FILE_TYPE " here");
    TRY(text_name(f->network, "network", err));

    for (size_t i = 0; i < f->holders_count; i++)
        TRY(check_holder(f, i, err));
    TRY(check_administrators(f, err));
    TRY(check_holder_list(f, f->auditors, f->auditors_count, "auditors", err));
    for (size_t i = 0; i < f->owners_count; i++)
        TRY(check_owner(f, i, err));
    for (size_t i = 0; i < f->device_cas_count; i++)
        TRY(check_ca(&f->device_cas[i], i, err));
    TRY(yaml_typed_bool(f->admit_enrolled_keys, "admit_enrolled_keys", &f->admits_enrolled_keys, err));

    if (f->nodes_count == 0)
        return err_set(err, ERR_CONFIG, "nodes: list at least one node");
    const struct file_member *sorted_nodes[NODES_MAX];
    TRY(check_members(f->nodes, f->nodes_count, "nodes", sorted_nodes, err));
    for (enum role role = 0; role < ROLE_COUNT; role++)
        TRY(check_role(f, role, err));

    TRY(check_workloads(f, err));
    TRY(check_removed(f, err));

    if (f->policies != NULL && f->policies[0] == '\0')
        return err_set(err, ERR_CONFIG, "policies: name a directory, or remove the key");
    if (f->retention_days != NULL)
        TRY(text_u64(f->retention_days, "retention_days", 0, 36600, &f->parsed_retention_days, err));
    return 0;
}

int network_file_parse(struct bytes text, const char *source, struct network_file **ret, struct err *err)
{
    struct network_file *f = NULL;
    CLEANUP(buf_done) struct buf plain = {0};
    TRY(yaml_load(text, source, &schema, (void **)&f, err));

    int rc = normalize_text(text, &plain, NULL, err);
    f->has_workloads = f->workloads_count > 0 || yaml_has(buf_view(&plain), "workloads");
    if (rc == 0 && check(f, err) != 0) {
        (void)yaml_place(buf_view(&plain), source, err);
        rc = err_recode(err, ERR_CONFIG);
    }

    if (rc != 0) {
        network_file_free(f);
        return rc;
    }
    *ret = f;
    return 0;
}

void network_file_free(struct network_file *f)
{
    if (f != NULL)
        free(f->sorted_workloads);
    yaml_release(&schema, f);
}
