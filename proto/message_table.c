/* message_table: looks up a message type's size limit and name. */
#include "proto/message_table.h"

size_t message_max(enum message_type type)
{
    switch (type) {
#define MAX(name, type_, field, max)                                                                                   \
    case MESSAGE_##name:                                                                                               \
        return max;
        MESSAGE_TABLE(MAX)
#undef MAX
    }
    return 0;
}

const char *message_name(enum message_type type)
{
    switch (type) {
#define NAME(name, type_, field, max)                                                                                  \
    case MESSAGE_##name:                                                                                               \
        return #field;
        MESSAGE_TABLE(NAME)
#undef NAME
    }
    return "unknown";
}
