/* fork_guard: opens one TCP connection to the gossip port, which listens even while a node waits for its mirrors. */
#include "orchestrator/admin/join/fork_guard.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/word_list.h"
#include "common/net/address.h"
#include <netdb.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define CONNECT_S 5

static bool connects(const struct addrinfo *to)
{
    const struct timeval limit = {.tv_sec = CONNECT_S};
    CLEANUP(descriptor_close) int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;

    (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit));
    return connect(fd, to->ai_addr, to->ai_addrlen) == 0;
}

static const char *address_of(const struct roster_node *n)
{
    return n->gossip[0] != '\0' ? n->gossip : n->addresses[0];
}

static bool answers(const struct roster_node *n)
{
    const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *found = NULL;
    struct address address;
    bool is_open = false;
    if (address_read(address_of(n), &address, NULL) != 0 ||
        getaddrinfo(address.host, strrchr(address_of(n), ':') + 1, &hints, &found) != 0)
        return false;

    for (const struct addrinfo *to = found; to != NULL && !is_open; to = to->ai_next)
        is_open = connects(to);
    freeaddrinfo(found);
    return is_open;
}

int fork_guard_check_down(const struct node_command *o, const struct roster_node *n, struct err *err)
{
    if (word_list_has(o->down.at, o->down.count, n->name) || !answers(n))
        return 0;
    return err_set(err, ERR_BUSY,
                   "%s still answers at %s, and two copies would fork its log: stop it there. If only a proxy answers, "
                   "add --down %s",
                   n->name, address_of(n), n->name);
}

int fork_guard_check_replaced(const struct remote *remote, const struct roster_node *listed,
                              const struct roster_node *entry, struct err *err)
{
    if (listed == NULL || (entry->roles & NODE_HSM) == 0 || hash_equal(listed->identity_key, entry->identity_key))
        return 0;

    const struct remote_node *old = remote != NULL ? remote_find(remote, listed->name) : NULL;
    if (old != NULL && old->was_reached)
        return err_set(err, ERR_BUSY,
                       "%s still answers at %s with its old identity, and two copies would fork its log: stop it there",
                       listed->name, listed->addresses[0]);
    return 0;
}

int fork_guard_check_mirrors(const struct node_command *o, const struct document *roster, const char *author,
                             struct err *err)
{
    struct note_key mirrors[ROSTER_MIRRORS_MAX];
    size_t count = roster_mirrors(roster, bytes_str(author), mirrors);
    for (size_t i = 0; i < roster->roster.count; i++) {
        const struct roster_node *n = &roster->roster.nodes[i];
        for (size_t k = 0; k < count; k++)
            if (str_equal(mirrors[k].name, n->mirror.name) && !word_list_has(o->down.at, o->down.count, n->name) &&
                !answers(n))
                return err_set(err, ERR_UNAVAILABLE,
                               "mirror %s does not answer at %s, and may hold the newest entries of %s: start it. If "
                               "its disk is lost too, add --down %s",
                               n->name, address_of(n), author, n->name);
    }
    return 0;
}
