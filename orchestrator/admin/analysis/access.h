/* access: decides whether a group of people could read or destroy a secret without its workload.
 *
 * `policy lint`, `plan`, `secret show` and `network status` all get their answers from here. The analysis assumes that
 * the group calls from an allowed address at an allowed time, and that it cannot forge a vendor's evidence. No document
 * says who holds a device CA's key, so every group is assumed to have it. Only
 * access_history_fetch does I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_ANALYSIS_ACCESS_H

#include "common/documents/row_set.h"
#include "orchestrator/admin/analysis/access_former.h"
#include "orchestrator/admin/analysis/access_people.h"

struct access_network { /* the caller sets the first four members; they are borrowed, and NULL if unknown */
    const struct document *root, *inventory, *status;
    const struct roster *roster;
    const struct roster *before_repairs;  /* NULL, or the roster with the nodes that a change removes after a repair */
    const struct access_history *history; /* NULL if no past roster is known */
    struct row_set ids;                   /* of the inventory's parts; names in a missing part count as unused */
    bool has_ids;                         /* they are indexed on first use */
};

void access_network_open(struct access_network *n);
void access_network_close(struct access_network *n);

struct access { /* one policy in a network */
    const struct access_network *network;
    const struct policy *policy;
    bool is_old; /* its prefix has a fitted policy */
    bool admits_guests;
    bool may_have_ca; /* the root lists a device CA, or will have to, because the policy asks for its certificates */
    struct access_people people;

    /* Each stage has a bit for each leaf. In names_for_key, it is set if the inventory role can enrol a key of its own
     * under a name that this `device_name` leaf admits. In names_for_tpm, the role can enrol its own TPM too. */
    uint64_t names_for_key[STAGES_ALL_MAX], names_for_tpm[STAGES_ALL_MAX];
    bool is_empty[STAGES_ALL_MAX]; /* the stage has no workload yet, and no name lets anybody pass it */

    const struct envelope *next;    /* has only the members that `secret put` would choose; NULL if it would fail */
    struct buf former, next_former; /* struct access_former_share, of the examined secret and of `next` */
    struct arena memory;
};

/* Call access_close also after an error. Errors: ERR_NOMEM, ERR_FULL. */
MUST_CHECK int access_open(const struct access_network *n, const struct document *policy, struct access *ret,
                           struct err *err);
void access_close(struct access *a);
/* Finds who has kept shares of this secret. Call it before any question about `effective`, which is the envelope of
 * `sealed` or a prediction of it. Errors: ERR_NOMEM. */
MUST_CHECK int access_examine(struct access *a, const struct document *sealed, const struct envelope *effective,
                              struct err *err);

/* ---- passing the factors */

/* What an attacker controls, apart from a machine of their own. */
struct access_powers {
    bool has_ca, has_inventory;       /* a device CA's key, and the keys of the inventory role */
    bool has_root;                    /* can free the name of any workload, and appoint the inventory role */
    bool has_verifier;                /* a key that the policy trusts to sign evidence */
    bool has_issuer;                  /* can issue any signed token */
    bool has_fleet_key;               /* can certify any TPM for a fleet */
    const struct note_key *voucher;   /* NULL, or a key that signs vouchers */
    bool has_all_vouchers;            /* all keys that sign vouchers */
    const struct access_group *group; /* NULL, or people with their keys for approvals, vouchers and tokens */
};

/* These functions return whether the attacker can pass one stage, or all stages of a template. */
bool access_passes_stage(const struct access *a, const struct policy_stage *stage, struct access_powers powers);
bool access_passes(const struct access *a, const struct policy_template *t, struct access_powers powers);

/* Returns whether the group has a present holder of this owner's secret, or with a name of NULL of any of them. */
bool access_has_holder(const struct access *a, const struct access_group *g, const uint8_t owner[ED25519_PUBLIC_LEN],
                       const char *name);
/* Returns whether the group is such a holder, and nobody else has ever been able to put a value there. */
bool access_is_sole_owner(const struct access *a, const struct access_group *g, const uint8_t owner[ED25519_PUBLIC_LEN],
                          const char *name);
bool access_has_former_share(const struct access *a, const struct access_group *g, const struct envelope_member *m);
/* Counts the keys that the group has, and that the status does not revoke. */
unsigned access_count_signers(const struct access *a, const struct access_group *g, const struct note_key *keys,
                              size_t count);

#endif
