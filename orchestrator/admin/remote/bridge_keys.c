/* bridge_keys: compares the two secrets of a key, without opening either. */
#include "orchestrator/admin/remote/bridge_keys.h"
#include "common/base/cleanup.h"
#include "common/documents/secret_name.h"
#include "common/documents/team.h"
#include "orchestrator/admin/key/user_key.h"
#include <string.h>

static bool has_kind(const struct document *d, enum secret_kind kind)
{
    return d != NULL && secret_kind_of(&d->envelope) == kind;
}

static bool is_copy_of(const char *copy_name, const char *name)
{
    const char *id = secret_kind_id_in(copy_name);
    return id != NULL && (size_t)(id - copy_name) == strlen(name) + 1 && strncmp(copy_name, name, strlen(name)) == 0;
}

/* Call remote_secret_done in any case. */
static int get_by_name(struct remote *r, const uint8_t *owner, const char *name, struct remote_secret *ret,
                       struct err *err)
{
    uint8_t id[ENVELOPE_ID_LEN];
    secret_name_id(r->network, owner, name, id);
    return remote_secret_get(r, owner, id, ret, NULL, err);
}

/* ---- put */

static const uint8_t *own_team(const struct remote *r, const char *name)
{
    return team_of_key(shelf_root(r->shelf), name, r->key->signer.public);
}

struct copy_search {
    const char *name;
    bool is_found;
};

static int look_for_copy(void *arg, struct document *d, struct err *)
{
    struct copy_search *search = arg;
    if (has_kind(d, SECRET_KIND_DECRYPTING) && is_copy_of(d->envelope.secret_name, search->name))
        search->is_found = true;
    return 0;
}

/* A key without the mark differs from an ordinary secret of its length only by having a secret NAME/ID. */
static int is_encrypting(struct remote *r, const struct document *d, bool *ret, struct err *err)
{
    if (!has_kind(d, SECRET_KIND_MAYBE_ENCRYPTING)) {
        *ret = has_kind(d, SECRET_KIND_ENCRYPTING);
        return 0;
    }

    CLEANUP(remote_envelopes_done) struct remote_envelopes all = {0};
    TRY(remote_envelopes_list_all(r, d->envelope.owner, NULL, &all, NULL, err));

    struct copy_search search = {.name = d->envelope.secret_name};
    TRY(remote_batches_fetch(r, all.at, all.count, look_for_copy, &search, err));
    *ret = search.is_found;
    return 0;
}

enum secret_kind bridge_keys_kind_of(const char *name, struct bytes value, char ret_copy_name[SECRET_NAME_MAX + 1])
{
    if (!secret_kind_read_value(value, ret_copy_name))
        ret_copy_name[0] = '\0';
    if (str_equal(ret_copy_name, name))
        return SECRET_KIND_DECRYPTING;
    return is_copy_of(ret_copy_name, name) ? SECRET_KIND_ENCRYPTING : SECRET_KIND_ORDINARY;
}

static int has_had_id(struct remote *r, const char *name, const char *id, bool *ret, struct err *err)
{
    CLEANUP(remote_secret_done) struct remote_secret all = {0};
    TRY(get_by_name(r, own_team(r, name), name, &all, err));

    *ret = false;
    for (size_t i = 0; i < all.count; i++)
        *ret |= str_equal(all.envelopes[i]->envelope.bridge_key, id);
    return 0;
}

int bridge_keys_is_stored(struct remote *r, const char *name, const struct remote_secret *held, struct bytes value,
                          bool *ret, struct err *err)
{
    char copy_name[SECRET_NAME_MAX + 1];
    const enum secret_kind kind = bridge_keys_kind_of(name, value, copy_name);
    if (kind == SECRET_KIND_ENCRYPTING && has_kind(held->current, kind))
        return has_had_id(r, name, secret_kind_id_in(copy_name), ret, err);

    *ret = kind == SECRET_KIND_DECRYPTING && has_kind(held->current, kind);
    return 0;
}

/* Nobody could check that a second value with the same id is the same key. */
static int check_id_is_new(struct remote *r, const char *name, const struct remote_secret *held, const char *id,
                           struct err *err)
{
    bool is_known = false;
    TRY(has_had_id(r, name, id, &is_known, err));
    if (!is_known)
        return 0;
    return err_set(err, ERR_USAGE, "'%s' has had this key of enfilade-bridge before, so nothing was stored. %s", name,
                   held->current != NULL ? "`enfilade secret rollback` makes an earlier key current"
                                         : "It is removed, and `enfilade secret restore` brings it back");
}

static int check_copy_exists(struct remote *r, const char *copy_name, struct err *err)
{
    CLEANUP(remote_secret_done) struct remote_secret copy = {0};
    TRY(get_by_name(r, own_team(r, copy_name), copy_name, &copy, err));
    if (!has_kind(copy.current, SECRET_KIND_DECRYPTING))
        return err_set(
            err, ERR_USAGE,
            "the value is a key of enfilade-bridge, so store or restore its copy '%s' first. Nothing was stored",
            copy_name);
    return 0;
}

int bridge_keys_check_put(struct remote *r, const char *name, const struct remote_secret *held, struct bytes value,
                          bool is_copy_coming, struct bridge_keys_put *ret, struct err *err)
{
    char copy_name[SECRET_NAME_MAX + 1];
    const struct document *previous = held->latest;
    const enum secret_kind kind = bridge_keys_kind_of(name, value, copy_name);

    if (has_kind(previous, SECRET_KIND_DECRYPTING))
        return err_set(err, ERR_USAGE,
                       "'%s' is a key of enfilade-bridge, and data may depend on it, so nothing was stored%s", name,
                       held->current == NULL ? ". It is removed, and `enfilade secret restore` brings it back" : "");

    /* This is a rotation. The new key needs a readable copy first, or data that it encrypts could not be decrypted
     * later. */
    if (kind == SECRET_KIND_ENCRYPTING) {
        TRY(check_id_is_new(r, name, held, secret_kind_id_in(copy_name), err));
        if (!is_copy_coming)
            TRY(check_copy_exists(r, copy_name, err));
        *ret = (struct bridge_keys_put){.is_key = true};
        memcpy(ret->mark, secret_kind_id_in(copy_name), SECRET_KIND_ID_LEN);
        return 0;
    }

    bool was_encrypting = false;
    TRY(is_encrypting(r, previous, &was_encrypting, err));
    if (was_encrypting)
        return err_set(err, ERR_USAGE,
                       "'%s' is a key of enfilade-bridge, so nothing was stored. Choose another name, or rotate the "
                       "key with `enfilade-bridge key %s`",
                       name, name);

    *ret = (struct bridge_keys_put){.is_key = kind == SECRET_KIND_DECRYPTING};
    if (!ret->is_key && secret_kind_has_key_len(name, value.len))
        memcpy(ret->mark, SECRET_KIND_NO_KEY, sizeof(SECRET_KIND_NO_KEY));
    return 0;
}

/* ---- destroy */

/* Returns a version of NAME/ID if all of them are removed or withdrawn, and otherwise NULL. */
static const struct envelope *find_last_copy(const struct remote_secret *held)
{
    const struct envelope *found = NULL;
    for (size_t i = 0; i < held->count; i++) {
        if (!has_kind(held->envelopes[i], SECRET_KIND_DECRYPTING))
            continue;
        if (!secret_state_is_closed(&held->state, secret_version_of(held->envelopes[i])))
            return NULL;
        found = &held->envelopes[i]->envelope;
    }
    return found;
}

static int check_not_current(const char *copy_name, const char *name, const struct remote_secret *encrypting,
                             struct err *err)
{
    const struct document *d = encrypting->latest;
    if (has_kind(d, SECRET_KIND_MAYBE_ENCRYPTING))
        return err_set(
            err, ERR_USAGE,
            "'%s' may be the current key of '%s', so it is not destroyed. That key "
            "does not show its id. Rotate it with `enfilade-bridge key %s`, and move all data to the new key",
            copy_name, name, name);
    if (has_kind(d, SECRET_KIND_ENCRYPTING) && str_equal(d->envelope.bridge_key, secret_kind_id_in(copy_name)))
        return err_set(err, ERR_USAGE,
                       "'%s' is the current key of '%s', so it is not destroyed. Bring it back with `enfilade secret "
                       "restore %s`",
                       copy_name, name, copy_name);
    return 0;
}

int bridge_keys_check_destroy(struct remote *r, const struct remote_secret *held, struct err *err)
{
    const struct envelope *copy = find_last_copy(held);
    if (copy == NULL)
        return 0;

    char name[SECRET_NAME_MAX + 1];
    WORDS_COPY_BYTES(name, BYTES(copy->secret_name, (size_t)(strlen(copy->secret_name) - SECRET_KIND_ID_LEN - 1)));

    CLEANUP(remote_secret_done) struct remote_secret encrypting = {0};
    TRY(get_by_name(r, copy->owner, name, &encrypting, err));
    return check_not_current(copy->secret_name, name, &encrypting, err);
}
