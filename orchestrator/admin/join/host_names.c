/* host_names: only warns, because a name may be created later, or be known only to other machines. */
#include "orchestrator/admin/join/host_names.h"
#include "common/net/address.h"
#include "orchestrator/cli/warnings.h"
#include <netdb.h>

static bool has_host(const struct roster_node *n, const char *host)
{
    struct address address;
    for (size_t i = 0; n != NULL && i < n->address_count; i++)
        if (address_read(n->addresses[i], &address, NULL) == 0 && str_equal(address.host, host))
            return true;
    return false;
}

static bool look_up(const char *node, const char *host, const char *remedy)
{
    struct addrinfo *found = NULL;
    const int failure = getaddrinfo(host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &found);
    if (failure == 0)
        freeaddrinfo(found);
    else
        warnings_add("this machine cannot look up %s, the host name of %s (%s). If it is mistyped, %s", host, node,
                     gai_strerror(failure), remedy);
    return failure == 0;
}

bool host_names_check(const struct roster_node *entry, const struct roster_node *listed, const char *remedy)
{
    struct address address;
    bool has_address = false;
    for (size_t i = 0; i < entry->address_count; i++) {
        const bool is_name = address_read(entry->addresses[i], &address, NULL) == 0 && address.is_name;
        if (!is_name || has_host(listed, address.host) || look_up(entry->name, address.host, remedy))
            has_address = true;
    }

    const bool has_new_gossip = listed == NULL || !str_equal(listed->gossip, entry->gossip);
    const bool is_name = has_new_gossip && address_read(entry->gossip, &address, NULL) == 0 && address.is_name;
    if (is_name && !has_host(entry, address.host))
        (void)look_up(entry->name, address.host, remedy);
    return has_address;
}
