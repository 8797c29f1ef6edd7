/* init: makes the PIN, two tokens, all keys and the identity certificate of a new node; later other keys. */
#include "node/tokend/init.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/duration.h"
#include "common/base/file.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/net/identity.h"
#include "node/tokend/canary.h"
#include "node/tokend/door.h"
#include "node/tokend/leaf.h"
#include "node/tokend/provision.h"
#include "node/tokend/softhsm.h"
#include "node/tokend/token_pkey.h"
#include "node/tokend/vault.h"
#include "proto/key_places.h"
#include <errno.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define IDENTITY_BACK_MS (5ull * 60 * 1000) /* clocks differ */

static int make_folder(const char *path, struct err *err)
{
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return err_errno(err, ERR_IO, path);
    if (access(path, W_OK) != 0)
        return err_set(err, ERR_IO, "%s is not writable; choose another directory with --out", path);
    return 0;
}

/* ---- the public files */

/* Never overwrites. A file that exists with the same text is left from an interrupted init, and is accepted. */
static int put_file(const char *path, struct bytes text, struct err *err)
{
    CLEANUP(buf_done) struct buf there;
    int rc = file_read(path, 64 * 1024, &there, err);
    if (rc == ERR_NOT_FOUND)
        return file_write(path, text, 0644, err);
    if (rc == 0 && bytes_equal(buf_view(&there), text))
        return 0;
    return provision_check_absent(path, err);
}

int init_write_public(const struct tokend_config *c, const struct keys *k, const char *path, struct err *err)
{
    static const struct {
        const char *name;
        enum key key;
    } rows[] = {
        {"kem", KEY_KEM},       {"seal", KEY_SEAL},         {"peer", KEY_PEER},           {"log", KEY_LOG},
        {"mirror", KEY_MIRROR}, {"next_kem", KEY_NEXT_KEM}, {"next_seal", KEY_NEXT_SEAL}, {"next_peer", KEY_NEXT_PEER}};

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, 4096);
    buf_printf(&text, "name: %s\nprofile: %llu\n", c->node, (unsigned long long)c->dialect.profile);
    for (size_t i = 0; i < COUNT_OF(rows) && (rows[i].key < KEY_COUNT || k->has_next); i++) {
        buf_printf(&text, "%s: ", rows[i].name);
        buf_base64(&text, keys_public(k, rows[i].key));
        buf_str(&text, "\n");
    }

    if (!buf_ok(&text))
        return err_nomem(err);
    return put_file(path, buf_view(&text), err);
}

/* A new certificate of the identity key, as PEM. */
static int self_sign(const struct tokend_config *c, void *pkey, struct buf *ret_pem, struct err *err)
{
    uint64_t now = clock_system_now_ms();
    CLEANUP(buf_done) struct buf der;
    buf_init(&der, 8 * 1024);
    TRY(identity_self_signed(pkey, c->node, now - IDENTITY_BACK_MS, IDENTITY_NO_END_MS, &der, err));

    if (identity_cert_to_pem(buf_view(&der), ret_pem) != 0)
        return err_nomem(err);
    return 0;
}

static int certify(const struct tokend_config *c, const struct keys *k, struct buf *ret_pem, struct err *err)
{
    struct tokend_config mine;
    struct leaf_key *key = NULL;
    struct secret *pin = NULL;

    TRY(pkcs11_pin(c->pin_file, &pin, err));
    int rc = softhsm_copy(c, &mine, err);
    if (rc == 0)
        rc = leaf_key_open(&mine, pin, k->public[KEY_IDENTITY], &key, err);
    secret_free(pin);

    if (rc == 0)
        rc = self_sign(c, leaf_key_pkey(key), ret_pem, err);
    leaf_key_close(key);
    softhsm_drop(c, getpid());
    return rc;
}

/* The certificate that an interrupted init left, if it is of this key. */
static int take_certificate(const char *path, const struct keys *k, struct buf *ret_pem, struct err *err)
{
    TRY(file_read(path, ret_pem->max, ret_pem, err));

    uint8_t want[HASH_LEN], got[HASH_LEN];
    CLEANUP(buf_done) struct buf der;
    buf_init(&der, 8 * 1024);
    ec_point_spki_hash(k->public[KEY_IDENTITY], want);
    bool is_ours = identity_cert_from_pem(buf_view(ret_pem), &der, err) == 0 &&
                   identity_cert_key_hash(buf_view(&der), got) == 0 && hash_equal(want, got);
    if (!is_ours)
        return provision_check_absent(path, err);
    return 0;
}

/* The configured path is written last, because that file marks init as finished. */
static int write_identity(const struct tokend_config *c, const struct keys *k, const char *out, struct err *err)
{
    CLEANUP(buf_done) struct buf pem;
    buf_init(&pem, 16 * 1024);
    if (access(out, F_OK) == 0)
        TRY(take_certificate(out, k, &pem, err));
    else
        TRY(certify(c, k, &pem, err));

    TRY(put_file(out, buf_view(&pem), err));
    return put_file(c->identity, buf_view(&pem), err);
}

/* Writes the public files for the keys that a worker would find. */
static int write_files(const struct tokend_config *c, const char *public, const char *identity, struct err *err)
{
    struct vault v;
    int rc = vault_open(c, &v, err);
    vault_close(c, &v);

    if (rc != 0)
        return err_wrap(err, rc,
                        "%s exists, but its keys are not usable (to generate new ones, remove it and the tokens; for "
                        "an HSM partition, run init --existing)",
                        c->pin_file);

    TRY(init_write_public(c, &v.keys, public, err));
    return write_identity(c, &v.keys, identity, err);
}

static int open_to_write(const struct tokend_config *c, struct pkcs11 *p, struct err *err)
{
    struct secret *pin = NULL;
    TRY(pkcs11_load(c, p, err));
    TRY(pkcs11_pin(c->pin_file, &pin, err));
    int rc = pkcs11_login(p, c, pin, true, err);
    secret_free(pin);
    return rc;
}

int init_open_copy(const struct tokend_config *copy, enum pkcs11_token token, struct pkcs11 *p, bool *ret_is_in_copy,
                   struct err *err)
{
    TRY(open_to_write(copy, p, err));
    return softhsm_holds(copy, BYTES_OF(p->token[token].serial), ret_is_in_copy, err);
}

/* The keys of a node that was reset may still open its shares, so no new node may take them over. */
static int check_no_former_keys(struct pkcs11 *p, const char *reset_file, struct err *err)
{
    CLEANUP(buf_done) struct buf labels;
    buf_init(&labels, KEY_PLACES_MAX);
    TRY(keys_list(p, PKCS11_MAIN, "", &labels, err));
    if (!p->is_one_token)
        TRY(keys_list(p, PKCS11_LOG, "", &labels, err));
    if (!buf_ok(&labels))
        return err_nomem(err);

    for (size_t i = 0; i < labels.len; i++)
        if (labels.p[i] == '\n')
            labels.p[i] = ' ';
    if (labels.len > 0 && !mutant("FORMER_KEYS"))
        return err_set(err, ERR_CONFIG,
                       "the token has keys of a node that was reset. Use another token, or delete these with its "
                       "vendor's tool: %.*s",
                       PRINTF_BYTES(labels));

    if (unlink(reset_file) != 0)
        return err_errno(err, ERR_IO, reset_file);
    return 0;
}

/* reset_file is NULL unless the host was reset. */
static int complete_keys(const struct tokend_config *c, const char *reset_file, struct err *err)
{
    if (access(c->pin_file, F_OK) != 0)
        return err_set(err, ERR_CONFIG, "pin_file: write the token's PIN into %s, with mode 0400", c->pin_file);
    TRY(provision_log_token(c, err));

    struct vault v = {.stuck = false};
    struct keys keys;
    int lock = -1;
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = open_to_write(c, &v.p, err);
    if (rc == 0 && reset_file != NULL)
        rc = check_no_former_keys(&v.p, reset_file, err);
    if (rc == 0)
        rc = keys_create(&v.p, err);

    rc = provision_verify_keys(&v, rc, &keys, err);
    (void)syncfs(lock); /* SoftHSM does not sync its files */
    (void)close(lock);
    return rc;
}

int init_run(const struct tokend_config *c, const char *out, bool is_existing, struct err *err)
{
    char identity[TOKEND_PATH_MAX], public[TOKEND_PATH_MAX];
    TRY(file_join(out, "identity.pem", identity, sizeof(identity), err));
    TRY(file_join(out, "public.yaml", public, sizeof(public), err));

    TRY(make_folder(out, err));
    TRY(provision_check_absent(c->identity, err));
    TRY(secret_setup(err));

    char reset_file[TOKEND_PATH_MAX];
    TRY(file_join(out, KEY_PLACES_RESET_FILE, reset_file, sizeof(reset_file), err));
    const bool was_reset = access(reset_file, F_OK) == 0, has_pin = access(c->pin_file, F_OK) == 0;

    if (is_existing || (was_reset && has_pin)) {
        TRY(complete_keys(c, was_reset ? reset_file : NULL, err));
    } else if (!has_pin) {
        TRY(provision_check_absent(identity, err));
        TRY(provision_check_absent(public, err));
        TRY(provision_tokens(c, err));
    }

    TRY(provision_finish(c, err));
    return write_files(c, public, identity, err);
}

/* ---- another mirror or identity key */

struct replacement {
    const struct tokend_config *config;
    enum key key;
    struct vault vault;
    struct buf certificate; /* PEM, of a new identity key */
};

/* Uses the keys as a worker would. s: the new key while the old one still exists, or NULL. */
static int test_keys(struct replacement *job, const struct successor *s, struct err *err)
{
    struct vault *v = &job->vault;
    TRY(keys_load_with(&v->p, s, &v->keys, err));
    TRY(canary_run(v, err));
    if (job->key != KEY_IDENTITY)
        return 0;

    void *pkey = NULL;
    TRY(canary_signature(v, KEY_IDENTITY, err));
    TRY(token_pkey_new(v, v->keys.public[KEY_IDENTITY], &pkey, err));
    int rc = self_sign(job->config, pkey, &job->certificate, err);
    EVP_PKEY_free(pkey);
    return rc;
}

/* After another login, only what the token has stored is left. */
static int try_successor(struct replacement *job, struct successor *s, struct err *err)
{
    struct vault *v = &job->vault;
    TRY(keys_successor_create(&v->p, s, &v->keys, err));
    TRY(canary_signature(v, s->key, err));

    TRY(pkcs11_reload(&v->p, err));
    return test_keys(job, s, err);
}

static int replace_in_token(struct replacement *job, struct err *err)
{
    struct pkcs11 *p = &job->vault.p;
    struct successor s = {.key = job->key};
    int rc = try_successor(job, &s, err);
    int finished = keys_successor_finish(p, &s, rc == 0, rc == 0 ? err : NULL);
    if (rc != 0)
        return err_wrap(err, rc, "the old key is kept, because the token cannot make a new one work");
    TRY(finished);

    /* Check that only the new key is left. SoftHSM's session copies would count as further keys. */
    TRY(pkcs11_reload(p, err));
    return keys_load(p, &job->vault.keys, err);
}

static int replace_in_copy(struct replacement *job, struct err *err)
{
    TRY(keys_overwrite(&job->vault.p, job->key, err));
    return test_keys(job, NULL, err);
}

static int replace_key(struct replacement *job, struct err *err)
{
    const enum pkcs11_token token = job->key == KEY_MIRROR ? PKCS11_LOG : PKCS11_MAIN;
    struct pkcs11 *p = &job->vault.p;
    struct tokend_config copy;
    TRY(softhsm_copy_beside(job->config, &copy, err));

    bool is_in_copy = false;
    int rc = init_open_copy(&copy, token, p, &is_in_copy, err);
    if (rc == 0 && is_in_copy && p->token[token].is_softhsm)
        rc = replace_in_copy(job, err);
    else if (rc == 0)
        rc = replace_in_token(job, err);
    pkcs11_unload(p);

    if (rc == 0 && is_in_copy)
        rc = softhsm_exchange(job->config, &copy, err);
    softhsm_drop_beside(job->config);
    return rc;
}

/* public.yaml comes last: while it is not there, the same command may be given again. */
static int change_key(const struct tokend_config *c, enum key key, const char *public, struct err *err)
{
    TRY(provision_check_absent(public, err));

    struct replacement job = {.config = c, .key = key};
    int rc = replace_key(&job, err);
    if (rc == 0 && key == KEY_IDENTITY)
        rc = file_write(c->identity, buf_view(&job.certificate), 0644, err);
    buf_done(&job.certificate);
    TRY(rc);

    return init_write_public(c, &job.vault.keys, public, err);
}

int init_replace(const struct tokend_config *c, enum key key, const char *out, struct err *err)
{
    char public[TOKEND_PATH_MAX];
    TRY(file_join(out, "public.yaml", public, sizeof(public), err));
    TRY(make_folder(out, err));
    TRY(secret_setup(err));

    int lock = -1;
    TRY(softhsm_lock(c, true, &lock, err));
    int rc = door_clear(c->socket, err); /* a running tokend would keep using the old key */
    if (rc == 0)
        rc = change_key(c, key, public, err);
    (void)close(lock);
    return rc;
}
