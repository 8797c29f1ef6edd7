/* survey_signer: reports the signer services, and what happens without the host of the active one. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_SIGNER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_SIGNER_H

#include "orchestrator/admin/survey/survey.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"

/* Warns of each signer that is older than all nodes, or cannot renew the status. */
void survey_signer_find(struct survey *s);
/* Reports that no signer is active, with the time at which the secrets close. */
void survey_signer_find_absence(struct survey *s);
/* Continues the verdict with that time, if no signer is active and the status is still valid. */
void survey_signer_write_verdict(const struct survey *s, struct buf *out);
/* Continues the line that names the active signer with its release, and with the standbys or their absence. */
void survey_signer_write(const struct survey *s, struct buf *out);
void survey_signer_write_json(const struct survey *s, struct json *j);

/* Does the root list a status key of this node's host? */
bool survey_signer_has_key(const struct survey *s, const struct survey_node *n);
/* Returns false if `--without` does not name the active signer's host. */
bool survey_signer_describe_loss(const struct survey *s, char ret_text[SURVEY_TEXT_MAX]);
/* Returns the command with which a host joins in the place of this node. */
struct description survey_signer_join_command(const struct roster_node *n, const char *address, bool signs);

#endif
