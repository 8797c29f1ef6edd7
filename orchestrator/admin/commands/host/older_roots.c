/* older_roots: compares the nodes' answers to Introduce. */
#include "orchestrator/admin/commands/host/older_roots.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/client/remote/remote_roots.h"
#include <stdlib.h>

static size_t count_senders(const struct remote *r, const struct root_pages *chains, struct bytes note)
{
    size_t count = 0;
    for (size_t i = 0; i < r->count; i++) {
        const struct msg_documents *chain = &chains[i].all;
        bool has = false;
        for (size_t k = 0; !has && k < chain->notes.count; k++)
            has = bytes_equal(chain->notes.at[k].text, note);
        count += has;
    }
    return count;
}

static bool is_wanted(const struct remote *r, const struct root_pages *chains, struct bytes note, uint64_t below)
{
    struct document_claim claim;
    if (document_peek(note, &claim, NULL) != 0 || claim.type != DOCUMENT_ROOT || claim.version >= below)
        return false;

    /* No hash leads to an older root, so without a majority one node could invent a predecessor. */
    if (count_senders(r, chains, note) < r->majority)
        return false;

    CLEANUP_POINTER(document_unref) struct document *d = NULL;
    return document_parse_note(note, "a root", &d, NULL) == 0 && !d->root.is_founding;
}

static bool add(struct shelf *s, struct bytes note)
{
    enum shelf_outcome outcome;
    const struct document *d = NULL;
    return shelf_restore(s, note, "a root", &outcome, &d, &(struct err){0}) == 0;
}

/* A node sends its roots oldest first. *ret_count is the number of those that were taken. */
static struct shelf *verify_answer(const struct remote *r, const struct root_pages *chains,
                                   const struct msg_documents *answer, const struct document *invited,
                                   size_t *ret_count)
{
    struct shelf *s = NULL;
    *ret_count = 0;
    if (shelf_new(SHELF_COMMAND, r->network, NULL, &s) != 0)
        return NULL;

    for (size_t i = 0; i < answer->notes.count; i++) {
        const struct bytes note = answer->notes.at[i].text;
        if (is_wanted(r, chains, note, invited->version) && add(s, note))
            (*ret_count)++;
    }

    if (*ret_count > 0 && add(s, invited->note))
        return s;
    shelf_free(s);
    return NULL;
}

/* The answer to Introduce has only the tail of a long chain. */
static void read_chain(struct remote *r, struct remote_node *n, struct root_pages *ret)
{
    if (n->answer != NULL && root_pages_is_full(&n->answer->documents))
        remote_roots_fetch(r, n, 0, ret);
    else if (n->answer != NULL)
        (void)root_pages_add(ret, &n->answer->documents);
}

struct shelf *older_roots_fetch(const struct join_link *l)
{
    struct remote *r = l->remote;
    const struct document *invited = shelf_find_hash(r->shelf, DOCUMENT_ROOT, l->root_hash);
    if (invited == NULL || invited->version == 1)
        return NULL;

    const struct message question = {.type = MESSAGE_INTRODUCE, .introduce = {BYTES_OF(l->root_hash)}};
    (void)remote_ask_all(r, &question, MESSAGE_DOCUMENTS, REMOTE_WAIT_MAJORITY);
    struct root_pages *chains = alloc_zeroed(r->count + 1, sizeof(*chains));
    for (size_t i = 0; i < r->count; i++)
        read_chain(r, r->nodes[i], &chains[i]);

    /* Keep the longest chain that verifies. */
    struct shelf *best = NULL;
    size_t best_count = 0;
    for (size_t i = 0; i < r->count; i++) {
        size_t count = 0;
        struct shelf *s = verify_answer(r, chains, &chains[i].all, invited, &count);
        if (s == NULL || count <= best_count) {
            shelf_free(s);
            continue;
        }
        shelf_free(best);
        best = s;
        best_count = count;
    }

    for (size_t i = 0; i < r->count; i++)
        root_pages_done(&chains[i]);
    free(chains);
    return best;
}
