/* shell_word: quotes a text for a command that we print, so that a shell reads it as one word and runs none of it.
 *
 * The names of workloads, nodes, policies and secrets need no quotes. A key's name or a path may have any character. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_SHELL_WORD_H
#define ENFILADE_ORCHESTRATOR_CLI_SHELL_WORD_H

#include <limits.h>

struct shell_word {
    char text[4 * PATH_MAX + 3]; /* a path of nothing but quotes fits; a longer text is cut inside the quotes */
};

/* A text that needs no quotes stays as it is. The result may be joined to other text, as in approver/%s. */
struct shell_word shell_word(const char *text);

#endif
