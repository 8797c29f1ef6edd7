/* publication: checks signed documents against the network's current ones, and sends them to the nodes. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_PUBLICATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_PUBLISH_PUBLICATION_H

#include "orchestrator/admin/loader/loader.h"

struct publication_note {
    struct bytes note;
    const char *source; /* its file, which is named in errors and has its parts next to it */
};

/* A check that needs the pending changes, which this library cannot read. */
typedef int (*publication_check)(struct remote *r, const struct bytes *notes, size_t count, bool allows_outage,
                                 struct err *err);

struct publication_options {
    publication_check check; /* may be NULL */
    bool allows_outage;
    bool *ret_lacks_signatures; /* may be NULL; set if nothing was sent because signatures are missing */
};

/* Verifies one note and its parts as a node would, and puts it on the shelf. *ret_held is borrowed from there. */
MUST_CHECK int publication_offer(struct shelf *s, const struct publication_note *n, const struct document **ret_held,
                                 struct err *err);
/* Publishes all notes or none through l->remote, and prints what was published on stderr. The notes may come in any
 * order, and are on l's shelf afterwards, except envelopes. A status that revokes, halts or withdraws something must
 * reach every node, and anything else a majority.
 *
 * Errors: those of shelf_offer (ERR_THRESHOLD if signatures are missing), guard_report_refuse and remote_publish. */
MUST_CHECK int publication_send(struct loader *l, const struct publication_note *notes, size_t count,
                                const struct publication_options *options, struct err *err);
/* The same for files and for the documents in directories, with the connected configuration at this path. */
MUST_CHECK int publication_send_files(const char *config, const char *key, const char *const *paths, size_t count,
                                      const struct publication_options *options, struct err *err);

#endif
