/* prefix_list: lists all policies of a prefix, for the commands that must leave none of them behind.
 *
 * The documents show the prefix's own policy, its old ones, and the further ones that prefix_policies_is_further_of
 * recognises. Any other policy is listed if it has a version of the prefix that is open, or that an owner could
 * restore. Only the nodes know those, so a command asks for them in a step of its own. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PREFIX_LIST_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_PREFIX_LIST_H

#include "orchestrator/admin/analysis/prefix_policies.h"

struct json_t;
struct remote;

enum prefix_kind {
    PREFIX_OWN, /* it is halted only if the prefix has no such policy that is not */
    PREFIX_OLD,
    PREFIX_FURTHER,
    PREFIX_FOREIGN, /* it belongs to another prefix, and has versions of this one */
};

struct prefix_entry {
    const struct document *policy; /* borrowed from the set */
    enum prefix_kind kind;
    bool is_halted;
    bool is_signed; /* by an owner of this prefix */
    bool is_former; /* it does not list the prefix's key, and has versions of a former owner */

    /* These two are empty for an own or old policy. */
    struct json_t *secrets; /* {NAME: its highest version under this policy}, for the names of this prefix */
    struct json_t *others;  /* {PREFIX: true} for the other prefixes that it protects */
};

/* Leaves out the further and foreign policies that do not concern the command, which also spares the nodes. It is asked
 * about each policy with a NULL envelope, and then about each of the prefix's versions under the remaining ones. */
struct prefix_filter {
    bool (*matters)(void *arg, const struct prefix_entry *e, const struct document *envelope); /* NULL: all do */
    void *arg;
};

struct prefix_list {
    struct prefix_entry *at;
    size_t count;
    size_t total_count; /* the entries beyond `count` are listed only if a version is found under them */
    const struct prefix_policies *policies;
    const struct root_owner *prefix;
    struct prefix_filter filter;
};

/* Lists what the documents show. The set must outlive the list, and should have the halted policies too. */
void prefix_list_init(struct prefix_list *l, const struct prefix_policies *s, const struct root_owner *o,
                      struct prefix_filter filter);
void prefix_list_done(struct prefix_list *l);

enum prefix_search {
    PREFIX_SEARCH_SAMPLES,  /* one version of each layout, which is cheap, but also finds the withdrawn ones */
    PREFIX_SEARCH_VERSIONS, /* those of the present owners */
    PREFIX_SEARCH_ALL,      /* also those of former owners, and the other prefixes' versions, for `others` */
};
/* Adds what the stored versions show. After an error, the list has what was found so far. Errors: those of
 * policy_prefixes_find. */
MUST_CHECK int prefix_list_search(struct prefix_list *l, struct remote *r, enum prefix_search search, struct err *err);

const struct document *prefix_list_own(const struct prefix_list *l); /* or NULL */
/* `remove policy/NAME` leaves only a halt, which stays for ever. So a halted further or foreign policy counts as
 * removed if it has none of the prefix's secrets, or if its owners or its prefix have left. Search the versions first.
 */
bool prefix_list_is_removed(const struct prefix_list *l, const struct prefix_entry *e);
/* Returns a text like "policy app, which has shop/app and 2 more secrets". */
struct description prefix_list_describe(const struct prefix_list *l, const struct prefix_entry *e);

#endif
