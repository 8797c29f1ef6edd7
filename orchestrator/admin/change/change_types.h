/* change_types: declares a parsed change and its limits. change.h describes the text. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_TYPES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_TYPES_H

#include "common/base/duration.h"
#include "common/crypto/note_keys.h"
#include "common/documents/shelf.h"

#define CHANGE_MAX (3u * 1024u * 1024u) /* bytes of text; the limit of a pending item */
/* Hex digits of the text's SHA-256. With fewer, an author could find two texts for one id. */
#define CHANGE_ID_LEN 32u
#define CHANGE_PHASES_MAX 32u
#define CHANGE_DOCUMENTS_MAX 2048u /* in all phases together */
#define CHANGE_EDITS_MAX 64u       /* in one phase */

#define CHANGE_LIFT_GAP 1000000u /* added to the version of a status that lifts halts, so no renewal overtakes it */

#define CHANGE_ROSTER_GAP_MAX 1024u /* versions that the first roster may skip (change_waiting.h) */

#define CHANGE_RENEW_AHEAD_MS (60 * DAY_MS)

enum change_edit_kind {
    CHANGE_REVOKE_NODE,
    CHANGE_REVOKE_DEVICE,
    CHANGE_REVOKE_KEY, /* in all policies; the name is a public key, in hex, whose last role the change takes */
    CHANGE_HALT_POLICY,
    CHANGE_LIFT_HALT,       /* the name is "network", "node/NAME" or "policy/NAME"; all later kinds lift too */
    CHANGE_LIFT_REVOCATION, /* of a node; it is signed and published like a lifted halt */
    CHANGE_LIFT_WITHDRAWAL, /* likewise; the name is an envelope's id */
    CHANGE_LIFT_DEVICE,     /* likewise, the revocation of a workload */
    CHANGE_RESET_CLOCK,     /* likewise; the name is the number of the reset */
    CHANGE_DROP_DEVICES,    /* likewise, after an inventory (change_drop.h); the name is their number */
    CHANGE_EDIT_KINDS
};
struct change_edit {
    enum change_edit_kind kind;
    char name[NAME_MAX_LEN + 8];
    const struct change_drop *drop; /* of CHANGE_DROP_DEVICES */
    const struct note_key *key;     /* of CHANGE_REVOKE_KEY, as the base's root has it */
    bool removes; /* with CHANGE_HALT_POLICY: the policy also leaves the status, and the line has the following key */
};
#define CHANGE_REMOVE_POLICY_KEY "remove-policy"

/* A policy may have the same text as the one before it. Only its signatures are then replaced, because the policy role
 * has new keys.
 *
 * A phase that lifts halts has exactly one document, a status that the root role signs. That status has a version far
 * above the current one and has already expired, so it never becomes current. It only serves as the baseline
 * (shelf_baseline) after which the next status may omit those halts. */
struct change_document {
    struct document *next;         /* parsed from the unsigned text; a policy has the signatures that it will get */
    const struct document *before; /* the version in the base or in an earlier phase; NULL for a new policy */
    struct change_rows *rows;      /* of an inventory, or NULL */
};

/* The documents of one phase are published as one batch, followed by a status that names them and has the edits. */
struct change_phase {
    struct change_document *documents; /* a range of change.documents */
    size_t document_count;
    struct bytes *parts; /* texts to publish with the documents */
    size_t part_count;
    struct change_edit *edits;
    size_t edit_count;
    const struct document *root; /* the root that is current after this phase */
};

/* The change that restores a network from backups has one phase with these documents. The first three have the floor
 * (restore_floor.h) as their version, and the status has already expired. The root role signs all four, so a workload
 * accepts their successors even if it has seen revocations or devices that the backups lack. Nodes do not publish this
 * change. Each host reads it from a file. */
enum change_restore_document {
    CHANGE_RESTORE_ROOT,
    CHANGE_RESTORE_ROSTER,
    CHANGE_RESTORE_INVENTORY,
    CHANGE_RESTORE_STATUS,
    CHANGE_RESTORE_DOCUMENTS
};

struct change { /* immutable; it owns everything that it points to */
    struct bytes text;
    uint8_t hash[HASH_LEN];
    char id[CHANGE_ID_LEN + 1];
    name_text network;
    uint64_t created_ms;       /* as its author claims */
    uint64_t restore_since_ms; /* a restore may lack what happened after this time; 0 for any other change */

    struct bytes *base_notes; /* not verified */
    size_t base_note_count;
    struct shelf *base;                             /* verified from its own newest root, which nothing pins */
    const struct document *base_root, *base_status; /* the newest on that shelf */

    struct bytes steps; /* the text of the phases and the key attestations */
    struct change_phase *phases;
    size_t phase_count;
    struct change_document *documents; /* of all phases, in order */
    size_t document_count;

    struct bytes *attestations; /* not verified */
    size_t attestation_count;
    struct bytes may_close;   /* see change_guard.h */
    struct change_drop *drop; /* NULL unless it drops workloads */
    struct arena memory;
};

/* Does `next` lack one of the keys of `before`? */
static inline bool change_keys_lack_any(const struct note_key *before, size_t before_count, const struct note_key *next,
                                        size_t count)
{
    for (size_t i = 0; i < before_count; i++)
        if (note_keys_find(next, count, before[i].public) == NULL)
            return true;
    return false;
}

static inline const struct document *change_last_root(const struct change *c)
{
    return c->phases[c->phase_count - 1].root;
}

#endif
