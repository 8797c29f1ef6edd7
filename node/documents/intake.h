/* intake: documents that arrive while the node runs, from peers and from the folder.
 *
 * Opening a long document takes tens of milliseconds, so nothing of that happens on the loop: a worker reads and sorts,
 * then each document is opened in a worker and put on the shelf on the loop. One intake works at a time, the others
 * wait, and those whose connection is gone wait as well: so there is a bound on all of them together. */
#ifndef ENFILADE_NODE_INTAKE_H
#define ENFILADE_NODE_INTAKE_H

#include "node/documents/papers.h"

#define INTAKES_MAX 1024u                              /* at work or waiting */
#define INTAKE_BYTES_MAX ((size_t)64u * 1024u * 1024u) /* of the documents that were offered to them */

/* accepted: how many were new. err: the first that was not accepted (an older version is no error), or NULL. */
typedef void (*intake_done)(void *arg, unsigned accepted, const struct err *err);

/* Notes of a message, copied. done fires once, on the loop, never from inside. ERR_BUSY: too many wait already, or too
 * much. ERR_FULL, ERR_NOMEM. */
MUST_CHECK int intake_offer(struct papers *p, const struct msg_note *notes, size_t count, const char *source,
                            intake_done done, void *arg, struct intake **ret);
/* The same for a guest's notes. Records are refused, and no parser sees the body of a text that is not verified. */
MUST_CHECK int intake_offer_of_guest(struct papers *p, const struct msg_note *notes, size_t count, const char *source,
                                     intake_done done, void *arg, struct intake **ret);
/* The configuration's folder of documents. ERR_NOT_FOUND: none is configured. ERR_BUSY, ERR_NOMEM. */
MUST_CHECK int intake_folder(struct papers *p, intake_done done, void *arg);
/* The same; refused hears of every document that is not accepted, on the loop and before done. */
MUST_CHECK int intake_folder_each(struct papers *p, void (*refused)(void *arg, const struct err *err), intake_done done,
                                  void *arg, struct intake **ret);
/* The same for notes that the caller has read; on success they are the intake's, and *notes is empty. */
struct notes;
MUST_CHECK int intake_notes(struct papers *p, struct notes *notes, void (*refused)(void *arg, const struct err *err),
                            intake_done done, void *arg, struct intake **ret);
size_t intake_count(const struct papers *p); /* at work or waiting */
/* Nothing will be called; the documents are judged all the same. */
void intake_detach(struct intake *i);

#endif
