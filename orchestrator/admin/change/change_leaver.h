/* change_leaver: finds the documents on the nodes that a removal from a team decides about. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LEAVER_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_LEAVER_H

#include "orchestrator/admin/remote/remote_envelopes.h"

enum leaver_kind { /* the most important first */
                   LEAVER_POLICY,
                   LEAVER_RECORD,
                   LEAVER_NEWEST_VERSION,
                   LEAVER_OLDER_VERSION,
                   LEAVER_OTHER_POLICY, /* it protects only another prefix, so a list need not keep it */
};

enum leaver_deed {
    LEAVER_NOTHING, /* another member has signed it */
    LEAVER_PUT,
    LEAVER_RESEALED,
    LEAVER_RENEWED,   /* another member had signed that version before */
    LEAVER_SHORTENED, /* likewise, and most nodes still have that copy, which expires later */
};

struct leaver_version { /* an envelope of the team, by any member */
    char name[SECRET_NAME_MAX + 1];
    uint64_t issued_ms, expires_ms;
    enum leaver_deed deed;
    name_text policy;
    const struct team_line *removal; /* that decides about it, if it counts now */
};

struct leaver_team { /* what the nodes have under one first key, which many prefixes may share */
    uint8_t key[ED25519_PUBLIC_LEN];
    struct remote_envelopes listed;  /* all versions and records */
    struct leaver_version *versions; /* one for each of those versions */
    struct json_t *shared_policies;  /* {NAME: true}: a version outside the policy's own prefix has it */
    struct leaver_team *next;
};

struct leaver_teams { /* those that were fetched for the removals of one root; zeroed, it is empty */
    struct leaver_team *first;
};

struct leaver_document {
    enum leaver_kind kind;
    uint8_t hash[HASH_LEN];
    char name[SECRET_NAME_MAX + 1];       /* of the policy or secret, or the secret's id */
    bool is_on_one_node;                  /* a version that the other nodes lack */
    const struct leaver_version *version; /* NULL for a policy or a record */
};

struct leaver_documents {       /* zeroed, it is empty */
    struct leaver_document *at; /* sorted by kind and name */
    size_t count;
    struct buf memory;
    const struct leaver_team *team; /* its deeds are those of this removal, until the next change_leaver_find */
    const struct document *next;    /* the arguments of change_leaver_find */
    const struct team_line *removal;
};

/* Lists what the key has signed, counts now, and will count under the root `next` only if the list of `removal`, which
 * is one of its lines, keeps it. That is the union of the nodes' answers, so that the leaver's own node cannot leave
 * anything out. Call change_leaver_done in any case. Errors: ERR_DOCUMENTS, and those of versions_lists.h. */
MUST_CHECK int change_leaver_find(struct remote *r, struct leaver_teams *teams, const struct document *next,
                                  const struct team_line *removal, struct leaver_documents *ret, struct err *err);
void change_leaver_done(struct leaver_documents *list);
void change_leaver_teams_done(struct leaver_teams *teams);

/* Returns whether the leaver has signed this record, which may be NULL. */
bool change_leaver_has_signed(const struct leaver_documents *found, const struct document *record);
/* Returns false if a removal should omit the document, so that the nodes return to another member's copy of it. */
bool change_leaver_should_keep(const struct leaver_document *d);

#endif
