/* network_file: reads the file that says what a network should look like. deploy/manual/reference/network.md has its
 * keys. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_NETWORK_FILE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_PLAN_NETWORK_FILE_H

#include "common/documents/document.h"
#include "orchestrator/client/path.h"

#define NETWORK_FILE_TYPE "network-file/v1"
#define NETWORK_FILE_MAX (16u * 1024u * 1024u)
#define NETWORK_FILE_WORKLOADS_MAX 50000u
#define NETWORK_FILE_REMOVED_MAX 4096u
#define NETWORK_FILE_HOLDERS_MAX (ROOT_OWNERS_MAX + ROOT_TEAM_LINES_MAX + ROOT_AUDITORS_MAX + 16u * ROLE_COUNT)
#define NETWORK_FILE_ROLE_MAX 16u /* the holders of one role */
#define ADMINISTRATORS_MIN 3u     /* so that a lost key can be replaced */
#define ADMINISTRATORS_THRESHOLD 2u

/* The counts are unsigned and the names end in _count because libcyaml fills these structs. */
struct file_holder {
    char *name, *key, *hardware; /* the last may be NULL */
    struct note_key parsed;      /* named NETWORK/NAME */
    enum hardware_kind parsed_hardware;
};
struct file_role {
    char *threshold, **holders;
    unsigned holders_count;
    /* The role as the file means it, which may follow from `administrators`. */
    unsigned parsed_threshold, member_count;
    char *members[NETWORK_FILE_ROLE_MAX];
};
struct file_owner {
    char *holder, *prefix; /* either may be NULL */
    char **holders, **writers;
    unsigned holders_count, writers_count;
    /* The prefix and its holders as the file means them. */
    const char *parsed_prefix;
    char *const *members;
    unsigned member_count;
    uint8_t team[ED25519_PUBLIC_LEN]; /* the first key; plan_teams sets it */
};
struct file_ca {
    char *fingerprint, *file; /* exactly one is set */
};
struct file_member {          /* a node or a workload */
    char *name, *fingerprint; /* fingerprint is lower case, or NULL */
    char **succeeds;          /* the nodes whose shares a node may take over */
    char **owners;            /* a workload's `for`: prefixes or holders from the list of owners */
    unsigned succeeds_count, owners_count;
};
enum removal_kind {
    REMOVAL_WORKLOAD,
    REMOVAL_NODE,
    REMOVAL_POLICY,
    REMOVAL_OWNER,
    REMOVAL_MEMBER,
    REMOVAL_KEY,
    REMOVAL_KINDS
};
struct file_removal { /* an item of `removed`, such as workload/web-1 */
    enum removal_kind kind;
    const char *name;    /* a name, an owner's prefix, a prefix and a member's name, or the text of a key */
    struct note_key key; /* of REMOVAL_KEY */
};
struct file_roles {
    struct file_role at[ROLE_COUNT];
};

struct network_file { /* all names are valid and distinct, and every holder that is referred to exists */
    char *enfilade, *network, *policies, *retention_days; /* the last two may be NULL */
    struct file_roles roles;
    struct file_holder *holders;
    char **administrators, **auditors;
    unsigned administrators_count;
    struct file_owner *owners;
    struct file_ca *device_cas;
    char *admit_enrolled_keys; /* may be NULL */
    bool admits_enrolled_keys; /* what that says */
    struct file_member *nodes, *workloads;
    unsigned holders_count, auditors_count, owners_count, device_cas_count, nodes_count, workloads_count;

    char **removed; /* network_file_removal accepts each of them */
    unsigned removed_count;

    const struct file_member **sorted_workloads; /* by name */
    uint64_t parsed_retention_days;
    bool has_workloads; /* without the key, the file does not manage the inventory */
};

/* Errors: ERR_CONFIG ("SOURCE: line N: FIELD: …"), ERR_NOMEM. */
MUST_CHECK int network_file_parse(struct bytes text, const char *source, struct network_file **ret, struct err *err);
void network_file_free(struct network_file *f);                                                /* NULL is fine */
const struct file_holder *network_file_holder(const struct network_file *f, const char *name); /* NULL if unknown */
bool network_file_has_node(const struct network_file *f, const char *name);
const struct note_key *network_file_key(const struct network_file *f, const char *holder); /* NULL if unknown */
/* Returns the position of the first name in sorted_workloads that is not before this one, or their count. */
size_t network_file_seek_workload(const struct network_file *f, const char *name);
bool network_file_has_workload(const struct network_file *f, const char *name);
/* Does the workload's `for` name this prefix or one of its holders? */
bool network_file_is_for_prefix(const struct file_member *workload, const struct file_owner *o);
/* These take all prefixes with the same first key as one owner. */
bool network_file_is_same_owner(const struct file_owner *a, const struct file_owner *b);
/* Returns a prefix that has the same first key but other members, or NULL. */
const struct file_owner *network_file_find_sharer(const struct network_file *f, const struct file_owner *o);
bool network_file_has_several_owners(const struct network_file *f);
/* Does the workload's `for` name one of this owner's prefixes or holders? */
bool network_file_is_for(const struct network_file *f, const struct file_member *workload, const struct file_owner *o);
const char *network_file_removal_word(enum removal_kind kind); /* "workload/" */
/* Parses an item of `removed`, from which *ret borrows. Returns false if it is malformed. */
bool network_file_removal(const char *item, struct file_removal *ret);
/* Resolves a path that is written in the file at `path`. */
struct path network_file_path(const char *path, const char *relative);

#endif
