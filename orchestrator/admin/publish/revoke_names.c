/* revoke_names: finds the names, keys and hashes under which nodes look up revocations. */
#include "orchestrator/admin/publish/revoke_names.h"
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/evidence/issuer_signers.h"
#include "common/evidence/pcr_signature.h"
#include "common/factors/approvals.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/publish/members.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/walk/pcr_signature_file.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

static int add(struct renew_changes *c, enum revoked_kind kind, const uint8_t hash[HASH_LEN], struct err *err)
{
    struct revocation r = {.kind = kind};
    memcpy(r.hash, hash, HASH_LEN);
    for (size_t i = 0; i < c->revoke_hash_count; i++)
        if (c->revoke_hashes[i].kind == kind && hash_equal(c->revoke_hashes[i].hash, hash))
            return 0;

    if (c->revoke_hash_count == RENEW_CHANGES_MAX)
        return err_set(err, ERR_USAGE, "more than %d keys and hashes at once", RENEW_CHANGES_MAX);
    c->revoke_hashes[c->revoke_hash_count++] = r;
    return 0;
}

static int add_name(const char **names, size_t *count, const char *name, struct err *err)
{
    if (*count == RENEW_CHANGES_MAX)
        return err_set(err, ERR_USAGE, "more than %d names at once", RENEW_CHANGES_MAX);
    names[(*count)++] = name;
    return 0;
}

/* ---- approvers */

struct approver_search {
    const char *name;
    const uint8_t *key; /* NULL unless the name is a whole key */
    struct renew_changes *changes;
    struct err *err;
    int rc; /* ERR_NOT_FOUND until a key is found */
};

static void add_approver_keys(void *arg, struct document *d)
{
    struct approver_search *s = arg;
    if (d->type != DOCUMENT_POLICY)
        return;

    for (size_t i = 0; i < d->policy.approver_set_count; i++) {
        const struct approver_set *set = &d->policy.approver_sets[i];
        for (size_t j = 0; j < set->count && s->rc != ERR_USAGE; j++)
            if (str_equal(set->people[j].key.name, s->name) ||
                (s->key != NULL && approver_by_key(set, s->key) == &set->people[j]))
                s->rc = add(s->changes, REVOKED_APPROVER, set->people[j].key.public, s->err);
    }
}

static int add_approver(struct renew_changes *c, const struct shelf *shelf, const char *name, struct err *err)
{
    struct note_key key;
    struct approver_search s = {.name = name, .changes = c, .err = err, .rc = ERR_NOT_FOUND};
    if (note_key_parse(name, &key, NULL) == 0)
        s.key = key.public;
    shelf_each(shelf, add_approver_keys, &s);
    return s.rc == ERR_NOT_FOUND ? err_set(err, s.rc, "no policy here has an approver '%.70s'", name) : s.rc;
}

static int add_standing(struct renew_changes *c, const char *text, struct err *err)
{
    uint8_t hash[HASH_LEN];
    TRY(cli_value(text_hex(text, "the hash of a standing approval", hash, HASH_LEN, err), err));
    return add(c, REVOKED_STANDING, hash, err);
}

/* ---- builds, their signers, and values of PCR 11 */

struct search {
    const char *build, *signer; /* one of them is NULL */
    const struct note_key *found;
    bool is_ambiguous;
};

static void compare_signer(struct search *s, const struct note_key *key)
{
    if (s->signer == NULL || !str_equal(s->signer, key->name))
        return;
    s->is_ambiguous |= s->found != NULL && memcmp(s->found->public, key->public, sizeof(key->public)) != 0;
    s->found = key;
}

static void search_factor(void *arg, const struct reference *want)
{
    struct search *s = arg;
    const struct build_terms *t = want->builds;
    for (size_t i = 0; i < t->signer_count; i++) {
        compare_signer(s, &t->signers[i]);
        if (s->build != NULL && str_equal(s->build, t->name))
            s->found = &t->signers[i];
    }
}

static void search_issuer_signers(struct search *s, const struct factor *f)
{
    const struct issuer_signers *t = evidence_of(f) != NULL ? ((const struct reference *)f->terms)->issuer : NULL;
    for (size_t i = 0; i < f->child_count; i++)
        search_issuer_signers(s, &f->children[i]);
    if (t == NULL)
        return;

    for (size_t i = 0; i < t->count; i++)
        compare_signer(s, &t->signers[i]);
}

static void search_policy(void *arg, struct document *d)
{
    if (d->type != DOCUMENT_POLICY)
        return;

    for (size_t i = 0; i < d->policy.stage_count; i++) {
        evidence_each_with_builds(&d->policy.stages[i].factors, search_factor, arg);
        search_issuer_signers(arg, &d->policy.stages[i].factors);
    }
}

/* Two teams may have given their keys the same name, and only the root role can undo a revocation. */
static int add_signer(struct renew_changes *c, const struct shelf *shelf, const char *text, struct err *err)
{
    struct search s = {.signer = text};
    struct note_key key;
    if (note_key_parse(text, &key, NULL) == 0)
        return add(c, REVOKED_APPROVER, key.public, err);

    shelf_each(shelf, search_policy, &s);
    if (s.found == NULL)
        return err_set(err, ERR_NOT_FOUND, "no policy here has a signer of builds or issuer keys '%.70s'", text);
    if (s.is_ambiguous)
        return err_set(err, ERR_USAGE, "several keys have the name '%.70s': give the whole key, as the policy lists it",
                       text);
    return add(c, REVOKED_APPROVER, s.found->public, err);
}

static int add_build(struct renew_changes *c, const struct shelf *shelf, const char *text, struct err *err)
{
    const char *at = strchr(text, '@');
    name_text name = "";
    uint64_t version = 0;
    uint8_t id[HASH_LEN];
    if (at == NULL || at - text > NAME_MAX_LEN)
        return err_set(err, ERR_USAGE, "write a build as NAME@VERSION, such as web@41");
    memcpy(name, text, (size_t)(at - text));
    TRY(cli_value(text_u64(at + 1, "the build's version", 1, INT64_MAX, &version, err), err));

    struct search s = {.build = name};
    shelf_each(shelf, search_policy, &s);
    if (s.found == NULL)
        return err_set(err, ERR_NOT_FOUND, "no policy here has a build '%s'", name);

    build_statement_id(name, version, id);
    return add(c, REVOKED_BUILD, id, err);
}

static bool is_hex(const char *text, uint8_t ret[HASH_LEN])
{
    char lower[2 * HASH_LEN];
    const char *digits = strncmp(text, "0x", 2) == 0 ? text + 2 : text;
    if (strlen(digits) != sizeof(lower))
        return false;

    for (size_t i = 0; i < sizeof(lower); i++)
        lower[i] = (char)tolower((unsigned char)digits[i]);
    return hex_decode(BYTES_OF(lower), ret, HASH_LEN) == 0;
}

static int add_pcrs(struct renew_changes *c, const char *text, struct err *err)
{
    uint8_t hashes[PCR_SIGNATURE_ENTRIES_MAX][HASH_LEN];
    size_t count = 1;
    if (!is_hex(text, hashes[0])) {
        CLEANUP(buf_done) struct buf file;
        TRY(pcr_signature_file_read(text, &file, err));

        struct err why = {.code = 0};
        if (pcr_signature_list(buf_view(&file), hashes, &count, &why) != 0)
            return err_set(err, ERR_CONFIG, "%s: %s", text, why.text);
    }

    for (size_t i = 0; i < count; i++)
        TRY(add(c, REVOKED_PCR11, hashes[i], err));
    return 0;
}

/* ---- members of teams */

static int add_member(struct renew_changes *c, const struct shelf *s, const char *text, struct err *err)
{
    if (c->revoke_member_count == RENEW_CHANGES_MAX)
        return err_set(err, ERR_USAGE, "more than %d names at once", RENEW_CHANGES_MAX);

    TRY(members_find_id(shelf_root(s), text, c->revoke_members[c->revoke_member_count], err));
    c->revoke_member_count++;
    return 0;
}

/* ---- all kinds */

static const char *complete_name(const struct shelf *s, enum revoke_kind kind, const char *name,
                                 char memory[NOTE_NAME_MAX + 2])
{
    const bool is_in_policy = kind == REVOKE_APPROVER || kind == REVOKE_SIGNER;
    if (!is_in_policy || shelf_root(s) == NULL || revoke_names_is_known(s, kind, name))
        return name;

    (void)snprintf(memory, NOTE_NAME_MAX + 2, "%s/%s", shelf_root(s)->network, name);
    return revoke_names_is_known(s, kind, memory) ? memory : name;
}

bool revoke_names_has_meaning(const struct shelf *s, enum revoke_kind kind, const char *name)
{
    char memory[NOTE_NAME_MAX + 2];
    return revoke_names_is_known(s, kind, complete_name(s, kind, name, memory));
}

int revoke_names_add(const struct shelf *s, enum revoke_kind kind, const char *name, struct renew_changes *changes,
                     struct err *err)
{
    char memory[NOTE_NAME_MAX + 2];
    switch (kind) {
    case REVOKE_WORKLOAD:
        return add_name(changes->revoke_devices, &changes->revoke_device_count, name, err);
    case REVOKE_NODE:
        return add_name(changes->revoke_nodes, &changes->revoke_node_count, name, err);
    case REVOKE_APPROVER:
        return add_approver(changes, s, complete_name(s, kind, name, memory), err);
    case REVOKE_SIGNER:
        return add_signer(changes, s, complete_name(s, kind, name, memory), err);
    case REVOKE_BUILD:
        return add_build(changes, s, name, err);
    case REVOKE_STANDING:
        return add_standing(changes, name, err);
    case REVOKE_MEMBER:
        return add_member(changes, s, name, err);
    default:
        return add_pcrs(changes, name, err);
    }
}

bool revoke_names_is_known(const struct shelf *s, enum revoke_kind kind, const char *name)
{
    const struct document *status = shelf_last_status(s), *roster = shelf_roster(s);
    const struct document *inventory = shelf_inventory(s);
    struct renew_changes unused = {0};
    struct search signer = {.signer = name};
    struct device device;
    struct err ignored = {0};

    switch (kind) {
    case REVOKE_WORKLOAD:
        return (inventory != NULL && devices_by_id(inventory, bytes_str(name), &device, &ignored) == 0) ||
               revoked_check_device(status, bytes_str(name), NULL) == ERR_REVOKED;
    case REVOKE_NODE:
        return (roster != NULL && roster_find(roster, bytes_str(name)) != NULL) ||
               (status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(name)));
    case REVOKE_APPROVER:
        return add_approver(&unused, s, name, &ignored) == 0;
    case REVOKE_SIGNER:
        shelf_each(s, search_policy, &signer);
        return signer.found != NULL;
    case REVOKE_BUILD:
        return add_build(&unused, s, name, &ignored) == 0;
    case REVOKE_MEMBER:
        return members_find_id(shelf_root(s), name, unused.revoke_members[0], &ignored) != ERR_NOT_FOUND;
    default:
        return false;
    }
}
