/* depot: holds a client's documents, which come from its documents directory, its state directory and the configuration
 * servers.
 *
 * Every signed document goes through one shelf (common/documents/shelf.h), which decides which versions are in force.
 * The depot saves what the shelf accepts in the state directory, so that a restart cannot roll a version back. Replaced
 * rosters are kept there too (rosters.h). A state directory that cannot be written is not an error, but depot_unsaved
 * reports it. Chains are not signed, so the depot only keeps their text for chain_check.
 *
 * One thread uses a depot. Fetches run on the caller's loop. */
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

/* Reads the root file, the state directory and the documents directory. Tools that connect to no node pass false for
 * `device`, and then need no device key.
 *
 * A document that was valid once is skipped if its signers have lost their role, or its owner has left the policy. A
 * damaged document, or one that was never valid, is an error.
 *
 * Errors: ERR_CONFIG, ERR_NOT_FOUND, ERR_IO, and those of the root document. */
MUST_CHECK int depot_open(const struct client_config *config, uv_loop_t *loop, bool device, struct depot **ret,
                          struct err *err);

/* The same for the commands' loader, which connects to no node. If skip is not NULL, a refused envelope is reported to
 * it and is not an error. */
MUST_CHECK int depot_open_offline(const struct client_config *config, folder_skip skip, struct depot **ret,
                                  struct err *err);

/* The same for a workload. It neither reads nor fetches a long inventory until it needs one. `notes` is NULL, or as for
 * depot_share. */
MUST_CHECK int depot_open_workload(const struct client_config *config, uv_loop_t *loop, struct shared_notes *notes,
                                   struct depot **ret, struct err *err);

/* From now on the depot reads, fetches and verifies the inventory, whatever its length. Returns true if it had
 * postponed that until now. For a guest it does nothing. */
bool depot_need_inventory(struct depot *d);

/* If the inventory is missing, this looks for it in the directories once, whatever its length. */
void depot_read_inventory(struct depot *d);
struct fetch_want depot_inventory_want(const struct depot *d);

/* Checks that the depot has the parts of the status and the inventory that a walk for this envelope needs. depot_fetch
 * fetches them with each envelope that it is asked for. Errors: ERR_DOCUMENTS. */
MUST_CHECK int depot_require_parts(struct depot *d, const uint8_t envelope[ENVELOPE_ID_LEN], struct err *err);

/* Returns whether to fetch an inventory that is even newer than the one that the status names. A depot that postpones
 * long inventories does so only if it holds a short one. */
bool depot_follows_inventory(const struct depot *d);

/* Chooses another source for a document that `node` lacks. As `turn` counts up from 0, it returns the configuration
 * servers and then the other HSM nodes. Returns false if none is left. */
bool depot_other_source(const struct depot *d, const char *node, unsigned turn, struct client_server *ret);

void depot_close(struct depot *d);

/* Reads the documents directory and the device's files again if they have changed. A document that was expired or not
 * yet valid is also tried again when the clock has moved. Do not call it while a fetch runs. An error is reported once
 * for each change, and whatever could not be replaced stays in use. */
MUST_CHECK int depot_refresh(struct depot *d, struct err *err);

/* From now on, what this depot has accepted is stored in `notes`, which is borrowed. */
void depot_share(struct depot *d, struct shared_notes *notes);

/* Takes over the documents that the other depots of `notes` have accepted. Of their envelopes, it takes only the one
 * for this secret. */
void depot_catch_up(struct depot *d, const struct client_operation *secret);

void depot_device_hash(const struct depot *d, uint8_t ret[HASH_LEN]); /* of the device's certificate */

/* Offers every document in a directory, except chains, to a shelf in the right order. An expired document is offered as
 * of a time when it was valid. Envelopes whose owner has left are skipped. It is for the operators' tools that make the
 * next version of a document. */
MUST_CHECK int depot_load(struct shelf *shelf, const char *folder, struct err *err);

/* Stops saving envelopes. It is for commands that handle many secrets, and would fill the state directory. */
void depot_save_no_envelopes(struct depot *d);

struct shelf *depot_shelf(struct depot *d);
struct http_proxy *depot_proxy(const struct depot *d); /* for struct dial_target */

/* Returns a TLS context that trusts exactly the identities in the current roster. It is borrowed until the next call.
 * Errors: ERR_DOCUMENTS. */
MUST_CHECK int depot_tls(struct depot *d, struct tls_context **ret, struct err *err);

/* Offers one signed note to the shelf. It also succeeds if the shelf already has that version or a newer one. */
MUST_CHECK int depot_offer(struct depot *d, struct bytes note, const char *source, struct err *err);

/* Called once, from the loop. err is NULL if the server has answered, even if it had none of the documents. */
typedef void (*depot_done)(void *arg, const struct err *err);

/* Asks one server for documents, and offers its answer to the shelf. Any node may be asked, because documents are
 * verified by their signatures. If at->address is "", the roster's addresses are used. A fetched envelope is replaced
 * only by one that the owner in client.yaml or depot_expect has signed.
 *
 * If the depot's roster does not identify the server, it is first asked only for the roots and the roster, and is then
 * verified against that roster. Errors: ERR_BUSY while another fetch runs. */
MUST_CHECK int depot_fetch(struct depot *d, const struct fetch_want *wants, size_t count,
                           const struct client_server *at, depot_done done, void *arg, struct err *err);
void depot_cancel(struct depot *d);              /* cancels the running fetch, if any; `done` is not called */
bool depot_was_connected(const struct depot *d); /* did the last depot_fetch complete its handshake? */

/* A second fetch, which may run at the same time as that of depot_fetch. */
MUST_CHECK int depot_fetch_beside(struct depot *d, const struct fetch_want *wants, size_t count,
                                  const struct client_server *at, depot_done done, void *arg, struct err *err);
void depot_cancel_beside(struct depot *d);
uint64_t depot_patience_beside_ms(const struct depot *d); /* see fetch_patience_ms */
bool depot_has_news_beside(const struct depot *d);        /* the last one brought a document that was new */

/* Like depot_fetch, but runs the loop until the fetch has ended. Returns ERR_DEADLINE at until_ms (loop.h). The
 * lookup of a host name postpones that, but not beyond latest_ms. */
MUST_CHECK int depot_fetch_now(struct depot *d, const struct fetch_want *wants, size_t count,
                               const struct client_server *at, uint64_t until_ms, uint64_t latest_ms, struct err *err);

/* Returns the text of a chain for this operation: the one that was fetched last, or else an unexpired one from the
 * documents directory. It is empty if there is none. */
struct bytes depot_chain(const struct depot *d, const char *operation);

/* Records the fetched chain as the one that the configuration server has, or records that it has none
 * (served_chains.h). Returns true if that differs from the earlier record. */
bool depot_remember_chain(struct depot *d, const char *operation);

/* Makes the recorded chain the fetched chain again. Returns false if nothing was recorded. */
bool depot_recall_chain(struct depot *d, const char *operation);
void depot_forget_chain(struct depot *d); /* the fetched one */

/* Names the secret that the following fetches are for. If it is derived from a name or has a generation, the depot
 * keeps only the most current matching envelope that its owner has signed, so that no server can displace that one. A
 * request for an envelope also asks for its secret's record. */
void depot_expect(struct depot *d, const struct client_operation *secret);

/* Returns the version of that envelope, even if the shelf has refused it. It is zero if none was fetched. */
struct secret_version depot_fetched_version(const struct depot *d);

/* Further secrets, whose envelopes and records come with every fetch of an envelope. */
struct depot_other {
    const struct client_operation *secret;
    bool is_wanted;                /* for at most CHAIN_ENVELOPES_MAX - 1 at a time */
    struct secret_version fetched; /* set by the depot, like depot_fetched_version */
    bool is_unchanged;             /* set by the depot: the last server had no other envelope than the one here */
};
void depot_expect_others(struct depot *d, struct depot_other *others, size_t count); /* borrowed until the next call */

/* Like depot_fetched_version, for the expected secret or one of the others. */
struct secret_version depot_fetched_version_of(const struct depot *d, const uint8_t owner[ED25519_PUBLIC_LEN],
                                               const uint8_t id[ENVELOPE_ID_LEN]);

/* Returns the note of the envelope that was fetched last, or empty bytes. It is not verified yet, because its policy
 * may still be missing. */
struct bytes depot_envelope(const struct depot *d);

/* Returns why the shelf last refused a document from a server. The code is 0 if it has refused none since
 * depot_refusal_forget. */
const struct err *depot_refusal(const struct depot *d);
void depot_refusal_forget(struct depot *d);

uint64_t depot_retry_after_ms(const struct depot *d); /* what is left of the time that the last Busy named */

/* Returns why the last document that depot_open skipped is no longer valid. The code is 0 if none was skipped. */
const struct err *depot_passed_over(const struct depot *d);

/* Returns why an accepted document could not be saved, in which case a restart goes back to an older version. The code
 * is 0 if saving has never failed. */
const struct err *depot_unsaved(const struct depot *d);

/* Returns true if client.yaml names no device. A guest connects with a key that depot_open has generated, and needs no
 * inventory. */
bool depot_is_guest(const struct depot *d);
/* Returns NULL if there is no device certificate, or if it has no name. */
const struct certificate_summary *depot_device(const struct depot *d);

/* Returns ERR_CLOCK if a document was signed more than CLOCK_SKEW_MS after at_ms. Then this host's clock is behind, or
 * the signer's was ahead. */
MUST_CHECK int depot_clock(const struct depot *d, uint64_t at_ms, struct err *err);
/* True if the roster has expired. One without an end counts as old while there is no valid status. */
bool depot_has_old_roster(const struct depot *d);

uint64_t now_ms(void); /* UTC, ms since the epoch */

#endif
