/* yaml_typed: reads the spellings that tools such as Ansible write into a configuration. Signed text has none of them.
 */
#ifndef ENFILADE_BASE_YAML_TYPED_H
#define ENFILADE_BASE_YAML_TYPED_H

#include "common/base/yaml_trace.h"

/* Reads true, yes and on, or false, no and off, in any case. If `text` is NULL, *value stays as it is. ERR_CONFIG. */
MUST_CHECK int yaml_typed_bool(const char *text, const char *field, bool *value, struct err *err);

bool yaml_typed_is_null(const char *text);

/* Overwrites each optional key whose value is null with spaces. The text must have passed yaml_scan. ERR_NOMEM. */
MUST_CHECK int yaml_typed_drop_nulls(struct buf *text, const cyaml_schema_value_t *schema, struct err *err);

#endif
