/* feed_items: turns another node's Feed into a list of documents, and decides which of them this node lacks.
 *
 * Nothing in a Feed is trusted. It only suggests what to fetch, and the documents are verified as usual. */
#ifndef ENFILADE_NODE_SYNC_FEED_ITEMS_H
#define ENFILADE_NODE_SYNC_FEED_ITEMS_H

#include "node/documents/feed_store.h"
#include "node/documents/papers.h"

/* The name of an entry in Feed.current that is a row of the feed: a stored policy, roster or root, which may be old.
 * The entries for current documents have no name, except for SHELF_BASELINE. */
#define FEED_STORED "stored"

struct feed_item {
    struct feed_row row;
    enum feed_kind { FEED_KIND_CURRENT, FEED_KIND_BASELINE, FEED_KIND_STORED } kind;
    bool was_asked, was_delivered;
    bool may_be_refused; /* it was delivered in a batch of which something was refused */
};

struct feed_items {
    struct feed_item *at;
    size_t count, current_count; /* The current documents and baselines come before the stored ones. */
    bool has_newer_root;
    bool lacks_root_pages; /* the listed roots are the tail of a chain, and begin after this node's newest */
};

/* ERR_FORMAT, ERR_NOMEM. Entries of unknown types or with unknown names are ignored. */
MUST_CHECK int feed_items_read(const struct msg_feed *feed, const struct shelf *shelf, struct feed_items *ret);
void feed_items_done(struct feed_items *items);

enum feed_presence {
    FEED_MISSING,
    FEED_UNWRITTEN, /* accepted, but not on disk yet */
    FEED_PRESENT,   /* or not needed, because this node has deleted it or has a newer one */
};
enum feed_presence feed_item_presence(const struct feed_item *item, const struct papers *p);
/* Returns true if the item is missing, or if the other node's copy may have signatures or objections that this node
 * needs. */
bool feed_items_wants(const struct feed_items *items, size_t index, const struct papers *p);
/* Returns true if the note is one of the items from `from` to before `to` that were asked for and not yet delivered,
 * and marks that item as delivered. */
bool feed_items_deliver(struct feed_items *items, size_t from, size_t to, struct bytes note);

#endif
