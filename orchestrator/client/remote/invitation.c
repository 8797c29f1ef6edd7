/* invitation: parses and prints an invitation. */
#include "orchestrator/client/remote/invitation.h"
#include "common/net/address.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#define SCHEME "enfilade:"

static int malformed(const char *reason, struct err *err)
{
    return err_set(err, ERR_USAGE,
                   "this is not an invitation: %s. Copy the whole line that `enfilade invite` prints, which looks like "
                   "enfilade:NETWORK@ADDRESS/HASH",
                   reason);
}

/* Restores the brackets of an IPv6 address. */
static bool parse_address(const char *text, char ret[64])
{
    const char *port = strrchr(text, ':');
    struct address parsed;
    if (port == NULL || strchr(text, '[') != NULL)
        return false;

    bool is_ipv6 = strchr(text, ':') != port;
    int len = snprintf(ret, 64, is_ipv6 ? "[%.*s]%s" : "%.*s%s", (int)(port - text), text, port);
    return len > 0 && len < 64 && address_read(ret, &parsed, NULL) == 0;
}

static int parse_addresses(char *list, struct invitation *ret, struct err *err)
{
    for (const char *one; (one = strsep(&list, ",")) != NULL;) {
        if (ret->address_count == INVITATION_ADDRESSES_MAX)
            return malformed("it has too many addresses", err);
        if (!parse_address(one, ret->addresses[ret->address_count]))
            return malformed("an address is not of the form HOST:PORT", err);
        ret->address_count++;
    }
    return 0;
}

int invitation_parse(const char *text, struct invitation *ret, struct err *err)
{
    struct invitation parsed = {.address_count = 0};
    char copy[INVITATION_TEXT_MAX];

    while (isspace((unsigned char)text[0])) /* pasting may add white space at either end */
        text++;
    size_t len = strlen(text);
    while (len > 0 && isspace((unsigned char)text[len - 1]))
        len--;
    if (len >= sizeof(copy))
        return malformed("it is too long", err);
    memcpy(copy, text, len);
    copy[len] = '\0';

    if (strncmp(copy, SCHEME, strlen(SCHEME)) != 0)
        return malformed("it does not start with \"" SCHEME "\"", err);
    char *rest = copy + strlen(SCHEME);
    const char *network = strsep(&rest, "@");
    char *addresses = strsep(&rest, "/");
    if (rest == NULL || text_hex(rest, "", parsed.root_hash, HASH_LEN, NULL) != 0)
        return malformed("it does not end with a hash of 64 hex digits", err);
    if (!name_ok(bytes_str(network)))
        return malformed("the network's name is invalid", err);

    WORDS_COPY(parsed.network, network);
    TRY(parse_addresses(addresses, &parsed, err));
    *ret = parsed;
    return 0;
}

const char *invitation_print(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX])
{
    char *end = stpcpy(stpcpy(ret, SCHEME), invitation->network);
    for (size_t i = 0; i < invitation->address_count; i++) {
        *end++ = i == 0 ? '@' : ',';
        for (const char *c = invitation->addresses[i]; *c != '\0'; c++)
            if (*c != '[' && *c != ']')
                *end++ = *c;
    }

    *end++ = '/';
    hex_encode(BYTES_OF(invitation->root_hash), end);
    return ret;
}

static bool is_revoked(const struct document *status, const struct roster_node *n)
{
    return status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(n->name));
}

static void add_nodes(const struct roster *roster, const struct document *status, bool servers, struct invitation *ret)
{
    for (size_t i = 0; i < roster->count && ret->address_count < INVITATION_ADDRESSES_MAX; i++) {
        const struct roster_node *n = &roster->nodes[i];
        if (!is_revoked(status, n) && ((n->roles & NODE_CONFIG) != 0) == servers)
            memcpy(ret->addresses[ret->address_count++], n->addresses[0], sizeof(ret->addresses[0]));
    }
}

/* A thief of a status key can revoke every node that runs. Those still vote on the change that replaces the key. */
static bool needs_revoked_nodes(const struct roster *roster, const struct document *status)
{
    size_t count = 0;
    for (size_t i = 0; i < roster->count; i++)
        count += is_revoked(status, &roster->nodes[i]);
    return 2 * count >= roster->count;
}

int invitation_from_shelf(const struct shelf *s, struct invitation *ret, struct err *err)
{
    const struct document *root = shelf_root(s);
    const struct document *roster = shelf_roster(s);
    if (root == NULL || roster == NULL)
        return err_set(err, ERR_DOCUMENTS, "an invitation needs the current root and roster, and one is missing here");

    *ret = (struct invitation){.address_count = 0};
    memcpy(ret->network, root->network, sizeof(ret->network));
    memcpy(ret->root_hash, root->hash, HASH_LEN);

    const struct document *status = shelf_last_status(s);
    const struct document *revoking = needs_revoked_nodes(&roster->roster, status) ? NULL : status;
    add_nodes(&roster->roster, revoking, true, ret);
    add_nodes(&roster->roster, revoking, false, ret);
    if (ret->address_count == 0)
        return err_set(err, ERR_DOCUMENTS, "the roster has no nodes");
    return 0;
}
