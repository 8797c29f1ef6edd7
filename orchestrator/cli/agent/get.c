/* get: `enfilade agent get`, which asks the agent for a secret and writes it to stdout only once it is complete. */
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "orchestrator/cli/agent/agent_protocol.h"
#include "orchestrator/cli/agent/program_socket.h"
#include "orchestrator/cli/cli.h"
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define SLOW_MS 1000

static int call(int fd, const char *sockets, const char *name, struct err *err)
{
    if (!secret_name_is_valid(name))
        return err_set(err, ERR_USAGE, "agent get: '%.70s' is not a name: %s", name, secret_name_fault(name).text);

    struct sockaddr_un to;
    TRY(agent_io_address(sockets, PROGRAM_SOCKET_NAME, &to, err));
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof(to)) != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s: %s: is the agent running? (systemctl status enfilade-agent)",
                       to.sun_path, strerror(errno));

    /* Another user could listen at this path, and answer with a secret of their own choice. */
    struct ucred peer;
    socklen_t len = sizeof(peer);
    if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) != 0 || (peer.uid != 0 && peer.uid != geteuid()))
        return err_set(err, ERR_IDENTITY, "%s is served by neither root nor this user", to.sun_path);

    char line[AGENT_PROTOCOL_REQUEST_MAX];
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

struct arguments {
    const char *sockets;
    bool json, allows_swap;
};

static int get(const struct arguments *a, int fd, const char *name, struct secret **secret, struct err *err)
{
    TRY(secret_setup_workload(err));
    TRY(call(fd, a->sockets != NULL ? a->sockets : ACCESS_SOCKETS, name, err));

    if (!a->json && poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, SLOW_MS) == 0)
        (void)fputs("enfilade: the agent is waiting; its log says for what\n", stderr);
    TRY(receive_secret(fd, secret, err));
    return print(secret_borrow(*secret), err);
}

static int run(void *arguments, struct operands operands, struct err *err)
{
    const struct arguments *a = arguments;
    struct secret *secret = NULL;
    (void)signal(SIGPIPE, SIG_IGN);
    if (a->allows_swap)
        secret_allow_swap();

    CLEANUP(descriptor_close) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    int rc = get(a, fd, operands.at[0], &secret, err);
    secret_free(secret);
    return rc;
}

static const struct command_option options[] = {
    OPTION_TEXT(struct arguments, sockets, "sockets", "DIR",
                "The agent's socket directory (default: " ACCESS_SOCKETS ")."),
    OPTION_ALLOW_SWAP(struct arguments, allows_swap),
    OPTION_JSON(struct arguments, json),
};

const struct command command_agent_get = {
    .operands = "NAME",
    .operands_min = 1,
    .operands_max = 1,
    COMMAND_OPTIONS(struct arguments, options),
    .description = "The agent's agent.yaml must allow the caller to have the secret. Nothing is written until the "
                   "whole secret has arrived.",
    .example = "enfilade agent get shop/db",
    .run = run,
};
