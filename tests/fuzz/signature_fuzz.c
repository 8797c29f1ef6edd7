/* signature_fuzz: bytes from strangers as a person's signature, alone, in a note's line and in a root's grant.
 *
 * The seeds are the signatures of this key over TEXT in each form. Nothing else may verify, except with another
 * counter or other flags, for which the fuzzer has no key. */
#include "common/crypto/note.h"
#include "common/documents/document.h"
#include <stdlib.h>

#define TEXT "enfilade: trial/v1\n"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct note_key known_key(void)
{
    uint8_t public[ED25519_PUBLIC_LEN];
    struct note_key key;
    if (hex_decode(bytes_str("03a107bff3ce10be1d70dd18e74bc09967e4d6309ba50d5f1ddc8664125531b8"), public,
                   sizeof(public)) != 0 ||
        note_key_make("key", public, &key) != 0)
        abort();
    return key;
}

/* A line counts exactly if its signature verifies alone. */
static void check_line(const struct note_key *key, struct bytes signature, bool is_valid)
{
    struct buf note;
    struct bytes text;
    bool has_signed = false;
    buf_init(&note, NOTE_MAX);
    buf_str(&note, TEXT "\n");
    note_signature_line(key, signature, &note);

    (void)!note_verify_forms(SIGNATURE_ANY_FORM, buf_view(&note), key, 1, &has_signed, &text, NULL);
    if (has_signed != is_valid || note_has_sshsig(buf_view(&note)) != signature_is_sshsig(signature))
        abort();
    (void)!note_verify(buf_view(&note), key, 1, &has_signed, &text, NULL);
    if (has_signed && signature_is_sshsig(signature))
        abort();
    buf_done(&note);
}

/* The input follows the text of a root as it is, and in a line with grants of each form. */
static void check_root(const struct note_key *key, struct bytes input)
{
    static const char *const roles[] = {"root", "roster", "inventory", "policy", "status"};
    struct buf vkey, note;
    buf_init(&vkey, NOTE_MAX);
    buf_init(&note, NOTE_MAX);
    note_key_text(key, &vkey);

    buf_str(&note, "enfilade: root/v1\nnetwork: a.example\nversion: 1\nissued: 2026-01-01T00:00:00Z\n"
                   "expires: 2027-01-01T00:00:00Z\ntag_profile: 1\ndevice_cas: []\nroles:\n");
    for (size_t i = 0; i < sizeof(roles) / sizeof(roles[0]); i++)
        buf_printf(&note, "  - {role: %s, threshold: 1, keys: [%s]}\n", roles[i], buf_cstr(&vkey));
    buf_printf(&note, "# accept-sshsig: level 9\n# team: %064d / holder %s\n", 0, buf_cstr(&vkey));
    if (input.len > 0 && input.p[0] == '#')
        buf_put(&note, input);
    buf_str(&note, "\n");
    note_line("enfilade:grant-card", input, &note);
    note_line("enfilade:grant-fido2", input, &note);

    struct document *root = NULL;
    if (document_parse_note(buf_view(&note), "root", &root, NULL) == 0 && root->root.forms != SIGNATURE_ANY_FORM)
        abort();
    document_unref(root);
    buf_done(&note);
    buf_done(&vkey);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct note_key key = known_key();
    const struct bytes input = BYTES(data, size);
    const bool is_valid = signature_verify(SIGNATURE_ANY_FORM, key.public, bytes_str(TEXT), input, NULL) == 0;

    struct signature copy;
    if (signature_copy(input, &copy))
        check_line(&key, signature_view(&copy), is_valid);
    else if (is_valid)
        abort();
    if (is_valid && size == SIGNATURE_FIDO2_LEN && (data[size - 5] & 1) == 0)
        abort();

    check_root(&key, input);
    return 0;
}
