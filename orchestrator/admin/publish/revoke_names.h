/* revoke_names: turns what a person names into the revocations of the next status. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_REVOKE_NAMES_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_REVOKE_NAMES_H

#include "orchestrator/admin/publish/renew.h"

enum revoke_kind {
    REVOKE_WORKLOAD, /* a device's id */
    REVOKE_NODE,
    REVOKE_APPROVER, /* every key that a policy has under this name, or one whole key */
    REVOKE_SIGNER,   /* of builds or issuer keys: its name or its whole key */
    REVOKE_BUILD,    /* NAME@VERSION */
    REVOKE_STANDING, /* the hash of a standing approval */
    REVOKE_PCR11,    /* a value in hex, or a file from `systemd-measure sign` */
    REVOKE_MEMBER,   /* a holder or writer of a team: its name or its whole key */
    REVOKE_KIND_COUNT
};

/* Adds the revocation to `changes`, which borrows the name. A name must occur in a document, so that a typing error
 * does not go unnoticed; renew_status checks that for workloads and nodes. Errors: ERR_USAGE, ERR_NOT_FOUND,
 * ERR_CONFIG, ERR_IO. */
MUST_CHECK int revoke_names_add(const struct shelf *s, enum revoke_kind kind, const char *name,
                                struct renew_changes *changes, struct err *err);
/* Returns whether a document has this name for something of this kind. No document lists standing approvals or values
 * of PCR 11. */
bool revoke_names_is_known(const struct shelf *s, enum revoke_kind kind, const char *name);
/* The same, but the names of people's keys may be given without the network's, as in the network file. */
bool revoke_names_has_meaning(const struct shelf *s, enum revoke_kind kind, const char *name);

#endif
