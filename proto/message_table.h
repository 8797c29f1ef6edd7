/* message_table: declares every message as a plain struct of borrowed views, with its name, type number and size limit.
 *
 * The Python tests also parse MESSAGE_TABLE. */
#ifndef ENFILADE_PROTO_MESSAGE_TABLE_H
#define ENFILADE_PROTO_MESSAGE_TABLE_H

#include "common/base/bytes.h"
#include "proto/level.h"

struct msg_document_version {
    struct bytes type, name;
    uint64_t version;
    struct bytes hash;
};
struct msg_note {
    struct bytes text;
};
struct msg_link {
    struct bytes body, entry, receipt;
};
struct msg_factor {
    struct bytes name;
};
struct msg_evidence {
    struct bytes format, data;
};
struct msg_attest {
    struct {
        struct msg_evidence *at;
        size_t count;
    } evidence;
    struct {
        struct msg_note *at;
        size_t count;
    } approvals;
    struct bytes reason;
    uint64_t wait_ms;
    struct bytes vouchers, bindings, pcr_signatures;
};
struct msg_begin {
    struct bytes network, node, chain;
    uint64_t stage, slot;
    struct bytes session_key, client_nonce;
    struct {
        struct msg_link *at;
        size_t count;
    } links;
    struct {
        struct msg_document_version *at;
        size_t count;
    } versions;
    struct bytes nonce;
    struct msg_attest attest;
    struct bytes opened_with;
};
struct msg_document_want {
    struct bytes type, name, hash;
};
struct msg_get_documents {
    struct {
        struct msg_document_want *at;
        size_t count;
    } wants;
};
struct msg_documents {
    struct {
        struct msg_note *at;
        size_t count;
    } notes;
};
struct msg_challenge {
    struct bytes nonce;
    uint64_t ttl_ms;
    struct {
        struct msg_factor *at;
        size_t count;
    } factors;
    struct {
        struct msg_document_version *at;
        size_t count;
    } versions;
};
struct msg_nonce {
    struct bytes nonce;
    uint64_t acknowledges;
};
struct msg_working {
    char unused;
};
struct msg_need_documents {
    struct {
        struct msg_document_want *at;
        size_t count;
    } wants;
    uint64_t refused;
};
struct msg_busy {
    uint64_t retry_after_ms;
};
struct msg_release {
    struct msg_link link;
    struct bytes answer;
};
struct msg_deny {
    uint64_t code;
    struct bytes denial_id;
    uint64_t retry_after_ms, secret;
};
struct msg_wrapped_tag {
    uint64_t slot;
    struct bytes tag;
};
struct msg_answer {
    struct bytes share;
    struct {
        struct msg_wrapped_tag *at;
        size_t count;
    } tags;
    struct bytes result, signature, other_shares;
};
struct msg_link_body {
    struct bytes network, sid, eid, chain_hash, policy_hash, envelope_hash;
    uint64_t generation, stage, slot;
    struct bytes node, prevhash;
    struct {
        struct msg_factor *at;
        size_t count;
    } factors;
    uint64_t roster_version, status_version, issued_ms, not_after_ms;
};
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
struct msg_frontier_item {
    struct bytes node;
    uint64_t size;
    struct bytes root, note;
};
struct msg_approver {
    struct bytes name, key, text_hash, signature;
};
struct msg_entry {
    uint64_t type; /* enum entry_type */
    uint64_t index, time_ms;
    struct bytes walk_id;
    uint64_t code;
    struct bytes policy_hash, evidence, subject, secret, link_hash, response_hash;
    uint64_t count;
    struct bytes document_hash, root;
    struct {
        struct msg_frontier_item *at;
        size_t count;
    } items;
    uint64_t minimum, size;
    struct bytes release;
    struct {
        struct msg_approver *at;
        size_t count;
    } approvers;
    struct {
        struct msg_document_version *at;
        size_t count;
    } builds;
};
struct msg_grant_record {
    struct bytes prevhash;
    uint64_t entry_index, not_after_ms, reissues;
    struct bytes link_body, answer;
};
struct msg_tpm_pcr {
    uint64_t index;
    struct bytes value;
};
struct msg_tpm_evidence {
    struct bytes attest, signature, ak;
    struct {
        struct msg_tpm_pcr *at;
        size_t count;
    } pcrs;
};
struct msg_part {
    struct bytes name, data;
};
struct msg_piece {
    struct bytes format;
    struct {
        struct msg_part *at;
        size_t count;
    } parts;
};
struct msg_pieces {
    struct {
        struct msg_piece *at;
        size_t count;
    } pieces;
};
struct msg_collateral_list_get {
    struct bytes after, unless;
};
struct msg_collateral_label {
    struct bytes name;
    uint64_t serial, issued_ms, expires_ms, size;
};
struct msg_collateral_list {
    struct bytes digest;
    struct {
        struct msg_collateral_label *at;
        size_t count;
    } labels;
};
struct msg_collateral_name {
    struct bytes name;
};
struct msg_collateral_get {
    struct {
        struct msg_collateral_name *at;
        size_t count;
    } names;
};
struct msg_collateral {
    struct {
        struct msg_piece *at;
        size_t count;
    } items;
};
struct msg_collateral_outcome {
    uint64_t is_new, code;
    struct bytes text;
};
struct msg_collateral_taken {
    struct {
        struct msg_collateral_outcome *at;
        size_t count;
    } outcomes;
};
struct msg_status_get {
    uint64_t without_secrets; /* leave envelopes and records out of Status.documents */
};
struct msg_counter {
    struct bytes name;
    uint64_t value;
};
struct msg_status {
    struct bytes network, node, role, version;
    uint64_t uptime_ms;
    struct bytes token;
    uint64_t tree_size;
    struct bytes root_hash;
    struct {
        struct msg_document_version *at;
        size_t count;
    } documents;
    struct {
        struct msg_counter *at;
        size_t count;
    } counters;
    struct bytes ledger, refuses;
    uint64_t status_expires_ms;
};
struct msg_explain_get {
    struct bytes denial_id;
};
struct msg_factor_result {
    struct bytes name;
    uint64_t met;
    struct bytes expected, actual;
};
struct msg_explain {
    struct bytes denial_id;
    uint64_t time_ms, code;
    struct bytes device, address, text;
    uint64_t stage, slot, entry_index;
    struct {
        struct msg_factor_result *at;
        size_t count;
    } factors;
    struct bytes walk_id;
};
struct msg_entries_get {
    uint64_t from, count;
};
struct msg_entry_bytes {
    struct bytes entry;
};
struct msg_hash {
    struct bytes hash;
};
struct msg_entries {
    uint64_t from;
    struct {
        struct msg_entry_bytes *at;
        size_t count;
    } entries;
    struct bytes checkpoint;
    struct {
        struct msg_hash *at;
        size_t count;
    } range;
};
struct msg_token_peer {
    uint64_t slot;
    struct bytes node, point, link_hash;
};
struct msg_token_share {
    struct bytes envelope_id;
    uint64_t generation;
    struct bytes point, sealed, mlkem;
};
struct msg_token_release {
    uint64_t id;
    struct bytes owner, policy_name, envelope_id;
    uint64_t generation, stage, slot;
    struct bytes point, sealed, session_key, client_key_hash, client_nonce, chain, prevhash, link_hash;
    struct {
        struct msg_token_peer *at;
        size_t count;
    } previous;
    struct {
        struct msg_token_peer *at;
        size_t count;
    } next;
    uint64_t tag_profile;
    struct bytes pin;
    uint64_t is_bound;
    struct {
        struct msg_factor *at;
        size_t count;
    } templates;
    struct bytes mlkem;
    struct bytes seal, kem, own_peers;
    struct {
        struct msg_token_share *at;
        size_t count;
    } others;
};
struct msg_token_answer {
    uint64_t id;
    struct bytes answer;
};
struct msg_token_sign {
    uint64_t id, size;
    struct bytes root;
};
struct msg_token_signature {
    uint64_t id;
    struct bytes signature;
};
struct msg_token_leaf {
    uint64_t id;
    struct bytes spki;
    uint64_t not_before_ms, not_after_ms;
    struct bytes address;
};
struct msg_token_certificate {
    uint64_t id;
    struct bytes certificate;
};
struct msg_token_public_get {
    uint64_t id, with_unprotected;
};
struct msg_token_public {
    uint64_t id;
    struct bytes identity, kem, seal, peer, log, mirror;
    uint64_t profile, tag_profile;
    struct bytes unprotected;
    struct bytes next_keys;
};
struct msg_token_failure {
    uint64_t id, code;
    struct bytes text;
};
struct msg_token_died {
    uint64_t id;
};
struct msg_token_cosign {
    uint64_t id;
    struct bytes origin;
    uint64_t size;
    struct bytes root;
    uint64_t time_s;
};
struct msg_token_party {
    uint64_t slot;
    struct bytes node, seal, mlkem_hash, mlkem;
};
struct msg_token_parcel {
    struct bytes nonce, wrapped, encapsulated;
};
struct msg_token_repair {
    uint64_t id, step, is_query;
    struct bytes owner, policy_name, envelope_id;
    uint64_t generation, stage;
    struct bytes pin;
    uint64_t is_bound;
    struct bytes operation, template_name, replaced;
    struct msg_token_party successor;
    struct {
        struct msg_token_party *at;
        size_t count;
    } helpers;
    struct bytes point, sealed, encapsulated;
    struct {
        struct msg_token_parcel *at;
        size_t count;
    } parcels;
    struct bytes commitment;
    uint64_t commitment_slot;
};
#define REPAIR_CONSENTS_MAX 128u
struct msg_repair_consent {
    struct bytes replaced, successor;
    uint64_t given_ms;
};
struct msg_token_repaired {
    uint64_t id;
    struct {
        struct msg_token_parcel *at;
        size_t count;
    } parcels;
    struct bytes point, sealed, encapsulated;
    uint64_t is_verified;
    struct bytes commitment;
    uint64_t consent_ms;
    struct {
        struct msg_repair_consent *at;
        size_t count;
    } consents;
};
struct msg_gossip_hello {
    struct bytes network, node, to;
};
struct msg_gossip_nonce {
    struct bytes nonce;
};
struct msg_gossip_proof {
    struct bytes nonce, leaf, signature;
};
struct msg_gossip_session {
    struct bytes session, release;
};
struct msg_segment {
    struct bytes session, author;
    uint64_t from;
    struct {
        struct msg_entry_bytes *at;
        size_t count;
    } entries;
    struct {
        struct msg_hash *at;
        size_t count;
    } proof;
    struct bytes note, confirmed;
    struct {
        struct msg_hash *at;
        size_t count;
    } range;
    uint64_t is_spare;
};
struct msg_segment_answer {
    uint64_t result, size;
    struct bytes cosignature;
    uint64_t retry_after_ms;
};
struct msg_segment_get {
    struct bytes session, author;
    uint64_t from;
};
struct msg_frontier {
    struct bytes session, after;
    uint64_t with_notes;
    struct {
        struct msg_frontier_item *at;
        size_t count;
    } items;
};
struct msg_frontier_answer {
    struct {
        struct msg_frontier_item *at;
        size_t count;
    } items;
    struct bytes next;
};
struct msg_proof_get {
    struct bytes session, author;
    uint64_t index, size;
};
struct msg_proof {
    struct bytes leaf;
    struct {
        struct msg_hash *at;
        size_t count;
    } path;
    struct bytes note;
};
struct msg_fork_push {
    struct bytes session, fork;
};
struct msg_peer_state_get {
    struct bytes session, tags;
};
struct msg_peer_state {
    uint64_t fault;
    struct bytes granted;
};
struct msg_gossip_ok {
    uint64_t result;
};
struct msg_fork {
    struct bytes author, note_a, note_b;
    uint64_t index;
    struct bytes leaf_a, leaf_b;
    struct {
        struct msg_hash *at;
        size_t count;
    } path_a;
    struct {
        struct msg_hash *at;
        size_t count;
    } path_b;
};
struct msg_audit_get {
    char unused;
};
struct msg_audit_peer {
    struct bytes node, state;
    uint64_t size, held, cosigned, seen_ms;
    struct bytes text;
    uint64_t acked;
    struct bytes no_cosign;
};
struct msg_audit_time {
    uint64_t ms, count;
};
struct msg_audit {
    uint64_t size, signed_size, confirmed_size, mirrors, quorum;
    struct bytes state;
    struct {
        struct msg_audit_peer *at;
        size_t count;
    } peers;
    uint64_t minimum;
    struct {
        struct msg_counter *at;
        size_t count;
    } figures;
    struct {
        struct msg_audit_time *at;
        size_t count;
    } confirm_ms;
    struct {
        struct msg_audit_time *at;
        size_t count;
    } hold_ms;
};
struct msg_log_get {
    struct bytes author;
    uint64_t from, count;
};
struct msg_forks_get {
    char unused;
};
struct msg_fork_bytes {
    struct bytes fork;
};
struct msg_forks {
    struct {
        struct msg_fork_bytes *at;
        size_t count;
    } forks;
};

struct msg_endings_get {
    char unused;
};
struct msg_ending {
    struct bytes type, name;
    uint64_t version, expires_ms;
};
struct msg_endings {
    struct {
        struct msg_ending *at;
        size_t count;
    } endings;
};
struct msg_health_get {
    char unused;
};
struct msg_health_peer {
    struct bytes node;
    uint64_t level;
    struct bytes release;
};
struct msg_health_line {
    struct bytes text;
};
struct msg_closure {
    struct bytes policy, template_name;
    uint64_t stage;
    struct bytes cause;
    uint64_t awaits_enrolment;
};
struct msg_refusal {
    struct bytes policy, cause, workload;
    uint64_t is_unverified;
};
struct msg_health {
    uint64_t level, network_level;
    struct {
        struct msg_health_peer *at;
        size_t count;
    } peers;
    uint64_t bears, lacks;
    struct bytes bears_why, unconfirmed;
    uint64_t left_out_count;
    struct {
        struct msg_health_line *at;
        size_t count;
    } left_out, in_host;
    struct bytes no_cosign;
    struct {
        struct msg_closure *at;
        size_t count;
    } closures;
    struct {
        struct msg_refusal *at;
        size_t count;
    } refusals;
};
struct msg_margins_get {
    struct {
        struct msg_health_line *at;
        size_t count;
    } lost;
    struct bytes seal;
};
struct msg_margin {
    struct bytes owner, id;
    uint64_t generation;
    struct bytes operation;
    uint64_t bears, lacks;
    struct {
        struct msg_health_line *at;
        size_t count;
    } lost;
};
struct msg_margins {
    struct {
        struct msg_margin *at;
        size_t count;
    } margins;
};
struct msg_exposures_get {
    char unused;
};
struct msg_exposure {
    struct bytes owner, owner_name, id;
    uint64_t generation, newest;
    struct bytes operation, policy, use, key_id;
    uint64_t has_templates;
};
struct msg_exposures {
    struct {
        struct msg_exposure *at;
        size_t count;
    } envelopes;
    struct {
        struct msg_exposure *at;
        size_t count;
    } keys;
    struct bytes unprotected;
    uint64_t is_cut, token_code;
};
struct msg_pending {
    uint64_t until_ms;
    struct {
        struct msg_note *at;
        size_t count;
    } approvals;
    uint64_t again;
};
struct msg_await {
    struct bytes sid;
    uint64_t stage;
};
struct msg_watch {
    struct bytes key;
    uint64_t expires_ms;
    struct bytes signature;
};
struct msg_request {
    struct bytes chain;
    uint64_t stage;
    struct bytes eid, device_key, client_nonce, device, address, from, reason;
    uint64_t until_ms, is_guest, is_awaited;
};
struct msg_uses {
    struct bytes standing;
    uint64_t count;
};
struct msg_board {
    struct {
        struct msg_request *at;
        size_t count;
    } requests;
    struct {
        struct msg_note *at;
        size_t count;
    } notes;
    struct {
        struct msg_uses *at;
        size_t count;
    } uses;
};
struct msg_post {
    struct bytes note;
};
struct msg_posted {
    uint64_t code;
    struct bytes text;
};
struct msg_heads_get {
    char unused;
};
struct msg_heads {
    struct bytes newest, confirmed, witnessed, witnesses;
};
struct msg_salts_get {
    uint64_t from, with_inputs, with_details;
    struct bytes secret_id;
};
struct msg_salt {
    uint64_t index;
    struct bytes salt, approvals, input, details;
};
struct msg_entry_details {
    struct bytes owner, id, name;
    uint64_t version;
    struct bytes operation, device, device_key, subject, action;
};
struct msg_salts {
    struct {
        struct msg_salt *at;
        size_t count;
    } salts;
};
struct msg_denials_get {
    struct bytes after;
};
struct msg_denials {
    struct {
        struct msg_note *at;
        size_t count;
    } records;
};
struct msg_history_get {
    uint64_t skip;
};
struct msg_held_log {
    struct bytes node;
    uint64_t size;
};
struct msg_history {
    struct {
        struct msg_held_log *at;
        size_t count;
    } logs;
    struct {
        struct msg_note *at;
        size_t count;
    } rosters;
};
struct msg_key_input {
    struct bytes link_body, device_key, client_nonce, chain;
};
struct msg_introduce {
    struct bytes root_hash;
};
struct msg_login {
    struct bytes key;
    uint64_t expires_ms;
    struct bytes signature;
    struct bytes leaf;
};
struct msg_logged_in {
    uint64_t rights;
};
struct msg_login_get {
    struct bytes key_hash;
};
struct msg_view_get {
    char unused;
};
struct msg_view {
    struct {
        struct msg_document_version *at;
        size_t count;
    } documents;
    uint64_t is_catching_up;
    uint64_t time_ms;
    struct bytes items_digest;
    struct bytes signer;
};
struct msg_publish {
    struct {
        struct msg_note *at;
        size_t count;
    } notes;
};
struct msg_published {
    struct {
        struct msg_posted *at;
        size_t count;
    } outcomes;
};
#define SECRETS_DIGEST_LEN 16u  /* the first bytes of a chunk's SHA-256 */
#define SECRETS_CHUNKS_MAX 128u /* in one answer, and in `known` */
struct msg_secrets_get {
    struct bytes owner;
    struct bytes id;
    struct bytes after;
    uint64_t all_versions; /* also older, removed and withdrawn ones */
    struct bytes prefix;   /* only the secrets whose names begin with it */
    uint64_t in_chunks;    /* answer with `chunks` and `unchanged` */
    struct bytes known;    /* the digests of chunks that the caller has */
};
struct msg_secret_version {
    struct bytes owner;
    struct bytes id;
    uint64_t generation;
    struct bytes hash;
    struct bytes repairs; /* the digest of its repair records; empty if it has none */
    uint64_t origin;      /* 0 if it is the generation */
    uint64_t delete_ms;   /* when this node will delete a removed version; 0 if it keeps it */
};
struct msg_secrets {
    struct {
        struct msg_secret_version *at;
        size_t count;
    } versions;
    struct bytes next;
    struct {
        struct msg_secret_version *at;
        size_t count;
    } records; /* `generation` is a record's number */
    struct {
        struct msg_note *at;
        size_t count;
    } chunks;               /* each is a packed Secrets, whose `next` is the position of its last row */
    struct bytes unchanged; /* one bit for each digest in `known`, lowest first: that chunk belongs to this page */
};
#define RESERVE_IDS_MAX 128u /* `id` and `more_ids` together */
enum reserve_fence {         /* which lower numbers of the secret a node stops acknowledging in a Publish */
                     RESERVE_FENCE_NONE,
                     RESERVE_FENCE_RECORDS,
                     RESERVE_FENCE_VALUES, /* records and new values, but no resealed envelopes */
};
struct msg_reserve {
    struct bytes owner;
    struct bytes id;
    uint64_t version;
    struct bytes attempt;
    uint64_t root_version;
    uint64_t roster_version;
    uint64_t fence;        /* enum reserve_fence */
    struct bytes more_ids; /* further secrets of that owner; the number is granted for all or for none */
};
struct msg_reserved {
    uint64_t code;
    uint64_t highest;
};
struct msg_lease {
    struct bytes holder;
    struct bytes name;
    uint64_t duration_ms;
};
struct msg_leased {
    uint64_t code;
    struct bytes name;
    uint64_t left_ms;
};
struct msg_item {
    struct bytes topic;
    struct bytes body;
    struct {
        struct msg_hash *at;
        size_t count;
    } readers;
    uint64_t expires_ms;
    struct bytes author;
    struct bytes hash;
};
struct msg_item_put {
    struct msg_item item;
};
struct msg_items_get {
    struct bytes prefix;
    struct bytes after;
    uint64_t with_bodies;
};
struct msg_items {
    struct {
        struct msg_item *at;
        size_t count;
    } items;
    struct bytes next;
};
struct msg_item_delete {
    struct bytes topic;
    struct bytes hash;
};
struct msg_feed_get {
    struct bytes cursor;
    uint64_t wait_ms;
    struct bytes reservations_after; /* owner and id; if it is set, the answer has only reservations */
};
struct msg_feed {
    struct {
        struct msg_document_version *at;
        size_t count;
    } current;
    struct {
        struct msg_secret_version *at;
        size_t count;
    } envelopes;
    struct bytes cursor;
    uint64_t has_more;
    struct {
        struct msg_secret_version *at;
        size_t count;
    } records; /* `generation` is a record's number */
    struct {
        struct msg_secret_version *at;
        size_t count;
    } reservations; /* `generation` is the highest reserved number */
};
struct msg_payload_put {
    struct bytes hash;
    uint64_t length;
    uint64_t offset;
    struct bytes data;
};
struct msg_payload_get {
    struct bytes envelope_hash;
    uint64_t offset;
    uint64_t length;
};
struct msg_payload {
    uint64_t stored;
    struct bytes data;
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
};
#define REPAIR_SLOTS_MAX 64u /* in one RepairAsk */
struct msg_repair_slot {
    struct bytes envelope_hash;
    uint64_t stage, slot, is_skipped;
    struct {
        struct msg_token_parcel *at;
        size_t count;
    } parcels;
};
struct msg_repair_proof {
    struct bytes node, entry, receipt;
};
struct msg_repair_ask {
    uint64_t step;
    struct bytes replaced, successor;
    struct {
        struct msg_factor *at;
        size_t count;
    } members;
    struct {
        struct msg_repair_slot *at;
        size_t count;
    } slots;
    struct {
        struct msg_repair_proof *at;
        size_t count;
    } proofs;
};
struct msg_repair_result {
    uint64_t code;
    struct bytes text;
    struct {
        struct msg_token_parcel *at;
        size_t count;
    } parcels;
    struct bytes point, sealed, encapsulated, commitment;
};
struct msg_repair_answer {
    struct {
        struct msg_repair_result *at;
        size_t count;
    } results;
    struct msg_repair_proof proof;
    struct {
        struct msg_repair_consent *at;
        size_t count;
    } consents;
};
struct msg_payloads_get {
    char unused;
};
struct msg_payloads {
    struct bytes held, lacking;
};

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
    X(HEALTH_GET, 0x2d, health_get, 16)                                                                                \
    X(HEALTH, 0x2e, health, 1024 * 1024)                                                                               \
    X(COLLATERAL_TAKEN, 0x2f, collateral_taken, 128 * 1024)                                                            \
    X(MARGINS_GET, 0x30, margins_get, 16 * 1024)                                                                       \
    X(MARGINS, 0x31, margins, 2 * 1024 * 1024)                                                                         \
    X(HISTORY_GET, 0x32, history_get, 64)                                                                              \
    X(HISTORY, 0x33, history, 4 * 1024 * 1024)                                                                         \
    X(EXPOSURES_GET, 0x36, exposures_get, 16)                                                                          \
    X(EXPOSURES, 0x37, exposures, 2 * 1024 * 1024)                                                                     \
    X(HEADS_GET, 0x3a, heads_get, 16)                                                                                  \
    X(HEADS, 0x3b, heads, 64 * 1024)                                                                                   \
    X(SALTS_GET, 0x3c, salts_get, 64)                                                                                  \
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
    X(INTRODUCE, 0x60, introduce, 64)                                                                                  \
    X(LOGIN, 0x61, login, 8 * 1024)                                                                                    \
    X(LOGGED_IN, 0x62, logged_in, 64)                                                                                  \
    X(LOGIN_GET, 0x63, login_get, 64)                                                                                  \
    X(VIEW_GET, 0x64, view_get, 16)                                                                                    \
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
    X(ENTRY_DETAILS, 0x89, entry_details, 2048)

enum message_type {
#define MESSAGE_ENUM(name, type, field, max) MESSAGE_##name = (type),
    MESSAGE_TABLE(MESSAGE_ENUM)
#undef MESSAGE_ENUM
};

size_t message_max(enum message_type type);       /* 0 for unknown types */
const char *message_name(enum message_type type); /* "begin" */

#endif
