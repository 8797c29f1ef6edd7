/* follow_issuers: compares the issuer keys that each node holds with those that the feed saw last.
 *
 * No log has these keys, and publishers can send each node different ones. The feed therefore reads every list at every
 * node, and also reports the keys of an older list that the newest one lacks. */
#include "common/base/clock.h"
#include "common/base/prefix.h"
#include "common/collateral/collateral_set.h"
#include "common/evidence/issuer_signers.h"
#include "common/factors/evidence.h"
#include "orchestrator/admin/base/printed.h"
#include "orchestrator/admin/commands/audit/follow.h"
#include "orchestrator/admin/ledger/node_access.h"
#include "orchestrator/client/path.h"

#define TURN_MS 2000u /* for one node in one round */

/* ---- the publishers. A node could sign lists itself, so only those of the policies' publishers count. */

static const struct note_key *find_in_factor(const struct factor *factor, const char *item)
{
    const struct reference *want = factor->terms;
    const struct issuer_signers *s = evidence_of(factor) != NULL ? want->issuer : NULL;
    for (size_t i = 0; s != NULL && i < s->count; i++) {
        name_text name;
        issuer_keys_item_name(s->name, &s->signers[i], name);
        if (item == NULL || str_equal(item, name))
            return &s->signers[i];
    }

    const struct note_key *found = NULL;
    for (size_t i = 0; found == NULL && i < factor->child_count; i++)
        found = find_in_factor(&factor->children[i], item);
    return found;
}

/* Returns the publisher of this item of collateral, or any publisher if `item` is NULL. */
static const struct note_key *find_publisher(const struct follow *f, const char *item)
{
    const struct note_key *found = NULL;
    for (struct document *const *d = f->seen; *d != NULL; d++)
        for (size_t i = 0; found == NULL && (*d)->type == DOCUMENT_POLICY && i < (*d)->policy.stage_count; i++)
            found = find_in_factor(&(*d)->policy.stages[i].factors, item);
    return found;
}

/* ---- one list */

static struct buf *find_seen(struct follow *f, const char *item)
{
    for (size_t i = 0; i < f->issuer_count && i < FOLLOW_ISSUERS_MAX; i++)
        if (str_equal(f->issuers[i].item, item))
            return &f->issuers[i].note;

    struct follow_issuer *added = &f->issuers[f->issuer_count++ % FOLLOW_ISSUERS_MAX];
    buf_done(&added->note);
    WORDS_COPY(added->item, item);
    if (f->directory[0] != '\0') /* if it cannot be read, all keys are printed again */
        (void)!file_read(path_in(f->directory, item).text, ISSUER_KEYS_NOTE_MAX, &added->note, &(struct err){0});
    return &added->note;
}

static bool has_key(const struct issuer_keys *list, const struct issuer_key *key)
{
    for (const struct issuer_key *k = list->keys; k < list->keys + list->count; k++)
        if (bytes_equal(k->base64, key->base64) && bytes_equal(k->id, key->id) && bytes_equal(k->alg, key->alg))
            return true;
    return false;
}

static void print_extra_keys(struct follow *f, const struct follow_log *log, const struct issuer_keys *of,
                             const struct issuer_keys *other, const struct issuer_keys *cause, const char *change)
{
    for (const struct issuer_key *key = of->keys; key < of->keys + of->count; key++)
        if (!bytes_equal(of->issuer, other->issuer) || !has_key(other, key))
            follow_print_issuer_key(f, log, cause, key, change);
}

/* A node replaces a list only by a later one, so the date identifies what it holds. */
static struct follow_id id_of(const struct follow_log *log, const char *item, uint64_t issued_ms)
{
    const struct description text = printed_text("%s %s", log->covered->name, item);
    return follow_id(bytes_str(text.text), BYTES(&issued_ms, sizeof(issued_ms)));
}

static int compare(struct follow *f, const struct follow_log *log, struct bytes note, struct err *err)
{
    struct issuer_keys next, before = {.count = 0};
    if (issuer_keys_open(note, &next, &(struct err){0}) != 0 || !str_equal(next.network, f->network))
        return 0;

    name_text item;
    issuer_keys_item_name(next.name, &next.signer, item);
    const struct note_key *publisher = find_publisher(f, item);
    if (publisher == NULL || follow_remember(f, id_of(log, item, next.issued_ms)))
        return 0;
    next.signer = *publisher; /* for the name that the policy gives it */

    struct buf *seen = find_seen(f, item);
    const bool is_first = issuer_keys_open(buf_view(seen), &before, &(struct err){0}) != 0;
    if (next.issued_ms < f->hidden_from_ms && (!is_first || !f->is_beginning))
        print_extra_keys(f, log, &next, &before, &next, is_first ? "listed" : "added");
    if (!is_first && next.issued_ms <= before.issued_ms)
        return 0;
    if (next.issued_ms < f->hidden_from_ms)
        print_extra_keys(f, log, &before, &next, &next, "removed");

    buf_done(seen);
    buf_init(seen, ISSUER_KEYS_NOTE_MAX);
    buf_put(seen, note);
    if (f->directory[0] == '\0')
        return 0;
    TRY(follow_flush(f, err));
    return file_write(path_in(f->directory, item).text, note, 0600, err);
}

/* ---- one node */

/* Chooses the lists that were not compared yet. Sets `last` to the name of the last label that it has looked at. */
static size_t choose(const struct follow *f, const struct follow_log *log, const struct msg_collateral_list *page,
                     struct msg_collateral_name *ret, name_text last)
{
    size_t count = 0;
    last[0] = '\0';
    for (size_t i = 0; i < page->labels.count && count < COLLATERAL_BATCH_MAX; i++) {
        const struct msg_collateral_label *label = &page->labels.at[i];
        words_copy_bytes(last, sizeof(name_text), label->name);
        if (!bytes_start_with(label->name, ISSUER_KEYS_PREFIX))
            break;
        if (label->size > 0 && !follow_knows(f, id_of(log, last, label->issued_ms)) && find_publisher(f, last) != NULL)
            ret[count++].name = label->name;
    }
    return count;
}

int follow_issuers(struct follow *f, struct follow_log *log, const struct client_node *node, struct err *err)
{
    const uint64_t end_ms = clock_system_monotonic_ms() + TURN_MS;
    name_text after = ISSUER_KEYS_PREFIX, last;
    uint8_t digest[HASH_LEN] = {0}; /* of the first page, so that a change during the others is not missed */
    while (find_publisher(f, NULL) != NULL && clock_system_monotonic_ms() < end_ms) {
        CLEANUP_POINTER(message_free) struct message *page = NULL;
        const struct message list = {.type = MESSAGE_COLLATERAL_LIST_GET,
                                     .collateral_list_get = {bytes_str(after), BYTES_OF(log->collateral_digest)}};
        if (node_access_ask(node, &list, MESSAGE_COLLATERAL_LIST, &page, NULL) != 0)
            return 0;
        if (str_equal(after, ISSUER_KEYS_PREFIX) && page->collateral_list.digest.len == HASH_LEN)
            memcpy(digest, page->collateral_list.digest.p, HASH_LEN);

        struct msg_collateral_name names[COLLATERAL_BATCH_MAX];
        const size_t count = choose(f, log, &page->collateral_list, names, last);
        if (count == 0 && !bytes_start_with(bytes_str(last), ISSUER_KEYS_PREFIX)) {
            memcpy(log->collateral_digest, digest, HASH_LEN);
            return 0;
        }
        if (count == 0) {
            WORDS_COPY(after, last);
            continue;
        }

        /* The answer may be incomplete, so the same page is listed again. */
        CLEANUP_POINTER(message_free) struct message *m = NULL;
        const struct message get = {.type = MESSAGE_COLLATERAL_GET, .collateral_get = {{names, count}}};
        if (node_access_ask(node, &get, MESSAGE_COLLATERAL, &m, NULL) != 0)
            return 0;
        for (size_t i = 0; i < m->collateral.items.count; i++)
            if (m->collateral.items.at[i].parts.count == 1)
                TRY(compare(f, log, m->collateral.items.at[i].parts.at[0].data, err));
    }
    return 0;
}
