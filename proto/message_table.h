/* message_table: lists every message with its name, type number and size limit.
 *
 * Each message is a plain struct of borrowed views, which message_structs.cmake generates from enfilade.proto.
 * The Python tests also parse MESSAGE_TABLE. */
#ifndef ENFILADE_PROTO_MESSAGE_TABLE_H
#define ENFILADE_PROTO_MESSAGE_TABLE_H

#include "common/base/bytes.h"
#include "proto/message_structs.h"

/* The values of Entry.type. */
enum entry_type {
    ENTRY_START = 1,
    ENTRY_GRANT,
    ENTRY_REISSUE,
    ENTRY_DENY,
    ENTRY_DOCUMENT,
    ENTRY_HALT,
    ENTRY_FRONTIER,
    ENTRY_EVIDENCE,
    ENTRY_PRUNE,
    ENTRY_REPAIR,
    ENTRY_CLOCK,
};

/* The values of Reserve.fence: which lower numbers of the secret a node stops acknowledging in a Publish. */
enum reserve_fence {
    RESERVE_FENCE_NONE,
    RESERVE_FENCE_RECORDS,
    RESERVE_FENCE_VALUES, /* records and new values, but no resealed envelopes */
};

/* The values of RepairAsk.step. */
enum repair_action {
    REPAIR_ACTION_CHECK = 1,
    REPAIR_ACTION_AGREE,
    REPAIR_ACTION_MOVE,
    REPAIR_ACTION_SPLIT,
    REPAIR_ACTION_SUM,
    REPAIR_ACTION_ACCEPT,
    REPAIR_ACTION_CONSENTS,
    REPAIR_ACTION_KEEP,
};

#define REPAIR_CONSENTS_MAX 128u
#define REPAIR_SLOTS_MAX 64u    /* in one RepairAsk */
#define RESERVE_IDS_MAX 128u    /* `id` and `more_ids` together */
#define SECRETS_DIGEST_LEN 16u  /* the first bytes of a chunk's SHA-256 */
#define SECRETS_CHUNKS_MAX 128u /* in one answer, and in `known` */

/* X(enum name, frame type, struct and field name, largest encoding in bytes). Frame types are never reused; those from
 * 0x80 on are never framed: they are hashed or carried as bytes. */
#define MESSAGE_TABLE(X)                                                                                               \
    X(BEGIN, 0x01, begin, 1024 * 1024)                                                                                 \
    X(CHALLENGE, 0x02, challenge, 16 * 1024)                                                                           \
    X(NEED_DOCUMENTS, 0x03, need_documents, 16 * 1024)                                                                 \
    X(BUSY, 0x04, busy, 64)                                                                                            \
    X(DOCUMENTS, 0x05, documents, 4 * 1024 * 1024)                                                                     \
    X(ATTEST, 0x06, attest, 256 * 1024)                                                                                \
    X(RELEASE, 0x07, release, 64 * 1024)                                                                               \
    X(DENY, 0x08, deny, 256)                                                                                           \
    X(GET_DOCUMENTS, 0x09, get_documents, 16 * 1024)                                                                   \
    X(PENDING, 0x0a, pending, 128 * 1024)                                                                              \
    X(AWAIT, 0x0b, await, 64)                                                                                          \
    X(WATCH, 0x0c, watch, 256)                                                                                         \
    X(BOARD, 0x0d, board, 7 * 1024 * 1024)                                                                             \
    X(POST, 0x0e, post, 8 * 1024)                                                                                      \
    X(POSTED, 0x0f, posted, 2 * 1024)                                                                                  \
    X(COLLATERAL_LIST_GET, 0x10, collateral_list_get, 256)                                                             \
    X(COLLATERAL_LIST, 0x11, collateral_list, 128 * 1024)                                                              \
    X(COLLATERAL_GET, 0x12, collateral_get, 8 * 1024)                                                                  \
    X(COLLATERAL, 0x13, collateral, 2 * 1024 * 1024)                                                                   \
    X(NONCE, 0x14, nonce, 64)                                                                                          \
    X(WORKING, 0x15, working, 16)                                                                                      \
    X(STATUS_GET, 0x20, status_get, 16)                                                                                \
    X(STATUS, 0x21, status, 256 * 1024)                                                                                \
    X(EXPLAIN_GET, 0x22, explain_get, 256)                                                                             \
    X(EXPLAIN, 0x23, explain, 64 * 1024)                                                                               \
    X(ENTRIES_GET, 0x24, entries_get, 64)                                                                              \
    X(ENTRIES, 0x25, entries, 4 * 1024 * 1024)                                                                         \
    X(AUDIT_GET, 0x26, audit_get, 16)                                                                                  \
    X(AUDIT, 0x27, audit, 1024 * 1024)                                                                                 \
    X(LOG_GET, 0x28, log_get, 256)                                                                                     \
    X(FORKS_GET, 0x29, forks_get, 16)                                                                                  \
    X(FORKS, 0x2a, forks, 4 * 1024 * 1024)                                                                             \
    X(ENDINGS_GET, 0x2b, endings_get, 16)                                                                              \
    X(ENDINGS, 0x2c, endings, 512 * 1024)                                                                              \
    X(HEALTH_GET, 0x2d, health_get, 256)                                                                               \
    X(HEALTH, 0x2e, health, 1024 * 1024)                                                                               \
    X(COLLATERAL_TAKEN, 0x2f, collateral_taken, 128 * 1024)                                                            \
    X(MARGINS_GET, 0x30, margins_get, 16 * 1024)                                                                       \
    X(MARGINS, 0x31, margins, 2 * 1024 * 1024)                                                                         \
    X(HISTORY_GET, 0x32, history_get, 64)                                                                              \
    X(HISTORY, 0x33, history, 4 * 1024 * 1024)                                                                         \
    X(SUBTREES_GET, 0x34, subtrees_get, 256)                                                                           \
    X(SUBTREES, 0x35, subtrees, 32 * 1024)                                                                             \
    X(EXPOSURES_GET, 0x36, exposures_get, 16)                                                                          \
    X(EXPOSURES, 0x37, exposures, 2 * 1024 * 1024)                                                                     \
    X(HEADS_GET, 0x3a, heads_get, 16)                                                                                  \
    X(HEADS, 0x3b, heads, 64 * 1024)                                                                                   \
    X(SALTS_GET, 0x3c, salts_get, 256)                                                                                 \
    X(SALTS, 0x3d, salts, 2 * 1024 * 1024)                                                                             \
    X(DENIALS_GET, 0x3e, denials_get, 64)                                                                              \
    X(DENIALS, 0x3f, denials, 2 * 1024 * 1024)                                                                         \
    X(TOKEN_RELEASE, 0x40, token_release, 128 * 1024)                                                                  \
    X(TOKEN_ANSWER, 0x41, token_answer, 8 * 1024)                                                                      \
    X(TOKEN_SIGN, 0x42, token_sign, 256)                                                                               \
    X(TOKEN_SIGNATURE, 0x43, token_signature, 256)                                                                     \
    X(TOKEN_LEAF, 0x44, token_leaf, 1024)                                                                              \
    X(TOKEN_CERTIFICATE, 0x45, token_certificate, 8 * 1024)                                                            \
    X(TOKEN_PUBLIC_GET, 0x46, token_public_get, 64)                                                                    \
    X(TOKEN_PUBLIC, 0x47, token_public, 15 * 1024)                                                                     \
    X(TOKEN_FAILURE, 0x48, token_failure, 2 * 1024)                                                                    \
    X(TOKEN_DIED, 0x49, token_died, 64)                                                                                \
    X(TOKEN_COSIGN, 0x4a, token_cosign, 512)                                                                           \
    X(TOKEN_REPAIR, 0x4b, token_repair, 48 * 1024)                                                                     \
    X(TOKEN_REPAIRED, 0x4c, token_repaired, 24 * 1024)                                                                 \
    X(GOSSIP_HELLO, 0x50, gossip_hello, 512)                                                                           \
    X(GOSSIP_NONCE, 0x51, gossip_nonce, 64)                                                                            \
    X(GOSSIP_PROOF, 0x52, gossip_proof, 8 * 1024)                                                                      \
    X(GOSSIP_SESSION, 0x53, gossip_session, 64)                                                                        \
    X(SEGMENT, 0x54, segment, 512 * 1024)                                                                              \
    X(SEGMENT_ANSWER, 0x55, segment_answer, 256)                                                                       \
    X(SEGMENT_GET, 0x56, segment_get, 256)                                                                             \
    X(FRONTIER, 0x57, frontier, 512 * 1024)                                                                            \
    X(FRONTIER_ANSWER, 0x58, frontier_answer, 512 * 1024)                                                              \
    X(PROOF_GET, 0x59, proof_get, 256)                                                                                 \
    X(PROOF, 0x5a, proof, 16 * 1024)                                                                                   \
    X(FORK_PUSH, 0x5b, fork_push, 32 * 1024)                                                                           \
    X(GOSSIP_OK, 0x5c, gossip_ok, 64)                                                                                  \
    X(PEER_STATE_GET, 0x5d, peer_state_get, 8 * 1024)                                                                  \
    X(PEER_STATE, 0x5e, peer_state, 8 * 1024)                                                                          \
    X(NAMES, 0x5f, names, 512 * 1024)                                                                                  \
    X(INTRODUCE, 0x60, introduce, 64)                                                                                  \
    X(LOGIN, 0x61, login, 8 * 1024)                                                                                    \
    X(LOGGED_IN, 0x62, logged_in, 64)                                                                                  \
    X(LOGIN_GET, 0x63, login_get, 64)                                                                                  \
    X(VIEW_GET, 0x64, view_get, 8 * 1024)                                                                              \
    X(VIEW, 0x65, view, 256 * 1024)                                                                                    \
    X(PUBLISH, 0x66, publish, 4 * 1024 * 1024)                                                                         \
    X(PUBLISHED, 0x67, published, 2 * 1024 * 1024)                                                                     \
    X(SECRETS_GET, 0x68, secrets_get, 4096)                                                                            \
    X(SECRETS, 0x69, secrets, 256 * 1024)                                                                              \
    X(RESERVE, 0x6a, reserve, 4096)                                                                                    \
    X(RESERVED, 0x6b, reserved, 64)                                                                                    \
    X(LEASE, 0x6c, lease, 256)                                                                                         \
    X(LEASED, 0x6d, leased, 256)                                                                                       \
    X(ITEM_PUT, 0x6e, item_put, 4 * 1024 * 1024)                                                                       \
    X(ITEMS_GET, 0x6f, items_get, 1024)                                                                                \
    X(ITEMS, 0x70, items, 4 * 1024 * 1024)                                                                             \
    X(ITEM_DELETE, 0x71, item_delete, 512)                                                                             \
    X(FEED_GET, 0x72, feed_get, 512)                                                                                   \
    X(FEED, 0x73, feed, 512 * 1024)                                                                                    \
    X(PAYLOAD_PUT, 0x74, payload_put, 1025 * 1024)                                                                     \
    X(PAYLOAD_GET, 0x75, payload_get, 256)                                                                             \
    X(PAYLOAD, 0x76, payload, 1025 * 1024)                                                                             \
    X(REPAIR_ASK, 0x77, repair_ask, 2 * 1024 * 1024)                                                                   \
    X(REPAIR_ANSWER, 0x78, repair_answer, 2 * 1024 * 1024)                                                             \
    X(PAYLOADS_GET, 0x7e, payloads_get, 16)                                                                            \
    X(PAYLOADS, 0x7f, payloads, 4 * 1024 * 1024)                                                                       \
    X(ANSWER, 0x80, answer, 4 * 1024)                                                                                  \
    X(LINK_BODY, 0x81, link_body, 2048)                                                                                \
    X(ENTRY, 0x82, entry, 8192)                                                                                        \
    X(TPM_EVIDENCE, 0x83, tpm_evidence, 16 * 1024)                                                                     \
    X(GRANT_RECORD, 0x84, grant_record, 8 * 1024)                                                                      \
    X(FORK, 0x85, fork, 24 * 1024)                                                                                     \
    X(PIECES, 0x86, pieces, 8 * 1024 * 1024)                                                                           \
    X(REQUEST, 0x87, request, 20 * 1024)                                                                               \
    X(KEY_INPUT, 0x88, key_input, 68 * 1024)                                                                           \
    X(ENTRY_DETAILS, 0x89, entry_details, 2048)                                                                        \
    X(REQUEST_ENDING, 0x8a, request_ending, 72 * 1024)

enum message_type {
#define MESSAGE_ENUM(name, type, field, max) MESSAGE_##name = (type),
    MESSAGE_TABLE(MESSAGE_ENUM)
#undef MESSAGE_ENUM
};

size_t message_max(enum message_type type);       /* 0 for unknown types */
const char *message_name(enum message_type type); /* "begin" */

#endif
