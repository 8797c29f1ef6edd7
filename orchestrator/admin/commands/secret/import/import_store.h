/* import_store: decides what happens to each entry of an import, and stores the entries. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_IMPORT_STORE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_SECRET_IMPORT_IMPORT_STORE_H

#include "orchestrator/admin/commands/secret/import/entries.h"
#include "orchestrator/admin/commands/secret/sole_readers.h"

enum import_action { IMPORT_CREATE, IMPORT_REPLACE, IMPORT_KEEP, IMPORT_SKIP };

struct import_item {
    const struct entry *entry;
    enum import_action action;
    bool is_stored;
    uint64_t version; /* the one that was stored or kept, or 0 */

    /* Private. */
    uint8_t owner[ED25519_PUBLIC_LEN], id[ENVELOPE_ID_LEN];
    const struct import_item *key_copy; /* for the NAME of a bridge's key: its NAME/ID, if the file has that */
    struct inherited_notice notice;
    bool is_looked_up; /* is_alone has been set */
    bool is_alone;     /* the name has been used, so it is stored like a single `put` */
    bool is_scarce;    /* it is kept, but no majority has it yet */
    bool may_differ;   /* one of its versions has other rules than the options name */
};

struct import {
    /* The caller zeroes the struct and sets these. */
    struct put settings; /* remote, choices, lifetime and is_quiet */
    const char *prefix;
    const struct entries *entries;
    bool replaces, keeps; /* what happens to a secret that exists; at most one is set */
    bool skips_empty;     /* an empty entry is skipped even if its secret exists */

    /* The results. */
    struct import_item *items; /* one for each entry, in the same order */
    size_t stored_count;
    bool may_have_stored;
    struct secret_tolerance tolerance; /* of the weakest secret, if any was stored */
    bool is_weakened;                  /* as in struct put, for any of the secrets */
    struct access_findings readers;    /* from sole_readers_add */

    /* Private. */
    size_t total;
    uint64_t progress_ms;
    bool needs_answer; /* one question covers the warnings about all items */
};

/* Syncs the remote, sets each item's action, and checks that it can be carried out. It stores nothing. Errors:
 * ERR_STALE unless `replaces` is set, if a secret is removed or has other rules than the choices name; ERR_STALE if a
 * secret exists and no flag allows that; and those of import_keys_examine, put_version_plan and
 * put_version_check_value. */
MUST_CHECK int import_store_check(struct import *im, struct err *err);
/* Calls inherited_confirm, and carries out the actions. An item that another command has created meanwhile becomes
 * IMPORT_KEEP, which is ERR_STALE unless `keeps` is set. */
MUST_CHECK int import_store_all(struct import *im, struct err *err);
void import_store_done(struct import *im);

#endif
