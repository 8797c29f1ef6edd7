/* describe_short: describes a change by names alone, for a signer whose own machine has planned the same change. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_SHORT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_DESCRIBE_SHORT_H

#include "orchestrator/admin/change/change.h"
#include "orchestrator/admin/change/change_words.h"

/* Call it after describe_change. It replaces WORDS_CHANGES, and deletes the keys from the later sections. Errors: those
 * of change_names_each. */
MUST_CHECK int describe_short(const struct change *c, struct change_words *w, struct err *err);

#endif
