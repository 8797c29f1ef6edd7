/* backup_directory: the files of a backup of the network's data.
 *
 *   HASH.note             roots, rosters, inventories, policies and statuses; HASH is the SHA-256 of the file
 *   parts/HASH.part       the parts of large inventories and statuses
 *   records/HASH.note     the owners' records
 *   envelopes/HASH.note   envelopes, with their repair records
 *   aside/HASH.note       the envelopes and records that are set aside, because their signer has left the team
 *   holds/HASH            one hold each (data_export.h); they are never deleted, because no other node serves them
 *   payloads/OWNER-HASH-LENGTH
 *   collateral/HASH       one packed Pieces message each
 *   deleted/              for each file that the node no longer has, the date and the uptime when that was noticed
 *   root-hash             the root that the node pins
 *   contents              the files that the backup must have (backup_list.h); those of release 0.4 lack it
 *   listed-at             the time in `contents`, so that a lost or outdated list is noticed
 *   failed-at             the time of the last run, if that could not show that the backup has the current values
 *   set-aside             up to release 0.11, in place of aside/: a line for each version that the backup lacks
 *   as-of                 a time up to which the backup is complete; written last
 *
 * A holder's cache has the same layout with fewer files, so it serves as a backup too. The directory may be on storage
 * that others can write. Readers therefore verify everything, and writers follow no link to a file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_DIRECTORY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LOADER_BACKUP_DIRECTORY_H

#include "common/documents/document.h"
#include "orchestrator/client/path.h"

#define BACKUP_RECORDS "records"
#define BACKUP_ENVELOPES "envelopes"
#define BACKUP_ASIDE "aside"
#define BACKUP_HOLDS "holds"
#define BACKUP_PAYLOADS "payloads"
#define BACKUP_COLLATERAL "collateral"
#define BACKUP_DELETED "deleted"
#define BACKUP_ROOT_HASH "root-hash"
#define BACKUP_LIST "contents"
#define BACKUP_LISTED "listed-at"
#define BACKUP_FAILED "failed-at"
#define BACKUP_LEFT_OUT "set-aside"
#define BACKUP_AS_OF "as-of"
#define BACKUP_SURVIVOR_SUFFIX ".survivor" /* of the copy that `network restore` makes of a surviving node's store */

/* A result other than 0 ends the iteration, and is returned. */
typedef int (*backup_directory_visit)(void *arg, const char *path, const char *name, struct err *err);
/* Visits the regular files of a directory. A missing directory has none. */
MUST_CHECK int backup_directory_each_file(const char *directory, backup_directory_visit visit, void *arg,
                                          struct err *err);
/* Visits the directory itself and each directory in it, since any of them may be a backup. */
MUST_CHECK int backup_directory_each_backup(const char *directory, backup_directory_visit visit, void *arg,
                                            struct err *err);

/* Creates a directory unless it exists. ERR_CONFIG if it is a link. */
MUST_CHECK int backup_directory_make(const char *path, struct err *err);
/* Replaces a file atomically, and flushes it. */
MUST_CHECK int backup_directory_write(const char *path, struct bytes data, struct err *err);
/* Write and read a file that holds a time. The second returns 0 if there is none. */
MUST_CHECK int backup_directory_write_time(const char *path, uint64_t time_ms, struct err *err);
uint64_t backup_directory_read_time(const char *path);

/* Gets the hash that a file must have from the last part of its path. ERR_FORMAT for any other or a temporary file. */
MUST_CHECK int backup_directory_hash_in_name(const char *path, uint8_t ret[HASH_LEN]);
MUST_CHECK int backup_directory_hash_file(const char *path, uint8_t ret[HASH_LEN]); /* ERR_IO */
bool backup_directory_file_has_hash(const char *path, const uint8_t hash[HASH_LEN]);

/* Returns "payloads/OWNER-HASH-LENGTH", which is also the payload's path in a node's state directory. */
struct path backup_directory_payload(const struct envelope *e);
bool backup_directory_has_payload(const char *directory, const struct envelope *e); /* reads all of it */
/* Gets the next `len` bytes of a payload, at most PAYLOAD_TRANSFER_LEN. */
typedef int (*backup_directory_reader)(void *arg, uint64_t offset, uint8_t *ret_data, size_t len, struct err *err);
/* A reader for an open file. `fd` points to its descriptor. */
MUST_CHECK int backup_directory_read_fd(void *fd, uint64_t offset, uint8_t *ret_data, size_t len, struct err *err);
/* Writes the payload atomically into a backup or a state directory. ERR_PAYLOAD if it has the wrong hash. */
MUST_CHECK int backup_directory_write_payload(const char *directory, const struct envelope *e,
                                              backup_directory_reader reader, void *arg, struct err *err);

#endif
