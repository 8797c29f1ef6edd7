/* yaml_trace: turns libcyaml's error log into a one-line message. */
#ifndef ENFILADE_BASE_YAML_TRACE_H
#define ENFILADE_BASE_YAML_TRACE_H

#include "common/base/yaml_scan.h"
#include <cyaml/cyaml.h>

#define TRACE_MAX (2 * YAML_DEPTH_MAX + 2)

struct trace_step {
    bool entry;
    unsigned index;
    char key[YAML_KEYS_MAX + 1];
};

struct trace {
    char message[200];                 /* the first error line */
    struct trace_step step[TRACE_MAX]; /* innermost first */
    size_t count;
};

/* Returns the configuration for libcyaml. t, which must be zeroed or NULL, collects the error log. */
cyaml_config_t yaml_trace_config(struct trace *t);
/* Sets a message such as "SOURCE: line 3: stages[0].audit: …". Returns ERR_FORMAT or ERR_NOMEM. */
int yaml_trace_fail(struct trace *t, cyaml_err_t code, const cyaml_schema_value_t *schema, struct bytes text,
                    const char *source, struct err *err);
/* The schema of a list's entries, and of a key's value. NULL if it has none. */
const cyaml_schema_value_t *yaml_trace_entry(const cyaml_schema_value_t *schema);
const cyaml_schema_value_t *yaml_trace_field(const cyaml_schema_value_t *schema, const char *key);

#endif
