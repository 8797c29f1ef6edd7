/* enroll: device keys and certificates. */
#include "orchestrator/admin/join/enroll.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/minmax.h"
#include "common/base/value_text.h"
#include "common/base/yaml.h"
#include "common/documents/devices.h"
#include "common/documents/parts_files.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/client/join/identity_files.h"
#include "orchestrator/documents/depot.h"
#include <string.h>
#include <unistd.h>

#define PEM_MAX (64u * 1024u)
#define SLACK_MS (10ull * 60 * 1000) /* valid a little before now: clocks differ */

/* A certificate ends with its CA at the latest, because it would not verify after that. */
static int choose_end(struct bytes ca, uint64_t now, uint64_t span_ms, uint64_t *ret_ms, struct err *err)
{
    uint64_t from, to;
    if (certificate_times(ca, &from, &to) != 0)
        return err_set(err, ERR_CONFIG, "the device CA's dates cannot be read");

    if (to <= now)
        return err_set(err, ERR_CONFIG, "the device CA expired at %s: sign a root document with another one",
                       time_text(to).text);
    *ret_ms = min_u64(to, now + span_ms);
    return 0;
}

int enroll_issue(struct bytes ca, const char *ca_key, const char *id, struct bytes spki, uint64_t span_ms,
                 bool needs_inventory, struct buf *ret_der, struct err *err)
{
    void *key = NULL;
    uint64_t now = now_ms(), end = 0;
    const char *unit = needs_inventory ? CERTIFICATE_INVENTORY_UNIT : NULL;
    buf_init(ret_der, PEM_MAX);
    TRY(choose_end(ca, now, span_ms, &end, err));

    int rc = identity_key_load(ca_key, &key, err);
    if (rc == 0)
        rc = identity_device(key, ca, spki, id, unit, now - SLACK_MS, end, ret_der, err);
    if (rc == ERR_KEYS)
        (void)err_set(err, rc, "%s is not the key of the device CA's certificate; name the CA's key", ca_key);
    if (rc == 0)
        rc = certificate_check_device(ca, buf_view(ret_der), err);

    identity_key_free(key);
    return rc;
}

static int certify(struct bytes ca, const char *ca_key, const char *id, struct bytes spki, bool needs_inventory,
                   const char *out_certificate, struct err *err)
{
    CLEANUP(buf_done) struct buf leaf;
    TRY(enroll_issue(ca, ca_key, id, spki, ENROLL_CERTIFICATE_MS, needs_inventory, &leaf, err));
    return identity_files_save_certificate(buf_view(&leaf), out_certificate, err);
}

static int certify_by_file(const char *ca_certificate, const char *ca_key, const char *id, struct bytes spki,
                           const char *out_certificate, struct err *err)
{
    CLEANUP(buf_done) struct buf ca;
    TRY(identity_cert_load(ca_certificate, &ca, err));
    return certify(buf_view(&ca), ca_key, id, spki, false, out_certificate, err);
}

/* The old certificate must come from this CA, or the inventory must list its name and key. Otherwise anybody could
 * get a certificate by presenting a self-made one for renewal. */
static int check_known(struct bytes ca, struct bytes old, const char *id, const char *path,
                       const struct document *inventory, struct err *err)
{
    uint8_t key_hash[HASH_LEN];
    if (identity_issued(ca, old) == 0)
        return 0;

    struct device d;
    int rc = ERR_NOT_FOUND;
    if (identity_cert_key_hash(old, key_hash) == 0)
        rc = devices_by_key(inventory, key_hash, &d, err);
    if (rc == ERR_DOCUMENTS || (rc == 0 && str_equal(d.id, id)))
        return rc;

    if (inventory != NULL)
        return err_set(err, ERR_DEVICE, "%s: no workload %s with this key is enrolled: run `enfilade device enroll`",
                       path, id);
    return err_set(err, ERR_DEVICE,
                   "%s: another CA issued it: name that CA, or give the current inventory with --inventory", path);
}

int enroll_renew(const char *ca_certificate, const char *ca_key, const char *certificate,
                 const struct document *inventory, const char *out_certificate, struct err *err)
{
    CLEANUP(buf_done) struct buf ca;
    TRY(identity_cert_load(ca_certificate, &ca, err));
    CLEANUP(buf_done) struct buf old;
    TRY(identity_cert_load(certificate, &old, err));

    char id[CERTIFICATE_NAME_MAX + 1];
    CLEANUP(buf_done) struct buf spki = {.max = PEM_MAX};
    if (certificate_name(buf_view(&old), id) != 0 || certificate_spki(buf_view(&old), &spki) != 0)
        return err_set(err, ERR_CONFIG, "%s: not a workload's certificate", certificate);

    TRY(check_known(buf_view(&ca), buf_view(&old), id, certificate, inventory, err));
    return certify(buf_view(&ca), ca_key, id, buf_view(&spki), certificate_needs_inventory(buf_view(&old)),
                   out_certificate, err);
}

int enroll_new_key(const char *ca_certificate, const char *ca_key, const char *id, const char *out_certificate,
                   const char *out_key, uint8_t ret_key_hash[HASH_LEN], struct err *err)
{
    void *key = NULL;
    CLEANUP(buf_done) struct buf spki = {.max = 1024};
    int rc = identity_key_new(&key);
    if (rc == 0)
        rc = identity_spki(key, &spki);
    if (rc != 0)
        err_set(err, rc, "cannot generate the workload's key");

    if (rc == 0)
        rc = identity_key_save(key, out_key, err);
    if (rc == 0) {
        rc = certify_by_file(ca_certificate, ca_key, id, buf_view(&spki), out_certificate, err);
        if (rc != 0)
            (void)unlink(out_key); /* would be in the way of the next try */
    }
    if (rc == 0)
        identity_spki_hash(key, ret_key_hash);

    identity_key_free(key);
    return rc;
}

int enroll_key_hash(const char *certificate, uint8_t ret_key_hash[HASH_LEN], struct err *err)
{
    CLEANUP(buf_done) struct buf der;
    TRY(identity_cert_load(certificate, &der, err));
    if (identity_cert_key_hash(buf_view(&der), ret_key_hash) != 0)
        return err_set(err, ERR_FORMAT, "%s: the certificate's key cannot be read", certificate);
    return 0;
}

int enroll_read_inventory(const char *path, struct document **ret, struct err *err)
{
    *ret = NULL;
    CLEANUP(buf_done) struct buf note;
    TRY(cli_read_note(path, &note, err));

    struct bytes text;
    TRY(note_text(buf_view(&note), &text, err));
    TRY(document_parse(text, path, ret, err));
    if ((*ret)->type != DOCUMENT_INVENTORY) {
        document_unref(*ret);
        *ret = NULL;
        return err_set(err, ERR_USAGE, "%s is not an inventory", path);
    }

    parts_search_near((*ret)->parts, path);
    return 0;
}
