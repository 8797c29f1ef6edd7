/* shape: the tables of all messages. */
#include "proto/shape.h"
#include "proto/enfilade.pb-c.h"
#include "proto/request_ending.h"
#include "proto/salts_get.h"
#include <stddef.h>

/* Largest sizes in bytes. Who uses a field checks its exact length; these only bound what a stranger can send. */
#define HASH_MAX 32
#define NONCE_MAX 32
#define WORD_MAX 64 /* names, types, roles */
#define RELEASE_MAX 32
#define FACTOR_MAX 80
#define POINT_MAX 65 /* uncompressed P-256 */
#define ID_MAX 32    /* envelope, walk and denial ids */
#define KEY_MAX 128  /* a public key: raw, point or SPKI */
#define SEALED_MAX 72
#define TAG_MAX 40
#define SIGNATURE_MAX 64
#define SSHSIG_MAX 103 /* a person's signature in any form */
#define CERTIFICATE_MAX 4096
#define BODY_MAX 2048  /* a link body */
#define ENTRY_MAX 8192 /* a ledger entry */
#define SESSION_MAX 16
#define RECEIPT_MAX 16384
#define CHECKPOINT_MAX 8192
#define EVIDENCE_MAX (64 * 1024)
#define CHAIN_MAX (64 * 1024)
#define NOTE_MAX (1024 * 1024 + 16 * 1024)
#define TPM_MAX 4096 /* a TPMS_ATTEST, TPMT_SIGNATURE or TPMT_PUBLIC */
#define ANSWER_MAX 4096
#define OTHERS_MAX 31 /* envelopes of a chain after its first */
#define APPROVAL_MAX 4096
#define VOUCHERS_MAX (16 * 1024)
#define BINDINGS_LEN_MAX (32 * 64)
#define PCR_SIGNATURES_MAX (64 * 1024)
#define REASON_MAX 200
#define SIGNING_KEYS_LEN_MAX (256 * HASH_MAX)
#define ENDING_MAX (72 * 1024)
#define TOPIC_MAX 160
#define CURSOR_MAX 256
#define ITEM_MAX (3 * 1024 * 1024)
#define CHUNK_MAX (1024 * 1024)
#define DETAIL_MAX 256 /* addresses, expected and actual values */
#define TEXT_MAX 1024  /* sentences */

/* A connection below `level` does not carry the field. */
#define SINCE(level, s, m, kind, max, sub)                                                                             \
    {                                                                                                                  \
#m, SHAPE_##kind, offsetof(struct msg_##s, m), (max), (sub), (level)                                           \
    }
#define FIELD(s, m, kind, max, sub) SINCE(0, s, m, kind, max, sub)
#define B(s, m, max) FIELD(s, m, BYTES, max, NULL)
#define S(s, m, max) FIELD(s, m, STRING, max, NULL)
#define T(s, m) FIELD(s, m, TEXT, TEXT_MAX, NULL)
#define U(s, m) FIELD(s, m, U64, 0, NULL)
#define E(s, m) FIELD(s, m, ENUM, 0, NULL)
#define M(s, m, sub) FIELD(s, m, MESSAGE, 0, &shape_##sub)
#define L(s, m, sub, max) FIELD(s, m, LIST, max, &shape_##sub)

/* DEFINE(struct name, fields in order of their numbers…) */
#define DEFINE(s, ...)                                                                                                 \
    static const struct shape_field fields_##s[] = {__VA_ARGS__};                                                      \
    static const struct shape shape_##s = {&enfilade__##s##__descriptor, sizeof(struct msg_##s), fields_##s,           \
                                           sizeof(fields_##s) / sizeof(fields_##s[0])};

/* clang-format off */
DEFINE(document_version, S(document_version, type, WORD_MAX), S(document_version, name, WORD_MAX),
       U(document_version, version), B(document_version, hash, HASH_MAX))
DEFINE(note, B(note, text, NOTE_MAX))
DEFINE(link, B(link, body, BODY_MAX), B(link, entry, ENTRY_MAX), B(link, receipt, RECEIPT_MAX))
DEFINE(factor, S(factor, name, FACTOR_MAX))
DEFINE(evidence, S(evidence, format, WORD_MAX), B(evidence, data, EVIDENCE_MAX))
DEFINE(attest, L(attest, evidence, evidence, 8), L(attest, approvals, note, 32), S(attest, reason, REASON_MAX),
       U(attest, wait_ms), B(attest, vouchers, VOUCHERS_MAX), B(attest, bindings, BINDINGS_LEN_MAX),
       B(attest, pcr_signatures, PCR_SIGNATURES_MAX))
DEFINE(begin, S(begin, network, WORD_MAX), S(begin, node, WORD_MAX), B(begin, chain, CHAIN_MAX), U(begin, stage),
       U(begin, slot), B(begin, session_key, POINT_MAX), B(begin, client_nonce, NONCE_MAX), L(begin, links, link, 240),
       L(begin, versions, document_version, 64), B(begin, nonce, NONCE_MAX), M(begin, attest, attest),
       B(begin, opened_with, HASH_MAX))
DEFINE(nonce, B(nonce, nonce, NONCE_MAX), U(nonce, acknowledges))
static const struct shape shape_working = {&enfilade__working__descriptor, sizeof(struct msg_working), NULL, 0};
DEFINE(document_want, S(document_want, type, WORD_MAX), S(document_want, name, WORD_MAX), B(document_want, hash, HASH_MAX))
DEFINE(get_documents, L(get_documents, wants, document_want, 64))
DEFINE(documents, L(documents, notes, note, 2048))
DEFINE(challenge, B(challenge, nonce, NONCE_MAX), U(challenge, ttl_ms), L(challenge, factors, factor, 64),
       L(challenge, versions, document_version, 64))
DEFINE(need_documents, L(need_documents, wants, document_want, 64), U(need_documents, refused))
DEFINE(busy, U(busy, retry_after_ms))
DEFINE(release, M(release, link, link), B(release, answer, ANSWER_MAX))
DEFINE(deny, U(deny, code), B(deny, denial_id, ID_MAX), U(deny, retry_after_ms), U(deny, secret))
DEFINE(wrapped_tag, U(wrapped_tag, slot), B(wrapped_tag, tag, TAG_MAX))
DEFINE(answer, B(answer, share, SEALED_MAX), L(answer, tags, wrapped_tag, 16), B(answer, result, SEALED_MAX),
       B(answer, signature, 520), B(answer, other_shares, OTHERS_MAX * SEALED_MAX))
DEFINE(link_body, S(link_body, network, WORD_MAX), B(link_body, sid, HASH_MAX), B(link_body, eid, HASH_MAX),
       B(link_body, chain_hash, HASH_MAX), B(link_body, policy_hash, HASH_MAX), B(link_body, envelope_hash, HASH_MAX),
       U(link_body, generation), U(link_body, stage), U(link_body, slot), S(link_body, node, WORD_MAX),
       B(link_body, prevhash, HASH_MAX), L(link_body, factors, factor, 64), U(link_body, roster_version),
       U(link_body, status_version), U(link_body, issued_ms), U(link_body, not_after_ms))
DEFINE(frontier_item, S(frontier_item, node, WORD_MAX), U(frontier_item, size), B(frontier_item, root, HASH_MAX),
       B(frontier_item, note, CHECKPOINT_MAX))
DEFINE(approver, S(approver, name, WORD_MAX), B(approver, key, KEY_MAX), B(approver, text_hash, HASH_MAX),
       B(approver, signature, SSHSIG_MAX))
DEFINE(entry, E(entry, type), U(entry, index), U(entry, time_ms), B(entry, walk_id, ID_MAX), U(entry, code),
       B(entry, policy_hash, HASH_MAX), B(entry, evidence, HASH_MAX), B(entry, subject, HASH_MAX),
       B(entry, secret, HASH_MAX), B(entry, link_hash, HASH_MAX), B(entry, response_hash, HASH_MAX), U(entry, count),
       B(entry, document_hash, HASH_MAX), B(entry, root, HASH_MAX), L(entry, items, frontier_item, 64),
       U(entry, minimum), U(entry, size), S(entry, release, RELEASE_MAX), L(entry, approvers, approver, 16),
       L(entry, builds, document_version, 16))
DEFINE(tpm_pcr, U(tpm_pcr, index), B(tpm_pcr, value, HASH_MAX))
DEFINE(tpm_evidence, B(tpm_evidence, attest, TPM_MAX), B(tpm_evidence, signature, TPM_MAX), B(tpm_evidence, ak, TPM_MAX),
       L(tpm_evidence, pcrs, tpm_pcr, 24))
DEFINE(part, S(part, name, WORD_MAX), B(part, data, 128 * 1024))
DEFINE(piece, S(piece, format, WORD_MAX), L(piece, parts, part, 16))
DEFINE(pieces, L(pieces, pieces, piece, 1024))
DEFINE(collateral_list_get, S(collateral_list_get, after, WORD_MAX), B(collateral_list_get, unless, HASH_MAX))
DEFINE(collateral_label, S(collateral_label, name, WORD_MAX), U(collateral_label, serial), U(collateral_label, issued_ms),
       U(collateral_label, expires_ms), U(collateral_label, size))
DEFINE(collateral_list, B(collateral_list, digest, HASH_MAX), L(collateral_list, labels, collateral_label, 1024))
DEFINE(collateral_name, S(collateral_name, name, WORD_MAX))
DEFINE(collateral_get, L(collateral_get, names, collateral_name, 64))
DEFINE(collateral, L(collateral, items, piece, 64))
DEFINE(collateral_outcome, U(collateral_outcome, is_new), U(collateral_outcome, code), T(collateral_outcome, text))
DEFINE(collateral_taken, L(collateral_taken, outcomes, collateral_outcome, 64))
DEFINE(status_get, U(status_get, without_secrets))
DEFINE(counter, S(counter, name, WORD_MAX), U(counter, value))
DEFINE(status, S(status, network, WORD_MAX), S(status, node, WORD_MAX), S(status, role, WORD_MAX),
       S(status, version, WORD_MAX), U(status, uptime_ms), S(status, token, WORD_MAX), U(status, tree_size),
       B(status, root_hash, HASH_MAX), L(status, documents, document_version, 2048), L(status, counters, counter, 256),
       T(status, ledger), T(status, refuses), U(status, status_expires_ms))
DEFINE(explain_get, B(explain_get, denial_id, ID_MAX))
DEFINE(factor_result, S(factor_result, name, FACTOR_MAX), U(factor_result, met), S(factor_result, expected, DETAIL_MAX),
       S(factor_result, actual, DETAIL_MAX))
DEFINE(explain, B(explain, denial_id, ID_MAX), U(explain, time_ms), U(explain, code), S(explain, device, DETAIL_MAX),
       S(explain, address, DETAIL_MAX), T(explain, text), U(explain, stage), U(explain, slot), U(explain, entry_index),
       L(explain, factors, factor_result, 64), B(explain, walk_id, ID_MAX))
DEFINE(entries_get, U(entries_get, from), U(entries_get, count))
DEFINE(entry_bytes, B(entry_bytes, entry, ENTRY_MAX))
DEFINE(hash, B(hash, hash, HASH_MAX))
DEFINE(entries, U(entries, from), L(entries, entries, entry_bytes, 4096), B(entries, checkpoint, CHECKPOINT_MAX),
       L(entries, range, hash, 63))
DEFINE(token_peer, U(token_peer, slot), S(token_peer, node, WORD_MAX), B(token_peer, point, POINT_MAX),
       B(token_peer, link_hash, HASH_MAX))
DEFINE(token_share, B(token_share, envelope_id, ID_MAX), U(token_share, generation), B(token_share, point, POINT_MAX),
       B(token_share, sealed, SEALED_MAX), B(token_share, mlkem, 1088))
DEFINE(token_quote, B(token_quote, evidence, 16 * 1024), B(token_quote, kem_hash, HASH_MAX),
       B(token_quote, nonce, NONCE_MAX), B(token_quote, exporter, HASH_MAX), B(token_quote, client_leaf_hash, HASH_MAX),
       B(token_quote, server_key_hash, HASH_MAX), B(token_quote, bindings, BINDINGS_LEN_MAX))
DEFINE(token_approval, B(token_approval, key, KEY_MAX), B(token_approval, text, APPROVAL_MAX), B(token_approval, signature, SSHSIG_MAX))
DEFINE(token_release, U(token_release, id), B(token_release, owner, KEY_MAX), S(token_release, policy_name, WORD_MAX),
       B(token_release, envelope_id, ID_MAX), U(token_release, generation), U(token_release, stage),
       U(token_release, slot), B(token_release, point, POINT_MAX), B(token_release, sealed, SEALED_MAX),
       B(token_release, session_key, POINT_MAX), B(token_release, client_key_hash, HASH_MAX),
       B(token_release, client_nonce, NONCE_MAX), B(token_release, chain, CHAIN_MAX),
       B(token_release, prevhash, HASH_MAX), B(token_release, link_hash, HASH_MAX),
       L(token_release, previous, token_peer, 16), L(token_release, next, token_peer, 16),
       U(token_release, tag_profile), B(token_release, pin, HASH_MAX), U(token_release, is_bound),
       L(token_release, templates, factor, 8), B(token_release, mlkem, 1088), B(token_release, seal, POINT_MAX),
       B(token_release, kem, POINT_MAX), B(token_release, own_peers, 16 * POINT_MAX),
       L(token_release, others, token_share, OTHERS_MAX), M(token_release, quote, token_quote),
       L(token_release, approvals, token_approval, 16))
DEFINE(grant_record, B(grant_record, prevhash, HASH_MAX), U(grant_record, entry_index), U(grant_record, not_after_ms),
       U(grant_record, reissues), B(grant_record, link_body, BODY_MAX), B(grant_record, answer, ANSWER_MAX))
DEFINE(token_answer, U(token_answer, id), B(token_answer, answer, ANSWER_MAX))
DEFINE(token_sign, U(token_sign, id), U(token_sign, size), B(token_sign, root, HASH_MAX))
DEFINE(token_signature, U(token_signature, id), B(token_signature, signature, SIGNATURE_MAX))
DEFINE(token_leaf, U(token_leaf, id), B(token_leaf, spki, KEY_MAX), U(token_leaf, not_before_ms), U(token_leaf, not_after_ms),
       S(token_leaf, address, DETAIL_MAX))
DEFINE(token_certificate, U(token_certificate, id), B(token_certificate, certificate, CERTIFICATE_MAX))
DEFINE(token_public_get, U(token_public_get, id), U(token_public_get, with_unprotected),
       U(token_public_get, only_workers))
DEFINE(token_public, U(token_public, id), B(token_public, identity, CERTIFICATE_MAX), B(token_public, kem, KEY_MAX),
       B(token_public, seal, KEY_MAX), B(token_public, peer, KEY_MAX), B(token_public, log, KEY_MAX),
       B(token_public, mirror, KEY_MAX), U(token_public, profile), U(token_public, tag_profile),
       B(token_public, unprotected, 256 * HASH_MAX), B(token_public, next_keys, 3 * POINT_MAX),
       U(token_public, workers), T(token_public, counts_fault), B(token_public, signing_keys, SIGNING_KEYS_LEN_MAX),
       U(token_public, tpm_check))
DEFINE(token_failure, U(token_failure, id), U(token_failure, code), T(token_failure, text))
DEFINE(token_died, U(token_died, id))
DEFINE(token_cosign, U(token_cosign, id), S(token_cosign, origin, DETAIL_MAX), U(token_cosign, size),
       B(token_cosign, root, HASH_MAX), U(token_cosign, time_s))
DEFINE(token_party, U(token_party, slot), S(token_party, node, WORD_MAX), B(token_party, seal, POINT_MAX),
       B(token_party, mlkem_hash, HASH_MAX), B(token_party, mlkem, 1184))
DEFINE(token_parcel, B(token_parcel, nonce, NONCE_MAX), B(token_parcel, wrapped, SEALED_MAX), B(token_parcel, encapsulated, 1088))
DEFINE(token_repair, U(token_repair, id), U(token_repair, step), U(token_repair, is_query), B(token_repair, owner, KEY_MAX),
       S(token_repair, policy_name, WORD_MAX), B(token_repair, envelope_id, ID_MAX), U(token_repair, generation),
       U(token_repair, stage), B(token_repair, pin, HASH_MAX), U(token_repair, is_bound), S(token_repair, operation, WORD_MAX),
       S(token_repair, template_name, WORD_MAX), S(token_repair, replaced, WORD_MAX), M(token_repair, successor, token_party),
       L(token_repair, helpers, token_party, 16), B(token_repair, point, POINT_MAX), B(token_repair, sealed, SEALED_MAX),
       B(token_repair, encapsulated, 1088), L(token_repair, parcels, token_parcel, 16), B(token_repair, commitment, HASH_MAX),
       U(token_repair, commitment_slot))
DEFINE(repair_consent, S(repair_consent, replaced, WORD_MAX), S(repair_consent, successor, WORD_MAX), U(repair_consent, given_ms))
DEFINE(token_repaired, U(token_repaired, id), L(token_repaired, parcels, token_parcel, 16),
       B(token_repaired, point, POINT_MAX), B(token_repaired, sealed, SEALED_MAX),
       B(token_repaired, encapsulated, 1088), U(token_repaired, is_verified), B(token_repaired, commitment, HASH_MAX),
       U(token_repaired, consent_ms), L(token_repaired, consents, repair_consent, REPAIR_CONSENTS_MAX))
DEFINE(gossip_hello, S(gossip_hello, network, WORD_MAX), S(gossip_hello, node, WORD_MAX), S(gossip_hello, to, WORD_MAX))
DEFINE(gossip_nonce, B(gossip_nonce, nonce, NONCE_MAX))
DEFINE(gossip_proof, B(gossip_proof, nonce, NONCE_MAX), B(gossip_proof, leaf, CERTIFICATE_MAX),
       B(gossip_proof, signature, KEY_MAX))
DEFINE(gossip_session, B(gossip_session, session, SESSION_MAX), S(gossip_session, release, RELEASE_MAX))
DEFINE(segment, B(segment, session, SESSION_MAX), S(segment, author, WORD_MAX), U(segment, from),
       L(segment, entries, entry_bytes, 4096), L(segment, proof, hash, 63), B(segment, note, CHECKPOINT_MAX),
       B(segment, confirmed, CHECKPOINT_MAX), L(segment, range, hash, 63), U(segment, is_spare), U(segment, named_size))
DEFINE(segment_answer, U(segment_answer, result), U(segment_answer, size), B(segment_answer, cosignature, SEALED_MAX),
       U(segment_answer, retry_after_ms))
DEFINE(segment_get, B(segment_get, session, SESSION_MAX), S(segment_get, author, WORD_MAX), U(segment_get, from),
       B(segment_get, names, NAMES_WINDOW / 8), U(segment_get, former))
DEFINE(frontier, B(frontier, session, SESSION_MAX), S(frontier, after, WORD_MAX), U(frontier, with_notes),
       L(frontier, items, frontier_item, 1024))
DEFINE(frontier_answer, L(frontier_answer, items, frontier_item, 1024), S(frontier_answer, next, WORD_MAX))
DEFINE(proof_get, B(proof_get, session, SESSION_MAX), S(proof_get, author, WORD_MAX), U(proof_get, index),
       U(proof_get, size))
DEFINE(proof, B(proof, leaf, HASH_MAX), L(proof, path, hash, 63), B(proof, note, CHECKPOINT_MAX))
DEFINE(fork_push, B(fork_push, session, SESSION_MAX), B(fork_push, fork, 24 * 1024))
DEFINE(peer_state_get, B(peer_state_get, session, SESSION_MAX), B(peer_state_get, tags, 256 * 16))
DEFINE(peer_state, U(peer_state, fault), B(peer_state, granted, 256 * 24))
DEFINE(gossip_ok, U(gossip_ok, result))
DEFINE(fork, S(fork, author, WORD_MAX), B(fork, note_a, CHECKPOINT_MAX), B(fork, note_b, CHECKPOINT_MAX),
       U(fork, index), B(fork, leaf_a, HASH_MAX), B(fork, leaf_b, HASH_MAX), L(fork, path_a, hash, 63),
       L(fork, path_b, hash, 63))
static const struct shape shape_audit_get = {&enfilade__audit_get__descriptor, sizeof(struct msg_audit_get), NULL, 0};
DEFINE(audit_peer, S(audit_peer, node, WORD_MAX), S(audit_peer, state, WORD_MAX), U(audit_peer, size),
       U(audit_peer, held), U(audit_peer, cosigned), U(audit_peer, seen_ms), S(audit_peer, text, DETAIL_MAX),
       U(audit_peer, acked), FIELD(audit_peer, no_cosign, TEXT, DETAIL_MAX, NULL))
DEFINE(audit_time, U(audit_time, ms), U(audit_time, count))
DEFINE(audit, U(audit, size), U(audit, signed_size), U(audit, confirmed_size), U(audit, mirrors), U(audit, quorum),
       S(audit, state, WORD_MAX), L(audit, peers, audit_peer, 1000), U(audit, minimum),
       L(audit, figures, counter, 256), L(audit, confirm_ms, audit_time, 256), L(audit, hold_ms, audit_time, 256))
DEFINE(log_get, S(log_get, author, WORD_MAX), U(log_get, from), U(log_get, count))
DEFINE(subtrees_get, S(subtrees_get, author, WORD_MAX), U(subtrees_get, from), U(subtrees_get, to))
DEFINE(subtrees, B(subtrees, hashes, 4096), B(subtrees, confirmed, CHECKPOINT_MAX), U(subtrees, reset_index))
static const struct shape shape_forks_get = {&enfilade__forks_get__descriptor, sizeof(struct msg_forks_get), NULL, 0};
DEFINE(fork_bytes, B(fork_bytes, fork, 24 * 1024))
DEFINE(forks, L(forks, forks, fork_bytes, 128))
static const struct shape shape_endings_get = {&enfilade__endings_get__descriptor, sizeof(struct msg_endings_get), NULL, 0};
DEFINE(ending, S(ending, type, WORD_MAX), S(ending, name, WORD_MAX), U(ending, version), U(ending, expires_ms))
DEFINE(endings, L(endings, endings, ending, 2048))
DEFINE(health_get, U(health_get, only_issuers), S(health_get, users_of, WORD_MAX))
DEFINE(health_peer, S(health_peer, node, WORD_MAX), U(health_peer, level), S(health_peer, release, RELEASE_MAX))
DEFINE(health_line, T(health_line, text))
DEFINE(closure, S(closure, policy, WORD_MAX), S(closure, template_name, WORD_MAX), U(closure, stage), T(closure, cause),
       U(closure, awaits_enrolment))
DEFINE(refusal, S(refusal, policy, WORD_MAX), T(refusal, cause), S(refusal, workload, WORD_MAX), U(refusal, is_unverified))
DEFINE(log_copy, S(log_copy, node, WORD_MAX), U(log_copy, size), U(log_copy, keeps_names), U(log_copy, from), U(log_copy, to),
       U(log_copy, missing), U(log_copy, is_late), U(log_copy, gap))
DEFINE(health, U(health, level), U(health, network_level), L(health, peers, health_peer, 1000), U(health, bears),
       U(health, lacks), T(health, bears_why), T(health, unconfirmed), U(health, left_out_count),
       L(health, left_out, health_line, 64), L(health, in_host, health_line, 1000), T(health, no_cosign),
       L(health, closures, closure, 1024), L(health, refusals, refusal, 256), B(health, issuers, 20000 * 48),
       U(health, set_aside_count), L(health, set_aside, health_line, 64), B(health, users, 20000 * 41),
       L(health, copies, log_copy, LOG_COPIES_MAX), B(health, signing_keys, SIGNING_KEYS_LEN_MAX),
       U(health, lists_signing_keys), U(health, tpm_check), U(health, has_stale_tpm_list),
       U(health, verifies_approvals))
DEFINE(margins_get, L(margins_get, lost, health_line, 128), B(margins_get, seal, POINT_MAX))
DEFINE(margin, B(margin, owner, KEY_MAX), B(margin, id, ID_MAX), U(margin, generation), S(margin, operation, WORD_MAX),
       U(margin, bears), U(margin, lacks), L(margin, lost, health_line, 16))
DEFINE(margins, L(margins, margins, margin, 1024))
static const struct shape shape_exposures_get = {&enfilade__exposures_get__descriptor, sizeof(struct msg_exposures_get), NULL, 0};
DEFINE(exposure, B(exposure, owner, KEY_MAX), T(exposure, owner_name), B(exposure, id, ID_MAX), U(exposure, generation),
       U(exposure, newest), S(exposure, operation, WORD_MAX), S(exposure, policy, WORD_MAX), S(exposure, use, WORD_MAX),
       B(exposure, key_id, HASH_MAX), U(exposure, has_templates))
DEFINE(exposures, L(exposures, envelopes, exposure, 1024), L(exposures, keys, exposure, 1024),
       B(exposures, unprotected, 256 * HASH_MAX), U(exposures, is_cut), U(exposures, token_code))
DEFINE(pending, U(pending, until_ms), L(pending, approvals, note, 32), U(pending, again))
DEFINE(await, B(await, sid, HASH_MAX), U(await, stage))
DEFINE(watch, B(watch, key, KEY_MAX), U(watch, expires_ms), B(watch, signature, SSHSIG_MAX))
DEFINE(request, B(request, chain, 16 * 1024), U(request, stage), B(request, eid, HASH_MAX),
       B(request, device_key, HASH_MAX), B(request, client_nonce, NONCE_MAX), S(request, device, WORD_MAX),
       B(request, address, 16), S(request, from, WORD_MAX), S(request, reason, REASON_MAX), U(request, until_ms),
       U(request, is_guest), U(request, is_awaited), B(request, caller, 2048), U(request, ending), U(request, ended_ms))
DEFINE(uses, B(uses, standing, HASH_MAX), U(uses, count))
DEFINE(board, L(board, requests, request, 256), L(board, notes, note, 512), L(board, uses, uses, 512),
       L(board, ended, request, BOARD_ENDED_MAX))
DEFINE(post, B(post, note, APPROVAL_MAX))
DEFINE(posted, U(posted, code), T(posted, text))
static const struct shape shape_heads_get = {&enfilade__heads_get__descriptor, sizeof(struct msg_heads_get), NULL, 0};
DEFINE(heads, B(heads, newest, CHECKPOINT_MAX), B(heads, confirmed, CHECKPOINT_MAX), B(heads, witnessed, 2 * CHECKPOINT_MAX),
       B(heads, witnesses, CHECKPOINT_MAX))
DEFINE(salts_get, U(salts_get, from), U(salts_get, with_inputs), U(salts_get, with_details),
       B(salts_get, secret_id, ID_MAX), S(salts_get, author, WORD_MAX))
DEFINE(salt, U(salt, index), B(salt, salt, HASH_MAX), B(salt, approvals, 16 * APPROVAL_MAX),
       B(salt, input, CHAIN_MAX + 2 * BODY_MAX), B(salt, details, BODY_MAX), S(salt, holders, HOLDERS_MAX_LEN),
       B(salt, ending, ENDING_MAX))
DEFINE(request_ending, U(request_ending, ending), S(request_ending, reason, REASON_MAX),
       L(request_ending, approvers, approver, REQUEST_ENDING_ANSWERS_MAX), B(request_ending, notes, REQUEST_ENDING_ANSWERS_MAX * APPROVAL_MAX))
DEFINE(entry_details, B(entry_details, owner, HASH_MAX), B(entry_details, id, ID_MAX),
       S(entry_details, name, DETAIL_MAX), U(entry_details, version), S(entry_details, operation, WORD_MAX),
       S(entry_details, device, WORD_MAX), B(entry_details, device_key, HASH_MAX), T(entry_details, subject),
       S(entry_details, action, WORD_MAX), S(entry_details, signer, 200), S(entry_details, address, WORD_MAX),
       L(entry_details, evidence, health_line, 8), S(entry_details, type, WORD_MAX), U(entry_details, stage))
DEFINE(salts, L(salts, salts, salt, 4096), S(salts, author, WORD_MAX))
DEFINE(names, L(names, salts, salt, NAMES_WINDOW))
DEFINE(denials_get, B(denials_get, after, ID_MAX))
DEFINE(denials, L(denials, records, note, 1024))
DEFINE(history_get, U(history_get, skip))
DEFINE(held_log, S(held_log, node, WORD_MAX), U(held_log, size))
DEFINE(history, L(history, logs, held_log, 4096), L(history, rosters, note, 64))
DEFINE(key_input, B(key_input, link_body, BODY_MAX), B(key_input, device_key, HASH_MAX), B(key_input, client_nonce, NONCE_MAX),
       B(key_input, chain, CHAIN_MAX))
DEFINE(introduce, B(introduce, root_hash, HASH_MAX))
DEFINE(login, B(login, key, KEY_MAX), U(login, expires_ms), B(login, signature, KEY_MAX),
       B(login, leaf, CERTIFICATE_MAX))
DEFINE(logged_in, U(logged_in, rights))
DEFINE(login_get, B(login_get, key_hash, HASH_MAX))
DEFINE(view_get, U(view_get, is_selective), L(view_get, policies, health_line, 64), S(view_get, containing, DETAIL_MAX),
       T(view_get, signer_state))
DEFINE(signer, T(signer, name), U(signer, level), T(signer, fault))
DEFINE(view, L(view, documents, document_version, 2052), U(view, is_catching_up), U(view, time_ms),
       B(view, items_digest, HASH_MAX), S(view, signer, WORD_MAX), L(view, signers, signer, 16))
DEFINE(publish, L(publish, notes, note, 2048))
DEFINE(published, L(published, outcomes, posted, 2048))
DEFINE(secrets_get, B(secrets_get, owner, KEY_MAX), B(secrets_get, id, ID_MAX), B(secrets_get, after, CURSOR_MAX),
       U(secrets_get, all_versions), S(secrets_get, prefix, 128), U(secrets_get, in_chunks),
       B(secrets_get, known, SECRETS_CHUNKS_MAX * SECRETS_DIGEST_LEN), U(secrets_get, set_aside),
       U(secrets_get, layouts), S(secrets_get, policy, WORD_MAX))
DEFINE(secret_version, B(secret_version, owner, KEY_MAX), B(secret_version, id, ID_MAX), U(secret_version, generation),
       B(secret_version, hash, HASH_MAX), B(secret_version, repairs, HASH_MAX), U(secret_version, origin),
       U(secret_version, delete_ms))
DEFINE(secrets, L(secrets, versions, secret_version, 1024), B(secrets, next, CURSOR_MAX),
       L(secrets, records, secret_version, 1024), L(secrets, chunks, note, SECRETS_CHUNKS_MAX),
       B(secrets, unchanged, SECRETS_CHUNKS_MAX / 8))
DEFINE(reserve, B(reserve, owner, KEY_MAX), B(reserve, id, ID_MAX), U(reserve, version), B(reserve, attempt, NONCE_MAX),
       U(reserve, root_version), U(reserve, roster_version), U(reserve, fence),
       B(reserve, more_ids, (RESERVE_IDS_MAX - 1) * 16))
DEFINE(reserved, U(reserved, code), U(reserved, highest))
DEFINE(lease, B(lease, holder, NONCE_MAX), S(lease, name, WORD_MAX), U(lease, duration_ms))
DEFINE(leased, U(leased, code), S(leased, name, WORD_MAX), U(leased, left_ms))
DEFINE(item, S(item, topic, TOPIC_MAX), B(item, body, ITEM_MAX), L(item, readers, hash, 256), U(item, expires_ms),
       B(item, author, KEY_MAX), B(item, hash, HASH_MAX))
DEFINE(item_put, M(item_put, item, item))
DEFINE(items_get, S(items_get, prefix, TOPIC_MAX), B(items_get, after, CURSOR_MAX), U(items_get, with_bodies),
       U(items_get, without_finished))
DEFINE(items, L(items, items, item, 256), B(items, next, CURSOR_MAX))
DEFINE(item_delete, S(item_delete, topic, TOPIC_MAX), B(item_delete, hash, HASH_MAX))
DEFINE(feed_get, B(feed_get, cursor, CURSOR_MAX), U(feed_get, wait_ms), B(feed_get, reservations_after, CURSOR_MAX))
DEFINE(feed, L(feed, current, document_version, 2048), L(feed, envelopes, secret_version, 1024),
       B(feed, cursor, CURSOR_MAX), U(feed, has_more), L(feed, records, secret_version, 1024),
       L(feed, reservations, secret_version, 1024))
DEFINE(payload_put, B(payload_put, hash, HASH_MAX), U(payload_put, length), U(payload_put, offset),
       B(payload_put, data, CHUNK_MAX), B(payload_put, owner, KEY_MAX))
DEFINE(payload_get, B(payload_get, envelope_hash, HASH_MAX), U(payload_get, offset), U(payload_get, length))
DEFINE(payload, U(payload, stored), B(payload, data, CHUNK_MAX))
DEFINE(repair_slot, B(repair_slot, envelope_hash, HASH_MAX), U(repair_slot, stage), U(repair_slot, slot), U(repair_slot, is_skipped),
       L(repair_slot, parcels, token_parcel, 16), B(repair_slot, set_aside, NOTE_MAX))
DEFINE(repair_proof, S(repair_proof, node, WORD_MAX), B(repair_proof, entry, ENTRY_MAX), B(repair_proof, receipt, RECEIPT_MAX))
DEFINE(repair_ask, U(repair_ask, step), S(repair_ask, replaced, WORD_MAX), S(repair_ask, successor, WORD_MAX),
       L(repair_ask, members, factor, 16), L(repair_ask, slots, repair_slot, REPAIR_SLOTS_MAX), L(repair_ask, proofs, repair_proof, 16))
DEFINE(repair_result, U(repair_result, code), T(repair_result, text), L(repair_result, parcels, token_parcel, 16),
       B(repair_result, point, POINT_MAX), B(repair_result, sealed, SEALED_MAX), B(repair_result, encapsulated, 1088),
       B(repair_result, commitment, HASH_MAX))
DEFINE(repair_answer, L(repair_answer, results, repair_result, REPAIR_SLOTS_MAX), M(repair_answer, proof, repair_proof),
       L(repair_answer, consents, repair_consent, REPAIR_CONSENTS_MAX))
static const struct shape shape_payloads_get = {&enfilade__payloads_get__descriptor, sizeof(struct msg_payloads_get), NULL, 0};
DEFINE(payloads, B(payloads, held, ITEM_MAX), B(payloads, lacking, ITEM_MAX))
/* clang-format on */

static const struct {
    enum message_type type;
    const struct shape *shape;
} table[] = {
#define ROW(name, type, field, max) {MESSAGE_##name, &shape_##field},
    MESSAGE_TABLE(ROW)
#undef ROW
};
#define TABLE_COUNT (sizeof(table) / sizeof(table[0]))

const struct shape *shape_find(enum message_type type)
{
    for (size_t i = 0; i < TABLE_COUNT; i++)
        if (table[i].type == type)
            return table[i].shape;
    return NULL;
}
