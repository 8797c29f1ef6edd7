/* access: reads agent.yaml, which says who may have which secret. Access is denied by default.
 *
 * deploy/manual/reference/configuration.md lists all keys. */
#ifndef ENFILADE_CLI_AGENT_ACCESS_H
#define ENFILADE_CLI_AGENT_ACCESS_H

#include "common/base/err.h"
#include <limits.h>
#include <stdint.h>
#include <sys/types.h>

#define ACCESS_CONFIG "/etc/enfilade/agent.yaml"
#define ACCESS_SOCKETS "/run/enfilade-agent"
#define ACCESS_SECRETS_MAX 64
#define ACCESS_NAMES_MAX 32 /* in one list */
#define ACCESS_WAIT_S 60    /* less than systemd gives a unit to start */

struct access_names {
    char **at;
    unsigned count;
};
struct access_ids {
    unsigned at[ACCESS_NAMES_MAX], count;
};
struct access_secret {
    const char *name;                 /* as in client.yaml */
    struct access_names units, disks; /* patterns of fnmatch(3) */
    struct access_ids users, groups;
    uint64_t wait_ms;
    uint64_t retry_s; /* the pause before systemd's reader is tried again after a refusal; 0 if that is final */
};
struct access {
    char client[PATH_MAX], sockets[PATH_MAX];
    bool is_warm;
    struct access_secret secrets[ACCESS_SECRETS_MAX];
    size_t count;
    void *text; /* owns the strings */
};

/* A user or group that does not exist on this host is skipped and reported to `unknown`, which may be NULL. This is
 * not an error, because an initramfs has the same file but none of the users. Errors: ERR_CONFIG, ERR_NOMEM. */
typedef void (*access_unknown)(const char *secret, const char *kind, const char *name);
MUST_CHECK int access_load(const char *path, access_unknown unknown, struct access **ret, struct err *err);
void access_free(struct access *a);

const struct access_secret *access_find(const struct access *a, const char *name); /* NULL */
bool access_is_named(const struct access_names *patterns, const char *name);
bool access_has_id(const struct access_ids *ids, unsigned id);

#endif
