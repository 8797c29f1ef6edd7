/* repair: the requests with which tokens pass the share of one slot to a successor.
 *
 * Each action is one TokenRepair, sent with `struct token`'s ask and answered with a TokenRepaired. tokend keeps
 * nothing between the actions. Parcels are encrypted and authenticated from one tokend to another, so anybody may carry
 * them.
 *
 *   a living member, or need 1     donor: MOVE ──> successor: ACCEPT
 *   a dead member of k of m        k helpers: SPLIT ──> the same helpers: SUM ──> successor: ACCEPT
 *   a node's own new seal key      that node: RESEAL
 *
 * All actions of one repair must have the same values in these fields:
 *
 *   owner … template_name   as for a release of the slot (token_repair_for)
 *   replaced                the node that loses the slot
 *   successor               the node that gets it, with the number of that slot
 *   helpers                 the donor, or exactly `need` members in the order of their slots. Each has its own slot and
 *                           the seal key that its share is sealed to, which the node takes from the envelope
 *
 * A party's mlkem_hash is the SHA-256 of its ML-KEM key, and is empty if it has none. The key itself, `mlkem`, is
 * needed only for the receivers of a hybrid share.
 *
 *   action   also takes                                        returns
 *   MOVE     point, sealed, encapsulated of the own share      one parcel for the successor
 *   SPLIT    the same                                          parcels[j] for helpers[j], itself included
 *   SUM      parcels[i] from the SPLIT of helpers[i]           one parcel for the successor
 *   ACCEPT   parcels[i] from the MOVE or SUM of helpers[i];    point, sealed, encapsulated; is_verified
 *            commitment and commitment_slot, if one applies
 *   RESEAL   as MOVE; the donor and the successor are this     point, sealed, encapsulated
 *            node, with its old and its new key
 *
 * The result is an ordinary sealed share of the successor for the repaired slot, and is hybrid if the old shares were.
 * A moved share keeps its salt, so it matches the commitment of the slot that the owner made it for. A rebuilt share
 * matches its slot's commitment only if the envelope has shared salts. ACCEPT checks the commitment only if the share
 * is in memory anyway, which is so if it was rebuilt or the successor has profile 4. It then sets is_verified.
 * For a rebuilt share it also returns the commitment to what it has sealed.
 *
 * MOVE, SPLIT and SUM need the operator's consent (node/tokend/consent.h). With is_query, tokend checks the common
 * fields and the consent, does not use the token, and returns only consent_ms, the time when consent to this successor
 * was first given. Any member may send a query.
 *
 * The action CONSENTS takes no other field. It returns the consents that have not expired, or ERR_FULL.
 *
 * Errors: ERR_REFUSED (no consent covers the request; the text says what is missing), ERR_FORMAT, ERR_STAGE (this node
 * is not the party that the action needs), ERR_KEYS (the token lacks that seal key), ERR_TOKEN (the own share does not
 * open), ERR_INTEGRITY (a parcel does not open; the text names its sender), ERR_COMMITMENT. */
#ifndef ENFILADE_NODE_TOKEN_REPAIR_H
#define ENFILADE_NODE_TOKEN_REPAIR_H

#include "common/walk/context.h"
#include "proto/message.h"

/* The values of TokenRepair.step. */
enum token_action {
    TOKEN_ACTION_MOVE = 1,
    TOKEN_ACTION_SPLIT,
    TOKEN_ACTION_SUM,
    TOKEN_ACTION_ACCEPT,
    TOKEN_ACTION_RESEAL,
    TOKEN_ACTION_CONSENTS
};

/* Returns a request for the slot f->slot, with the fields from `owner` to `template_name` and successor.slot filled in.
 * They point into f. tokend uses its own network and profile. */
struct message token_repair_for(enum token_action action, const struct share_fields *f);

#endif
