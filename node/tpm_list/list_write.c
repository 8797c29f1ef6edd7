/* list_write: sorts the workloads by their attestation keys, and asks each policy about each of them. */
#include "node/tpm_list/list_write.h"
#include "common/admission/tpm_policy.h"
#include "common/base/mutant.h"
#include "common/documents/devices.h"
#include "common/documents/shelf_bundle.h"
#include "common/factors/approvals.h"
#include "common/walk/tpm_list.h"
#include <stdlib.h>
#include <string.h>

_Static_assert(TPM_LIST_NAME_LEN == NAME_MAX_LEN, "the list has room for every name");

struct keys {
    const struct document *status;
    struct buf rows;
};

static void put_name(const char *name, struct buf *out)
{
    uint8_t padded[TPM_LIST_NAME_LEN] = {0};
    memcpy(padded, name, strnlen(name, sizeof(padded)));
    buf_put(out, BYTES_OF(padded));
}

static int add_key(void *arg, const struct device *d)
{
    struct keys *k = arg;
    if (!tpm_policy_lists_key(d, k->status))
        return 0;

    buf_put(&k->rows, BYTES_OF(d->ak_hash));
    put_name(d->id, &k->rows);
    return 0;
}

static enum tpm_list_kind kind_of(const struct shelf *s, const struct document *policy)
{
    if (policy == NULL)
        return mutant("TPM_LIST_MISSING") ? TPM_LIST_UNCHECKED : TPM_LIST_MISSING;

    const bool is_checked = tpm_policy_is_checked(&policy->policy, shelf_inventory(s), shelf_status(s));
    return is_checked ? TPM_LIST_CHECKED : TPM_LIST_UNCHECKED;
}

static void put_policy(const struct shelf *s, const char *name, const struct document *policy, const struct tpm_list *l,
                       struct buf *out)
{
    const enum tpm_list_kind kind = kind_of(s, policy);
    put_name(name, out);
    buf_u8(out, (uint8_t)kind);

    for (size_t first = 0; first < l->key_count; first += 8) {
        unsigned bits = 0;
        for (size_t i = 0; kind == TPM_LIST_CHECKED && i < 8 && first + i < l->key_count; i++) {
            name_text workload;
            WORDS_COPY_BYTES(workload, tpm_list_workload_at(l, first + i));
            bits |= (unsigned)tpm_policy_may_admit(&policy->policy, workload) << i;
        }
        buf_u8(out, (uint8_t)bits);
    }
}

static void put_approver(const struct approver_set *set, const struct approver *who, struct buf *out)
{
    const bool needs_name = approver_is_requester(set, who, "");
    buf_put(out, BYTES_OF(who->key.public));
    buf_u32be(out, (uint32_t)(who->device_count + needs_name) * TPM_LIST_NAME_LEN);
    for (size_t i = 0; i < who->device_count; i++)
        put_name(who->devices[i], out);
    if (needs_name)
        put_name("", out);
}

static void put_rule(const struct document *status, const char *policy, const struct policy_template *t,
                     struct buf *out)
{
    const struct approvals_terms *terms = tpm_policy_approvals(t);
    CLEANUP(buf_done) struct buf approvers = {.max = TPM_LIST_FILE_MAX};
    for (const struct approver *who = terms->set->people; who < terms->set->people + terms->set->count; who++)
        if (!status_revokes(status, REVOKED_APPROVER, BYTES_OF(who->key.public)) || mutant("TPM_LIST_APPROVER"))
            put_approver(terms->set, who, &approvers);

    put_name(policy, out);
    put_name(t->name, out);
    put_name(t->stages[t->stage_count - 1].name, out);
    buf_u8(out, (uint8_t)t->stage_count);
    buf_u8(out, (uint8_t)terms->count);
    shelf_bundle_add(buf_view(&approvers), out);
    out->failed |= !buf_ok(&approvers);
}

static void put_rules(const struct document *status, const struct document *policy, struct buf *out)
{
    if (policy == NULL || !tpm_policy_needs_approvals(&policy->policy))
        return;

    for (size_t i = 0; i < policy->policy.template_count; i++)
        put_rule(status, policy->name, &policy->policy.templates[i], out);
}

static uint32_t put_policies(const struct shelf *s, const char *node, uint64_t now_ms, const struct tpm_list *l,
                             struct buf *out, struct buf *rules)
{
    const struct document *status = shelf_status(s);
    uint32_t count = 0;
    for (size_t i = 0; i < status->status.document_count; i++) {
        const struct status_entry *e = &status->status.documents[i];
        if (e->type != DOCUMENT_POLICY)
            continue;
        if (status_halts(status, bytes_str(node), bytes_str(e->name)) && !mutant("TPM_LIST_HALTED"))
            continue;

        const struct document *policy = shelf_policy_of_entry(s, e);
        if (policy != NULL && policy->expires_ms <= now_ms && !mutant("TPM_LIST_ENDED"))
            continue;

        put_policy(s, e->name, policy, l, out);
        put_rules(status, policy, rules);
        count++;
    }
    return count;
}

static int write_list(const struct shelf *s, const char *node, uint64_t now_ms, struct buf *out, struct err *err)
{
    struct keys k = {.status = shelf_status(s), .rows.max = TPM_LIST_FILE_MAX};
    const int rc = devices_each(shelf_inventory(s), add_key, &k, err);
    CLEANUP(buf_done) struct buf keys = k.rows;
    TRY(rc);

    const struct tpm_list l = {.keys = buf_view(&keys), .key_count = (uint32_t)(keys.len / TPM_LIST_KEY_LEN)};
    if (l.key_count > 0)
        qsort(keys.p, l.key_count, TPM_LIST_KEY_LEN, hash_compare);

    CLEANUP(buf_done) struct buf policies = {.max = TPM_LIST_FILE_MAX};
    CLEANUP(buf_done) struct buf rules = {.max = TPM_LIST_FILE_MAX};
    const uint32_t policy_count = put_policies(s, node, now_ms, &l, &policies, &rules);
    if (!buf_ok(&keys) || !buf_ok(&policies) || !buf_ok(&rules))
        return err_nomem(err);

    buf_u64be(out, now_ms);
    buf_u64be(out, k.status->version);
    shelf_bundle_add(shelf_root(s)->note, out);
    buf_u32be(out, l.key_count);
    buf_u32be(out, policy_count);
    buf_put(out, l.keys);
    buf_put(out, buf_view(&policies));
    shelf_bundle_add(buf_view(&rules), out);
    return 0;
}

static void put_section(struct bytes section, struct buf *out)
{
    uint8_t hash[HASH_LEN];
    sha256(section, hash);
    buf_u64be(out, section.len);
    buf_put(out, section);
    buf_put(out, BYTES_OF(hash));
}

int list_write(const struct shelf *s, const char *node, uint64_t now_ms, struct buf *out, struct err *err)
{
    CLEANUP(buf_done) struct buf list = {.max = TPM_LIST_FILE_MAX};
    TRY(write_list(s, node, now_ms, &list, err));

    CLEANUP(buf_done) struct buf documents = {.max = SHELF_BUNDLE_MAX};
    shelf_bundle_write(s, true, &documents);

    buf_str(out, TPM_LIST_MAGIC);
    put_section(buf_view(&list), out);
    put_section(buf_view(&documents), out);
    return buf_ok(&list) && buf_ok(&documents) && buf_ok(out) ? 0 : err_nomem(err);
}
