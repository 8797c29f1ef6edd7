/* change_stamp: computes a number that changes when a file changes, without reading the file.
 *
 * It tells the caller when to read again. It is not a security check. */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_CHANGE_STAMP_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_CHANGE_STAMP_H

#include <stdint.h>

uint64_t change_stamp_file(const char *path);      /* follows symbolic links; 0 if the file does not exist */
uint64_t change_stamp_directory(const char *path); /* of all the documents in it (common/documents/folder.h) */

#endif
