/* note: C2SP signed notes, read strictly.
 *
 * The last empty line of a note ends the text: signature lines are never empty. Our texts are ASCII and signature lines
 * begin with a dash that is not, so that a text and a note cannot be taken for one another. */
#include "common/crypto/note.h"
#include "common/base/prefix.h"
#include "common/crypto/hash.h"
#include <assert.h>
#include <string.h>

#define DASH "\xe2\x80\x94 " /* U+2014 and a space */
#define DASH_LEN 4
#define DATA_LINE "enfilade:" /* begins the names of our lines that are no signatures of the text */
#define KEY_ID_LEN NOTE_KEY_ID_LEN
#define BLOB_MAX 12288 /* decoded bytes of one signature line, any algorithm */

/* One signature line, views into the note but for the decoded blob. */
struct line {
    struct bytes name;
    uint8_t blob[BLOB_MAX]; /* key id ‖ signature */
    size_t blob_len;
};

static bool is_text(struct bytes t)
{
    if (t.len == 0 || t.len > NOTE_TEXT_MAX || t.p[t.len - 1] != '\n')
        return false;
    for (size_t i = 0; i < t.len; i++)
        if (t.p[i] != '\n' && (t.p[i] < 0x20 || t.p[i] > 0x7e))
            return false;
    return true;
}

/* Unicode's White_Space */
static bool is_space(uint32_t c)
{
    return c <= 0x20 || c == 0x85 || c == 0xa0 || c == 0x1680 || (c >= 0x2000 && c <= 0x200a) || c == 0x2028 ||
           c == 0x2029 || c == 0x202f || c == 0x205f || c == 0x3000;
}

/* A name that C2SP allows: others' names may hold any letters. */
static bool is_any_name(struct bytes name)
{
    bool good = name.len > 0;
    struct cursor left = {name};
    while (good && left.left.len > 0) {
        uint32_t c = 0;
        good = cursor_utf8(&left, &c) == 0 && c != '+' && !is_space(c);
    }
    return good;
}

/* A name of ours. */
static bool is_our_name(struct bytes name)
{
    if (name.len == 0 || name.len > NOTE_NAME_MAX)
        return false;
    for (size_t i = 0; i < name.len; i++)
        if (name.p[i] <= 0x20 || name.p[i] > 0x7e || name.p[i] == '+')
            return false;
    return true;
}

void note_key_id_as(const struct note_key *key, uint8_t type, uint8_t ret_id[KEY_ID_LEN])
{
    struct bytes name = bytes_str(key->name);
    uint8_t all[NOTE_NAME_MAX + 2 + ED25519_PUBLIC_LEN], hash[HASH_LEN];
    assert(name.len <= NOTE_NAME_MAX);
    memcpy(all, name.p, name.len);
    all[name.len] = '\n';
    all[name.len + 1] = type;
    memcpy(all + name.len + 2, key->public, ED25519_PUBLIC_LEN);
    sha256(BYTES(all, name.len + 2 + ED25519_PUBLIC_LEN), hash);
    memcpy(ret_id, hash, KEY_ID_LEN);
}

int note_key_make(const char *name, const uint8_t public[ED25519_PUBLIC_LEN], struct note_key *ret_key)
{
    struct bytes view = bytes_str(name);
    if (!is_our_name(view))
        return ERR_FORMAT;
    struct note_key key = {0};
    memcpy(key.name, view.p, view.len);
    memcpy(key.public, public, ED25519_PUBLIC_LEN);
    *ret_key = key;
    return 0;
}

int note_key_parse_as(const char *vkey, uint8_t type, struct note_key *ret_key, struct err *err)
{
    const char *plus = strchr(vkey, '+'), *second = plus != NULL ? strchr(plus + 1, '+') : NULL;
    uint8_t id[KEY_ID_LEN], want[KEY_ID_LEN], typed[1 + ED25519_PUBLIC_LEN];
    size_t typed_len = 0;
    struct note_key key;
    char name[NOTE_NAME_MAX + 1] = {0};
    if (second == NULL || (size_t)(plus - vkey) > NOTE_NAME_MAX)
        return err_set(err, ERR_FORMAT, "not a verification key: expected name+hash+key");
    memcpy(name, vkey, (size_t)(plus - vkey));
    if (hex_decode(BYTES(plus + 1, (size_t)(second - plus - 1)), id, sizeof(id)) != 0)
        return err_set(err, ERR_FORMAT, "verification key: the hash is not 8 lower-case hex digits");
    if (base64_decode(bytes_str(second + 1), typed, sizeof(typed), &typed_len) != 0 || typed_len != sizeof(typed) ||
        typed[0] != type)
        return err_set(err, ERR_FORMAT, "verification key: not base64 of type %u and 32 bytes", type);
    if (note_key_make(name, typed + 1, &key) != 0)
        return err_set(err, ERR_FORMAT, "verification key: the name is empty or contains invalid characters");
    note_key_id_as(&key, type, want);
    if (memcmp(id, want, sizeof(id)) != 0)
        return err_set(err, ERR_FORMAT, "verification key %s: the hash does not belong to this name and key", key.name);
    *ret_key = key;
    return 0;
}

int note_key_parse(const char *vkey, struct note_key *ret_key, struct err *err)
{
    return note_key_parse_as(vkey, NOTE_TYPE_ED25519, ret_key, err);
}

void note_key_text(const struct note_key *key, struct buf *out)
{
    note_key_text_as(key, NOTE_TYPE_ED25519, out);
}

void note_key_text_as(const struct note_key *key, uint8_t type, struct buf *out)
{
    uint8_t id[KEY_ID_LEN], typed[1 + ED25519_PUBLIC_LEN] = {type};
    note_key_id_as(key, type, id);
    memcpy(typed + 1, key->public, ED25519_PUBLIC_LEN);
    buf_str(out, key->name);
    buf_u8(out, '+');
    buf_hex(out, BYTES_OF(id));
    buf_u8(out, '+');
    buf_base64(out, BYTES_OF(typed));
}

/* "— name base64", the newline already gone */
static int parse_line(struct bytes raw, struct line *ret_line, struct err *err)
{
    if (raw.len < DASH_LEN || memcmp(raw.p, DASH, DASH_LEN) != 0)
        return err_set(err, ERR_FORMAT, "signed note: a signature line does not begin with a dash");
    struct bytes rest = BYTES(raw.p + DASH_LEN, raw.len - DASH_LEN);
    const uint8_t *space = rest.len > 0 ? memchr(rest.p, ' ', rest.len) : NULL;
    if (space == NULL)
        return err_set(err, ERR_FORMAT, "signed note: a signature line has no signature");
    ret_line->name = BYTES(rest.p, (size_t)(space - rest.p));
    if (!is_any_name(ret_line->name))
        return err_set(err, ERR_FORMAT, "signed note: the name in a signature line is not a name");
    struct bytes base64 = BYTES(space + 1, rest.len - ret_line->name.len - 1);
    int rc = base64_decode(base64, ret_line->blob, BLOB_MAX, &ret_line->blob_len);
    if (rc != 0 || ret_line->blob_len <= KEY_ID_LEN)
        return err_set(err, ERR_FORMAT, "signed note: a signature is not base64, or has the wrong length");
    return 0;
}

/* Text and signature part, both checked for their form as far as that goes without the lines. */
static int split(struct bytes note, struct bytes *ret_text, struct bytes *ret_lines, struct err *err)
{
    if (note.len > NOTE_MAX)
        return err_set(err, ERR_TOO_LONG, "signed note: longer than %u bytes", NOTE_MAX);
    size_t at = note.len;
    while (at >= 2 && !(note.p[at - 2] == '\n' && note.p[at - 1] == '\n'))
        at--;
    if (at < 2)
        return err_set(err, ERR_FORMAT, "signed note: no empty line between text and signatures");
    struct bytes text = BYTES(note.p, at - 1), lines = BYTES(note.p + at, note.len - at);
    if (text.len > NOTE_TEXT_MAX)
        return err_set(err, ERR_TOO_LONG, "signed note: text longer than %u bytes", NOTE_TEXT_MAX);
    if (!is_text(text))
        return err_set(err, ERR_FORMAT, "signed note: the text is empty or not printable ASCII");
    if (lines.len == 0 || lines.p[lines.len - 1] != '\n')
        return err_set(err, ERR_FORMAT, "signed note: no signatures, or the last newline is missing");
    *ret_text = text;
    *ret_lines = lines;
    return 0;
}

static void id_for(const struct note_key *key, struct bytes signature, uint8_t ret_id[KEY_ID_LEN])
{
    note_key_id_as(key, signature_is_sshsig(signature) ? NOTE_TYPE_SSHSIG : NOTE_TYPE_ED25519, ret_id);
}

static struct bytes after_id(struct bytes blob)
{
    return BYTES(blob.p + KEY_ID_LEN, blob.len - KEY_ID_LEN);
}

static bool has_id(const struct note_key *key, uint8_t type, struct bytes blob)
{
    uint8_t id[KEY_ID_LEN];
    note_key_id_as(key, type, id);
    return memcmp(id, blob.p, KEY_ID_LEN) == 0;
}

struct bytes note_line_signature(const struct note_key *key, struct bytes name, struct bytes blob)
{
    const struct bytes signature = after_id(blob);
    if (!bytes_is(name, key->name))
        return BYTES_NONE;

    const bool is_plain = signature.len == ED25519_SIGNATURE_LEN && has_id(key, NOTE_TYPE_ED25519, blob);
    const bool is_sshsig = signature_is_sshsig(signature) && has_id(key, NOTE_TYPE_SSHSIG, blob);
    return is_plain || is_sshsig ? signature : BYTES_NONE;
}

/* What a walk over the signature lines checks and collects. keys may be empty. */
struct check {
    enum signature_forms forms;
    const struct note_key *keys;
    bool *signed_;
    size_t key_count;
    struct {
        size_t key;
        uint8_t signature[ED25519_SIGNATURE_LEN];
    } verified[NOTE_SIGNATURES_MAX];
    size_t verified_count;
};

/* Anybody can repeat the signature lines of a genuine note, so each signature is verified only once. */
static bool is_signature_of(struct check *c, size_t key, struct bytes text, struct bytes signature)
{
    for (size_t i = 0; i < c->verified_count; i++)
        if (c->verified[i].key == key && bytes_equal(signature, BYTES_OF(c->verified[i].signature)))
            return true;
    if (signature.len != ED25519_SIGNATURE_LEN || ed25519_verify(c->keys[key].public, text, signature) != 0)
        return false;

    if (c->verified_count < NOTE_SIGNATURES_MAX) {
        c->verified[c->verified_count].key = key;
        memcpy(c->verified[c->verified_count++].signature, signature.p, ED25519_SIGNATURE_LEN);
    }
    return true;
}

/* After a wrong signature, the others in this form are skipped too, so that added lines cannot multiply the work. */
static void check_sshsig(struct check *c, size_t key, struct bytes text, struct bytes blob)
{
    if (c->signed_[key] || !has_id(&c->keys[key], NOTE_TYPE_SSHSIG, blob))
        return;

    c->signed_[key] = signature_verify(c->forms, c->keys[key].public, text, after_id(blob), NULL) == 0;
    if (!c->signed_[key])
        c->forms = SIGNATURE_PLAIN_ONLY;
}

/* Keys that share name and id (one key listed twice, or a grinder's) are all tried; when there is one, one must fit. */
static int check_line(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err)
{
    struct check *c = arg;
    bool known = false, good = false;
    for (size_t i = 0; i < c->key_count; i++) {
        if (!bytes_is(name, c->keys[i].name))
            continue;
        if (signature_is_sshsig(after_id(blob)))
            check_sshsig(c, i, text, blob);
        if (!has_id(&c->keys[i], NOTE_TYPE_ED25519, blob))
            continue;
        known = true;
        if (is_signature_of(c, i, text, after_id(blob)))
            good = c->signed_[i] = true;
    }
    if (known && !good)
        return err_set(err, ERR_SIGNATURE, "signed note: the signature of %.*s is wrong", (int)name.len,
                       (const char *)name.p);
    return 0;
}

int note_each(struct bytes note, note_visit visit, void *arg, struct bytes *ret_text, struct err *err)
{
    struct bytes text, lines;
    struct line line;
    size_t count = 0;
    TRY(split(note, &text, &lines, err));
    struct cursor cursor = {lines};
    while (cursor.left.len > 0) {
        struct bytes raw;
        if (++count > NOTE_SIGNATURES_MAX)
            return err_set(err, ERR_FORMAT, "signed note: more than %d signatures", NOTE_SIGNATURES_MAX);
        TRY(cursor_line(&cursor, &raw));
        TRY(parse_line(raw, &line, err));
        TRY(visit(arg, text, line.name, BYTES(line.blob, line.blob_len), err));
    }
    *ret_text = text;
    return 0;
}

int note_text(struct bytes note, struct bytes *ret_text, struct err *err)
{
    return note_verify(note, NULL, 0, NULL, ret_text, err);
}

int note_hash(struct bytes note, uint8_t ret[HASH_LEN], struct err *err)
{
    struct bytes text;
    TRY(note_text(note, &text, err));
    sha256(text, ret);
    return 0;
}

int note_verify(struct bytes note, const struct note_key *keys, size_t count, bool *ret_signed, struct bytes *ret_text,
                struct err *err)
{
    return note_verify_forms(SIGNATURE_PLAIN_ONLY, note, keys, count, ret_signed, ret_text, err);
}

int note_verify_forms(enum signature_forms forms, struct bytes note, const struct note_key *keys, size_t count,
                      bool *ret_signed, struct bytes *ret_text, struct err *err)
{
    struct check c = {.forms = forms, .keys = keys, .signed_ = ret_signed, .key_count = count};
    for (size_t i = 0; i < count; i++)
        ret_signed[i] = false;
    int rc = note_each(note, check_line, &c, ret_text, err);
    for (size_t i = 0; rc != 0 && i < count; i++) /* a refused note has no signers */
        ret_signed[i] = false;
    return rc;
}

static int find_sshsig(void *is_found, [[maybe_unused]] struct bytes text, struct bytes name, struct bytes blob,
                       struct err *)
{
    *(bool *)is_found |= signature_is_sshsig(after_id(blob)) && !bytes_start_with(name, DATA_LINE);
    return 0;
}

bool note_has_sshsig(struct bytes note)
{
    bool is_found = false;
    struct bytes text;
    return note_each(note, find_sshsig, &is_found, &text, NULL) == 0 && is_found;
}

size_t note_count(const struct note_key *keys, const bool *signed_, size_t count)
{
    size_t distinct = 0;
    for (size_t i = 0; i < count; i++) {
        bool first = signed_[i];
        for (size_t j = 0; first && j < i; j++)
            first = !(signed_[j] && memcmp(keys[i].public, keys[j].public, ED25519_PUBLIC_LEN) == 0);
        distinct += first;
    }
    return distinct;
}

/* What a signature covers, and whether this key has signed already. */
static int before_adding(struct bytes text_or_note, const struct note_key *key, struct bytes *ret_text,
                         bool *ret_is_note, bool *ret_signed, struct err *err)
{
    *ret_signed = false;
    *ret_is_note = !is_text(text_or_note);
    *ret_text = text_or_note;
    if (!*ret_is_note)
        return 0;
    int rc = note_verify_forms(SIGNATURE_ANY_FORM, text_or_note, key, 1, ret_signed, ret_text, err);
    return rc == 0 ? 0
                   : err_wrap(err, rc,
                              "cannot sign: the input is neither printable ASCII text that ends with a newline nor a "
                              "valid note");
}

void note_line(const char *name, struct bytes blob, struct buf *out)
{
    buf_str(out, DASH);
    buf_str(out, name);
    buf_u8(out, ' ');
    buf_base64(out, blob);
    buf_u8(out, '\n');
}

void note_signature_line(const struct note_key *key, struct bytes signature, struct buf *out)
{
    uint8_t blob[KEY_ID_LEN + SIGNATURE_MAX_LEN];
    assert(signature.len <= SIGNATURE_MAX_LEN);
    id_for(key, signature, blob);
    memcpy(blob + KEY_ID_LEN, signature.p, signature.len);
    note_line(key->name, BYTES(blob, KEY_ID_LEN + signature.len), out);
}

int note_add(struct bytes text_or_note, const struct note_key *key, struct bytes signature, struct buf *ret_note,
             struct err *err)
{
    struct bytes text, ignored;
    bool is_note, has_signed;
    TRY(before_adding(text_or_note, key, &text, &is_note, &has_signed, err));
    if (signature_verify(SIGNATURE_ANY_FORM, key->public, text, signature, NULL) != 0)
        return err_set(err, ERR_SIGNATURE, "the signature made for %s does not verify", key->name);
    size_t start = ret_note->len;
    buf_put(ret_note, text_or_note);
    if (!has_signed) {
        if (!is_note)
            buf_u8(ret_note, '\n');
        note_signature_line(key, signature, ret_note);
    }
    if (!buf_ok(ret_note))
        return err_set(err, ERR_TOO_LONG, "signed note: no space for the signature of %s", key->name);
    int rc = note_text(BYTES(ret_note->p + start, ret_note->len - start), &ignored, err); /* the limits hold still */
    if (rc != 0)
        ret_note->len = start;
    return rc;
}

int note_sign_by(struct bytes text_or_note, const char *name, const struct ed25519_signer *signer, struct buf *ret_note,
                 struct err *err)
{
    struct signature signature;
    struct note_key note_key;
    struct bytes text;
    bool is_note, has_signed;
    int rc = note_key_make(name, signer->public, &note_key);
    if (rc != 0)
        return err_set(err, rc, "a signer's name is 1 to %d printable characters without spaces and '+'",
                       NOTE_NAME_MAX);
    TRY(before_adding(text_or_note, &note_key, &text, &is_note, &has_signed, err));
    TRY(signer->sign(signer->holder, text, &signature, err));
    return note_add(text_or_note, &note_key, signature_view(&signature), ret_note, err);
}

int note_sign(struct bytes text_or_note, const char *name, const struct ed25519_key *key, struct buf *ret_note,
              struct err *err)
{
    const struct ed25519_signer signer = ed25519_key_signer(key);
    return note_sign_by(text_or_note, name, &signer, ret_note, err);
}
