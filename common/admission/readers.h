/* readers: lists the requesters that a policy admits, and says why if there is none. */
#ifndef ENFILADE_ADMISSION_READERS_H
#define ENFILADE_ADMISSION_READERS_H

#include "common/admission/admission.h"
#include "common/documents/row_set.h"

/* `who` is valid only during the call, but its `evidence` lives as long as the policy. `how` is never ADMITTED_NO. */
typedef void (*readers_visit)(void *arg, const struct requester *who, enum admitted how);

/* Visits the enrolled readers. Returns false if the inventory is NULL or lacks a part. */
bool readers_each_workload(const struct admission_question *q, const struct document *inventory, readers_visit visit,
                           void *arg);

/* Visits, once each, the subjects of tokens, the keys of fleets and the formats of images that the policy names, and
 * then the holders of a device CA's certificate if that is enough. Each has the first kind with which it is admitted.
 *
 * One of the kind REQUESTER_ENROLLED is no reader: its evidence counts only if an enrolled workload shows it, because
 * the factors or the rule for guests (guest.h) refuse everybody else. */
void readers_each_other(const struct admission_question *q, readers_visit visit, void *arg);
bool readers_include_unenrolled(const struct admission_question *q);

/* Returns "", or a sentence without its full stop if such evidence counts on every enrolled workload, whatever its
 * name. No document says whether one has it, so a statement that a workload or nobody can open a secret needs this
 * exception. */
const char *readers_exception(const struct admission_question *q);

/* Set the inventory, which may be NULL, and leave the rest zero. Using one search for many questions saves time. */
struct readers_search {
    const struct document *inventory;
    uint8_t last_key[HASH_LEN]; /* of the reader that was found last, which is tried first */
    struct row_set ids;
    bool has_ids, lacks_part;
};

/* Returns 0 if there is a reader, or if one may be in a part of the inventory that is missing. The texts of the errors
 * complete "nobody can open the secret under this policy:".
 *
 * Errors: ERR_NOT_FOUND if the policy admits nobody who is enrolled, not even a revoked workload, as before its first
 * one. That is no outage. ERR_REVOKED, ERR_APPROVALS, ERR_DEVICE, ERR_EVIDENCE and ERR_POLICY are. */
MUST_CHECK int readers_check(const struct admission_question *q, struct readers_search *s, struct err *err);
void readers_search_done(struct readers_search *s);

#endif
