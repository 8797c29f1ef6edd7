/* invitation: one word that tells a newcomer where a network is and how to recognise it.
 *
 *   enfilade:example.net@192.0.2.1:7600,c2.example.net:7600/ROOT_HASH
 *
 * It needs no quoting in a shell, so an IPv6 address has no brackets. It is not secret, but it must come from somebody
 * whom the newcomer trusts, because the hash decides which documents are believed. */
#ifndef ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_INVITATION_H
#define ENFILADE_ORCHESTRATOR_CLIENT_REMOTE_INVITATION_H

#include "common/documents/shelf.h"

#define INVITATION_ADDRESSES_MAX 4u
#define INVITATION_TEXT_MAX 512u /* with the final NUL */

struct invitation {
    name_text network;
    char addresses[INVITATION_ADDRESSES_MAX][64]; /* as in a roster */
    size_t address_count;                         /* at least one */
    uint8_t root_hash[HASH_LEN];
};

/* ERR_USAGE. The message does not repeat the text. */
MUST_CHECK int invitation_parse(const char *text, struct invitation *ret, struct err *err);
const char *invitation_print(const struct invitation *invitation, char ret[INVITATION_TEXT_MAX]); /* returns ret */
/* Names the shelf's newest root and the first nodes of its roster, configuration servers first. It leaves out the
 * revoked ones if the others are a majority. ERR_DOCUMENTS. */
MUST_CHECK int invitation_from_shelf(const struct shelf *s, struct invitation *ret, struct err *err);

#endif
