/* describe_afterwards: names the steps that people must take once a change is applied. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_AFTERWARDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_AFTERWARDS_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"

/* Fills WORDS_AFTERWARDS. Repairs have a section of their own. */
void describe_afterwards(const struct change *c, struct change_words *w);

#endif
