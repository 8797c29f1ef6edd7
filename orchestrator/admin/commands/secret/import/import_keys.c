/* import_keys: compares the name that a key's value states with the name that its entry would get. */
#include "orchestrator/admin/commands/secret/import/import_keys.h"
#include "common/base/macros.h"
#include "common/base/prefix.h"
#include "orchestrator/admin/remote/bridge_keys.h"
#include <stdlib.h>

/* Returns whether `name` is a prefix followed by `rest`. */
static bool find_prefix(struct bytes name, const char *rest, struct bytes *ret_prefix)
{
    if (!bytes_end_with(name, bytes_str(rest)))
        return false;

    *ret_prefix = BYTES(name.p, name.len - strlen(rest));
    return ret_prefix->len == 0 || name.p[ret_prefix->len - 1] == '/';
}

/* A secret that merely holds a key's value, such as somebody's spare copy, is imported like any other. */
static int check_prefix(const char *prefix, const struct entry *e, const char *copy_name, struct err *err)
{
    const char *rest = e->name + strlen(prefix);
    const struct bytes name = BYTES(copy_name, strlen(copy_name) - SECRET_KIND_ID_LEN - 1);
    struct bytes origin;
    if (!find_prefix(bytes_str(copy_name), rest, &origin) && !find_prefix(name, rest, &origin))
        return 0;

    return err_set(
        err, ERR_USAGE,
        "line %zu is the key %.*s of enfilade-bridge. Its ciphertexts are bound to that name, so it would "
        "decrypt nothing as %s. Import the file under the prefix '%.*s', or delete that key's entries from it",
        e->line, PRINTF_BYTES(name), e->name, PRINTF_BYTES(origin));
}

/* The bridge would encrypt with one value, and could not decrypt with the other. */
static int check_same_value(const struct entry *e, struct bytes value, const struct entry *copy, struct err *err)
{
    CLEANUP_POINTER(secret_free) struct secret *other = NULL;
    size_t len = 0;
    if (!copy->is_empty)
        TRY(entries_value(copy, &other, &len, err));

    if (other != NULL && bytes_equal(BYTES(secret_borrow(other).p, len), value))
        return 0;
    return err_set(err, ERR_USAGE,
                   "%s and %s are one key of enfilade-bridge, but lines %zu and %zu give them different values: export "
                   "them again",
                   e->name, copy->name, e->line, copy->line);
}

static int compare_name(const void *name, const void *entry)
{
    return strcmp(name, ((const struct entry *)entry)->name);
}

int import_keys_examine(const struct entries *all, const char *prefix, const struct entry *e,
                        const struct entry **ret_copy, struct err *err)
{
    *ret_copy = NULL;
    if (e->is_empty)
        return 0;

    CLEANUP_POINTER(secret_free) struct secret *room = NULL;
    size_t len = 0;
    TRY(entries_value(e, &room, &len, err));

    char copy_name[SECRET_NAME_MAX + 1];
    const struct bytes value = BYTES(secret_borrow(room).p, len);
    const enum secret_kind kind = bridge_keys_kind_of(e->name, value, copy_name);
    if (kind == SECRET_KIND_ORDINARY && copy_name[0] != '\0')
        return check_prefix(prefix, e, copy_name, err);
    if (kind != SECRET_KIND_ENCRYPTING)
        return 0;

    *ret_copy = bsearch(copy_name, all->at, all->count, sizeof(*all->at), compare_name);
    return *ret_copy != NULL ? check_same_value(e, value, *ret_copy, err) : 0;
}
