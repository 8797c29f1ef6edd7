/* log_once: what the log has been told already, so that it is told once. Bounded: the oldest is forgotten first. */
#ifndef ENFILADE_NODE_DOCUMENTS_LOG_ONCE_H
#define ENFILADE_NODE_DOCUMENTS_LOG_ONCE_H

#include "common/base/bytes.h"

#define LOG_ONCE_MAX 2048u /* more than a shelf has documents in use */

struct log_once { /* all zero: nothing */
    uint64_t at[LOG_ONCE_MAX];
    size_t next;
};

bool log_once_is_new(struct log_once *s, const char *text); /* is it new? From now on it is not. */
void log_once_forget(struct log_once *s, const char *text);

#endif
