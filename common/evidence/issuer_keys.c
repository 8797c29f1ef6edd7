/* issuer_keys: writes and reads the note line by line, in a fixed order. */
#include "common/evidence/issuer_keys.h"
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/base/split.h"
#include "common/base/value_text.h"
#include "common/crypto/hash.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define TYPE "issuer-keys/v1"
#define KEY_DER_MAX 768u /* RSA-4096 has 550 bytes */
#define KEY_ID_MAX 256u
#define NAME_HASH_LEN 20u

void issuer_keys_write(const struct issuer_keys *k, struct buf *out)
{
    buf_printf(out, "enfilade: " TYPE "\nnetwork: %s\nname: %s\nissuer: ", k->network, k->name);
    buf_put(out, k->issuer);
    buf_str(out, "\nsigner: ");
    note_key_text(&k->signer, out);
    buf_printf(out, "\nissued_ms: %" PRIu64 "\nexpires: %s\n", k->issued_ms, time_text(k->expires_ms).text);

    for (size_t i = 0; i < k->count; i++) {
        buf_str(out, "key: ");
        buf_put(out, k->keys[i].base64);
        buf_str(out, k->keys[i].id.len > 0 ? " " : "");
        buf_put(out, k->keys[i].id);
        buf_str(out, k->keys[i].alg.len > 0 ? "\nalg: " : "");
        buf_put(out, k->keys[i].alg);
        buf_str(out, "\n");
    }
}

static int take_value(struct cursor *c, const char *key, struct bytes *ret, struct err *err)
{
    struct bytes line;
    const bool has_key = cursor_line(c, &line) == 0 && bytes_take_prefix(&line, key) && bytes_take_prefix(&line, ": ");
    if (!has_key || line.len == 0)
        return err_set(err, ERR_FORMAT, "expected the line `%s: VALUE`", key);

    *ret = line;
    return 0;
}

static int take_text(struct cursor *c, const char *key, char *ret, size_t size, struct err *err)
{
    struct bytes value = BYTES("", 0);
    TRY(take_value(c, key, &value, err));
    if (value.len >= size)
        return err_set(err, ERR_FORMAT, "%s: longer than %zu characters", key, size - 1);

    words_copy_bytes(ret, size, value);
    return 0;
}

static int take_head(struct cursor *c, struct issuer_keys *k, struct err *err)
{
    char text[SCALAR_MAX + 1] = "";
    TRY(take_text(c, "enfilade", text, sizeof(text), err));
    if (!str_equal(text, TYPE))
        return err_set(err, ERR_FORMAT, "its type is not " TYPE);

    TRY(take_text(c, "network", k->network, sizeof(k->network), err));
    TRY(text_name(k->network, "network", err));
    TRY(take_text(c, "name", k->name, sizeof(k->name), err));
    TRY(text_name(k->name, "name", err));

    TRY(take_value(c, "issuer", &k->issuer, err));
    TRY(take_text(c, "signer", text, sizeof(text), err));
    TRY(note_key_parse(text, &k->signer, err));

    TRY(take_text(c, "issued_ms", text, sizeof(text), err));
    TRY(text_u64(text, "issued_ms", 0, INT64_MAX, &k->issued_ms, err));
    TRY(take_text(c, "expires", text, sizeof(text), err));
    TRY(text_time(text, "expires", &k->expires_ms, err));

    /* The limit keeps a note from vouching indefinitely for a key that the issuer has withdrawn. */
    if (k->expires_ms <= k->issued_ms || k->expires_ms - k->issued_ms > ISSUER_KEYS_LIFETIME_MAX_MS)
        return err_set(err, ERR_FORMAT, "expires: must be within 366 days after it was issued");
    return 0;
}

static int take_key(struct cursor *c, struct issuer_key *ret, struct err *err)
{
    struct bytes line = BYTES("", 0);
    TRY(take_value(c, "key", &line, err));

    ret->base64 = bytes_take_until(&line, ' ');
    ret->id = line;

    uint8_t der[KEY_DER_MAX];
    size_t len = 0;
    if (base64_decode(ret->base64, der, sizeof(der), &len) != 0 || len == 0 || ret->id.len > KEY_ID_MAX)
        return err_set(err, ERR_FORMAT, "key: must be a public key in base64, and an id of at most %u characters",
                       KEY_ID_MAX);

    /* The next line is either this key's `alg` or another `key`. */
    if (c->left.len > 0 && c->left.p[0] == 'a')
        TRY(take_value(c, "alg", &ret->alg, err));
    return 0;
}

int issuer_keys_open(struct bytes note, struct issuer_keys *ret, struct err *err)
{
    if (note.len > ISSUER_KEYS_NOTE_MAX)
        return err_set(err, ERR_TOO_LONG, "issuer keys of more than %zu bytes", ISSUER_KEYS_NOTE_MAX);

    struct issuer_keys k = {.count = 0};
    struct cursor c;
    TRY(note_text(note, &c.left, err));
    TRY(take_head(&c, &k, err));

    bool is_signed = false;
    struct bytes text;
    TRY(note_verify(note, &k.signer, 1, &is_signed, &text, err));
    if (!is_signed)
        return err_set(err, ERR_SIGNATURE, "%s has not signed these issuer keys", k.signer.name);

    do {
        if (k.count == ISSUER_KEYS_MAX)
            return err_set(err, ERR_TOO_LONG, "more than %u keys", ISSUER_KEYS_MAX);
        TRY(take_key(&c, &k.keys[k.count++], err));
    } while (c.left.len > 0);

    *ret = k;
    return 0;
}

void issuer_keys_item_name(const char *name, const struct note_key *signer, name_text ret)
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("issuer-keys-item");
    th_add_str(t, name);
    th_add(t, BYTES_OF(signer->public));
    th_finish(t, hash);

    /* The beginning of the name is only for people who read warnings and `collateral list`. */
    int len = snprintf(ret, sizeof(name_text), ISSUER_KEYS_PREFIX "%.19s-", name);
    hex_encode(BYTES(hash, NAME_HASH_LEN), ret + len);
}
