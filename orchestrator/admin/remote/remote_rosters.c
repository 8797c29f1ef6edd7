/* remote_rosters: joins the histories of a few nodes, because any single one may leave a roster out. */
#include "orchestrator/admin/remote/remote_rosters.h"
#include "common/documents/past_nodes.h"
#include "orchestrator/admin/base/alloc.h"
#include <string.h>

#define SOURCES_MAX 3u
#define ROSTERS_MAX 1024u                    /* of one node */
#define SOURCE_BYTES_MAX ((size_t)256 << 20) /* likewise */

struct remote_roster {
    struct remote_roster *next;
    struct bytes note;
};

static void keep(struct remote_rosters *rosters, struct bytes note)
{
    for (const struct remote_roster *known = rosters->first; known != NULL; known = known->next)
        if (bytes_equal(known->note, note))
            return;

    struct remote_roster *roster = alloc_in(&rosters->memory, 1, sizeof(*roster) + note.len);
    *roster = (struct remote_roster){rosters->first, BYTES(memcpy(roster + 1, note.p, note.len), note.len)};
    rosters->first = roster;
}

static int fetch_from(struct remote_rosters *rosters, struct remote_node *node)
{
    struct message question = {.type = MESSAGE_HISTORY_GET};
    size_t len = 0, count = 0;

    do {
        CLEANUP_POINTER(message_free) struct message *page = NULL;
        TRY(remote_ask(rosters->remote, node, &question, MESSAGE_HISTORY, &page, NULL));

        count = page->history.rosters.count;
        for (size_t i = 0; i < count; i++) {
            const struct bytes note = page->history.rosters.at[i].text;
            if (note.len == 0)
                return ERR_FORMAT;
            len += note.len;
            keep(rosters, note);
        }
        question.history_get.skip += count;
    } while (count > 0 && question.history_get.skip < ROSTERS_MAX && len < SOURCE_BYTES_MAX);
    return 0;
}

void remote_rosters_fetch(struct remote_rosters *rosters)
{
    if (rosters->is_fetched)
        return;

    const struct remote *r = rosters->remote;
    size_t count = 0;
    for (size_t i = 0; i < r->count && count < SOURCES_MAX; i++)
        if (r->nodes[i]->is_voter && r->nodes[i]->view != NULL)
            count += fetch_from(rosters, r->nodes[i]) == 0;
    rosters->is_fetched = true;
    rosters->has_failed = count == 0;
}

static int each_roster(void *source, past_roster_visit visit, void *arg)
{
    struct remote_rosters *rosters = source;
    remote_rosters_fetch(rosters);
    const struct remote_roster *roster = rosters->first;
    while (roster != NULL && visit(arg, roster->note))
        roster = roster->next;
    return 0;
}

struct root_search {
    struct bytes note;
    bool is_signed;
};

static void try_root(void *arg, struct document *d)
{
    struct root_search *v = arg;
    CLEANUP_POINTER(document_unref) struct document *roster = NULL;
    if (d->type == DOCUMENT_ROOT && !v->is_signed)
        v->is_signed = document_open(v->note, (struct document_trust){.root = d}, "a past roster", &roster, NULL) == 0;
}

static bool is_authentic(void *source, struct bytes note)
{
    const struct remote_rosters *rosters = source;
    struct root_search v = {note, false};
    shelf_each(rosters->remote->shelf, try_root, &v);
    return v.is_signed;
}

struct past_nodes *remote_rosters_past(struct remote_rosters *rosters, struct remote *r)
{
    rosters->remote = r;
    rosters->past.each_roster = each_roster;
    rosters->past.is_authentic = is_authentic;
    rosters->past.source = rosters;
    return r != NULL ? &rosters->past : NULL;
}

void remote_rosters_done(struct remote_rosters *rosters)
{
    arena_done(&rosters->memory);
    *rosters = (struct remote_rosters){.first = NULL};
}

int remote_rosters_check_log_keys(struct remote *r, const struct document *last, const struct document *next,
                                  struct err *err)
{
    CLEANUP(remote_rosters_done) struct remote_rosters rosters = {.first = NULL};
    return past_nodes_check_log_keys(&last->roster, &next->roster, remote_rosters_past(&rosters, r), err);
}
