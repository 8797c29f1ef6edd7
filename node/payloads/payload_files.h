/* payload_files: the directory in which a node stores payloads, and its quotas.
 *
 * A file is named OWNER-HASH-LENGTH, with ".part" appended until it is complete and its hash has been verified. All
 * functions block. Call them on one thread at a time. */
#ifndef ENFILADE_NODE_PAYLOADS_PAYLOAD_FILES_H
#define ENFILADE_NODE_PAYLOADS_PAYLOAD_FILES_H

#include "node/base/node.h"

struct payload_id {
    uint8_t owner[ED25519_PUBLIC_LEN], hash[HASH_LEN];
    uint64_t len;
};
int payload_id_compare(const struct payload_id *a, const struct payload_id *b);

struct payload_files;
MUST_CHECK int payload_files_new(const struct node *n, struct payload_files **ret); /* touches no file; ERR_NOMEM */
void payload_files_free(struct payload_files *f);
/* Names the payloads that count against the quota for removed versions. */
void payload_files_set_removed(struct payload_files *f,
                               bool (*is_removed)(const void *arg, const struct payload_id *id), const void *arg);

/* Appends data if `offset` bytes are stored, and otherwise writes nothing. *ret_stored is the number of bytes that are
 * stored afterwards. If it is id->len, the payload is verified and on the disk. With `replaces`, a stored copy
 * does not count, and it stays until the new one is verified.
 *
 * Errors: ERR_FORMAT, ERR_QUOTA (of the owner), ERR_FULL (the quota of all owners, or the disk), ERR_BUSY (too many
 * uploads), ERR_PAYLOAD (the hash is wrong, and the data is discarded), ERR_STORAGE, ERR_NOMEM. */
MUST_CHECK int payload_files_write(struct payload_files *f, const struct payload_id *id, uint64_t offset,
                                   struct bytes data, bool replaces, uint64_t *ret_stored, struct err *err);
/* Reads exactly len bytes of a complete payload. ERR_NOT_FOUND, ERR_STORAGE. */
MUST_CHECK int payload_files_read(const struct payload_files *f, const struct payload_id *id, uint64_t offset,
                                  uint8_t *ret_data, size_t len, struct err *err);
/* Returns a number that changes whenever the file does, or 0 if there is no file of the right length. */
uint64_t payload_files_stamp(const struct payload_files *f, const struct payload_id *id);
/* Hashes up to 1 MiB of a complete payload, and advances *offset. Begin at 0, and finish or abandon one payload before
 * the next. The copy is intact if it returns 0 with *offset at id->len. ERR_PAYLOAD, and the errors of reading. */
MUST_CHECK int payload_files_verify(struct payload_files *f, const struct payload_id *id, uint64_t *offset,
                                    struct err *err);
/* Deletes abandoned uploads, and the complete payloads for which keeps returns false. Returns the number of the
 * latter. written_ms is the time of the file's last change. */
size_t payload_files_prune(struct payload_files *f,
                           bool (*keeps)(void *arg, const struct payload_id *id, uint64_t written_ms), void *arg);

#endif
