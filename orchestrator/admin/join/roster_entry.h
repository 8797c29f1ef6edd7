/* roster_entry: one node's entry for the roster, as a file that waits to be admitted.
 *
 * The file is the text of a roster with only that node, so the roster's parser validates it. It expired in 1970, so
 * signing it by mistake has no effect. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ROSTER_ENTRY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_JOIN_ROSTER_ENTRY_H

#include "common/crypto/mlkem.h"
#include "common/documents/shelf.h"
#include "common/net/identity.h"
#include "orchestrator/admin/join/node_command.h"

#define ROSTER_ENTRY_ADDRESSES_MAX 8 /* this limit and the next are those of a roster */
#define ROSTER_ENTRY_IDENTITY_MAX 8192
#define ROSTER_ENTRY_CHANGES_MAX 128

struct roster_entry { /* `node` points into this struct, so never copy one */
    struct roster_node node;
    char addresses[ROSTER_ENTRY_ADDRESSES_MAX][64];
    uint8_t identity[ROSTER_ENTRY_IDENTITY_MAX];
    uint8_t mlkem[MLKEM_PUBLIC_LEN];
};

/* Copies the node `from`, or makes an empty entry if that is NULL. */
void roster_entry_init(struct roster_entry *l, const struct roster_node *from);
/* Copies the ML-KEM key of `from`, if it has one. */
void roster_entry_keep_mlkem(struct roster_entry *l, const struct roster_node *from);
/* Applies the addresses and names from the command's options. ERR_USAGE. */
MUST_CHECK int roster_entry_apply_options(struct roster_entry *l, const struct node_command *o, struct err *err);
/* ERR_CONFIG: the file is not an entry, or belongs to another network. */
MUST_CHECK int roster_entry_read(const char *path, const char *network, struct roster_entry *ret, struct err *err);
MUST_CHECK int roster_entry_write(struct roster_entry *l, const char *network, const char *path, struct err *err);

const struct roster_node *roster_entry_current(const struct shelf *s, const char *name); /* NULL if not listed */
/* Do the entries differ? ret_fields gets the fields that do, as in " mirror addresses". */
bool roster_entry_differs(const struct roster_node *a, const struct roster_node *b,
                          char ret_fields[ROSTER_ENTRY_CHANGES_MAX]);
bool roster_entry_is_listed(const struct roster_node *listed, const struct roster_node *n); /* `listed` may be NULL */
/* Does the file have the certificate of this node's identity? */
bool roster_entry_has_identity(const struct roster_node *n, const char *path);
/* Do the entries have a set of the keys kem, seal and peer in common? */
bool roster_entry_shares_keys(const struct roster_node *a, const struct roster_node *b);
/* ERR_USAGE if the node's name is revoked, or is listed with other keys for its log or shares. In a network that was
 * restored, the keys for the shares may differ. */
MUST_CHECK int roster_entry_check_name(const struct shelf *s, const struct roster_node *n, struct err *err);

#endif
