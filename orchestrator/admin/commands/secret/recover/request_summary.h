/* request_summary: describes a request: its reason, and the secrets that it asks for. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_REQUEST_SUMMARY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_RECOVER_REQUEST_SUMMARY_H

#include "orchestrator/admin/commands/secret/recover/request.h"
#include <stdio.h>

enum request_summary_form {
    SUMMARY_TEXT, /* without the fingerprint, which a holder must get from the requester */
    SUMMARY_JSON, /* with it */
};

/* Checks every envelope, and prints the description. Errors: those of recovery_request_each; ERR_USAGE if two envelopes
 * have the same name; ERR_NOMEM, ERR_IO. With `to` NULL it only checks. */
MUST_CHECK int request_summary_print(const struct recovery_request *r, enum request_summary_form form, FILE *to,
                                     struct err *err);

#endif
