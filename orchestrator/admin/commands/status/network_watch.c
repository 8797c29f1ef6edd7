/* network_watch: asks all nodes before it redraws, so that a slow node does not leave the screen blank. */
#include "orchestrator/admin/commands/status/network_watch.h"
#include "common/base/cleanup.h"
#include "common/base/clock.h"
#include "common/base/macros.h"
#include "common/base/value_text.h"
#include "orchestrator/admin/commands/status/health_report.h"
#include "orchestrator/client/control.h"
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

struct node_snapshot { /* the answers of one node; NULL where it did not answer */
    struct message *status, *before, *health, *audit;
};

static void poll_node(const struct client_node *n, struct node_snapshot *s)
{
    message_free(s->before);
    message_free(s->health);
    message_free(s->audit);
    *s = (struct node_snapshot){.before = s->status};

    if (n->control == NULL)
        return;
    s->status = control_get(n->control, MESSAGE_STATUS_GET, MESSAGE_STATUS, NULL);
    if (s->status == NULL)
        return;

    s->health = control_get(n->control, MESSAGE_HEALTH_GET, MESSAGE_HEALTH, NULL);
    s->audit = control_get(n->control, MESSAGE_AUDIT_GET, MESSAGE_AUDIT, NULL);
}

static void print_counter(const struct node_snapshot *s, const char *name)
{
    uint64_t now = health_report_counter(&s->status->status, name);
    uint64_t before = s->before != NULL ? health_report_counter(&s->before->status, name) : now;
    printf(" %9" PRIu64 " +%-4" PRIu64, now, now >= before ? now - before : now);
}

static void print_state(const struct node_snapshot *s)
{
    const struct msg_status *status = &s->status->status;
    const struct obstacle o = obstacle_find(status, s->health != NULL ? &s->health->health : NULL);
    if (o.refuses != OBSTACLE_NONE)
        printf("refuses %s: %s%.*s\n", o.refuses == OBSTACLE_ALL ? "all" : "some", o.what, PRINTF_BYTES(o.detail));
    else if (health_report_closed_secrets(status) > 0)
        printf("secrets that cannot be opened: %" PRIu64 "\n", health_report_closed_secrets(status));
    else
        printf("ok\n");
}

static void print_local(const char *node, const struct node_snapshot *s)
{
    size_t connected = 0, peers = 0;
    if (s->status == NULL) {
        printf("%-14s %49s  no answer\n", node, "");
        return;
    }

    if (s->audit != NULL) {
        for (size_t i = 0; i < s->audit->audit.peers.count; i++) {
            connected += bytes_is(s->audit->audit.peers.at[i].state, "connected");
            peers += !bytes_is(s->audit->audit.peers.at[i].state, "gone");
        }
    }

    printf("%-14s %9" PRIu64 " %3zu/%-3zu", node, s->status->status.tree_size, connected, peers);
    print_counter(s, "releases");
    print_counter(s, "denials");
    printf("  ");
    print_state(s);
}

static void print_remote(const struct client_config *c, const char *observer, const struct msg_audit *a)
{
    for (const struct msg_audit_peer *p = a->peers.at; p < a->peers.at + a->peers.count; p++) {
        bool is_shown = false;
        for (size_t i = 0; i < c->node_count; i++)
            is_shown |= bytes_is(p->node, c->nodes[i].node);
        if (!is_shown && !bytes_is(p->state, "gone"))
            printf("%-14.*s %9" PRIu64 " %39s  %.*s, according to %s\n", PRINTF_BYTES(p->node), p->size, "",
                   PRINTF_BYTES(p->state), observer);
    }
}

static void draw(const struct client_config *c, const struct node_snapshot *all)
{
    CLEANUP(health_report_done) struct health_report sum;
    size_t observer = 0;
    health_report_init(&sum);

    printf("%s%s at %s\n", isatty(STDOUT_FILENO) ? CLEAR_SCREEN : "", c->network,
           time_text(clock_system_now_ms()).text);
    printf("%-14s %9s %7s %9s %15s %5s  %s\n", "node", "entries", "peers ", "releases", "denials", "", "state");

    for (size_t i = 0; i < c->node_count; i++) {
        print_local(c->nodes[i].node, &all[i]);
        if (all[i].status != NULL)
            health_report_add(&sum, &all[i].status->status, all[i].health != NULL ? &all[i].health->health : NULL);
        if (all[observer].audit == NULL)
            observer = i;
    }
    if (all[observer].audit != NULL && all[observer].audit->audit.peers.count > 0)
        print_remote(c, c->nodes[observer].node, &all[observer].audit->audit);

    health_report_print(&sum);
    printf("\n");
}

int network_watch(const struct client_config *c)
{
    static struct node_snapshot all[CONFIG_NODES_MAX];
    for (;; (void)sleep(WATCH_PAUSE_S)) {
        for (size_t i = 0; i < c->node_count; i++)
            poll_node(&c->nodes[i], &all[i]);
        draw(c, all);
        if (fflush(stdout) != 0)
            return EXIT_INTERNAL;
    }
}
