/* plan_inventory: adds the file's new workloads to the inventory, and revokes those that the file no longer lists. */
#include "common/base/cleanup.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/commands/plan/plan_inside.h"
#include "orchestrator/admin/join/join_device.h"
#include "orchestrator/admin/publish/next_inventory.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_workload.h"
#include "orchestrator/client/join/tpm_proof.h"
#include "orchestrator/client/remote/remote_items.h"
#include <stdio.h>
#include <string.h>

#define REVOCATIONS_MAX 1024u
#define FEW_ITEMS_MAX 64u /* with no more pending items, every request is fetched */

struct building {
    struct planning *plan;
    const struct document *current;
    struct row_set ids;           /* of its parts */
    struct remote_items requests; /* without bodies */
    struct buf rows;
    struct err *err;
};

static bool is_revoked(const struct planning *p, const char *name)
{
    return revoked_check_device(p->status, bytes_str(name), NULL) == ERR_REVOKED;
}

static bool is_posted(const struct building *b, const char *fingerprint)
{
    if (fingerprint == NULL)
        return false;

    struct join_topic topic;
    (void)snprintf(topic.text, sizeof(topic.text), "request/%s", fingerprint);
    return join_items_first(&b->requests, topic) != NULL;
}

/* Fetching each request of a fleet that enrolled this week would take minutes. Such a request is also posted under the
 * enrolled key, and its fingerprint has the check bits of the enrolled row. */
static bool is_known_request(const struct building *b, const struct device *listed, const char *fingerprint)
{
    if (b->requests.count <= FEW_ITEMS_MAX || !join_workload_has_check(listed, fingerprint))
        return false;

    const struct remote_item *keys = join_items_first(&b->requests, join_items_topic(listed->key_hash, "keys"));
    return keys != NULL && str_equal(join_items_topic(keys->hash, NULL).text + strlen("request/"), fingerprint);
}

static bool has_same_keys(const struct device *a, const struct device *b)
{
    return hash_equal(a->key_hash, b->key_hash) && hash_equal(a->ak_hash, b->ak_hash) &&
           hash_equal(a->ek_hash, b->ek_hash);
}

/* A workload is its TPM, and one without a TPM is its key. */
static int check_same_machine(const struct building *b, const struct device *listed, const struct device *asking)
{
    const bool has_tpm = !bytes_is_zero(BYTES_OF(listed->ak_hash));
    if (has_tpm ? hash_equal(listed->ak_hash, asking->ak_hash) : hash_equal(listed->key_hash, asking->key_hash))
        return 0;
    if (!plan_has_files(b->plan) || hash_equal(listed->key_hash, asking->key_hash))
        return err_set(b->err, ERR_CONFIG,
                       "workload %s is enrolled with %s, so this machine needs a new name. " TPM_PROOF_NEW_MACHINE,
                       listed->id, has_tpm ? "another TPM" : "other keys");
    return err_set(b->err, ERR_CONFIG,
                   "%s: workload %s is enrolled with other keys. A name is never reused, so that the inventory role "
                   "cannot take over a workload. If the machine was rebuilt, run `enfilade enroll` there with a new "
                   "name, put that name into `workloads` and the policies in place of %s, and add workload/%s to "
                   "`removed`",
                   b->plan->options->path, listed->id, listed->id, listed->id);
}

/* Requests expire. After that, only the check bits show whether a fingerprint belongs to the enrolled keys. */
static void check_expired_fingerprint(struct planning *p, const struct device *listed, const char *fingerprint)
{
    if (fingerprint != NULL && !join_workload_has_check(listed, fingerprint))
        plan_cannot_apply(p,
                          "workload %s is enrolled, but not known by the fingerprint %s, which is mistyped or has "
                          "expired. To keep the enrolled keys, delete the fingerprint from %s. For new keys, copy it "
                          "again from `enfilade enroll`",
                          listed->id, fingerprint, p->options->path);
}

static int add_workload(struct building *b, const struct file_member *wanted, struct join_request *request)
{
    struct planning *p = b->plan;
    struct device listed;
    const bool is_listed = devices_in_index(b->current, &b->ids, wanted->name, &listed);
    /* Like a halt, a revocation is somebody's act in an emergency, which must not stop the plans of others. */
    if (is_revoked(p, wanted->name)) {
        plan_not_applied(p,
                         "workload %s is revoked; remove it from %s. `enfilade plan --drop-revoked %s` frees its name "
                         "and TPM. If the revocation was a mistake, `enfilade plan --lift-revocation workload/%s` "
                         "lifts it",
                         wanted->name, p->options->path, wanted->name, wanted->name);
        return 0;
    }

    if (is_listed && !plan_final_root(p)->root.admits_enrolled_keys &&
        join_device_lacks_certificate(&b->requests, &listed))
        plan_not_applied(p, JOIN_DEVICE_UNCERTIFIED_FORMAT, listed.id, listed.id);
    const bool needs_request = !plan_has_files(p) && wanted->fingerprint != NULL;
    if (is_listed && !needs_request && !is_posted(b, wanted->fingerprint)) {
        check_expired_fingerprint(p, &listed, wanted->fingerprint);
        return 0;
    }
    if (is_listed && !needs_request && is_known_request(b, &listed, wanted->fingerprint))
        return 0;

    TRY(plan_fetch(p, JOIN_WORKLOAD, wanted->name, wanted->fingerprint, request, b->err));
    if (is_listed)
        TRY(check_same_machine(b, &listed, &request->device));
    if (!is_listed || !has_same_keys(&listed, &request->device)) {
        device_pack(&request->device, &b->rows);
        b->plan->replaces_keys |= is_listed;
    }
    return 0;
}

static int revoke_if_unlisted(void *arg, const struct device *d)
{
    struct building *b = arg;
    struct planning *p = b->plan;
    if (network_file_has_workload(p->file, d->id) || is_revoked(p, d->id))
        return 0;

    if (p->revocation_count == REVOCATIONS_MAX)
        return err_set(b->err, ERR_CONFIG,
                       "%s lacks more than %u enrolled workloads, which would all be revoked. To keep them, copy "
                       "`workloads` from `enfilade plan --export`. To revoke them, make several changes",
                       p->options->path, REVOCATIONS_MAX);

    struct change_edit *e = &p->revocations[p->revocation_count++];
    e->kind = CHANGE_REVOKE_DEVICE;
    WORDS_COPY(e->name, d->id);
    return 0;
}

static int compare(struct building *b)
{
    struct planning *p = b->plan;
    const struct network_file *f = p->file;
    p->requests = alloc_in(&p->memory, f->workloads_count + 1u, sizeof(*p->requests));
    p->revocations = alloc_in(&p->memory, REVOCATIONS_MAX, sizeof(*p->revocations));

    TRY(devices_index(b->current, NULL, &b->ids, b->err));
    if (p->live->remote != NULL && f->workloads_count > 0)
        TRY(remote_items_list(p->live->remote, "request/", false, &b->requests, b->err));

    for (size_t i = 0; i < f->workloads_count; i++)
        TRY(add_workload(b, &f->workloads[i], &p->requests[i]));
    if (!buf_ok(&b->rows))
        return err_nomem(b->err);

    return devices_each(b->current, revoke_if_unlisted, b, b->err);
}

static int write_next(const struct building *b)
{
    struct planning *p = b->plan;
    const struct device_changes changes = {.enrolled = buf_view(&b->rows), .has_new_keys = true};
    int rc = next_inventory(b->current, &changes, p->now_ms, plan_lifetime(p, b->current), &p->inventory,
                            &p->inventory_parts, b->err);
    return rc == ERR_DEVICE ? err_wrap(b->err, ERR_CONFIG, "%s", p->options->path) : rc;
}

static void building_done(struct building *b)
{
    buf_done(&b->rows);
    remote_items_done(&b->requests);
    row_set_done(&b->ids);
}

int plan_inventory(struct planning *p, struct err *err)
{
    CLEANUP(building_done)
    struct building b = {
        .plan = p, .current = plan_current(p, DOCUMENT_INVENTORY), .ids.column = DEVICE_ID, .err = err};
    buf_init(&b.rows, NETWORK_FILE_MAX * 2);

    if (p->file->has_workloads)
        TRY(compare(&b));
    if (b.rows.len > 0)
        TRY(write_next(&b));
    return 0;
}
