/* failio: preloaded into a node, fails chosen calls on the store's file as tests/lib/failing.py says. */
#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/types.h>
#include <sys/uio.h>
#include <unistd.h>

#define META_END 8192 /* LMDB's two meta pages come first */

enum { OFF, FAIL_EIO, FAIL_ENOSPC, FAIL_SHORT, FAIL_SYNC, FAIL_META, NO_ROOM, HANG, LITTLE_ROOM, SLOW };

struct order { /* little endian, read and written by the test while the node runs */
    _Atomic uint32_t
        how; /* an enum value: SYNC is for syncs, META for writes of a meta page, the others for all writes */
    _Atomic uint32_t skip, count;           /* fails `count` such calls after `skip` good ones */
    _Atomic uint32_t writes, syncs, failed; /* counted since the test set them to 0 */
};

static struct order *order;
static char store_path[4096];

__attribute__((constructor)) static void attach(void)
{
    const char *page = getenv("ENFILADE_FAILIO"), *store = getenv("ENFILADE_FAILIO_STORE");
    int fd = page != NULL && store != NULL ? open(page, O_RDWR | O_CLOEXEC) : -1;
    void *p = fd >= 0 ? mmap(NULL, sizeof(*order), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0) : MAP_FAILED;
    if (fd >= 0)
        (void)close(fd);
    if (p == MAP_FAILED || strlen(store) >= sizeof(store_path))
        return;
    memcpy(store_path, store, strlen(store) + 1);
    order = p;
}

static int is_store(int fd)
{
    struct stat a, b;
    return order != NULL && fstat(fd, &a) == 0 && stat(store_path, &b) == 0 && a.st_dev == b.st_dev &&
           a.st_ino == b.st_ino;
}

/* How this call is to fail, or OFF. */
static uint32_t judge(int fd, bool is_sync, off_t at)
{
    if (!is_store(fd))
        return OFF;
    atomic_fetch_add(is_sync ? &order->syncs : &order->writes, 1);
    uint32_t how;
    while ((how = atomic_load(&order->how)) == HANG)
        (void)usleep(10000);
    if (how == SLOW && is_sync)
        (void)usleep(500000);
    if (how == OFF || how >= NO_ROOM || (how == FAIL_SYNC) != is_sync || (how == FAIL_META && at >= META_END))
        return OFF;
    if (atomic_load(&order->skip) > 0) {
        atomic_fetch_sub(&order->skip, 1);
        return OFF;
    }
    if (atomic_load(&order->count) == 0)
        return OFF;
    atomic_fetch_sub(&order->count, 1);
    atomic_fetch_add(&order->failed, 1);
    return how;
}

static int error_of(uint32_t how)
{
    errno = how == FAIL_ENOSPC ? ENOSPC : EIO;
    return -1;
}

ssize_t pwrite(int fd, const void *data, size_t len, off_t at)
{
    uint32_t how = judge(fd, false, at);
    if (how == FAIL_SHORT)
        return syscall(SYS_pwrite64, fd, data, len / 2, at);
    return how == OFF ? syscall(SYS_pwrite64, fd, data, len, at) : error_of(how);
}

ssize_t pwrite64(int fd, const void *data, size_t len, off_t at)
{
    return pwrite(fd, data, len, at);
}

ssize_t write(int fd, const void *data, size_t len)
{
    uint32_t how = judge(fd, false, lseek(fd, 0, SEEK_CUR));
    if (how == FAIL_SHORT)
        return syscall(SYS_write, fd, data, len / 2);
    return how == OFF ? syscall(SYS_write, fd, data, len) : error_of(how);
}

ssize_t writev(int fd, const struct iovec *at, int count)
{
    uint32_t how = judge(fd, false, lseek(fd, 0, SEEK_CUR));
    if (how == FAIL_SHORT) {
        struct iovec half = {at[0].iov_base, at[0].iov_len / 2};
        return syscall(SYS_writev, fd, &half, 1);
    }
    return how == OFF ? syscall(SYS_writev, fd, at, count) : error_of(how);
}

int fdatasync(int fd)
{
    uint32_t how = judge(fd, true, 0);
    return how == OFF ? (int)syscall(SYS_fdatasync, fd) : error_of(how);
}

int fsync(int fd)
{
    uint32_t how = judge(fd, true, 0);
    return how == OFF ? (int)syscall(SYS_fsync, fd) : error_of(how);
}

/* The node looks whether there is room before it writes. */
int fstatvfs(int fd, struct statvfs *ret)
{
    bool is_full = order != NULL && atomic_load(&order->how) == NO_ROOM;
    (void)fd;
    *ret = (struct statvfs){.f_frsize = 4096, .f_bavail = is_full ? 0 : 1u << 20};
    if (order != NULL && atomic_load(&order->how) == LITTLE_ROOM)
        ret->f_bavail = 99u * 256u;
    return 0;
}
