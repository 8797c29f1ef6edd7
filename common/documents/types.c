/* types: the table of the types of documents. */
#include "common/documents/types.h"

/* clang-format off */
static const struct document_type_info types[] = {
    [DOCUMENT_NONE] = {.name = "none"},
    [DOCUMENT_ROOT] = {
        .name = "root", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_ROOT, .is_of_network = true, .has_history = true, .is_cached = true},
    [DOCUMENT_ROSTER] = {
        .name = "roster", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_ROSTER, .is_of_network = true, .has_history = true, .is_cached = true},
    [DOCUMENT_INVENTORY] = {
        .name = "inventory", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_INVENTORY, .is_of_network = true, .is_cached = true},
    [DOCUMENT_POLICY] = {
        .name = "policy", .name_key = "name", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_POLICY, .is_of_network = true, .has_history = true, .is_cached = true},
    [DOCUMENT_ENVELOPE] = {
        .name = "envelope", .name_key = "id", .version_key = "generation", .text_max = DOCUMENT_MAX,
        .role = ROLE_COUNT, .is_of_secret = true, .is_cached = true},
    [DOCUMENT_STATUS] = {
        .name = "status", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_STATUS, .is_of_network = true, .is_cached = true},
    [DOCUMENT_APPROVAL] = {.name = "approval"},
    [DOCUMENT_CHAIN] = {
        .name = "chain", .name_key = "operation", .text_max = CHAIN_MAX, .role = ROLE_COUNT},
    [DOCUMENT_RECORD] = {
        .name = "record", .name_key = "id", .version_key = "number", .text_max = DOCUMENT_MAX,
        .role = ROLE_COUNT, .is_of_secret = true},
    [DOCUMENT_REMOVAL] = {
        .name = "removal", .name_key = "id", .version_key = "version", .text_max = DOCUMENT_MAX,
        .role = ROLE_COUNT, .is_of_network = true, .has_history = true},
};
/* clang-format on */
ASSERT_ROW_FOR_EACH_TYPE(types);

/* Loops begin at the root, and some stop at one of the last three types. A new type goes before the status, so that
 * they all include it. No parsed document has one of the first two types. */
static const enum document_type order[] = {DOCUMENT_NONE,   DOCUMENT_APPROVAL,  DOCUMENT_ROOT,   DOCUMENT_REMOVAL,
                                           DOCUMENT_ROSTER, DOCUMENT_INVENTORY, DOCUMENT_POLICY, DOCUMENT_ENVELOPE,
                                           DOCUMENT_STATUS, DOCUMENT_CHAIN,     DOCUMENT_RECORD};
ASSERT_ROW_FOR_EACH_TYPE(order);

const struct document_type_info *document_type_info(enum document_type type)
{
    return &types[(size_t)type < DOCUMENT_TYPE_COUNT ? type : DOCUMENT_NONE];
}

const char *document_type_name(enum document_type type)
{
    return (size_t)type < DOCUMENT_TYPE_COUNT ? types[type].name : "unknown";
}

enum document_type document_type_from(struct bytes name)
{
    for (size_t i = DOCUMENT_NONE + 1; i < DOCUMENT_TYPE_COUNT; i++)
        if (bytes_is(name, types[i].name))
            return (enum document_type)i;
    return DOCUMENT_NONE;
}

size_t document_type_rank(enum document_type type)
{
    size_t rank = 0;
    while (rank < DOCUMENT_TYPE_COUNT && order[rank] != type)
        rank++;
    return rank;
}

enum document_type document_type_next(enum document_type type)
{
    const size_t rank = document_type_rank(type) + 1;
    return rank < DOCUMENT_TYPE_COUNT ? order[rank] : DOCUMENT_NONE;
}
