/* config_edit: replaces top-level keys in a configuration file, and leaves all other lines as their author wrote them.
 */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_CONFIG_EDIT_H
#define ENFILADE_ORCHESTRATOR_CLIENT_CONFIG_EDIT_H

#include "common/base/bytes.h"
#include "common/crypto/hash.h"

#define CONFIG_EDIT_MAX 65536u

/* Initialises ret with the file's text. After an error there is nothing to free. */
MUST_CHECK int config_edit_read(const char *path, struct buf *ret, struct err *err);
/* Removes the key's line, and the indented lines and list items below it. */
void config_edit_drop(struct buf *text, const char *key);
/* Replaces the key's lines, or appends the key if it is missing. A value that begins with a newline is a block. */
void config_edit_set(struct buf *text, const char *key, const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Replaces the file atomically, keeping its mode, and frees the text. ERR_CONFIG, and the errors of file_write. */
MUST_CHECK int config_edit_write(const char *path, struct buf *text, struct err *err);
/* Hashes two files without secrets, and whether a key exists. A command compares the results from before and after its
 * work, to report whether it has changed anything. */
void config_edit_state(const char *config, const char *other, const char *key, uint8_t ret[HASH_LEN]);

#endif
