/* host_units: runs systemctl. */
#include "orchestrator/admin/commands/host/host_units.h"
#include "orchestrator/admin/host/host_background.h"
#include <sys/file.h>
#include <unistd.h>

#define NODE "enfilade-node.service"
#define TOKEND "enfilade-tokend.service"
#define SIGNER "enfilade-signer.service"
#define WAITER "enfilade-join.service"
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
    } else {
        TRY(host_background_stop(h, HOST_NODE, err));
        TRY(host_background_stop(h, HOST_TOKEND, err));
    }

    /* The lock on the store keeps any node from starting while the command works on its files. */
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

static bool has_signer(const struct host *h)
{
    return h->is_connected && host_has(h, HOST_STATUS_KEY);
}

static int start_in_background(struct host *h, bool is_changed, struct err *err)
{
    if (is_changed)
        TRY(host_background_stop(h, HOST_NODE, err));
    if (h->is_hsm)
        TRY(host_background_start(h, HOST_TOKEND, err));
    h->has_started_node = !host_background_is_running(h, HOST_NODE);
    TRY(host_background_start(h, HOST_NODE, err));

    if (has_signer(h))
        TRY(host_background_start(h, HOST_SIGNER, err));

    TRY(host_background_await_node(h, START_S, err));
    if (has_signer(h))
        TRY(host_background_check(h, HOST_SIGNER, err));
    return 0;
}

static int start_unit(const char *unit, struct err *err)
{
    TRY(SYSTEMCTL(err, "enable", unit));
    return SYSTEMCTL(err, "start", "--no-block", unit);
}

static int start_service(const struct host *h, const char *unit, enum host_program program, struct err *err)
{
    if (host_units_exist(h))
        return start_unit(unit, err);
    return host_background_start(h, program, err);
}

int host_units_start_signer(const struct host *h, struct err *err)
{
    if (!has_signer(h))
        return 0;
    if (!host_units_exist(h))
        return host_background_start(h, HOST_SIGNER, err);
    TRY(SYSTEMCTL(err, "disable", "--now", "enfilade-renew.timer")); /* the signer replaces it */
    return start_unit(SIGNER, err);
}

int host_units_stop_signer(const struct host *h, struct err *err)
{
    if (host_units_exist(h))
        return SYSTEMCTL(err, "stop", SIGNER);
    return host_background_stop(h, HOST_SIGNER, err);
}

int host_units_start(struct host *h, bool is_changed, struct err *err)
{
    if (h->store_lock >= 0)
        (void)flock(h->store_lock, LOCK_UN);
    if (!host_units_exist(h))
        return start_in_background(h, is_changed, err);

    TRY(host_units_start_signer(h, err));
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
    h->has_started_node = true;
    return wait_until_active(h, err);
}

int host_units_start_without_waiting(const struct host *h, struct err *err)
{
    if (h->is_hsm)
        TRY(start_service(h, TOKEND, HOST_TOKEND, err));
    return start_service(h, NODE, HOST_NODE, err);
}

int host_units_start_waiting(const struct host *h, struct err *err)
{
    return start_service(h, WAITER, HOST_WAITER, err);
}

void host_units_end_waiting(const struct host *h)
{
    if (host_units_exist(h))
        (void)!SYSTEMCTL(NULL, "disable", WAITER); /* otherwise it only runs once more after a boot */
}

int host_units_stop_all(struct host *h, struct err *err)
{
    if (h->is_connected && host_units_exist(h)) {
        TRY(SYSTEMCTL(err, "disable", "--now", WAITER, SIGNER));
    } else {
        TRY(host_background_stop(h, HOST_WAITER, err));
        TRY(host_background_stop(h, HOST_SIGNER, err));
    }
    return host_units_stop(h, err);
}

int host_units_retire(struct host *h, struct err *err)
{
    if (host_units_exist(h))
        TRY(SYSTEMCTL(err, "disable", "--now", WAITER, SIGNER, "enfilade-backup.timer", "enfilade-renew.timer"));
    return host_units_stop_all(h, err);
}
