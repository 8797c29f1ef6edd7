/* types: the names of the types of documents. */
#include "common/documents/types.h"

static const char *const type_names[] = {[DOCUMENT_NONE] = "none",
#define TYPE_NAME(upper, lower) [DOCUMENT_##upper] = #lower,
                                         DOCUMENT_TABLE(TYPE_NAME)
#undef TYPE_NAME
};
#define TYPE_COUNT (sizeof(type_names) / sizeof(type_names[0]))

const char *document_type_name(enum document_type type)
{
    return (size_t)type < TYPE_COUNT ? type_names[type] : "unknown";
}

enum document_type document_type_from(struct bytes name)
{
    for (size_t i = DOCUMENT_NONE + 1; i < TYPE_COUNT; i++)
        if (bytes_is(name, type_names[i]))
            return (enum document_type)i;
    return DOCUMENT_NONE;
}
