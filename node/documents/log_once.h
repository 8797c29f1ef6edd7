/* log_once: remembers which messages have been logged, so that each is logged once. The oldest is forgotten first. */
#ifndef ENFILADE_NODE_DOCUMENTS_LOG_ONCE_H
#define ENFILADE_NODE_DOCUMENTS_LOG_ONCE_H

#include "common/base/bytes.h"

#define LOG_ONCE_MAX 2048u /* more than a shelf has documents in use */

struct log_once { /* zeroed, it is empty */
    uint64_t at[LOG_ONCE_MAX];
    size_t next;
};

/* Returns true if the text has not been seen, and remembers it. */
bool log_once_is_new(struct log_once *s, const char *text);
/* The same for each error code of a subject such as a server, so that one kind of failure does not hide another. */
bool log_once_is_new_failure(struct log_once *s, const char *subject, int code);
/* Forgets a text, or all failures of a subject. */
void log_once_forget(struct log_once *s, const char *text);

#endif
