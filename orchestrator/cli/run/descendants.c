/* descendants: follows each process in /proc up through its parents, because not every kernel lists children. */
#include "orchestrator/cli/run/descendants.h"
#include "common/base/descriptor_cleanup.h"
#include <dirent.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ATTEMPTS 8
#define KILL_PAUSE_US 10000

struct process {
    pid_t parent;
    bool is_zombie;
};

bool descendants_can_be_found(void)
{
    char self[24] = "";
    return readlink("/proc/self", self, sizeof(self) - 1) > 0 && strtol(self, NULL, 10) == getpid();
}

/* proc(5): the file begins with "PID (NAME) STATE PARENT", and only NAME can contain a parenthesis. */
static bool read_process(pid_t pid, struct process *ret)
{
    char path[32], text[256] = "";
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    CLEANUP(descriptor_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    (void)!read(fd, text, sizeof(text) - 1);

    const char *rest = strrchr(text, ')');
    if (rest == NULL || strlen(rest) < strlen(") S 1"))
        return false;
    *ret = (struct process){.is_zombie = rest[2] == 'Z', .parent = (pid_t)strtol(rest + 3, NULL, 10)};
    return true;
}

/* If an ancestor ends meanwhile, its children get a new parent, and the search begins again. */
static bool is_below(pid_t pid, pid_t root, unsigned generations, struct process *ret)
{
    for (int attempt = 0; attempt < ATTEMPTS && read_process(pid, ret); attempt++) {
        struct process at = *ret;
        unsigned generation = 1;
        do {
            if (at.parent == root)
                return true;
            if (at.parent <= 1 || generation == generations)
                return false;
            generation++;
        } while (read_process(at.parent, &at));
    }
    return false;
}

/* A zombie is signalled too, because it may be only the first thread that has ended. */
size_t descendants_signal(pid_t root, unsigned generations, pid_t spared, int number)
{
    size_t count = 0;
    CLEANUP_POINTER(closedir) DIR *all = root > 0 ? opendir("/proc") : NULL;
    if (all == NULL)
        return 0;

    for (const struct dirent *entry; (entry = readdir(all)) != NULL;) {
        struct process p;
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
        bool is_target = pid > 0 && pid != spared && is_below(pid, root, generations, &p);
        if (is_target && kill(pid, number) == 0)
            count += !p.is_zombie;
    }
    return count;
}

void descendants_kill(void)
{
    while (descendants_signal(getpid(), DESCENDANTS_ALL, 0, SIGKILL) > 0)
        (void)usleep(KILL_PAUSE_US);
}
