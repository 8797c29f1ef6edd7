/* yaml: strict YAML for configuration and documents.
 *
 * libcyaml gives structure (mappings, sequences, bounded strings, strict enums); the pre-scan (yaml_scan.h) refuses
 * what a reader would not see or a parser would guess (depth, anchors, tags, duplicate keys, second documents,
 * directives); scalars are strings until one of the strict converters below has read them. Errors name source, line and
 * field. */
#ifndef ENFILADE_BASE_YAML_H
#define ENFILADE_BASE_YAML_H

#include "common/base/yaml_scan.h"
#include <cyaml/cyaml.h>

/* What a user of this host wrote, as his editor saved it (normalize.h); a "---" may stand in front, accents anywhere.
 * Values are UTF-8 without control characters. schema is a mapping schema with CYAML_FLAG_POINTER; every scalar in it
 * is a string or a strict enum. *ret_data is freed with yaml_free and the same schema. ERR_CONFIG, ERR_NOMEM; the text
 * reads "SOURCE: line N: FIELD: what is wrong", fields are spelled "nodes[3].kem" and count from 0. */
MUST_CHECK int yaml_load(struct bytes text, const char *source, const cyaml_schema_value_t *schema, void **ret_data,
                         struct err *err);
/* What is signed, or will be: text must be printable ASCII and '\n'; so must every scalar be once its quotes and
 * escapes are undone, and it has no '\n'. ERR_FORMAT, ERR_TOO_LONG (depth, nodes, keys), ERR_NOMEM. */
MUST_CHECK int yaml_load_signed(struct bytes text, const char *source, const cyaml_schema_value_t *schema,
                                void **ret_data, struct err *err);
void yaml_release(const cyaml_schema_value_t *schema, void *data);
#define yaml_free yaml_release /* libyaml exports a symbol yaml_free, which ours must not replace */

/* ret_buf is initialised here, and may be given to buf_done after a failure too.
 * Reads a whole file of at most max bytes. ERR_NOT_FOUND, ERR_CONFIG (what the user can mend: a folder, a mode, another
 * file than he meant), ERR_IO; the text names the file and the remedy. */
MUST_CHECK int file_read(const char *path, size_t max, struct buf *ret_buf, struct err *err);
/* Atomic: temporary file, fsync, rename, fsync of the folder. A link stays, and its target is replaced; a device or
 * FIFO stays too, and is written into. ERR_CONFIG (a path that leads nowhere, a folder, a mode), ERR_IO. */
MUST_CHECK int file_write(const char *path, struct bytes data, unsigned mode, struct err *err);

/* Strict converters: one spelling per value. `field` names the value in errors ("nodes[3].kem: …"); text may be NULL
 * (a key that is absent). ERR_FORMAT. A ret buf is initialised here. */
MUST_CHECK int text_u64(const char *text, const char *field, uint64_t min, uint64_t max, uint64_t *ret,
                        struct err *err);
/* Capitals pass, since people copy them; what is signed has none (schema.c). At most 64 bytes. */
MUST_CHECK int text_hex(const char *text, const char *field, uint8_t *ret, size_t len, struct err *err);
MUST_CHECK int text_base64(const char *text, const char *field, size_t max, struct buf *ret, struct err *err);
MUST_CHECK int text_base64_exact(const char *text, const char *field, uint8_t *ret, size_t len, struct err *err);
MUST_CHECK int text_time(const char *text, const char *field, uint64_t *ret_ms, struct err *err);
/* names and ids: 1..64 of [a-z0-9._-], first a letter or digit (no '/', no upper case) */
#define NAME_MAX_LEN 64
MUST_CHECK int text_name(const char *text, const char *field, struct err *err);
bool name_ok(struct bytes name);

#endif
