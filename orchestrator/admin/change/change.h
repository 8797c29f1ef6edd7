/* change: the text that describes one change to a network, from the state before it to the state after it.
 *
 *   enfilade: change/v1
 *   network: example.net
 *   created: 2026-11-24T19:00:00Z
 *   restore-since: TIME      only in a restore; see below
 *   raise-level: 9           only if its root is the first to accept the SSHSIG form (change_hardware.h)
 *   base: LENGTH             a signed note: the roots, then the newest roster, inventory, policies and status,
 *                            and the baseline if the change keeps it
 *   base-part: LENGTH        an index or part of that inventory or status which the change needs
 *   step: 1
 *   document: LENGTH         the unsigned text of a next root, removal, roster, inventory or policy, in this order
 *   same-policy: NAME        in place of a document that repeats a policy of the base
 *   inventory-parts: COUNT   with rows instead of the inventory's parts (change_rows.h)
 *   part: LENGTH             an index or part that this phase's inventory or status adds
 *   revoke-node: NAME        also revoke-device, halt-policy, lift-halt, lift-revocation, lift-withdrawal, lift-device,
 *                            revoke-key, remove-policy, reset-clock, drop-devices
 *   step: 2
 *   …
 *   key-attestation: LENGTH  one for each node that gets a new one
 *   may-close: LENGTH        the versions of secrets that it may close (change_guard.h)
 *   end: change
 *
 * The code calls each numbered group a phase. The text, the messages and the manual call it a step.
 *
 * A change carries the documents that it starts from, so a holder can compare both states without a network. Anybody
 * can write a change, and it proves nothing until change_signatures.h finds it complete and change_progress.h finds
 * that it starts from the network's own documents. Nothing here does I/O. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_H
#define ENFILADE_ORCHESTRATOR_ADMIN_CHANGE_CHANGE_H

#include "orchestrator/admin/change/change_types.h"

/* Parses a change and checks that each document is the next version of the one before it. `input` is copied. If
 * ret_rest is not NULL, it gets the input after the last line; otherwise there must be none. Errors: ERR_FORMAT,
 * ERR_FULL, ERR_NOMEM, and those of shelf_restore. */
MUST_CHECK int change_parse(struct bytes input, const char *source, struct change **ret, struct bytes *ret_rest,
                            struct err *err);
/* The same, but the base shares the documents that `live` has too (shelf_sibling.h). */
MUST_CHECK int change_parse_with(const struct shelf *live, struct bytes input, const char *source, struct change **ret,
                                 struct bytes *ret_rest, struct err *err);
void change_free(struct change *c); /* NULL is fine */
/* Returns true if the text starts from a root that is far older than the current one, root_version. Such a change is
 * outdated, and need not be parsed. No signature is verified. */
bool change_is_superseded(struct bytes text, uint64_t root_version);

/* Returns the version that is current after the first `phases` phases, or NULL. `name` is "" except for a policy. */
const struct document *change_find(const struct change *c, size_t phases, enum document_type type, const char *name);
/* Returns the root whose status keys may apply this phase (from 0): its own, or the current one if that is newer. */
static inline const struct document *change_root_for(const struct change *c, size_t phase,
                                                     const struct document *current)
{
    const struct document *own = c->phases[phase].root;
    return current != NULL && current->version > own->version ? current : own;
}
bool change_has_edit(const struct change *c, enum change_edit_kind kind, const char *name); /* NULL: any name */
bool change_phase_has_edit(const struct change_phase *phase, enum change_edit_kind kind, const char *name);
/* Appends the root that a reset of the clock publishes. It differs only in its count, version and dates. */
MUST_CHECK int change_resetting_root(const struct document *root, const struct document *status, uint64_t now_ms,
                                     struct buf *ret_text, struct err *err);
bool change_lifts_halts(const struct change *c); /* or anything else; its last document is then the status */
/* Returns the list that a team's removal names, if it is among these documents. */
const struct document *change_find_list(const struct change_document *documents, size_t count,
                                        const struct team_line *removal);
/* A root drops the baseline if its signers lose their roles, but a program that was offline still needs it. So the
 * phase with that root ends with the baseline's unchanged text, for the new holders to sign. Returns that document, or
 * NULL. */
const struct change_document *change_kept_baseline(const struct change *c);
/* Returns true if the status of a restore keeps every revocation, halt and withdrawal of this shelf's last status. */
bool change_restore_covers(const struct change *c, const struct shelf *s);
const char *change_edit_key(enum change_edit_kind kind); /* "revoke-node" */
/* Converts between a halt and the name in a CHANGE_LIFT_HALT. Returns false if the name is malformed. */
bool change_halt_parse(const char *name, struct halt *ret);
void change_halt_name(const struct halt *h, char ret[NAME_MAX_LEN + 8]);
bool change_has_halt(const struct document *status, const char *name);
/* Finds a withdrawal in the status's text by the secret's name or id, or returns NULL. */
const struct withdrawal *change_find_withdrawal(const struct document *status, const char *what);

/* ---- change_lift.c */

struct change_edit change_next_clock_reset(const struct document *status);
bool change_lifts_row(const struct document *status, const struct change_edit *lifts, size_t count);
/* Sets *ret to a reference to the parts for change_lifting_status, or to NULL if there are none. Lifting the revocation
 * of a device, or the halt of a removed policy, needs all parts of `status`, and returns ERR_DOCUMENTS if one is
 * missing. */
MUST_CHECK int change_lifting_parts(const struct document *status, const struct change_edit *lifts, size_t count,
                                    struct parts **ret, struct err *err);
/* Initialises ret_text with the status that lifts these halts and revocations of `status`. ERR_NOT_FOUND: `status` does
 * not have one of them. */
MUST_CHECK int change_lifting_status(const struct document *status, const struct change_edit *lifts, size_t count,
                                     struct buf *ret_text, struct err *err);

/* The same as change_find for the roster, and for the one that the change ends with. */
static inline const struct document *change_roster(const struct change *c, size_t phases)
{
    return change_find(c, phases, DOCUMENT_ROSTER, "");
}

static inline const struct document *change_last_roster(const struct change *c)
{
    return change_roster(c, c->phase_count);
}

#endif
