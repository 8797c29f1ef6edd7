/* terminal: asks the user questions on the terminal. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_TERMINAL_H
#define ENFILADE_ORCHESTRATOR_CLIENT_TERMINAL_H

#include "common/base/secret.h"

#define TERMINAL_ANSWER_MAX 80u
enum terminal_answer { TERMINAL_EMPTY, TERMINAL_YES, TERMINAL_NO, TERMINAL_OTHER };
enum terminal_answer terminal_read_answer(const char *line); /* Letter case and surrounding spaces do not matter. */

bool terminal_has_input(void); /* Is stdin a terminal? */
bool terminal_is_there(void);  /* Are both stdin and stdout terminals? */
/* Reads one line without its newline, and truncates it if necessary. Input that was typed before the question is
 * discarded. Returns false at the end of the input, and if several lines were pasted, which it discards. */
bool terminal_ask(const char *question, char *ret, size_t ret_size);
bool terminal_confirm(const char *question); /* Returns true if the answer is "y" or "yes". */
/* The same on the controlling terminal and stderr. Returns false without them, and if no answer comes in time. */
bool terminal_confirm_within(const char *question, int wait_ms);
/* Asks on stderr, because stdout may be JSON. Returns true if there is a terminal and the answer is not yes. */
bool terminal_declines(const char *question);
/* Shows `question`, `subject` and a colon on the controlling terminal, and reads a PIN or passphrase without echo.
 * Errors: ERR_USAGE if there is no terminal, no input or more than one line, ERR_NOMEM. */
MUST_CHECK int terminal_secret(const char *question, const char *subject, struct secret **ret);

#endif
