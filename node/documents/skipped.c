/* skipped: a short list, and a count. */
#include "node/documents/skipped.h"
#include <stdio.h>
#include <string.h>

void skipped_add(struct skipped *l, enum document_type type, const char *words)
{
    for (size_t i = 0; i < l->count && i < SKIPPED_LISTED; i++)
        if (strcmp(l->words[i], words) == 0)
            return;
    if (l->count < SKIPPED_LISTED)
        (void)snprintf(l->words[l->count], ERR_TEXT_MAX, "%s", words);
    l->count++;
    l->types |= 1u << type;
}

void skipped_resolve(struct skipped *l, enum document_type type)
{
    l->types &= ~(1u << type);
    if (l->types == 0)
        l->count = 0;
}
