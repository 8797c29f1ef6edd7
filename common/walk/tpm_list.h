/* tpm_list: reads the flat list of what tokend's checks demand for each policy.
 *
 * The file also holds the documents from which the list was made, so that one rename replaces both. Numbers are
 * big-endian, and names are padded with zeros.
 *
 *   file     TPM_LIST_MAGIC, the list as a section, the documents as a section (shelf_bundle.h)
 *   section  u64 length, the bytes, their SHA-256
 *   list     u64 made_ms, u64 the status's version, u32 length, the root's note, u32 keys, u32 policies,
 *            each key, each policy, u32 length, each rule for approvals (approval_rule.h). Release 0.10 wrote no rules
 *            and no length.
 *   key      [32] SHA-256 of the TPMT_PUBLIC, [64] the workload's name; in the order of the hashes
 *   policy   [64] its name, u8 tpm_list_kind, a bit for each key, beginning with the lowest bit of the first byte
 *
 * All results are views into the file's bytes. */
#ifndef ENFILADE_WALK_TPM_LIST_H
#define ENFILADE_WALK_TPM_LIST_H

#include "common/crypto/hash.h"

#define TPM_LIST_MAGIC "enfilade: tpm-list/v1\n"
#define TPM_LIST_FILE_MAX ((size_t)1 << 30)
#define TPM_LIST_NAME_LEN 64u
#define TPM_LIST_KEY_LEN (HASH_LEN + TPM_LIST_NAME_LEN)

enum tpm_list_kind {
    TPM_LIST_MISSING, /* The status names the policy, but it was not among the documents. Nothing is released. */
    TPM_LIST_UNCHECKED,
    TPM_LIST_CHECKED,
};

struct tpm_list {
    uint64_t made_ms, status_version;
    struct bytes root;
    uint32_t key_count, policy_count;
    struct bytes keys, policies, rules;
    bool has_rules; /* without them, the list is good only for making its successor */
};

struct tpm_list_policy {
    struct bytes name, bits;
    enum tpm_list_kind kind;
};

/* Each verifies only its own section. ERR_INTEGRITY. */
MUST_CHECK int tpm_list_parse(struct bytes file, struct tpm_list *ret);
MUST_CHECK int tpm_list_documents(struct bytes file, struct bytes *ret);

struct bytes tpm_list_name_at(const uint8_t padded[TPM_LIST_NAME_LEN]);
struct tpm_list_policy tpm_list_policy_at(const struct tpm_list *l, size_t index);
struct bytes tpm_list_key_at(const struct tpm_list *l, size_t index);
struct bytes tpm_list_workload_at(const struct tpm_list *l, size_t index);
bool tpm_list_admits_at(const struct tpm_list_policy *p, size_t key_index);

/* A policy without a row has the kind TPM_LIST_MISSING. */
struct tpm_list_policy tpm_list_find(const struct tpm_list *l, struct bytes policy_name);
bool tpm_list_admits(const struct tpm_list *l, const struct tpm_list_policy *p, const uint8_t key_hash[HASH_LEN]);
struct bytes tpm_list_workload_of(const struct tpm_list *l, const uint8_t key_hash[HASH_LEN]); /* or no bytes */

#endif
