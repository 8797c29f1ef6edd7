/* foreign: recognises the ciphertexts and references with which other tools replace a secret in a file. It does no I/O.
 *
 * Both functions return NULL, or a constant text that names the tool and the command that gives the real value. The
 * text continues a sentence that begins with "line N" or "it". */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_FOREIGN_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_FOREIGN_H

#include "common/base/bytes.h"

const char *foreign_find_in_value(struct bytes value);
const char *foreign_find_in_file(struct bytes text); /* for a file that is encrypted as a whole */

#endif
