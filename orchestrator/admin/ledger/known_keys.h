/* known_keys: lists the keys that people and signers have had, and tells apart those that have the same name.
 *
 * The replacement of a stolen key keeps its name, so the name alone does not say whether the thief has signed. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KNOWN_KEYS_H
#define ENFILADE_ORCHESTRATOR_ADMIN_LEDGER_KNOWN_KEYS_H

#include "orchestrator/admin/ledger/history.h"
#include "orchestrator/cli/description.h"

struct known_key {
    struct note_key key;
    uint64_t since_ms; /* the date of the oldest document here that lists it */
    bool is_current;   /* the newest root gives it a role or has it in a team */
};

struct known_keys {
    struct known_key *at; /* sorted by name and key, without repeats */
    size_t count;
};

/* Takes the keys of all roots that the history has, and the owners of its policies. */
void known_keys_init(struct known_keys *k, const struct history *h);
void known_keys_done(struct known_keys *k);

/* Returns the number of keys with this name, which begin at *ret_first. */
size_t known_keys_find(const struct known_keys *k, const char *name, const struct known_key **ret_first);
/* Returns the name. If several keys have it, "(former key 1f2e3d4c)" or "(current key ...)" follows, with the id that
 * is in the key's text. `public` is NULL if it is not known which of them is meant. */
struct description known_keys_label(const struct known_keys *k, const char *name, const uint8_t *public);

#endif
