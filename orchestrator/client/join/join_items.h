/* join_items: stores and lists the pending items under request/.
 *
 *   request/FINGERPRINT          a request (join_request.h), or the key attestation that a node's request names
 *   request/DEVICE/keys          a workload's request again; DEVICE is the fingerprint of its public key
 *   request/DEVICE/challenge     a credential for its TPM, from the inventory's holder
 *   request/DEVICE/answer        join_workload_answer of the secret in that credential
 *   request/DEVICE/certificate   its certificate, in DER
 *   request/DEVICE/uncertified   its name, from a signer who has issued no certificate; it only causes a warning
 *
 * Anybody can add an item to any of these topics, so readers look for one that verifies and ignore the others. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_ITEMS_H
#define ENFILADE_ORCHESTRATOR_CLIENT_JOIN_JOIN_ITEMS_H

#include "orchestrator/client/remote/remote_items.h"

#define JOIN_ITEMS_LONG_MS (UINT64_C(6) * 24 * 3600 * 1000) /* requests and certificates */
#define JOIN_ITEMS_SHORT_MS (UINT64_C(5) * 60 * 1000)       /* challenges and answers */
#define JOIN_ITEMS_POLL_MS_MAX 120000u /* the longest pause of an `enroll` that finds the nodes busy */

struct join_topic {
    char text[80];
};
/* `hash` is the SHA-256 of a request or of a device's key. `part` is NULL for a request. */
struct join_topic join_items_topic(const uint8_t hash[HASH_LEN], const char *part);

/* Errors: those of remote_items_put. */
MUST_CHECK int join_items_put(struct remote *r, struct join_topic topic, struct bytes body, uint64_t lifetime_ms,
                              struct err *err);
MUST_CHECK int join_items_put_request(struct remote *r, struct bytes body, struct err *err);

/* Calls `accept` for the bodies of a topic until it returns true. One node is enough for that, because the caller
 * verifies the body. Errors: ERR_NOT_FOUND, without a message; those of remote_items_list if a majority did not
 * answer. */
typedef bool (*join_items_accept)(void *arg, struct bytes body);
MUST_CHECK int join_items_find(struct remote *r, struct join_topic topic, join_items_accept accept, void *arg,
                               struct err *err);
/* Returns the first listed item of this topic, or NULL. The others follow it. */
const struct remote_item *join_items_first(const struct remote_items *items, struct join_topic topic);
/* The same as join_items_find, for items that are listed already. Returns whether one was accepted. */
bool join_items_search(const struct remote_items *items, struct join_topic topic, join_items_accept accept, void *arg);

#endif
