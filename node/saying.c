/* saying: the node's state goes to the log and to the service manager, once for each change. */
#include "common/base/log.h"
#include "common/base/notify.h"
#include "node/server_inside.h"
#include <stdio.h>
#include <string.h>

void saying_state(struct server *s, const char *text)
{
    if (strcmp(s->told, text) == 0)
        return;
    (void)snprintf(s->told, sizeof(s->told), "%s", text);
    notify_status(text);
}

void saying_warn(struct server *s, const char *text)
{
    if (strcmp(s->last_wait, text) == 0)
        return;
    (void)snprintf(s->last_wait, sizeof(s->last_wait), "%s", text);
    log_warn("%s", text);
    saying_state(s, text);
}
