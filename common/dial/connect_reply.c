/* connect_reply: compares the status line with a pattern, and looks for the empty line. */
#include "common/dial/connect_reply.h"
#include <string.h>

#define STATUS_LINE "HTTP/1.# ### " /* '#' is a digit; the line may end instead of the last space */
#define STATUS_COLUMN 9u

static const char *advice(unsigned status)
{
    if (status == 401 || status == 407)
        return "it needs a valid user name and password in its URL";
    if (status == 403 || status == 405)
        return "it must allow CONNECT to the nodes' addresses and ports";
    return status >= 500 ? "it could not reach the node" : "it refused CONNECT";
}

static bool take_status_line(struct connect_reply *r, uint8_t c)
{
    if (c == '\n')
        return r->column >= strlen(STATUS_LINE) - 1 && r->status >= 100;
    if (r->column >= strlen(STATUS_LINE))
        return true;

    if (STATUS_LINE[r->column] != '#')
        return c == (uint8_t)STATUS_LINE[r->column];
    if (c < '0' || c > '9')
        return false;
    if (r->column >= STATUS_COLUMN)
        r->status = r->status * 10 + (unsigned)(c - '0');
    return true;
}

static int take(struct connect_reply *r, uint8_t c, struct err *err)
{
    if (r->is_open)
        return err_set(err, ERR_FORMAT, "it sent data after its response");
    r->seen++;
    if (r->seen > CONNECT_REPLY_MAX)
        return err_set(err, ERR_TOO_LONG, "its response is longer than %u bytes", CONNECT_REPLY_MAX);

    if (c == '\r')
        return 0;
    if (r->line == 0 && !take_status_line(r, c))
        return err_set(err, ERR_FORMAT, "its response is not HTTP/1");

    if (c != '\n') {
        r->column++;
    } else if (r->status >= 300) {
        return err_set(err, ERR_CLOSED, "status %u: %s", r->status, advice(r->status));
    } else if (r->column > 0) {
        r->line++;
        r->column = 0;
    } else if (r->status >= 200) {
        r->is_open = true;
    } else { /* another response follows a 1xx */
        *r = (struct connect_reply){.seen = r->seen};
    }
    return 0;
}

int connect_reply_feed(struct connect_reply *r, struct bytes data, struct err *err)
{
    for (size_t i = 0; i < data.len; i++)
        TRY(take(r, data.p[i], err));
    return 0;
}
