/* event_list: stores copies of the visits and notices of one request, so that the caller's thread can read them
 * later. It has no lock of its own. */
#ifndef ENFILADE_ORCHESTRATOR_API_EVENT_LIST_H
#define ENFILADE_ORCHESTRATOR_API_EVENT_LIST_H

#include "orchestrator/enfilade.h"

#define EVENT_LIST_MAX 1024 /* of each kind; further events are dropped, as they are when memory runs out */

enum event_list_kind { EVENT_LIST_VISIT, EVENT_LIST_NOTICE };

struct event_list_item {
    struct event_list_item *next;
    enum event_list_kind kind;
    union {
        struct enf_visit visit;
        struct enf_notice notice;
    };
    char storage[]; /* the strings and bytes that the event points to */
};

struct event_list { /* zeroed, it is empty */
    struct event_list_item *first, *last;
    struct event_list_item *undelivered; /* the next item that event_list_take returns */
    size_t counts[2];                    /* by kind */
};

void event_list_add_visit(struct event_list *n, const struct enf_visit *visit);
void event_list_add_notice(struct event_list *n, const struct enf_notice *notice);
/* Returns the next undelivered item, or NULL. */
const struct event_list_item *event_list_take(struct event_list *n);
/* Returns an item that has already been taken, or NULL. */
const struct event_list_item *event_list_at(const struct event_list *n, enum event_list_kind kind, size_t index);
void event_list_done(struct event_list *n);

#endif
