/* change_words: the sentences that tell a signer what a change does, sorted into sections. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_WORDS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_WORDS_H

#include "common/documents/types.h"
#include "orchestrator/cli/description.h"
#include "orchestrator/cli/json.h"

enum words_section {
    WORDS_STOPS,
    WORDS_IN_FORCE,
    WORDS_CHANGES,
    WORDS_ACCESS,
    WORDS_STRONGER,
    WORDS_WEAKER,
    WORDS_WARNINGS,
    WORDS_SECRETS,
    WORDS_REPAIR,
    WORDS_AFTERWARDS,
    WORDS_POLICIES,
    WORDS_SIGNERS,
    WORDS_SECTIONS
};

struct change_words {
    struct buf lines[WORDS_SECTIONS];  /* printable ASCII */
    size_t outage_count;               /* secrets that would close, and logs that would lose their quorum */
    size_t returning_key_count;        /* status keys of the last root that were removed earlier, and so are not new */
    bool is_unchecked;                 /* one of those findings is that the secrets could not be checked */
    struct description closed_by_keys; /* the secrets that the revocation of keys closes; no part of outage_count */
    bool takes_names;                  /* a secret's name is taken from its owner, or that could not be checked */
    bool keeps_other_versions;         /* a removal's list has more than the nodes have, or could not be checked */
    name_text leaver_set_aside;        /* a leaver whose documents on the nodes the removal does not all keep, or "" */
    bool edits_unaccepted_policy;      /* the version before it is not in force, or lacks an owner's signature */
    bool has_unlisted_versions;        /* workloads may gain or lose more prefixes than the lines say */
    bool repairs_nothing;              /* none of a replaced node's shares can move */
    bool skips_repair;                 /* for change_impact: describe the secrets as if nobody repaired them */
    struct json_t *grants;             /* NULL, or [[WORKLOADS, PREFIX, POLICY]]: what they gain by existing policies */
    bool gives_access;                 /* to a person, a node or a workload */
    bool omits_secrets;                /* the text has no such section, unless that has a line */
    bool has_many_removals;            /* or only moves to hardware keys. A brief description counts what they keep */
    bool is_published;                 /* for the audit, which describes what has happened */
    /* For describe_short.h. describe_change clears it if the signer must read a whole policy. No line of WORDS_WEAKER
     * depends on it, so that the command that a signer has typed and `change list` agree. */
    bool is_short;
    bool is_brief; /* leave out the examples, the text of policies, hashes that a fingerprint covers and old warnings */
    bool is_grouped; /* a brief description for a signer, which has one sentence for all that have the same cause */
};

void change_words_init(struct change_words *w);
void change_words_done(struct change_words *w);
/* Adds one line, and escapes everything in it but printable ASCII. A failure makes the output fail later. */
void change_words_add(struct change_words *w, enum words_section section, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns the section for a gain in safety that the JSON has always listed under `access`. */
enum words_section change_words_stronger(const struct change_words *w);
void change_words_add_grant(struct change_words *w, const char *workloads, const char *prefix, const char *policy);

/* Returns all keys of the object as a JSON string, such as "a, b or c" for " or ". NULL means that memory ran out. */
struct json_t *change_words_list(struct json_t *names, const char *last_separator);

/* Joins the lines that differ only in a prefix, except those that list what changes. The result has every prefix. */
void change_words_fold(struct change_words *w);

void change_words_write(const struct change_words *w, struct buf *out);
void change_words_write_json(const struct change_words *w, struct json *j); /* one array for each section */
void change_words_write_section(const struct change_words *w, enum words_section section, struct json *j);

#endif
