/* survey_picture: draws the stages and nodes of a survey as HTML. Both functions append to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PICTURE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_PICTURE_H

#include "orchestrator/admin/survey/survey.h"

/* One picture for each policy that has secrets, the worst first. */
void survey_picture_stages(const struct survey *s, struct buf *out);
/* A card for each node, and a table of the connections between them. */
void survey_picture_nodes(const struct survey *s, struct buf *out);
/* The CSS class for a number of tolerated failures: "good", "warn" or "bad". */
const char *survey_picture_margin_class(int margin);

#endif
