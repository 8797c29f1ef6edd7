/* policy_context: loads the policy that the user names, and what is known about its network.
 *
 * The policy tools only give advice, so the signatures of files that the user names are not verified. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_CONTEXT_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_POLICY_CONTEXT_H

#include "common/documents/folder.h"
#include "orchestrator/admin/analysis/access_former.h"
#include "orchestrator/admin/loader/envelope_index.h"
#include "orchestrator/cli/cli.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/diagnostics.h"

#define POLICY_CONTEXT_GROUPS_MAX 4096u

/* Envelopes that are analysed together. Each of the first POLICY_CONTEXT_GROUPS_MAX / 4 envelopes has its own group.
 * A later one joins a group if it equals the group's envelope in everything that a policy checks. */
struct envelope_group {
    struct document *envelope;
    size_t count; /* including `envelope` */
    uint8_t shape[HASH_LEN];
};

struct policy_context { /* zero it, and then set the options */
    const char *config, *spec;
    struct cli_list documents, set;
    bool json;
    bool wants_history; /* fetch the past rosters */

    uint64_t now_ms;           /* the issue time of drafts */
    uint64_t last_version;     /* of the policy that was read last; a draft without a version gets the next */
    uint64_t last_lifetime_ms; /* likewise, or 0; such a draft keeps it, as it does in a change */
    bool has_assumed_version;  /* the policy that was read last is a draft without a version */

    const struct roster *roster; /* this and the next three are NULL if unknown */
    struct document *root, *inventory, *status;
    struct access_history history;

    struct envelope_group *groups; /* the newest generation of each of this policy's envelopes, with its repairs */
    size_t group_count, envelope_count;
    size_t unchecked_count; /* envelopes that were skipped because there are too many groups */

    const struct document *policy;
    struct document *roster_document;
    struct roster planned;
    struct envelope_index envelopes;
};

/* NOLINTBEGIN(bugprone-macro-parentheses): `member` is a member's name */
#define POLICY_CONTEXT_SET_ROW(type, member)                                                                           \
    OPTION_LIST(type, member.set, "set", "NAME=VALUE", "The value for @NAME@ in a draft. Can be repeated.",            \
                .keys = &cli_first_of_each_key)
#define POLICY_CONTEXT_ROWS(type, member)                                                                              \
    OPTION_CONFIG(type, member.config),                                                                                \
        OPTION_LIST(type, member.documents, "documents", "PATH",                                                       \
                    "A file or directory with more documents, such as envelopes. Can be repeated."),                   \
        OPTION_TEXT(type, member.spec, "spec", "FILE",                                                                 \
                    "Use the nodes of the network that `network init` would create from this file."),                  \
        POLICY_CONTEXT_SET_ROW(type, member), OPTION_JSON(type, member.json)
/* NOLINTEND(bugprone-macro-parentheses) */

#define POLICY_CONTEXT_HELP                                                                                            \
    "A policy can be given as a file that `enfilade plan` takes, a signed note, a draft for `network init`, or "       \
    "the name of a policy that is in force."

/* Reads what POLICY_CONTEXT_HELP lists. The dates and keys of a draft for `network init` get placeholder
 * values. If ret_file is not NULL, it receives the text, and the caller calls buf_done on it, also after an error. */
MUST_CHECK int policy_context_read_policy(struct policy_context *s, const char *path, struct buf *ret_file,
                                          struct document **ret, struct err *err);
/* Loads the network's documents. Without options it uses the default client.yaml, if that belongs to the policy's
 * network. */
MUST_CHECK int policy_context_load(struct policy_context *s, const struct document *policy, struct err *err);
/* Warns if envelopes were skipped because there are too many groups. */
void policy_context_warn_unchecked(const struct policy_context *s, enum topic topic, struct diagnostics *r);
void policy_context_done(struct policy_context *s);

/* Returns a subject like "shop/db (open), and 3 more like it,". */
struct description policy_context_name_group(const struct envelope_group *g, bool with_operation);

#endif
