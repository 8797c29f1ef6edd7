/* lookup_signature: tests a raw signature against what a token key was asked to sign. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LOOKUP_SIGNATURE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_AUDIT_LOOKUP_SIGNATURE_H

#include "orchestrator/admin/ledger/walk_history.h"

struct lookup_signature { /* zero it before the first use */
    struct buf file;
    struct buf versions;  /* the public key of each version that the nodes still hold */
    bool has_fitting_key; /* one of those keys makes signatures of this form */
    bool lacks_key;       /* a granted walk has used another version */
};

/* Reads the file, and the public keys of this name. ERR_USAGE, and the errors of remote_secret_get. */
MUST_CHECK int lookup_signature_open(struct lookup_signature *s, const char *path, const char *name, struct remote *r,
                                     struct err *err);
bool lookup_signature_matches(void *arg, const struct walk_record *p); /* for walk_history_filter */
void lookup_signature_done(struct lookup_signature *s);

#endif
