/* survey_text: writes a survey for a terminal. Every function appends to `out`. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TEXT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_STATUS_SURVEY_TEXT_H

#include "orchestrator/admin/survey/survey.h"

/* The report. Unless `is_full`, it leaves out what is in order. It has at most `secret_max` lines for the secrets that
 * are at risk. */
void survey_text_write(const struct survey *s, bool is_full, size_t secret_max, struct buf *out);
void survey_text_write_secrets(const struct survey *s, struct buf *out); /* one line for each, also if not at risk */

/* The page uses the same words. */
void survey_text_verdict(const struct survey *s, struct buf *out);                 /* "All 5 nodes serve, and …" */
void survey_text_margin(int margin, struct buf *out);                              /* "tolerates 1 more node failure" */
void survey_text_time_left(uint64_t expires_ms, uint64_t now_ms, struct buf *out); /* "in 3 days", "expired" */

#endif
