/* enrollee: finds the workload's files, and reads its keys and boot measurements. */
#include "orchestrator/cli/enroll/enrollee.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/net/certificate.h"
#include "common/net/identity.h"
#include "orchestrator/attest/settings.h"
#include "orchestrator/attest/tpm.h"
#include "orchestrator/base/workload_files.h"
#include "orchestrator/cli/enroll/key_group.h"
#include "orchestrator/client/join/identity_files.h"
#include "orchestrator/client/join/join_defaults.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define INSTALLED "/etc/enfilade"
#define PCR(index) (UINT32_C(1) << (index))

/* ---- files */

static int read_config(struct enrollee *e, struct err *err)
{
    TRY(config_load(e->config_path.text, &e->config, err));
    const struct client_config *c = e->config;

    if (c->is_connected)
        return err_set(err, ERR_USAGE, "%s belongs to a person, not to a workload: name another directory with --dir",
                       e->config_path.text);
    if (e->options->for_image != NULL && c->host == NULL)
        return err_set(err, ERR_USAGE, "%s belongs to one host, not to an image: name another directory with --dir",
                       e->config_path.text);
    if (e->options->is_guest && (c->host != NULL || c->device_key != NULL))
        return err_set(err, ERR_USAGE, "%s belongs to an enrolled workload: name another directory with --dir",
                       e->config_path.text);
    if (e->options->for_image != NULL)
        return 0;

    if (c->host != NULL)
        TRY(file_make_folder(c->host, 0700, err));
    if (c->device_key != NULL) {
        words_copy(e->key.text, PATH_MAX, c->device_key);
        words_copy(e->certificate.text, PATH_MAX, c->device_certificate);
    }
    if (c->documents != NULL)
        words_copy(e->documents.text, PATH_MAX, c->documents);
    return 0;
}

static int check_tcti(const char *tcti, struct err *err)
{
    if (tcti != NULL && tcti[strcspn(tcti, "\"\\\n")] != '\0')
        return err_set(err, ERR_USAGE, "--tcti must not contain quotes, backslashes or line breaks");
    return 0;
}

/* The commands of a node on this host lock the same directory with flock, and must run while this one waits for that
 * node. Record locks are independent of flock. A directory takes only shared ones, so this looks for a second holder.
 */
static int lock_directory(struct enrollee *e, struct err *err)
{
    const char *directory = e->directory.text;
    struct flock own = {.l_type = F_RDLCK}, other = {.l_type = F_WRLCK};
    e->lock = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (e->lock < 0)
        return file_fault(directory, errno, "opened", err);
    if (fcntl(e->lock, F_OFD_SETLK, &own) != 0 || fcntl(e->lock, F_OFD_GETLK, &other) != 0)
        return file_fault(directory, errno, "locked", err);

    if (other.l_type != F_UNLCK)
        return err_set(err, ERR_BUSY, "another `enfilade enroll` is running in %s: let it finish, or stop it",
                       directory);
    return 0;
}

int enrollee_open(struct enrollee_options *o, struct enrollee *ret, struct err *err)
{
    const char *directory = o->dir != NULL ? o->dir : INSTALLED;
    *ret = (struct enrollee){.options = o, .lock = -1};
    join_workload_init(&ret->workload);

    if (o->dir == NULL && getuid() != 0)
        return err_set(err, ERR_USAGE, "run this as root, or name a directory with --dir");
    TRY(check_tcti(o->tpm.tcti, err));

    const bool is_private = o->dir != NULL && o->for_image == NULL && !o->is_guest;
    TRY(file_make_folder(directory, is_private ? 0700 : 0755, err));
    if (realpath(directory, ret->directory.text) == NULL)
        return file_fault(directory, errno, "opened", err);
    directory = ret->directory.text;

    ret->config_path = path_in(directory, "client.yaml");
    ret->key = path_in(directory, CONFIG_DEVICE_KEY);
    ret->certificate = path_in(directory, CONFIG_DEVICE_CERTIFICATE);
    ret->documents = path_in(directory, CONFIG_DOCUMENTS); /* a node on this host has `documents` */

    TRY(lock_directory(ret, err));
    if (path_exists(directory, "client.yaml"))
        TRY(read_config(ret, err));
    return 0;
}

void enrollee_close(struct enrollee *e)
{
    enrollee_drop_self_signed(e);
    if (e->options != NULL)
        tpm_close(e->options->tpm.kept);
    for (size_t i = 0; i < ENROLLEE_KEPT_MAX; i++)
        document_unref(e->kept[i]);
    config_free(e->config);
    join_workload_done(&e->workload);
    if (e->lock >= 0)
        (void)close(e->lock);
}

/* ---- keys */

static int choose_name(struct enrollee *e, struct err *err)
{
    const char *given = e->options->name;
    char certified[CERTIFICATE_NAME_MAX + 1] = "";
    CLEANUP(buf_done) struct buf der = {0};
    if (identity_cert_load(e->certificate.text, &der, NULL) != 0 || certificate_name(buf_view(&der), certified) != 0)
        certified[0] = '\0';

    if (given == NULL && certified[0] == '\0')
        return join_defaults_name("--name", e->workload.keys.id, err);
    if (given != NULL && certified[0] != '\0' && !str_equal(given, certified))
        return err_set(err, ERR_USAGE,
                       "this machine already has a certificate for another name. To enrol it again as %s, remove %s "
                       "and %s",
                       given, e->certificate.text, e->key.text);

    TRY(cli_value(text_name(given != NULL ? given : certified, "--name", err), err));
    WORDS_COPY(e->workload.keys.id, given != NULL ? given : certified);
    return 0;
}

static int parse_pcrs(const char *text, uint32_t *ret_mask, struct err *err)
{
    for (const char *at = text; *at >= '0' && *at <= '9'; at++) {
        char *end = NULL;
        unsigned long index = strtoul(at, &end, 10);
        if (index >= JOIN_WORKLOAD_PCR_COUNT || (*end != ',' && *end != '\0'))
            break;

        *ret_mask |= PCR(index);
        if (*end == '\0')
            return 0;
        at = end;
    }
    return err_set(err, ERR_USAGE, "--pcrs: list numbers below %u, such as 4,7,11,12,13", JOIN_WORKLOAD_PCR_COUNT);
}

/* `required` is 0 for the default. */
static int copy_pcrs(struct tpm *tpm, uint32_t required, struct buf *out, struct err *err)
{
    struct join_pcrs pcrs;
    TRY(join_defaults_pcrs(tpm, required, &pcrs, err));
    if (pcrs.has_added_pcr2)
        (void)fputs("enfilade: PCR 4 does not hold the boot program, so the request lists PCR 2 too\n", stderr);

    for (unsigned i = 0; i < JOIN_WORKLOAD_PCR_COUNT; i++)
        if ((pcrs.chosen & PCR(i)) != 0) {
            buf_u8(out, (uint8_t)i);
            buf_put(out, BYTES_OF(pcrs.values[i]));
        }
    return 0;
}

static int read_pcrs(struct enrollee *e, struct err *err)
{
    struct enrollee_options *o = e->options;
    uint32_t required = 0;
    if (o->pcrs != NULL)
        TRY(parse_pcrs(o->pcrs, &required, err));

    TRY(tpm_open(o->tpm.tcti, o->tpm.ak, &o->tpm.kept, err));
    int rc = tpm_check_banks(o->tpm.kept, err);
    if (rc == ERR_EVIDENCE && o->pcrs != NULL) { /* the policy may read another bank */
        (void)fprintf(stderr, "enfilade: warning: %s\n", err->text);
        *err = (struct err){0};
        rc = 0;
    }
    TRY(rc);
    return copy_pcrs(o->tpm.kept, required, &e->workload.pcrs, err);
}

static const char *const *find_attester(const struct enrollee *e, const char *kind)
{
    for (size_t i = 0; e->config != NULL && i < e->config->attester_count; i++) {
        const char *const *settings = (const char *const *)e->config->attesters[i];
        if (str_equal(settings_text(settings, "kind", ""), kind))
            return settings;
    }
    return NULL;
}

/* A workload that was enrolled without an attester, or that names only other hardware, sends no quotes. */
static bool does_without_tpm(const struct enrollee *e)
{
    if (e->config == NULL || enrollee_lists_tpm(e))
        return false;
    if (e->config->attester_count == 0)
        return path_is_file(e->certificate.text);
    return find_attester(e, "auto") == NULL;
}

static void find_tpm(struct enrollee *e)
{
    struct tpm_proof_options *o = &e->options->tpm;
    const char *const *configured = find_attester(e, "tpm2");
    if (o->tcti != NULL)
        return;

    if (configured != NULL) {
        o->tcti = settings_text(configured, "device", TPM_DEVICE_DEFAULT);
        o->ak = o->ak != NULL ? o->ak : settings_at(configured, "key", 0);
    } else if (!does_without_tpm(e)) {
        o->tcti = join_defaults_tcti();
    }
}

static bool has_tpm_options(const struct enrollee_options *o)
{
    const struct tpm_proof_options *tpm = &o->tpm;
    return tpm->ak != NULL || tpm->ek != NULL || tpm->ek_cert != NULL || tpm->software || o->pcrs != NULL;
}

static int read_tpm(struct enrollee *e, struct err *err)
{
    const struct tpm_proof_options *o = &e->options->tpm;
    TRY(check_tcti(o->tcti, err));
    if (e->config != NULL && e->config->host != NULL && e->config->attester_count == 0)
        return err_set(err, ERR_CONFIG,
                       "the image's client.yaml has no attester, so its programs cannot use this TPM: make the image "
                       "again with `enroll --for-image` and --tcti");

    TRY(read_pcrs(e, err));
    TRY(tpm_proof_request(o, &e->workload.keys, err));
    join_workload_row(&e->workload, &e->row);
    return 0;
}

static int read_requested_tpm(struct enrollee *e, struct err *err)
{
    if (e->options->is_key_only)
        return err_set(err, ERR_USAGE, "--key-only cannot be combined with --tcti or another TPM option");

    find_tpm(e);
    if (e->options->tpm.tcti == NULL)
        return err_set(err, ERR_USAGE, "the TPM options require --tcti");
    return read_tpm(e, err);
}

int enrollee_read_keys(struct enrollee *e, struct err *err)
{
    void *key = NULL;
    TRY(choose_name(e, err));
    e->asks_for_tpm = e->options->tpm.tcti != NULL || has_tpm_options(e->options);
    if (e->asks_for_tpm)
        TRY(read_requested_tpm(e, err));

    TRY(key_group_prepare_key((struct key_group_files){&e->key, &e->documents, &e->directory}, e->options->group, err));
    TRY(workload_files_load_key(e->key.text, &key, err));
    int rc = identity_spki(key, &e->workload.keys.spki);
    identity_key_free(key);
    if (rc != 0)
        return err_plain(err, rc);

    join_workload_row(&e->workload, &e->row);
    return 0;
}

int enrollee_read_default_tpm(struct enrollee *e, struct err *err)
{
    if (e->workload.keys.ak.len > 0 || e->options->is_key_only)
        return 0;

    find_tpm(e);
    const int rc = e->options->tpm.tcti != NULL ? read_tpm(e, err) : 0;
    if (rc != 0 && !e->is_listed)
        return err_wrap(err, rc, "this machine's TPM cannot be enrolled (--key-only does without it)");
    return rc;
}

bool enrollee_lists_tpm(const struct enrollee *e)
{
    return !bytes_is_zero(BYTES_OF(e->listed.ak_hash));
}

static int read_ak_hash(const struct tpm_proof_options *o, uint8_t ret[HASH_LEN], struct err *err)
{
    struct tpm *tpm = NULL;
    CLEANUP(enroll_file_done) struct enroll_file keys;
    enroll_file_init(&keys);
    TRY(check_tcti(o->tcti, err));
    TRY(tpm_open(o->tcti, o->ak, &tpm, err));
    const int rc = tpm_ak(tpm, &keys.ak, err);
    tpm_close(tpm);

    sha256(buf_view(&keys.ak), ret);
    return rc;
}

int enrollee_check_tpm(struct enrollee *e, struct err *err)
{
    struct tpm_proof_options *o = &e->options->tpm;
    if (!enrollee_lists_tpm(e))
        return 0;

    find_tpm(e);
    if (o->tcti == NULL)
        return err_set(
            err, ERR_DEVICE,
            "the network lists %s with a TPM, and none was found. Enable it, or name it with --tcti. If this is "
            "another machine: " TPM_PROOF_NEW_MACHINE,
            e->row.id);
    const int rc = e->workload.keys.ak.len == 0 ? read_ak_hash(o, e->row.ak_hash, err) : 0;
    if (rc != 0)
        return err_wrap(err, rc, "the enrolled TPM of %s cannot be checked", e->row.id);

    if (hash_equal(e->listed.ak_hash, e->row.ak_hash)) {
        o->software = true; /* whoever enrolled it has decided that */
        return 0;
    }
    if (hash_equal(e->listed.ek_hash, e->row.ek_hash))
        return err_set(err, ERR_DEVICE,
                       "the network lists %s with another attestation key of this TPM: give the same --ak", e->row.id);
    return err_set(
        err, ERR_DEVICE,
        "the network lists %s with another TPM or attestation key, so the nodes refuse this one. Its files are %s "
        "and %s. " TPM_PROOF_NEW_MACHINE,
        e->row.id, e->key.text, e->certificate.text);
}

/* ---- the certificate */

static bool has_own_name_and_key(const struct enrollee *e, struct bytes der)
{
    char name[CERTIFICATE_NAME_MAX + 1];
    uint8_t key_hash[HASH_LEN];
    return identity_cert_key_hash(der, key_hash) == 0 && hash_equal(key_hash, e->row.key_hash) &&
           certificate_name(der, name) == 0 && str_equal(name, e->row.id);
}

/* identity_enrolled makes certificates that are valid from 1970, which no CA does. */
static bool has_self_signed(const struct enrollee *e)
{
    uint64_t from_ms = 0, to_ms = 0;
    CLEANUP(buf_done) struct buf der = {0};
    return identity_cert_load(e->certificate.text, &der, NULL) == 0 && has_own_name_and_key(e, buf_view(&der)) &&
           certificate_times(buf_view(&der), &from_ms, &to_ms) == 0 && from_ms == 0;
}

int enrollee_sign_certificate(struct enrollee *e, struct err *err)
{
    void *key = NULL;
    if (e->self_signed.text[0] != '\0' || has_self_signed(e))
        return 0;

    CLEANUP(buf_done) struct buf der = {0};
    TRY(workload_files_load_key(e->key.text, &key, err));
    const int rc = identity_enrolled(key, e->row.id, CERTIFICATE_INVENTORY_UNIT, &der, err);
    identity_key_free(key);
    TRY(rc);

    (void)snprintf(e->self_signed.text, PATH_MAX, "%.*s.new", PATH_MAX - 5, e->certificate.text);
    return identity_files_save_certificate(buf_view(&der), e->self_signed.text, err);
}

void enrollee_drop_self_signed(struct enrollee *e)
{
    if (e->self_signed.text[0] != '\0')
        (void)unlink(e->self_signed.text);
    e->self_signed.text[0] = '\0';
}

bool enrollee_accepts_certificate(const struct enrollee *e, const struct document *root, struct bytes der)
{
    if (!has_own_name_and_key(e, der))
        return false;

    for (size_t i = 0; i < root->root.device_ca_count; i++) {
        const struct certificate *ca = &root->root.device_cas[i];
        if (certificate_check_device(BYTES(ca->der, ca->len), der, &(struct err){0}) == 0)
            return true;
    }
    return false;
}

bool enrollee_has_certificate(const struct enrollee *e, const struct document *root)
{
    CLEANUP(buf_done) struct buf der = {0};
    return identity_cert_load(e->certificate.text, &der, NULL) == 0 &&
           enrollee_accepts_certificate(e, root, buf_view(&der));
}
