/* display: prints one request or standing approval for an approver. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_DISPLAY_H

#include "orchestrator/admin/commands/approve/inbox.h"
#include "orchestrator/cli/json.h"

/* Prints on stdout what an approver needs to decide. `approve show` has every field that an approval signs. */
void display_print(const struct inbox_item *m);
void display_announce(const struct inbox_item *m); /* One line, with nothing that a workload or a node has written. */
void display_quote(const char *name, const char *words); /* Prints somebody's signed words behind a bar. */

#define DISPLAY_JSON_MAX ((size_t)16 * 1024 * 1024)
void display_print_json(struct inbox_item *const *items, size_t count, bool as_list); /* one line on stdout */
void display_json_tally(const struct approval_tally *tally, struct json *j);
void display_json_words(struct json *j, const char *key, const char *words);

const char *display_source_address(const struct inbox_item *m); /* The requester's address as most members report it. */

#define DISPLAY_NAMES_MAX ((size_t)CHAIN_ENVELOPES_MAX * (SECRET_NAME_MAX + 2))
/* Writes the names of all secrets that an approval opens, separated by ", ". Among several, a secret without a name
 * appears as its id. A single secret without a name gives "". */
void display_secret_names(const struct inbox_item *m, char ret[DISPLAY_NAMES_MAX]);

#endif
