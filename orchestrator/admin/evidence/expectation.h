/* expectation: what evidence is compared with on the command line: a policy, one factor, or manifests. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_EVIDENCE_EXPECTATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_EVIDENCE_EXPECTATION_H

#include "common/documents/document.h"
#include "common/evidence/match.h"
#include "common/factors/evidence.h"

struct expectation {   /* zeroed: nothing */
    struct factor all; /* of a policy's stages, or of the one factor */
    struct factor children[STAGES_ALL_MAX];
    struct document *policy;
    struct reference reference;
    struct arena memory;
};

/* A policy, signed or not, or a text "evidence: …". ERR_CONFIG and the like. */
MUST_CHECK int expectation_read(struct expectation *w, const char *path, struct err *err);
MUST_CHECK int expectation_parse(struct expectation *w, struct bytes factor, const char *source, struct err *err);
void expectation_done(struct expectation *w);
/* The text of the factor that these manifests give; paths end with NULL. Appends. ERR_EVIDENCE:
 * one is refused, and stderr has heard why. ERR_CONFIG. */
MUST_CHECK int expectation_from_manifests(const char *const *paths, uint64_t now_ms, struct buf *out, struct err *err);

/* --format; NULL stays NULL. ERR_USAGE. */
MUST_CHECK int expectation_format(const char *name, const struct evidence_format **ret, struct err *err);
/* --at; NULL: now. ERR_USAGE. */
MUST_CHECK int expectation_time(const char *seconds, uint64_t *ret_ms, struct err *err);

#endif
