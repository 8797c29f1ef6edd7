/* signing: opens each key, signs with it and closes it. */
#include "orchestrator/admin/publish/signing.h"
#include "common/crypto/note_keys.h"
#include "orchestrator/admin/key/user_key.h"
#include <string.h>

const char *signing_find_name(const struct note_key *keys, size_t count, const uint8_t public[ED25519_PUBLIC_LEN])
{
    const struct note_key *found = note_keys_find(keys, count, public);
    return found != NULL ? found->name : NULL;
}

const char *signing_name_of(const struct required_signers *who, const uint8_t public[ED25519_PUBLIC_LEN])
{
    const char *name = signing_find_name(who->keys, who->count, public);
    if (name == NULL)
        name = signing_find_name(who->owners, who->owner_count, public);

    size_t position = 0;
    for (const struct team_line *line; name == NULL && (line = next_version_holder(who, &position)) != NULL;)
        name = signing_find_name(&line->key, 1, public);
    return name;
}

int signing_add_by(struct buf *note, const struct ed25519_signer *signer, const char *name, struct err *err)
{
    struct buf next;
    buf_init(&next, NOTE_MAX);
    /* Only the user's name can be malformed. */
    int rc = cli_value(note_sign_by(buf_view(note), name, signer, &next, err), err);
    if (rc != 0) {
        buf_done(&next);
        return rc;
    }

    buf_done(note);
    *note = next;
    return 0;
}

int signing_add(struct buf *note, const char *key_path, const char *name, const struct required_signers *who,
                struct err *err)
{
    CLEANUP(user_key_close) struct user_key key = {0};
    TRY(user_key_open(key_path, &key, err));

    if (name == NULL)
        name = signing_name_of(who, key.signer.public);
    if (name == NULL)
        return err_set(err, ERR_USAGE, "%s: this key is not allowed to sign this document", key_path);
    return signing_add_by(note, &key.signer, name, err);
}

int signing_add_all(struct buf *note, const struct cli_list *keys, const struct cli_list *names,
                    const struct required_signers *who, struct err *err)
{
    if (names->count != 0 && names->count != keys->count)
        return err_set(err, ERR_USAGE, "%zu keys and %zu names: give each key its name, or none", keys->count,
                       names->count);

    for (size_t i = 0; i < keys->count; i++)
        TRY(signing_add(note, keys->at[i], names->count > 0 ? names->at[i] : NULL, who, err));
    return 0;
}
