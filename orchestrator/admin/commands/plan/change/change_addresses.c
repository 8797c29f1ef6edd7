/* change_addresses: only warns, because this machine may have other routes and name servers than the nodes. */
#include "orchestrator/admin/commands/plan/change/change_addresses.h"
#include "common/documents/revoked.h"
#include "orchestrator/admin/base/alloc.h"
#include "orchestrator/admin/join/host_names.h"
#include "orchestrator/admin/remote/node_probe.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/warnings.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PROBE_MS 4000u
#define NAMED_MAX 4u /* addresses in the warning */

static const struct roster *next_roster(const struct change *c)
{
    return &change_find(c, c->phase_count, DOCUMENT_ROSTER, "")->roster;
}

/* Returns the node's entry before the change, or NULL. */
static const struct roster_node *present_entry(const struct change *c, const struct roster_node *n)
{
    return roster_find(change_find(c, 0, DOCUMENT_ROSTER, ""), bytes_str(n->name));
}

static struct description remedy_of(const struct change *c)
{
    struct description remedy = {""};
    description_add(&remedy, "",
                    "do not sign. Run `enfilade change cancel %s` if it is proposed already, have the node's "
                    "operator " HOST_NAMES_JOIN_AGAIN ", and start again with the new line",
                    c->id);
    return remedy;
}

bool change_addresses_look_up(const struct change_session *s)
{
    const struct change *c = s->chosen->change;
    const struct roster *next = next_roster(c);
    const struct description remedy = remedy_of(c);

    size_t count = 0;
    for (size_t i = 0; i < next->count; i++)
        count += host_names_check(&next->nodes[i], present_entry(c, &next->nodes[i]), remedy.text);
    return count > next->count / 2;
}

/* ---- connecting */

static bool has_address(const struct roster_node *n, const char *address)
{
    for (size_t i = 0; n != NULL && i < n->address_count; i++)
        if (str_equal(n->addresses[i], address))
            return true;
    return false;
}

/* Fills `ret` with the new addresses, and returns their number. That is 0 if the other nodes are a majority. */
static size_t list_new_addresses(const struct change *c, struct node_probe *ret)
{
    const struct roster *next = next_roster(c);
    size_t count = 0, staying_count = 0;
    for (const struct roster_node *n = next->nodes; n < next->nodes + next->count; n++) {
        const size_t first = count;
        for (size_t i = 0; i < n->address_count; i++)
            if (!has_address(present_entry(c, n), n->addresses[i]))
                ret[count++] = (struct node_probe){.node = n, .address = n->addresses[i]};

        const bool is_revoked =
            c->base_status != NULL && status_revokes(c->base_status, REVOKED_NODE, bytes_str(n->name));
        staying_count += count - first < n->address_count && !is_revoked;
    }
    return staying_count > next->count / 2 ? 0 : count;
}

static void warn_of_silence(const struct change *c, const struct node_probe *probes, size_t count, bool advises)
{
    struct description silent = {""};
    const char *port = NULL;
    size_t silent_count = 0;
    for (const struct node_probe *p = probes; p < probes + count; p++) {
        if (!p->is_silent)
            continue;

        const char *own_port = strrchr(p->address, ':') + 1;
        port = port == NULL || str_equal(port, own_port) ? own_port : "";
        if (silent_count++ < NAMED_MAX)
            description_add(&silent, ", ", "%s (%s)", p->node->name, p->address);
    }
    if (port == NULL)
        return;
    if (silent_count > NAMED_MAX)
        description_add(&silent, " ", "and %zu more", silent_count - NAMED_MAX);

    warnings_add("this machine gets no answer from %s. Check each address, and that the firewalls let its TCP port%s%s "
                 "through. Once the change is applied, an address can be corrected only while a majority of the nodes "
                 "is reachable%s%s",
                 silent.text, port[0] != '\0' ? " " : "", port, advises ? ". If an address is mistyped, " : "",
                 advises ? remedy_of(c).text : "");
}

void change_addresses_try(const struct change_session *s, bool asks)
{
    const struct change *c = s->chosen->change;
    const struct roster *next = next_roster(c);
    size_t most = 1;
    for (size_t i = 0; i < next->count; i++)
        most += next->nodes[i].address_count;

    struct node_probe *probes = alloc_zeroed(most, sizeof(*probes));
    const size_t count = list_new_addresses(c, probes);
    if (count > 0 && !s->json)
        (void)fprintf(stderr, "enfilade: trying %zu new address%s\n", count, count == 1 ? "" : "es");

    /* The hosts of a restore do not join, and its change is not pending at any node. */
    const struct client_config *config = s->loader.remote != NULL ? s->loader.remote->config : NULL;
    if (count > 0 && node_probe_run(config, probes, count, PROBE_MS, &(struct err){0}) == 0)
        warn_of_silence(c, probes, count, asks && c->restore_since_ms == 0);
    free(probes);
}
