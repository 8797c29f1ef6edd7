/* host_command: opens the host for a command. */
#include "orchestrator/admin/commands/host/host_command.h"

int host_command_run(struct node_command *o, const char *word, enum host_access access,
                     int (*on_host)(struct host *h, struct err *err), struct err *err)
{
    if (o->invitation != NULL && o->documents != NULL)
        return err_set(err, ERR_USAGE, "give either an INVITATION or --documents");
    if (o->wait != NULL)
        TRY(cli_span(o->wait, "wait", &o->wait_ms, err));
    o->word = word;
    o->waits_for_lock = access == HOST_WAIT;

    struct host h;
    int rc = host_open(o, access == HOST_CREATE, &h, err);
    if (rc == 0)
        rc = on_host(&h, err);
    host_close(&h);
    return rc;
}
