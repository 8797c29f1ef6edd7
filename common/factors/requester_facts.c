/* requester_facts: has the steps that the answers of several factors share. */
#include "common/factors/requester_facts.h"
#include <stdarg.h>
#include <stdio.h>

enum admitted requester_facts_if_conditions_hold(const struct requester_facts *facts)
{
    return facts->assumes_conditions ? ADMITTED_YES : ADMITTED_PERHAPS;
}

size_t requester_facts_count_unrevoked(const struct requester_facts *facts, const struct note_key *keys, size_t count)
{
    size_t unrevoked = 0;
    for (size_t i = 0; i < count; i++)
        unrevoked += facts->is_key_revoked == NULL || !facts->is_key_revoked(facts->documents, &keys[i]);
    return unrevoked;
}

enum admitted requester_facts_refuse(const struct requester_facts *facts, int code, const char *format, ...)
{
    if (facts->why == NULL || facts->why->code != 0)
        return ADMITTED_NO;

    va_list ap;
    va_start(ap, format);
    facts->why->code = code;
    (void)vsnprintf(facts->why->text, sizeof(facts->why->text), format, ap);
    va_end(ap);
    return ADMITTED_NO;
}
