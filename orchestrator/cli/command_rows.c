/* command_rows: the table of commands as an array, without their implementations. */
#include "orchestrator/cli/command_rows.h"
#include "common/base/macros.h"
#include <string.h>

const struct command_row command_rows[] = {
#define GROUP(path, topic, summary) {path, summary, topic, COMMAND_GROUP, HIDDEN},
#define WORKLOAD(command, path, topic, visibility, summary) {path, summary, topic, COMMAND_WORKLOAD, visibility},
#define ADMIN(command, path, topic, visibility, summary) {path, summary, topic, COMMAND_ADMIN, visibility},
#include "orchestrator/cli/command_table.h"
};
const size_t command_row_count = COUNT_OF(command_rows);

/* Returns the number of words in the path if the words begin with all of them, and otherwise 0. */
static int match(const char *path, int count, char *const *words)
{
    for (int i = 0; i < count; i++) {
        const size_t len = strcspn(path, " ");
        if (strlen(words[i]) != len || memcmp(words[i], path, len) != 0)
            return 0;
        if (path[len] == '\0')
            return i + 1;
        path += len + 1;
    }
    return 0;
}

const struct command_row *command_rows_find(int count, char *const *words, int *ret_used)
{
    const struct command_row *found = NULL;
    int longest = 0;
    for (size_t i = 0; i < command_row_count; i++) {
        const int used = match(command_rows[i].path, count, words);
        if (used > longest) {
            found = &command_rows[i];
            longest = used;
        }
    }

    *ret_used = longest;
    return found;
}

const char *command_rows_below(const struct command_row *row, const struct command_row *parent)
{
    const size_t len = strlen(parent->path);
    const bool is_below = strncmp(row->path, parent->path, len) == 0 && row->path[len] == ' ';
    return is_below ? row->path + len + 1 : NULL;
}
