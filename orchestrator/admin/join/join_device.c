/* join_device: posts challenges and polls for their answers; issues and posts a certificate. */
#include "orchestrator/admin/join/join_device.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/documents/parts_files.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/path.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/admin/join/join_ca.h"
#include "orchestrator/admin/join/join_items.h"
#include "orchestrator/admin/join/join_workload.h"
#include "orchestrator/admin/join/tpm_proof.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_WAIT_MS 30000u
#define BATCH_MAX 64u
#define POLL_US 300000u
#define UNCERTIFIED_MS (90 * DAY_MS) /* the longest lifetime of an item */
#define CERTIFICATE_MS (10 * ENROLL_CERTIFICATE_MS)

/* ---- the device's keys */

struct search {
    const char *network;
    const struct device *wanted;
    const struct tpm_proof_options *tpm; /* NULL if only the device key matters */
    struct join_workload *found;
    struct enroll_file challenge;
    struct secret *secret;
    struct err refusal; /* why no challenge could be made */
};

/* The row does not cover the EK's certificates, so a request with wrong ones must not hide the right one. */
static bool make_challenge(struct search *s)
{
    enroll_file_done(&s->challenge);
    enroll_file_init(&s->challenge);
    return tpm_proof_challenge(s->tpm, &s->found->keys, &s->challenge, &s->secret, &s->refusal) == 0;
}

static bool has_keys_of_row(void *arg, struct bytes body)
{
    struct search *s = arg;
    struct device d;
    struct err ignored = {0};

    join_workload_done(s->found);
    join_workload_init(s->found);
    if (join_workload_parse(body, s->network, s->found, &ignored) != 0)
        return false;

    /* Anybody can post a request, so only one with exactly the name and the keys of the row is accepted. */
    join_workload_row(s->found, &d);
    if (memcmp(d.key_hash, s->wanted->key_hash, HASH_LEN) != 0 || strcmp(d.id, s->wanted->id) != 0)
        return false;
    if (s->tpm == NULL)
        return true;

    if (memcmp(d.ak_hash, s->wanted->ak_hash, HASH_LEN) != 0 || memcmp(d.ek_hash, s->wanted->ek_hash, HASH_LEN) != 0)
        return false;
    return make_challenge(s);
}

static int find_keys(struct remote *r, struct search *s, struct err *err)
{
    int rc = join_items_find(r, join_items_topic(s->wanted->key_hash, "keys"), has_keys_of_row, s, err);
    if (rc != 0 && s->refusal.code != 0)
        return err_set(err, s->refusal.code, "the TPM of %s: %s", s->wanted->id, s->refusal.text);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "the workload %s has not posted these keys: run `enfilade enroll` on it%s",
                       s->wanted->id, s->tpm != NULL ? ", with --tcti and the other options that enrolled it" : "");
    return rc;
}

/* ---- the TPM */

static bool is_expected(void *expected, struct bytes body)
{
    return bytes_equal(body, BYTES(expected, HASH_LEN));
}

static int post_challenge(struct remote *r, struct search *s, uint8_t ret_expected[HASH_LEN], struct err *err)
{
    const struct device *d = s->wanted;
    TRY(find_keys(r, s, err));
    TRY(join_workload_answer(s->secret, s->network, d, ret_expected, err));
    return join_items_put(r, join_items_topic(d->key_hash, "challenge"), buf_view(&s->challenge.blob),
                          JOIN_ITEMS_SHORT_MS, err);
}

static int challenge(struct remote *r, struct join_proof *p, const struct join_device_options *o, struct err *err)
{
    struct join_workload w;
    const struct tpm_proof_options tpm = {.roots = o->ek_roots};
    struct search s = {.network = r->network, .wanted = &p->device, .tpm = &tpm, .found = &w};

    TRY(secret_setup(err));
    (void)fprintf(stderr, "enfilade: challenging the TPM of %s\n", p->device.id);

    join_workload_init(&w);
    enroll_file_init(&s.challenge);
    int rc = post_challenge(r, &s, p->expected, &p->why);
    secret_free(s.secret);
    enroll_file_done(&s.challenge);
    join_workload_done(&w);

    /* After a challenge was posted, this is the reason until an answer arrives. */
    if (rc == 0)
        (void)err_set(&p->why, ERR_DEADLINE,
                      "the TPM of %s gave no correct answer within %u s: check that `enfilade enroll` is running there",
                      p->device.id, ANSWER_WAIT_MS / 1000);
    const bool is_absent = rc == ERR_NOT_FOUND && s.refusal.code == 0;
    if (rc != 0 && !is_absent)
        return err_set(err, rc, "%s", p->why.text);
    return 0;
}

static bool is_awaited(const struct join_proof *p)
{
    return !p->is_proven && p->why.code == ERR_DEADLINE;
}

static void await_answers(struct remote *r, struct join_proof *proofs, size_t count)
{
    uint64_t end_ms = clock_system_monotonic_ms() + ANSWER_WAIT_MS;
    for (bool is_waiting = true; is_waiting && clock_system_monotonic_ms() < end_ms;) {
        is_waiting = false;
        for (struct join_proof *p = proofs; p < proofs + count; p++) {
            const struct join_topic topic = join_items_topic(p->device.key_hash, "answer");
            if (is_awaited(p) && join_items_find(r, topic, is_expected, p->expected, &(struct err){0}) == 0) {
                (void)fprintf(stderr, "enfilade: the TPM of %s holds its attestation key\n", p->device.id);
                p->is_proven = true;
                end_ms = clock_system_monotonic_ms() + ANSWER_WAIT_MS;
            }
            is_waiting |= is_awaited(p);
        }

        if (is_waiting)
            (void)usleep(POLL_US);
    }
}

/* A challenge expires after some minutes, so a large fleet is challenged in batches. */
int join_device_prove(struct remote *r, struct join_proof *proofs, size_t count, const struct join_device_options *o,
                      struct err *err)
{
    for (size_t i = 0, first = 0; i < count; i++) {
        struct join_proof *p = &proofs[i];
        p->is_proven = bytes_is_zero(BYTES_OF(p->device.ak_hash)) && bytes_is_zero(BYTES_OF(p->device.ek_hash));
        if (!p->is_proven)
            TRY(challenge(r, p, o, err));

        if (i + 1 == count || i + 1 == first + BATCH_MAX) {
            await_answers(r, proofs + first, i + 1 - first);
            first = i + 1;
        }
    }
    return 0;
}

/* ---- the certificate */

/* The change may still be cancelled, so the certificate counts only while the inventory lists the key. */
static int issue(struct remote *r, const char *network, struct bytes ca, const char *ca_key, const struct device *d,
                 struct err *err)
{
    CLEANUP(join_workload_done) struct join_workload w;
    join_workload_init(&w);
    struct search s = {.network = network, .wanted = d, .found = &w};
    TRY(find_keys(r, &s, err));

    CLEANUP(buf_done) struct buf der = {0};
    TRY(enroll_issue(ca, ca_key, d->id, buf_view(&w.keys.spki), CERTIFICATE_MS, true, &der, err));
    TRY(join_items_put(r, join_items_topic(d->key_hash, "certificate"), buf_view(&der), JOIN_ITEMS_LONG_MS, err));
    (void)fprintf(stderr, "enfilade: issued the certificate of %s\n", d->id);
    return 0;
}

static struct path choose_file(const char *given, const char *config, const char *name)
{
    const struct bytes directory = parts_dir_of(config);
    struct path p;
    if (given != NULL)
        (void)snprintf(p.text, sizeof(p.text), "%s", given);
    else
        (void)snprintf(p.text, sizeof(p.text), "%.*s/%s", PRINTF_BYTES(directory), name);
    return p;
}

int join_device_issue(struct remote *r, const struct document *root, const char *config, const struct device *d,
                      const struct join_device_options *o, struct err *err)
{
    const struct path certificate = choose_file(o->ca_certificate, config, JOIN_CA_CERTIFICATE);
    if ((o->ca_certificate == NULL) != (o->ca_key == NULL))
        return err_set(err, ERR_USAGE, "give both --ca-cert and --ca-key");
    if (o->ca_certificate == NULL && !path_is_file(certificate.text))
        return err_set(err, ERR_KEYS, "you have no device CA");

    CLEANUP(buf_done) struct buf ca = {0};
    TRY(identity_cert_load(certificate.text, &ca, err));
    if (!join_ca_is_listed(root, buf_view(&ca)))
        return err_set(err, o->ca_certificate != NULL ? ERR_CONFIG : ERR_KEYS,
                       "the root does not list the device CA in %s", certificate.text);
    return issue(r, root->network, buf_view(&ca), choose_file(o->ca_key, config, JOIN_CA_KEY).text, d, err);
}

int join_device_certify(struct remote *r, const struct document *root, const char *config, const struct device *d,
                        const struct join_device_options *o, struct err *err)
{
    struct err why = {0};
    int rc = join_device_issue(r, root, config, d, o, &why);
    const bool is_left_for_later = (rc == ERR_KEYS || rc == ERR_NOT_FOUND) && o->ca_certificate == NULL;
    if (!is_left_for_later)
        return rc == 0 ? 0 : err_set(err, rc, "%s", why.text);

    (void)fprintf(stderr,
                  "enfilade: no certificate was issued for %s, because %s. Once the change is in force, the holder of "
                  "a device CA runs `enfilade device certify %s`\n",
                  d->id, why.text, d->id);
    join_device_mark_uncertified(r, d);
    return 0;
}

/* ---- devices that were left without one */

void join_device_mark_uncertified(struct remote *r, const struct device *d)
{
    (void)!join_items_put(r, join_items_topic(d->key_hash, "uncertified"), bytes_str(d->id), UNCERTIFIED_MS,
                          &(struct err){0});
}

static int compare_topic(const void *topic, const void *item)
{
    return strcmp(topic, ((const struct remote_item *)item)->topic);
}

static bool has_item(const struct remote_items *requests, const struct device *d, const char *part)
{
    const struct join_topic topic = join_items_topic(d->key_hash, part);
    return requests->count > 0 &&
           bsearch(topic.text, requests->at, requests->count, sizeof(*requests->at), compare_topic) != NULL;
}

/* The mark outlives the certificate's item, so it counts only beside the keys, which a workload posts while it waits.
 */
bool join_device_lacks_certificate(const struct remote_items *requests, const struct device *d)
{
    return has_item(requests, d, "uncertified") && has_item(requests, d, "keys") &&
           !has_item(requests, d, "certificate");
}
