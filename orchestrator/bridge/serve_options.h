/* serve_options: reads and checks the command lines of `enfilade-bridge vault` and `kms`. */
#ifndef ENFILADE_BRIDGE_SERVE_OPTIONS_H
#define ENFILADE_BRIDGE_SERVE_OPTIONS_H

#include "orchestrator/bridge/callers.h"
#include "orchestrator/bridge/secret_cache.h"
#include "orchestrator/bridge/vault_api.h"
#include <limits.h>

struct serve_options {
    bool is_kms; /* set by the caller */
    const char *config;
    char address[PATH_MAX]; /* an absolute path, or a loopback address with a port */
    struct vault_paths keys, secrets;
    struct callers callers;
    struct secret_cache_options cache;
    bool allows_swap, json;
};

/* argv holds the arguments after the command's name, and must outlive o. ERR_USAGE, ERR_CONFIG, ERR_IO. */
MUST_CHECK int serve_options_read(int argc, char **argv, struct serve_options *o, struct err *err);
/* Writes the label that messages show for a secret that was not found. It is the secret's name, or the position of its
 * option if the user may have given a secret value instead of a name. */
void serve_options_label(const struct serve_options *o, const char *name, char ret_label[SECRET_NAME_MAX + 1]);

#endif
