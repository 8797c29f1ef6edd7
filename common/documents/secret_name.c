/* secret_name: checks names, and derives envelope ids from them. */
#include "common/documents/secret_name.h"
#include <stdio.h>
#include <string.h>

#define ID_HEX_LEN ((size_t)2 * ENVELOPE_ID_LEN)

static bool is_allowed_at(const char *text, size_t i)
{
    const char c = text[i];
    const bool is_first = i == 0 || text[i - 1] == '/';
    const bool is_letter_or_digit = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
    const bool is_punctuation = c != '\0' && strchr("._-/", c) != NULL;
    return is_letter_or_digit || (is_punctuation && !is_first);
}

/* Returns true if the text is a name, or a name followed by one slash. */
static bool has_valid_segments(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!is_allowed_at(text, i))
            return false;
    return true;
}

struct secret_name_fault secret_name_fault(const char *name)
{
    size_t i = 0;
    while (is_allowed_at(name, i))
        i++;

    struct cursor rest = {bytes_str(name + i)};
    uint32_t c = (uint8_t)name[i];
    (void)!cursor_utf8(&rest, &c);

    char what[60];
    if (c == ' ')
        (void)snprintf(what, sizeof(what), "character %zu is a space", i + 1);
    else if (c > ' ' && c < 0x7f)
        (void)snprintf(what, sizeof(what), "character %zu is '%c'", i + 1, (char)c);
    else if (c != 0)
        (void)snprintf(what, sizeof(what), "character %zu is U+%04X", i + 1, (unsigned)c);
    else if (i == 0 || i >= SECRET_NAME_MAX)
        (void)snprintf(what, sizeof(what), "it has %zu characters", i);
    else
        (void)snprintf(what, sizeof(what), "it ends with '%c'", name[i - 1]);

    struct secret_name_fault fault;
    (void)snprintf(fault.text, sizeof(fault.text), "%s; " SECRET_NAME_RULE, what);
    return fault;
}

bool secret_name_is_valid(const char *name)
{
    size_t len = strlen(name);
    return len > 0 && len <= SECRET_NAME_MAX && name[len - 1] != '/' && has_valid_segments(name, len);
}

bool secret_name_is_prefix(const char *prefix)
{
    size_t len = strlen(prefix);
    return len == 0 || (len < SECRET_NAME_MAX && prefix[len - 1] == '/' && has_valid_segments(prefix, len));
}

void secret_name_id(const char *network, const uint8_t owner[ED25519_PUBLIC_LEN], const char *name,
                    uint8_t ret[ENVELOPE_ID_LEN])
{
    uint8_t hash[HASH_LEN];
    struct th *t = th_begin("secret-name");
    th_add(t, bytes_str(network));
    th_add(t, BYTES(owner, ED25519_PUBLIC_LEN));
    th_add(t, bytes_str(name));
    th_finish(t, hash);
    memcpy(ret, hash, ENVELOPE_ID_LEN);
}

const struct root_owner *secret_name_owner(const struct root_owner *owners, size_t count, const char *name)
{
    const struct root_owner *found = NULL;
    for (size_t i = 0; i < count; i++) {
        size_t len = strlen(owners[i].prefix);
        if (strncmp(name, owners[i].prefix, len) == 0 && (found == NULL || len > strlen(found->prefix)))
            found = &owners[i];
    }
    return found;
}

const struct root_owner *root_owner_of(const struct root *root, const char *name)
{
    return secret_name_owner(root->owners, root->owner_count, name);
}

const struct root_owner *root_find_prefix(const struct root *root, const char *prefix)
{
    for (size_t i = 0; i < root->owner_count; i++)
        if (str_equal(root->owners[i].prefix, prefix))
            return &root->owners[i];
    return NULL;
}

bool root_owner_has_key(const struct root_owner *o, const uint8_t key[ED25519_PUBLIC_LEN])
{
    return o != NULL && memcmp(o->key.public, key, ED25519_PUBLIC_LEN) == 0;
}

void secret_name_want(const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation, name_text ret)
{
    hex_encode(BYTES(id, ENVELOPE_ID_LEN), ret);
    if (generation > 0)
        (void)snprintf(ret + ID_HEX_LEN, sizeof(name_text) - ID_HEX_LEN, "-%llu", (unsigned long long)generation);
}

bool secret_name_parse_want(struct bytes name, uint8_t ret_id[ENVELOPE_ID_LEN], uint64_t *ret_generation)
{
    name_text text;
    if (name.len <= ID_HEX_LEN || name.len >= sizeof(text) || name.p[ID_HEX_LEN] != '-' ||
        memchr(name.p, '\0', name.len) != NULL)
        return false;

    WORDS_COPY_BYTES(text, name);
    return hex_decode(BYTES(name.p, ID_HEX_LEN), ret_id, ENVELOPE_ID_LEN) == 0 &&
           text_u64(text + ID_HEX_LEN + 1, "generation", 1, UINT64_MAX - 1, ret_generation, NULL) == 0;
}
