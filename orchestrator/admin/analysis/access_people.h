/* access_people: works out which keys and nodes belong to the same person.
 *
 * The documents list keys and names, not people. Two entries count as one person if they have the same key or the same
 * name. A status key that is named after a node belongs to that node's operator, because it is stored on that host. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_PEOPLE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_PEOPLE_H

#include "common/documents/document.h"

#define ACCESS_ENTRIES_MAX 8192u
#define ACCESS_GROUP_MAX 16u

struct access_entry {   /* borrows from the documents */
    const char *name;   /* without the network's name; may contain any bytes */
    const uint8_t *key; /* [ED25519_PUBLIC_LEN], or NULL for an operator or the holder of a recovery key */
    size_t person;      /* the index of this person's first entry */
};

struct access_people {
    const char *network;
    struct access_entry *at;
    size_t count;
    bool is_full; /* there were more than ACCESS_ENTRIES_MAX entries */
};

struct access_group { /* people who act together */
    const struct access_people *people;
    size_t persons[ACCESS_GROUP_MAX];
    size_t count;
};

/* Collects everybody who has a power over the policy's secrets. `root` and `roster` may be NULL. Call
 * access_people_close also after an error. Errors: ERR_NOMEM, ERR_FULL. */
MUST_CHECK int access_people_open(const struct document *root, const struct roster *roster,
                                  const struct document *policy, struct access_people *ret, struct err *err);
void access_people_add_name(struct access_people *p, const char *name); /* borrowed */
void access_people_close(struct access_people *p);

/* Returns whether the root has a role's holder, an owner, a writer or an auditor of this name. */
bool access_people_root_has(const struct root *root, const char *name);

/* These functions treat a NULL group as empty. */
bool access_group_has_key(const struct access_group *g, const uint8_t key[ED25519_PUBLIC_LEN]);
bool access_group_has_name(const struct access_group *g, const char *name);

#endif
