/* survey_signer: says what happens if `--without` names the host of the active status signer. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_SIGNER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_SIGNER_H

#include "orchestrator/admin/survey/survey.h"

/* Returns false if it does not name that host. */
bool survey_signer_describe_loss(const struct survey *s, char ret_text[SURVEY_TEXT_MAX]);

#endif
