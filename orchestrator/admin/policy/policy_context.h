/* policy_context: the policy that a user names, and what is known of its network.
 *
 * Nothing is decided by it, so files that the user names are taken at their word. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_POLICY_POLICY_CONTEXT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_POLICY_POLICY_CONTEXT_H

#include "common/documents/folder.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/diagnostics.h"

#define POLICY_CONTEXT_GROUPS_MAX 4096u

#define POLICY_CONTEXT_HELP                                                                                            \
    "  --config FILE      the network's documents, as this client.yaml has them\n"                                     \
    "  --documents PATH   more of them, such as envelopes: a file or a folder (several times)\n"                       \
    "  --spec FILE        or the nodes of a network that `network init` is yet to make\n" POLICY_CONTEXT_SET_HELP
#define POLICY_CONTEXT_SET_HELP "  --set NAME=VALUE   what to put for @NAME@ in a draft (several times)\n"
#define POLICY_CONTEXT_OPTIONS(s_)                                                                                     \
    {"config", .value = &(s_)->config}, {"documents", .list = &(s_)->documents}, {"spec", .value = &(s_)->spec},       \
    {                                                                                                                  \
        "set", .list = &(s_)->set                                                                                      \
    }

/* Of a policy's envelopes the first POLICY_CONTEXT_GROUPS_MAX / 4 stand for themselves; later ones join one that
 * differs from them in nothing that a policy judges. */
struct envelope_group {
    struct document *envelope;
    size_t count; /* with this one */
    uint8_t shape[HASH_LEN];
};

struct policy_context { /* zeroed, then the options */
    const char *config, *spec;
    struct cli_list documents, set;
    bool json;

    uint64_t now_ms;             /* of drafts */
    const struct roster *roster; /* these four: NULL where not known */
    struct document *root, *inventory, *status;
    struct envelope_group *groups; /* of this policy's envelopes; the newest generation of each */
    size_t group_count, envelope_count;
    size_t unchecked_count; /* envelopes for whose kind there was no room */

    const struct document *policy;
    struct document *roster_document;
    struct roster planned;
    struct envelope_index envelopes;
};

/* A signed policy, a text, or a draft for `network init`, in which dates and keys get stand-ins. ret_file is NULL, or
 * gets what was read; buf_done is the caller's then, also after an error. */
MUST_CHECK int policy_context_read_policy(struct policy_context *s, const char *path, struct buf *ret_file,
                                          struct document **ret, struct err *err);
/* Without any option: by the usual client.yaml, if it is of the policy's network. */
MUST_CHECK int policy_context_load(struct policy_context *s, const struct document *policy, struct err *err);
void policy_context_warn_unchecked(const struct policy_context *s, enum topic topic,
                                   struct diagnostics *r); /* if there are any */
void policy_context_done(struct policy_context *s);

#endif
