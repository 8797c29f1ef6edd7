/* run_user: the user that `run` starts its command as, or gives its files to. */
#ifndef ENFILADE_ORCHESTRATOR_CLI_RUN_RUN_USER_H
#define ENFILADE_ORCHESTRATOR_CLI_RUN_RUN_USER_H

#include "common/base/bytes.h"
#include <limits.h>
#include <sys/types.h>

#define RUN_USER_GROUPS_MAX 1024

struct run_user {
    uid_t uid;
    gid_t gid, groups[RUN_USER_GROUPS_MAX];
    size_t group_count;
    char name[LOGIN_NAME_MAX], home[PATH_MAX]; /* "" if the user is only a number */
};

/* `text` is USER or USER:GROUP, each a name or a number. A number that has no account is its own group. Errors:
 * ERR_USAGE, which names the option. */
MUST_CHECK int run_user_find(const char *text, const char *option, struct run_user *ret, struct err *err);
/* Makes this process that user for good. Returns false with errno set. It may be called after fork. */
bool run_user_become(const struct run_user *user);

#endif
