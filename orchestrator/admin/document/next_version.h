/* next_version: the next version of a signed document with the same content: when it is time, its text, who must sign
 * it.
 *
 * For `document renew` and for whoever renews by the calendar. No keys, no files but tzdata; time is passed in. Not for
 * the status, which is made anew each time (renew.h) and comes last, since it names what is in force.
 *
 *   next_version_each_due(shelf, now, …)                   for each document that is past half of its time:
 *     next_version_text(shelf, d, now, 0, &text, &err)       the same text, next version, new dates, as long as before
 *     next_version_signers(shelf, d, &who)                   sign it with what you have of who.keys and who.owners
 *     next_version_missing_signers(&who, note, &words, &err)         empty: complete; else whose signatures it still
 * needs shelf_offer, then hand it out; at the end the next status
 *
 * The shelf should hold expired documents too (depot_load, shelf_restore): what has expired is most in need of this. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_VERSION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_DOCUMENT_NEXT_VERSION_H

#include "common/documents/shelf.h"

/* Past half of its time? As much again is left for whoever is away. */
bool next_version_is_due(const struct document *d, uint64_t now_ms);
/* Root, roster, inventory, the newest version of each policy and each owner's newest envelopes, in this order, as far
 * as they are due. d is borrowed from the shelf: take a reference before you offer something to it. */
void next_version_each_due(const struct shelf *s, uint64_t now_ms, void (*due)(void *arg, struct document *d),
                           void *arg);

/* d's text, byte for byte but for version, issued, expires and a policy's zones. An envelope keeps its generation,
 * which its keys are derived from: only its dates move. span_ms 0: as long as d lived. ret_text is initialised here.
 * ERR_STALE: the shelf has, or its status names, a newer d or another of this version; renew that one. ERR_USAGE: a
 * status, a chain. */
MUST_CHECK int next_version_text(const struct shelf *s, const struct document *d, uint64_t now_ms, uint64_t span_ms,
                                 struct buf *ret_text, struct err *err);

/* Borrowed from the shelf. */
struct required_signers {
    const struct note_key *keys; /* `need` of these: holders of the role; an envelope's one owner */
    size_t count;
    unsigned need;
    const struct note_key
        *owners;        /* and each of these: without its owner's signature a new version of a policy opens */
    size_t owner_count; /* no envelope that was sealed under an older one */
};
/* ERR_DOCUMENTS: the root, or an envelope's policy, is not on the shelf. */
MUST_CHECK int next_version_signers(const struct shelf *s, const struct document *d, struct required_signers *ret,
                                    struct err *err);
/* Whose signatures the note, or text, lacks: "1 more of a, b; c". ret_words is initialised here. ERR_SIGNATURE: one is
 * wrong. */
MUST_CHECK int next_version_missing_signers(const struct required_signers *who, struct bytes note,
                                            struct buf *ret_words, struct err *err);

#endif
