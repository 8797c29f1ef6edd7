/* describe_certificates: names the workloads and policies that are affected if the root admits other certificates.
 *
 * No document says which CA has certified a workload. Each node remembers it from the workload's last grant. */
#include "common/admission/enrolled_keys.h"
#include "common/admission/guest.h"
#include "common/base/macros.h"
#include "common/documents/devices.h"
#include "common/documents/revoked.h"
#include "common/factors/device.h"
#include "common/factors/leaves.h"
#include "orchestrator/admin/analysis/access_workloads.h"
#include "orchestrator/admin/analysis/policy_leaves.h"
#include "orchestrator/admin/describe/describe_inside.h"
#include "orchestrator/client/remote/remote.h"
#include <stdlib.h>
#include <string.h>

#define ISSUER_LEN 8u
#define GRANTS_MAX ((size_t)64 << 20)
#define NAMES_MAX 4096u

struct grant { /* a row of Health.issuers */
    uint8_t key_hash[HASH_LEN], issuer[ISSUER_LEN], time[8];
};

enum group { UNPROVED, LOCKED_OUT, UNSEEN, GROUPS };

struct comparison {
    const struct change *change;
    const struct access_network *before, *after;
    struct buf grants; /* sorted by key, with only the last one of each */
    struct buf names[GROUPS];
    size_t counts[GROUPS];
};

/* ---- the two roots */

static bool has_issuer(const struct root *root, const uint8_t issuer[ISSUER_LEN])
{
    for (size_t i = 0; i < root->device_ca_count; i++) {
        uint8_t hash[HASH_LEN];
        sha256(BYTES(root->device_cas[i].der, root->device_cas[i].len), hash);
        if (memcmp(hash, issuer, ISSUER_LEN) == 0)
            return true;
    }
    return false;
}

/* Does `after` lack one of the CAs of `before`? If `among` is not NULL, only its CAs count. */
static bool removes_ca(const struct root *before, const struct root *after, const struct device_ca_terms *among)
{
    for (size_t i = 0; i < before->device_ca_count; i++) {
        uint8_t hash[HASH_LEN];
        sha256(BYTES(before->device_cas[i].der, before->device_cas[i].len), hash);
        if (!has_issuer(after, hash) && (among == NULL || device_ca_holds(among, hash)))
            return true;
    }
    return false;
}

static bool starts_admitting(const struct root *before, const struct root *after)
{
    return after->admits_enrolled_keys && !before->admits_enrolled_keys && !before->is_founding;
}

static bool may_lock_out(const struct root *before, const struct root *after)
{
    return !after->admits_enrolled_keys && (before->admits_enrolled_keys || removes_ca(before, after, NULL));
}

/* ---- what the nodes remember */

static int by_key_and_newest(const void *a, const void *b)
{
    const struct grant *first = a, *second = b;
    const int order = hash_compare(a, b);
    return order != 0 ? order : memcmp(second->time, first->time, sizeof(first->time));
}

/* A workload that only an absent node has granted counts as not seen, which is the cautious answer. */
static void fetch_grants(struct remote *r, struct buf *out)
{
    const struct message question = {.type = MESSAGE_HEALTH_GET, .health_get.only_issuers = 1};
    (void)remote_ask_all(r, &question, MESSAGE_HEALTH, REMOTE_WAIT_ALL);
    for (size_t i = 0; i < r->count; i++) {
        const struct message *answer = r->nodes[i]->answer;
        if (answer != NULL && answer->health.issuers.len % sizeof(struct grant) == 0)
            buf_put(out, answer->health.issuers);
    }
    if (out->len == 0)
        return;

    struct grant *all = (struct grant *)out->p;
    const size_t count = out->len / sizeof(*all);
    qsort(all, count, sizeof(*all), by_key_and_newest);

    size_t kept = 1;
    for (size_t i = 1; i < count; i++)
        if (hash_compare(&all[i], &all[kept - 1]) != 0)
            all[kept++] = all[i];
    out->len = kept * sizeof(*all);
}

static const struct grant *find_grant(const struct comparison *k, const uint8_t key_hash[HASH_LEN])
{
    if (k->grants.len == 0)
        return NULL;
    return bsearch(key_hash, k->grants.p, k->grants.len / sizeof(struct grant), sizeof(struct grant), hash_compare);
}

/* ---- workloads */

static void add_name(struct comparison *k, enum group group, const char *name)
{
    const size_t place = k->counts[group]++;
    if (place <= NAMES_MAX)
        buf_printf(&k->names[group], "%s%s", place == 0 ? "" : ", ", place < NAMES_MAX ? name : "and more");
}

static int classify(void *arg, const struct device *d)
{
    struct comparison *k = arg;
    const struct root *before = &k->before->root->root, *after = &k->after->root->root;
    const struct grant *g = find_grant(k, d->key_hash);
    if (change_has_edit(k->change, CHANGE_REVOKE_DEVICE, d->id) ||
        revoked_check_device(k->after->status, bytes_str(d->id), NULL) == ERR_REVOKED)
        return 0;

    if (g == NULL && starts_admitting(before, after) && !bytes_is_zero(BYTES_OF(d->ak_hash)))
        add_name(k, UNPROVED, d->id);
    if (!may_lock_out(before, after))
        return 0;

    if (g == NULL)
        add_name(k, UNSEEN, d->id);
    else if (!has_issuer(after, g->issuer) && (before->admits_enrolled_keys || has_issuer(before, g->issuer)))
        add_name(k, LOCKED_OUT, d->id);
    return 0;
}

static size_t count_unenrolled(const struct comparison *k)
{
    const struct grant *all = (const struct grant *)k->grants.p;
    size_t count = 0;
    for (size_t i = 0; i < k->grants.len / sizeof(*all); i++) {
        struct device d;
        if (has_issuer(&k->before->root->root, all[i].issuer) && !has_issuer(&k->after->root->root, all[i].issuer))
            count += devices_by_key(k->before->inventory, all[i].key_hash, &d, NULL) == ERR_NOT_FOUND;
    }
    return count;
}

static void describe_groups(const struct comparison *k, bool is_complete, struct change_words *w)
{
    static const char *const sentences[GROUPS] = {
        [UNPROVED] = ("No node has seen a certificate of these workloads, so their TPMs may never have answered a "
                      "challenge, and are now trusted"),
        [LOCKED_OUT] = "These workloads last used a certificate that nodes will refuse, and can open nothing",
        [UNSEEN] = "No node knows which CA has certified these workloads, so they may be locked out",
    };
    for (enum group group = 0; group < GROUPS; group++)
        if (k->counts[group] > 0)
            change_words_add(w, group == UNPROVED ? WORDS_WEAKER : WORDS_SECRETS, "%s: %.*s.", sentences[group],
                             PRINTF_BYTES(k->names[group]));

    if (!is_complete)
        change_words_add(w, WORDS_SECRETS, "A part of the inventory is missing, so more workloads may be affected.");
    w->outage_count += k->counts[LOCKED_OUT] + k->counts[UNSEEN] + !is_complete;
    if (k->counts[LOCKED_OUT] + k->counts[UNSEEN] > 0)
        change_words_add(w, WORDS_SECRETS, "With `admit_enrolled_keys: true` in the network file, they need no CA.");

    const size_t others = count_unenrolled(k);
    if (others > 0)
        change_words_add(w, WORDS_SECRETS,
                         "Callers that are not enrolled have used %zu certificate%s of a removed CA, and can open "
                         "nothing.",
                         others, description_plural(others));
    w->outage_count += others;
}

void describe_certificates(const struct change *c, const struct access_network *before,
                           const struct access_network *after, struct remote *r, struct change_words *w)
{
    const struct root *a = &before->root->root, *b = &after->root->root;
    if (a->admits_enrolled_keys == b->admits_enrolled_keys && !removes_ca(a, b, NULL))
        return;

    struct comparison k = {.change = c, .before = before, .after = after, .grants.max = GRANTS_MAX};
    for (enum group group = 0; group < GROUPS; group++)
        buf_init(&k.names[group], 2 * NAMES_MAX * sizeof(name_text));
    if (r != NULL && !a->is_founding)
        fetch_grants(r, &k.grants);

    const bool is_complete = devices_each(before->inventory, classify, &k, NULL) == 0;
    describe_groups(&k, is_complete, w);

    buf_done(&k.grants);
    for (enum group group = 0; group < GROUPS; group++)
        buf_done(&k.names[group]);
}

/* ---- policies */

/* Without `device_ca`, a SPIFFE id may come from any CA. */
static bool loses_ca(const struct root *before, const struct root *after, const struct document *policy)
{
    const struct factor *leaves[POLICY_LEAVES_MAX];
    bool names_cas = false;
    for (size_t i = policy_leaves(&policy->policy, leaves); i-- > 0;) {
        if (leaves[i]->type != &device_ca_factor)
            continue;
        if (removes_ca(before, after, leaves[i]->terms))
            return true;
        names_cas = true;
    }
    return !names_cas && removes_ca(before, after, NULL);
}

void describe_certificates_of_policy(const struct root *before, const struct root *after, const struct document *policy,
                                     struct change_words *w)
{
    const bool reads_certificate = enrolled_keys_policy_reads_certificate(policy);
    if (reads_certificate && loses_ca(before, after, policy)) {
        change_words_add(w, WORDS_SECRETS, "Policy %s asks for certificates that a removed CA issues.", policy->name);
        w->outage_count++;
        return;
    }

    const bool admits_others = guest_check_policy(&policy->policy, NULL) != 0 &&
                               readers_include_unenrolled(&(struct admission_question){.policy = &policy->policy});
    if (reads_certificate && starts_admitting(before, after))
        change_words_add(w, WORDS_WARNINGS, "Policy %s still needs a device CA for `device_ca` or SPIFFE ids.",
                         policy->name);
    else if (admits_others && (starts_admitting(before, after) || removes_ca(before, after, NULL)))
        change_words_add(w, WORDS_WARNINGS, "Policy %s admits callers that are not enrolled, who need a device CA.",
                         policy->name);
}
