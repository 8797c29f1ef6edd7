/* workload_files: looks at the owners and modes of the files that `enfilade enroll` has written. */
#include "orchestrator/base/workload_files.h"
#include "common/crypto/key_file.h"
#include "common/net/identity.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define STEP "`enfilade enroll --group GROUP` (manual: guides/libraries.md)"

const char *workload_files_default_config(void)
{
    const char *named = secure_getenv("ENFILADE_CONFIG");
    return named != NULL && named[0] != '\0' ? named : WORKLOAD_FILES_CONFIG;
}

static bool is_denied(const char *path, int how)
{
    return faccessat(AT_FDCWD, path, how, AT_EACCESS) != 0 && errno == EACCES;
}

static bool belongs_to(const char *path, uid_t uid)
{
    struct stat found;
    return stat(path, &found) == 0 && found.st_uid == uid;
}

int workload_files_check_access(const char *path, struct err *err)
{
    if (geteuid() == 0 || !is_denied(path, R_OK) || belongs_to(path, geteuid()))
        return 0;
    return err_set(err, ERR_CONFIG,
                   "%s: this user may not read it. Run this as root, who can give a program its secrets with `enfilade "
                   "run --user USER`. Or let the members of one group open all of this workload's secrets with " STEP,
                   path);
}

int workload_files_load_key(const char *path, void **ret_pkey, struct err *err)
{
    unsigned uid = 0;
    void *key = NULL;
    TRY(workload_files_check_access(path, err));
    TRY(key_file_load_workload(path, &key, &uid, err));

    if (uid != geteuid() && uid != 0) {
        identity_key_free(key);
        return err_set(err, ERR_CONFIG,
                       "%s: belongs to uid %u, so only that user can use it. Root takes it back, and shares it with "
                       "one group, with " STEP,
                       path, uid);
    }
    *ret_pkey = key;
    return 0;
}

bool workload_files_is_roots_state(const struct client_config *c)
{
    if (geteuid() == 0 || c->state == NULL || c->device_key == NULL)
        return false;
    if (access(c->state, F_OK) == 0)
        return belongs_to(c->state, 0) && is_denied(c->state, R_OK);

    /* Root has not opened a secret yet. */
    char copy[PATH_MAX];
    WORDS_COPY(copy, c->state);
    return belongs_to(c->device_key, 0) && is_denied(dirname(copy), W_OK);
}
