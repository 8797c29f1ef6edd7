/* secret_name: the names of secrets, and the envelope id that follows from a name.
 *
 * A name has 1 to SECRET_NAME_MAX characters. It consists of segments that are separated by single slashes. A segment
 * has the characters a-z 0-9 . _ - and starts with a letter or digit, so a name is also a safe relative path. */
#ifndef ENFILADE_DOCUMENTS_SECRET_NAME_H
#define ENFILADE_DOCUMENTS_SECRET_NAME_H

#include "common/documents/types.h"

#define SECRET_NAME_RULE                                                                                               \
    "a name has up to 128 of the characters a-z 0-9 . _ - and /, and each part begins with a letter or digit"

struct secret_name_fault {
    char text[64 + sizeof(SECRET_NAME_RULE)];
};

bool secret_name_is_valid(const char *name);
/* Says what is wrong with a name or prefix that was refused, and adds the rule. It quotes at most one character,
 * because the user may have typed a value in the name's place. */
struct secret_name_fault secret_name_fault(const char *name);
/* A prefix is empty, or a name followed by a slash. */
bool secret_name_is_prefix(const char *prefix);
/* The first bytes of TH("secret-name", network, owner, name). */
void secret_name_id(const char *network, const uint8_t owner[ED25519_PUBLIC_LEN], const char *name,
                    uint8_t ret[ENVELOPE_ID_LEN]);
/* Returns the owner with the longest prefix of the name, or NULL. */
const struct root_owner *secret_name_owner(const struct root_owner *owners, size_t count, const char *name);
const struct root_owner *root_owner_of(const struct root *root, const char *name); /* the same among a root's owners */
/* Returns the owner of exactly this prefix, or NULL. */
const struct root_owner *root_find_prefix(const struct root *root, const char *prefix);
bool root_owner_has_key(const struct root_owner *o, const uint8_t key[ED25519_PUBLIC_LEN]); /* false for NULL */

/* In GetDocuments, an envelope's name is ID for the newest generation. It may also be ID-GENERATION. */
void secret_name_want(const uint8_t id[ENVELOPE_ID_LEN], uint64_t generation /* 0: the newest */, name_text ret);
/* Returns false unless the name has the form ID-GENERATION. */
bool secret_name_parse_want(struct bytes name, uint8_t ret_id[ENVELOPE_ID_LEN], uint64_t *ret_generation);

#endif
