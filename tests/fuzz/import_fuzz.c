/* import_fuzz: a file gives valid and distinct names or an error, and what libyaml accepts becomes valid JSON. */
#include "orchestrator/admin/commands/secret/import/entries.h"
#include "orchestrator/admin/commands/secret/import/yaml_json.h"
#include <stdlib.h>
#include <string.h>

#define PREFIX "shop/"
#define VALUE_MAX 1000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void require(bool condition)
{
    if (!condition)
        abort();
}

static void try_yaml(struct bytes text)
{
    struct secret *json = NULL;
    struct fields all;
    if (yaml_json_convert(text, &json, &(struct err){0}) == 0)
        require(fields_init(&all, secret_borrow(json), &(struct err){0}) == 0 && all.kind == FIELD_OBJECT);
    secret_free(json);
}

static void check_entry(const struct entry *e)
{
    struct secret *value = NULL;
    size_t len = 0;
    require(secret_name_is_valid(e->name) && strncmp(e->name, PREFIX, strlen(PREFIX)) == 0);
    if (!e->is_empty)
        require(entries_value(e, &value, &len, NULL) == 0 && len > 0 && len <= VALUE_MAX && len <= secret_len(value));
    secret_free(value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct entries_rules rules = {.prefix = PREFIX, .value_max = VALUE_MAX};
    struct entries all;
    struct err err = {0};
    if (size == 0)
        return 0;
    try_yaml(BYTES(data, size));
    int rc = entries_read(BYTES(data, size), rules, &all, &err);
    require(rc == 0 ? all.count > 0 : (rc == ERR_CONFIG || rc == ERR_TOO_LONG) && err.text[0] != '\0');
    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        check_entry(&all.at[i]);
        require(i == 0 || strcmp(all.at[i - 1].name, all.at[i].name) < 0);
    }
    entries_done(&all);
    return 0;
}
