/* roster_entry: reads, writes and compares rosters that have a single node. */
#include "orchestrator/admin/join/roster_entry.h"
#include "common/base/cleanup.h"
#include "common/base/macros.h"
#include "common/documents/restore_floor.h"
#include "common/documents/roster_attestation.h"
#include "common/documents/roster_keys.h"
#include "common/net/address.h"
#include "common/net/identity.h"
#include "orchestrator/admin/base/admin.h"
#include "orchestrator/client/join/join_request.h"
#include <assert.h>

#define GOSSIP_PORT 7700

void roster_entry_keep_mlkem(struct roster_entry *l, const struct roster_node *from)
{
    if (from == NULL || from->mlkem.len != sizeof(l->mlkem))
        return;
    memcpy(l->mlkem, from->mlkem.p, sizeof(l->mlkem));
    l->node.mlkem = BYTES_OF(l->mlkem);
}

void roster_entry_init(struct roster_entry *l, const struct roster_node *from)
{
    memset(l, 0, sizeof(*l));
    if (from != NULL) {
        assert(from->address_count <= ROSTER_ENTRY_ADDRESSES_MAX && from->identity.len <= sizeof(l->identity));
        l->node = *from;
        memcpy(l->addresses, from->addresses, from->address_count * sizeof(l->addresses[0]));
        memcpy(l->identity, from->identity.der, from->identity.len);
        roster_entry_keep_mlkem(l, from);
    }

    l->node.addresses = l->addresses;
    l->node.identity.der = l->identity;
}

static int take_address(const char *given, const char *option, char ret[64], struct err *err)
{
    struct address address;
    struct err why = {0};
    if (address_read(given, &address, &why) != 0)
        return err_set(err, ERR_USAGE, "%s: %s", option, why.text);
    if (strlen(given) >= 64)
        return err_set(err, ERR_USAGE, "%s: longer than 63 characters", option);

    words_copy(ret, 64, given);
    return 0;
}

static int take_name(const char *given, const char *option, name_text ret, struct err *err)
{
    if (given == NULL)
        return 0;
    TRY(cli_value(text_name(given, option, err), err));
    words_copy(ret, sizeof(name_text), given);
    return 0;
}

int roster_entry_apply_options(struct roster_entry *l, const struct node_command *o, struct err *err)
{
    struct roster_node *n = &l->node;
    char usual[80];
    const char *gossip = o->gossip;
    if (o->address != NULL) {
        TRY(take_address(o->address, "--address", l->addresses[0], err));
        n->address_count = 1;
        (void)snprintf(usual, sizeof(usual), "%.*s:%d", (int)(strrchr(o->address, ':') - o->address), o->address,
                       GOSSIP_PORT);
        if (gossip == NULL && (n->roles & NODE_MIRROR) != 0)
            gossip = usual;
    }

    if (gossip != NULL)
        TRY(take_address(gossip, "--gossip", n->gossip, err));
    if (str_equal(n->gossip, l->addresses[0]))
        return err_set(err, ERR_USAGE, "--address and --gossip need different ports");

    TRY(take_name(o->region, "--region", n->region, err));
    TRY(take_name(o->operator_, "--operator", n->operator_, err));
    return take_name(o->vendor, "--vendor", n->vendor, err);
}

int roster_entry_read(const char *path, const char *network, struct roster_entry *ret, struct err *err)
{
    CLEANUP(buf_done) struct buf file;
    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    TRY(cli_read_typed(path, &file, &d, err));
    if (d->type != DOCUMENT_ROSTER || d->roster.count != 1)
        return err_set(err, ERR_CONFIG, "%s is not an entry as `enfilade node join` writes it", path);
    if (!str_equal(d->network, network))
        return err_set(err, ERR_CONFIG, "%s is for network %s, not %s", path, d->network, network);

    roster_entry_init(ret, &d->roster.nodes[0]);
    return 0;
}

int roster_entry_write(struct roster_entry *l, const char *network, const char *path, struct err *err)
{
    CLEANUP(buf_done) struct buf text = {0};
    TRY(join_request_of_node(&l->node, network, &text, err));
    return file_write(path, buf_view(&text), 0644, err);
}

const struct roster_node *roster_entry_current(const struct shelf *s, const char *name)
{
    const struct document *roster = shelf_roster(s);
    return roster != NULL ? roster_find(roster, bytes_str(name)) : NULL;
}

#define SAME(field) bytes_equal(BYTES_OF(a->field), BYTES_OF(b->field))

bool roster_entry_shares_keys(const struct roster_node *a, const struct roster_node *b)
{
    return roster_keys_lists(a, roster_keys_current(b)) || roster_keys_lists(a, roster_keys_newest(b));
}

/* Compares the fields that logs and envelopes depend on, and that no rotation changes. */
static bool same_member(const struct roster_node *a, const struct roster_node *b)
{
    return SAME(log.public) && a->profile == b->profile && ((a->roles ^ b->roles) & NODE_HSM) == 0;
}

static bool same_addresses(const struct roster_node *a, const struct roster_node *b)
{
    bool same = a->address_count == b->address_count;
    for (size_t i = 0; same && i < a->address_count; i++)
        same = str_equal(a->addresses[i], b->addresses[i]);
    return same;
}

bool roster_entry_differs(const struct roster_node *a, const struct roster_node *b,
                          char ret_fields[ROSTER_ENTRY_CHANGES_MAX])
{
    const struct {
        const char *name;
        bool same;
    } fields[] = {
        {" keys", same_member(a, b) && roster_keys_equal(roster_keys_current(a), roster_keys_current(b))},
        {" next-keys", SAME(next.kem) && SAME(next.seal) && SAME(next.peer)},
        {" identity", bytes_equal(BYTES(a->identity.der, a->identity.len), BYTES(b->identity.der, b->identity.len))},
        {" mirror", SAME(mirror.public)},
        {" mlkem", bytes_equal(a->mlkem, b->mlkem)},
        {" roles", a->roles == b->roles},
        {" addresses", same_addresses(a, b)},
        {" gossip", str_equal(a->gossip, b->gossip)},
        {" region", str_equal(a->region, b->region)},
        {" operator", str_equal(a->operator_, b->operator_)},
        {" vendor", str_equal(a->vendor, b->vendor)},
        {" attestation", roster_attestation_equal(a, b)},
    };

    ret_fields[0] = '\0';
    for (size_t i = 0; i < COUNT_OF(fields); i++) {
        size_t len = strlen(ret_fields);
        if (!fields[i].same)
            words_copy(ret_fields + len, ROSTER_ENTRY_CHANGES_MAX - len, fields[i].name);
    }
    return ret_fields[0] != '\0';
}

bool roster_entry_is_listed(const struct roster_node *listed, const struct roster_node *n)
{
    char fields[ROSTER_ENTRY_CHANGES_MAX];
    return listed != NULL && !roster_entry_differs(listed, n, fields);
}

bool roster_entry_has_identity(const struct roster_node *n, const char *path)
{
    CLEANUP(buf_done) struct buf der;
    return identity_cert_load(path, &der, NULL) == 0 &&
           bytes_equal(buf_view(&der), BYTES(n->identity.der, n->identity.len));
}

/* Each step of a rotation keeps one set of keys, but a restore of the network may have undone a whole rotation. */
static bool may_replace(const struct shelf *s, const struct roster_node *listed, const struct roster_node *n)
{
    const bool was_restored = restore_floor_of(shelf_roster(s)->version) > 0;
    return same_member(listed, n) && (was_restored || roster_entry_shares_keys(listed, n));
}

int roster_entry_check_name(const struct shelf *s, const struct roster_node *n, struct err *err)
{
    const struct document *status = shelf_last_status(s);
    const struct roster_node *listed = roster_entry_current(s, n->name);
    if (status != NULL && status_revokes(status, REVOKED_NODE, bytes_str(n->name)))
        return err_set(err, ERR_USAGE, "%s was removed or revoked: join under a new name", n->name);

    if (listed != NULL && !may_replace(s, listed, n))
        return err_set(err, ERR_USAGE,
                       "the roster has %s with other keys, on which its log and its shares depend: restore "
                       "its backup, or join under a new name. The administrators then run `enfilade add --replace "
                       "%s=NEW --nodes NEW=OPERATOR`",
                       n->name, n->name);

    if (listed != NULL && listed->mlkem.len > 0 && !bytes_equal(listed->mlkem, n->mlkem))
        return err_set(
            err, ERR_USAGE,
            "the roster has an ML-KEM key for %s that this entry lacks, and shares depend on it: run `enfilade "
            "node post-quantum` on its host for a new entry. If its token has lost that key, replace the node",
            n->name);
    return 0;
}
