/* expectation: reads what the commands compare evidence with: a policy, one factor, or NVIDIA manifests. */
#ifndef ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_EXPECTATION_H
#define ENFILADE_ORCHESTRATOR_ADMIN_COMMANDS_POLICY_EVIDENCE_EXPECTATION_H

#include "common/documents/document.h"
#include "common/evidence/match.h"
#include "common/factors/evidence.h"

#define EXPECTATION_FACTORS_MAX 4

struct expectation {   /* zero it before the first use */
    struct factor all; /* all stages of the policy, or the single factor */
    struct factor children[STAGES_ALL_MAX];
    struct document *policy;
    struct reference references[EXPECTATION_FACTORS_MAX];
    struct arena memory;
};

/* Reads a signed or unsigned policy, or a text that begins with "evidence:", or with "all:" and a list of those.
 * Errors: ERR_CONFIG and those of the parsers. */
MUST_CHECK int expectation_read(struct expectation *w, const char *path, struct err *err);
MUST_CHECK int expectation_parse(struct expectation *w, struct bytes factor, const char *source, struct err *err);
void expectation_done(struct expectation *w);
/* Runs enfilade-manifest and appends the factor that it prints to `out`. `paths` ends with NULL. Errors:
 * ERR_EVIDENCE if a manifest is refused (the reason is on stderr), ERR_CONFIG. */
MUST_CHECK int expectation_from_manifests(const char *const *paths, uint64_t now_ms, struct buf *out, struct err *err);

/* Converts the value of --format. NULL gives NULL. Errors: ERR_USAGE. */
MUST_CHECK int expectation_format(const char *name, const struct evidence_format **ret, struct err *err);
/* Converts the value of --at. NULL means now. Errors: ERR_USAGE. */
MUST_CHECK int expectation_time(const char *seconds, uint64_t *ret_ms, struct err *err);

#endif
