/* token_key: reads a reference. */
#include "orchestrator/admin/commands/secret/token_key.h"
#include <string.h>
#include <unistd.h>

/* Returns the text before the next separator, or all that is left, and moves past it. */
static struct bytes take_field(struct bytes *rest, char separator)
{
    const uint8_t *end = memchr(rest->p, separator, rest->len);
    const struct bytes field = BYTES(rest->p, end != NULL ? (size_t)(end - rest->p) : rest->len);
    const size_t taken = field.len + (end != NULL);
    *rest = BYTES(rest->p + taken, rest->len - taken);
    return field;
}

static bool copy_name(struct bytes name, name_text ret)
{
    if (!name_ok(name))
        return false;
    memcpy(ret, name.p, name.len);
    ret[name.len] = '\0';
    return true;
}

static bool read_holders(struct bytes list, struct token_key *k)
{
    do {
        if (k->holder_count == SLOT_MAX)
            return false;

        const struct bytes name = take_field(&list, ',');
        if (!copy_name(name, k->holders[k->holder_count]))
            return false;
        k->holder_count++;
    } while (list.len > 0);
    return true;
}

static bool read_key(struct bytes use, struct bytes base64, struct envelope_key *key)
{
    uint8_t spki[KEY_TYPE_SPKI_MAX];
    size_t len = 0;
    struct bytes public;
    if (base64_decode(base64, spki, sizeof(spki), &len) != 0 ||
        key_type_from_spki(BYTES(spki, len), &key->type, &public) != 0)
        return false;

    memcpy(key->public, public.p, public.len);
    key->use = bytes_is(use, "sign") ? KEY_USE_SIGN : KEY_USE_DECRYPT;
    return bytes_is(use, "sign") || (bytes_is(use, "decrypt") && key->type == KEY_TYPE_P256);
}

int token_key_parse(const char *text, const char *name, struct token_key *ret, struct err *err)
{
    struct bytes rest = bytes_str(text);
    const struct bytes made_for = take_field(&rest, ':');
    const struct bytes policy = take_field(&rest, ':');
    const struct bytes use = take_field(&rest, ':');
    const struct bytes holders = take_field(&rest, ':');

    struct token_key k = {.holder_count = 0};
    if (!copy_name(policy, k.policy) || !read_holders(holders, &k) || !read_key(use, rest, &k.key))
        return err_set(err, ERR_USAGE, "--token-key: give the whole line that `enfilade node key` printed");
    if (!bytes_is(made_for, name))
        return err_set(err, ERR_USAGE,
                       "--token-key: this key was generated for another name than '%s'; the line begins with its name",
                       name);

    *ret = k;
    return 0;
}

int token_key_value(const struct token_key *k, struct value *ret, struct err *err)
{
    *ret = (struct value){.fd = STDIN_FILENO};
    if (secret_new(KEY_TYPE_SPKI_MAX, &ret->head) != 0)
        return secret_fault(KEY_TYPE_SPKI_MAX, err);
    ret->len = key_type_to_spki(k->key.type, k->key.public, secret_write(ret->head));
    return 0;
}
