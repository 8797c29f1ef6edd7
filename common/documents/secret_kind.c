/* secret_kind: compares an envelope's name and length with those of a key. */
#include "common/documents/secret_kind.h"
#include "common/crypto/payload.h"
#include "common/documents/secret_name.h"
#include <string.h>

_Static_assert(SECRET_KIND_ID_LEN == BRIDGE_KEY_ID_LEN, "an envelope holds the id");

const char *secret_kind_id_in(const char *name)
{
    const char *slash = strrchr(name, '/');
    if (slash == NULL)
        return NULL;
    const char *id = slash + 1;
    return strlen(id) == SECRET_KIND_ID_LEN && strspn(id, "0123456789") == SECRET_KIND_ID_LEN ? id : NULL;
}

size_t secret_kind_value_len(size_t name_len)
{
    return strlen(SECRET_KIND_FORMAT_LINE "\n/\n\n") + name_len + SECRET_KIND_ID_LEN + 2 * SECRET_KIND_KEY_LEN;
}

bool secret_kind_read_value(struct bytes value, char ret_name[SECRET_NAME_MAX + 1])
{
    struct cursor c = {value};
    struct bytes format, name;
    if (cursor_line(&c, &format) != 0 || !bytes_is(format, SECRET_KIND_FORMAT_LINE))
        return false;
    if (cursor_line(&c, &name) != 0 || name.len > SECRET_NAME_MAX || c.left.len != 2 * SECRET_KIND_KEY_LEN + 1)
        return false;

    words_copy_bytes(ret_name, SECRET_NAME_MAX + 1, name);
    return strlen(ret_name) == name.len && secret_name_is_valid(ret_name) && secret_kind_id_in(ret_name) != NULL;
}

bool secret_kind_has_key_len(const char *name, uint64_t value_len)
{
    const char *id = secret_kind_id_in(name);
    size_t name_len = id != NULL ? (size_t)(id - name) - 1 : strlen(name);
    return name_len > 0 && value_len == secret_kind_value_len(name_len);
}

enum secret_kind secret_kind_of(const struct envelope *e)
{
    if (e->payload_len < PAYLOAD_TAG || !secret_kind_has_key_len(e->secret_name, e->payload_len - PAYLOAD_TAG))
        return SECRET_KIND_ORDINARY;
    if (e->key.use != KEY_USE_NONE || str_equal(e->bridge_key, SECRET_KIND_NO_KEY))
        return SECRET_KIND_ORDINARY;

    if (secret_kind_id_in(e->secret_name) != NULL)
        return SECRET_KIND_DECRYPTING;
    return e->bridge_key[0] != '\0' ? SECRET_KIND_ENCRYPTING : SECRET_KIND_MAYBE_ENCRYPTING;
}

bool secret_kind_is_kept(const struct envelope *e)
{
    return secret_kind_of(e) != SECRET_KIND_ORDINARY;
}

uint64_t secret_kind_expiry_ms(const struct envelope *e, uint64_t stated_ms)
{
    return secret_kind_of(e) == SECRET_KIND_DECRYPTING ? SECRET_KIND_NEVER_MS : stated_ms;
}
