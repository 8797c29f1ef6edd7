/* depot: the documents of this client: from its folder, its state and the configuration servers.
 *
 * Everything signed goes through one shelf (common/documents/shelf.h), which decides what is in force. What the shelf
 * accepts is written to the state folder, so versions never go back over restarts either; superseded rosters stay there
 * too (rosters.h). A state folder that cannot be written stops nothing: depot_unsaved tells. Chains are nobody's word:
 * they are only kept as text for chain_check. One thread; fetching runs on the caller's loop. */
#ifndef ENFILADE_ORCHESTRATOR_DEPOT_H
#define ENFILADE_ORCHESTRATOR_DEPOT_H

#include "common/admission/chain.h"
#include "common/dial/fetch.h"
#include "common/documents/folder.h"
#include "common/documents/shelf.h"
#include "common/documents/shelf_records.h"
#include "common/net/certificate.h"
#include "orchestrator/base/config.h"
#include "orchestrator/documents/shared_notes.h"

struct depot;

/* Reads root file, state and documents folder. device false: for tools that dial nobody (no device key needed).
 * Documents that were right once, but whose signers have lost their role or their owner its place in the policy, are
 * passed over; a damaged one, or one that was never right, is an error. Errors: ERR_CONFIG, ERR_NOT_FOUND, ERR_IO and
 * those of the root document. */
MUST_CHECK int depot_open(const struct client_config *config, uv_loop_t *loop, bool device, struct depot **ret,
                          struct err *err);
/* The same for the commands' loader, which dials nobody. If skip is not NULL, a refused envelope is reported to it and
 * is not an error. */
MUST_CHECK int depot_open_offline(const struct client_config *config, folder_skip skip, struct depot **ret,
                                  struct err *err);
/* The same for a workload, which leaves a long inventory alone, in folders and at servers, until it needs one.
 * `notes` is NULL, or as for depot_share. */
MUST_CHECK int depot_open_workload(const struct client_config *config, uv_loop_t *loop, struct shared_notes *notes,
                                   struct depot **ret, struct err *err);
/* From now on the inventory is read, fetched and judged whatever its length. True: until now it was not. */
bool depot_need_inventory(struct depot *d);
void depot_read_inventory(struct depot *d); /* from the folders, this once, if it is missing */
struct fetch_want depot_inventory_want(const struct depot *d);
/* Are the parts of status and inventory here that a walk for this envelope needs? depot_fetch brings them for the
 * envelopes that it is asked for. ERR_DOCUMENTS. */
MUST_CHECK int depot_has_parts(struct depot *d, const uint8_t envelope[ENVELOPE_ID_LEN], struct err *err);
/* Is it worth fetching one that is newer still than the status says? */
bool depot_follows_inventory(const struct depot *d);
/* Who may have what this node lacks: by turns the configuration servers, then the other nodes. False: nobody. */
bool depot_other_source(const struct depot *d, const char *node, unsigned turn, struct client_server *ret);
void depot_close(struct depot *d);
/* Reads the documents folder and the device's files again, if they or the clock have changed; not while a fetch runs.
 * An error is told once for each change, and what could not be replaced stays in use. */
MUST_CHECK int depot_refresh(struct depot *d, struct err *err);
/* From now on, what this depot has accepted is stored in `notes`, which is borrowed. */
void depot_share(struct depot *d, struct shared_notes *notes);
/* Takes what the other depots of `notes` have accepted; of their envelopes, only that of this secret. */
void depot_catch_up(struct depot *d, const struct client_operation *secret);
void depot_device_hash(const struct depot *d, uint8_t ret[HASH_LEN]); /* of its certificate */
/* Offers every document in a folder to a shelf, in the right order, expired ones too (as they were when they were
 * valid), chains not. Envelopes whose owner has left are passed over. For operators' tools that make the next version.
 */
MUST_CHECK int depot_load(struct shelf *shelf, const char *folder, struct err *err);
/* For a batch, whose envelopes would fill the workload's state folder. */
void depot_save_no_envelopes(struct depot *d);
struct shelf *depot_shelf(struct depot *d);
struct http_proxy *depot_proxy(const struct depot *d); /* for struct dial_target */
/* The context that trusts exactly the identities of the roster in force; borrowed until the next call. ERR_DOCUMENTS.
 */
MUST_CHECK int depot_tls(struct depot *d, struct tls_context **ret, struct err *err);
/* Offer one signed note; SHELF_KNOWN, also for one older than ours, is success. */
MUST_CHECK int depot_offer(struct depot *d, struct bytes note, const char *source, struct err *err);

/* Ask one node (address "": the roster's), a configuration server or any other, since documents certify themselves.
 * What it sends is offered to the shelf; of envelopes only what an operation of client.yaml expects is taken. done
 * fires once, from the loop (err NULL: it answered, whatever it had). ERR_BUSY while another fetch runs. A server that
 * the roster here does not identify is first asked for roots and roster alone, then verified by that roster. */
typedef void (*depot_done)(void *arg, const struct err *err);
MUST_CHECK int depot_fetch(struct depot *d, const struct fetch_want *wants, size_t count,
                           const struct client_server *at, depot_done done, void *arg, struct err *err);
void depot_cancel(struct depot *d);                  /* the running fetch, if any: done does not fire */
unsigned depot_fetched_level(const struct depot *d); /* of the connection that answered the last depot_fetch */
/* A second fetch, which may run at the same time as that of depot_fetch. */
MUST_CHECK int depot_fetch_beside(struct depot *d, const struct fetch_want *wants, size_t count,
                                  const struct client_server *at, depot_done done, void *arg, struct err *err);
void depot_cancel_beside(struct depot *d);
uint64_t depot_patience_beside_ms(const struct depot *d); /* see fetch_patience_ms */
bool depot_has_news_beside(const struct depot *d);        /* the last one brought a document that was new */
/* Like depot_fetch, but run to its end here; ERR_DEADLINE at until_ms (loop.h). */
MUST_CHECK int depot_fetch_now(struct depot *d, const struct fetch_want *wants, size_t count,
                               const struct client_server *at, uint64_t until_ms, struct err *err);

/* A chain of this operation: the last fetched text, or one from the documents folder; empty when there is none. */
struct bytes depot_chain(const struct depot *d, const char *operation);
/* Stores the fetched chain, or that there is none, as the configuration server's (served_chains.h). Returns true if
 * that differs from what was stored. */
bool depot_remember_chain(struct depot *d, const char *operation);
/* Makes what was stored the fetched chain again. Returns false if nothing was. */
bool depot_recall_chain(struct depot *d, const char *operation);
void depot_forget_chain(struct depot *d); /* the fetched one */
/* Names the secret that the following fetches are for. If it is derived from a name or has a generation, the depot
 * keeps only the most current matching envelope that its owner has signed, so that no server can displace that one. A
 * request for an envelope also asks for its secret's record. */
void depot_expect(struct depot *d, const struct client_operation *secret);
/* The version of that envelope, even if the shelf has refused it, or zero. */
struct secret_version depot_fetched_version(const struct depot *d);
/* Further secrets, whose envelopes and records come with every fetch of an envelope, from servers of level 4. */
struct depot_other {
    const struct client_operation *secret;
    bool is_wanted;                /* for at most CHAIN_ENVELOPES_MAX - 1 at a time */
    struct secret_version fetched; /* set by the depot, like depot_fetched_version */
};
void depot_expect_others(struct depot *d, struct depot_other *others, size_t count); /* borrowed until the next call */
/* depot_fetched_version for the expected secret or one of the others. */
struct secret_version depot_fetched_version_of(const struct depot *d, const uint8_t owner[ED25519_PUBLIC_LEN],
                                               const uint8_t id[ENVELOPE_ID_LEN]);
/* The last fetched envelope note (not verified: it waits for its policy), else empty. */
struct bytes depot_envelope(const struct depot *d);

/* The last document that a server sent and the shelf refused (code 0: none since depot_refusal_forget). */
const struct err *depot_refusal(const struct depot *d);
void depot_refusal_forget(struct depot *d);
uint64_t depot_retry_after_ms(const struct depot *d); /* what is left of the time that the last Busy named */
/* Why the last document that depot_open passed over is refused today (code 0: none was). */
const struct err *depot_passed_over(const struct depot *d);
/* Why the state folder does not hold what was accepted last (code 0: it does): after a restart older versions count. */
const struct err *depot_unsaved(const struct depot *d);
/* client.yaml names no device: it dials with a key that depot_open made, and needs no inventory. */
bool depot_is_guest(const struct depot *d);
/* Returns NULL if there is no device certificate, or if it has no name. */
const struct certificate_summary *depot_device(const struct depot *d);
/* ERR_CLOCK when a document was signed so much later than at_ms that this can only be a clock that is behind. */
MUST_CHECK int depot_clock(const struct depot *d, uint64_t at_ms, struct err *err);

uint64_t now_ms(void); /* UTC, ms since the epoch */

#endif
