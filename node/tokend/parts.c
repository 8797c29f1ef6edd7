/* parts: passes a socket with each offer, whose end also shows that the offer was withdrawn or its worker has died. */
#include "node/tokend/parts.h"
#include "common/base/minmax.h"
#include "node/tokend/watchdog.h"
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

struct offer { /* a struct part, a record and a descriptor, for sendmsg and recvmsg */
    struct iovec data[2];
    alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(int))];
    struct msghdr header;
};

static void offer_init(struct offer *o, struct part *part, struct bytes record)
{
    *o = (struct offer){
        .data = {{part, sizeof(*part)}, {(void *)(uintptr_t)record.p, record.len}},
        .header = {
            .msg_iov = o->data, .msg_iovlen = 2, .msg_control = o->control, .msg_controllen = sizeof(o->control)}};
}

/* Returns the socket from which the part's shares can be read, or -1. If the queue is full, that socket ends at once.
 */
static int send_offer(struct parts_queue queue, struct part *part, struct bytes record)
{
    int ends[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return -1;

    struct offer o;
    offer_init(&o, part, record);
    const struct cmsghdr rights = {
        .cmsg_len = CMSG_LEN(sizeof(int)), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy(o.control, &rights, sizeof(rights));
    memcpy(o.control + CMSG_LEN(0), &ends[1], sizeof(int));

    (void)sendmsg(queue.offer_fd, &o.header, MSG_DONTWAIT | MSG_NOSIGNAL);
    (void)close(ends[1]);
    return ends[0];
}

struct parts parts_offer(struct parts_queue queue, struct bytes record, size_t share_count, unsigned workers)
{
    const size_t part_count = max_u64(1, min_u64(workers - 1, share_count / PARTS_SHARES_MIN));
    struct parts p = {.queue = queue, .share_count = (share_count + part_count - 1) / part_count};

    for (size_t first = p.share_count; first < share_count; first += p.share_count) {
        struct part part = {.first = first, .share_count = min_u64(p.share_count, share_count - first), .fd = -1};
        p.fd[p.count++] = send_offer(queue, &part, record);
    }
    return p;
}

ssize_t parts_take(struct parts_queue queue, uint8_t *ret_record, size_t record_max, struct part *ret)
{
    struct offer o;
    offer_init(&o, ret, BYTES(ret_record, record_max));
    const ssize_t len = recvmsg(queue.take_fd, &o.header, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (len < 0 || o.header.msg_controllen == 0)
        return -1;

    memcpy(&ret->fd, o.control + CMSG_LEN(0), sizeof(int));
    return len - (ssize_t)sizeof(*ret);
}

/* This drops the offers of other requests too, which no idle worker has taken either. */
static void withdraw(const struct parts *p)
{
    while (p->count > 0 && recv(p->queue.take_fd, NULL, 0, MSG_DONTWAIT) >= 0)
        continue;
}

/* A part may take longer than one call may. If it hangs, the other worker's own watchdog ends the socket. */
static bool receive_share(int fd, uint8_t ret[SEALED_LEN])
{
    const unsigned limit_s = watchdog_stop();
    const ssize_t len = TEMP_FAILURE_RETRY(recv(fd, ret, SEALED_LEN, MSG_WAITALL));
    watchdog_start(limit_s);
    return len == SEALED_LEN;
}

bool parts_get(const struct parts *p, size_t index, uint8_t ret[SEALED_LEN])
{
    /* A worker that has not come during the first share is busy. If it came later, this one would wait for it. */
    if (index == 1)
        withdraw(p);

    return p->count > 0 && index >= p->share_count && receive_share(p->fd[index / p->share_count - 1], ret);
}

void parts_await(const struct parts *p)
{
    uint8_t unused[SEALED_LEN];
    withdraw(p);
    for (size_t i = 0; i < p->count; i++)
        while (receive_share(p->fd[i], unused))
            continue;
}

void parts_close(struct parts *p)
{
    while (p->count > 0)
        (void)close(p->fd[--p->count]);
}
