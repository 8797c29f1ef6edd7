/* change_releases: asks the nodes which release they, the signer services and the workloads run. */
#include "common/base/mutant.h"
#include "orchestrator/admin/change/change_hardware.h"
#include "orchestrator/admin/change/change_signatures.h"
#include "orchestrator/admin/remote/remote_old_workloads.h"
#include "orchestrator/admin/remote/remote_voters.h"
#include "proto/level.h"
#include <stdio.h>

static bool is_halted(const struct remote *r, const struct remote_node *n)
{
    char halt[NAME_MAX_LEN + 8];
    (void)snprintf(halt, sizeof(halt), "node/%.64s", n->name);
    return change_has_halt(shelf_last_status(r->shelf), halt);
}

/* A node that does not answer may come back with any release, unless it is revoked or halted. */
static void list_nodes(const struct remote *r, struct description *older, struct description *silent)
{
    for (size_t i = 0; i < r->count; i++) {
        const struct remote_node *n = r->nodes[i];
        if (n->level >= LEVEL_SSHSIG || remote_voters_is_revoked(r, n))
            continue;
        if (n->level > 0)
            description_add(older, ", ", "%s", n->name);
        else if (!is_halted(r, n))
            description_add(silent, ", ", "%s", n->name);
    }
}

/* An older node sees no level above its own, so only the others can tell. */
static struct description list_older_signers(const struct remote *r)
{
    const struct document *root = shelf_root(r->shelf);
    const struct role_keys *role = &root->root.role[ROLE_STATUS];
    struct description names = {""};
    for (size_t key = 0; key < role->count; key++) {
        bool is_older = false;
        for (size_t i = 0; i < r->count; i++) {
            const struct message *m = r->nodes[i]->level >= LEVEL_SSHSIG ? r->nodes[i]->view : NULL;
            for (size_t k = 0; m != NULL && k < m->view.signers.count; k++)
                is_older |= bytes_is(m->view.signers.at[k].name, role->keys[key].name) &&
                            m->view.signers.at[k].level < LEVEL_SSHSIG;
        }
        if (is_older)
            description_add(&names, ", ", "%s", change_key_name(root->network, &role->keys[key]));
    }
    return names;
}

int change_hardware_check_releases(struct remote *r, const struct change *c, bool needs_workloads, struct err *err)
{
    if (r == NULL || !change_hardware_raises(c) || shelf_root(r->shelf)->root.forms == SIGNATURE_ANY_FORM)
        return 0;

    /* This asks every node, and so also learns the level of each. */
    struct description workloads = {""}, nodes = {""}, silent = {""};
    const int rc = remote_old_workloads_enrolled(r, LEVEL_SSHSIG, &workloads, needs_workloads ? err : &(struct err){0});
    const struct description signers = list_older_signers(r);
    list_nodes(r, &nodes, &silent);

    struct description steps = {""};
    if (nodes.text[0] != '\0')
        description_add(&steps, " ", "Upgrade these nodes: %.150s.", nodes.text);
    if (signers.text[0] != '\0')
        description_add(&steps, " ", "Upgrade these signer services, and restart them: %.60s.", signers.text);
    if (workloads.text[0] != '\0')
        description_add(&steps, " ",
                        "Upgrade these workloads, restart their running programs and let each open a secret%s, or "
                        "remove them: %.200s.",
                        nodes.text[0] != '\0' ? " afterwards" : "", workloads.text);
    const int code = steps.text[0] != '\0' ? ERR_VERSION : ERR_UNAVAILABLE;
    if (silent.text[0] != '\0')
        description_add(&steps, " ", "These nodes do not answer, so start, replace or halt them: %.100s.", silent.text);

    if (steps.text[0] == '\0' || mutant("OLDER_RELEASES"))
        return needs_workloads ? rc : 0;
    return err_set(err, code, "this change raises the network to level 9, at which release 0.8 cannot run. %.720s",
                   steps.text);
}
