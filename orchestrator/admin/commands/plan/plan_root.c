/* plan_root: builds the root that the file describes. A key that stays keeps its name, so its signatures stay valid. */
#include "common/base/cleanup.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/commands/plan/plan_lookup.h"
#include "orchestrator/admin/publish/status_keys.h"
#include <string.h>

struct building {
    struct planning *plan;
    const struct root *before;
    struct root next;
    bool differs;
};

/* Sets *ret to the keys of these holders. */
static void build_keys(struct building *b, char *const *holders, size_t count, const struct note_key *old,
                       size_t old_count, struct note_key **ret)
{
    struct note_key *keys = alloc_in(&b->plan->memory, count + 1, sizeof(*keys));

    for (size_t i = 0; i < count; i++) {
        keys[i] = *network_file_key(b->plan->file, holders[i]);
        b->differs |= !change_keys_include(old, old_count, keys[i].public);
        for (size_t k = 0; k < old_count; k++)
            if (memcmp(old[k].public, keys[i].public, ED25519_PUBLIC_LEN) == 0)
                keys[i] = old[k];
    }

    b->differs |= count != old_count;
    *ret = keys;
}

/* A file may go on naming the key after its node has left, and must not bring it back. An administrator's key stays,
 * even if a node has the same name. */
static bool is_key_of_removed_node(const struct building *b, const char *holder)
{
    const struct planning *p = b->plan;
    const uint8_t *key = network_file_key(p->file, holder)->public;
    const struct role_keys *administrators = &b->before->role[ROLE_ROOT], *signers = &b->before->role[ROLE_STATUS];
    if (role_keys_include(administrators, key))
        return false;

    const bool has_left = roster_find(plan_current(p, DOCUMENT_ROSTER), bytes_str(holder)) == NULL &&
                          status_revokes(p->status, REVOKED_NODE, bytes_str(holder));
    return plan_removes_node(p, holder) || (has_left && !role_keys_include(signers, key));
}

static int choose_signers(const struct building *b, struct file_role *ret, struct err *err)
{
    const struct file_role *listed = &b->plan->file->roles.at[ROLE_STATUS];
    *ret = (struct file_role){.parsed_threshold = listed->parsed_threshold};
    for (size_t i = 0; i < listed->member_count; i++)
        if (!is_key_of_removed_node(b, listed->members[i]))
            ret->members[ret->member_count++] = listed->members[i];

    if (ret->member_count > 0)
        return 0;
    return err_set(err, ERR_CONFIG,
                   "%s: the status key of %s is removed with its node, and no other remains; give the status role to "
                   "a key from `enfilade node join --status-key`",
                   b->plan->options->path, listed->members[0]);
}

static void build_people(struct building *b, const struct file_role *signers)
{
    const struct network_file *f = b->plan->file;
    for (enum role role = 0; role < ROLE_COUNT; role++) {
        const struct file_role *wanted = role == ROLE_STATUS ? signers : &f->roles.at[role];
        const struct role_keys *old = &b->before->role[role];
        struct role_keys *next = &b->next.role[role];
        *next = (struct role_keys){.threshold = wanted->parsed_threshold, .count = wanted->member_count};
        b->differs |= next->threshold != old->threshold;
        build_keys(b, wanted->members, wanted->member_count, old->keys, old->count, &next->keys);
    }

    b->next.auditor_count = f->auditors_count;
    build_keys(b, f->auditors, f->auditors_count, b->before->auditors, b->before->auditor_count, &b->next.auditors);
}

/* ---- device CAs */

static const struct certificate *find_ca(const struct root *root, const char *fingerprint)
{
    char own[JOIN_FINGERPRINT_LEN + 1];
    for (size_t i = 0; i < root->device_ca_count; i++) {
        join_request_fingerprint(BYTES(root->device_cas[i].der, root->device_cas[i].len), own);
        if (str_equal(own, fingerprint))
            return &root->device_cas[i];
    }
    return NULL;
}

static int add_ca(struct building *b, struct bytes der, struct err *err)
{
    char fingerprint[JOIN_FINGERPRINT_LEN + 1];
    join_request_fingerprint(der, fingerprint);
    if (find_ca(&b->next, fingerprint) != NULL)
        return err_set(err, ERR_CONFIG, "%s: the device CA %s is listed twice", b->plan->options->path, fingerprint);

    uint8_t *copy = alloc_copy(&b->plan->memory, BYTES(der.p, der.len));
    b->differs |= find_ca(b->before, fingerprint) == NULL;
    b->next.device_cas[b->next.device_ca_count++] = (struct certificate){copy, der.len};
    return 0;
}

static int read_certificate(const char *path, struct buf *ret_der, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    TRY(file_read(path, NETWORK_FILE_MAX, &file, err));
    if (identity_cert_from_pem(buf_view(&file), ret_der, err) != 0)
        return err_wrap(err, ERR_CONFIG, "%s", path);
    return 0;
}

static int build_ca(struct building *b, const struct file_ca *ca, struct err *err)
{
    const struct certificate *old = ca->fingerprint != NULL ? find_ca(b->before, ca->fingerprint) : NULL;
    if (old != NULL)
        return add_ca(b, BYTES(old->der, old->len), err);

    if (ca->file != NULL) {
        CLEANUP(buf_done) struct buf der = {0};
        TRY(read_certificate(network_file_path(b->plan->options->path, ca->file).text, &der, err));
        return add_ca(b, buf_view(&der), err);
    }

    CLEANUP(join_request_done) struct join_request request = {.kind = JOIN_DEVICE_CA};
    TRY(plan_fetch(b->plan, JOIN_DEVICE_CA, NULL, ca->fingerprint, &request, err));
    return add_ca(b, BYTES(request.ca.der, request.ca.len), err);
}

/* A file without the key changes nothing, except that a new network without a CA needs the rule. */
static bool admits_enrolled_keys(const struct building *b)
{
    const struct network_file *f = b->plan->file;
    if (f->admit_enrolled_keys != NULL)
        return f->admits_enrolled_keys;
    if (!b->before->is_founding)
        return b->before->admits_enrolled_keys;
    return f->device_cas_count == 0;
}

/* ---- the whole root */

/* The founding key is deleted after the first change, so a role that kept it would be lost. */
static int check_founding_key(const struct building *b, struct err *err)
{
    const struct role_keys *founding = &b->before->role[ROLE_ROOT];
    if (!b->before->is_founding)
        return 0;

    for (enum role role = 0; role < ROLE_COUNT; role++)
        if (role_keys_include(&b->next.role[role], founding->keys[0].public))
            return err_set(err, ERR_CONFIG,
                           "%s: the %s role has the founding key, which is deleted after the first change; give the "
                           "role to a key from `enfilade connect`",
                           b->plan->options->path, role_name(role));
    return 0;
}

int plan_root(struct planning *p, struct err *err)
{
    const struct document *current = plan_current(p, DOCUMENT_ROOT);
    const struct network_file *f = p->file;
    struct building b = {.plan = p, .before = &current->root, .next.tag_profile = current->root.tag_profile};
    b.differs = p->options->renews || current->root.is_founding || f->device_cas_count != b.before->device_ca_count;

    b.next.device_cas = alloc_in(&p->memory, f->device_cas_count + 1u, sizeof(*b.next.device_cas));
    struct file_role signers;
    TRY(choose_signers(&b, &signers, err));
    build_people(&b, &signers);
    for (size_t i = 0; i < f->device_cas_count; i++)
        TRY(build_ca(&b, &f->device_cas[i], err));

    b.next.clock_resets = b.before->clock_resets;
    b.next.admits_enrolled_keys = admits_enrolled_keys(&b);
    b.differs |= b.next.admits_enrolled_keys != b.before->admits_enrolled_keys;

    TRY(plan_teams(p, &b.next, &b.differs, err));
    TRY(plan_hardware_keys(p, &b.next, &b.differs, err));
    TRY(check_founding_key(&b, err));
    if (!b.differs)
        return 0;

    TRY(plan_next_version(p, current, (struct document){.root = b.next}, &p->root, err));
    return status_keys_check_next(p->live->shelf, current, p->root, err);
}
