/* owner_filter: compares the owner with an entry's stored details, or else with its commitment. */
#include "node/operator/owner_filter.h"
#include "common/base/mutant.h"
#include "node/base/membership.h"

static bool has_owner(const struct owner_filter *f, struct bytes details)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    if (message_unpack(MESSAGE_ENTRY_DETAILS, details, &m, NULL) != 0)
        return false;

    const struct msg_entry_details *d = &m->entry_details;
    char name[SECRET_NAME_MAX + 1];
    WORDS_COPY_BYTES(name, d->name);
    return d->owner.len == ED25519_PUBLIC_LEN && membership_holds(f->root, f->owner, d->owner.p, name);
}

static bool commits_to_secret(const struct owner_filter *f, struct bytes salt, struct bytes entry)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    return message_unpack(MESSAGE_ENTRY, entry, &m, NULL) == 0 &&
           entry_row_commits_to(m->entry.secret, "commit-secret", salt, BYTES_OF(f->owner), BYTES_OF(f->id));
}

bool owner_filter_admits_entry(const struct owner_filter *f, const struct held_log *log, uint64_t index)
{
    struct names_row stored;
    if (log->author.len > 0 && mutant("OWNER_FILTER_COPIES"))
        return true;
    if (names_get(log, index, &stored) != 0)
        return false;

    const struct msg_salt *row = &stored.row.views;
    if (row->details.len > 0)
        return has_owner(f, row->details) || mutant("OWNER_FILTER");

    struct bytes entry;
    const bool may_match = f->has_id && membership_holds(f->root, f->owner, f->owner, "");
    return may_match && held_entry(log, index, &entry) == 0 && commits_to_secret(f, row->salt, entry);
}

bool owner_filter_admits_denial(const struct owner_filter *f, struct store_txn *t, struct bytes explain)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    return message_unpack(MESSAGE_EXPLAIN, explain, &m, NULL) == 0 &&
           owner_filter_admits_entry(f, &(struct held_log){t, OWN_LOG}, m->explain.entry_index);
}
