/* entry: which fields each type of entry must and must not have, in one table. */
#include "common/ledger/entry.h"
#include "common/base/macros.h"
#include "common/base/yaml.h"
#include "common/crypto/signature.h"
#include "common/walk/context.h"
#include <inttypes.h>
#include <stddef.h>

struct field {
    const char *name;
    size_t offset; /* in struct msg_entry */
    size_t len;    /* exact bytes; 0: a number that counts as present when it is not 0 */
};

#define HASH_FIELD(f)                                                                                                  \
    {                                                                                                                  \
#f, offsetof(struct msg_entry, f), HASH_LEN                                                                    \
    }
#define NUMBER_FIELD(f)                                                                                                \
    {                                                                                                                  \
#f, offsetof(struct msg_entry, f), 0                                                                           \
    }
static const struct field fields[] = {
    {"walk_id", offsetof(struct msg_entry, walk_id), WALK_ID_LEN},
    NUMBER_FIELD(code),
    HASH_FIELD(policy_hash),
    HASH_FIELD(evidence),
    HASH_FIELD(subject),
    HASH_FIELD(secret),
    HASH_FIELD(link_hash),
    HASH_FIELD(response_hash),
    NUMBER_FIELD(count),
    HASH_FIELD(document_hash),
    HASH_FIELD(root),
    NUMBER_FIELD(minimum),
    NUMBER_FIELD(size),
};

/* One letter per field, in the order above: R required, o optional, - forbidden. */
static const struct {
    const char *name;
    const char *rule;
} types[] = {
    /*                walk code policy evidence subject secret link response count document root minimum size */
    [ENTRY_START] = {"start", "-------------"},       [ENTRY_GRANT] = {"grant", "R-RRRRRR-----"},
    [ENTRY_REISSUE] = {"reissue", "R-RRRRRR-----"},   [ENTRY_DENY] = {"deny", "oRoooo--o----"},
    [ENTRY_DOCUMENT] = {"document", "---------R---"}, [ENTRY_HALT] = {"halt", "---------R---"},
    [ENTRY_FRONTIER] = {"frontier", "--------o-R--"}, [ENTRY_EVIDENCE] = {"evidence", "---------R---"},
    [ENTRY_PRUNE] = {"prune", "--------ooRRR"},       [ENTRY_REPAIR] = {"repair", "--------R-R--"},
    [ENTRY_CLOCK] = {"clock", "--------RR-o-"},
};

const char *entry_type_name(uint64_t type)
{
    return type < COUNT_OF(types) && types[type].name != NULL ? types[type].name : "unknown";
}

static int field_check(const struct msg_entry *e, size_t i, struct err *err)
{
    const struct field *f = &fields[i];
    const uint8_t *at = (const uint8_t *)e + f->offset;
    const struct bytes *view = (const void *)at;
    const uint64_t *number = (const void *)at;
    bool present = f->len > 0 ? view->len > 0 : *number != 0;
    char rule = types[e->type].rule[i];
    if (rule == '-' && present)
        return err_set(err, ERR_FORMAT, "entry of type %s: %s is not allowed", entry_type_name(e->type), f->name);
    if (rule == 'R' && !present)
        return err_set(err, ERR_FORMAT, "entry of type %s: %s is missing", entry_type_name(e->type), f->name);
    if (present && f->len > 0 && view->len != f->len)
        return err_set(err, ERR_FORMAT, "entry of type %s: %s has %zu bytes instead of %zu", entry_type_name(e->type),
                       f->name, view->len, f->len);
    return 0;
}

/* What a FRONTIER entry says of other logs: every node once, in order of names, with what was seen of it. */
static int items_check(const struct msg_entry *e, struct err *err)
{
    if (e->type != ENTRY_FRONTIER && e->items.count > 0)
        return err_set(err, ERR_FORMAT, "entry of type %s: items are not allowed", entry_type_name(e->type));
    for (size_t i = 0; i < e->items.count; i++) {
        const struct msg_frontier_item *item = &e->items.at[i];
        const char *wrong = !name_ok(item->node) ? "node: not a name"
                            : i > 0 && bytes_compare(e->items.at[i - 1].node, item->node) >= 0
                                ? "node: out of order or duplicated"
                            : item->size == 0            ? "size is missing"
                            : item->root.len != HASH_LEN ? "root: not 32 bytes"
                            : item->note.len != 0        ? "note is not allowed"
                                                         : NULL;
        if (wrong != NULL)
            return err_set(err, ERR_FORMAT, "entry of type frontier: items[%zu].%s", i, wrong);
    }
    return 0;
}

static int approvers_check(const struct msg_entry *e, struct err *err)
{
    size_t most = e->type == ENTRY_GRANT || e->type == ENTRY_REISSUE ? SIZE_MAX : e->type == ENTRY_DENY;
    if (e->approvers.count > most)
        return err_set(err, ERR_FORMAT, "entry of type %s: %zu approvers are not allowed", entry_type_name(e->type),
                       e->approvers.count);
    for (size_t i = 0; i < e->approvers.count; i++) {
        const struct msg_approver *a = &e->approvers.at[i];
        if (a->name.len == 0 || a->key.len != ED25519_PUBLIC_LEN || a->text_hash.len != HASH_LEN ||
            (a->signature.len != ED25519_SIGNATURE_LEN && !signature_is_sshsig(a->signature)))
            return err_set(err, ERR_FORMAT, "entry of type %s: approvers[%zu] is incomplete", entry_type_name(e->type),
                           i);
    }
    return 0;
}

static int builds_check(const struct msg_entry *e, struct err *err)
{
    if (e->type != ENTRY_GRANT && e->type != ENTRY_REISSUE && e->builds.count > 0)
        return err_set(err, ERR_FORMAT, "entry of type %s: builds are not allowed", entry_type_name(e->type));
    for (size_t i = 0; i < e->builds.count; i++) {
        const struct msg_document_version *b = &e->builds.at[i];
        bool is_statement = bytes_is(b->type, "build") && name_ok(b->name) && b->version > 0 && b->version <= INT64_MAX;
        bool is_pcr = bytes_is(b->type, "pcr11") && b->name.len == 0 && b->version == 0;
        if ((!is_statement && !is_pcr) || b->hash.len != HASH_LEN)
            return err_set(err, ERR_FORMAT, "entry of type %s: builds[%zu] is malformed", entry_type_name(e->type), i);
    }
    return 0;
}

/* So that whoever says them, in JSON or in a language without u64, never loses an entry. */
static int numbers_check(const struct msg_entry *e, struct err *err)
{
    uint64_t most = e->index | e->time_ms | e->code | e->count | e->minimum | e->size;
    for (size_t i = 0; i < e->items.count; i++)
        most |= e->items.at[i].size;
    return most <= INT64_MAX ? 0
                             : err_set(err, ERR_FORMAT, "entry of type %s: a number above %" PRId64,
                                       entry_type_name(e->type), INT64_MAX);
}

static int entry_check(const struct msg_entry *e, struct err *err)
{
    if (e->type >= COUNT_OF(types) || types[e->type].name == NULL)
        return err_set(err, ERR_FORMAT, "entry: unknown type %llu", (unsigned long long)e->type);
    if (e->time_ms == 0)
        return err_set(err, ERR_FORMAT, "entry of type %s: no time", entry_type_name(e->type));
    for (size_t i = 0; i < COUNT_OF(fields); i++)
        TRY(field_check(e, i, err));
    if (e->type != ENTRY_START && e->release.len > 0)
        return err_set(err, ERR_FORMAT, "entry of type %s: release is not allowed", entry_type_name(e->type));
    TRY(approvers_check(e, err));
    TRY(builds_check(e, err));
    TRY(numbers_check(e, err));
    if (e->type == ENTRY_PRUNE && e->minimum > e->size)
        return err_set(err, ERR_FORMAT, "entry of type prune: its minimum is greater than its size");
    return items_check(e, err);
}

int entry_make(const struct msg_entry *e, struct buf *ret_bytes, struct err *err)
{
    TRY(entry_check(e, err));
    const struct message m = {.type = MESSAGE_ENTRY, .entry = *e};
    return message_pack(&m, ret_bytes, err);
}

int entry_parse(struct bytes bytes, struct message **ret, struct err *err)
{
    struct message *m = NULL;
    if (bytes.len > ENTRY_MAX)
        return err_set(err, ERR_FORMAT, "entry: %zu bytes, more than %d", bytes.len, ENTRY_MAX);
    int rc = message_unpack(MESSAGE_ENTRY, bytes, &m, err);
    if (rc == 0)
        rc = entry_check(&m->entry, err);
    if (rc != 0) {
        message_free(m);
        return rc;
    }
    *ret = m;
    return 0;
}

int entry_order_add(struct entry_order *order, const struct msg_entry *e)
{
    const bool is_reset = e->type == ENTRY_CLOCK;
    if (is_reset ? e->count <= order->resets : e->time_ms < order->last_ms)
        return ERR_INTEGRITY;

    order->last_ms = e->time_ms;
    if (is_reset)
        order->reset_index = e->index;
    /* A PRUNE entry repeats the number for copies that begin after the CLOCK entry. */
    if (is_reset || (e->type == ENTRY_PRUNE && e->count > order->resets))
        order->resets = e->count;
    return 0;
}
