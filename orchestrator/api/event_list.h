/* event_list: the visits and notices of one request, copied, so that another thread can hear them later. Not locked. */
#ifndef ENFILADE_ORCHESTRATOR_API_EVENT_LIST_H
#define ENFILADE_ORCHESTRATOR_API_EVENT_LIST_H

#include "orchestrator/enfilade.h"
#include <stdbool.h>

#define EVENT_LIST_MAX 1024 /* of each kind; more, and what there is no memory for, is dropped */

enum event_list_kind { EVENT_LIST_VISIT, EVENT_LIST_NOTICE };

struct event_list_item {
    struct event_list_item *next;
    enum event_list_kind kind;
    union {
        struct enf_visit visit;
        struct enf_notice notice;
    };
    char room[]; /* what they point to */
};

struct event_list { /* zeroed: none */
    struct event_list_item *first, *last;
    struct event_list_item *undelivered; /* the first that event_list_take has not given out */
    size_t counts[2];                    /* by kind */
};

void event_list_add_visit(struct event_list *n, const struct enf_visit *visit);
void event_list_add_notice(struct event_list *n, const struct enf_notice *notice);
const struct event_list_item *event_list_take(struct event_list *n); /* in order; NULL: none now */
const struct event_list_item *event_list_at(const struct event_list *n, enum event_list_kind kind,
                                            size_t index); /* of those taken, or NULL */
void event_list_done(struct event_list *n);

#endif
