/* news: the visits and notices of one request, copied, so that another thread can hear them later. Not locked. */
#ifndef ENFILADE_API_NEWS_H
#define ENFILADE_API_NEWS_H

#include "orchestrator/enfilade.h"
#include <stdbool.h>

#define NEWS_MAX 1024 /* of each kind; more, and what there is no memory for, is dropped */

enum news_kind { NEWS_VISIT, NEWS_NOTICE };

struct news_item {
    struct news_item *next;
    enum news_kind kind;
    union {
        struct enf_visit visit;
        struct enf_notice notice;
    };
    char room[]; /* what they point to */
};

struct news { /* zeroed: none */
    struct news_item *first, *last;
    struct news_item *untold; /* the first that news_take has not given out */
    size_t counts[2];         /* by kind */
};

void news_add_visit(struct news *n, const struct enf_visit *visit);
void news_add_notice(struct news *n, const struct enf_notice *notice);
const struct news_item *news_take(struct news *n);                                        /* in order; NULL: none now */
const struct news_item *news_at(const struct news *n, enum news_kind kind, size_t index); /* of those taken, or NULL */
void news_done(struct news *n);

#endif
