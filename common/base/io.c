/* io: the loops around read and write. */
#include "common/base/io.h"
#include <errno.h>
#include <unistd.h>

int io_write_all(int fd, struct bytes data)
{
    while (data.len > 0) {
        ssize_t n = write(fd, data.p, data.len);
        if (n < 0 && errno == EINTR)
            continue;
        if (n == 0)
            errno = EIO;
        if (n <= 0)
            return ERR_IO;
        data = BYTES(data.p + n, data.len - (size_t)n);
    }
    return 0;
}

int io_read_full(int fd, void *ret_data, size_t len, size_t *ret_len)
{
    size_t got = 0;
    while (got < len) {
        ssize_t n = read(fd, (uint8_t *)ret_data + got, len - got);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return ERR_IO;
        if (n == 0)
            break;
        got += (size_t)n;
    }
    *ret_len = got;
    return 0;
}

int io_read_all(int fd, struct buf *b)
{
    uint8_t chunk[16384];
    for (;;) {
        ssize_t n = read(fd, chunk, sizeof(chunk));
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n == 0 ? 0 : ERR_IO;
        buf_put(b, BYTES(chunk, (size_t)n));
        if (!buf_ok(b))
            return ERR_TOO_LONG;
    }
}
