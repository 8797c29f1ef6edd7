/* run: declares enfilade run, and chooses between its forms. */
#include "orchestrator/cli/run/job.h"
#include "orchestrator/cli/run/pipe_form.h"
#include "orchestrator/cli/run/supervisor.h"
#include <string.h>
#include <unistd.h>

/* Returns the number of operands before "--". Those after it belong to the command. */
static size_t split(struct operands operands)
{
    for (size_t i = 0; i < operands.count; i++) {
        if (str_equal(operands.at[i], "--"))
            return i;
    }
    return operands.count;
}

static int run_with_variables(const struct supervisor_options *o, const struct walk_call *c, bool has_pipe,
                              char **command)
{
    if (has_pipe)
        return cli_usage("run: give either a name for the pipe, or --file, --template and --env");
    if (c->version != NULL || c->chain != NULL || c->report != NULL)
        return cli_usage("run: --version, --chain and --report apply only to a secret in a pipe");
    return supervisor_run(o, c, command);
}

struct arguments {
    struct supervisor_options supervisor;
    struct walk_call call;
    const char *fd, *stop_timeout;
    bool is_export;
};

static int run_with_pipe(struct arguments *a, const char *reference, char **command, struct err *err)
{
    const struct supervisor_options *o = &a->supervisor;
    uint64_t fd = a->is_export ? STDIN_FILENO : PIPE_FORM_FD;
    bool names_user = o->user != NULL || o->file_owner != NULL;
    if (o->on_change != NULL || o->check_every != NULL || names_user || o->directory != NULL)
        return cli_usage("run: --on-change, --user, --file-owner and --dir need --file, --template or --env");

    const bool is_for_one = a->call.version != NULL || a->call.chain != NULL || a->call.report != NULL;
    if (a->is_export && is_for_one)
        return cli_usage("run: --export takes no --version, --chain or --report");

    if (a->fd != NULL)
        TRY(cli_value(text_u64(a->fd, "--fd", 0, 1023, &fd, err), err));
    const struct pipe_form form = {reference, command, (int)fd, o->exec, o->stop_ms, a->is_export};
    return pipe_form_run(&form, &a->call);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    struct arguments *a = arguments;
    struct supervisor_options *o = &a->supervisor;
    size_t ours = split(operands);
    bool has_variables = !binding_options_are_empty(&o->bindings);

    if (o->write_to != NULL && (!has_variables || operands.count > 0))
        return cli_usage("run: with --write-to, give --file, --template or --env-file, and no command");
    const bool is_incomplete = (!has_variables && ours != 1) || ours + 1 >= operands.count;
    if (o->write_to == NULL && is_incomplete && a->is_export)
        return cli_usage("run: give --export and one prefix, then -- and the command that reads the values");
    if (o->write_to == NULL && is_incomplete && has_variables)
        return cli_usage("run: end the options with --, and give the command after it");
    if (o->write_to == NULL && is_incomplete)
        return cli_usage("run: give --file, --template, --env or one secret's name, then -- and the command");
    if (o->write_to == NULL && (o->follows || o->is_group_readable))
        return cli_usage("run: --follow and --group-readable need --write-to");

    a->call.waits_while_busy = true;
    o->stop_ms = JOB_STOP_MS;
    if (a->stop_timeout != NULL)
        TRY(cli_span(a->stop_timeout, "stop-timeout", &o->stop_ms, err));

    char **command = o->write_to == NULL ? (char **)(operands.at + ours + 1) : NULL; /* execvp does not change them */
    if (has_variables)
        return run_with_variables(o, &a->call, ours > 0 || a->fd != NULL || a->is_export, command);
    return run_with_pipe(a, operands.at[0], command, err);
}

static const struct command_option options[] = {
    OPTION_LIST(struct arguments, supervisor.bindings.file, "file", "VAR=SECRET",
                "Put the secret into a file in memory that only the command's user can read, and the file's path into "
                "the variable. The file is deleted when the command ends. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.bindings.template, "template", "VAR=FILE",
                "The same for a copy of FILE, in which each {{ SECRET }} is replaced. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.bindings.env, "env", "VAR=SECRET",
                "Put the secret itself into the variable. The command's children inherit it, and other processes of "
                "its user can read it in /proc. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.bindings.env_file, "env-file", "FILE",
                "The same for each line VAR=SECRET of this file. VAR=\"\" sets an empty variable. Can be repeated."),
    OPTION_LIST(struct arguments, supervisor.bindings.env_from, "env-from", "FIELDS",
                "Make variables of the fields of a secret. PREFIX_=NAME takes all fields and puts the prefix before "
                "their names. NAME#A,B takes the listed fields, and may have a prefix too. Can be repeated."),
    OPTION_TEXT(struct arguments, supervisor.on_change, "on-change", "ACTION",
                "When a secret gets a new value, replace the files and send this signal: HUP, INT, QUIT, TERM, USR1, "
                "USR2 or WINCH. With `restart`, stop the command and all its processes, and start it again."),
    OPTION_TEXT(struct arguments, supervisor.check_every, "check-every", "SPAN",
                "How often to ask for new versions (default: 60s)."),
    OPTION_TEXT(struct arguments, stop_timeout, "stop-timeout", "SPAN",
                "How long the command's processes may take to end before they are killed (default: 90s)."),
    OPTION_TEXT(struct arguments, supervisor.user, "user", "USER[:GROUP]",
                "Run the command as this user, who also owns the files. HOME, USER and LOGNAME are set accordingly."),
    OPTION_TEXT(struct arguments, supervisor.file_owner, "file-owner", "USER",
                "Give the files to this user, for a command that changes its user by itself."),
    OPTION_TEXT(struct arguments, supervisor.directory, "dir", "DIR",
                "Keep the files in this directory on tmpfs, as DIR/VAR (default: a new directory)."),
    OPTION_TEXT(struct arguments, supervisor.write_to, "write-to", "DIR",
                "Write the files into this directory on tmpfs, leave them there and exit. No command is run, each "
                "line of --env-file becomes a file, and VAR can be any file name, such as tls.key."),
    OPTION_FLAG(struct arguments, supervisor.follows, "follow",
                "With --write-to, keep running and replace the files when a secret gets a new value. DIR/..ready "
                "appears when all files are there. "
                "From then on, even after a restart, a secret that cannot be opened only causes a warning, and SIGTERM "
                "ends it with code 0."),
    OPTION_FLAG(struct arguments, supervisor.is_group_readable, "group-readable",
                "With --write-to, let the files' group read them (mode 0440). In a pod, that is its fsGroup."),
    OPTION_FLAG(struct arguments, supervisor.exec, "exec",
                "Replace this process with the command. Not with files or --on-change."),
    OPTION_TEXT(struct arguments, fd, "fd", "N",
                "With NAME: use descriptor N, for example because socket activation uses 3."),
    OPTION_FLAG(struct arguments, is_export, "export",
                "NAME is a prefix. Read the output of `enfilade secret list NAME --export`, open those secrets, and "
                "write them to the command's stdin as `enfilade secret import` reads them."),
    WALK_CALL_ROWS(struct arguments, call),
};

const struct command command_run = {
    .operands = "[NAME] -- COMMAND [ARGUMENT...]",
    .operands_max = OPERANDS_ANY,
    COMMAND_OPTIONS(struct arguments, options),
    .description =
        "All names are looked up, and then all secrets are opened. If one fails, the command is not started. SECRET is "
        "a name, or NAME#FIELD for one field of a JSON or dotenv secret. A following |json or |url escapes the value, "
        "which for |json must be UTF-8. A secret may have up to 256 KiB, and a variable up to 128 KiB and no zero "
        "byte.\n"
        "\n"
        "With NAME in place of --file, --template and --env, the command reads that one secret from a pipe on its "
        "descriptor 3. --fd, --version, --chain and --report apply only to this form.",
    .notes =
        "Fields. In JSON, FIELD is a key or a pointer such as /db/hosts/0. A string arrives without its quotes, null "
        "is refused, and any other value arrives as it was written, without white space. A dotenv file has lines "
        "KEY=VALUE, which may begin with `export`. A # at the start of a line or after a blank begins a comment, but "
        "KEY = #text is refused as ambiguous. A quoted value may span lines. In double quotes, \\n, \\r, \\t, \\\", "
        "\\\\ and \\$ are escapes. $VAR is never expanded. It is an error if the key that you ask for occurs twice.\n"
        "\n"
        "Busy nodes. While the nodes are busy or the TPM is slow, `run` keeps asking for up to an hour. --wait, or "
        "deadline_s in client.yaml, sets another limit.\n"
        "\n"
        "Files. Their mode is 0400. Without --dir, they are in a new directory in the first of $XDG_RUNTIME_DIR, /run, "
        "/dev/shm and /tmp that is on tmpfs. A directory that you name must belong to you and not be writable by "
        "others. If `run` is killed, a child process deletes the files. If that is killed too, the user's next `run` "
        "does, but in a named directory only if it has the same variables.\n"
        "\n"
        "Signals. SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH, SIGTSTP and SIGCONT are forwarded to "
        "the command. After SIGINT, SIGQUIT or SIGTERM, it is no longer restarted. When it ends after such a signal, "
        "or is killed by any, the processes that it started get SIGTERM, and SIGKILL after --stop-timeout. They also "
        "get SIGTERM if the command has outlasted a SIGTERM by half of that time. If `run` is killed, its child "
        "process enf-keeper kills them all. This needs /proc. The command cannot dump core.",
    .example = "enfilade run --file PASSWORD_FILE=shop/db --on-change HUP -- ./server --port 8080",
    .exit_codes = "that of the command, or 128 + n if signal n killed it. 126 or 127 if it cannot be executed or "
                  "was not found. 2 if a field is missing. If a secret cannot be opened, that of "
                  "`enfilade secret get`.",
    .keeps_dashes = true,
    .run = run,
};
