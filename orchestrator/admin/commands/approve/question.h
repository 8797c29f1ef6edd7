/* question: the watch's dialogue about one request, which never blocks.
 *
 *   no question ── question_open ─▶ yes or no? ── "no" ─▶ why not? ── a comment ─▶ QUESTION_NO
 *                                       ├─ "yes" ─▶ QUESTION_YES
 *                                       └─ Enter, or question_withdraw ─▶ no question
 *
 * An answer is always for the copy of the item that was displayed. If the person may have been reading about another
 * request, the answer must contain the beginning of the id. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_QUESTION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_APPROVE_QUESTION_H

#include "common/base/unicode_line.h"
#include "orchestrator/admin/commands/approve/inbox.h"

#define QUESTION_ID_LEN 4u /* characters of the id that an answer needs at least */

struct question {            /* zeroed: none */
    struct inbox_item *item; /* a copy, or NULL */
    bool awaits_comment;     /* the person has said no */
    bool needs_id;           /* the watch sets it, and only an answer clears it */
    size_t id_len;
    approval_string comment; /* encoded for signing */

    /* private to question.c */
    bool is_prompt_shown;
    bool was_interrupted; /* other lines are between the request and the prompt */
    unicode_line_text line;
    size_t line_len;
};

enum question_result { QUESTION_NOTHING, QUESTION_YES, QUESTION_NO, QUESTION_END_OF_INPUT };

void question_open(struct question *q, const struct inbox_item *m, size_t id_len); /* Discards what was typed before. */
void question_close(struct question *q);
void question_withdraw(struct question *q, const char *why);
void question_interrupt(struct question *q); /* Call it before other output. It ends the line of the prompt. */
void question_prompt(struct question *q);    /* Shows the prompt, unless it is the last thing on the screen. */
bool question_expects_input(const struct question *q);
/* Handles a line if one has been typed. After a yes or no, the caller submits `item` and closes the question. */
enum question_result question_read(struct question *q);

#endif
