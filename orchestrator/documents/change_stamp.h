/* change_stamp: a number that changes when a file does, without reading it. It says when to look, and proves nothing.
 */
#ifndef ENFILADE_ORCHESTRATOR_DOCUMENTS_CHANGE_STAMP_H
#define ENFILADE_ORCHESTRATOR_DOCUMENTS_CHANGE_STAMP_H

#include <stdint.h>

uint64_t change_stamp_file(const char *path);      /* links are followed; 0: it is not there */
uint64_t change_stamp_directory(const char *path); /* of all the documents in it (common/documents/folder.h) */

#endif
