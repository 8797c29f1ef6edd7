/* command_rows: the table of commands as an array, without their implementations. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_COMMAND_ROWS_H
#define ENFILADE_ORCHESTRATOR_CLI_COMMAND_ROWS_H

#include <stddef.h>

enum command_topic {
    TOPIC_WORKLOADS,
    TOPIC_SECRETS,
    TOPIC_POLICIES,
    TOPIC_JOINING,
    TOPIC_CHANGES,
    TOPIC_OPERATING,
    TOPIC_APPROVING,
    TOPIC_AUDITING,
    TOPIC_TRYING,
    TOPIC_NODES,
    TOPIC_RECOVERY,
    TOPIC_EVIDENCE,
    TOPIC_FILES,
    TOPIC_COUNT
};

enum command_kind { COMMAND_GROUP, COMMAND_WORKLOAD, COMMAND_ADMIN };
/* The short help has only the SHOWN commands, and a group's help lists the RARE ones apart. */
enum command_visibility { HIDDEN, SHOWN, RARE };

struct command_row {
    const char *path; /* words that are separated by one space */
    const char *summary;
    enum command_topic topic;
    enum command_kind kind;
    enum command_visibility visibility;
};

extern const struct command_row command_rows[];
extern const size_t command_row_count;

/* Finds the row with the longest path that the words begin with, and the number of words in that path. Returns NULL if
 * there is none. */
const struct command_row *command_rows_find(int count, char *const *words, int *ret_used);
/* Returns what follows the parent's path in the row's, such as "rotate pin" for the parent "node". Returns NULL if the
 * row is not below the parent. */
const char *command_rows_below(const struct command_row *row, const struct command_row *parent);

#endif
