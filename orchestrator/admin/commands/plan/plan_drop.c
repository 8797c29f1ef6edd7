/* plan_drop: selects the workloads, and writes the inventory and the status without them. */
#include "orchestrator/admin/commands/plan/plan_drop.h"
#include "common/base/cleanup.h"
#include "common/base/prefix.h"
#include "common/documents/lifetime.h"
#include "orchestrator/admin/change/change_drop.h"
#include "orchestrator/admin/publish/next_inventory.h"
#include <stdio.h>
#include <string.h>

#define KIND_PREFIX "workload/" /* as in `removed` */
#define DROPS_MAX 2048u         /* so that their rows fit a change, however long they are */

struct selection {
    const struct cli_list *names;
    const struct document *status;
    bool is_found[CLI_LIST_MAX];
    size_t count;
};

static bool select_workload(void *arg, const struct device *d)
{
    struct selection *s = arg;
    if (!change_drop_is_allowed(s->status, d->id))
        return false;

    bool is_named = false;
    for (size_t i = 0; i < s->names->count; i++) {
        const char *name = s->names->at[i];
        if (bytes_start_with(bytes_str(name), KIND_PREFIX))
            name += strlen(KIND_PREFIX);
        const bool matches = str_equal(name, "*") || str_equal(name, d->id);
        s->is_found[i] |= matches;
        is_named |= matches;
    }

    s->count += is_named;
    return is_named && s->count <= DROPS_MAX;
}

static int check_selection(const struct selection *s, struct err *err)
{
    for (size_t i = 0; i < s->names->count; i++)
        if (!s->is_found[i])
            return err_set(err, ERR_NOT_FOUND,
                           "the inventory has no revoked workload '%s'; `enfilade device list` shows which are revoked",
                           s->names->at[i]);

    if (s->count > DROPS_MAX)
        (void)fprintf(stderr, "enfilade: one change drops %u workloads; plan another for the remaining %zu\n",
                      DROPS_MAX, s->count - DROPS_MAX);
    return 0;
}

int plan_drop(const struct cli_list *names, struct change_draft *d, struct err *err)
{
    const struct document *current = shelf_inventory(d->base);
    struct selection s = {.names = names, .status = shelf_last_status(d->base)};
    if (current == NULL || s.status == NULL)
        return err_set(err, ERR_DOCUMENTS, "a plan needs the network's inventory and status");

    const struct device_changes changes = {.drops = select_workload, .arg = &s};
    CLEANUP(buf_done) struct buf text = {0};
    CLEANUP_POINTER(parts_unref) struct parts *parts = NULL;
    TRY(next_inventory(current, &changes, cli_now_s_ms(), lifetime_of(current), &text, &parts, err));
    TRY(check_selection(&s, err));

    CLEANUP_POINTER(document_unref) struct document *next = NULL;
    TRY(document_parse(buf_view(&text), "the next inventory", &next, err));
    parts_share(next->parts, parts);

    CLEANUP(change_drop_done) struct change_drop drop;
    TRY(change_drop_init(&drop, &(struct change_document){.next = next, .before = current}, s.status, err));
    change_draft_document(d, next->text);
    return change_draft_lifts(d, &drop.edit, 1, err);
}
