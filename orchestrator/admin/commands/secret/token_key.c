/* token_key: reads a reference, and compares it with the previous version. */
#include "orchestrator/admin/commands/secret/token_key.h"
#include "common/base/cleanup.h"
#include "common/base/split.h"
#include "common/documents/roster_successors.h"
#include "common/documents/shelf_roots.h"
#include "orchestrator/admin/remote/remote_secret.h"
#include "orchestrator/client/terminal.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

static bool copy_name(struct bytes name, name_text ret)
{
    if (!name_ok(name))
        return false;
    words_copy_bytes(ret, sizeof(name_text), name);
    return true;
}

static bool has_holder(const struct token_key *k, const char *node)
{
    for (size_t i = 0; i < k->holder_count; i++)
        if (str_equal(k->holders[i], node))
            return true;
    return false;
}

static bool read_holders(struct bytes list, struct token_key *k)
{
    do {
        if (k->holder_count == SLOT_MAX)
            return false;

        const struct bytes name = bytes_take_until(&list, ',');
        if (!copy_name(name, k->holders[k->holder_count]))
            return false;
        if (!has_holder(k, k->holders[k->holder_count]))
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

static bool is_same_key(const struct envelope_key *a, const struct envelope_key *b)
{
    return a->use == b->use && a->type == b->type && memcmp(a->public, b->public, key_type_public_len(a->type)) == 0;
}

static int add_line(struct bytes rest, const char *name, struct token_key *all, struct err *err)
{
    const struct bytes made_for = bytes_take_until(&rest, ':');
    const struct bytes policy = bytes_take_until(&rest, ':');
    const struct bytes use = bytes_take_until(&rest, ':');
    const struct bytes holders = bytes_take_until(&rest, ':');
    const struct bytes public = bytes_take_until(&rest, ':');

    struct token_key k = *all;
    const bool has_valid_end = rest.len == 0 || bytes_is(rest, "imported");
    if (!has_valid_end || !copy_name(policy, k.policy) || !read_holders(holders, &k) || !read_key(use, public, &k.key))
        return err_set(err, ERR_USAGE, "--token-key: give the whole line that `enfilade node key` printed");
    if (!bytes_is(made_for, name))
        return err_set(err, ERR_USAGE,
                       "--token-key: this key was generated for another name than '%s'; the line begins with its name",
                       name);
    if (all->holder_count > 0 && (!is_same_key(&all->key, &k.key) || !str_equal(all->policy, k.policy)))
        return err_set(err, ERR_USAGE,
                       "--token-key: the lines differ in their key, policy or use; import the same file with the same "
                       "options at each node");

    k.key.is_imported |= rest.len > 0;
    *all = k;
    return 0;
}

int token_key_parse(const char *text, const char *name, struct token_key *ret, struct err *err)
{
    static const char spaces[] = " \t\r\n";
    *ret = (struct token_key){.holder_count = 0};
    text += strspn(text, spaces);
    do {
        const size_t len = strcspn(text, spaces);
        TRY(add_line(BYTES(text, len), name, ret, err));
        text += len + strspn(text + len, spaces);
    } while (*text != '\0');
    return 0;
}

/* While a node is being replaced, the key moves to the new one. */
static bool has_successor(const struct token_key *k, const struct document *roster, const char *node)
{
    for (const struct roster_node *n = roster->roster.nodes; n < roster->roster.nodes + roster->roster.count; n++)
        if (has_holder(k, n->name) && roster_successors_has(&roster->roster, node, n->name))
            return true;
    return false;
}

static int check_same(const struct token_key *k, const struct envelope *old, const struct document *roster,
                      struct err *err)
{
    if (!is_same_key(&k->key, &old->key))
        return err_set(err, ERR_STALE,
                       "this gives %s another public key, which those who rely on the old one will not accept. Only "
                       "`enfilade node key --import` brings the same key to another node, policy or owner",
                       old->secret_name);

    const struct envelope_stage *last = &old->stages[old->stage_count - 1];
    for (const struct envelope_member *m = last->members; m < last->members + last->count; m++)
        if (!has_holder(k, m->node) && !has_successor(k, roster, m->node) &&
            roster_find(roster, bytes_str(m->node)) != NULL)
            return err_set(err, ERR_STALE,
                           "the key at %s would no longer be used. To keep it, give the lines of all nodes in one "
                           "--token-key",
                           m->node);
    return 0;
}

int token_key_confirm(const struct token_key *k, struct remote *r, const char *name, const struct remote_secret *held,
                      struct err *err)
{
    CLEANUP(remote_secret_done) struct remote_secret former = {.count = 0};
    const struct document *previous = held->current;
    for (size_t at = shelf_roots_count(r->shelf); held->count == 0 && previous == NULL && at > 0;
         previous = former.current)
        TRY(remote_secret_get_by_name(r, name, &at, &former, err));

    struct err why = {0};
    if (previous == NULL || previous->envelope.key.use == KEY_USE_NONE ||
        check_same(k, &previous->envelope, shelf_roster(r->shelf), &why) == 0)
        return 0;
    if (!terminal_has_input())
        return err_set(err, ERR_STALE, "%s. To store it all the same, add --if-version %" PRIu64, why.text,
                       held->current != NULL ? held->current->version : 0);

    (void)fprintf(stderr, "enfilade: %s\n", why.text);
    if (terminal_declines("Store it anyway? [y/N] "))
        return err_set(err, ERR_USAGE, "you have not confirmed it, so nothing was stored");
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
