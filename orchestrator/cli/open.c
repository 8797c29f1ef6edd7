/* open: enfilade open: walk the chain of an operation, write the secret to a descriptor. */
#include "orchestrator/cli/walk_call.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static const char help[] =
    "enfilade open OPERATION: walk the operation's chain of HSM nodes and write the secret to stdout\n"
    "\n"
    "OPERATION is a name under `operations` in client.yaml.\n"
    "\n"
    "  --out-fd N       write the secret to descriptor N instead of stdout\n" WALK_CALL_HELP "\n"
    "Exit codes: 0 done, 1 internal, 2 usage or configuration, 3 denied, 4 unavailable, 5 integrity.\n";

struct output {
    int fd;
    struct walk_call *call;
};

static int write_piece(void *arg, struct bytes piece)
{
    struct output *out = arg;
    while (piece.len > 0) {
        ssize_t n = write(out->fd, piece.p, piece.len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return err_set(&out->call->refused, ERR_IO, "the secret cannot be written to descriptor %d: %s", out->fd,
                           strerror(errno));
        piece = BYTES(piece.p + n, piece.len - (size_t)n);
    }
    return 0;
}

/* A descriptor that is not open now would be the number of our first connection, which then got the secret. */
static int choose_output(const char *given, int *ret_fd, struct err *err)
{
    uint64_t number = STDOUT_FILENO;
    if (given != NULL)
        TRY(text_u64(given, "--out-fd", 1, 1023, &number, err));
    int flags = fcntl((int)number, F_GETFL);
    if (flags < 0 || ((flags & O_ACCMODE) != O_WRONLY && (flags & O_ACCMODE) != O_RDWR))
        return err_set(err, ERR_USAGE, "open: descriptor %d is not open for writing", (int)number);
    *ret_fd = (int)number;
    return 0;
}

int verb_open(int argc, char **argv)
{
    const char *out = NULL;
    struct walk_call call = {0};
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {WALK_CALL_OPTIONS(call), {"out-fd", .value = &out}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 1)
        return cli_usage("open: name exactly one operation");
    struct err err = {0};
    struct output to = {.call = &call};
    if (choose_output(out, &to.fd, &err) != 0)
        return cli_usage("%s", err.text);
    call.needs_report = true;
    return walk_call_run(&call, words.at[0], NULL, write_piece, &to);
}
