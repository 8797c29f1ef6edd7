/* transfer_progress: reports on stderr how far the upload or download of a large value has come.
 *
 * Only commands call these functions, so they also prepare the heap for the next chunks, which a library must not. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_TRANSFER_PROGRESS_H
#define ENFILADE_ORCHESTRATOR_CLI_TRANSFER_PROGRESS_H

#include <stdint.h>

/* Prints nothing during the first second, and then one line every few seconds. */
void transfer_progress_print(uint64_t done_len, uint64_t len);
void transfer_progress_ignore(uint64_t done_len, uint64_t len); /* for --json */

#endif
