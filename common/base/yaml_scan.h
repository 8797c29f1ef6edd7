/* yaml_scan: checks and searches YAML text without a schema.
 *
 * It refuses features that could mislead a human reader or a parser: deep nesting, anchors, tags, duplicate keys,
 * multiple documents and directives. It also finds the line of a field for error messages. */
#ifndef ENFILADE_BASE_YAML_SCAN_H
#define ENFILADE_BASE_YAML_SCAN_H

#include "common/base/bytes.h"

#define YAML_DEPTH_MAX 20 /* a policy with factors four deep needs 17 */
#define YAML_NODES_MAX 200000
#define YAML_KEYS_MAX 64 /* keys of one mapping, and bytes of one key */

/* Checks the text before libcyaml parses it. `typed` means that a local user wrote it, so it may contain non-ASCII
 * letters and begin with "---". Otherwise it must be printable ASCII, like all signed text. Returns ERR_FORMAT,
 * ERR_TOO_LONG (depth, nodes or keys) or ERR_NOMEM. The message begins with "line N: ". */
MUST_CHECK int yaml_scan(struct bytes text, bool typed, struct err *err);

/* Stops at the first value beyond `max`, so its work is bounded by that. A text that does not parse gives false. */
bool yaml_has_more_values(struct bytes text, size_t max);

/* Returns the line (from 1) of a field or of its nearest parent, or 0 if the text does not parse. */
unsigned yaml_line(struct bytes text, const char *field);

bool yaml_has(struct bytes text, const char *field); /* libcyaml reads "key: []" as if it were absent */
/* Turns "line N: …" in an error about this text into "line N, column C: …". */
void yaml_add_column(struct bytes text, struct err *err);

/* Turns a converter's error, "FIELD: …" or "field FIELD: …", into "SOURCE: line N: FIELD: …". N is the line of the
 * field or of its nearest parent. Returns err->code. */
int yaml_place(struct bytes text, const char *source, struct err *err);

/* yaml_claims reads top-level scalars from an unverified text, for example to find out its type. An absent key leaves
 * "" in ret. A value that does not fit into `size` bytes, including the NUL, is ERR_FORMAT. */
struct yaml_claim {
    const char *key;
    char *ret;
    size_t size;
};
MUST_CHECK int yaml_claims(struct bytes text, const struct yaml_claim *claims, size_t count, struct err *err);
/* Like yaml_claims, with `typed` as in yaml_scan. */
MUST_CHECK int yaml_scan_claims(struct bytes text, bool typed, const struct yaml_claim *claims, size_t count,
                                struct err *err);

#endif
