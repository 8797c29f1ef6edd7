/* host_supervised: uses flock, because a process id means nothing in another container. */
#include "orchestrator/admin/host/host_supervised.h"
#include "common/base/clock.h"
#include "common/base/descriptor_cleanup.h"
#include "common/base/file.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#define SERVICES "services"
#define POLL_MS 100
#define STOP_MS 30000u

bool host_supervised_is_used(const struct host *h)
{
    return h->is_installed && host_has(h, SERVICES);
}

static struct path file_of(const struct host *h, const char *program)
{
    return path_in(path_in(h->etc.text, SERVICES).text, program);
}

static bool is_running(int fd)
{
    return fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0;
}

int host_supervised_start(const struct host *h, const char *program, struct err *err)
{
    const struct path file = file_of(h, program);
    CLEANUP(descriptor_close) int fd = open(file.text, O_RDONLY | O_CLOEXEC);
    if (is_running(fd))
        return 0;

    node_command_progress(h->command, "starting %s, which writes to the log of its container", program);
    return file_write(file.text, bytes_str(""), 0644, err);
}

static int await_end(int fd, const char *program, struct err *err)
{
    const uint64_t until_ms = clock_system_monotonic_ms() + STOP_MS;
    while (is_running(fd))
        if (!clock_pause_before(until_ms, POLL_MS))
            return err_set(err, ERR_DEADLINE, "%s does not stop: see the log of its container", program);
    return 0;
}

int host_supervised_stop(const struct host *h, const char *program, struct err *err)
{
    const struct path file = file_of(h, program);
    CLEANUP(descriptor_close) int fd = open(file.text, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT ? 0 : file_fault(file.text, errno, "opened", err);

    node_command_progress(h->command, "stopping %s", program);
    if (unlink(file.text) != 0)
        return file_fault(file.text, errno, "deleted", err);
    TRY(file_sync_folder(file.text, err));
    return await_end(fd, program, err);
}
