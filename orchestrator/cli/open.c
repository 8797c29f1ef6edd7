/* open: enfilade open: walk the chain of an operation, write the secret to a descriptor. */
#include "common/base/io.h"
#include "orchestrator/cli/archive.h"
#include "orchestrator/cli/secret_value.h"
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

struct output {
    int fd;
    struct walk_call *call;
};

static int write_piece(void *arg, struct bytes piece)
{
    struct output *out = arg;
    if (io_write_all(out->fd, piece) != 0)
        return err_set(&out->call->refused, ERR_IO, "the secret cannot be written to descriptor %d: %s", out->fd,
                       strerror(errno));
    return 0;
}

static int open_field(struct output *out, const char *reference)
{
    struct secret *value = NULL;
    int exit_code = secret_value_open(out->call, reference, &value);
    if (exit_code == EXIT_DONE && write_piece(out, secret_borrow(value)) != 0)
        exit_code = cli_fail(&out->call->refused, out->call->json);
    secret_free(value);
    return exit_code;
}

struct unpacking {
    struct archive *archive;
    uint64_t left_len;
    struct walk_call *call;
};

static int begin_unpacking(void *arg, uint64_t len)
{
    ((struct unpacking *)arg)->left_len = len;
    return 0;
}

static int unpack_piece(void *arg, struct bytes piece)
{
    struct unpacking *u = arg;
    TRY(archive_write(u->archive, piece, &u->call->refused));
    u->left_len -= piece.len;
    return u->left_len == 0 ? archive_finish(u->archive, &u->call->refused) : 0;
}

static int open_directory(struct walk_call *call, const char *name, const char *directory, struct err *err)
{
    struct unpacking u = {.call = call};
    TRY(archive_unpack(directory, &u.archive, err));
    int exit_code = walk_call_run(call, name, begin_unpacking, unpack_piece, &u);
    archive_free(u.archive);
    return exit_code;
}

/* A descriptor that is not open now would be the number of our first connection, which then got the secret. */
static int choose_output(const char *given, int *ret_fd, struct err *err)
{
    uint64_t number = STDOUT_FILENO;
    if (given != NULL)
        TRY(text_u64(given, "--out-fd", 1, 1023, &number, err));
    int flags = fcntl((int)number, F_GETFL);
    if (flags < 0 || ((flags & O_ACCMODE) != O_WRONLY && (flags & O_ACCMODE) != O_RDWR))
        return err_set(err, ERR_USAGE, "descriptor %d is not open for writing", (int)number);
    *ret_fd = (int)number;
    return 0;
}

struct arguments {
    struct walk_call call;
    const char *out_fd, *directory;
};

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    if (a->out_fd != NULL && a->directory != NULL)
        return err_set(err, ERR_USAGE, "give either --out-fd or --to");
    bool has_field = strchr(operands.at[0], '#') != NULL;
    if (has_field && a->directory != NULL)
        return err_set(err, ERR_USAGE, "--to unpacks a whole secret: omit the #FIELD");
    a->call.needs_report = true;
    if (a->directory != NULL)
        return open_directory(&a->call, operands.at[0], a->directory, err);
    struct output to = {.call = &a->call};
    TRY(cli_value(choose_output(a->out_fd, &to.fd, err), err));
    if (has_field)
        return open_field(&to, operands.at[0]);
    a->call.key_operation.opens_public_key = true; /* walk_call prints a note */
    return walk_call_run(&a->call, operands.at[0], NULL, write_piece, &to);
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, out_fd, "out-fd", "N", "Write the secret to descriptor N instead of stdout."),
    OPTION_TEXT(struct arguments, directory, "to", "DIR",
                "Unpack a secret that is a directory into this new directory."),
    WALK_CALL_ROWS(struct arguments, call),
};

static const char description[] =
    "NAME is the name that the owner gave to `enfilade secret put`, or a name under `operations` in client.yaml. The "
    "command visits the secret's nodes stage by stage and attests to each of them, which is called a walk. It "
    "therefore works only on a workload that the secret's policy admits. The value is written byte for byte, and no "
    "newline is added. NAME#FIELD gives one field of a JSON or dotenv secret, as in `enfilade run`.";
static const char exit_codes[] = "0 done, 1 internal, 2 usage, or the secret or version does not exist or was removed, "
                                 "3 denied, or the version is withdrawn, 4 unavailable, 5 integrity.";

const struct command command_secret_get = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .example = "enfilade secret get shop/db --wait=2m",
    .exit_codes = exit_codes,
    .run = run,
};

const struct command command_open = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = description,
    .example = "enfilade open unlock --config client.yaml --table",
    .exit_codes = exit_codes,
    .run = run,
};
