/* remote_files: reads and writes the files in the cache's directory `listed`, which only save downloads.
 *
 * The directory may be deleted or read-only, so no failure is reported. A file may be incomplete, and readers must
 * check its content. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_FILES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_REMOTE_REMOTE_FILES_H

#include "orchestrator/client/path.h"
#include "orchestrator/client/remote/remote.h"

struct path remote_files_directory(const struct remote *r); /* "" if the remote has no cache */
/* Returns a view of *ret, which is empty after a failure. Call buf_done on *ret. */
struct bytes remote_files_read(const struct remote *r, const char *name, size_t max, struct buf *ret);
void remote_files_write(const struct remote *r, const char *name, struct bytes content);

#endif
