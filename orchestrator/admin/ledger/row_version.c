/* row_version: writes the fields that can tell two versions of a walk's details apart. */
#include "orchestrator/admin/ledger/row_version.h"
#include "common/base/cleanup.h"
#include "proto/message.h"
#include <inttypes.h>

static void describe_field(const char *label, struct bytes text, struct buf *out)
{
    if (text.len > 0)
        buf_str(out, label);
    buf_printable(out, text);
}

void row_version_describe(const struct row_version *v, struct buf *out)
{
    CLEANUP_POINTER(message_free) struct message *m = NULL;
    buf_printable(out, bytes_str(v->holders));
    if (message_unpack(MESSAGE_ENTRY_DETAILS, v->details, &m, NULL) != 0)
        return;

    const struct msg_entry_details *d = &m->entry_details;
    buf_printf(out, ": version %" PRIu64, d->version);
    describe_field(" of ", d->name, out);
    describe_field("; workload ", d->device, out);
    describe_field("; subject ", d->subject, out);
    describe_field("; from ", d->address, out);
    for (size_t i = 0; i < d->evidence.count; i++)
        describe_field("; ", d->evidence.at[i].text, out);
}
