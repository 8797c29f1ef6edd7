/* inputs: reads the host's files into memory, without parsing them, before the process is confined. */
#ifndef ENFILADE_NODE_TPM_LIST_INPUTS_H
#define ENFILADE_NODE_TPM_LIST_INPUTS_H

#include "node/tpm_list/list_state.h"

/* `directory` is tokend's TPM_CHECK_DIRECTORY. `documents` is read only if that has no list, or root's request says so.
 * The bytes last until the process exits. Errors: those of file_read and folder_each; ERR_CONFIG if a user other than
 * root and this one could write `documents`, unless the node shares this user anyway. */
MUST_CHECK int inputs_read(const char *directory, const char *documents, bool is_user_shared, struct list_inputs *ret,
                           struct err *err);
MUST_CHECK int inputs_read_documents(const char *documents, struct err *err); /* only that part of it */

#endif
