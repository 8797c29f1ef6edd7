/* probe: tests each profile and each rule on key usage against a token. */
#include "node/tokend/probe.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/macros.h"
#include "node/tokend/canary.h"
#include "node/tokend/key_import.h"
#include "node/tokend/probe_trace.h"
#include "node/tokend/release.h"
#include "node/tokend/watchdog.h"
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MEASURE_MS 200
#define CALL_LIMIT_S 120
#define PROFILE_X963 2
#define LUNA_EDDSA 0x80000c03
#define VENDOR_KDF_COUNT 32

/* The mechanism numbers of RFC 3394 key wrap: the standard one, Luna's and CloudHSM's. */
static const CK_MECHANISM_TYPE key_wraps[] = {CKM_AES_KEY_WRAP, 0x80000170, 0x80002109};
static const uint64_t best_first[] = {3, 2, 1, DERIVE_PROFILE_HOST};
static const uint8_t any_ctx[HASH_LEN];

struct trial {
    const struct probe_options *options;
    struct probe *found;
    struct vault vault;
};

static void set_accept(struct trial *t, unsigned accept)
{
    t->vault.p.token[PKCS11_MAIN].accept = accept;
    t->vault.p.token[PKCS11_LOG].accept = accept;
}

/* Creating a key may reload the module, so all are created before any is loaded. */
static int create_keys(struct trial *t, enum key first, enum key last, struct err *err)
{
    for (enum key key = first; key <= last; key++)
        TRY(keys_trial_create(&t->vault.p, key, t->options->has_stored_keys, err));
    for (enum key key = first; key <= last; key++)
        TRY(keys_trial_load(&t->vault.p, key, &t->vault.keys, err));
    return 0;
}

static int try_ed25519(struct trial *t, struct err *err)
{
    TRY(create_keys(t, KEY_LOG, KEY_MIRROR, err));
    return canary_signatures(&t->vault, err);
}

static bool find_ed25519(struct trial *t)
{
    struct pkcs11 *p = &t->vault.p;
    if (try_ed25519(t, &t->found->why_no_ed25519) == 0)
        return true;

    if (!pkcs11_offers(&p->token[PKCS11_LOG], LUNA_EDDSA, CKF_SIGN))
        return false;
    p->dialect.eddsa = LUNA_EDDSA;
    if (try_ed25519(t, NULL) == 0)
        return true;
    p->dialect.eddsa = CKM_EDDSA;
    return false;
}

static int derive_any(struct vault *v, enum derived_use use, struct key_handle *ret)
{
    const struct derivation d = {v->p.dialect.profile, KEY_SEAL, v->keys.public[KEY_KEM], any_ctx, use};
    return release_ops_for(v)->derive(v, &d, ret, NULL);
}

static unsigned measure(struct vault *v)
{
    uint64_t begin_ms = clock_system_monotonic_ms(), spent_ms = 0, count = 0;
    for (struct key_handle key = {0}; spent_ms < MEASURE_MS; count++) {
        if (derive_any(v, USE_UNWRAP, &key) != 0)
            return 0;
        release_ops_for(v)->drop(v, &key);
        spent_ms = clock_system_monotonic_ms() - begin_ms;
    }
    return (unsigned)(count * 1000 / spent_ms);
}

/* ---- profiles */

/* Most attempts fail only because they are in the wrong dialect. The one that got furthest shows the real obstacle. */
static enum probe_progress progress_of(struct probe_trace_failure f, const struct dialect *d)
{
    if (f.has_attribute && f.call == PROBE_TRACE_UNWRAP && f.attribute == CKA_VALUE_LEN)
        return PROBE_GUESS_REFUSED;
    if (f.has_attribute)
        return PROBE_ATTRIBUTE_REFUSED;
    return f.call == PROBE_TRACE_DERIVE && f.mechanism == d->ecdh ? PROBE_ECDH_FAILED : PROBE_LATER_STEP_FAILED;
}

static void try_tags(struct vault *v, struct probe_profile *p)
{
    for (unsigned tag = DERIVE_PROFILE_MIN; tag <= DERIVE_TAG_PROFILE_MAX; tag++) {
        struct err why = {0};
        v->p.dialect.tag_profile = tag;
        const bool is_telling = tag == v->p.dialect.profile || tag == DERIVE_TAG_PROFILE_MAX;
        (void)probe_trace_take_failure(); /* of an earlier attempt */
        if (canary_release(v, &why) == 0) {
            p->tags |= 1u << tag;
            continue;
        }

        const enum probe_progress progress = progress_of(probe_trace_take_failure(), &v->p.dialect);
        if (is_telling && progress > p->progress) {
            p->progress = progress;
            p->why = why;
        }
    }
}

/* Tries the ways to wrap and unwrap, and leaves the one that works in the vault's dialect. */
static void try_wraps(struct vault *v, struct probe_profile *p)
{
    for (size_t i = 0; i < COUNT_OF(key_wraps) && p->tags == 0; i++) {
        if (i > 0 && !pkcs11_offers(&v->p.token[PKCS11_MAIN], key_wraps[i], CKF_WRAP))
            continue;
        for (int has_len = 0; has_len < 2 && p->tags == 0; has_len++) {
            v->p.dialect.key_wrap = key_wraps[i];
            v->p.dialect.has_unwrap_len = has_len;
            try_tags(v, p);
        }
    }
}

/* Tries both encodings of a point. Once the reason for a failure is known, one derivation rules out most attempts. */
static void try_points(struct vault *v, struct probe_profile *p)
{
    for (int der = 0; der < 2 && p->tags == 0; der++) {
        struct key_handle key = {0};
        v->p.dialect.is_point_der = der;
        if (p->why.code != 0 && derive_any(v, USE_UNWRAP, &key) != 0)
            continue;

        release_ops_for(v)->drop(v, &key);
        try_wraps(v, p);
    }
}

/* CloudHSM and older Luna firmware have their own numbers for the X9.63 KDF. A wrong guess cannot pass, because the
 * canary computes the same KDF in software. */
static void try_vendor_kdfs(struct vault *v, struct probe_profile *p)
{
    for (unsigned long i = 0; i < VENDOR_KDF_COUNT && p->tags == 0; i++) {
        v->p.dialect.kdf = CKM_VENDOR_DEFINED + i;
        try_points(v, p);
    }
}

static void try_profile(struct trial *t, uint64_t profile)
{
    struct vault *v = &t->vault;
    struct probe_profile *p = &t->found->profile[profile];
    const struct dialect before = v->p.dialect;
    v->p.dialect.profile = profile;
    try_points(v, p);
    if (profile == PROFILE_X963 && t->options->kdf == 0)
        try_vendor_kdfs(v, p);

    p->dialect = v->p.dialect;
    if (p->tags != 0)
        p->per_second = measure(v);
    else
        v->p.dialect = before;
}

static bool choose(struct probe *found, uint64_t wanted_tag)
{
    for (size_t i = 0; i < COUNT_OF(best_first); i++) {
        const struct probe_profile *p = &found->profile[best_first[i]];
        for (unsigned tag = DERIVE_PROFILE_MIN; tag <= DERIVE_TAG_PROFILE_MAX; tag++) {
            if ((p->tags & 1u << tag) == 0 || (wanted_tag != 0 && wanted_tag != tag))
                continue;
            found->config.dialect = p->dialect;
            found->config.dialect.tag_profile = tag;
            return true;
        }
    }
    return false;
}

/* ---- rules on key usage */

static int try_with(struct trial *t, unsigned accept, struct err *err)
{
    set_accept(t, accept);
    TRY(create_keys(t, KEY_IDENTITY, KEY_PEER, err));
    TRY(canary_signature(&t->vault, KEY_IDENTITY, err));
    TRY(canary_release(&t->vault, err));
    if (t->found->has_ed25519)
        TRY(try_ed25519(t, err));
    return 0;
}

/* Finds the waivers that the token needs. It starts with all of them and drops each one that is not necessary. */
static int find_waivers(struct trial *t, struct err *err)
{
    if (try_with(t, 0, err) == 0)
        return 0;

    unsigned accept = WAIVER_ALL;
    for (unsigned i = 0; i < WAIVER_COUNT; i++)
        if (try_with(t, accept & ~(1u << i), err) == 0)
            accept &= ~(1u << i);

    t->found->config.accept |= accept;
    return try_with(t, accept, err);
}

static bool allows_ecb(const struct partition *token, struct key_handle key)
{
    uint8_t block[16] = {0};
    CK_ULONG len = sizeof(block);
    CK_MECHANISM m = {CKM_AES_ECB, NULL, 0};
    return token->call->C_EncryptInit(token->session, &m, key.object) == CKR_OK &&
           token->call->C_Encrypt(token->session, block, len, block, &len) == CKR_OK;
}

/* Tries forbidden operations on derived keys. Any profile that keeps them in the token will do, even if it is not the
 * chosen one. */
static void find_unenforced(struct vault *v, struct probe *found)
{
    size_t profile = DERIVE_PROFILE_HOST - 1;
    while (profile > 0 && found->profile[profile].tags == 0)
        profile--;
    if (profile == 0)
        return;

    struct key_handle kek = {0}, tag = {0};
    uint8_t out[WRAPPED_TAG_LEN];
    v->p.dialect = found->profile[profile].dialect;
    if (derive_any(v, USE_WRAP, &kek) == 0 && derive_any(v, USE_ENCRYPT, &tag) == 0) {
        if (release_ops_token.wrap(v, kek, tag, out, sizeof(out), NULL) == 0)
            found->unenforced[found->unenforced_count++] = "EXTRACTABLE";
        if (release_ops_token.lock(v, kek, bytes_str("a"), bytes_str("b"), out, NULL) == 0)
            found->unenforced[found->unenforced_count++] = "ENCRYPT";
        if (allows_ecb(&v->p.token[PKCS11_MAIN], tag))
            found->config.accept |= WAIVER_BIT(ALLOWED_MECHANISMS); /* NSS does not store it either */
    }

    release_ops_token.drop(v, &kek);
    release_ops_token.drop(v, &tag);
}

/* ---- importing an owner's key */

static int try_import(struct trial *t, enum key key, enum key_type type, struct err *err)
{
    CLEANUP(key_import_done) struct key_import from = {.memory = NULL};
    TRY(key_import_generate(type, &from, err));
    TRY(keys_trial_import(&t->vault.p, key, &from, t->options->has_stored_keys, &t->vault.keys, err));
    return canary_signature(&t->vault, key, err);
}

static bool can_import(struct trial *t, enum key key, enum key_type type)
{
    struct err why = {0};
    const bool works = try_import(t, key, type, &why) == 0;
    if (!works && t->found->why_no_import.code == 0)
        t->found->why_no_import = why;
    return works;
}

/* ---- the complete probe */

static int explain_no_keys(const struct trial *t, int rc, struct err *err)
{
    static const char tpm2[] = "tpm2-software";
    CK_FUNCTION_LIST *call = t->vault.p.token[PKCS11_MAIN].call;
    CK_INFO info;
    if (call != NULL && call->C_GetInfo(&info) == CKR_OK && memcmp(info.manufacturerID, tpm2, strlen(tpm2)) == 0) {
        const struct err cause = *err;
        return err_set(err, ERR_CONFIG,
                       "tpm2-pkcs11 cannot serve a node: it ties CKA_SIGN to CKA_ENCRYPT and ignores CKA_DERIVE, so it "
                       "cannot generate keys with one usage each (%s)",
                       cause.text);
    }

    return err_wrap(err, rc, "cannot generate P-256 keys for the test (%s)",
                    t->options->has_stored_keys ? "check that this user may generate keys"
                                                : "some HSMs need --stored-keys");
}

static int try_all(struct trial *t, struct err *err)
{
    struct probe *found = t->found;
    TRY(keys_trial_remove_all(&t->vault.p, err)); /* left by an interrupted probe */
    if (keys_check_no_foreign(&t->vault.p, err) == ERR_KEYS)
        found->config.accept = WAIVER_BIT(OTHER_KEYS);

    set_accept(t, WAIVER_ALL);
    found->has_ed25519 = find_ed25519(t);
    int rc = create_keys(t, KEY_IDENTITY, KEY_PEER, err);
    if (rc != 0)
        return explain_no_keys(t, rc, err);

    found->is_tried = true;
    log_info("testing the profiles");
    try_profile(t, PROFILE_X963); /* first, because the others need its KDF for tag_profile 2 */
    for (uint64_t i = DERIVE_PROFILE_MIN; i <= DERIVE_PROFILE_MAX; i++)
        if (i != PROFILE_X963)
            try_profile(t, i);

    found->fits = choose(found, t->options->tag_profile);
    if (!found->fits)
        return 0;

    log_info("testing the rules on key usage");
    t->vault.p.dialect = found->config.dialect;
    TRY(find_waivers(t, err));
    if (found->has_ed25519)
        TRY(create_keys(t, KEY_IDENTITY, KEY_PEER, err)); /* a reload may have invalidated their handles */
    find_unenforced(&t->vault, found);

    log_info("testing the import of keys");
    set_accept(t, found->config.accept);
    found->imports_p256 = can_import(t, KEY_IDENTITY, KEY_TYPE_P256);
    if (found->has_ed25519)
        found->imports_ed25519 = can_import(t, KEY_LOG, KEY_TYPE_ED25519);
    return 0;
}

/* PKCS#11 pads its texts with spaces. */
static void put_padded(struct buf *out, const char *before, struct bytes text)
{
    while (text.len > 0 && text.p[text.len - 1] <= ' ')
        text.len--;
    buf_str(out, before);
    buf_printable(out, text);
}

static int read_model(CK_FUNCTION_LIST *call, CK_SLOT_ID slot, char ret[PROBE_MODEL_MAX], struct err *err)
{
    CK_TOKEN_INFO info;
    TRY(pkcs11_ok(call->C_GetTokenInfo(slot, &info), err, "C_GetTokenInfo"));

    CLEANUP(buf_done) struct buf text;
    buf_init(&text, PROBE_MODEL_MAX);
    put_padded(&text, "maker ", BYTES_OF(info.manufacturerID));
    put_padded(&text, ", model ", BYTES_OF(info.model));
    buf_printf(&text, ", firmware %u.%u", info.firmwareVersion.major, info.firmwareVersion.minor);
    if (buf_cstr(&text) == NULL)
        return err_nomem(err);
    words_copy(ret, PROBE_MODEL_MAX, buf_cstr(&text));
    return 0;
}

static int list_tokens(CK_FUNCTION_LIST *call, struct probe *found, struct err *err)
{
    struct pkcs11_slots slots;
    TRY(pkcs11_ok(pkcs11_slots_find(call, found->config.token, &slots), err, "C_GetSlotList"));
    for (size_t i = 0; i < slots.count; i++) {
        TRY(pkcs11_ok(pkcs11_slots_uri(call, slots.id[i], found->tokens[i]), err, "C_GetTokenInfo"));
        TRY(read_model(call, slots.id[i], found->models[i], err));
    }
    found->token_count = slots.count;
    return 0;
}

static int log_in_and_try(struct trial *t, struct err *err)
{
    struct secret *pin = NULL;
    TRY(secret_setup(err));
    TRY(pkcs11_pin(t->found->config.pin_file, &pin, err));
    int rc = pkcs11_login(&t->vault.p, &t->found->config, pin, true, err);
    secret_free(pin);
    TRY(rc);

    t->found->is_softhsm = t->vault.p.token[PKCS11_MAIN].is_softhsm;
    rc = try_all(t, err);
    int removed = keys_trial_remove_all(&t->vault.p, rc == 0 ? err : NULL);
    TRY(rc);
    return removed;
}

static int try_token(struct trial *t, struct err *err)
{
    struct probe *found = t->found;
    if (found->token_count != 1)
        return err_set(err, ERR_USAGE,
                       "%zu tokens match: select one with --token, or omit --token and --pin-file to list them all",
                       found->token_count);

    log_info("testing %s", found->models[0]); /* now, because the module may crash or hang */
    int rc = log_in_and_try(t, err);
    if (rc != 0) {
        (void)err_set(&found->failure, rc, "%s", err->text);
        found->fits = false;
    }
    return rc;
}

static int copy_text(const char *text, char ret[TOKEND_PATH_MAX], struct err *err)
{
    if (text != NULL && snprintf(ret, TOKEND_PATH_MAX, "%s", text) >= TOKEND_PATH_MAX)
        return err_set(err, ERR_USAGE, "an argument is longer than %d bytes", TOKEND_PATH_MAX - 1);
    return 0;
}

/* Makes the path absolute, because the configuration will be read from another directory. */
static int copy_path(const char *path, char ret[TOKEND_PATH_MAX], struct err *err)
{
    char real[PATH_MAX];
    if (path == NULL)
        return 0;
    if (realpath(path, real) == NULL)
        return err_errno(err, ERR_USAGE, path);
    return copy_text(path[0] == '/' ? path : real, ret, err);
}

int probe_run(const struct probe_options *o, struct probe *ret, struct err *err)
{
    struct trial t = {.options = o, .found = ret};
    struct tokend_config *c = &ret->config;
    c->dialect = tokend_config_dialect();
    if (o->kdf != 0)
        c->dialect.kdf = o->kdf;

    if (o->is_report && o->pin_file == NULL)
        return err_set(err, ERR_USAGE, "--report tests a token, so it needs --pin-file");
    TRY(copy_path(o->module, c->module, err));
    TRY(copy_path(o->pin_file, c->pin_file, err));
    TRY(copy_path(getenv("SOFTHSM2_CONF"), c->softhsm_conf, err));
    TRY(copy_text(o->parameters, c->module_parameters, err));
    TRY(copy_text(o->token != NULL ? o->token : PKCS11_SLOTS_ANY, c->token, err));
    TRY(pkcs11_slots_check_name(c->token, "--token", err));

    watchdog_start(CALL_LIMIT_S);
    pkcs11_trace(&probe_trace);
    TRY(pkcs11_load(c, &t.vault.p, err));
    int rc = list_tokens(t.vault.p.token[PKCS11_MAIN].call, ret, err);
    if (rc == 0 && o->pin_file != NULL)
        rc = try_token(&t, err);

    pkcs11_unload(&t.vault.p);
    watchdog_stop();
    return rc;
}
