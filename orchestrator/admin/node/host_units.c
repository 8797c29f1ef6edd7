/* host_units: runs systemctl. */
#include "orchestrator/admin/node/host_units.h"
#include <sys/file.h>
#include <unistd.h>

#define NODE "enfilade-node.service"
#define TOKEND "enfilade-tokend.service"
#define START_S 180u /* mirrors ask their configuration server about once a minute */
#define POLLS_PER_S 4u

#define SYSTEMCTL(err, ...)                                                                                            \
    user_run(USER_SELF, &(struct user_command){.words = {"systemctl", __VA_ARGS__, "--quiet"}}, err)

bool host_units_exist(const struct host *h)
{
    return h->is_installed && access("/run/systemd/system", F_OK) == 0; /* sd_booted(3) */
}

int host_units_stop(struct host *h, struct err *err)
{
    if (host_units_exist(h)) {
        node_command_progress(h->command, "stopping %s", h->name);
        TRY(SYSTEMCTL(err, "disable", NODE, TOKEND));
        TRY(SYSTEMCTL(err, "stop", NODE)); /* first: it needs its token to the end */
        TRY(SYSTEMCTL(err, "stop", TOKEND));
    }
    if (!path_exists(h->state.text, "store"))
        return 0;
    int rc = path_lock(path_in(h->state.text, "store").text, LOCK_EX | LOCK_NB, &h->store_lock, err);
    if (rc == ERR_BUSY)
        return err_set(err, rc, "%s is running: stop it and its tokend, then run this command again", h->name);
    return rc;
}

static int wait_until_active(const struct host *h, struct err *err)
{
    for (unsigned i = 0; i < START_S * POLLS_PER_S; i++) {
        (void)usleep(1000000 / POLLS_PER_S);
        if (SYSTEMCTL(NULL, "is-active", NODE) == 0)
            return 0;
        if (SYSTEMCTL(NULL, "is-failed", NODE, TOKEND) == 0)
            return err_set(err, ERR_CONFIG,
                           "%s did not start: `journalctl -u enfilade-node -u enfilade-tokend` shows why", h->name);
    }
    return err_set(err, ERR_DEADLINE,
                   "%s does not serve yet, and keeps trying. Do its mirrors have the new roster? `systemctl status "
                   "enfilade-node` shows what it is waiting for",
                   h->name);
}

int host_units_start(struct host *h, bool is_changed, struct err *err)
{
    if (h->store_lock >= 0)
        (void)flock(h->store_lock, LOCK_UN);
    if (h->is_hsm)
        TRY(SYSTEMCTL(err, "enable", "--now", TOKEND));
    TRY(SYSTEMCTL(err, "enable", NODE));
    if (is_changed)
        TRY(SYSTEMCTL(err, "stop", NODE));
    if (SYSTEMCTL(NULL, "is-active", NODE) == 0)
        return SYSTEMCTL(err, "reload", NODE);
    if (SYSTEMCTL(NULL, "is-failed", NODE) == 0)
        TRY(SYSTEMCTL(err, "reset-failed", NODE));
    node_command_progress(h->command, "starting %s%s", h->name, h->is_hsm ? "; it serves once its mirrors answer" : "");
    TRY(SYSTEMCTL(err, "start", "--no-block", NODE));
    return wait_until_active(h, err);
}
