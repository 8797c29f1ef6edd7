/* shelf: the documents in force at one program, and the rules by which a new one replaces an old one.
 *
 * Versions only grow; the first of two equal versions stays and the other is reported as equivocation; a root that
 * replaces a role's keys resets that role's floors; dropping a revocation or halt needs the root threshold. Several
 * generations of envelopes, policies named by hash and chains are kept beside one another. Bounded. Pure: time is
 * passed in, saving is the owner's business. One thread. Documents handed out stay valid while referenced
 * (document_ref). Envelopes are effective ones (repair.h): a repaired envelope is replaced by a new object when its
 * records, the roster or the status change, and is accepted again when it comes with further valid records. */
#ifndef ENFILADE_DOCUMENTS_SHELF_H
#define ENFILADE_DOCUMENTS_SHELF_H

#include "common/documents/document.h"
#include "common/documents/shelf_user.h"

#define SHELF_ROOTS_MAX 2048    /* of those that it keeps; see shelf_roots.h */
#define SHELF_ROOTS_UNPAGED 64u /* up to this many roots are kept and sent together */
#define SHELF_POLICIES_MAX 1024
#define SHELF_RECORDS_MAX 1024
#define SHELF_ENVELOPES_MAX 1024
#define SHELF_CHAINS_MAX 256

struct shelf;

/* root_hash pins the first root (NULL: the first offered root is taken, for `network init` only). The user decides
 * which rules apply; ERR_INTERNAL if it is not exactly one. */
MUST_CHECK int shelf_new(enum shelf_user user, const char *network, const uint8_t root_hash[HASH_LEN],
                         struct shelf **ret);
void shelf_free(struct shelf *s);
/* Makes a shelf with the user and the network's documents of s, on which offers can be tried without any effect on s.
 * ERR_NOMEM. */
MUST_CHECK int shelf_copy(const struct shelf *s, struct shelf **ret);

enum shelf_outcome { SHELF_ACCEPTED, SHELF_KNOWN };
/* Errors: document_open's, ERR_EXPIRED (also not yet valid; a root may have expired, shelf_fresh tells), ERR_STALE
 * (also a withdrawn envelope), ERR_EQUIVOCATION (also a device id taken over), ERR_THRESHOLD (also a status that drops
 * a revocation, halt or withdrawal or names an older version than before, an inventory that drops a revoked device, or
 * a roster that exchanges too many mirrors, without the root threshold), ERR_DOCUMENTS (root or policy that it needs is
 * missing), ERR_REVOKED (its signer has left the team; shelf_team.h), ERR_POLICY (a root that undoes such a removal),
 * ERR_FULL, ERR_CONFIG (another network). ret_document is borrowed. A policy that is on the shelf is accepted again
 * when other owners signed it: ret_document then has the signatures of all. A policy older than the newest of its name
 * is accepted when the status or an envelope on the shelf names it. A status or inventory that is too old, but a
 * baseline (shelf_baseline), may let in the one that was refused before: then that is accepted. */
MUST_CHECK int shelf_offer(struct shelf *s, struct bytes note, const char *source, uint64_t now_ms,
                           enum shelf_outcome *ret_outcome, const struct document **ret_document, struct err *err);
/* The same for documents that this program had accepted before it stopped: not judged for time, so that an expired
 * document still sets the floor for the next. Offer them in the order of shelf_each. */
MUST_CHECK int shelf_restore(struct shelf *s, struct bytes note, const char *source, enum shelf_outcome *ret_outcome,
                             const struct document **ret_document, struct err *err);
/* Opening a document takes milliseconds: here it can be done elsewhere, between two calls on the shelf's thread. */
#define SHELF_POLICY_JUDGES_MAX 32
struct shelf_judges {
    struct document *root, *policy[SHELF_POLICY_JUDGES_MAX]; /* referenced; policies: those that the claim names */
    size_t policy_count;
    /* The caller sets this for a document that another node stores. An envelope, or a policy that is older than the
     * newest of its name, is then accepted even if it has expired or nothing names it. Neither opens anything new. */
    bool is_replica;
    /* The caller may set this to the version of the root that was current when this document arrived together with
     * newer roots. Their root roles may then have signed an inventory too, as if it had arrived between them. */
    uint64_t first_root;
};
/* Who would judge this note now? False: nobody needs to, a document with this hash is held, or a newer one. */
bool shelf_judges(const struct shelf *s, const struct document_claim *claim, const uint8_t hash[HASH_LEN],
                  struct shelf_judges *ret);
/* Makes the next older root the judge, for a document that is no longer current. Returns false if there is none. */
bool shelf_judges_go_back(const struct shelf *s, struct shelf_judges *j);
void shelf_judges_done(struct shelf_judges *j); /* on the shelf's thread */
/* On any thread; document_open's errors. ret_policy: whose owner signed it, or NULL. */
MUST_CHECK int shelf_judges_open(const struct shelf_judges *j, struct bytes note, const char *source,
                                 struct document **ret, const struct document **ret_policy, struct err *err);
/* shelf_offer for what shelf_judges_open opened; opened again if the judges changed meanwhile. d stays the caller's. */
MUST_CHECK int shelf_offer_opened(struct shelf *s, struct document *d, const struct shelf_judges *j,
                                  const struct document *policy, const char *source, uint64_t now_ms,
                                  enum shelf_outcome *ret_outcome, const struct document **ret_document,
                                  struct err *err);
/* Newest of that type and name, or NULL. Not judged for expiry. A policy may be newer than the one in force. */
struct document *shelf_find(const struct shelf *s, enum document_type type, struct bytes name);
/* The same for the documents that have no name. */
struct document *shelf_root(const struct shelf *s);
struct document *shelf_roster(const struct shelf *s);
struct document *shelf_inventory(const struct shelf *s);
struct document *shelf_status(const struct shelf *s);
/* The version of a policy that the status in force names, or NULL: it names none, or that version is not here. */
struct document *shelf_policy_in_force(const struct shelf *s, struct bytes name);
/* The policy that this entry of a status names, or NULL: the entry is of another type, or that version is not here. */
struct document *shelf_policy_of_entry(const struct shelf *s, const struct status_entry *e);
struct document *shelf_find_hash(const struct shelf *s, enum document_type type, const uint8_t hash[HASH_LEN]);
/* That owner's newest generation, or NULL: an id alone may be another owner's. */
struct document *shelf_find_envelope(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                     const uint8_t id[ENVELOPE_ID_LEN]);
/* Returns the latest renewal of one generation, or NULL. */
struct document *shelf_find_generation(const struct shelf *s, const uint8_t owner[ED25519_PUBLIC_LEN],
                                       const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation);
/* Drops the envelopes that this one, which shelf_find_envelope gave, has superseded. For a workload, which opens no
 * others; a node keeps them for workloads that lag behind. */
void shelf_drop_superseded(struct shelf *s, const struct document *envelope);
/* Drops the envelopes whose payload is on the nodes. They are fetched for each use anyway. */
void shelf_drop_large_envelopes(struct shelf *s);
/* The newest status ever accepted, even if its signers have lost their role since, or NULL: the next one may not take
 * back what it says. */
const struct document *shelf_last_status(const struct shelf *s);
const struct document *shelf_last_inventory(const struct shelf *s); /* likewise */
/* The level that the last status states, or 1. It tells only the age of stored data, and no rule depends on it. */
unsigned shelf_written_level(const struct shelf *s);
/* Must the next status name at least the version that the last one names, of documents of this type? */
bool shelf_binds(const struct shelf *s, enum document_type type);
/* The newest status or inventory here that the root threshold signed too, expired or not, or NULL. It may take back
 * what none after it may: a shelf that was offered it as well, before or after, takes what follows from it. Hand it out
 * beside the newest, for those who missed it: GetDocuments asks for it by the name SHELF_BASELINE. */
#define SHELF_BASELINE "step"
struct document *shelf_baseline(const struct shelf *s, enum document_type type);
/* In the order in which another shelf can take them: roots (oldest first), removals, roster, inventory, policies,
 * envelopes, status, chains. */
void shelf_each(const struct shelf *s, void (*visit)(void *arg, struct document *d), void *arg);

/* Is everything there and fresh: root, roster, inventory, status unexpired, and not older than the status says?
 * ERR_STATUS, ERR_EXPIRED, ERR_STALE, ERR_DOCUMENTS. */
MUST_CHECK int shelf_fresh(const struct shelf *s, uint64_t now_ms, struct err *err);
/* For a guest, who is given none: from now on shelf_fresh does not ask for the inventory. */
void shelf_ignore_inventory(struct shelf *s);
/* For a workload, which can do without: while this is set, shelf_fresh judges the inventory only if it is not behind
 * the status. Nodes hand out one of up to INVENTORY_SHORT_MAX bytes, and no other, by the name INVENTORY_SHORT. */
#define INVENTORY_SHORT "short"
#define INVENTORY_SHORT_MAX 8192u /* some forty devices */
void shelf_postpone_inventory(struct shelf *s, bool postpones);
/* What the status in force says of the inventory, if that one or a newer is not here; else NULL. */
const struct status_entry *shelf_missing_inventory(const struct shelf *s);

#endif
