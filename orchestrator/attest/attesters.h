/* attesters: all attesters of a workload, asked together for the evidence of one visit.
 *
 * Each is opened when a format that it may make is first wanted. One thread at a time. */
#ifndef ENFILADE_ATTEST_ATTESTERS_H
#define ENFILADE_ATTEST_ATTESTERS_H

#include "orchestrator/attest/attest.h"

#define ATTESTERS_MAX 16 /* `auto` counts as all that it looks for */
#define ATTEST_WANTS_MAX 16
#define ATTEST_EVIDENCE_MAX 8           /* as in proto/shape.c */
#define ATTEST_BYTES_MAX (255u * 1024u) /* of their data: the message has 256 KiB */

struct attest_order {
    struct attest_want {
        const char *format; /* static */
        struct registers registers;
    } wants[ATTEST_WANTS_MAX];
    size_t count;
    bool bound; /* false: only open the attesters */
    uint8_t bind[ATTEST_BIND_LEN];
    bool as_pieces;
};

struct attest_result { /* zeroed: empty */
    struct attest_made {
        const char *format;
        struct buf data;
    } at[ATTEST_EVIDENCE_MAX];
    size_t count;
};
void attest_result_done(struct attest_result *r);

struct attesters;
MUST_CHECK int attesters_new(struct attesters **ret, struct err *err);
void attesters_free(struct attesters *all); /* closes them, which may block; NULL is fine */
/* Both copy the settings, and touch no device. ERR_CONFIG, ERR_NOMEM. */
MUST_CHECK int attesters_add(struct attesters *all, const char *const *settings, struct err *err);
MUST_CHECK int attesters_add_kind(struct attesters *all, const struct attester_kind *kind, const char *const *settings,
                                  struct err *err);
/* Every attester adds what it can make of the wanted formats. The first that fails ends it, and is
 * named in the text. attest_result_done(out) is the caller's, also after an error. */
MUST_CHECK int attesters_make(struct attesters *all, const struct attest_order *order, struct attest_result *out,
                              struct err *err);

/* These may come from another thread. */
bool attesters_may_make(const struct attesters *all, const struct attest_order *order);
void attesters_stop(struct attesters *all); /* whatever can give up early does so from now on */
struct attester_name {
    const char *label, *source; /* its device, program or kind; its kind's source */
};
struct attester_name attesters_latest(const struct attesters *all); /* at work, or last at work */

#endif
