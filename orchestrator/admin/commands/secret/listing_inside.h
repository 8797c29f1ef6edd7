/* listing_inside: what `secret list`, `history` and `show` have found. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_LISTING_INSIDE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_LISTING_INSIDE_H

#include "common/documents/recovery.h"
#include "orchestrator/admin/commands/secret/named.h"

struct row {
    char name[SECRET_NAME_MAX + 1];
    name_text policy, operation, weakest; /* weakest is empty if the policy has no templates */
    const char *sealing;
    char signer[NOTE_NAME_MAX + 1];
    char first_signer[NOTE_NAME_MAX + 1]; /* of the earliest stored copy of this version */
    enum recovery_state recovery;
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    char bridge_key[BRIDGE_KEY_ID_LEN + 1];
    uint64_t version, origin, size, issued_ms, expires_ms;
    enum secret_access access;
    uint64_t delete_ms; /* 0: the nodes keep it */
    bool is_current, is_token_key;
    bool is_foreign;    /* any owner can seal any name, but workloads ask only for that of the owner in the root */
    bool is_unverified; /* it has a rebuilt share that no walk has verified */
    bool is_lost;
    bool has_end_date; /* that somebody has chosen */
    bool is_special;   /* see put_plan_is_special */
};

struct listing {
    struct named_options options;
    const char *name;   /* for `history`; else NULL */
    const char *prefix; /* for `list` */
    bool is_of_all_owners, is_of_removed;
    bool is_full, is_export;
    const char *left_kinds; /* of --leave */
    bool shows_access;      /* for `show`, which is `history` with more */
    struct remote *remote;
    struct remote_secret secret; /* for `history` */
    struct row *rows;            /* first `count` readable versions, and then `closed_count` others */
    size_t count, closed_count;
    struct document **set_aside; /* versions and records whose signer has left the team */
    size_t set_aside_count;
    size_t blocked_count; /* for `list`: the secrets that it leaves out, because a status has withdrawn them */
};

/* Connects to the nodes, and fills the rows. */
MUST_CHECK int listing_find(struct listing *l, struct err *err);
MUST_CHECK int listing_write_table(const struct listing *l, struct buf *out, struct err *err);
MUST_CHECK int listing_write_json(const struct listing *l, struct buf *out, struct err *err);

/* Checks --leave before the nodes are asked. ERR_USAGE. */
MUST_CHECK int listing_check_export(const struct listing *l, struct err *err);
/* Writes the list for `run --export` from the rows of all versions. It names on stderr all that an export leaves out,
 * and returns ERR_USAGE unless --leave allows that. */
MUST_CHECK int listing_write_export(const struct listing *l, struct buf *out, struct err *err);

#endif
