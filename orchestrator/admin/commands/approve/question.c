/* question: reads the terminal only when it has input, and interprets each line. */
#include "orchestrator/admin/commands/approve/question.h"
#include "common/base/mutant.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/client/terminal.h"
#include <poll.h>
#include <string.h>
#include <strings.h>
#include <termios.h>
#include <unistd.h>

static bool has_input(void)
{
    return poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLIN}, 1, 0) == 1;
}

/* Whoever has typed one line too early may be typing another. */
static void discard_input(struct question *q)
{
    if (mutant("ANSWER_TYPED_AHEAD"))
        return;

    q->needs_id |= has_input();
    q->line_len = 0;
    (void)tcflush(STDIN_FILENO, TCIFLUSH);
}

static bool needs_id(const struct question *q)
{
    return q->needs_id && !mutant("ANSWER_NEEDS_ID");
}

void question_open(struct question *q, const struct inbox_item *m, size_t id_len)
{
    q->item = inbox_item_copy(m);
    q->id_len = id_len;
    q->was_interrupted = false;
    discard_input(q);
}

void question_close(struct question *q)
{
    inbox_item_free(q->item);
    q->item = NULL;
    q->awaits_comment = false;
}

void question_withdraw(struct question *q, const char *why)
{
    question_interrupt(q);
    (void)printf("The question about %s is withdrawn, because %s.\n", q->item->id, why);
    question_close(q);
    q->needs_id = true;
}

void question_interrupt(struct question *q)
{
    if (q->is_prompt_shown)
        (void)puts("");
    (void)fflush(stdout);
    q->is_prompt_shown = false;
    q->was_interrupted = true;
}

void question_prompt(struct question *q)
{
    if (q->item == NULL || q->is_prompt_shown)
        return;

    const int len = (int)q->id_len;
    const char *id = q->item->id;
    if (q->awaits_comment)
        (void)printf("Why not %s? Your refusal is not sent until you enter one line, which the requester will read: ",
                     id);
    else if (needs_id(q))
        (void)printf("Approve it? Type %.*s to approve, no %.*s to refuse, Enter to leave it to others: ", len, id, len,
                     id);
    else
        (void)printf("Approve %s? [y]es, [n]o, Enter to leave it to others: ", q->was_interrupted ? id : "it");
    q->is_prompt_shown = true;
}

/* A watch that has never asked does not read, because the terminal would stop it if it runs in the background. */
bool question_expects_input(const struct question *q)
{
    return q->item != NULL || q->needs_id;
}

/* ---- interpreting a line */

static bool names_item(const struct question *q, const char *word)
{
    return strlen(word) >= q->id_len && strncasecmp(q->item->id, word, strlen(word)) == 0;
}

/* The id alone means yes, and it may also follow a yes or a no. */
static enum terminal_answer read_answer(const struct question *q)
{
    char first[APPROVAL_SHORT_ID_LEN + 2], second[APPROVAL_SHORT_ID_LEN + 2], more = '\0';
    const int count = sscanf(q->line, "%17s %17s %c", first, second, &more);
    if (count < 1)
        return TERMINAL_EMPTY;
    if (count == 1 && names_item(q, first))
        return TERMINAL_YES;

    const bool is_complete = count == 1 ? !needs_id(q) : count == 2 && names_item(q, second);
    return is_complete ? terminal_read_answer(first) : TERMINAL_OTHER;
}

static enum question_result on_answer(struct question *q)
{
    const enum terminal_answer answer = read_answer(q);
    if (answer == TERMINAL_OTHER) {
        if (needs_id(q))
            (void)printf("Nothing was signed. This question is about %s, and your answer must name it.\n", q->item->id);
        else
            (void)puts("Please type yes or no, or only press Enter.");
        return QUESTION_NOTHING;
    }

    if (answer == TERMINAL_EMPTY) {
        if (needs_id(q))
            (void)printf("You have left %s to others. `enfilade approve` still lists it.\n", q->item->id);
        question_close(q);
        return QUESTION_NOTHING;
    }

    q->needs_id = false;
    q->awaits_comment = answer == TERMINAL_NO;
    return answer == TERMINAL_YES ? QUESTION_YES : QUESTION_NOTHING;
}

static enum question_result on_comment(struct question *q)
{
    struct err err = {0};
    if (unicode_line_encode(bytes_str(q->line), q->comment, &err) != 0) {
        (void)cli_fail(&err, false);
        return QUESTION_NOTHING;
    }
    return q->comment[0] != '\0' ? QUESTION_NO : QUESTION_NOTHING;
}

static enum question_result on_line(struct question *q)
{
    if (q->item != NULL)
        return q->awaits_comment ? on_comment(q) : on_answer(q);

    if (terminal_read_answer(q->line) != TERMINAL_EMPTY)
        (void)puts("Your answer had no effect, because no question is open.");
    return QUESTION_NOTHING;
}

enum question_result question_read(struct question *q)
{
    while (question_expects_input(q) && has_input()) {
        char c = '\0';
        if (read(STDIN_FILENO, &c, 1) != 1)
            return QUESTION_END_OF_INPUT;
        if (c != '\n') {
            if (q->line_len + 1 < sizeof(q->line))
                q->line[q->line_len++] = c;
            continue;
        }

        q->line[q->line_len] = '\0';
        q->line_len = 0;
        q->is_prompt_shown = false;
        const enum question_result result = on_line(q);
        discard_input(q);
        return result;
    }
    return QUESTION_NOTHING;
}
