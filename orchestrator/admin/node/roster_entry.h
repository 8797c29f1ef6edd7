/* roster_entry: one node's entry for the roster, as a file that travels to the roster's signers.
 *
 * The file is the text of a roster with that node alone, so the roster's parser judges it. It
 * expired in 1970, so that signing it by mistake does nothing. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_NODE_ROSTER_ENTRY_H
#define ENFILADE_ORCHESTRATOR_ADMIN_NODE_ROSTER_ENTRY_H

#include "common/documents/shelf.h"
#include "common/net/identity.h"
#include "orchestrator/admin/node/node_command.h"

#define ROSTER_ENTRY_ADDRESSES_MAX 8 /* both as in a roster */
#define ROSTER_ENTRY_IDENTITY_MAX 8192
#define ROSTER_ENTRY_CHANGES_MAX 128

struct roster_entry { /* node points into it: never copy one */
    struct roster_node node;
    char addresses[ROSTER_ENTRY_ADDRESSES_MAX][64];
    uint8_t identity[ROSTER_ENTRY_IDENTITY_MAX];
};

void roster_entry_init(struct roster_entry *l, const struct roster_node *from); /* NULL: empty */
/* Takes the addresses and names that the order has. ERR_USAGE. */
MUST_CHECK int roster_entry_apply_options(struct roster_entry *l, const struct node_command *o, struct err *err);
/* ERR_CONFIG: no entry, or one of another network. */
MUST_CHECK int roster_entry_read(const char *path, const char *network, struct roster_entry *ret, struct err *err);
/* path NULL: only the fingerprint, which is the SHA-256 of the file. */
MUST_CHECK int roster_entry_write(struct roster_entry *l, const char *network, const char *path,
                                  char ret_fingerprint[2 * HASH_LEN + 1], struct err *err);

const struct roster_node *roster_entry_current(const struct shelf *s, const char *name); /* NULL */
/* Do they differ? ret_fields: " mirror addresses". */
bool roster_entry_differs(const struct roster_node *a, const struct roster_node *b,
                          char ret_fields[ROSTER_ENTRY_CHANGES_MAX]);
/* May this node have its name? Not if that is revoked, or stands for another log or other shares:
 * ERR_USAGE. */
MUST_CHECK int roster_entry_check_name(const struct shelf *s, const struct roster_node *n, struct err *err);

#endif
