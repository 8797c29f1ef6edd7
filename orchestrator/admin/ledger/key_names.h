/* key_names: finds the people behind keys and signatures, in the network's verified roots and policies. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KEY_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KEY_NAMES_H

#include "common/documents/shelf.h"

struct change_signatures;

struct signers {
    const char *names[NOTE_SIGNATURES_MAX]; /* borrowed from the shelf and the signed document; each occurs once */
    size_t count;
    const struct note_key *keys[NOTE_SIGNATURES_MAX]; /* likewise; a person's old and new key may both have signed */
    size_t key_count;
};

/* Returns the name of an owner or a team's member, or NULL. */
const char *key_names_owner(const struct shelf *s, const uint8_t key[ED25519_PUBLIC_LEN]);
/* Adds those who have signed `note`, which is a copy of d. Anybody can append a line with any name to a note, so each
 * signature is verified. */
void key_names_add_signers(const struct shelf *s, const struct document *d, struct bytes note, struct signers *to);
/* The same for a change. Anybody can write one with its own root, so the names come from the shelf. */
void key_names_add_change(const struct shelf *s, const struct change_signatures *signatures, struct signers *to);

#endif
