/* join_device: posts challenges and polls for their answers; issues and posts a certificate. */
#include "orchestrator/admin/join/join_device.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/macros.h"
#include "common/documents/parts_files.h"
#include "common/net/identity.h"
#include "orchestrator/admin/join/enroll.h"
#include "orchestrator/admin/join/join_ca.h"
#include "orchestrator/client/join/join_items.h"
#include "orchestrator/client/join/join_workload.h"
#include "orchestrator/client/join/tpm_proof.h"
#include "orchestrator/client/path.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ANSWER_WAIT_MS 30000u
#define QUIET_MS 5000u /* before the user is told what the command waits for */
#define CROWD_WAIT_MS (JOIN_ITEMS_POLL_MS_MAX + ANSWER_WAIT_MS)
#define CROWD_MIN 16u /* so many workloads behind one address find the nodes busy, and poll less often */
#define BATCH_MAX 64u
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
    struct err refusal;     /* why no challenge could be made */
    bool lacks_certificate; /* that is the reason */
};

/* The row does not cover the EK's certificates, so a request with wrong ones must not hide the right one. */
static bool make_challenge(struct search *s)
{
    enroll_file_done(&s->challenge);
    enroll_file_init(&s->challenge);
    s->lacks_certificate = s->tpm->roots.count > 0 && s->found->keys.ek_certificates.len == 0;
    return tpm_proof_challenge(s->tpm, &s->found->keys, &s->challenge, &s->secret, &s->refusal) == 0;
}

static bool has_keys_of_row(void *arg, struct bytes body)
{
    struct search *s = arg;
    struct device d;

    join_workload_done(s->found);
    join_workload_init(s->found);
    if (join_workload_parse(body, s->network, s->found, &(struct err){0}) != 0)
        return false;

    /* Anybody can post a request, so only one with exactly the name and the keys of the row is accepted. */
    join_workload_row(s->found, &d);
    if (!hash_equal(d.key_hash, s->wanted->key_hash) || !str_equal(d.id, s->wanted->id))
        return false;
    if (s->tpm == NULL)
        return true;

    if (!hash_equal(d.ak_hash, s->wanted->ak_hash) || !hash_equal(d.ek_hash, s->wanted->ek_hash))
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
    const struct tpm_proof_options tpm = {.roots = o->ek_roots, .is_quiet = true};
    struct search s = {.network = r->network, .wanted = &p->device, .tpm = &tpm, .found = &w};

    TRY(secret_setup(err));
    join_workload_init(&w);
    enroll_file_init(&s.challenge);
    int rc = post_challenge(r, &s, p->expected, &p->why);
    secret_free(s.secret);
    enroll_file_done(&s.challenge);
    join_workload_done(&w);

    if (rc == 0) /* until an answer arrives */
        p->why = (struct err){.code = ERR_DEADLINE};
    if (rc == ERR_EVIDENCE && s.lacks_certificate) {
        (void)fprintf(stderr,
                      "enfilade: no vendor certifies the TPM of %s, so it counts as absent. To accept it anyway, add "
                      "it in a change of its own, without --ek-roots\n",
                      p->device.id);
        return 0;
    }

    const bool is_absent = rc == ERR_NOT_FOUND && s.refusal.code == 0;
    if (rc != 0 && !is_absent)
        return err_set(err, rc, "%s", p->why.text);
    return 0;
}

static bool is_awaited(const struct join_proof *p)
{
    return !p->is_proven && p->why.code == ERR_DEADLINE;
}

/* The hash in the listing is enough, because only somebody who knows the answer can compute it. The topic does not
 * matter, because the answer is derived from the device's name and key. */
static bool has_answer(const struct remote_items *requests, const struct join_proof *p)
{
    uint8_t hash[HASH_LEN];
    sha256(BYTES_OF(p->expected), hash);
    for (size_t i = 0; i < requests->count; i++)
        if (hash_equal(requests->at[i].hash, hash))
            return true;
    return false;
}

struct answers {
    size_t new_count, awaited_count;
    size_t request_count; /* of all workloads that have posted their keys, and so may be polling */
    struct err failure;   /* of the listing */
};

static struct answers read_answers(struct remote *r, struct join_proof *proofs, size_t count)
{
    struct answers a = {.new_count = 0};
    CLEANUP(remote_items_done) struct remote_items requests;
    (void)!remote_items_list(r, "request/", false, &requests, &a.failure);
    for (size_t i = 0; i < requests.count; i++)
        a.request_count += strstr(requests.at[i].topic, "/keys") != NULL;

    for (struct join_proof *p = proofs; p < proofs + count; p++) {
        if (is_awaited(p) && has_answer(&requests, p)) {
            (void)fprintf(stderr, "enfilade: the TPM of %s holds its attestation key\n", p->device.id);
            p->is_proven = true;
            a.new_count++;
        }
        a.awaited_count += is_awaited(p);
    }
    return a;
}

static int await_answers(struct remote *r, struct join_proof *proofs, size_t count, struct err *err)
{
    uint64_t news_ms = clock_system_monotonic_ms();
    unsigned wait_ms = ANSWER_WAIT_MS;
    bool has_explained = false;
    for (;;) {
        const struct answers a = read_answers(r, proofs, count);
        const uint64_t now = clock_system_monotonic_ms();
        if (a.awaited_count == 0)
            return 0;

        if (a.new_count > 0)
            news_ms = now;
        if (a.request_count >= CROWD_MIN)
            wait_ms = CROWD_WAIT_MS;

        if (!has_explained && now - news_ms >= QUIET_MS) {
            (void)fputs("enfilade: waiting for the TPM of each new workload, where `enroll` must be running\n", stderr);
            has_explained = true;
        }

        const bool is_over = now - news_ms >= wait_ms;
        if (is_over && a.failure.code != 0)
            return err_set(err, a.failure.code, "the TPMs' answers cannot be read: %s", a.failure.text);
        if (is_over)
            break;
        (void)usleep(wait_ms * 10); /* a hundredth of the wait */
    }

    for (struct join_proof *p = proofs; p < proofs + count; p++)
        if (is_awaited(p))
            (void)err_set(&p->why, ERR_DEADLINE,
                          "the TPM of %s gave no correct answer within %u s: check that `enfilade enroll` is running "
                          "there, and whether it reports that its TPM or the nodes have refused. To enrol only its "
                          "key, give it --key-only",
                          p->device.id, wait_ms / 1000);
    return 0;
}

int join_device_prove(struct remote *r, struct join_proof *proofs, size_t count, const struct join_device_options *o,
                      struct err *err)
{
    size_t challenge_count = 0;
    for (size_t i = 0; i < count; i++) {
        struct join_proof *p = &proofs[i];
        p->is_proven = bytes_is_zero(BYTES_OF(p->device.ak_hash)) && bytes_is_zero(BYTES_OF(p->device.ek_hash));
        if (p->is_proven)
            continue;

        TRY(challenge(r, p, o, err));
        challenge_count++;
        if (challenge_count % BATCH_MAX == 0) /* the first answers may expire before the last challenge is made */
            (void)read_answers(r, proofs, i + 1);
    }
    if (challenge_count == 0)
        return 0;

    TRY(await_answers(r, proofs, count, err));
    if (o->ek_roots.count == 0)
        (void)fprintf(stderr, "enfilade: warning: nothing proves that %s genuine; give --ek-roots\n",
                      challenge_count == 1 ? "this TPM is" : "these TPMs are");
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
        WORDS_COPY(p.text, given);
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
    if (root->root.admits_enrolled_keys)
        return 0;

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

static bool has_item(const struct remote_items *requests, const struct device *d, const char *part)
{
    return requests->count > 0 && join_items_first(requests, join_items_topic(d->key_hash, part)) != NULL;
}

/* The mark outlives the certificate's item, so it counts only beside the keys, which a workload posts while it waits.
 */
bool join_device_lacks_certificate(const struct remote_items *requests, const struct device *d)
{
    return has_item(requests, d, "uncertified") && has_item(requests, d, "keys") &&
           !has_item(requests, d, "certificate");
}
