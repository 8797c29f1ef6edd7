/* key_attestation: passes each statement to its vendor's file, and compares the results with a node's entry. */
#include "common/key_attestation/key_attestation.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/base/mutant.h"
#include "common/base/value_text.h"
#include "common/base/word_list.h"
#include "common/documents/roster_keys.h"
#include "common/key_attestation/vendor.h"
#include <inttypes.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>

static const struct vendor *const vendors[] = {&yubihsm_vendor, &luna_vendor, &securosys_vendor};

static int take_key(EVP_PKEY *key, struct key_statement *s, struct err *err)
{
    uint8_t *der = NULL, expected[EC_SPKI_LEN];
    int len = key != NULL ? i2d_PUBKEY(key, &der) : 0;
    if (len <= 0)
        return err_set(err, ERR_FORMAT, "its public key is missing or malformed");

    sha256(BYTES(der, (size_t)len), s->key_hash);
    if (len == EC_SPKI_LEN) {
        const uint8_t *point = der + EC_SPKI_LEN - EC_POINT_LEN;
        ec_point_spki(point, expected);
        if (memcmp(der, expected, EC_SPKI_LEN) == 0)
            memcpy(s->point, point, EC_POINT_LEN);
    }

    OPENSSL_free(der);
    return 0;
}

static int read_statement(const struct vendor *v, struct bundle *b, struct bundle_item *item, struct key_statement *s,
                          struct err *err)
{
    struct vendor_claims claims = {.key = NULL};
    *s = (struct key_statement){.vendor = v->name};
    int rc = v->verify(b, item, &claims, err);
    if (rc == 0)
        rc = take_key(claims.key, s, err);
    EVP_PKEY_free(claims.key);
    ERR_clear_error();
    if (rc != 0)
        return err_wrap(err, rc, "a %s statement", v->name);

    (void)snprintf(s->device, sizeof(s->device), "%" PRIu64, claims.serial);
    memcpy(s->root, claims.issuers.root, HASH_LEN);

    s->is_vendor_root = word_list_includes(v->roots, hex_text(BYTES_OF(s->root)).text);
    return 0;
}

int key_attestation_read(struct bundle *b, struct key_statements *ret, struct err *err)
{
    struct key_statements found = {.count = 0};
    for (struct bundle_item *item = b->at; item < b->at + b->count; item++)
        for (size_t v = 0; v < COUNT_OF(vendors); v++) {
            if (!vendors[v]->is_statement(item))
                continue;
            if (found.count == KEY_STATEMENTS_MAX)
                return err_set(err, ERR_TOO_LONG, "there are more than %u statements", KEY_STATEMENTS_MAX);
            TRY(read_statement(vendors[v], b, item, &found.at[found.count++], err));
        }

    if (found.count == 0)
        return err_set(err, ERR_FORMAT, "there is no statement of a YubiHSM 2, a Luna or a Securosys Primus");
    *ret = found;
    return 0;
}

int key_attestation_check_root(const struct key_statement *s, struct bytes roots, struct err *err)
{
    bool is_trusted = s->is_vendor_root;
    for (size_t at = 0; at + HASH_LEN <= roots.len; at += HASH_LEN)
        is_trusted |= hash_equal(roots.p + at, s->root);
    if (is_trusted)
        return 0;

    return err_set(err, ERR_POLICY,
                   "it ends at the root %s, which is not a known root of %s. If you trust that root, list it in the "
                   "policy's hsm_roots",
                   hex_text(BYTES_OF(s->root)).text, s->vendor);
}

static int check_covered(const struct key_statements *s, const uint8_t point[EC_POINT_LEN], const char *key,
                         struct err *err)
{
    for (size_t i = 0; i < s->count; i++)
        if ((s->at[i].point[0] != 0 && memcmp(s->at[i].point, point, EC_POINT_LEN) == 0) || mutant("ATTESTED_KEYS"))
            return 0;
    return err_set(err, ERR_INTEGRITY, "no statement is about the node's key `%s`", key);
}

int key_attestation_match(const struct key_statements *s, const struct roster_node *node, struct err *err)
{
    const struct key_set keys = roster_keys_newest(node);
    TRY(check_covered(s, keys.seal, "seal", err));
    TRY(check_covered(s, keys.kem, "kem", err));
    TRY(check_covered(s, keys.peer, "peer", err));

    /* Only the first statement's root is checked later, so without this the others could be forged under any root. */
    const struct key_statement *first = s->at;
    for (const struct key_statement *other = first; other < first + s->count; other++)
        if (!str_equal(other->vendor, first->vendor) || !str_equal(other->device, first->device) ||
            !hash_equal(other->root, first->root))
            return err_set(err, ERR_INTEGRITY, "the statements are from different devices or roots: %s %s and %s %s",
                           first->vendor, first->device, other->vendor, other->device);

    if (!str_equal(node->vendor, first->vendor))
        return err_set(err, ERR_INTEGRITY, "the statements are from a %s, but the node's vendor is %s", first->vendor,
                       node->vendor);
    return 0;
}

static int verify(struct bytes text, const struct roster_node *node, struct bytes roots, struct key_statement *ret,
                  struct err *err)
{
    if (!roster_attestation_is(node, text))
        return err_set(err, ERR_INTEGRITY, "it is not the one that the node's entry names");

    CLEANUP(bundle_done) struct bundle b = {.count = 0};
    struct key_statements s = {.count = 0};
    TRY(bundle_add_text(&b, text, err));
    TRY(key_attestation_read(&b, &s, err));

    TRY(key_attestation_match(&s, node, err));
    if (!str_equal(s.at[0].device, node->attestation.device))
        return err_set(err, ERR_INTEGRITY, "it is from device %s, but the node's entry names device %s", s.at[0].device,
                       node->attestation.device);

    TRY(key_attestation_check_root(&s.at[0], roots, err));
    *ret = s.at[0];
    return 0;
}

int key_attestation_verify(struct bytes text, const struct roster_node *node, struct bytes roots,
                           struct key_statement *ret, struct err *err)
{
    int rc = verify(text, node, roots, ret, err);
    if (rc != 0)
        return err_wrap(err, rc, "the key attestation of %s", node->name);
    return 0;
}
