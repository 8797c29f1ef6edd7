/* terminal: questions to the person who runs the command. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_TERMINAL_H
#define ENFILADE_ORCHESTRATOR_ADMIN_APPROVE_TERMINAL_H

#include "common/base/secret.h"

bool terminal_is_there(void); /* at stdin and stdout */
/* One line, without its end; what does not fit is dropped. What was typed before the question was asked does not
 * answer it. False: the input has ended. */
bool terminal_ask(const char *question, char *ret, size_t ret_size);
/* From the controlling terminal, without echo. ERR_USAGE: there is none, or nothing was typed; ERR_NOMEM. */
MUST_CHECK int terminal_pin(struct secret **ret, struct err *err);

#endif
