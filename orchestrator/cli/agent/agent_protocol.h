/* agent_protocol: parses what the agent and its clients receive from each other. It does no I/O.
 *
 * A local program sends:    NAME "\n"
 * The agent answers:        "ok " LENGTH "\n" SECRET   or   "error " CODE " " TEXT "\n" */
#ifndef ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_PROTOCOL_H
#define ENFILADE_ORCHESTRATOR_CLI_AGENT_AGENT_PROTOCOL_H

#include "common/documents/secret_name.h"
#include "orchestrator/enfilade.h"

#define AGENT_PROTOCOL_REQUEST_MAX (SECRET_NAME_MAX + 2)
#define AGENT_PROTOCOL_LINE_MAX (4 * ERR_TEXT_MAX + 64) /* of an answer's first line */

/* Parses what has arrived so far. Returns ENF_PENDING if more is needed and may come. Errors: ERR_USAGE. */
MUST_CHECK int agent_protocol_request(struct bytes received, bool has_ended, char ret_name[SECRET_NAME_MAX + 1],
                                      struct err *err);
void agent_protocol_refusal(int code, const char *why, struct buf *ret_line); /* the caller frees the line */
/* Parses an answer's first line, with its newline. Returns the agent's error, ERR_FORMAT, or 0 and the length of the
 * secret, which is 1 to SECRET_MAX. */
MUST_CHECK int agent_protocol_answer(struct bytes line, size_t *ret_len, struct err *err);
/* systemd names a reader in its abstract address: "RANDOM/unit/UNIT/ID" or "RANDOM/cryptsetup/VOLUME". Returns the
 * part after the mark, such as "/unit/", or nothing if the address has another form. */
struct bytes agent_protocol_reader(const char *address, const char *mark, bool has_id);

#endif
