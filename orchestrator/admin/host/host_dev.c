/* host_dev: converts between the real directory of the network and the name that its programs use. */
#include "orchestrator/admin/host/host_dev.h"

#define CURRENT_DIRECTORY "/proc/self/cwd"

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
