/* survey_tpm_check: passes on what the nodes report of tokend's TPM check. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TPM_CHECK_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TPM_CHECK_H

#include "orchestrator/admin/survey/survey.h"

void survey_tpm_check_find(struct survey *s);

#endif
