/* get: `enfilade agent get`, which asks the agent for a secret and writes it to stdout only once it is complete. */
#include "common/base/file.h"
#include "common/base/io.h"
#include "orchestrator/cli/agent/agent_protocol.h"
#include "orchestrator/cli/agent/program_socket.h"
#include "orchestrator/cli/agent/verbs.h"
#include "orchestrator/cli/cli.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static const char help[] = "enfilade agent get NAME: ask the agent for a secret and write it to stdout\n"
                           "\n"
                           "  --sockets DIR    The agent's socket directory (default: " ACCESS_SOCKETS ").\n"
                           "  --json           Print errors as JSON on stderr.\n" CLI_ALLOW_SWAP_HELP "\n"
                           "Exit codes: 0 done, 1 internal, 2 usage, 3 denied, 4 unavailable, 5 integrity.\n";

#define SLOW_MS 1000

static int call(int fd, const char *sockets, const char *name, struct err *err)
{
    struct sockaddr_un to;
    struct ucred peer;
    socklen_t len = sizeof(peer);
    char line[AGENT_PROTOCOL_REQUEST_MAX];
    if (!secret_name_is_valid(name))
        TRY(cli_value(text_name(name, "agent get", err), err));
    TRY(agent_io_address(sockets, PROGRAM_SOCKET_NAME, &to, err));
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof(to)) != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s: %s: is the agent running? (systemctl status enfilade-agent)",
                       to.sun_path, strerror(errno));
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || (peer.uid != 0 && peer.uid != geteuid()))
        return err_set(err, ERR_IDENTITY, "%s is served by neither root nor this user", to.sun_path);
    (void)snprintf(line, sizeof(line), "%s\n", name);
    (void)agent_io_send(fd, bytes_str(line)); /* an unauthorised caller is refused before it sends this */
    return 0;
}

static int receive(int fd, void *ret_data, size_t len, struct err *err)
{
    size_t got = 0;
    if (io_read_full(fd, ret_data, len, &got) != 0 || got < len)
        return err_set(err, ERR_CLOSED, "the agent closed the connection before it answered");
    return 0;
}

/* Reads the first line byte by byte, because the secret that follows must go into locked memory. */
static int receive_secret(int fd, struct secret **ret, struct err *err)
{
    char line[AGENT_PROTOCOL_LINE_MAX];
    size_t len = 0, secret_size = 0;
    do
        TRY(receive(fd, &line[len++], 1, err));
    while (line[len - 1] >= ' ' && line[len - 1] <= '~' && len < sizeof(line));
    TRY(agent_protocol_answer(BYTES(line, len), &secret_size, err));
    if (secret_new(secret_size, ret) != 0)
        return secret_fault(secret_size, err);
    return receive(fd, secret_write(*ret), secret_size, err);
}

static int print(struct bytes secret, struct err *err)
{
    if (io_write_all(STDOUT_FILENO, secret) != 0)
        return err_set(err, ERR_IO, "the secret cannot be written: %s", strerror(errno));
    return 0;
}

int agent_get(int argc, char **argv)
{
    const char *sockets = NULL;
    bool json = false, allows_swap = false;
    struct cli_list words = {.count = 0};
    const struct cli_option options[] = {
        {"sockets", .value = &sockets}, {"json", .flag = &json}, {"allow-swap", .flag = &allows_swap}};
    int exit_code = cli_parse(argc, argv, options, sizeof(options) / sizeof(options[0]), help, &words);
    if (exit_code != CLI_GO)
        return exit_code;
    if (words.count != 1)
        return cli_usage("agent get: name exactly one secret");
    struct err err = {0};
    struct secret *secret = NULL;
    (void)signal(SIGPIPE, SIG_IGN);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (allows_swap)
        secret_allow_swap();
    int rc = secret_setup_workload(&err);
    if (rc == 0)
        rc = call(fd, sockets != NULL ? sockets : ACCESS_SOCKETS, words.at[0], &err);
    if (rc == 0 && !json && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, SLOW_MS) == 0)
        (void)fputs("enfilade: the agent is waiting; its log says for what\n", stderr);
    if (rc == 0)
        rc = receive_secret(fd, &secret, &err);
    if (rc == 0)
        rc = print(secret_borrow(secret), &err);
    secret_free(secret);
    if (fd >= 0)
        (void)close(fd);
    return rc == 0 ? EXIT_DONE : cli_fail(&err, json);
}
