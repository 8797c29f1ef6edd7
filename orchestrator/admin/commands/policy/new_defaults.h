/* new_defaults: finds the answers to `policy new` that a connected machine knows. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_DEFAULTS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_NEW_DEFAULTS_H

#include "orchestrator/admin/analysis/policy_shape.h"

struct new_defaults {
    bool is_connected; /* otherwise the rest is zero */
    name_text name;
    char owner[1024];    /* a key; empty if it is unclear whose policy this is */
    char holders[16384]; /* the keys of those who hold its prefix now, separated by spaces */
    bool is_owner_named; /* the option `owners` was the prefix of this owner */
    struct policy_shape shape;
    char needs[32];                          /* of the shape, such as "1,2" */
    struct document *root, *roster, *status; /* references; the status may be NULL */
    struct document **models; /* references: the prefixes' own policies, whose checks a new policy can copy */
    size_t model_count;
    const struct document *own_model; /* that of the owner's prefix; NULL if it is unclear which prefix is meant */
    char prefix[SECRET_NAME_MAX + 1]; /* that prefix, if there is an `own_model` */
};

/* config, network and owners are the options, or NULL. A machine counts as not connected if it belongs to another
 * network. With `may_be_offline`, it also does if its documents cannot be loaded. Errors: ERR_USAGE if `config` is
 * given and is not connected to the network, and those of loader_open. */
MUST_CHECK int new_defaults_load(const char *config, const char *network, const char *owners, bool may_be_offline,
                                 struct new_defaults *ret, struct err *err);
void new_defaults_done(struct new_defaults *d);

#endif
