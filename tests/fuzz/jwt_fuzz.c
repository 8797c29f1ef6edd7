/* jwt_fuzz: fuzzes signed tokens, issuer keys and JSON Web Key Sets.
 *
 * The first byte selects the parser. For `t`, the rest is a header, a newline and a payload, which the harness encodes
 * as a token; for `r`, a token as it is; for `n`, the text of issuer keys, to which the harness adds a signature line;
 * and for `j`, a key set. Every signature counts as valid, so that the code behind it is reached. */
#include "common/base/base64url.h"
#include "common/evidence/issuer_keys.h"
#include "common/evidence/kit/field.h"
#include "common/evidence/match.h"
#include "common/evidence/suggest.h"
#include "orchestrator/admin/commands/policy/issuer/jwks.h"
#include <assert.h>
#include <openssl/evp.h>
#include <string.h>

#define NOW_MS UINT64_C(1800000000000)
#define KEY "MCowBQYDK2VwAyEA11qYAYKxCrfVS/7TyWQHOg7hcvPapiMlrwIaaPcHURo="

static const char factor[] = "{format: jwt, issuer: [i], subject: [\"s:*\"], keys: [\"" KEY "\"],\n"
                             " claims: [{path: [a, b], values: [c, \"true\", \"1\"]}]}\n";
static struct reference want;
static struct arena memory;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len);
int __wrap_note_verify(struct bytes note, const struct note_key *keys, size_t count, bool *ret_signed,
                       struct bytes *ret_text, struct err *err);

int __wrap_EVP_DigestVerify(EVP_MD_CTX *ctx, const uint8_t *sig, size_t sig_len, const uint8_t *data, size_t len)
{
    (void)ctx;
    (void)bytes_is_zero(BYTES(sig, sig_len)); /* so that ASan sees them read */
    (void)bytes_is_zero(BYTES(data, len));
    return 1;
}

int __wrap_note_verify(struct bytes note, const struct note_key *keys, size_t count, bool *ret_signed,
                       struct bytes *ret_text, struct err *err)
{
    (void)keys;
    memset(ret_signed, true, count);
    return note_text(note, ret_text, err);
}

static void read_factor(void)
{
    static const cyaml_schema_value_t schema = {
        CYAML_VALUE_MAPPING(CYAML_FLAG_POINTER, struct raw_reference, reference_fields)};
    struct reader r = {.text = bytes_str(factor), .source = "factor", .memory = &memory};
    void *raw = NULL;
    reference_fields_init();
    if (yaml_load(r.text, r.source, &schema, &raw, NULL) != 0 || reference_read(&r, raw, &want) != 0)
        abort();
    yaml_free(&schema, raw);
}

static void fuzz_token(struct bytes token)
{
    static const uint8_t root[HASH_LEN];
    struct anchors anchors = {.roots = {BYTES_OF(root)}, .root_count = 1};
    struct piece piece = {.count = 0};
    struct err err = {.code = 0};
    struct verification q = {.piece = &piece, .now_ms = NOW_MS, .anchors = &anchors, .err = &err};
    struct explanation found = {"", ""};
    piece_add(&piece, "token.jwt", token);
    int rc = reference_anchors(&want, &anchors);
    if (rc == 0)
        rc = evidence_verify(want.known, &q);
    assert(rc != ERR_NOMEM && (rc == 0) == (q.claims.failed == CHECK_NONE));
    if (rc == 0 && match_claims(want.known, &want, &q.claims, &(struct match_overrides){0}, &found) == CHECK_NONE)
        assert(strcmp(claims_text(&q.claims, "token.iss"), "i") == 0 && claims_at(&q.claims, "token.sub") != NULL);
    for (const char *c = found.actual; *c != '\0'; c++)
        assert(*c >= ' ' && *c <= '~');
    json_decref(suggest_of_claims(want.known, &q.claims));
    claims_done(&q.claims);
}

static void fuzz_parts(struct cursor c)
{
    struct bytes header;
    struct buf token;
    if (cursor_line(&c, &header) != 0)
        return;
    buf_init(&token, PIECE_PART_MAX);
    base64url_encode(header, &token);
    buf_str(&token, ".");
    base64url_encode(c.left, &token);
    buf_str(&token, ".AAAA");
    fuzz_token(buf_view(&token));
    buf_done(&token);
}

/* Returns whether it is accepted. The result borrows `note`. */
static bool open_text(struct buf *note, struct issuer_keys *ret)
{
    buf_str(note, "\n");
    note_line("ann", BYTES_OF((uint8_t[4 + ED25519_SIGNATURE_LEN]){0}), note);
    return buf_ok(note) && issuer_keys_open(buf_view(note), ret, NULL) == 0;
}

/* What was written must be read back with the same keys. */
static void check_round_trip(const struct issuer_keys *k)
{
    struct issuer_keys again;
    struct buf note;
    name_text name;
    buf_init(&note, NOTE_MAX);
    issuer_keys_write(k, &note);
    if (!open_text(&note, &again))
        abort();
    assert(again.count == k->count && bytes_equal(again.issuer, k->issuer));
    for (size_t i = 0; i < k->count; i++)
        assert(bytes_equal(again.keys[i].base64, k->keys[i].base64) && bytes_equal(again.keys[i].id, k->keys[i].id));
    issuer_keys_item_name(k->name, &k->signer, name);
    assert(name_ok(bytes_str(name)));
    buf_done(&note);
}

static void fuzz_note(struct bytes text)
{
    struct issuer_keys k;
    struct buf note;
    buf_init(&note, NOTE_MAX);
    buf_put(&note, text);
    if (open_text(&note, &k))
        check_round_trip(&k);
    buf_done(&note);
}

static void fuzz_jwks(struct bytes file)
{
    static const uint8_t public[ED25519_PUBLIC_LEN] = {0xd7, 0x5a, 0x98, 0x01, 0x82, 0xb1, 0x0a, 0xb7, 0xd5, 0x4b, 0xfe,
                                                       0xd3, 0xc9, 0x64, 0x07, 0x3a, 0x0e, 0xe1, 0x72, 0xf3, 0xda, 0xa6,
                                                       0x23, 0x25, 0xaf, 0x02, 0x1a, 0x68, 0xf7, 0x07, 0x51, 0x1a};
    struct issuer_keys k = {.network = "n", .name = "n", .issuer = bytes_str("i"), .expires_ms = 1000};
    struct verification q = {.err = &(struct err){.code = 0}};
    if (note_key_make("ann", public, &k.signer) == 0 &&
        jwks_read(&q, file, &k, &(struct jwks_skipped){.count = 0}) == 0)
        check_round_trip(&k);
    verification_release(&q);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct cursor c = {BYTES(data, size)};
    uint8_t kind = 0;
    if (want.known == NULL)
        read_factor();
    if (cursor_u8(&c, &kind) != 0)
        return 0;
    if (kind == 't')
        fuzz_parts(c);
    else if (kind == 'r')
        fuzz_token(c.left);
    else if (kind == 'n')
        fuzz_note(c.left);
    else if (kind == 'j')
        fuzz_jwks(c.left);
    return 0;
}
