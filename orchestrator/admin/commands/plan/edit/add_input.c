/* add_input: reads even if all names are known, because an enrolled workload may bring a new line. */
#include "orchestrator/admin/commands/plan/edit/add_input.h"
#include "common/base/cleanup.h"
#include "common/base/io.h"
#include "common/base/prefix.h"
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define SILENT_MS 1000

/* Returns true if the input is a pipe or a socket whose other end does not close soon, as under ssh. */
static bool stays_open(void)
{
    struct stat input;
    if (fstat(STDIN_FILENO, &input) != 0 || !(S_ISFIFO(input.st_mode) || S_ISSOCK(input.st_mode)))
        return false;
    return poll(&(struct pollfd){.fd = STDIN_FILENO, .events = POLLRDHUP}, 1, SILENT_MS) == 0;
}

/* Nobody is kept waiting for lines that no argument could use. */
static int read_text(bool takes_lines, bool is_typed, struct buf *text, struct err *err)
{
    const bool would_wait = is_typed || stays_open();
    if (would_wait && !takes_lines)
        return 0;

    if (is_typed)
        (void)fputs("Paste the lines of the new people and machines, if there are any. Take each line from its own "
                    "sender, and not from somebody who has collected them.\nThen press Enter and Ctrl-D.\n",
                    stderr);
    else if (would_wait)
        (void)fputs(
            "enfilade: waiting for the end of the lines on standard input; if there are none, give </dev/null\n",
            stderr);

    if (io_read_all(STDIN_FILENO, text) != 0)
        return err_set(err, ERR_USAGE, "the lines could not be read from standard input, or exceed 1 MiB");
    return 0;
}

int add_input_read(json_t *lines, bool takes_lines, struct err *err)
{
    const bool is_typed = isatty(STDIN_FILENO) == 1;
    CLEANUP(buf_done) struct buf text = {.max = JOIN_LINES_MAX};
    TRY(read_text(takes_lines, is_typed, &text, err));

    /* Somebody who has redirected the lines from a file is still asked for confirmation. */
    if (!is_typed && isatty(STDOUT_FILENO) == 1 && dup2(STDOUT_FILENO, STDIN_FILENO) < 0)
        return err_errno(err, ERR_IO, "the terminal");
    TRY(join_lines_parse(buf_view(&text), lines, err));

    /* A playbook that runs again passes on the JSON of an enrolled workload, which needs no line. Any other input
     * without a line may be the rest of the list of a script's loop. */
    const bool is_from_enroll = bytes_contain(buf_view(&text), "\"enrolled\"");
    if (!is_typed && !is_from_enroll && text.len > 1 && json_object_size(lines) == 0)
        return err_set(err, ERR_USAGE,
                       "nothing was signed, because standard input had no key or fingerprint. If this command needs "
                       "no lines, give it </dev/null, so that it does not read the input of a loop or script");
    return 0;
}
