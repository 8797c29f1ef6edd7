/* host_command: opens the host for a command. */
#include "orchestrator/admin/commands/host/host_command.h"
#include "common/base/split.h"
#include "orchestrator/cli/own_program.h"
#include "orchestrator/client/config_edit.h"
#include "orchestrator/client/control.h"
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define DEFAULT_PORT ":7600"
#define ADDRESS_MAX 320

static void hash_files(const struct host *h, uint8_t ret[HASH_LEN])
{
    const char *etc = h->etc.text;
    config_edit_state(path_in(etc, "node.yaml").text, path_in(etc, HOST_PENDING).text,
                      path_in(etc, HOST_STATUS_KEY).text, ret);
}

enum node_change host_command_change(const struct host *h)
{
    uint8_t files[HASH_LEN];
    hash_files(h, files);
    return h->has_started_node || !hash_equal(files, h->files_before) ? NODE_CHANGED : NODE_UNCHANGED;
}

bool host_command_has_caught_up(const struct host *h)
{
    CLEANUP_POINTER(message_free)
    struct message *m =
        control_get(path_in(h->state.text, "control").text, MESSAGE_VIEW_GET, MESSAGE_VIEW, &(struct err){0});
    return m != NULL && m->view.is_catching_up == 0;
}

static bool is_installed(const char *program)
{
    char path[CLI_PROGRAM_MAX];
    if (cli_program(program, path) != program)
        return true;

    for (struct bytes rest = bytes_str(getenv("PATH")); rest.len > 0;) {
        const struct bytes directory = bytes_take_until(&rest, ':');
        (void)snprintf(path, sizeof(path), "%.*s/%s", (int)directory.len, (const char *)directory.p, program);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

/* An IPv6 address needs its brackets, because its last group could be meant as a port. */
static const char *with_port(const char *address, const char *port, char text[ADDRESS_MAX])
{
    if (address == NULL)
        return NULL;

    const char *colon = strrchr(address, ':');
    if (colon != NULL && strchr(colon, ']') == NULL)
        return address;
    (void)snprintf(text, ADDRESS_MAX, "%.300s%s", address, port);
    return text;
}

int host_command_run(void *arguments, struct operands operands, struct err *err)
{
    struct node_command *o = arguments;
    if (o->invitation != NULL && o->documents != NULL)
        return err_set(err, ERR_USAGE, "give either an INVITATION or --documents");

    if (o->access == HOST_CREATE && !is_installed("enfilade-node"))
        return err_set(err, ERR_CONFIG,
                       "this command sets up a node, but enfilade-node is neither next to this program nor in PATH. "
                       "The archive does not contain it: install the package enfilade-node, and run the command again");

    o->never_waits = o->wait != NULL && str_equal(o->wait, "0") && o->invitation != NULL;
    if (o->wait != NULL && !o->never_waits)
        TRY(cli_span(o->wait, "wait", &o->wait_ms, err));
    if (o->word == NULL)
        o->word = operands.at[0];

    static char address[ADDRESS_MAX], listen[ADDRESS_MAX];
    o->address = with_port(o->address, DEFAULT_PORT, address);
    o->listen = with_port(o->listen, o->address != NULL ? strrchr(o->address, ':') : DEFAULT_PORT, listen);

    CLEANUP(host_close) struct host h;
    TRY(host_open(o, &h, err));
    hash_files(&h, h.files_before);
    return o->on_host(&h, err);
}
