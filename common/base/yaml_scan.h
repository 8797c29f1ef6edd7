/* yaml_scan: reads a YAML text event by event, without a schema: refuses what a reader would not see or a parser would
 * guess (depth, anchors, tags, duplicate keys, second documents, directives), and knows where each field stands. */
#ifndef ENFILADE_BASE_YAML_SCAN_H
#define ENFILADE_BASE_YAML_SCAN_H

#include "common/base/bytes.h"

#define YAML_DEPTH_MAX 20 /* a policy with factors four deep needs 17 */
#define YAML_NODES_MAX 200000
#define YAML_KEYS_MAX 64 /* keys of one mapping, and bytes of one key */

/* Is it fit for libcyaml? typed: by a user of this host, with other scripts and a "---" in front; else printable ASCII,
 * as what is signed. ERR_FORMAT, ERR_TOO_LONG (depth, nodes, keys), ERR_NOMEM; the text reads "line N: …". */
MUST_CHECK int yaml_scan(struct bytes text, bool typed, struct err *err);

/* The line (from 1) where a field stands, or its nearest parent; 0 when the text does not parse. For error texts. */
unsigned yaml_line(struct bytes text, const char *field);

bool yaml_has(struct bytes text, const char *field); /* libcyaml reads "key: []" as if it were absent */
/* In an error of this text, "line N: FIELD: …" becomes "line N, column C: FIELD: …"; so does one of its syntax. */
void yaml_add_column(struct bytes text, struct err *err);

/* Places a converter's error "FIELD: what is wrong", or "field FIELD: …": it becomes "SOURCE: line N: FIELD: …", where
 * N is the line of the field or of its nearest parent. Returns err->code. */
int yaml_place(struct bytes text, const char *source, struct err *err);

/* Scalars of the top mapping as the text claims them, read without a schema: to learn what a text is before it is
 * verified. Absent keys leave "" in ret. ERR_FORMAT also when a value does not fit into size (NUL included). */
struct yaml_claim {
    const char *key;
    char *ret;
    size_t size;
};
MUST_CHECK int yaml_claims(struct bytes text, const struct yaml_claim *claims, size_t count, struct err *err);
/* The same of a typed text. */
MUST_CHECK int yaml_scan_claims(struct bytes text, bool typed, const struct yaml_claim *claims, size_t count,
                                struct err *err);

#endif
