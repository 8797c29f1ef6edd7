/* left_out: a short list, and a count. */
#include "node/documents/left_out.h"
#include <stdio.h>
#include <string.h>

void left_out_add(struct left_out *l, enum document_type type, const char *words)
{
    for (size_t i = 0; i < l->count && i < LEFT_OUT_NAMED; i++)
        if (strcmp(l->words[i], words) == 0)
            return;
    if (l->count < LEFT_OUT_NAMED)
        (void)snprintf(l->words[l->count], ERR_TEXT_MAX, "%s", words);
    l->count++;
    l->types |= 1u << type;
}

void left_out_mended(struct left_out *l, enum document_type type)
{
    l->types &= ~(1u << type);
    if (l->types == 0)
        l->count = 0;
}
