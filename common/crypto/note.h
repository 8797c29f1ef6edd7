/* note: C2SP signed notes with Ed25519 signatures (type 0x01).
 *
 *   text (ends with '\n'), an empty line, then one line per signer: "— name base64(keyid[4] ‖ sig)\n"
 *   keyid = SHA-256(name ‖ 0x0A ‖ type ‖ public)[:4]; vkey text = name "+" hex(keyid) "+" base64(type ‖ public)
 *
 * Other signature types (cosignatures, 0x04) have other key ids and are passed over as unknown keys. One bad signature
 * of a known key refuses the whole note; unknown signers are ignored; one key counts once. Text is printable ASCII and
 * '\n' (rule of ours: YAML takes some Unicode as line breaks). Names of ours are 1 to 200 printable ASCII characters
 * but space and '+'; others' may hold any UTF-8 but white space and '+'. Source: C2SP signed-note; x/mod sumdb/note. */
#ifndef ENFILADE_CRYPTO_NOTE_H
#define ENFILADE_CRYPTO_NOTE_H

#include "common/base/bytes.h"
#include "common/crypto/hash.h"
#include "common/crypto/signature.h"

#define NOTE_MAX (1024u * 1024u + 16u * 1024u)
#define NOTE_TEXT_MAX (1024u * 1024u)
#define NOTE_SIGNATURES_MAX 100
#define NOTE_NAME_MAX 200
#define NOTE_TYPE_ED25519 0x01
#define NOTE_TYPE_COSIGNATURE 0x04 /* of Ed25519; common/ledger/cosign */
#define NOTE_TYPE_SSHSIG 0xff      /* signature.h; C2SP leaves this type to each application */
#define NOTE_KEY_ID_LEN 4u

struct note_key { /* a verification key */
    char name[NOTE_NAME_MAX + 1];
    uint8_t public[ED25519_PUBLIC_LEN];
};

MUST_CHECK int note_key_parse(const char *vkey, struct note_key *ret_key, struct err *err); /* ERR_FORMAT */
MUST_CHECK int note_key_make(const char *name, const uint8_t public[ED25519_PUBLIC_LEN], struct note_key *ret_key);
void note_key_text(const struct note_key *key, struct buf *out);
/* The same for keys that sign in another way: type is one of NOTE_TYPE_*. */
MUST_CHECK int note_key_parse_as(const char *vkey, uint8_t type, struct note_key *ret_key, struct err *err);
void note_key_text_as(const struct note_key *key, uint8_t type, struct buf *out);
void note_key_id_as(const struct note_key *key, uint8_t type, uint8_t ret_id[4]);

/* The text part, borrowed from `note`, without checking any signature. ERR_FORMAT, ERR_TOO_LONG. */
MUST_CHECK int note_text(struct bytes note, struct bytes *ret_text, struct err *err);
/* The SHA-256 of that text, which is the hash of the document in the note. The errors are the same. */
MUST_CHECK int note_hash(struct bytes note, uint8_t ret[HASH_LEN], struct err *err);

/* Verify against keys[0..count). ret_signed[i] says whether keys[i] signed; ret_text as above.
 * Succeeds also when nobody known signed: the caller counts with note_count. ERR_FORMAT, ERR_SIGNATURE (a known key's
 * signature is wrong). */
MUST_CHECK int note_verify(struct bytes note, const struct note_key *keys, size_t count, bool *ret_signed,
                           struct bytes *ret_text, struct err *err);
/* The same for people's keys, which may sign in the SSHSIG form. Such a signature is skipped if it is wrong. */
MUST_CHECK int note_verify_forms(enum signature_forms forms, struct bytes note, const struct note_key *keys,
                                 size_t count, bool *ret_signed, struct bytes *ret_text, struct err *err);
/* Every signature line in turn, of whatever type: name, and key id ‖ signature (more than 4 bytes); the views are valid
 * during the call. visit's error ends it. ERR_FORMAT, ERR_TOO_LONG, visit's. */
typedef int (*note_visit)(void *arg, struct bytes text, struct bytes name, struct bytes blob, struct err *err);
MUST_CHECK int note_each(struct bytes note, note_visit visit, void *arg, struct bytes *ret_text, struct err *err);
/* "— name base64(blob)\n" */
void note_line(const char *name, struct bytes blob, struct buf *out);
/* Appends the line with a signature of this key, in either form. */
void note_signature_line(const struct note_key *key, struct bytes signature, struct buf *out);
/* Returns the signature in a line's blob if the line names this key, in either form, and otherwise no bytes. */
struct bytes note_line_signature(const struct note_key *key, struct bytes name, struct bytes blob);
/* Returns true if any line looks like a signature in the SSHSIG form. It verifies nothing. */
bool note_has_sshsig(struct bytes note);
/* How many distinct public keys among those that signed. */
size_t note_count(const struct note_key *keys, const bool *signed_, size_t count);

/* Append to ret_note the text with the signature of `key` under `name` (makes a note), or the note with one line more.
 * A key that signed already changes nothing. ERR_FORMAT, ERR_SIGNATURE (the note has a wrong signature of this key),
 * ERR_TOO_LONG. */
MUST_CHECK int note_sign(struct bytes text_or_note, const char *name, const struct ed25519_key *key,
                         struct buf *ret_note, struct err *err);
/* The same with a key that may be outside this process. Also returns the signer's errors. */
MUST_CHECK int note_sign_by(struct bytes text_or_note, const char *name, const struct ed25519_signer *signer,
                            struct buf *ret_note, struct err *err);
/* The same with a signature over the text made elsewhere (a token); it is verified first: ERR_SIGNATURE. */
MUST_CHECK int note_add(struct bytes text_or_note, const struct note_key *key, struct bytes signature,
                        struct buf *ret_note, struct err *err);

#endif
