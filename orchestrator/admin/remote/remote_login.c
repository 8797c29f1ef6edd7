/* remote_login: gives a remote the backends of people's keys. */
#include "orchestrator/admin/remote/remote_login.h"
#include "orchestrator/admin/key/hardware_key.h"

int remote_login_open(const struct remote_source *source, struct remote **ret, struct err *err)
{
    static const struct remote_key_backends backends = {
        .open = user_key_open_shared, .close = user_key_close, .on_root = hardware_key_follow};
    return remote_open(source, &backends, ret, err);
}
