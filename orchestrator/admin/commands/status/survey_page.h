/* survey_page: writes a survey as one HTML page that needs no script and no other file. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PAGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PAGE_H

#include "orchestrator/admin/survey/survey.h"

void survey_page_write(const struct survey *s, struct buf *out);

#endif
