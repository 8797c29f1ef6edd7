/* word_list: searches an array of strings. */
#ifndef ENFILADE_BASE_WORD_LIST_H
#define ENFILADE_BASE_WORD_LIST_H

#include <string.h>

static inline bool word_list_has(const char *const *words, size_t count, const char *word)
{
    for (size_t i = 0; i < count; i++)
        if (strcmp(words[i], word) == 0)
            return true;
    return false;
}

/* The list ends with NULL. */
static inline bool word_list_includes(const char *const *words, const char *word)
{
    while (*words != NULL && strcmp(*words, word) != 0)
        words++;
    return *words != NULL;
}

#endif
