/* host_dev: recognises such a host by the mark three directories above it. */
#include "orchestrator/admin/host/host_dev.h"
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define CURRENT_DIRECTORY "/proc/self/cwd"

/* Another user's mark is ignored, because that user would control the pid files. */
void host_dev_detect(struct host *h)
{
    struct stat mark;
    struct path network;
    if (lstat(path_in(h->etc.text, "../../../" HOST_DEV_MARK).text, &mark) != 0 || mark.st_uid != geteuid() ||
        realpath(path_in(h->etc.text, "../..").text, network.text) == NULL)
        return;
    h->dev_network = network;
    h->node_user.directory = h->token_user.directory = h->dev_network.text;
}

bool host_dev_is_used(const struct host *h)
{
    return h->dev_network.text[0] != '\0';
}

struct path host_dev_run_directory(const struct host *h)
{
    return path_in(h->dev_network.text, "../run");
}

/* path_from returns an absolute path unchanged if it is elsewhere, and so does path_in. */
struct path host_dev_from_config(const struct host *h, struct path path)
{
    return host_dev_is_used(h) ? path_in(h->dev_network.text, path_from(CURRENT_DIRECTORY, &path)) : path;
}

struct path host_dev_to_config(const struct host *h, struct path path)
{
    return host_dev_is_used(h) ? path_in(CURRENT_DIRECTORY, path_from(h->dev_network.text, &path)) : path;
}
