/* spiffe: accepts only one spelling of each id, so that ids can be compared as strings. */
#include "common/factors/spiffe.h"
#include "common/base/prefix.h"
#include <string.h>

#define DOMAIN_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789._-"
#define SEGMENT_CHARACTERS DOMAIN_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"

bool spiffe_is_pattern(const char *text)
{
    if (strlen(text) > SPIFFE_ID_MAX || !str_starts_with(text, SPIFFE_PREFIX))
        return false;

    text += strlen(SPIFFE_PREFIX);
    size_t len = strspn(text, DOMAIN_CHARACTERS);
    if (len == 0 || text[len] != '/')
        return false;

    while (text[len] == '/') {
        text += len + 1;
        len = strspn(text, SEGMENT_CHARACTERS);
        if (strcmp(text, "*") == 0)
            return true;
        if (len <= 2 && strspn(text, ".") == len) /* empty, "." or ".." */
            return false;
    }
    return text[len] == '\0';
}

bool spiffe_matches(const char *pattern, const char *id)
{
    size_t len = strcspn(pattern, "*");
    return pattern[len] == '*' ? strncmp(pattern, id, len) == 0 : strcmp(pattern, id) == 0;
}

const char *spiffe_id_of(const char *uri)
{
    return spiffe_is_pattern(uri) && strchr(uri, '*') == NULL ? uri : NULL;
}
